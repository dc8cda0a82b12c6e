"""The plotly chart of lesson 3.4: three clients in a failover.

plotly and the Node.js runner are imported on use, so that the lesson's checkers need neither.
"""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from redislab import SentinelLab
from redislab.i18n import join_sentences, tr, trc
from redislab.lessons.sentinel.common import PASSWORD, SENTINEL_PASSWORD
from redislab.views import expect

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    import plotly.graph_objects as go

    from redislab.experiments.external_writer import ExternalWriter
    from redislab.labs.core.arguments import WorldName
    from redislab.labs.core.writer import Write
    from redislab.labs.sentinel.snapshot import SentinelSnapshot
    from redislab.labs.sentinel.writer import SentinelWriter

    _Writer = SentinelWriter | ExternalWriter

_PLAIN = "ioredis"
_SHOWN_SECONDS = 0.7  # of writes after each failover


@dataclass(frozen=True)
class ClientsRun:
    """The writes of some clients while a master is killed and its successor hangs.

    Attributes:
        writes: Each client's writes, in order.
        killed_at: The lab time of the kill.
        hung: The server that hung.
        hung_at: The lab time from which it hung.
        ended_at: The lab time at which the run ended.
        failovers: How often the Sentinels replaced a master.
    """

    writes: Mapping[str, Sequence[Write]]
    killed_at: float
    hung: str
    hung_at: float
    ended_at: float
    failovers: int

    def resumed_at(self, client: str) -> float | None:
        """Return when another server than the hung one first acknowledged a client's write."""
        elsewhere = (x.ended for x in self.writes[client] if x.acknowledged and x.node != self.hung)
        return next((ended for ended in elsewhere if ended and ended > self.hung_at), None)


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
    run = _run_clients(script, world, seed)
    failures = [x.ended for x in run.writes[_PLAIN] if x.ended and not x.acknowledged]
    errors = sum(ended < run.hung_at for ended in failures)
    # The chart's title and the lesson's text say all this.
    expect(run.failovers == 2 and not errors)
    expect([name for name in run.writes if run.resumed_at(name) is None] == [_PLAIN])
    return writes_chart(run), errors


def writes_chart(run: ClientsRun) -> go.Figure:
    """Draw a row for each client, with a dot or a cross for each write."""
    from redislab.views.diagrams.figures import COLORS, TEXT_COLOR, styled_figure

    figure = styled_figure(
        tr("Two failovers, three clients"),
        x=trc("axis", "seconds after the kill"),
        y="",
        height=330,
        alt=_describe(run),
    )
    for label, is_acknowledged, symbol, color in (
        (trc("writes", "acknowledged"), True, "circle", COLORS[0]),
        (trc("writes", "failed"), False, "x-thin", COLORS[4]),
    ):
        dots = [
            (write.ended, name)
            for name, writes in run.writes.items()
            for write in writes
            if write.ended and write.acknowledged == is_acknowledged
        ]
        figure.add_scatter(
            x=[round(ended - run.killed_at, 3) for ended, _ in dots],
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
    hung_after = run.hung_at - run.killed_at
    for moment, fault in ((0, trc("fault", "killed")), (hung_after, tr("hangs"))):
        figure.add_vline(x=moment, line={"dash": "dot", "color": TEXT_COLOR}, annotation_text=fault)
    figure.update_xaxes(range=[-1, run.ended_at - run.killed_at])
    figure.update_yaxes(rangemode="normal", range=[2.5, -0.8])
    figure.update_layout(margin={"l": 130})
    return figure


def _run_clients(script: Path, world: WorldName, seed: int) -> ClientsRun:
    """Kill the master under three writing clients, and then freeze its successor."""
    from redislab.experiments.external_writer import ExternalWriter

    options = {"password": PASSWORD, "sentinelPassword": SENTINEL_PASSWORD, "pauseMs": 50}
    with SentinelLab(
        world,
        seed=seed,
        # A Sentinel may take over a second to connect to a new master. With 1000, it would
        # sometimes consider that master down at once, and replace it too.
        down_after_ms=2000,
        failover_timeout_ms=4000,
        password=PASSWORD,
        sentinel_password=SENTINEL_PASSWORD,
    ) as lab:
        python = lab.writer(rate=20)
        plain = ExternalWriter(lab, script, options, name="plain")
        alert = ExternalWriter(lab, script, {**options, "failoverDetector": True}, name="alert")

        def wait_for_writes(*followers: _Writer) -> str:
            """Wait until these writers use the only master, and return its name.

            A busy machine can cause a needless failover, after which an old master still takes
            writes. So only new writes count, and only once the Sentinels have finished.
            """
            since = lab.now

            def the_clients_write_to_the_master(state: SentinelSnapshot) -> bool:
                is_calm = state.agreed and not any(x.s_down or x.failover for x in state.sentinels)
                writes = [writer.acknowledged for writer in followers]
                nodes = {x[-1].node if x and x[-1].sent > since else "" for x in writes}
                return is_calm and nodes == {*state.masters} == {state.master_name}

            return lab.wait_until(the_clients_write_to_the_master, timeout=120).master_name

        lab.run_for(1)
        killed, killed_at = wait_for_writes(python, plain, alert), lab.now
        lab.kill(killed)
        wait_for_writes(python, plain, alert)
        lab.run_for(_SHOWN_SECONDS)
        hung, hung_at = wait_for_writes(python, plain, alert), lab.now
        lab.pause(hung)
        wait_for_writes(python, alert)
        lab.run_for(_SHOWN_SECONDS)
        ended_at, failovers = lab.now, len(lab.master_history()) - 1
        writers: dict[str, _Writer]
        writers = {"redis-py": python, _PLAIN: plain, "ioredis + detector": alert}
        for writer in writers.values():
            writer.stop()
    writes = {name: writer.writes for name, writer in writers.items()}
    return ClientsRun(writes, killed_at, hung, hung_at, ended_at, failovers)


def _describe(run: ClientsRun) -> str:
    """Say what the chart shows, for readers who can't see it."""
    sentences = [
        tr(
            "Acknowledged and failed writes of three clients. At 0 s the master is killed: all "
            "pause, and then resume. At {seconds:.1f} s the next master hangs.",
            seconds=run.hung_at - run.killed_at,
        )
    ]
    for name in run.writes:
        resumed_at = run.resumed_at(name)
        sentences.append(
            tr("{client} never writes again.", client=name)
            if resumed_at is None
            else tr(
                "{client} writes again at {seconds:.1f} s.",
                client=name,
                seconds=resumed_at - run.killed_at,
            )
        )
    return join_sentences(sentences)
