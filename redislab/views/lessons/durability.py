"""A lesson widget on durability: how far writes have been persisted, and what survives a crash.

A write is acknowledged when it is in the server's memory. It survives a process crash once it is in
the operating system's page cache, and a power failure once it is on disk. The view shows how far
the latest writes have got. It uses `redislab.experiments.durability` in `sim`, where the disk can
be inspected. The prompt talks to the server as it was restarted after the crash.
"""

from dataclasses import asdict
from typing import Any, Self

from redislab.experiments.durability import (
    CrashResult,
    DurabilityOffsets,
    Fault,
    PersistenceMode,
    crash_and_restart,
)
from redislab.i18n import tr, tr_label, tr_noop
from redislab.labs.single import SingleLab
from redislab.views.core.experiment_view import ExperimentView
from redislab.views.core.fallback import fallback_for, line_chart_svg, table_html
from redislab.views.core.recording import Frame, Json, Recorder, Recording, as_float


class DurabilityView(ExperimentView):
    """A view of one simulated crash: where the writes were, and which were recovered.

    Args:
        mode: The persistence mode.
        fault: The kind of crash.
        moment: The time of the crash, in seconds.
        options: Further arguments for `redislab.experiments.durability.measure_crash_loss`.

    Attributes:
        plug: The result of the crash.
    """

    lab: SingleLab

    _hint = tr_noop("The prompt talks to the server after its restart.")

    def __init__(self, mode: PersistenceMode, fault: Fault, moment: float, **options: Any) -> None:
        if fault == "power failure":
            title = tr("What survives a power failure ({mode})", mode=tr_label(mode.name))
        else:
            title = tr("What survives a {fault} ({mode})", fault=fault, mode=tr_label(mode.name))
        super().__init__(
            Recorder(
                "durability",
                title,
                now=lambda: 0.0,
                sample=dict,
                meta={"mode": mode.name, "fault": fault},
                late_meta=self._script_meta,
            )
        )
        # JSON has no infinity, so the mode's limits are stored as text.
        mode_fields = [mode.name, dict(mode.config), str(mode.killed), str(mode.unplugged)]
        init_args = {"mode": mode_fields, "fault": fault, "moment": moment, **options}
        world, seed = options.pop("world", "sim"), options.pop("seed", 0)
        self._attach_lab(SingleLab(world, seed=seed, config=dict(mode.config)), **init_args)
        self._closes_lab = True
        acknowledged = [0]

        def record_frame(lab: SingleLab, offsets: DurabilityOffsets) -> None:
            recorder = self.recorder
            recorder.sync_events(lab.events)
            is_over = any(event.kind in {"kill", "crash"} for event in lab.events)
            if not is_over:
                acknowledged[0] = offsets.acknowledged
            lost = max(0, acknowledged[0] - offsets.acknowledged) if is_over else 0
            state: dict[str, Json] = {**asdict(offsets), "over": is_over, "lost": lost}
            recorder.add(Frame(lab.now, state))

        try:
            self.plug: CrashResult = crash_and_restart(
                self.lab, mode, fault, moment, on_sample=record_frame, **options
            )
        except BaseException:
            self.close()
            raise
        # The first frame is empty, so a page opens early on, where the most writes are at risk.
        frames = self.recording.frames
        at_risk = [
            as_float(frame.state["acknowledged"]) - as_float(frame.state["stored"])
            for frame in frames[: len(frames) // 3 + 1]
        ]
        self.recorder.set_meta(open=max(range(len(at_risk)), key=lambda at: (at_risk[at], at)))

    @classmethod
    def _in_simulation(cls, **init_args: Any) -> Self:
        name, config, killed, unplugged = init_args.pop("mode")
        return cls(PersistenceMode(name, config, float(killed), float(unplugged)), **init_args)


@fallback_for("durability")
def _durability_fallback(recording: Recording) -> str:
    points = [
        (frame.time, as_float(frame.state["acknowledged"]) - as_float(frame.state["stored"]))
        for frame in recording.frames
    ]
    top = max((value for _, value in points), default=0.0)
    chart = line_chart_svg(
        points,
        alt=tr("Acknowledged writes that are not on the disk yet, at most {count:,.0f}", count=top),
        low=f"{recording.seconds:g} s",
        high=tr("{count:,.0f} writes not on the disk", count=top),
    )
    rows = []
    for frame in recording.frames[-4:]:
        state = frame.state
        numbers = [f"{as_float(state[name]):,.0f}" for name in ("acknowledged", "cached", "stored")]
        rows.append((f"{frame.time:.2f}", *numbers, f"{as_float(state['lost']):,.0f}"))
    head = (
        tr("time (s)"),
        tr("acknowledged"),
        tr("in the page cache"),
        tr("on the disk"),
        tr("lost"),
    )
    return chart + table_html(head, rows, numbers=range(5))
