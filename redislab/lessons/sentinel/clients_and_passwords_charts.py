"""The plotly chart of lesson 3.4: three clients in a failover.

plotly and the Node.js runner are imported on use, so that the lesson's checkers need neither.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from redislab import SentinelLab
from redislab.i18n import tr, trc
from redislab.lessons.sentinel.common import PASSWORD, SENTINEL_PASSWORD

if TYPE_CHECKING:
    from collections.abc import Callable

    import plotly.graph_objects as go

    from redislab.experiments.external_writer import ExternalWriter
    from redislab.labs.core.arguments import WorldName
    from redislab.labs.sentinel.writer import SentinelWriter

    _Writer = SentinelWriter | ExternalWriter
    _Writers = dict[str, _Writer]


def compare_clients(
    program: str, world: WorldName, seed: int
) -> tuple[go.Figure, int] | tuple[None, None]:
    """Take redis-py and two ioredis clients through a master's death and its successor's hang.

    Args:
        program: The path of the ioredis writer.
        world: "live" or "redis", because Node.js needs real sockets.
        seed: The lab's seed.

    Returns:
        A chart of the writes, and the number that failed for plain ioredis after the kill. If the
        program can't run, this prints what is missing, and both are None.
    """
    from redislab.experiments.external_writer import missing_program

    script = Path(program)
    missing = (
        missing_program(script)
        if script.exists()
        else tr(
            "This needs {program}, which is beside this lesson in the repository.", program=program
        )
    )
    if missing:
        print(missing)
        return None, None
    writers, killed_at, hung_at = _run_clients(script, world, seed)
    errors = sum(killed_at <= write.sent < hung_at - 0.2 for write in writers["ioredis"].failed)
    return _writes_chart(writers, killed_at, hung_at), errors


def _run_clients(script: Path, world: WorldName, seed: int) -> tuple[_Writers, float, float]:
    """Return the three writers after both failovers, and the times of the kill and the hang."""
    from redislab.experiments.external_writer import ExternalWriter

    options = {"password": PASSWORD, "sentinelPassword": SENTINEL_PASSWORD, "pauseMs": 50}
    with SentinelLab(
        world,
        seed=seed,
        down_after_ms=1000,
        failover_timeout_ms=2000,
        password=PASSWORD,
        sentinel_password=SENTINEL_PASSWORD,
    ) as lab:
        python = lab.writer(rate=20)
        plain = ExternalWriter(lab, script, options, name="plain")
        alert = ExternalWriter(lab, script, {**options, "failoverDetector": True}, name="alert")

        def fail_over(fault: Callable[[str], None], *followers: _Writer) -> float:
            """Fail the master, wait until these writers reach its successor, and return when."""
            old, failed_at = lab.master.name, lab.now
            fault(old)
            lab.wait_until(
                lambda state: (
                    state.master_name != old
                    and all(
                        any(write.node == state.master_name for write in writer.writes)
                        for writer in followers
                    )
                ),
                timeout=120,
            )
            lab.run_for(0.7)
            return failed_at

        lab.run_for(1)
        killed_at = fail_over(lab.kill, python, plain, alert)
        hung_at = fail_over(lab.pause, python, alert)
        writers: _Writers = {"redis-py": python, "ioredis": plain, "ioredis + detector": alert}
        for writer in writers.values():
            writer.stop()
    return writers, killed_at, hung_at


def _writes_chart(writers: _Writers, killed_at: float, hung_at: float) -> go.Figure:
    """Draw a row for each writer, with a dot or a cross for each write."""
    from redislab.views.diagrams.figures import COLORS, TEXT_COLOR, styled_figure

    figure = styled_figure(
        tr("Two failovers, three clients"),
        x=trc("axis", "seconds after the kill"),
        y="",
        height=330,
        alt=tr(
            "Acknowledged and failed writes of three clients. At 0 s the master is killed: all "
            "pause, and resume after a few seconds. At {seconds:.1f} s the next master hangs. "
            "redis-py and ioredis with failoverDetector move to the new master, but plain ioredis "
            "never does.",
            seconds=hung_at - killed_at,
        ),
    )
    acknowledged = {name: writer.acknowledged for name, writer in writers.items()}
    failed = {name: writer.failed for name, writer in writers.items()}
    for label, rows, symbol, color in (
        (trc("writes", "acknowledged"), acknowledged, "circle", COLORS[0]),
        (trc("writes", "failed"), failed, "x-thin", COLORS[4]),
    ):
        dots = [(write.ended, name) for name in rows for write in rows[name] if write.ended]
        figure.add_scatter(
            x=[round(ended - killed_at, 3) for ended, _ in dots],
            y=[name for _, name in dots],
            mode="markers",
            name=label,
            marker={
                "symbol": symbol,
                "size": 8,
                "color": color,
                "line": {"width": 1.5, "color": color},
            },
        )
    for moment, fault in ((0, trc("fault", "killed")), (hung_at - killed_at, tr("hangs"))):
        figure.add_vline(x=moment, line={"dash": "dot", "color": TEXT_COLOR}, annotation_text=fault)
    end = max(write.ended for write in acknowledged["redis-py"] if write.ended)
    figure.update_xaxes(range=[-1, end - killed_at])
    figure.update_yaxes(rangemode="normal", range=[2.5, -0.8])
    figure.update_layout(margin={"l": 130})
    return figure
