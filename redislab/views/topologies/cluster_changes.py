"""What a cluster's view derives from its frames: changes for the event log, and next steps.

Redis logs nothing when a node joins or a slot changes hands, so `changes_between` finds that by
comparing frames. It therefore also sees changes made at the prompt or by another tool.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from redislab.i18n.records import tr_record
from redislab.worlds.base import Event

if TYPE_CHECKING:
    from redislab.labs.cluster.lab import ClusterLab

SLOTS = 16_384
MASTERS_MIN = 3  # with fewer, no replica can be elected
SUGGESTIONS_MAX = 3
CHANGE_KINDS = frozenset({"joined", "assigned", "replicating", "migrating", "resharded"})

State = Mapping[str, Any]
Step = tuple[str, str]


def changes_between(before: State, after: State, time: float, owners: list[str]) -> list[Event]:
    """Return an event for each change of membership or slot ownership between two frames.

    Args:
        before: The earlier frame's state.
        after: The later frame's state.
        time: The time of the events, in seconds.
        owners: Each slot's last known owner or "", which this updates. Nodes are polled in turn, so
            a frame can miss a slot that is changing hands.
    """
    old = {each["name"]: each for each in before["nodes"]}
    found: list[tuple[str, str, str]] = []
    for node in after["nodes"]:
        name, was = node["name"], old.get(node["name"])
        if was is None or was["state"] != "running":
            continue
        if before.get("peers", {}).get(name) == [] and after["peers"].get(name) != []:
            found.append((name, "joined", tr_record("knows another node")))
        if node["master"] and not was["master"] and not was["slots"]:
            found.append((name, "replicating", node["master"]))
    found += _slot_gains(before, after, owners)
    # A resharding has another slot open in each frame, and only the first is an event.
    found += [
        (source, "migrating", tr_record("slot {slot} to {node}", slot=slot, node=target))
        for slot, source, target in after["moving"]
        if [source, target] not in (ends for _, *ends in before.get("moving", ()))
    ]
    return [Event(time, *each) for each in found]


def _slot_gains(before: State, after: State, owners: list[str]) -> list[tuple[str, str, str]]:
    """Describe the slots that went to another master."""
    if before["shares"] == after["shares"]:
        return []
    _remember_owners(before, owners)
    previous = list(owners)
    _remember_owners(after, owners)
    # Slots that go to a replica, or away from a node that is down, are a failover.
    masters = {each["name"] for each in before["nodes"] if each["role"] == "master"}
    sources = {"", *(each["name"] for each in after["nodes"] if each["state"] == "running")}
    return [
        (new, "resharded" if old else "assigned", _slots(count, old))
        for (old, new), count in Counter(zip(previous, owners, strict=True)).items()
        if old != new and new in masters and old in sources
    ]


def _remember_owners(state: State, owners: list[str]) -> None:
    for first, last, name in state["shares"]:
        owners[first : last + 1] = [name] * (last - first + 1)


def _slots(count: int, source: str) -> str:
    if count == 1:
        return tr_record("1 slot from {node}", node=source) if source else tr_record("1 slot")
    if source:
        return tr_record("{number} slots from {node}", number=count, node=source)
    return tr_record("{number} slots", number=count)


def next_steps(lab: ClusterLab, state: State) -> list[Step]:
    """Return the next few commands that lead from a frame to a complete cluster, by node."""
    nodes = state["nodes"]
    running = [each["name"] for each in nodes if each["state"] == "running"]
    if len(running) < len(nodes):
        return [(name, "CLUSTER NODES") for name in running[:1]]
    steps = _meet_steps(lab, state) or list(_slot_steps(state)) or _replica_steps(lab, state)
    last = [(running[0], line) for line in ("CLUSTER INFO", "CLUSTER NODES", "SET age 41")]
    return steps[:SUGGESTIONS_MAX] or last


def _meet_steps(lab: ClusterLab, state: State) -> list[Step]:
    """Introduce every node that gossip will not connect to the first one."""
    names = [each["name"] for each in state["nodes"]]
    peers = state.get("peers", {})
    reached = [names[0]]
    for name in reached:  # a breadth-first search: the list grows
        reached += [other for other in peers.get(name, names) if other not in reached]
    first = lab.nodes[names[0]]
    line = f"CLUSTER MEET {first.host} {first.port}"
    return [(name, line) for name in names if name not in reached]


def _slot_steps(state: State) -> Iterator[Step]:
    """Give each future master the unowned part of an equal share."""
    masters = [each["name"] for each in state["nodes"] if not each["master"]]
    masters = masters[: max(MASTERS_MIN, len(state["nodes"]) // 2)]
    for index, name in enumerate(masters):
        begin, end = (round(SLOTS * each / len(masters)) for each in (index, index + 1))
        for first, last in _gaps(state["shares"]):
            if max(first, begin) <= min(last, end - 1):
                yield name, f"CLUSTER ADDSLOTSRANGE {max(first, begin)} {min(last, end - 1)}"


def _gaps(shares: Sequence[Sequence[Any]]) -> list[tuple[int, int]]:
    """Return the (first, last) slots around the owned ranges; some of these may be empty."""
    firsts = [0, *(last + 1 for _, last, _ in shares)]
    lasts = [*(first - 1 for first, _, _ in shares), SLOTS - 1]
    return list(zip(firsts, lasts, strict=True))


def _replica_steps(lab: ClusterLab, state: State) -> list[Step]:
    """Attach each idle node to the master with the fewest replicas."""
    nodes = state["nodes"]
    masters = [each["name"] for each in nodes if each["slots"]]
    followed = [each["master"] for each in nodes]
    steps = []
    for name in (each["name"] for each in nodes if not each["slots"] and not each["master"]):
        followed.append(min(masters, key=followed.count))
        steps.append((name, f"CLUSTER REPLICATE {lab.id_of(followed[-1])}"))
    return steps
