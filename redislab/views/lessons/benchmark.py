"""The benchmark dashboard widget, which shows running benchmarks side by side and records them.

`RunsRecorder` turns the per-interval measurements (`Window`) of `redislab.benchmark` into frames
and needs no notebook. `BenchmarkDashboard` adds the controls: test, number of clients, payload
size, pipeline depth, start and stop.

Latencies are in milliseconds. The histogram on a page has ten buckets per power of ten, because the
source histogram is too fine for a screen.
"""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from threading import Thread
from typing import Any, Protocol, Self

from redislab.benchmark.histogram import Histogram
from redislab.benchmark.results import Window
from redislab.benchmark.settings import BenchmarkError, Settings, settings_for
from redislab.benchmark.virtual import run_async
from redislab.i18n import join_list, tr, tr_label, tr_noop, trc, trn
from redislab.labs.core.refusals import refusal, translated_refusal
from redislab.labs.lab import Lab
from redislab.labs.single import SingleLab
from redislab.views.core.controls import Control
from redislab.views.core.errors import describe, require_open
from redislab.views.core.experiment_view import ExperimentView
from redislab.views.core.fallback import fallback_for, line_chart_svg, table_html
from redislab.views.core.recording import Frame, Json, Recorder, Recording
from redislab.views.core.script import Script, scripted
from redislab.worlds.sim import NetworkSettings, Work

BUCKETS_PER_DECADE = 10
TITLE = tr_noop("Benchmark runs side by side")
LIST_LENGTH = 100  # what LRANGE_100 reads
TEST_CHOICES = ("SET", "GET", "INCR", "LPUSH", "LRANGE_100", "MSET", "PING_MBULK")
CLIENT_COUNT_CHOICES = (1, 2, 5, 10, 20, 50, 100, 200, 500)
PAYLOAD_CHOICES = (3, 64, 256, 1024, 2048, 8192, 65536)  # bytes
PIPELINE_CHOICES = (1, 2, 4, 8, 16, 32, 64)
# With every slider at its end, LRANGE_100 would have 200 GB of replies in flight.
IN_FLIGHT_BYTES_MAX = 128_000_000
_VALUES_PER_REQUEST = {"LRANGE_100": LIST_LENGTH, "MSET": 10}
_TESTS_WITHOUT_PAYLOAD = frozenset({"INCR", "PING_MBULK"})
SLIDER_WIDTH = "min(100%, 26rem)"
SIMULATED_SECONDS_MAX = 0.04  # a busy second takes many seconds to simulate
# In a round, every client gets the replies to one batch. A deadline cuts off up to one round, which
# is 5% of this many.
TIMED_ROUNDS_MIN = 20
# A simulation is steady after its first round, and a real server only after several.
SIMULATED_ROUNDS_MIN = 3
BATCHES_MIN = 20  # a simulated server is charged for its last reply only after the run
BATCH_BYTES_MAX = 20_000_000  # so that those batches take only seconds to simulate
WHOLE_ROUNDS_SECONDS_MAX = 60.0  # in case the server has stopped answering
WINDOWS_MIN = 8  # per run, so that a short one has a curve too


def label_of(settings: Settings) -> str:
    """Return a short label for a run: workload, clients, pipeline depth and offered rate."""
    parts = [settings.workload.title, trn("{count} client", "{count} clients", settings.clients)]
    if settings.pipeline > 1:
        parts.append(tr("pipeline {depth}", depth=settings.pipeline))
    if settings.rate is not None:
        parts.append(tr("{rate:,.0f}/s offered", rate=settings.rate))
    return join_list(parts, conjunction=False)


def coarse_buckets(histogram: Histogram) -> list[tuple[int, int]]:
    """Return the histogram as ascending (bucket, count) pairs, with ten buckets per decade.

    Bucket b holds the latencies starting at 10 ** (b / 10) microseconds.
    """
    buckets: dict[int, int] = {}
    for value_us, count in histogram.counts:
        bucket = math.floor(math.log10(max(value_us, 1)) * BUCKETS_PER_DECADE + 1e-9)
        buckets[bucket] = buckets.get(bucket, 0) + count
    return sorted(buckets.items())


@dataclass
class _RunAccumulator:
    """The running totals and latency histogram of one benchmark run."""

    label: str
    requests: int = 0
    seconds: float = 0.0
    errors: int = 0
    histogram: Histogram = field(default_factory=lambda: Histogram(digits=2))

    def add(self, window: Window) -> None:
        self.requests += window.requests
        self.seconds = max(self.seconds, window.start_s + window.duration_s)
        self.errors += sum(window.errors.values())
        self.histogram = self.histogram + window.histogram


@dataclass(frozen=True)
class RunTotal:
    """The summary of one benchmark run.

    `throughput` is in requests per second, and latencies are in milliseconds.
    """

    label: str
    throughput: float
    p50_ms: float
    p99_ms: float


class RunsRecorder:
    """Records consecutive benchmark runs, with one frame per window.

    `late_meta` is passed to the `Recorder`.
    """

    def __init__(
        self, title: str = TITLE, *, late_meta: Callable[[], Mapping[str, Json]] = dict
    ) -> None:
        self._runs: list[_RunAccumulator] = []
        self._begun_at = 0.0  # start of the current run on the recording's time axis
        self.recorder = Recorder(
            "benchmark",
            tr_label(title),
            now=lambda: self._begun_at,
            sample=dict,
            meta={"runs": [], "buckets_a_decade": BUCKETS_PER_DECADE},
            late_meta=late_meta,
        )

    @property
    def totals(self) -> tuple[RunTotal, ...]:
        """The summary of each run, in order."""
        return tuple(
            RunTotal(
                run.label,
                run.requests / run.seconds if run.seconds > 0 else 0.0,
                run.histogram.percentile_us(50.0) / 1000,
                run.histogram.percentile_us(99.0) / 1000,
            )
            for run in self._runs
        )

    def begin(self, label: str) -> None:
        """Start a new run; later windows belong to it."""
        if self._runs:
            self._begun_at = round(self._begun_at + self._runs[-1].seconds, 6)
        self._runs.append(_RunAccumulator(label))
        name = trc("benchmark", "run {number}", number=len(self._runs))
        self.recorder.note(name, "start", label, time=self._begun_at)
        self.recorder.set_meta(runs=[{"label": run.label} for run in self._runs])

    def add(self, window: Window) -> None:
        """Record a window of the current run.  Raises ValueError before the first `begin`."""
        if not self._runs:
            raise ValueError("no run has started: call begin first")
        run = self._runs[-1]
        run.add(window)
        cumulative = run.histogram
        buckets: list[Json] = [list(pair) for pair in coarse_buckets(cumulative)]
        state: dict[str, Json] = {
            "run": len(self._runs) - 1,
            "elapsed": round(run.seconds, 3),
            "rps": round(window.throughput, 1),
            "requests": run.requests,
            "errors": run.errors,
            "mean": round(window.mean_ms, 4),
            "p50": window.p50_ms,
            "p95": window.p95_ms,
            "p99": window.p99_ms,
            "max": window.max_ms,
            "histogram": buckets,
            "total": {
                "rps": round(run.requests / run.seconds, 1) if run.seconds > 0 else 0.0,
                "p50": cumulative.percentile_us(50.0) / 1000,
                "p95": cumulative.percentile_us(95.0) / 1000,
                "p99": cumulative.percentile_us(99.0) / 1000,
                "max": cumulative.max_us / 1000,
            },
        }
        self.recorder.add(Frame(round(self._begun_at + run.seconds, 6), state))


def seed_read_keys(client: Any, test: str, payload: int) -> None:
    """Store values of `payload` bytes under the keys that redis-benchmark's read tests use.

    redis-benchmark itself does not do this: its GET reads whatever happens to be there.
    """
    if test == "GET":
        client.set("key:__rand_int__", b"x" * payload)
    elif test.startswith("LRANGE"):
        client.delete("mylist")
        client.rpush("mylist", *[b"x" * payload] * LIST_LENGTH)
    client.close()


class Run(Protocol):
    """A running benchmark."""

    def stream(self) -> Iterator[Window]:
        """Yield windows as they are measured."""
        ...

    def stop(self) -> None:
        """End the run early."""
        ...


class _VirtualRun:
    """A benchmark run in simulated time, which runs to completion inside `stream`."""

    def __init__(self, lab: Lab, settings: Settings) -> None:
        self._lab = lab
        self._settings = settings

    def stream(self) -> Iterator[Window]:
        windows: list[Window] = []
        self._lab.run(run_async(self._settings, on_window=windows.append))
        yield from windows

    def stop(self) -> None:
        """Do nothing: the run always finishes before it can be stopped."""


class BenchmarkDashboard(ExperimentView):
    """A notebook dashboard to start, stop and watch benchmark runs.

    `start_run` starts a benchmark with the given settings, and `host` and `port` are the server's
    address. `prepare` receives the test name and payload size and writes the data that the test
    will read. With `background`, a thread follows the run so that the buttons keep working. Without
    it (in a simulation, where time passes only while something runs), the run is over when `start`
    returns. A dashboard created by `of` also has a prompt for its server.

    Attributes:
        runs: The recorder of the benchmark runs, with one frame per window.
    """

    featured = ("Start", "Stop", "payload (bytes)", "pipeline")

    def __init__(
        self,
        start_run: Callable[[Settings], Run],
        *,
        host: str = "127.0.0.1",
        port: int = 6379,
        seconds: float = 5.0,
        background: bool = True,
        prepare: Callable[[str, int], object] | None = None,
    ) -> None:
        self.script = Script(lambda: 0.0, {})
        self.runs = RunsRecorder(late_meta=self._script_meta)
        super().__init__(self.runs.recorder)
        self._start_run = start_run
        self._address = {"host": host, "port": port}
        self._seconds = seconds
        self._background = background
        self.cell_thread_only = not background
        self._prepare = prepare
        self._run: Run | None = None
        self._is_stopped = False
        self._thread: Thread | None = None

    @classmethod
    def of(cls, lab: SingleLab, *, seconds: float = 5.0) -> Self:
        """Return a dashboard for a lab's node; in `sim`, runs take only simulated time."""

        def start_run(settings: Settings) -> Run:
            if lab.world == "sim":
                return _VirtualRun(lab, settings)
            from redislab.benchmark.process import Benchmark

            return Benchmark(settings)

        def prepare(test: str, payload: int) -> None:
            require_open(lab)
            client = lab.client()
            # The reply comes once the server has worked off the last run, or a pause has ended.
            client.delete("mylist")
            seed_read_keys(client, test, payload)

        dashboard = cls(
            start_run,
            host=lab.node.host,
            port=lab.node.port,
            seconds=seconds,
            background=lab.world != "sim",
            prepare=prepare,
        )
        dashboard._attach_lab(lab, seed=lab.seed, seconds=seconds)
        return dashboard

    @classmethod
    def _in_simulation(cls, **init_args: Any) -> Self:
        loopback = NetworkSettings(latency_seconds=20e-6, jitter_seconds=5e-6)
        lab = SingleLab("sim", seed=init_args["seed"], work=Work(), faults=loopback)
        return cls.of(lab, seconds=min(init_args["seconds"], SIMULATED_SECONDS_MAX))

    @scripted
    def start(
        self,
        test: str = "SET",
        *,
        clients: int = 50,
        payload: int = 3,
        pipeline: int = 1,
        extend: bool = False,
    ) -> None:
        """Start a run with `payload` in bytes; raise ValueError if a run is in progress.

        With `extend`, a run that is too short for its load is replaced by a longer one.
        """
        if self._thread is not None and self._thread.is_alive():
            raise translated_refusal(ValueError, tr_noop("a run is in progress: stop it first"))
        shown: dict[str, str | int] = {"test": test, "clients": clients, "pipeline": pipeline}
        shown["payload (bytes)"] = payload
        for name, value in shown.items():
            if value in self.panel[name].values:  # so that the controls describe the latest run
                self.panel[name].value = value
        settings = settings_for(
            test,
            payload=payload,
            clients=clients,
            pipeline=pipeline,
            duration_s=self._seconds,
            window_s=min(Settings.window_s, self._seconds / WINDOWS_MIN),
            **self._address,
        )

        def launch(settings: Settings) -> Iterator[Window]:
            if self._prepare is not None:
                self._prepare(test, payload)
            self._run = self._start_run(settings)
            return self._run.stream()

        self._is_stopped = False
        windows = launch(settings)
        if extend:
            windows = self._extended(windows, settings, launch)
        has_size = payload != 3 and test.upper() not in _TESTS_WITHOUT_PAYLOAD
        size = [tr("{size:,} bytes", size=payload)] if has_size else []
        self.runs.begin(join_list([label_of(settings), *size], conjunction=False))
        if self._background:
            self._thread = Thread(
                target=self._record_windows, args=[windows], name="redislab-dashboard", daemon=True
            )
            self._thread.start()
        else:
            self._record_windows(windows)

    def stop(self) -> None:
        """Stop the current run, if any."""
        self._is_stopped = True
        if self._run is not None:
            self._run.stop()

    def close(self) -> None:
        """Stop the current run and stop updating the notebook."""
        self.stop()
        super().close()

    def wait(self) -> None:
        """Block until the run is over."""
        if self._thread is not None:
            self._thread.join()

    def rows(self) -> list[list[Control]]:
        """Return controls for test, clients, payload, pipeline, start, stop and progress."""
        stop = self.button(tr_noop("Stop"), self.stop)
        stop.label = tr("Stop the load")  # on a page, a cell's own button says "Stop"
        return [
            [Control("choice", tr_noop("test"), options=TEST_CHOICES)],
            [
                Control(
                    "slider",
                    tr_noop("clients"),
                    options=CLIENT_COUNT_CHOICES,
                    value=50,
                    width=SLIDER_WIDTH,
                )
            ],
            [
                Control(
                    "slider",
                    tr_noop("payload (bytes)"),
                    options=PAYLOAD_CHOICES,
                    value=3,
                    width=SLIDER_WIDTH,
                )
            ],
            [
                Control(
                    "slider",
                    tr_noop("pipeline"),
                    options=PIPELINE_CHOICES,
                    value=1,
                    width=SLIDER_WIDTH,
                )
            ],
            [self.button(tr_noop("Start"), self._start_from_fields), stop],
            [
                Control(
                    "progress",
                    tr_noop("progress"),
                    value=0.0,
                    maximum=self._seconds,
                    width=SLIDER_WIDTH,
                )
            ],
        ]

    def _start_from_fields(self) -> None:
        """Start a run with the form's settings, unless it would keep too much data in flight."""
        names = ("test", "clients", "payload (bytes)", "pipeline")
        test, clients, payload, pipeline = (self.panel[name].value for name in names)
        values = 0 if test in _TESTS_WITHOUT_PAYLOAD else _VALUES_PER_REQUEST.get(test, 1)
        batch = pipeline * payload * values
        if (in_flight := clients * batch) > IN_FLIGHT_BYTES_MAX:
            reason = tr_noop(
                "This load would keep {size:,.0f} MB in flight, and the limit here is"
                " {limit:,.0f} MB. Lower the clients, payload or pipeline."
            )
            raise translated_refusal(
                ValueError, reason, size=in_flight / 1e6, limit=IN_FLIGHT_BYTES_MAX / 1e6
            )
        if batch > BATCH_BYTES_MAX:
            reason = tr_noop(
                "One batch would carry {size:,.0f} MB, and the limit here is {limit:,.0f} MB."
                " Lower the payload or pipeline."
            )
            raise translated_refusal(
                ValueError, reason, size=batch / 1e6, limit=BATCH_BYTES_MAX / 1e6
            )
        self.start(test, clients=clients, payload=payload, pipeline=pipeline, extend=True)

    def _extended(
        self,
        windows: Iterator[Window],
        settings: Settings,
        launch: Callable[[Settings], Iterator[Window]],
    ) -> Iterator[Window]:
        """Yield a timed run's windows once it is long enough, or else a run of whole rounds."""
        in_flight = settings.clients * settings.pipeline
        held: list[Window] = []
        rounds = 0
        for window in windows:
            held.append(window)
            rounds = sum(each.requests for each in held) // in_flight
            if rounds >= TIMED_ROUNDS_MIN or window.errors:
                yield from held
                yield from windows
                return
        if not self._is_stopped:
            simulated = max(SIMULATED_ROUNDS_MIN, math.ceil(BATCHES_MIN / settings.clients))
            fewest = TIMED_ROUNDS_MIN if self._background else simulated
            requests = in_flight * max(rounds + 1, fewest)
            seconds = WHOLE_ROUNDS_SECONDS_MAX  # one window, because replies come in bursts
            longer = replace(settings, requests=requests, duration_s=seconds, window_s=seconds)
            yield from (each for each in launch(longer) if not self._is_stopped)

    def _record_windows(self, windows: Iterator[Window]) -> None:
        """Record each measurement window of the current run, and update the progress bar."""
        try:
            for window in windows:
                self.runs.add(window)
                elapsed = window.start_s + window.duration_s
                self.panel["progress"].value = min(elapsed, self._seconds)
        except Exception as error:
            if isinstance(error, BenchmarkError):  # worded like redis-benchmark's own messages
                refusal(error)
            if not self._background:
                raise
            self.panel.set_error("Start", describe(error))


@fallback_for("benchmark")
def _benchmark_fallback(recording: Recording) -> str:
    last: dict[int, Mapping[str, Json]] = {}
    points = []
    for frame in recording.frames:
        state = frame.state
        run, rps = state["run"], state["rps"]
        if isinstance(run, int) and isinstance(rps, int | float):
            last[run] = state
            points.append((frame.time, float(rps)))
    top = max((rps for _, rps in points), default=0.0)
    chart = line_chart_svg(
        points,
        alt=tr(
            "Requests per second over {runs} runs, at most {rate:,.0f}", runs=len(last), rate=top
        ),
        low=tr("time"),
        high=tr("{rate:,.0f} requests per second", rate=top),
    )
    rows = [_summary_row(run, state, recording.meta["runs"]) for run, state in last.items()]
    head = (
        trc("run number", "run"),
        trc("benchmark", "load"),
        tr("requests/s"),
        "p50 (ms)",
        "p95 (ms)",
        "p99 (ms)",
        tr("max (ms)"),
        trc("benchmark", "errors"),
    )
    return chart + table_html(head, rows, numbers=range(2, 8))


def _summary_row(run: int, state: Mapping[str, Json], runs: Json) -> Sequence[str]:
    total = state["total"]
    figures = total if isinstance(total, dict) else {}
    listed = runs[run] if isinstance(runs, list) else {}
    label = str(listed.get("label", "")) if isinstance(listed, dict) else ""
    latencies = [f"{figures[name]:.3f}" for name in ("p50", "p95", "p99", "max")]
    return (str(run + 1), label, f"{figures['rps']:,.0f}", *latencies, str(state["errors"]))
