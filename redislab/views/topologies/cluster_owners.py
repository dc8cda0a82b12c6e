"""Who owns a cluster's slots and may vote, according to the nodes' CLUSTER NODES.

A master that is down can't speak for itself, but it keeps its slots and counts toward the majority
until a replica replaces it. So its claim is read from the nodes that still answer.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from redislab.labs.cluster.snapshot import (
    ClusterSnapshot,
    Member,
    NodeView,
    OwnedRange,
    overlay_ranges,
)
from redislab.views.core.recording import Json

_UNASKED = ("not followed", "not reached")  # states of an attached lab's nodes, which may be well


def ownership(now: ClusterSnapshot, before: Mapping[str, Any]) -> dict[str, Json]:
    """Return a frame's "voters", and its "owners" and "successors" if a master is down or replaced.

    Args:
        now: The nodes' state.
        before: The previous frame's state, for masters that no answering node knows.
    """
    members = {each.node.name: each for each in now.members}
    claims = {name: claim for name, each in members.items() if (claim := _claim(each, now))}
    unknown = members.keys() - {name for each in now.members for name in each.sights}
    remembered = [x for x in before.get("owners", before.get("shares", ())) if x[2] in unknown]
    # The highest epoch comes last and wins.
    ranked = sorted(claims, key=lambda x: (claims[x].epoch, members[x].myself is not None, x))
    owners = overlay_ranges(
        [*remembered, *((*span, name) for name in ranked for span in claims[name].slots)]
    )
    successors: dict[str, Json] = {}
    for name in sorted(claims.keys() - {owner for _, _, owner in owners}):
        slot = claims[name].slots[0][0]
        owner = next(owner for first, last, owner in owners if first <= slot <= last)
        # A master of a separate cluster can claim the same slots without having replaced anyone.
        if any({name, owner} <= each.sights.keys() for each in now.members):
            successors[name] = owner
    voters = (claims.keys() - successors.keys()) | (unknown & {*before.get("voters", ())})
    # Once a failover is known everywhere, no line has the slots of the master that is still down.
    silent = {
        name for name, x in members.items() if x.myself is None and x.node.state not in _UNASKED
    }
    for name in sorted(silent - claims.keys() - unknown):
        if successor := _successor(name, owners, before):
            successors[name] = successor
    found: dict[str, Json] = {"voters": [name for name in members if name in voters]}
    if owners != now.slot_ranges():
        found["owners"] = [list(each) for each in owners]
    if successors:
        found["successors"] = successors
    return found


def _successor(name: str, owners: Sequence[OwnedRange], before: Mapping[str, Any]) -> str | None:
    """Return who owns the slots that a node, or its successor, had in the previous frame."""
    holder = before.get("successors", {}).get(name, name)
    earlier = before.get("owners", before.get("shares", ()))
    slot = next((first for first, _, owner in earlier if owner == holder), -1)
    return next((owner for first, last, owner in owners if first <= slot <= last), None)


def _claim(member: Member, now: ClusterSnapshot) -> NodeView | None:
    """Return a master's own line if it has slots, or else the newest that its peers have of it."""
    lines = (
        [member.myself]
        if member.myself
        else [line for each in now.members if (line := each.sights.get(member.node.name))]
    )
    with_slots = [line for line in lines if "master" in line.flags and line.slots]
    return max(with_slots, key=lambda line: (line.epoch, line.count), default=None)
