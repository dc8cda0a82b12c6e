"""CLUSTER FAILOVER: a master that works hands over to a replica, and no write is lost.

The replica tells its master, which holds back clients that want to write and says in its pings how
far its stream goes. When the replica has all of it, it is elected as ever, but masters vote
although its master is up. After five seconds the attempt is given up. Follows the part "CLUSTER
manual failover" of `src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.cluster import gossip
from redislab.cluster.model import Handover, Todo
from redislab.wire.bus import Kind, Message

if TYPE_CHECKING:
    from redislab.cluster.links import Link
    from redislab.cluster.membership import Membership
    from redislab.cluster.model import Member

TIMEOUT_MS = 5000
_LOOK_AGAIN_S = 0.001  # Redis looks after everything that it has read
_HOLD_TIMES = 2  # so many of them a master holds its clients back at most


def reset(membership: Membership) -> None:
    """There is none under way, or no more."""
    cluster = membership.cluster
    if cluster.handover.replica is not None:
        membership.host.let_writes_go()
    cluster.handover = Handover()


def begin(membership: Membership) -> None:
    """This replica wants to take over."""
    reset(membership)
    membership.cluster.handover.ends = membership.host.now_ms() + TIMEOUT_MS


def ask_master(membership: Membership, master: Member) -> None:
    """Ask the master to hold its clients back."""
    membership.links.send(master.link, Message(Kind.MFSTART, membership.header()))


def asked(membership: Membership, replica: Member, link: Link) -> None:
    """A replica of this master wants to take over."""
    reset(membership)
    cluster, now = membership.cluster, membership.host.now_ms()
    cluster.handover.ends = now + TIMEOUT_MS
    cluster.handover.replica = replica
    membership.host.hold_writes(now + _HOLD_TIMES * TIMEOUT_MS)
    membership.host.log.warning(f"Manual failover requested by replica {replica.name}.")
    gossip.send_ping(membership, link, Kind.PING)


def master_stands(membership: Membership, offset: int) -> None:
    """The master holds its clients back, and its stream goes no further than this."""
    handover = membership.cluster.handover
    if handover.offset == -1:
        handover.offset = offset
        membership.want(Todo.HANDOVER)
        membership.host.log.warning(
            f"Received replication offset for paused master manual failover: {offset}"
        )


def go_on(membership: Membership) -> None:
    """Let the election begin once this replica has all that its master has."""
    handover = membership.cluster.handover
    if not handover.ends or handover.can_start or handover.offset == -1:
        return
    if handover.offset == membership.host.stream_offset():
        handover.can_start = True
        membership.host.log.warning(
            "All master replication stream processed, manual failover can start."
        )
        membership.want(Todo.FAILOVER)
    elif not handover.is_looking:
        # The master's clients wait meanwhile, so this cannot be left to the next tenth of a second.
        def look() -> None:
            handover.is_looking = False
            if not membership.host.asleep:
                membership.want(Todo.HANDOVER)

        handover.is_looking = True
        membership.host.call_later(_LOOK_AGAIN_S, look)


def check_timeout(membership: Membership) -> None:
    """Give it up when it has taken too long."""
    handover = membership.cluster.handover
    if handover.ends and handover.ends < membership.host.now_ms():
        membership.host.log.warning("Manual failover timed out.")
        reset(membership)
