"""The checkers and figures of lesson 3.3, How Sentinels Agree."""

from collections.abc import Mapping, Sequence
from functools import cache
from itertools import combinations
from math import inf
from typing import Any

from redis import ResponseError

from redislab import SentinelLab
from redislab.experiments.sentinel_agreement import (
    isolate_sentinels,
    measure_election,
    measure_split_brain,
)
from redislab.i18n import join_list, join_sentences, tr, trc, trn
from redislab.labs.core.arguments import WorldName
from redislab.labs.core.lost_writes import LostWrite
from redislab.labs.sentinel.writer import SentinelWriter
from redislab.lessons.sentinel.common import events_since, master_setting, send_answer
from redislab.views import (
    Bar,
    Figure,
    Limit,
    Outcome,
    PartitionView,
    SentinelView,
    Slider,
    SpaceTimeView,
    Table,
    exercise,
    expect,
    require,
)
from redislab.views.diagrams.votes import votes
from redislab.views.sliders import Color, Link, Network, Node
from redislab.worlds.base import OBSERVER

__all__ = [
    "check_data_centers",
    "check_four_sentinels",
    "check_split_vote_fix",
    "election_diagram",
    "events_since",
    "isolate_master",
    "loss_table",
    "max_lag_figure",
    "opening_view",
    "partition_view",
    "threshold_figure",
    "vote_figure",
]

_SENTINEL_COLORS: dict[str, Color] = {
    "sentinel-1": "blue",
    "sentinel-2": "amber",
    "sentinel-3": "violet",
}
_STEP_COLORS: dict[str, Color] = {"+sdown": "amber", "+odown": "red", "+elected-leader": "teal"}


def opening_view(seed: int) -> SentinelView:
    """Record a partition that leaves the master with its client and one Sentinel."""
    with _quick_lab("sim", seed) as lab:
        view = lab.view()
        view.watch.start_writer(rate=10)
        view.watch.run_for(1.0)
        view.watch.do(lambda: lab.partition([lab.master, "sentinel-1", "client"]))
        view.watch.run_for(6.0)
        view.open_at(lab.now)
        view.recorder.set_meta(
            opening={
                "omit": ["counts", "routine", "legend"],
                "flags": ["partition", "heal", "+switch-master", "+convert-to-slave"],
            }
        )
        view.feature("heal all", "kill the master", "run 10 s")
        view.suggest(
            ("sentinel-1", "SENTINEL CKQUORUM mymaster"),
            ("sentinel-2", "SENTINEL CKQUORUM mymaster"),
            ("redis-1", "ROLE"),
        )
    return view


def election_diagram(seed: int) -> tuple[SpaceTimeView, int | None]:
    """Draw the election that follows when the master and a Sentinel die together.

    Returns:
        The diagram, and the number of votes cast, which is None if nobody was elected.
    """
    with _quick_lab("sim", seed) as lab:
        killed_at = lab.now
        lab.kill("redis-1")
        lab.kill("sentinel-3")
        lab.run_for(3)
        title = tr("The master is dead: who leads?")
        diagram = votes(lab, since=killed_at, until=killed_at + 1.6, title=title)
    diagram.recorder.set_meta(whole=True)
    events = events_since(lab, killed_at)
    leader = next((event.node for event in events if event.kind == "+elected-leader"), "")
    story = {
        "": tr("The master and one of the three Sentinels die together."),
        "+sdown": tr("A Sentinel that misses the master (SDOWN) asks whether the other does too."),
        "+odown": tr("Both Sentinels miss the master, which meets the quorum of 2 (ODOWN)."),
        "+new-epoch": tr("A candidate starts a new epoch, and asks for votes."),
        "+elected-leader": tr(
            "Two votes of three are a majority, so {leader} leads.", leader=leader
        ),
    }
    # A split vote would end the story early.
    texts = [str(frame.state["text"]) for frame in diagram.recording.frames]
    reached = [start for start in story if any(text.startswith(start) for text in texts)]
    diagram.narrate({start: story[start] for start in reached})
    return diagram, sum(event.kind == "+vote-for-leader" for event in events) if leader else None


def vote_figure(seed: int) -> tuple[Figure, bool]:
    """Show the first election's requests and votes, for each latency between the Sentinels.

    Returns:
        The figure, and whether the vote was split at 150 ms.
    """
    elections = {ms: measure_election(ms / 1000, seed=seed) for ms in (1, 10, 20, 40, 80, 150)}

    def draw(latency_ms: int) -> Outcome:
        run = elections[latency_ms]
        first = min(run.candidates.values())

        def request(name: str, color: Color) -> Bar:
            if name not in run.candidates:
                return Bar(name, 0, tr("only votes"))
            asked = 1000 * (run.candidates[name] - first)
            return Bar(name, latency_ms, tr("asks at {ms:.0f} ms", ms=asked), color, start=asked)

        if run.winner:
            sentence = tr(
                "In this run, {winner}'s request arrives in time to win a majority, so it leads "
                "{seconds:.1f} s after the kill.",
                winner=run.winner,
                seconds=run.elected,
            )
        else:
            sentence = tr(
                "In this run, all three vote for themselves before a request arrives, so a leader "
                "only emerges from a retry, {seconds:.1f} s after the kill.",
                seconds=run.elected,
            )
        return Outcome(
            sentence,
            *(request(name, color) for name, color in _SENTINEL_COLORS.items()),
            _ballot_network(run.votes),
            good=bool(run.winner),
        )

    figure = Figure(
        tr("Who gets the votes?"),
        draw,
        Slider(tr("latency between Sentinels"), list(elections), start=150, unit="ms"),
        unit="ms",
        source=tr(
            "Simulated, with a failover-timeout of 6 s. A bar is a vote request on its way to the "
            "other two Sentinels."
        ),
    )
    return figure, not elections[150].winner


def threshold_figure(seed: int) -> tuple[Figure, int]:
    """Show how far the Sentinels that are cut off from the master get, for each quorum.

    Returns:
        The figure, and how many of SDOWN, ODOWN and an election two Sentinels reach with quorum 2.
    """
    sizes = [2, 3, 4]
    logs = {
        (quorum, count): isolate_sentinels(count, quorum, seed=seed)
        for quorum in sizes
        for count in sizes
    }

    def steps_reached(quorum: int, count: int) -> int:
        return len(set[str]().union(*logs[quorum, count].values()) & set(_STEP_COLORS))

    def draw(quorum: int, count: int) -> Outcome:
        log, steps = logs[quorum, count], steps_reached(quorum, count)
        # The lesson says that ODOWN takes a quorum.
        expect((steps > 1) == (count >= quorum))
        return Outcome(_describe_steps(steps, quorum, count), _cut_off_network(log))

    figure = Figure(
        tr("How far does the cut-off side get?"),
        draw,
        Slider("quorum", sizes),
        Slider(tr("Sentinels cut off"), sizes, unit=trc("Sentinels", "of 5")),
        source=tr("Simulated, one partition for each setting. S1 to S5 are the Sentinels."),
    )
    return figure, steps_reached(2, 2)


def partition_view(seed: int) -> PartitionView:
    """Record three partitions in a view where the reader can choose the sides."""
    lab = _quick_lab("sim", seed)
    view = PartitionView(lab)
    view.watch.advance_time(1)

    def record(*side_a: str) -> None:
        view.watch.put("B", *view.watch.hosts)
        view.watch.put("A", *side_a)
        view.watch.split()
        view.watch.heal()

    # Readers' answers are stored under a partition's number and sides.
    record("redis-1", "sentinel-1", "client-1")
    # That failover made redis-1 a replica, and the seed decides which server replaced it.
    record(lab.master.name, "redis-1", "sentinel-1", "sentinel-2", "client-1")
    record("redis-1", "redis-2", "redis-3", "client-1")
    # The lesson's text mentions this event.
    expect(any(event.kind == "-failover-abort-no-good-slave" for event in lab.log_events()))
    view.suggest(
        ("sentinel-1", "SENTINEL CKQUORUM mymaster"),
        ("sentinel-3", "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"),
    )
    view.open_at(0)
    return view


def loss_table(
    writer: SentinelWriter, lost: Sequence[LostWrite], cut_at: float, healed_at: float
) -> Table:
    """Count the acknowledged and the lost writes before, during and after a partition."""
    periods = (
        (tr("before the partition"), 0.0, cut_at),
        (tr("during the partition"), cut_at, healed_at),
        (tr("after it healed"), healed_at, inf),
    )
    acknowledged = [write.ended for write in writer.acknowledged if write.ended]
    return Table(
        (trc("column", "writes acknowledged"), trc("writes", "total"), trc("writes", "lost")),
        tuple(
            (
                period,
                sum(start < moment <= end for moment in acknowledged),
                sum(start < write.acknowledged <= end for write in lost),
            )
            for period, start, end in periods
        ),
    )


def max_lag_figure(seed: int) -> Figure:
    """Show how long a master in a partition acknowledges writes, and how long it rejects them."""
    measure = cache(measure_split_brain)

    def draw(max_lag: int, min_replicas: int) -> Outcome:
        # Without min-replicas-to-write, the lag is ignored, so one run will do.
        run = measure(min_replicas, max_lag if min_replicas else 10, seed=seed)
        lost_until = max(run.lost)
        rejected_until = max(run.rejected, default=lost_until)
        duration = (
            tr(
                "The old master says OK for {seconds:.1f} s, until it notices that its replicas "
                "are silent.",
                seconds=lost_until,
            )
            if run.rejected
            else tr(
                "The old master says OK for {seconds:.1f} s, until it is demoted.",
                seconds=lost_until,
            )
        )
        return Outcome(
            join_sentences([duration, tr("Those {lost} writes are lost.", lost=len(run.lost))]),
            Bar(tr("OK, but lost"), lost_until, _writes(len(run.lost)), "red"),
            Bar(
                trc("writes", "rejected"),
                rejected_until - lost_until,
                _writes(len(run.rejected)),
                "amber",
                start=lost_until,
            ),
            Limit(tr("the network heals after 10 s"), 10),
            _split_brain_network(is_rejecting=bool(run.rejected)),
        )

    return Figure(
        tr("What happens to the old master's writes?"),
        draw,
        Slider("min-replicas-max-lag", [1, 3, 10], start=3, unit="s"),
        Slider("min-replicas-to-write", [0, 1], start=1),
        unit="s",
        source=tr(
            "Simulated, with ten writes a second. Time runs to the right, from the start of the "
            "partition."
        ),
    )


def isolate_master(world: WorldName, seed: int) -> None:
    """Cut off a master that needs a replica, and print what it and the Sentinels reply."""
    config = {"min-replicas-to-write": 1, "min-replicas-max-lag": 1}
    with _quick_lab(world, seed, config) as lab:
        print(tr("Server: {server}", server=lab.server))
        writer = lab.writer(rate=10)
        lab.wait_until(lambda _: writer.acknowledged, timeout=60)
        cut_at = lab.now
        lab.partition(["redis-1", "sentinel-1", "client"])

        def the_minority_has_noticed(_: object) -> bool:  # a timeout shows this name to the reader
            is_rejecting = any("NOREPLICAS" in x.error for x in writer.failed if x.sent > cut_at)
            return is_rejecting and _check_quorum(lab, "sentinel-1").startswith("NOQUORUM")

        lab.wait_until(the_minority_has_noticed, timeout=60)
        writer.stop()
        verdicts = {name: _check_quorum(lab, name) for name in ("sentinel-1", "sentinel-2")}
        for name, verdict in verdicts.items():
            print(f"{name}:", verdict)
        last_ok = max(write.ended for write in writer.acknowledged if write.ended) - cut_at
        print(tr("redis-1: last OK {seconds:.1f} s into the partition, then", seconds=last_ok))
        reply = lab.cli("SET city Paris", "redis-1")
        print("        ", reply)
    # The lesson says that only the minority fails CKQUORUM, and that its master rejects writes.
    expect([each.startswith("OK") for each in verdicts.values()] == [False, True])
    expect("NOREPLICAS" in reply)


@exercise
def check_split_vote_fix(command: str) -> str:
    """Check a command with which distant Sentinels replace a master soon after a split vote."""
    with SentinelLab(
        seed=7, replicas=1, down_after_ms=1000, config={"hz": 1}, messages_max=1000
    ) as trial:
        for sentinel in trial.sentinels:
            send_answer(trial, command, sentinel.name)
        for one, other in combinations(trial.sentinels, 2):
            trial.delay(one, other, 0.15)
        trial.run_for(1)
        trial.kill("redis-1")
        elapsed = 0
        while elapsed < 30 and trial.master.name == "redis-1":
            trial.run_for(1)
            elapsed += 1
        is_replaced = trial.master.name != "redis-1"
        aborts = sum("abort" in event.kind for event in trial.log_events())
        timeout_ms = master_setting(trial.sentinel_client(), "failover-timeout")
    require(
        timeout_ms >= 1000,
        tr(
            "{aborts} attempts were aborted in {seconds} seconds. Check the unit: does an attempt "
            "have enough time to succeed?",
            aborts=aborts,
            seconds=elapsed,
        ),
    )
    require(
        is_replaced,
        tr(
            "The vote was split, and after 30 seconds there's still no master. What sets the "
            "retry delay?"
        ),
    )
    require(
        timeout_ms < 15_000,
        tr("This election happened to succeed, but a split vote would still take too long."),
    )
    return tr("The master was replaced after {seconds} seconds.", seconds=elapsed)


@exercise
def check_four_sentinels(casualties: float) -> str:
    """Check the largest number of four Sentinels that can be down during a failover."""
    require(casualties in range(5), tr("Give a whole number from 0 to 4."))
    dead = int(casualties)
    require(
        _fails_over_without(dead),
        tr(
            "With {dead} of 4 Sentinels down, the dead master wasn't replaced. The quorum isn't "
            "the only threshold.",
            dead=dead,
        ),
    )
    require(
        not _fails_over_without(dead + 1),
        tr("The failover still worked with one more Sentinel down."),
    )
    return tr("The failover worked with one Sentinel down, but not with two.")


@exercise
def check_data_centers(command: str) -> str:
    """Check a command with which only the larger of two data centers accepts writes."""
    with SentinelLab(replicas=4, down_after_ms=1000, parallel_syncs=4) as trial:
        for server in trial.servers:
            reply = trial.cli(command, server)
            require(
                not reply.startswith("(error)"), tr("{label}: {text}", label=server, text=reply)
            )
        trial.partition(["redis-1", "redis-2", "sentinel-1"], between=["client"])
        trial.run_for(8)
        require(
            trial.cli("SET probe 1", "redis-1").strip() != "OK",
            tr(
                "The old master still accepts writes. How many replicas can it reach, and when "
                "does it stop counting the others?"
            ),
        )
        successors = set(trial.snapshot().masters) - {"redis-1"}
        require(successors, tr("There was no failover."))
        reply = trial.cli("SET probe 1", min(successors)).strip()
        require(
            reply == "OK",
            tr(
                "The old master stopped, but the new master says: {reply} How many replicas does "
                "it have on its side?",
                reply=reply,
            ),
        )
    return tr("Only the new master accepts writes.")


def _quick_lab(world: WorldName, seed: int, config: dict[str, int] | None = None) -> SentinelLab:
    """Start a lab with the lesson's short timeouts."""
    return SentinelLab(
        world, seed=seed, down_after_ms=1000, failover_timeout_ms=6000, config=config
    )


def _check_quorum(lab: SentinelLab, sentinel: str) -> str:
    """Return the first sentence of a Sentinel's reply to SENTINEL CKQUORUM."""
    # The observer's host is on neither side of a partition.
    observer: Any = lab.client(sentinel, at=OBSERVER, decode_responses=True)
    try:
        reply = observer.execute_command("SENTINEL", "CKQUORUM", "mymaster")
    except ResponseError as error:
        reply = error
    return str(reply).split(".")[0]


def _describe_steps(steps: int, quorum: int, count: int) -> str:
    """Say why `count` of five Sentinels got as far as SDOWN (1), ODOWN (2) or a leader (3)."""
    if steps == 1:
        return tr(
            "These {count} Sentinels fall short of the quorum of {quorum}, so they never reach "
            "ODOWN.",
            count=count,
            quorum=quorum,
        )
    if steps == 3:
        return tr(
            "These {count} Sentinels make both a quorum and a majority, so they elect a leader.",
            count=count,
        )
    if count < 3:
        return tr(
            "These {count} Sentinels make a quorum, but not a majority of five, so nobody is "
            "elected.",
            count=count,
        )
    return tr(
        "These {count} Sentinels make a quorum, but their first election has no winner.",
        count=count,
    )


def _writes(count: int) -> str:
    return trn("{count} write", "{count} writes", count)


def _fails_over_without(dead: int) -> bool:
    """Return whether a dead master is replaced while this many of four Sentinels are down."""
    with SentinelLab(replicas=1, sentinels=4, quorum=2, down_after_ms=1000) as trial:
        for sentinel in trial.sentinels[:dead]:
            trial.kill(sentinel)
        trial.kill("redis-1")
        trial.run_for(4)
        return trial.snapshot().masters == ("redis-2",)


def _ballot_network(ballots: Mapping[str, str]) -> Network:
    """Draw three Sentinels, with an arrow from each voter to the peer that it chose."""
    places = ((0.18, 0.7), (0.5, 0.0), (0.82, 0.7))
    nodes = {}
    for (name, color), (x, y) in zip(_SENTINEL_COLORS.items(), places, strict=True):
        received = trn("gets {count} vote", "gets {count} votes", [*ballots.values()].count(name))
        nodes[name] = Node(name, "sentinel", x, y, received, color)
    links = [Link(*pair) for pair in combinations(nodes.values(), 2)]
    links += [
        Link(nodes[voter], nodes[choice], _SENTINEL_COLORS[choice], "arrow")
        for voter, choice in ballots.items()
        if voter != choice
    ]
    words = [
        tr("S{voter} for S{choice}", voter=voter[-1], choice=choice[-1])
        for voter, choice in ballots.items()
    ]
    return Network(join_list(words), [*nodes.values()], links)


def _cut_off_network(log: Mapping[str, set[str]]) -> Network:
    """Draw the partition of `isolate_sentinels`, with the last step that each Sentinel logged."""
    step_names = {"+sdown": "SDOWN", "+odown": "ODOWN", "+elected-leader": tr("leader")}
    cut = len(log) / 5
    master = Node(tr("master"), "master", (1 + cut) / 2, 0)
    if any("+promoted-slave" in kinds for kinds in log.values()):
        replica = Node(tr("new master"), "master", cut / 2, 0)
    else:
        replica = Node(tr("replica"), "replica", cut / 2, 0)
    nodes, links = [master, replica], [Link(master, replica, "red", "broken")]
    for number in range(1, 6):
        kinds = log.get(f"sentinel-{number}", set())
        step = next((kind for kind in reversed(_STEP_COLORS) if kind in kinds), "")
        x, status = (number - 0.5) / 5, step_names.get(step, "")
        nodes.append(Node(f"S{number}", "sentinel", x, 1, status, _STEP_COLORS.get(step)))
        links.append(Link(nodes[-1], replica if x < cut else master))
    label = tr("A partition cuts off the replica and {count} of 5 Sentinels.", count=len(log))
    return Network(label, nodes, links, cut=cut)


def _split_brain_network(*, is_rejecting: bool) -> Network:
    """Draw the partition of `measure_split_brain`, after the failover."""
    replies = tr("OK, later NOREPLICAS") if is_rejecting else tr("OK to every write")
    old = Node(tr("old master"), "master", 0.25, 0, replies)
    new = Node(tr("new master"), "master", 0.75, 0)
    client = Node(tr("client"), "client", 0.14, 0.8)
    replica = Node(tr("replica"), "replica", 0.9, 0.8)
    sentinels = [
        Node(f"S{number}", "sentinel", x, 0.8) for number, x in enumerate((0.36, 0.6, 0.75), 1)
    ]
    return Network(
        tr("A partition cuts off the old master with its client and one of three Sentinels."),
        [old, new, client, replica, *sentinels],
        [
            Link(client, old, "blue", "arrow"),
            Link(new, replica, "teal", "arrow"),
            Link(old, new, "red", "broken"),
            *map(Link, sentinels, (old, new, new), strict=True),
        ],
        cut=0.5,
    )
