"""Benchmark results as frozen data: per-window statistics and the final result."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property, reduce
from operator import add
from typing import Any

from redislab.benchmark.histogram import Histogram
from redislab.benchmark.settings import Settings


class _Statistics:
    """The statistics shared by `Window` and `Result`. Latencies are in milliseconds."""

    requests: int
    duration_s: float
    histogram: Histogram

    @property
    def throughput(self) -> float:
        """Replies per second."""
        return self.requests / self.duration_s if self.duration_s > 0 else 0.0

    @property
    def mean_ms(self) -> float:
        """The mean latency; 0.0 if there was no reply."""
        return self.histogram.mean_us / 1000.0

    def percentile_ms(self, percentile: float) -> float:
        """Return the latency at a percentile (0 to 100)."""
        return self.histogram.percentile_us(percentile) / 1000.0

    @property
    def p50_ms(self) -> float:
        """The median latency."""
        return self.percentile_ms(50.0)

    @property
    def p95_ms(self) -> float:
        """The 95th percentile latency."""
        return self.percentile_ms(95.0)

    @property
    def p99_ms(self) -> float:
        """The 99th percentile latency."""
        return self.percentile_ms(99.0)

    @property
    def max_ms(self) -> float:
        """The maximum latency."""
        return self.histogram.max_us / 1000.0

    def summary(self) -> dict[str, float]:
        """Return the throughput and the common latency statistics, by name."""
        return {
            "throughput": self.throughput,
            "mean_ms": self.mean_ms,
            "min_ms": self.histogram.min_us / 1000.0,
            "p50_ms": self.p50_ms,
            "p95_ms": self.p95_ms,
            "p99_ms": self.p99_ms,
            "p999_ms": self.percentile_ms(99.9),
            "max_ms": self.max_ms,
        }


@dataclass(frozen=True)
class Window(_Statistics):
    """The measurements of one time interval of a run.

    Attributes:
        start_s: Its start, in seconds since the first request.
        duration_s: Its length in seconds.
        requests: The number of replies received in it.
        histogram: Their latencies, to two significant digits.
        errors: Counts by kind: an error's first word ("OOM", "MOVED", ...) or a connection failure
            ("connection lost", "connection refused").
        waiting: In the open loop, the requests that were due but not yet sent at its end.
    """

    start_s: float
    duration_s: float
    requests: int
    histogram: Histogram
    errors: Mapping[str, int] = field(default_factory=dict)
    waiting: int = 0

    def to_dict(self) -> dict[str, Any]:
        """Return JSON-compatible data that `from_dict` accepts."""
        return {
            "start_s": self.start_s,
            "duration_s": self.duration_s,
            "requests": self.requests,
            "errors": dict(self.errors),
            "waiting": self.waiting,
            "histogram": self.histogram.to_dict(),
        }

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> Window:
        """Build a window from the output of `to_dict`."""
        return cls(
            start_s=data["start_s"],
            duration_s=data["duration_s"],
            requests=data["requests"],
            histogram=Histogram.from_dict(data["histogram"]),
            errors=data["errors"],
            waiting=data["waiting"],
        )


@dataclass(frozen=True)
class Result(_Statistics):
    """The measurements of a whole run.

    Attributes:
        settings: The settings of the run.
        requests: The number of replies received.
        duration_s: The seconds from the first request to the last reply.
        histogram: All latencies.
        windows: Throughput and latency over time.
        errors: Counts by kind, as in `Window`.
        unanswered: In the open loop, the requests that were due but unanswered at the deadline.
    """

    settings: Settings
    requests: int
    duration_s: float
    histogram: Histogram
    windows: tuple[Window, ...] = ()
    errors: Mapping[str, int] = field(default_factory=dict)
    unanswered: int = 0

    @property
    def title(self) -> str:
        """The workload's name."""
        return self.settings.workload.title

    @cached_property
    def concurrency(self) -> float:
        """The mean number of requests in flight, by Little's law: throughput times latency."""
        return self.throughput * self.mean_ms / 1000.0

    def to_dict(self) -> dict[str, Any]:
        """Return JSON-compatible data, with the summary and without passwords."""
        settings = self.settings.to_dict() | {"password": None}
        if settings["tls"] is not None:
            settings["tls"]["key_password"] = None
        return {
            "title": self.title,
            "settings": settings,
            "requests": self.requests,
            "duration_s": self.duration_s,
            "summary": self.summary(),
            "errors": dict(self.errors),
            "unanswered": self.unanswered,
            "histogram": self.histogram.to_dict(),
            "windows": [window.to_dict() for window in self.windows],
        }

    def to_json(self) -> str:
        """Serialize as one line of JSON that `from_json` accepts."""
        return json.dumps(self.to_dict(), separators=(",", ":"))

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> Result:
        """Build a result from the output of `to_dict`."""
        return cls(
            settings=Settings.from_dict(data["settings"]),
            requests=data["requests"],
            duration_s=data["duration_s"],
            histogram=Histogram.from_dict(data["histogram"]),
            windows=tuple(Window.from_dict(window) for window in data["windows"]),
            errors=data["errors"],
            unanswered=data["unanswered"],
        )

    @classmethod
    def from_json(cls, text: str) -> Result:
        """Build a result from the output of `to_json`.

        Raises:
            ValueError: If the text is not valid JSON.
            KeyError: If a key is missing.
        """
        return cls.from_dict(json.loads(text))


def merge_windows(windows: Sequence[Window]) -> Window:
    """Merge the windows that several processes recorded for the same interval."""
    return Window(
        start_s=min(window.start_s for window in windows),
        duration_s=max(window.duration_s for window in windows),
        requests=sum(window.requests for window in windows),
        histogram=reduce(add, (window.histogram for window in windows)),
        errors=merge_errors([window.errors for window in windows]),
        waiting=sum(window.waiting for window in windows),
    )


def merge_results(settings: Settings, results: Sequence[Result]) -> Result:
    """Merge the results of the processes that shared a run."""
    rows = max(len(result.windows) for result in results)
    columns = [[r.windows[row] for r in results if row < len(r.windows)] for row in range(rows)]
    return Result(
        settings=settings,
        requests=sum(result.requests for result in results),
        duration_s=max(result.duration_s for result in results),
        histogram=reduce(add, (result.histogram for result in results)),
        windows=tuple(merge_windows(column) for column in columns),
        errors=merge_errors([result.errors for result in results]),
        unanswered=sum(result.unanswered for result in results),
    )


def merge_errors(parts: Sequence[Mapping[str, int]]) -> dict[str, int]:
    """Sum error counts by kind."""
    merged: dict[str, int] = {}
    for part in parts:
        for kind, count in part.items():
            merged[kind] = merged.get(kind, 0) + count
    return merged
