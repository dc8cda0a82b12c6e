"""A Sentinel's requests to instances and their reply handlers, except INFO and hello.

PING checks liveness, IS-MASTER-DOWN-BY-ADDR asks other Sentinels for their view of a master and for
their vote, and SLAVEOF reconfigures replicas. Follows `sentinelPingReplyCallback`,
`sentinelReceiveIsMasterDownReply`, `sentinelAskMasterStateToOtherSentinels` and
`sentinelSendSlaveOf` in `src/sentinel.c` of Redis 7.0.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.sentinel import votes
from redislab.sentinel.addresses import announced_host
from redislab.sentinel.model import Address, Instance, Master, Peer, Replica
from redislab.sentinel.reader import ErrorReply, Reply, Status

if TYPE_CHECKING:
    from redislab.sentinel.watch import Watch

# The PING replies that count as a sign of life.
_VALID_PING_REPLIES = (b"PONG", b"LOADING", b"MASTERDOWN")


def discard(_watch: Watch, _instance: Instance, _reply: Reply) -> None:
    """Ignore a reply; the effect of the command is observed some other way."""


def on_auth_reply(watch: Watch, instance: Instance, reply: Reply) -> None:
    """Log a rejected AUTH; nothing else is needed, because PING will fail too."""
    if isinstance(reply, ErrorReply):
        watch.links.log_problem(
            instance, f"refuses our password: {reply.decode('utf-8', 'replace')}"
        )


# -- PING ----------------------------------------------------------------------------------------


def send_ping(watch: Watch, instance: Instance, now: int) -> None:
    """Send a PING to an instance and record when it was sent."""
    if watch.links.send(instance, "PING", on_reply=on_ping_reply):
        link = instance.link
        link.ping_sent = now
        # With several PINGs pending, the oldest one counts.
        link.pending_ping_since = link.pending_ping_since or now


def on_ping_reply(watch: Watch, instance: Instance, reply: Reply) -> None:
    """Update an instance's liveness from a PING reply, and kill a script that blocks it."""
    link, now = instance.link, watch.host.now_ms()
    link.ping_answered = now
    if not isinstance(reply, Status | ErrorReply):
        return
    if reply.startswith(_VALID_PING_REPLIES):
        link.last_available, link.pending_ping_since = now, 0
        if isinstance(instance, Master) and reply.startswith(b"PONG"):
            instance.rebooted = False
    elif reply.startswith(b"BUSY") and instance.s_down and not instance.kill_sent:
        # The instance is stuck in a script.
        watch.links.send(instance, "SCRIPT", (b"KILL",))
        instance.kill_sent = True


# -- other Sentinels -----------------------------------------------------------------------------


def ask_peers(watch: Watch, master: Master, now: int, *, force: bool = False) -> None:
    """Ask the other Sentinels whether a master is down, and for their vote during a failover.

    They are asked only while the master is SDOWN: once per second, or immediately with `force`.
    Their answers expire after five seconds.
    """
    state, period = watch.state, watch.state.timing.ask_period
    for peer in master.peers.values():
        reply_age = now - peer.master_down_reply_time
        if reply_age > period * 5:
            peer.master_down, peer.leader = False, ""
        if not master.s_down or peer.link.is_disconnected or (reply_age < period and not force):
            continue
        words = (
            "is-master-down-by-addr",
            announced_host(state, master.address),
            str(master.address.port),
            str(state.current_epoch),
            state.my_id if master.in_failover else votes.NO_CANDIDATE,
        )
        encoded = tuple(word.encode() for word in words)
        watch.links.send(peer, "SENTINEL", encoded, on_master_down_reply)


def on_master_down_reply(watch: Watch, instance: Instance, reply: Reply) -> None:
    """Record another Sentinel's view of a master, and its vote."""
    assert isinstance(instance, Peer)
    match reply:
        case [int(is_down), bytes(raw_leader), int(epoch)] if not isinstance(
            raw_leader, Status | ErrorReply
        ):
            leader = raw_leader.decode("utf-8", "replace")
        case ErrorReply():
            return  # its previous answer will expire
        case _:
            watch.links.log_problem(instance, "makes no sense about its master")
            return
    if not votes.is_valid_vote(leader, epoch):
        watch.links.log_problem(instance, f"votes for {leader!r} in epoch {epoch}")
        return
    instance.master_down_reply_time = watch.host.now_ms()
    instance.master_down = is_down == 1
    if leader == votes.NO_CANDIDATE:
        return
    if instance.leader_epoch != epoch:
        watch.host.log.warning(f"{instance.name} voted for {leader} {epoch}")
    instance.leader, instance.leader_epoch = leader, epoch


# -- reconfiguring replicas ----------------------------------------------------------------------


def send_replicaof(watch: Watch, replica: Replica, address: Address | None) -> bool:
    """Reconfigure a replica to replicate from this address, or promote it if None.

    The same transaction rewrites its config file and disconnects its clients, so that they look up
    the master again. The replica's next INFO shows whether it worked.

    Returns:
        Whether the commands could be sent.
    """
    host, port = ("NO", "ONE")
    if address is not None:
        host, port = announced_host(watch.state, address), str(address.port)
    send = watch.links.send
    return (
        send(replica, "MULTI")
        and send(replica, "SLAVEOF", (host.encode(), port.encode()))
        and send(replica, "CONFIG", (b"REWRITE",))
        and send(replica, "CLIENT", (b"KILL", b"TYPE", b"normal"))
        and send(replica, "CLIENT", (b"KILL", b"TYPE", b"pubsub"))
        and send(replica, "EXEC")
    )
