"""Format results as the text reports of redis-benchmark 7.0 and 4.0.

The numbers use the same buckets as redis-benchmark, at least 8 µs wide, so that the lines have the
same values. Follows `showLatencyReport` in `src/redis-benchmark.c`.
"""

from dataclasses import dataclass

from redislab.benchmark.histogram import Histogram, Step
from redislab.benchmark.results import Result, Window

# The lowest discernible value of redis-benchmark's histogram.
LOWEST_US = 10
CSV_HEADER_7 = (
    '"test","rps","avg_latency_ms","min_latency_ms","p50_latency_ms",'
    '"p95_latency_ms","p99_latency_ms","max_latency_ms"'
)
BAR_WIDTH = 24
# The progress bar appears once a run has lasted this long.
BAR_DELAY_S = 1.0


@dataclass(frozen=True)
class ServerConfig:
    """The server settings shown in a report: `save` and `appendonly`."""

    save: str
    appendonly: str


@dataclass(frozen=True)
class ReportContext:
    """The details of a report other than the measurements.

    Attributes:
        config: The configuration of the server, or of each master in cluster mode; None where it is
            unavailable.
        cluster: Whether the run used cluster mode.
        processes: The number of generator subprocesses, or 0 if it ran in this process.
    """

    config: tuple[ServerConfig | None, ...] = (None,)
    cluster: bool = False
    processes: int = 0


def report_7(result: Result, context: ReportContext) -> str:
    """Format the full report of redis-benchmark 7.0."""
    settings, histogram = result.settings, _report_histogram(result)
    lines = [
        f"====== {result.title} ======",
        f"  {result.requests} requests completed in {result.duration_s:.2f} seconds",
        f"  {settings.clients} parallel clients",
        f"  {settings.workload.payload_bytes} bytes payload",
        f"  keep alive: {int(settings.keepalive)}",
        *_config_lines(context),
        f"  multi-thread: {'yes' if context.processes else 'no'}",
    ]
    if context.processes:
        lines.append(f"  threads: {context.processes}")
    lines += ["", "Latency by percentile distribution:"]
    lines += _format_steps(list(histogram.by_percentile()), histogram.total)
    lines += ["", "Cumulative distribution of latencies:"]
    lines += _format_steps(list(histogram.by_value(100, 2000, 1000)), histogram.total)
    names = ("avg", "min", "p50", "p95", "p99", "max")
    figures = _latency_summary_ms(histogram)
    lines += [
        "",
        "Summary:",
        f"  throughput summary: {result.throughput:.2f} requests per second",
        "  latency summary (msec):",
        "    " + " ".join(f"{name:>9}" for name in names),
        "    " + " ".join(f"{figure:9.3f}" for figure in figures),
        *_extras(result),
    ]
    return "\n".join(lines)


def report_4(result: Result, context: ReportContext) -> str:
    """Format the full report of redis-benchmark 4.0, with latencies in whole milliseconds."""
    settings = result.settings
    lines = [
        f"====== {result.title} ======",
        f"  {result.requests} requests completed in {result.duration_s:.2f} seconds",
        f"  {settings.clients} parallel clients",
        f"  {settings.workload.payload_bytes} bytes payload",
        f"  keep alive: {int(settings.keepalive)}",
        "",
        *_milliseconds(result.histogram),
        f"{result.throughput:.2f} requests per second",
        *_extras(result),
        "",
    ]
    return "\n".join(lines)


def quiet_7(result: Result) -> str:
    """Format the -q line of redis-benchmark 7.0."""
    p50 = _report_histogram(result).percentile_us(50.0) / 1000.0
    return f"{result.title}: {result.throughput:.2f} requests per second, p50={p50:.3f} msec"


def quiet_4(result: Result) -> str:
    """Format the -q line of redis-benchmark 4.0."""
    return f"{result.title}: {result.throughput:.2f} requests per second"


def csv_7(result: Result) -> str:
    """Format a --csv row of redis-benchmark 7.0."""
    figures = ",".join(
        f'"{figure:.3f}"' for figure in _latency_summary_ms(_report_histogram(result))
    )
    return f'"{result.title}","{result.throughput:.2f}",{figures}'


def csv_4(result: Result) -> str:
    """Format a --csv row of redis-benchmark 4.0, which has no header."""
    return f'"{result.title}","{result.throughput:.2f}"'


class ProgressLine:
    """redis-benchmark's progress line, plus a bar with the remaining time on long runs.

    Args:
        title: The workload's title.
        requests: The total number of requests, if known.
        duration_s: The total duration, if known.
    """

    def __init__(self, title: str, requests: int | None, duration_s: float | None) -> None:
        self._title = title
        self._requests = requests
        self._duration_s = duration_s
        self._done = 0
        self._total_latency_ms = 0.0
        self._width = 0

    def update(self, window: Window) -> str:
        """Add a window, and return the terminal text that redraws the line."""
        self._done += window.requests
        self._total_latency_ms += window.mean_ms * window.requests
        elapsed_s = window.start_s + window.duration_s
        overall = self._done / elapsed_s if elapsed_s else 0.0
        mean = self._total_latency_ms / self._done if self._done else 0.0
        line = (
            f"{self._title}: rps={window.throughput:.1f} (overall: {overall:.1f}) "
            f"avg_msec={window.mean_ms:.3f} (overall: {mean:.3f})"
        )
        if elapsed_s >= BAR_DELAY_S:
            line += self._progress_bar(elapsed_s)
        clean = self.clear()
        self._width = len(line)
        return f"{clean}{line}\r"

    def clear(self) -> str:
        """Return the terminal text that erases the line."""
        return " " * self._width + "\r" if self._width else ""

    def _progress_bar(self, elapsed_s: float) -> str:
        shares = [0.0]
        if self._requests:
            shares.append(self._done / self._requests)
        if self._duration_s:
            shares.append(elapsed_s / self._duration_s)
        share = min(1.0, max(shares))
        if not share:
            return ""
        filled = round(share * BAR_WIDTH)
        left_s = elapsed_s / share - elapsed_s
        bar = "#" * filled + "." * (BAR_WIDTH - filled)
        return f" [{bar}] {share:4.0%} {left_s:.0f} s left"


def _report_histogram(result: Result) -> Histogram:
    """Return a result's latency histogram with redis-benchmark's buckets."""
    return result.histogram.rebinned(result.settings.digits, LOWEST_US)


def _latency_summary_ms(histogram: Histogram) -> tuple[float, ...]:
    return (
        histogram.mean_us / 1000.0,
        histogram.min_us / 1000.0,
        *(histogram.percentile_us(p) / 1000.0 for p in (50.0, 95.0, 99.0)),
        histogram.max_us / 1000.0,
    )


def _config_lines(context: ReportContext) -> list[str]:
    if not context.cluster:
        config = context.config[0]
        if config is None:
            return []
        return [
            f'  host configuration "save": {config.save}',
            f'  host configuration "appendonly": {config.appendonly}',
        ]
    lines = [f"  cluster mode: yes ({len(context.config)} masters)"]
    for index, config in enumerate(context.config):
        if config is not None:
            lines.append(f"  node [{index}] configuration:")
            lines.append(f"    save: {config.save or 'NONE'}")
            lines.append(f"    appendonly: {config.appendonly}")
    return lines


def _format_steps(steps: list[Step], total: int) -> list[str]:
    """Format one line per step, skipping steps that add no values before the total is reached."""
    lines = []
    previous = -1
    for step in steps:
        if step.cumulative != previous or step.cumulative == total:
            lines.append(
                f"{step.percentile:.3f}% <= {step.value_us / 1000.0:.3f} milliseconds "
                f"(cumulative count {step.cumulative})"
            )
        previous = step.cumulative
    return lines


def _milliseconds(histogram: Histogram) -> list[str]:
    """Format the cumulative percentage at the first latency of each whole millisecond.

    4.0 sorted all latencies, and printed a line at each new millisecond and at the last latency.
    """
    lines = []
    seen, current, total = 0, 0, histogram.total
    for start, count in histogram.counts:
        if start // 1000 != current:
            current = start // 1000
            lines.append(f"{(seen + 1) * 100.0 / total:.2f}% <= {current} milliseconds")
        seen += count
    if histogram.counts and not (
        histogram.counts[-1][1] == 1 and lines and _last_is_alone(histogram)
    ):
        lines.append(f"100.00% <= {current} milliseconds")
    return lines


def _last_is_alone(histogram: Histogram) -> bool:
    """Whether the last latency is the only one in its millisecond, and so has its line already."""
    last = histogram.counts[-1][0] // 1000
    return histogram.count_below(last * 1000) == histogram.total - 1


def _extras(result: Result) -> list[str]:
    """Return the lines for features that redis-benchmark lacks; none for an equivalent run."""
    lines = []
    if result.settings.rate is not None:
        lines.append(f"  arrival rate: {result.settings.rate:.2f} requests per second")
        lines.append("  latency is measured from each request's scheduled send time")
    if result.unanswered:
        lines.append(f"  never answered: {result.unanswered} requests")
    lines += [f"  errors: {count} {kind}" for kind, count in sorted(result.errors.items())]
    return lines
