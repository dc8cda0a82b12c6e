"""Whether the cluster is up, as one node sees it.

It is down for a node that cannot reach most masters, and, unless `cluster-require-full-coverage` is
no, for all while a slot has no master that works. A master that comes back waits before it serves
anybody: another one may have taken its place meanwhile. Follows `clusterUpdateState` in
`src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.cluster import slots
from redislab.wire.bus import Flag

if TYPE_CHECKING:
    from redislab.cluster.membership import Membership
    from redislab.cluster.model import Cluster

WRITABLE_DELAY_MS = 2000
"""A master that has just started serves nobody for so long."""
REJOIN_DELAY_MS = (500, 5000)
"""Nor for `cluster-node-timeout`, within these bounds, after it was with the minority."""


def covers_all(cluster: Cluster) -> bool:
    """Whether every slot has a master that has not failed."""
    covered = 0
    for member in cluster.members.values():
        if member.slots and not member.has_failed:
            covered |= member.slots
    return covered == slots.ALL


def judge(membership: Membership) -> None:
    """Find out whether the cluster is up, and tell the log of a change."""
    cluster, now = membership.cluster, membership.host.now_ms()
    cluster.first_judged = cluster.first_judged or now
    is_master = cluster.myself.is_master
    if is_master and not cluster.is_ok and now - cluster.first_judged < WRITABLE_DELAY_MS:
        return
    voters = [each for each in cluster.members.values() if each.is_master and each.slots]
    cluster.size = len(voters)
    reachable = sum(not each.flags & (Flag.FAIL | Flag.PFAIL) for each in voters)
    if reachable < cluster.majority:
        cluster.minority_at = now
    needs_all = membership.host.config.cluster_require_full_coverage
    is_ok = reachable >= cluster.majority and (not needs_all or covers_all(cluster))
    if is_ok == cluster.is_ok:
        return
    least, most = REJOIN_DELAY_MS
    delay = min(max(membership.timeout, least), most)
    if is_ok and is_master and now - cluster.minority_at < delay:
        return
    membership.host.log.warning(f"Cluster state changed: {'ok' if is_ok else 'fail'}")
    cluster.is_ok = is_ok
