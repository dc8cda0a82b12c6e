"""A lesson widget that shows what share of a replica's reads are stale, and by how much.

The experiment is in `redislab.experiments.stale_reads`. The meter injects the lag, shows the
results as they arrive, and keeps all runs in sequence. The predicted share is shown beside the
measured one.
"""

from dataclasses import dataclass
from typing import Any, Self

from redislab.experiments.stale_reads import (
    RESET_SECONDS,
    ReadStats,
    expected_stale_fraction,
    reset_keys,
    stale_reads,
)
from redislab.i18n import tr, tr_noop
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.lab import NodeRef
from redislab.labs.replication.lab import ReplicationLab
from redislab.views.core.controls import Control
from redislab.views.core.experiment_view import ExperimentView
from redislab.views.core.fallback import fallback_for, line_chart_svg, table_html
from redislab.views.core.recording import Frame, Json, Recorder, Recording, as_float
from redislab.views.core.script import scripted

RECENT_MAX = 160  # reads per frame that are drawn as dots
LAG_CHOICES_MS = (0, 1, 2, 5, 10, 20, 50, 100, 200, 500)
WRITE_RATE_CHOICES = (1, 2, 5, 10, 20, 50)
_RESYNC_TRIPS = 10  # one way each, for a replica that is just reconnecting
SLIDER_WIDTH = "min(100%, 26rem)"


@dataclass(frozen=True)
class Run:
    """One run of the meter.

    Attributes:
        lag: The replication lag, in seconds.
        rate: The writes per second to each key.
        reads: What the reads returned.
    """

    lag: float
    rate: float
    reads: ReadStats

    @property
    def expected(self) -> float:
        """The predicted share of stale reads, from 0 to 1."""
        return expected_stale_fraction(self.rate, self.lag)


class StaleReadMeter(ExperimentView):
    """Measures the stale reads of one replica at a chosen replication lag.

    Args:
        lab: A master and its replicas.
        replica: The replica to read from; None means the first.
        seconds: The duration of a run, on the lab's clock.
        keys: The number of keys that are written and read.

    Attributes:
        runs: The measurements so far.
        lab: The lab that is measured.
        replica: The handle of the replica that is read from.
        seconds: The duration of a run, on the lab's clock.
        keys: The number of keys that are written and read.
    """

    lab: ReplicationLab

    def __init__(
        self,
        lab: ReplicationLab,
        replica: NodeRef | None = None,
        *,
        seconds: float = 4.0,
        keys: int = 10,
    ) -> None:
        self.replica = lab.replicas[0] if replica is None else lab.find(replica)
        self.seconds = seconds
        self.keys = keys
        self.runs: list[Run] = []
        self._button_name = f"Measure {seconds:g} s"
        self.featured = (self._button_name, "lag", "writes to a key")
        self._began = 0.0  # start of the current run on the recording's time axis
        super().__init__(
            Recorder(
                "stale",
                tr("Stale reads from a replica"),  # its port, and so its name, differs by world
                now=lambda: self._began,
                sample=dict,
                meta={"replica": self.replica.name},
                late_meta=self._script_meta,
            )
        )
        self._attach_lab(
            lab,
            seed=lab.seed,
            nodes=len(lab.nodes),
            replica=list(lab.nodes).index(self.replica.name),
            seconds=seconds,
            keys=keys,
        )

    @classmethod
    def _in_simulation(cls, **init_args: Any) -> Self:
        lab = ReplicationLab("sim", seed=init_args["seed"], replicas=init_args["nodes"] - 1)
        replica = list(lab.nodes)[init_args["replica"]]
        return cls(lab, replica, seconds=init_args["seconds"], keys=init_args["keys"])

    @scripted
    def measure(self, lag: float, rate: float = 10.0) -> Run:
        """Delay the replica's link, write and read keys, and count the stale reads.

        Args:
            lag: The added latency from the master to the replica, in seconds.
            rate: Writes per second to each key, at random times.

        Raises:
            TimeoutError: The replica doesn't get the master's writes.
        """
        self._move_sliders(lag, rate)
        master = self.lab.master
        timeout = RESET_SECONDS + _RESYNC_TRIPS * lag + sum(x for _, _, x in self.lab.delays)
        self.lab.delay(master, self.replica, lag)
        if not reset_keys(self.lab, self.replica, self.keys, timeout):
            reason = tr_noop("{replica} doesn't get the master's writes. Reconnect it first.")
            raise translated_refusal(TimeoutError, reason, replica=self.replica.name)
        self.recorder.note(self.replica.name, "lag", f"{lag * 1000:g} ms", time=self._began)
        so_far: list[ReadStats] = []

        def add_window(window: ReadStats) -> None:
            so_far.append(window)
            self._add_frame(so_far, lag, rate)

        reads = stale_reads(
            self.lab,
            replica=self.replica,
            seconds=self.seconds,
            write_rate=rate * self.keys,
            keys=self.keys,
            settle=lag,
            on_window=add_window,
        )
        self._began = round(self._began + sum(window.seconds for window in so_far), 6)
        self.runs.append(Run(lag, rate, reads))
        return self.runs[-1]

    def rows(self) -> list[list[Control]]:
        """Return the sliders for lag and write rate, and the measure button."""
        lags, rates = _lag_options(), _rate_options()
        measure = self.button(self._button_name, self._measure)
        measure.label = tr("Measure {seconds:g} s", seconds=self.seconds)
        return [
            [Control("slider", tr_noop("lag"), options=lags, value=0.05, width=SLIDER_WIDTH)],
            [
                Control(
                    "slider",
                    tr_noop("writes to a key"),
                    options=rates,
                    value=10.0,
                    width=SLIDER_WIDTH,
                )
            ],
            [measure],
        ]

    def _move_sliders(self, lag: float, rate: float) -> None:
        """Show a run's settings, which a cell may have chosen between two of a slider's stops."""
        for name, options, value in (
            ("lag", _lag_options(lag), lag),
            ("writes to a key", _rate_options(rate), rate),
        ):
            self.panel[name].set_options(options)
            self.panel[name].value = value

    def _measure(self) -> None:
        self.measure(self.panel["lag"].value, self.panel["writes to a key"].value)

    def _add_frame(self, so_far: list[ReadStats], lag: float, rate: float) -> None:
        """Record a frame with the measured and predicted share of stale reads so far."""
        window = so_far[-1]
        reads = sum(each.reads for each in so_far)
        stale = sum(each.stale for each in so_far)
        ages = sorted(age for each in so_far for age in each.ages)
        state: dict[str, Json] = {
            "lag": lag,
            "rate": rate,
            "expected": round(expected_stale_fraction(rate, lag), 4),
            "share": round(window.share, 4),
            "total": round(stale / reads, 4) if reads else 0.0,
            "reads": reads,
            "stale": stale,
            "age": round(ages[len(ages) // 2], 6) if ages else 0.0,
            "oldest": round(ages[-1], 6) if ages else 0.0,
            "recent": "".join("1" if each else "0" for each in window.recent[-RECENT_MAX:]),
        }
        if window.example:
            state["example"] = list(window.example)
        passed = sum(each.seconds for each in so_far)
        self.recorder.add(Frame(round(self._began + passed, 6), state))


def _lag_options(*others: float) -> list[tuple[str, float]]:
    lags = {*(each / 1000 for each in LAG_CHOICES_MS), *others}
    return [(f"{lag * 1000:g} ms", lag) for lag in sorted(lags)]


def _rate_options(*others: float) -> list[tuple[str, float]]:
    rates = sorted({*WRITE_RATE_CHOICES, *others})
    return [(tr("{rate} per second", rate=f"{rate:g}"), float(rate)) for rate in rates]


@fallback_for("stale")
def _stale_fallback(recording: Recording) -> str:
    points = [(frame.time, 100 * as_float(frame.state["share"])) for frame in recording.frames]
    top = max((value for _, value in points), default=0.0)
    chart = line_chart_svg(
        points,
        alt=tr("The share of stale reads over time, at most {percent:.0f}%", percent=top),
        low=tr("time"),
        high=tr("{percent:.0f}% stale", percent=top),
    )
    last: dict[tuple[float, float], Frame] = {}
    for frame in recording.frames:
        last[as_float(frame.state["lag"]), as_float(frame.state["rate"])] = frame
    rows = [
        (
            f"{lag * 1000:g}",
            f"{rate:g}",
            f"{as_float(frame.state['reads']):,.0f}",
            f"{100 * as_float(frame.state['total']):.1f}",
            f"{100 * as_float(frame.state['expected']):.1f}",
        )
        for (lag, rate), frame in last.items()
    ]
    head = (
        tr("lag (ms)"),
        tr("writes per second to a key"),
        tr("reads"),
        tr("stale (%)"),
        tr("predicted (%)"),
    )
    return chart + table_html(head, rows, numbers=range(5))
