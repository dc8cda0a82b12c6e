"""The checkers and figures of lesson 3.2, Automatic Failover."""

import re
from collections.abc import Iterable
from decimal import Decimal
from math import comb, exp
from pathlib import Path

import redis

from redislab import SentinelLab
from redislab.experiments.sentinel_tuning import (
    count_concurrent_sdowns,
    measure_failover,
    measure_replica_resync,
    sweep_failover_times,
)
from redislab.i18n import join_sentences, tr, trc
from redislab.labs.core.arguments import WorldName
from redislab.labs.sentinel.writer import SentinelWriter
from redislab.lessons.sentinel.common import events_since, master_setting, send_answer
from redislab.views import (
    Bar,
    Boxes,
    Curve,
    Figure,
    Outcome,
    SentinelView,
    Slider,
    Table,
    exercise,
    expect,
    require,
)
from redislab.views.sliders import Color, Link, Network, Node
from redislab.worlds.base import Event

__all__ = [
    "check_never_promoted",
    "check_planned_failover",
    "check_quorum_fix",
    "downtime_figure",
    "false_alarm_figure",
    "leader_log_table",
    "opening_view",
    "print_leader_config",
    "quorum_cost_figure",
    "quorum_filter_figure",
    "report_downtime",
    "resync_table",
    "time_election",
    "time_failover",
]

_MEAN_STALL_SECONDS = 1.5
_FAULT_COUNT = 45
_LINK_DOWN_PROBABILITY = 0.05


def opening_view(seed: int) -> SentinelView:
    """Record a failover under a writing client."""
    lab = SentinelLab(world="sim", seed=seed, down_after_ms=2000)
    view = lab.view()
    writer = view.watch.start_writer(rate=10)
    view.watch.run_for(1.0)
    view.watch.kill(lab.master.name)
    view.watch.run_for(7.0)
    # The lesson's text says "about three seconds".
    expect(2 <= writer.failed[-1].sent - writer.failed[0].sent <= 4)
    view.open_at(writer.failed[-1].sent + 2.5)  # the whole outage, and the calm after it
    view.recorder.set_meta(
        opening={
            "omit": ["lanes", "counts", "routine", "legend"],
            "flags": ["kill", "+sdown", "+switch-master"],
        }
    )
    view.feature("kill the master", "failover")
    view.suggest(
        ("sentinel-1", "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"),
        ("sentinel-1", "SENTINEL FAILOVER mymaster"),
        ("redis-2", "ROLE"),
    )
    return view


def report_downtime(
    lab: SentinelLab, sentinel: redis.Redis, writer: SentinelWriter, killed_at: float
) -> float:
    """Wait until redis-1 has been replaced, and print what that cost the writer.

    Returns:
        The seconds by which the downtime exceeded the Sentinel's `down-after-milliseconds`.
    """

    def a_failover_has_ended(_: object) -> bool:  # a timeout shows this name to the reader
        has_moved = any(write.node != "redis-1" for write in writer.acknowledged)
        return bool(_logged(lab, "+failover-end", killed_at)) and has_moved

    lab.wait_until(a_failover_has_ended, timeout=120, every=0.5)
    resumed_at = min(
        write.ended for write in writer.acknowledged if write.ended and write.node != "redis-1"
    )
    downtime, down_after = resumed_at - killed_at, _down_after_seconds(sentinel)
    print(
        tr(
            "Writes failed for {downtime:.1f} s (down-after is {down_after:g} s).",
            downtime=downtime,
            down_after=down_after,
        )
        if writer.failed
        else tr("No write failed, because the client sent none during the failover.")
    )
    print(
        tr(
            "Failed writes: {failed}. Acknowledged but lost: {lost}.",
            failed=len(writer.failed),
            lost=len(writer.lost()),
        )
    )
    return downtime - down_after


def time_election(lab: SentinelLab, killed_at: float) -> float:
    """Return the seconds from the first ODOWN to the first leader, or 0 if either is missing."""
    agreed, elected = (_logged(lab, kind, killed_at) for kind in ("+odown", "+elected-leader"))
    return elected[0].time - agreed[0].time if agreed and elected else 0


def leader_log_table(lab: SentinelLab, killed_at: float) -> Table:
    """List the leader's events during the failover, each with its meaning."""
    meanings = {
        "+sdown": tr("Subjectively down: I've had no valid reply for too long."),
        "+odown": tr("Objectively down: a quorum of Sentinels agrees."),
        "+new-epoch": tr("A new election round begins."),
        "+try-failover": tr("I'm running for leader."),
        "+vote-for-leader": tr("I cast my vote for this round."),
        "+elected-leader": tr("A majority voted for me."),
        "+failover-state-select-slave": tr("I'm looking for the best replica."),
        "+selected-slave": tr("I've picked a replica."),
        "+failover-state-send-slaveof-noone": tr("I'm about to promote it."),
        "+failover-state-wait-promotion": tr("I've sent it REPLICAOF NO ONE."),
        "+promoted-slave": tr("Its INFO now says role:master."),
        "+failover-state-reconf-slaves": tr("On to the other replicas."),
        "+slave-reconf-sent": tr("I've pointed a replica at the new master."),
        "+slave-reconf-inprog": tr("That replica is syncing."),
        "+slave-reconf-done": tr("Its replication link is up."),
        "+failover-end": tr("Every reachable replica follows the new master."),
        "+switch-master": tr("I now monitor the new master."),
    }
    leader = _leader(lab, killed_at)
    if any(x.node == leader for x in _logged(lab, "+failover-end-for-timeout", killed_at)):
        meanings["+failover-end-for-timeout"] = tr("failover-timeout has passed.")
        meanings["+failover-end"] = tr("I've stopped waiting for the other replicas.")
    switched_at = _logged(lab, "+switch-master", killed_at)[-1].time
    return Table(
        (trc("column", "seconds after the kill"), tr("event"), tr("meaning")),
        tuple(
            (f"{event.time - killed_at:.2f}", event.kind, meanings[event.kind])
            for event in events_since(lab, killed_at)
            if event.node == leader and event.kind in meanings and event.time <= switched_at
        ),
        caption=tr("What {leader} logged", leader=leader),
    )


def print_leader_config(lab: SentinelLab, killed_at: float) -> None:
    """Print the `sentinel` lines of the leader's config file, with shortened IDs."""
    leader = _leader(lab, killed_at)
    path = lab.client(leader).info("server")["config_file"]
    config = lab.disk(leader).files()[path] if lab.world == "sim" else Path(path).read_bytes()
    for line in config.decode().splitlines():
        if line.startswith("sentinel "):
            print(re.sub(r"\b([0-9a-f]{8})[0-9a-f]{32}\b", r"\1...", line))


def downtime_figure(seed: int) -> Figure:
    """Split a failover's downtime into its phases, for each timeout and fault."""
    killed, hangs = tr("is killed"), tr("hangs")

    def draw(timeout: float, fault: str) -> Outcome:
        (run,) = sweep_failover_times([round(1000 * timeout)], seeds=[seed], hangs=fault == hangs)
        # The lesson's text states these bounds.
        expect(run.noticed - timeout < (1.2 if fault == hangs else 0.2))
        expect(run.served - run.noticed < 2.5)
        # Round first, so that the phases add up.
        noticed, elected, served = (round(at, 1) for at in (run.noticed, run.elected, run.served))
        phases: tuple[tuple[str, float, float, Color], ...] = (
            (tr("detect"), 0.0, noticed, "amber"),
            (tr("agree and elect"), noticed, elected, "violet"),
            (tr("promote, reconnect"), elected, served, "teal"),
        )
        return Outcome(
            tr(
                "Writes fail for {served} s: {noticed} s until the first +sdown, and "
                "{failover:.1f} s for the failover itself.",
                served=served,
                noticed=noticed,
                failover=served - noticed,
            ),
            Bar(tr("writes fail"), served, f"{served} s", "red"),
            *(
                Bar(label, end - start, f"{end - start:.1f} s", color, start=start)
                for label, start, end, color in phases
            ),
        )

    return Figure(
        tr("Where does the downtime go?"),
        draw,
        Slider("down-after", [0.5, 2, 5, 10], start=5, unit="s"),
        Slider(tr("the master"), [killed, hangs]),
        unit="s",
        source=tr("Simulated, one failover for each setting."),
    )


def false_alarm_figure() -> Figure:
    """Weigh the share of stalls that outlast a timeout against the time to detect a crash."""
    timeouts = [step / 2 for step in range(1, 21)]
    longer = {timeout: 100 * exp(-timeout / _MEAN_STALL_SECONDS) for timeout in timeouts}

    def draw(timeout: float) -> Outcome:
        return Outcome(
            tr(
                "{percent:.2g}% of the stalls outlast down-after, and can cause a needless "
                "failover. In return, a dead master goes unnoticed for {timeout:g} s.",
                percent=longer[timeout],
                timeout=timeout,
            ),
            Curve(
                tr("stalls that outlast down-after"),
                list(longer.items()),
                "red",
                dot=(timeout, longer[timeout]),
            ),
            Bar(tr("time to detect a crash"), timeout, f"{timeout:g} s", "amber"),
        )

    return Figure(
        tr("What does a short timeout cost?"),
        draw,
        Slider("down-after", timeouts, start=2, unit="s"),
        x=tr("down-after (seconds)"),
        y=tr("% of stalls"),
        unit="s",
        source=tr("Computed with the formula, for stalls that average 1.5 seconds."),
    )


def quorum_filter_figure(seed: int) -> tuple[Figure, float]:
    """Count the false alarms that link failures and stalls cause with each quorum.

    Returns:
        The figure, and the stalls' alarms with quorum 3 as a share of those with quorum 1.
    """
    links = count_concurrent_sdowns("all links", _FAULT_COUNT, calm_seconds=5, seed=seed)
    stalls = count_concurrent_sdowns("stalls", _FAULT_COUNT, calm_seconds=1.5, seed=seed)
    # The lesson says that a quorum filters out bad links.
    expect(links[2] < links[0] / 2)

    def row(label: str, alarms: int) -> Boxes:
        return Boxes(
            label,
            [("", "red" if fault < alarms else "gray") for fault in range(_FAULT_COUNT)],
            trc("false alarms", "alarms: {alarms}", alarms=alarms),
        )

    def draw(quorum: int) -> Outcome:
        counts = tr(
            "An alarm takes {quorum} of the 3 Sentinels. Link failures, which each hit one "
            "Sentinel, cause {links} false alarms. Stalls, which hit all three, cause "
            "{stalls}.",
            quorum=quorum,
            links=links[quorum - 1],
            stalls=stalls[quorum - 1],
        )
        overlap = tr(
            "One bad link isn't enough, but sometimes {quorum} are down at once.", quorum=quorum
        )
        return Outcome(
            join_sentences([counts, overlap if quorum > 1 and links[quorum - 1] else ""]),
            row(tr("{faults} link failures", faults=_FAULT_COUNT), links[quorum - 1]),
            row(tr("{faults} master stalls", faults=_FAULT_COUNT), stalls[quorum - 1]),
            _two_faults_network(quorum),
        )

    figure = Figure(
        tr("Which false alarms does a quorum filter out?"),
        draw,
        Slider("quorum", [1, 2, 3], start=2),
        source=tr(
            "Simulated, with the same faults for every quorum. A red square is a false alarm. "
            "Many faults are too short to be noticed."
        ),
    )
    return figure, stalls[2] / stalls[0]


def quorum_cost_figure() -> Figure:
    """Weigh the risk of a false alarm against the number of Sentinels that may fail."""

    def draw(quorum: int, total: int) -> Outcome:
        majority, risk = total // 2 + 1, 100 * _alarm_probability(quorum, total)
        needed = max(quorum, majority)
        percent = f"{Decimal(f'{risk:.2g}'):f}"  # two digits, and no exponent
        alarms = tr("Bad links alone reach the quorum {risk}% of the time.", risk=percent)

        def row(label: str, count: int, color: Color) -> Boxes:
            text = trc("Sentinels", "{needed} of {total}", needed=count, total=total)
            return Boxes(label, [("", color)] * count, text)

        return Outcome(
            join_sentences([alarms, _describe_spares(quorum, total)]),
            row(tr("needed to agree"), quorum, "amber"),
            row(tr("needed to elect"), needed, "violet"),
            Bar(tr("false alarm risk"), risk, f"{percent}%", "red"),
            _spares_network(needed, total),
            good=None if quorum < majority else quorum == majority,
        )

    return Figure(
        tr("What does a higher quorum cost?"),
        draw,
        Slider("quorum", range(1, 6)),
        Slider(trc("number of", "Sentinels"), [3, 5, 7], start=5),
        unit="%",
        source=tr("Computed with the formula and the binomial distribution."),
    )


def resync_table(seed: int) -> Table:
    """Compare resyncing three replicas one at a time with resyncing them all at once."""
    serial, parallel = (
        measure_replica_resync(count, replicas=3, copy_seconds=0.5, seed=seed) for count in (1, 3)
    )
    # The lesson says that parallel syncs are faster.
    expect(parallel.seconds < serial.seconds)
    return Table(
        ("parallel-syncs", tr("replicas unavailable at once"), tr("failover took")),
        tuple(
            (run.parallel_syncs, max(run.away), f"{run.seconds:.1f} s")
            for run in (serial, parallel)
        ),
    )


def time_failover(world: WorldName, seed: int) -> None:
    """Kill a master with `down-after` at one second, and print when each phase ended."""
    with SentinelLab(
        world, replicas=1, seed=seed, down_after_ms=1000, failover_timeout_ms=6000
    ) as lab:
        print(tr("Server: {server}", server=lab.server))
        run = measure_failover(lab)
    print(
        tr(
            "+sdown after {noticed:.1f} s, +elected-leader after {elected:.1f} s, first write "
            "after {served:.1f} s",
            noticed=run.noticed,
            elected=run.elected,
            served=run.served,
        )
    )
    expect(run.noticed <= run.elected <= run.served)  # the order in the lesson's log


@exercise
def check_planned_failover(command: str, undo: Iterable[str]) -> str:
    """Check a command after which `SENTINEL FAILOVER` loses no writes, and those that undo it."""
    require(not isinstance(undo, str), tr("Give a list of commands."))
    with SentinelLab(down_after_ms=5000) as trial:
        _check_switchover(trial, command, hesitation=30)
    with SentinelLab(down_after_ms=5000) as trial:
        _check_switchover(trial, command, hesitation=1)
        _check_undo(trial, undo)
    return tr("No write was lost either time, and the old master can be promoted again.")


@exercise
def check_quorum_fix(command: str) -> str:
    """Check a command with which two of three Sentinels replace a master, but only a dead one."""
    with SentinelLab(replicas=1, quorum=3, down_after_ms=1000) as trial:
        trial.kill("sentinel-3")
        for survivor in ("sentinel-1", "sentinel-2"):
            send_answer(trial, command, survivor)
        down_after = _down_after_seconds(trial.sentinel_client())
        require(down_after < 60, tr("Detecting a failure now takes a minute or more."))
        trial.cut("sentinel-1", "redis-1")
        trial.run_for(down_after + 4)
        require(
            trial.snapshot().masters == ("redis-1",),
            tr("With just one link cut, the healthy master was replaced."),
        )
        trial.kill("redis-1")
        trial.run_for(down_after + 4)
        require(
            trial.master.name == "redis-2",
            tr(
                "The master was killed, and well after down-after it still hadn't been replaced. "
                "How many Sentinels have to agree?"
            ),
        )
    return tr("The Sentinels ignored a bad link and replaced a dead master.")


@exercise
def check_never_promoted(command: str) -> str:
    """Check a command that keeps Sentinel from promoting redis-3."""
    with SentinelLab(sentinels=1, quorum=1, down_after_ms=1000) as trial:
        reply = send_answer(trial, command, "redis-3")
        trial.run_for(11)  # Sentinel polls INFO every ten seconds
        require(trial.snapshot().settled, tr("redis-3 stopped replicating."))
        trial.kill("redis-2")
        trial.kill("redis-1")
        trial.run_for(5)
        require(
            not trial.snapshot().masters,
            tr(
                "redis-3 answered {reply}. Then the master and redis-2 were killed, and Sentinel "
                "promoted redis-3 anyway.",
                reply=reply[:40],
            ),
        )
    return tr("With only redis-3 left, Sentinel refused to promote it.")


def _logged(lab: SentinelLab, kind: str, since: float) -> list[Event]:
    """Return the Sentinels' events of one kind after a time, in order."""
    return [event for event in events_since(lab, since) if event.kind == kind]


def _leader(lab: SentinelLab, since: float) -> str:
    """Return the Sentinel that completed the latest failover after a time."""
    return _logged(lab, "+failover-end", since)[-1].node


def _down_after_seconds(sentinel: redis.Redis) -> float:
    return master_setting(sentinel, "down-after-milliseconds") / 1000


def _alarm_probability(quorum: int, total: int) -> float:
    """Return the probability that at least `quorum` of `total` independent links are down."""
    down = _LINK_DOWN_PROBABILITY
    return sum(
        comb(total, count) * down**count * (1 - down) ** (total - count)
        for count in range(quorum, total + 1)
    )


def _describe_spares(quorum: int, total: int) -> str:
    """Say how many Sentinels can fail, and which threshold decides that."""
    majority = total // 2 + 1
    if quorum > total:
        return tr("With only {total} Sentinels, even a dead master gets no failover.", total=total)
    if quorum == total:
        return tr(
            "A failover needs {total} Sentinels for the quorum, so you can lose none of the "
            "{total}.",
            total=total,
        )
    if quorum > majority:
        return tr(
            "A failover needs {needed} Sentinels for the quorum, which is more than a majority, "
            "so you can only lose {spare} of the {total}.",
            needed=quorum,
            spare=total - quorum,
            total=total,
        )
    return tr(
        "A failover needs {needed} Sentinels for the majority, so you can lose {spare} of "
        "the {total}.",
        needed=majority,
        spare=total - majority,
        total=total,
    )


def _spares_network(needed: int, total: int) -> Network:
    """Draw a master's Sentinels, and mark those that a failover can do without."""
    master = Node(tr("master"), "master", 0.5, 0)
    sentinels = [
        Node(
            f"S{index + 1}",
            "sentinel",
            (index + 0.5) / total,
            0.9,
            "" if index < needed else tr("spare"),
            None if index < needed else "teal",
        )
        for index in range(total)
    ]
    label = tr("{total} Sentinels monitor one master.", total=total)
    return Network(label, [master, *sentinels], [Link(each, master) for each in sentinels])


def _two_faults_network(quorum: int) -> Network:
    """Draw which Sentinels lose the master to one bad link, and which to a stall."""
    nodes, links = [], []
    for fault, x, affected in ((tr("one bad link"), 0.24, 1), (tr("a long stall"), 0.76, 3)):
        verdict = tr("false alarm") if affected >= quorum else tr("no alarm")
        master = Node(fault, "master", x, 0, verdict, "red" if affected >= quorum else None)
        nodes.append(master)
        for index in range(3):
            is_hit = index < affected
            place = x + 0.15 * (index - 1)
            node = Node(f"S{index + 1}", "sentinel", place, 0.8, color="amber" if is_hit else None)
            nodes.append(node)
            links.append(Link(node, master, "red", "broken") if is_hit else Link(node, master))
    label = tr("A bad link hides the master from one Sentinel, and a stall from all three.")
    return Network(label, nodes, links)


def _check_switchover(trial: SentinelLab, command: str, hesitation: int) -> None:
    """Send the command, fail over `hesitation` seconds later, and require that nothing is lost."""
    for replica in trial.replicas:
        trial.delay("redis-1", replica, 0.5)
    writer = trial.writer(rate=5)
    trial.run_for(1)
    reply = trial.cli(command, "redis-1")
    require(not reply.startswith("(error)"), tr("The master said: {reply}", reply=reply))
    trial.run_for(hesitation)
    require(
        trial.master.name == "redis-1",
        tr(
            "You hesitated for {seconds} s. The Sentinels got no reply from the master and "
            "replaced it, so SENTINEL FAILOVER would now hit the new master, which accepts "
            "writes.",
            seconds=hesitation,
        ),
    )
    trial.failover()
    trial.run_for(22)  # until Sentinel has demoted the old master
    writer.stop()
    total, lost = len(writer.acknowledged), len(writer.lost())
    require(
        not lost,
        tr(
            "{lost} of {total} acknowledged writes were lost, because the old master accepted "
            "writes that never reached the promoted replica. When does it begin to reject them?",
            lost=lost,
            total=total,
        ),
    )
    require(
        any(write.node != "redis-1" for write in writer.acknowledged),
        tr("Nothing was lost, but the client never reached the new master."),
    )


def _check_undo(trial: SentinelLab, undo: Iterable[str]) -> None:
    """Send commands to the demoted redis-1, and require that it can be a master again."""

    def write_as_master() -> str:
        trial.cli("REPLICAOF NO ONE", "redis-1")
        return trial.cli("SET probe 1", "redis-1").strip()

    for command in undo:
        send_answer(trial, command, "redis-1")
    reply = write_as_master()
    require(
        reply == "OK",
        tr(
            "No write was lost, but when the old master was promoted again, it said: {reply} "
            "List the commands that undo your change.",
            reply=reply,
        ),
    )
    trial.kill("redis-1")
    trial.restart("redis-1")
    trial.run_for(1)
    reply = write_as_master()
    require(
        reply == "OK",
        tr(
            "Your change came back when the old master restarted. Once promoted, it said: {reply} "
            "What did Sentinel save when it demoted that server?",
            reply=reply,
        ),
    )
