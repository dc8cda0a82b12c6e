"""The checkers and figures of lesson 8.2, Changing a Running System."""

import re
from collections.abc import Callable, Iterable, Mapping
from contextlib import redirect_stdout
from io import StringIO
from itertools import permutations
from typing import Any, NamedTuple

from redislab import ClusterLab, ReplicationLab
from redislab.i18n import join_list, tr, trc
from redislab.labs import WorldName
from redislab.lessons.cluster.common import view_with_writer
from redislab.views import Boxes, ClusterView, Figure, Outcome, Slider, exercise, expect, require
from redislab.views.sliders import Link, Network, Node
from redislab.views.topologies.cluster import ClusterWatch
from redislab.worlds.base import NodeHandle

__all__ = [
    "check_nat",
    "check_ready",
    "check_slots",
    "copies_after_reshard",
    "moves_figure",
    "opening_view",
    "rdb_versions_figure",
    "repeat_move",
]


class RdbVersions(NamedTuple):
    """The RDB version that a server writes, and those that it loads."""

    writes: int
    loads: set[int]


RDB_VERSIONS = {
    "Redis 6.2": RdbVersions(9, {9}),
    "Redis 7.0": RdbVersions(10, {9, 10}),
    "Redis 7.4": RdbVersions(12, {9, 10, 11, 12}),
    "Redis 8.8": RdbVersions(14, {9, 10, 11, 12, 14}),
    "Valkey 8.1": RdbVersions(11, {9, 10, 11}),
    "Valkey 9.1": RdbVersions(80, {9, 10, 11, 80}),
}


def opening_view(seed: int) -> ClusterView:
    """Show the rolling restart of a shard, under a client that writes."""
    lab = ClusterLab(seed=seed, node_timeout_ms=3000)
    ClusterWatch.of(lab).marks_restarts = True
    view = view_with_writer(lab, rate=15)
    watch = view.watch

    def stop(node: str) -> None:
        watch.do(lambda: lab.cli("SHUTDOWN SAVE", node))
        watch.run_for(1)

    watch.run_for(1)
    stop("redis-4")
    watch.restart("redis-4")
    watch.run_for(1.5)
    watch.failover("redis-4")
    watch.run_for(1.5)
    stop("redis-1")
    watch.run_for(0.5)  # until the last messages to it, which are drawn slowly, have landed
    watch.restart("redis-1")
    watch.run_for(3)
    view.open_at(lab.now)  # one shard is done, and its writes have been checked
    # The lesson's text says that the replica takes over, and that no write is lost.
    expect(lab.owner(0).name == "redis-4")
    expect(not lab.writers[0].missing())
    view.recorder.set_meta(
        opening={
            "omit": ["slots", "lanes", "routine", "legend"],
            "flags": ["stop redis-4", "new master", "stop redis-1"],
        }
    )
    view.feature("continue the rolling restart")
    view.guide("switchover")
    return view


def rdb_versions_figure() -> Figure:
    """Show which servers load the files from before and after an upgrade."""
    # The answer to the lesson's question depends on these.
    expect(_loads("Valkey 9.1", "Redis 7.0"))
    expect(not _loads("Valkey 9.1", "Redis 7.4"))

    def row(label: str, writer: str) -> Boxes:
        readers = [name for name in RDB_VERSIONS if _loads(name, writer)]
        return Boxes(
            label,
            [(name, "teal" if name in readers else "red") for name in RDB_VERSIONS],
            tr(
                "version {version}, loaded by {readers}",
                version=RDB_VERSIONS[writer].writes,
                readers=join_list(readers, conjunction=False),
            ),
        )

    def draw(old: str, new: str) -> Outcome:
        if not _loads(new, old):
            sentence = tr(
                "{new} refuses the files of {old}, so it can't start on them.", new=new, old=old
            )
        elif _loads(old, new):
            sentence = tr("The format stays the same, so you can also go back.")
        else:
            sentence = tr(
                "{new} loads the files of {old}, but not the other way around, so this is a "
                "one-way trip.",
                new=new,
                old=old,
            )
        rows = row(tr("files before"), old), row(tr("files after"), new)
        return Outcome(sentence, *rows, good=_loads(new, old))

    return Figure(
        tr("Can the new server load your data, and can you go back?"),
        draw,
        Slider(trc("version in an upgrade", "from"), list(RDB_VERSIONS), start="Redis 7.4"),
        Slider(trc("version in an upgrade", "to"), list(RDB_VERSIONS), start="Valkey 9.1"),
        source=tr(
            "With default settings, we saved a string and a hash with each of these six servers, "
            "and started each on each file."
        ),
    )


def moves_figure(
    shop: Callable[[WorldName], ClusterLab],
    move: Callable[[ClusterLab, list[str]], list[NodeHandle]],
    states: Callable[[ClusterLab, list[NodeHandle]], list[str]],
) -> Figure:
    """Show whether a cluster recovers when some of its three nodes move to new addresses.

    The arguments are the lesson's functions of the same names, which the reader can edit.
    """
    outcomes = {}
    for count in (1, 2, 3):
        with shop("sim") as lab:
            names = list(lab.nodes)
            handles = move(lab, names[:count]) + [lab.find(name) for name in names[count:]]
            nodes = dict(zip(names, handles, strict=True))
            # Until the node timeout has passed, a node that reaches no peer still reports ok.
            seconds = 3 + 2 * lab.node_timeout
            lab.run_for(seconds)
            network = _known_addresses(lab, nodes, names[:count])
            has_recovered = set(states(lab, handles)) == {"cluster_state:ok"}
        sentence = (
            tr("After {count} of 3 moved, they all find each other again.", count=count)
            if has_recovered
            else tr(
                "After {count} of 3 moved, the nodes keep calling old addresses, and the cluster "
                "stays down.",
                count=count,
            )
        )
        outcomes[count] = Outcome(sentence, network, good=has_recovered)

    return Figure(
        tr("Do the nodes find each other?"),
        lambda count: outcomes[count],
        Slider(tr("nodes that move at once"), list(outcomes), start=3),
        source=tr(
            "A simulated cluster, {seconds:g} s after the move, with a node timeout of "
            "{timeout:g} s. An arrow leads to a peer whose current address the node knows.",
            seconds=seconds,
            timeout=lab.node_timeout,
        ),
    )


def repeat_move(move_and_meet: Callable[[WorldName], object], world: WorldName) -> None:
    """Run the lesson's function of that name, and check the cluster states that it prints."""
    printed = StringIO()
    try:
        with redirect_stdout(printed):
            move_and_meet(world)
    finally:
        print(printed.getvalue(), end="")
    expect(
        re.findall(r"cluster_state:(\w+)", printed.getvalue()) == ["fail"] * 3 + ["ok"] * 3,
        tr("All three nodes are down after the move, and up after CLUSTER MEET."),
    )


def copies_after_reshard(
    shop: Callable[[WorldName], ClusterLab],
    snapshot: Callable[[ClusterLab, str], bytes],
    orders: Iterable[str],
) -> int | None:
    """Move an order's slot in the middle of a backup, and count the files that have the order.

    The arguments are the lesson's `shop`, `snapshot` and `ORDERS`, which the reader can edit.
    Returns None if redis-3 has no order to move.
    """
    with shop("sim") as lab:
        key = next((key for key in orders if lab.owner(key).name == "redis-3"), None)
        if key is None:
            return None
        stored = bytes([len(key)]) + key.encode()  # as an RDB file has it
        expect(stored in snapshot(lab, "redis-3"))
        files = [snapshot(lab, "redis-1")]
        lab.reshard("redis-1", [lab.cluster_command("redis-1", "KEYSLOT", key)])
        files += [snapshot(lab, "redis-2"), snapshot(lab, "redis-3")]
    return sum(stored in file for file in files)


@exercise
def check_ready(is_ready: Callable[[dict[str, Any]], object]) -> str:
    """Check a function that tells from INFO whether a restarted node has its data."""
    with ReplicationLab("sim", replicas=1) as trial:
        master, replica = trial.nodes.values()
        trial.run_for(1.5)
        serving, synced = trial.client(master).info(), trial.client(replica).info()
        trial.cli("CONFIG SET repl-diskless-sync-delay 60", master)
        trial.restart(replica, wipe=True)
        trial.run_for(1)
        waiting = trial.client(replica).info()
    require(
        not is_ready(waiting),
        tr(
            "You accepted an empty replica whose master hasn't begun to send the snapshot. Which "
            "field says that the sync is over?"
        ),
    )
    require(is_ready(synced), tr("You rejected a replica that is in sync."))
    require(
        is_ready(serving | {"connected_slaves": 0}),
        tr("You rejected a master that has loaded its data, so the script would wait forever."),
    )
    require(
        not is_ready(serving | {"loading": 1}),
        tr("You accepted a master that is still loading its data."),
    )
    return tr("The script waits for the data, on a replica and on a master.")


@exercise
def check_slots(slots_command: Callable[[str], str | None]) -> str:
    """Check a function that turns a line of CLUSTER NODES into CLUSTER ADDSLOTSRANGE."""
    start = f"{'a' * 40} 10.0.0.1:6379@16379 master - 0 1700 7 connected"
    for slots in ("0-5460", "0-99 200-299", "0-99 6000 12000-12001"):
        command = slots_command(f"{start} {slots}")
        require(
            isinstance(command, str),
            tr("For the slots {slots}, return a command as a string.", slots=slots),
        )
        with _empty_node() as trial:
            reply = trial.cli(str(command))
            require(
                reply == "OK",
                tr("For the slots {slots}, the node said: {reply}", slots=slots, reply=reply),
            )
            owned = " ".join(trial.cli("CLUSTER NODES").split()[8:])
        require(
            owned == slots,
            tr(
                "The file has the slots {slots}, but the node got {owned}.",
                slots=slots,
                owned=owned,
            ),
        )
    for arrow in ("->-", "-<-"):
        require(
            slots_command(f"{start} 0-92 [93{arrow}{'b' * 40}]") is None,
            tr(
                "Slot 93 was moving ({arrow}), so some of its keys may be in no file. Return None "
                "for such a backup.",
                arrow=arrow,
            ),
        )
    return tr("Each node gets exactly its slots, and a moving slot is caught.")


@exercise
def check_nat(settings: Mapping[str, object]) -> str:
    """Check the settings with which a node behind NAT announces its host's address and ports."""
    require(
        not {"port", "cluster-port", "bind"} & set(settings),
        tr(
            "Leave the node listening where the host forwards to, and change only what it "
            "announces."
        ),
    )
    with _empty_node() as trial:
        for name, value in settings.items():
            reply = trial.cli(f"CONFIG SET {name} {value}")
            require(reply == "OK", tr("The node said: {reply}", reply=reply))
        trial.run_for(0.2)
        address = trial.cli("CLUSTER NODES").split()[1].split(",")[0]
    require(
        address.startswith("203.0.113.7:"),
        tr("The node doesn't announce the host's IP address to its peers."),
    )
    require(
        ":30001@" in address,
        tr("It announces {address}, so clients go to the wrong port.", address=address),
    )
    require(
        address.endswith("@30002"),
        tr("It announces {address}, so peers can't reach its bus.", address=address),
    )
    return tr("The node announces {address}.", address=address)


def _loads(reader: str, writer: str) -> bool:
    return RDB_VERSIONS[writer].writes in RDB_VERSIONS[reader].loads


def _known_addresses(
    lab: ClusterLab, handles: Mapping[str, NodeHandle], moved: list[str]
) -> Network:
    """Draw whose current address each node knows. `handles` has the nodes' original names."""
    nodes = [
        Node(name, "master", x, y, tr("new address"), "amber")
        if name in moved
        else Node(name, "master", x, y, tr("same address"))
        for name, (x, y) in zip(handles, ((0.2, 1), (0.5, 0), (0.8, 1)), strict=True)
    ]
    links = [
        Link(node, peer, "teal", "arrow")
        if f":{handles[peer.name].port}@" in lab.cli("CLUSTER NODES", handles[node.name])
        else Link(node, peer, "red", "broken")
        for node, peer in permutations(nodes, 2)
    ]
    known = sum(link.style == "arrow" for link in links)
    return Network(tr("{count} of 6 stored addresses are current.", count=known), nodes, links)


def _empty_node() -> ClusterLab:
    return ClusterLab(masters=1, replicas=0, ready=False)
