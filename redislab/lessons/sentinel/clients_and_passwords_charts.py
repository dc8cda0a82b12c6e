"""The plotly charts of lesson 3.4: who sends which password, and three clients in a failover.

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

# Dark enough for white text.
_SERVER_FILL, _SENTINEL_FILL, _CLIENT_FILL = "#2563ad", "#7048b8", "#56616d"


def connections_chart() -> go.Figure:
    """Draw a deployment's five kinds of connections, in the color of the password they need."""
    from redislab.views.diagrams.figures import COLORS, styled_figure

    figure = styled_figure(
        tr("Five connections, two passwords"),
        x="",
        y="",
        height=320,
        alt=tr(
            "Five nodes and five numbered arrows. With the servers' password: 1, the client "
            "connects to the master; 2, the replica connects to the master; 3, a Sentinel connects "
            "to the servers. With the Sentinels' password: 4, a Sentinel connects to a Sentinel; "
            "5, the client connects to a Sentinel."
        ),
    )
    blue, violet = COLORS[0], COLORS[3]
    for color, label in ((blue, tr("server password")), (violet, tr("Sentinel password"))):
        figure.add_scatter(
            x=[None], y=[None], mode="lines", name=label, line={"color": color, "width": 3}
        )
    client, sentinel, peer, master, replica = (0, 1), (1.5, 2), (3, 2), (1.5, 0), (3, 0)
    _add_arrow(figure, 1, client, master, blue)
    _add_arrow(figure, 2, replica, master, blue)
    _add_arrow(figure, 3, sentinel, master, blue)
    _add_arrow(figure, 4, sentinel, peer, violet)
    _add_arrow(figure, 5, client, sentinel, violet)
    for (x, y), label, fill in (
        (client, trc("node", "client"), _CLIENT_FILL),
        (sentinel, trc("node", "Sentinel"), _SENTINEL_FILL),
        (peer, trc("node", "Sentinel"), _SENTINEL_FILL),
        (master, trc("node", "master"), _SERVER_FILL),
        (replica, trc("node", "replica"), _SERVER_FILL),
    ):
        figure.add_annotation(
            x=x,
            y=y,
            text=f"<b>{label}</b>",
            showarrow=False,
            borderpad=7,
            bgcolor=fill,
            font={"color": "white"},
        )
    figure.update_xaxes(visible=False, range=[-0.45, 3.5], fixedrange=True)
    figure.update_yaxes(visible=False, range=[-0.3, 2.3], fixedrange=True)
    figure.update_layout(margin={"l": 4, "r": 4, "b": 8})
    return figure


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


def _add_arrow(
    figure: go.Figure, number: int, start: tuple[float, float], end: tuple[float, float], color: str
) -> None:
    """Draw a numbered arrow that stops short of the label at its end."""
    (x0, y0), (x1, y1) = start, end
    figure.add_annotation(
        x=x1,
        y=y1,
        ax=x0,
        ay=y0,
        axref="x",
        ayref="y",
        text="",
        arrowhead=2,
        arrowwidth=2.5,
        standoff=19 if x0 == x1 else 38,
        arrowcolor=color,
    )
    figure.add_annotation(
        x=0.55 * x0 + 0.45 * x1,
        y=0.55 * y0 + 0.45 * y1,
        showarrow=False,
        text=f"<b>{number}</b>",
        xshift=0 if y0 == y1 else 12,
        yshift=12 if y0 == y1 else 12 * (y0 - y1) * (x0 != x1),
        font={"size": 15},
    )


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
