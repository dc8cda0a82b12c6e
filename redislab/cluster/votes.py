"""Decide whether a master votes for a replica in a failover election.

A replica whose master has failed asks all masters. Each master votes at most once per epoch, and
not for two replicas of the same master within twice `cluster-node-timeout`. Follows
`clusterSendFailoverAuthIfNeeded` in `src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.cluster import claims, slots
from redislab.cluster.model import Todo
from redislab.wire.bus import Header, Message, MessageFlag, MessageType

if TYPE_CHECKING:
    from redislab.cluster.membership import Membership
    from redislab.cluster.model import Cluster, Member

REVOTE_TIMEOUT_MULT = 2


def denial_reason(
    cluster: Cluster, candidate: Member, request: Header, *, timeout: int, now: int
) -> str | None:
    """Return why this node denies a candidate its vote, or None if it grants it.

    A node that has no right to vote denies silently, with an empty string.

    Args:
        cluster: This node's view of the cluster.
        candidate: The replica that requests the vote.
        request: The header of its request.
        timeout: `cluster-node-timeout`, in milliseconds.
        now: The Unix time in milliseconds.
    """
    myself, master = cluster.myself, candidate.master
    if myself.is_replica or not myself.slots:
        return ""
    if request.current_epoch < cluster.current_epoch:
        return f"reqEpoch ({request.current_epoch}) < curEpoch({cluster.current_epoch})"
    if cluster.last_vote_epoch == cluster.current_epoch:
        return f"already voted for epoch {cluster.current_epoch}"
    if candidate.is_master:
        return "it is a master node"
    if master is None:
        return "I don't know its master"
    if not (master.has_failed or request.marks & MessageFlag.FORCE_ACK):
        return "its master is up"
    again_in = REVOTE_TIMEOUT_MULT * timeout - (now - master.voted_at)
    if again_in > 0:
        return f"can't vote about this master before {again_in} milliseconds"
    owner = claims.newer_owner(cluster, request.slots, request.config_epoch)
    if owner is None:
        return None
    slot = slots.lowest(owner.slots & request.slots & ~cluster.unclaimed)
    return f"slot {slot} epoch ({owner.config_epoch}) > reqEpoch ({request.config_epoch})"


def handle_vote_request(membership: Membership, candidate: Member, request: Header) -> None:
    """Vote for a replica, or log why the vote is denied."""
    cluster, host = membership.cluster, membership.host
    now = host.now_ms()
    reason = denial_reason(cluster, candidate, request, timeout=membership.timeout, now=now)
    if reason is not None:
        if reason:
            host.log.warning(f"Failover auth denied to {candidate.name}: {reason}")
        return
    assert candidate.master is not None, "only a replica can get a vote"
    cluster.last_vote_epoch = cluster.current_epoch
    candidate.master.voted_at = now
    membership.do_before_sleep(Todo.SAVE | Todo.SYNC)
    membership.links.send(candidate.link, Message(MessageType.AUTH_ACK, membership.header()))
    host.log.warning(f"Failover auth granted to {candidate.name} for epoch {cluster.current_epoch}")
