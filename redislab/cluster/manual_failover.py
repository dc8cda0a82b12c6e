"""Manual failover (CLUSTER FAILOVER): a healthy master hands over to a replica, losing no writes.

The replica notifies its master, which pauses writes and reports its replication offset in its
pings. Once the replica has reached that offset, it holds a normal election, except that masters
vote although its master is up. The attempt times out after five seconds. Follows the "CLUSTER
manual failover" section of `src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.cluster import gossip
from redislab.cluster.model import ManualFailover, Todo
from redislab.wire.bus import Message, MessageType

if TYPE_CHECKING:
    from redislab.cluster.links import Link
    from redislab.cluster.membership import Membership
    from redislab.cluster.model import Member

TIMEOUT_MS = 5000
_OFFSET_RECHECK_S = 0.001  # Redis checks after every read
_PAUSE_MULTIPLIER = 2  # a master pauses writes for at most this many timeouts


def reset(membership: Membership) -> None:
    """Clear the manual failover state, and unpause writes if they were paused."""
    cluster = membership.cluster
    if cluster.manual_failover.replica is not None:
        membership.host.unpause_writes()
    cluster.manual_failover = ManualFailover()


def begin(membership: Membership) -> None:
    """Start a manual failover on this replica."""
    reset(membership)
    membership.cluster.manual_failover.deadline = membership.host.now_ms() + TIMEOUT_MS


def send_mfstart(membership: Membership, master: Member) -> None:
    """Ask the master to pause writes."""
    membership.links.send(master.link, Message(MessageType.MFSTART, membership.header()))


def on_mfstart(membership: Membership, replica: Member, link: Link) -> None:
    """Handle MFSTART from one of this master's replicas: pause writes and report the offset."""
    reset(membership)
    cluster, now = membership.cluster, membership.host.now_ms()
    cluster.manual_failover.deadline = now + TIMEOUT_MS
    cluster.manual_failover.replica = replica
    membership.host.pause_writes(now + _PAUSE_MULTIPLIER * TIMEOUT_MS)
    membership.host.log.warning(f"Manual failover requested by replica {replica.name}.")
    gossip.send_ping(membership, link, MessageType.PING)


def on_master_paused(membership: Membership, offset: int) -> None:
    """Record the final replication offset of the paused master."""
    handover = membership.cluster.manual_failover
    if handover.offset == -1:
        handover.offset = offset
        membership.do_before_sleep(Todo.MANUAL_FAILOVER)
        membership.host.log.warning(
            f"Received replication offset for paused master manual failover: {offset}"
        )


def handle_manual_failover(membership: Membership) -> None:
    """Allow the election to start once this replica has reached the master's offset."""
    handover = membership.cluster.manual_failover
    if not handover.deadline or handover.can_start or handover.offset == -1:
        return
    if handover.offset == membership.host.stream_offset():
        handover.can_start = True
        membership.host.log.warning(
            "All master replication stream processed, manual failover can start."
        )
        membership.do_before_sleep(Todo.FAILOVER)
    elif not handover.recheck_scheduled:
        # The master's clients are paused, so do not wait 100 ms for the next cron run.
        def recheck() -> None:
            handover.recheck_scheduled = False
            if not membership.host.asleep:
                membership.do_before_sleep(Todo.MANUAL_FAILOVER)

        handover.recheck_scheduled = True
        membership.host.call_later(_OFFSET_RECHECK_S, recheck)


def check_timeout(membership: Membership) -> None:
    """Abort a manual failover that has timed out."""
    handover = membership.cluster.manual_failover
    if handover.deadline and handover.deadline < membership.host.now_ms():
        membership.host.log.warning("Manual failover timed out.")
        reset(membership)
