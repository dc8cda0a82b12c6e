"""The checkers and figures of lesson 4.4, Changing a Running Cluster."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import product
from typing import TYPE_CHECKING

from redislab import ClusterLab, server_here
from redislab.experiments.cluster_commands import send_commands
from redislab.i18n import tr
from redislab.labs.core.arguments import WorldName
from redislab.lessons.cluster.common import require_no_lost_writes, view_with_writer
from redislab.views import Bar, ClusterView, Figure, Outcome, Slider, exercise, expect, require

if TYPE_CHECKING:
    from redislab.experiments.big_key import MigrationStall

__all__ = [
    "check_hot_slot",
    "check_repair",
    "check_replacement",
    "opening_view",
    "stall_figure",
    "time_big_keys",
]

_Steps = Iterable[tuple[str, str]]
"""Pairs of a node's name and a command, as `send_commands` takes them."""

_REDIRECTS_MAX = 5
# The opening waits until the client reloads its slot map, which it does at every fifth MOVED. With
# other numbers here, that can take minutes.
_OPENING_SLOTS = 200
_OPENING_WRITES_PER_SECOND = 80


def opening_view(seed: int) -> ClusterView:
    """Record a server that joins, takes slots, returns them and leaves, while a client writes."""
    config = {"cluster-allow-replica-migration": "no"}  # or the emptied master becomes a replica
    with ClusterLab(replicas=0, seed=seed, config=config) as stage:
        view = view_with_writer(stage, rate=_OPENING_WRITES_PER_SECOND)
        (writer,) = stage.writers
        watch, fourth = view.watch, "redis-4"

        def run_resharding() -> None:
            while (job := stage.resharding) and job.state == "running":
                watch.run_for(0.25)

        watch.run_for(0.5)
        watch.do(stage.add_master)
        watch.run_for(0.5)
        watch.start_reshard(fourth, _OPENING_SLOTS, "redis-1")
        run_resharding()
        watch.run_for(0.5)
        watch.start_reshard("redis-1", _OPENING_SLOTS, fourth)
        run_resharding()
        while any(owner == fourth for _, _, owner in writer.slot_ranges):  # it has yet to get MOVED
            watch.run_for(0.25)
        watch.do(lambda: stage.remove(fourth))
        watch.run_for(2)
        view.open_at(stage.now)  # the server has come and gone, and the writes have been checked
        view.recorder.set_meta(opening={"growth": True, "omit": ["slots", "routine", "legend"]})
        view.update_choices()
        # The lesson's text says that no request fails.
        expect(not writer.failed)
        view.feature("stop, fix or resume", "add a server", "node", "give it 1,000 slots")
        view.guide("maintenance")
    return view


def time_big_keys(world: WorldName) -> list[MigrationStall]:
    """Migrate sorted sets of three sizes in "live" or "redis"; return the smallest first."""
    from redislab.experiments.big_key import ServerPair

    # Other programs only ever add time. So the sizes are far apart, they take turns, and the
    # fastest move of each counts.
    sizes = [10_000, 30_000, 100_000] if world == "redis" else [800, 4000, 20_000]
    with ServerPair(world, own_process=True) as pair:
        runs = pair.move_in_turn("sorted set", sizes, times=3)
    return [
        min((run for run in runs if run.elements == size), key=lambda run: run.took)
        for size in sizes
    ]


def stall_figure(moves: Sequence[MigrationStall]) -> Figure:
    """Compare the duration of each MIGRATE with the wait of another client."""
    by_size = {move.elements: move for move in moves}

    def draw(members: int) -> Outcome:
        move = by_size[members]
        took, waited = 1000 * move.took, 1000 * move.source
        return Outcome(
            tr(
                "MIGRATE sends all {kilobytes:,.0f} kB in one piece. In this run, the other client "
                "waited up to {waited:.0f} ms.",
                kilobytes=move.payload / 1000,
                waited=waited,
            ),
            Bar("MIGRATE", took, f"{took:.0f} ms"),
            Bar(tr("the client's longest wait"), waited, f"{waited:.0f} ms", "red"),
        )

    return Figure(
        tr("How long does one key hold up its node?"),
        draw,
        Slider(tr("members of the sorted set"), list(by_size), start=max(by_size)),
        unit="ms",
        source=tr(
            "The fastest of three moves, measured in real time on {server}. Other programs on the "
            "machine can add milliseconds to either bar.",
            server=server_here() if moves[0].world == "redis" else tr("the server of redislab"),
        ),
    )


@exercise
def check_hot_slot(steps: _Steps) -> str:
    """Check the commands that move one busy slot to an empty master."""
    with ClusterLab(replicas=0) as trial:
        trial.add_master()
        trial.cli("SET sale 500", "redis-1")
        counters = {"sale": 500}
        _send_while_counting(trial, steps, counters)
        trial.run_for(1)
        reply = trial.cli("GET sale", "redis-4")
        require(
            reply == f'"{counters["sale"]}"',
            tr(
                "GET sale on redis-4 returned {reply}, so it lacks either the slot or the key.",
                reply=reply,
            ),
        )
        require(
            not trial.topology().migrations(),
            tr(
                "CLUSTER NODES still shows slot 1974 as open. Both ends need to hear that the "
                "migration is over."
            ),
        )
    return tr("redis-4 owns the slot, and no increment failed or was lost.")


@exercise
def check_repair(steps: _Steps) -> str:
    """Check the commands that close a half-migrated slot without losing a key."""
    with ClusterLab(replicas=0) as trial:
        target = trial.nodes["redis-2"]
        send_commands(
            trial,
            [
                ("redis-1", "MSET {age}:ann 41 {age}:bob 42"),
                ("redis-2", "CLUSTER SETSLOT 741 IMPORTING <redis-1>"),
                ("redis-1", "CLUSTER SETSLOT 741 MIGRATING <redis-2>"),
                ("redis-1", f"MIGRATE {target.host} {target.port} {{age}}:ann 0 5000"),
            ],
        )
        _send_while_counting(trial, steps, {"{age}:ann": 41, "{age}:bob": 42})
        trial.run_for(1)
        require(
            not trial.topology().migrations(), tr("CLUSTER NODES still shows slot 741 as open.")
        )
    return tr("The slot is stable, and no increment failed or was lost.")


@exercise
def check_replacement(steps: _Steps) -> str:
    """Check the commands that replace redis-1 with redis-4 without migrating a slot."""
    with ClusterLab(replicas=0, node_timeout_ms=5000) as trial:
        trial.add_master()
        trial.cli("SET age 41", "redis-1")
        trial.delay("redis-1", "redis-4", 0.2)
        writer = trial.writer(rate=60)
        problem = send_commands(trial, steps, pause=3)
        require(not problem, problem)
        writer.stop()
        reply = trial.cli("GET age", "redis-4")
        require(
            reply == '"41"',
            tr("redis-4 doesn't serve the keys of redis-1. GET age returned {reply}", reply=reply),
        )
        for node in ("redis-2", "redis-3", "redis-4"):
            require(
                trial.id_of("redis-1") not in trial.cli("CLUSTER NODES", node),
                tr("{node} still lists redis-1 in CLUSTER NODES.", node=node),
            )
        old = trial.topology().members[0]
        if old.node.up:
            trial.kill("redis-1")  # the machine is retired
        require_no_lost_writes(writer)
    require(len(old.sights) <= 1, tr("redis-1 still thinks that it's part of the cluster."))
    return tr("redis-4 has the slots and every write, and redis-1 is forgotten.")


def _send_while_counting(lab: ClusterLab, steps: _Steps, counters: dict[str, int]) -> None:
    """After each step, increment the counters by way of every node, and check the counts."""
    for step in steps:
        problem = send_commands(lab, [step], pause=0.2)
        require(not problem, problem)
        after = tr("After {command} on {node},", command=step[1], node=step[0])
        for key, node in product(counters, lab.nodes):
            counters[key] += 1
            count = _increment(lab, key, node)
            require(
                count,
                tr(
                    "{after} the two nodes bounce clients back and forth. Each points to the "
                    "other.",
                    after=after,
                ),
            )
            require(
                count == str(counters[key]),
                tr(
                    "{after} INCR {key} returned {count} instead of {expected}: the current "
                    "value isn't on the node that clients are sent to.",
                    after=after,
                    key=key,
                    count=count,
                    expected=counters[key],
                ),
            )


def _increment(lab: ClusterLab, key: str, node: str) -> str | None:
    """INCR a key, following redirects. Return the reply's text, or None if they never end."""
    asking = ""
    for _ in range(_REDIRECTS_MAX):
        raw = lab.exchange(f"{asking}INCR {key}\r\n".encode(), node)
        kind, *rest = raw.decode().splitlines()[-1].split()
        if kind not in ("-MOVED", "-ASK"):
            return " ".join([kind[1:], *rest])
        asking = "ASKING\r\n" if kind == "-ASK" else ""
        node = next(each.name for each in lab.nodes.values() if rest[-1].endswith(f":{each.port}"))
    return None
