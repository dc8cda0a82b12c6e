"""What keeps a cluster from recovering after its faults have ended, as functions of a snapshot."""

from collections.abc import Collection, Iterator

from redislab.labs.cluster.snapshot import ClusterSnapshot, Member
from redislab.wire.bus import SLOTS


def imports(now: ClusterSnapshot) -> list[tuple[str, int, str]]:
    """Return each slot that a master is importing, as (that master, slot, the slot's owner).

    A master that has been replaced doesn't count, because it closes its slots when it finds out.
    """
    return [
        (own.name, slot, now.owner(slot))
        for each in now.members
        if (own := each.myself) and not own.master  # Valkey's replicas repeat their masters'
        for slot, _ in own.importing
        if not own.slots or now.owner(own.slots[0][0]) == own.name
    ]


def stale_imports(now: ClusterSnapshot) -> list[tuple[str, int, str]]:
    """Return the `imports` whose master has missed that the slot has a new owner.

    Redis ignores every claim to a slot that it is importing. So after a failover of the source, the
    target stays in `cluster_state:fail` until an operator tells it.
    """
    views = {each.node.name: each.sights for each in now.members}
    return [
        (target, slot, owner)
        for target, slot, owner in imports(now)
        if (seen := views[target].get(owner))
        and not any(first <= slot <= last for first, last in seen.slots)
    ]


def what_is_left(now: ClusterSnapshot, removed: Collection[str]) -> str:
    """Say why a cluster is not ready. Only the first reason is given, as it causes the others."""
    members = [each for each in now.members if each.node.name not in removed]
    return next(_problems(now, members), "the nodes disagree about slots, roles or epochs")


def _problems(now: ClusterSnapshot, members: list[Member]) -> Iterator[str]:
    for each in members:
        if each.ok is None:
            yield f"{each.node.name} does not answer"
    if unserved := SLOTS - sum(last - first + 1 for first, last, _ in now.slot_ranges()):
        yield f"no master serves {unserved:,} of the slots"
    for target, slot, owner in stale_imports(now):
        yield f"{target} is importing slot {slot}, and has missed that {owner} now owns it"
    for each in members:
        name = each.node.name
        for view in each.sights.values():
            if view.failed or view.suspected or not view.linked:
                yield f"{name} can't reach {view.name}"
        for other in members:
            if other.node.name not in each.sights:
                yield f"{name} doesn't know {other.node.name}"
        if each.node.info.get("master_link_status", "up") != "up":
            yield f"{name} can't sync with its master"
    for each in members:
        if not each.ok:
            yield f"{each.node.name} reports cluster_state:fail"
