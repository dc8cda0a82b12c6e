"""A replica that is not needed moves to a master that has none.

Of the masters with the most replicas the replica with the smallest name goes, after the other
master has been without one for five seconds, and only if `cluster-migration-barrier` replicas stay
behind. Follows `clusterHandleSlaveMigration` in `src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.wire.bus import Flag

if TYPE_CHECKING:
    from redislab.cluster.membership import Membership
    from redislab.cluster.model import Cluster, Member

PATIENCE_MS = 5000
_WANTS_REPLICAS = Flag.MASTER | Flag.MIGRATE_TO


def working_replicas(master: Member) -> int:
    """How many replicas of a master have not failed."""
    return sum(not each.has_failed for each in master.replicas)


def is_orphan(member: Member) -> bool:
    """Whether it is a master that works, should have replicas and has none that works."""
    if member.flags & (_WANTS_REPLICAS | Flag.FAIL) != _WANTS_REPLICAS:
        return False
    return all(each.flags & Flag.FAIL for each in member.replicas)


def candidate(cluster: Cluster) -> Member:
    """Which replica goes: of the masters with most of them, the one with the smallest name."""
    masters = [each for each in cluster.members.values() if each.is_master]
    most = max(map(working_replicas, masters), default=0)
    replicas = [
        replica
        for master in masters
        if working_replicas(master) == most
        for replica in master.replicas
    ]
    return min([cluster.myself, *replicas], key=lambda each: each.name)


def move_to_orphan(membership: Membership) -> None:
    """Follow a master that has lost its replicas, if it is this node's turn."""
    cluster, now = membership.cluster, membership.host.now_ms()
    mine = cluster.myself.master
    if not cluster.is_ok or mine is None:
        return
    stay = sum(not each.flags & (Flag.FAIL | Flag.PFAIL) for each in mine.replicas)
    if stay <= membership.host.config.cluster_migration_barrier:
        return
    target = None
    for member in cluster.members.values():
        if not is_orphan(member):
            member.orphaned_at = 0
            continue
        member.orphaned_at = member.orphaned_at or now
        if target is None and member.slots:
            target = member
    if (
        target is not None
        and now - target.orphaned_at > PATIENCE_MS
        and candidate(cluster) is cluster.myself
    ):
        membership.host.log.warning(f"Migrating to orphaned master {target.name}")
        membership.follow(target)
