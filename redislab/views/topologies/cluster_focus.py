"""Which shard of a cluster gets the lanes that show who holds which writes (`core/holdings.py`).

It is the one in which something last happened: a node went down, came back or changed its role, or
a link was cut.
"""

from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Any

from redislab.labs.cluster.snapshot import ClusterSnapshot

State = Mapping[str, Any]


@dataclass(frozen=True)
class SlotSet:
    """A set of slots, as a bitmask."""

    bits: int

    def __contains__(self, slot: object) -> bool:
        return isinstance(slot, int) and bool(self.bits >> slot & 1)


def shard_in_focus(before: State, now: State) -> list[str]:
    """Return the nodes of the shard to show in a frame; none if no master has a replica.

    Args:
        before: The previous frame's state, or an empty one.
        now: The new frame's state.
    """
    if "holdings" not in before:  # when the first client starts, every fault is news
        before = {}
    heads = {each["name"]: each["master"] or each["name"] for each in now["nodes"]}
    owners = {owner for _, _, owner in now["shares"]}

    def shard_of(names: Collection[str]) -> list[str]:
        wanted = {heads[name] for name in names if name in heads}
        return [name for name, head in heads.items() if head in wanted]

    # Only the earlier frames know that a replaced master belongs with its successor.
    shown = shard_of(before.get("holdings", {}).get("lanes", ()))
    if len(owners.intersection(shown)) > 1:  # a replica has gone over to another master
        shown = []
    affected = _affected_nodes(before, now)
    candidates = [shown if name in shown else shard_of([name]) for name in affected]
    candidates += [shown, *(shard_of([name]) for name in heads if name in owners)]
    return next((each for each in candidates if len(each) > 1), [])


def shard_slots(snapshot: ClusterSnapshot, shard: Collection[str]) -> SlotSet:
    """Return a shard's slots. While its master is down, its replicas still know them."""
    members = [each for each in snapshot.members if each.node.name in shard]
    claims = [own.bits for each in members if (own := each.myself) is not None and own.slots]
    hearsay = (view.bits for each in members for name, view in each.sights.items() if name in shard)
    bits = 0
    for each in claims or hearsay:
        bits |= each
    return SlotSet(bits)


def _affected_nodes(before: State, now: State) -> list[str]:
    """Return the nodes to which something has happened between two frames, the worst hit first."""
    old = {each["name"]: (each["state"], each["master"]) for each in before.get("nodes", ())}
    changed = [
        each["name"]
        for each in now["nodes"]
        if old.get(each["name"], ("running", each["master"])) != (each["state"], each["master"])
    ]
    cut = Counter(name for cut in now["cuts"] if cut not in before.get("cuts", ()) for name in cut)
    # A master that is cut off from its replica gathers writes that it alone has.
    parted = [
        each["master"] for each in now["nodes"] if [each["master"], each["name"]] in now["cuts"]
    ]
    return changed + sorted(cut, key=lambda name: (name not in parted, -cut[name]))
