"""What a member of a cluster does ten times a second.

It connects to whom it has lost, pings who was not heard of for long, suspects who does not answer,
and goes on with whatever is under way. Follows `clusterCron` in `src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING

from redislab.cluster import election, gossip, handover, orphans
from redislab.cluster.model import Todo
from redislab.cluster.rhythm import DRAWN, LOOKS_A_PING, LOOKS_A_SECOND
from redislab.wire.bus import Flag, Kind

if TYPE_CHECKING:
    from redislab.cluster.membership import Membership
    from redislab.cluster.model import Member

# Redis sets its timer anew after each look, so the next one comes a little late. With a short
# timeout that decides whether a pong is old enough for a ping now or a tenth of a second later.
_LATE_S = 0.0005
_PERIOD_MS = 1000 // LOOKS_A_SECOND
_LEAST_HANDSHAKE_MS = 1000
_DOWN = Flag.FAIL | Flag.PFAIL
_UNSURE = Flag.PFAIL | Flag.HANDSHAKE
_UNREACHABLE = Flag.MYSELF | Flag.NOADDR


@cache
def period_s(hz: int) -> float:
    """The time between two looks of a node whose own timer goes off `hz` times a second.

    Redis looks at a tick of that timer: after as many whole ticks as fit into a tenth of a second,
    and after one at least.
    """
    tick_ms = 1000 // hz
    return max(1, _PERIOD_MS // tick_ms) * tick_ms / 1000 + _LATE_S


class Cron:
    """The timer of a membership."""

    def __init__(self, membership: Membership) -> None:
        self.membership = membership
        self._looks = 0

    def start(self) -> None:
        """Begin."""
        host = self.membership.host
        host.call_later(period_s(host.config.hz), self._run)

    def _run(self) -> None:
        host = self.membership.host
        host.call_later(period_s(host.config.hz), self._run)
        if host.asleep or host.is_busy or host.cron.paused:
            return
        self._looks += 1
        look(self.membership, ping_somebody=self._looks % LOOKS_A_PING == 0)


def look(membership: Membership, *, ping_somebody: bool) -> None:
    """Do all of it once."""
    cluster, host = membership.cluster, membership.host
    is_news, now = False, host.now_ms()
    _reconnect(membership, now)
    if ping_somebody:
        _ping_at_random(membership)
    recently = now - membership.timeout / 2
    for member in cluster.members.values():
        if (
            member.pong_received >= recently
            and not member.ping_sent
            and member is not cluster.handover.replica
        ):
            continue  # most of them, most of the time: nothing is due
        if not member.flags & (Flag.MYSELF | Flag.NOADDR | Flag.HANDSHAKE):
            is_news |= _watch(membership, member, now)
    myself = cluster.myself
    master = myself.master
    if myself.is_replica and master is not None and master.host and not host.follows_somebody():
        host.follow(master.host, master.port)
    handover.check_timeout(membership)
    if myself.is_replica:
        handover.go_on(membership)
        election.go_on(membership)
        if host.config.cluster_allow_replica_migration and _may_be_spared(membership):
            orphans.move_to_orphan(membership)
    host.release_waiting()
    if is_news or not cluster.is_ok:
        membership.want(Todo.UPDATE_STATE)


def _reconnect(membership: Membership, now: int) -> None:
    """Make connections that are missing, and forget who never introduced itself."""
    cluster = membership.cluster
    limit = membership.host.config.cluster_link_sendbuf_limit
    cluster.suspects = 0
    for member in list(cluster.members.values()):
        if limit:
            _mind_limit(membership, member, limit)
        flags = member.flags
        if (member.link is not None and not flags & _UNSURE) or flags & _UNREACHABLE:
            continue
        if flags & Flag.PFAIL:
            cluster.suspects += 1
        if flags & Flag.HANDSHAKE and now - member.created > max(
            membership.timeout, _LEAST_HANDSHAKE_MS
        ):
            membership.remove(member)
        elif member.link is None:
            membership.links.connect(member)


def _mind_limit(membership: Membership, member: Member, limit: int) -> None:
    """Hang up on who does not read what it is told."""
    for link in (member.link, member.inbound):
        if link is not None and link.unsent_bytes > limit:
            membership.host.log.warning(
                f"Freeing cluster link({'from' if link.is_inbound else 'to'} node {member.name}, "
                f"used memory: {link.unsent_bytes}) due to exceeding send buffer memory limit."
            )
            membership.links.close(link)
            membership.cluster.dropped_links += 1


def _ping_at_random(membership: Membership) -> None:
    """Of five nodes, ping the one whose last pong is oldest."""
    members, draw = list(membership.cluster.members.values()), membership.host.random
    drawn = [members[draw.randrange(len(members))] for _ in range(DRAWN)]
    able = [
        each
        for each in drawn
        if each.link is not None
        and not each.ping_sent
        and not each.flags & (Flag.MYSELF | Flag.HANDSHAKE)
    ]
    if able:
        oldest = min(able, key=lambda each: each.pong_received)
        gossip.send_ping(membership, oldest.link, Kind.PING)


def _watch(membership: Membership, member: Member, now: int) -> bool:
    """Ping a member if that is due, and suspect it if it does not answer.

    Returns:
        Whether it is suspected from now on.
    """
    cluster, timeout = membership.cluster, membership.timeout
    waited, silent = now - member.ping_sent, now - member.data_received
    link = member.link
    if (
        link is not None
        and member.ping_sent
        and now - link.created > timeout
        and waited > timeout / 2
        and silent > timeout / 2
    ):
        # It may be well, and only the connection broken.
        membership.links.close(link)
    if member.link is not None:
        is_due = not member.ping_sent and now - member.pong_received > timeout / 2
        takes_over = cluster.handover.replica is member and cluster.myself.is_master
        if is_due or takes_over:
            gossip.send_ping(membership, member.link, Kind.PING)
            return False
    if not member.ping_sent or min(waited, silent) <= timeout or member.flags & _DOWN:
        return False
    membership.host.log.debug(f"*** NODE {member.name} possibly failing")
    member.flags |= Flag.PFAIL
    return True


def _may_be_spared(membership: Membership) -> bool:
    """Whether a master lacks replicas, and this node's has as many as any other, two at least."""
    cluster = membership.cluster
    mine = cluster.myself.master
    if mine is None or len(mine.replicas) < 2:
        return False
    members = cluster.members.values()
    if not any(orphans.is_orphan(each) for each in members if each.slots):
        return False
    masters = [each for each in members if each.is_master and not each.has_failed]
    most = max(map(orphans.working_replicas, masters))
    return mine in masters and orphans.working_replicas(mine) == most >= 2
