"""Cluster failure detection: PFAIL, failure reports and FAIL.

A node that does not answer a ping within `cluster-node-timeout` is marked PFAIL by the sender,
which is only a local suspicion. It becomes FAIL once a majority of the masters with slots have
reported it within twice that time, and the node that sees this majority broadcasts it. Follows
`clusterNodeAddFailureReport`, `markNodeAsFailingIfNeeded` and `clearNodeFailureIfNeeded` in
`src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.cluster.model import Todo
from redislab.cluster.timing import FAIL_REPORT_VALIDITY_MULT, FAIL_UNDO_TIME_MULT
from redislab.wire.bus import Flag, Message, MessageType

if TYPE_CHECKING:
    from redislab.cluster.membership import Membership
    from redislab.cluster.model import Member


def update_report(membership: Membership, sender: Member, member: Member, *, is_down: bool) -> None:
    """Add or remove a master's failure report about a member."""
    log = membership.host.log
    if is_down:
        if sender not in member.reports:
            log.verbose(f"Node {sender.name} reported node {member.name} as not reachable.")
        member.reports[sender] = membership.host.now_ms()
        fail_if_agreed(membership, member)
    elif member.reports and member.reports.pop(sender, None) is not None:
        log.verbose(f"Node {sender.name} reported node {member.name} is back online.")


def count_reports(membership: Membership, member: Member) -> int:
    """Drop expired failure reports about a member, and return the number that remain."""
    if member.reports:
        oldest = membership.host.now_ms() - FAIL_REPORT_VALIDITY_MULT * membership.timeout
        for sender in [each for each, at in member.reports.items() if at < oldest]:
            del member.reports[sender]
    return len(member.reports)


def fail_if_agreed(membership: Membership, member: Member) -> None:
    """Mark a PFAIL member as FAIL and broadcast it, if a majority of masters agree."""
    cluster = membership.cluster
    if not member.is_suspected or member.has_failed:
        return
    agree = count_reports(membership, member) + cluster.myself.is_master
    if agree < cluster.majority:
        return
    membership.host.log.notice(f"Marking node {member.name} as failing (quorum reached).")
    set_failed(membership, member)
    membership.broadcast(Message(MessageType.FAIL, membership.header(), about=member.name))


def set_failed(membership: Membership, member: Member) -> None:
    """Change a member's state from PFAIL to FAIL."""
    member.flags = member.flags & ~Flag.PFAIL | Flag.FAIL
    member.failed_at = membership.host.now_ms()
    membership.do_before_sleep(Todo.UPDATE_STATE | Todo.SAVE)


def on_pong(membership: Membership, member: Member) -> None:
    """Clear PFAIL, or FAIL if possible, for a member that has answered a ping."""
    if member.is_suspected:
        member.flags &= ~Flag.PFAIL
        membership.do_before_sleep(Todo.SAVE | Todo.UPDATE_STATE)
    elif member.has_failed:
        _clear_fail(membership, member)


def _clear_fail(membership: Membership, member: Member) -> None:
    """Clear FAIL, unless a replica may be about to replace the member."""
    if member.is_replica or not member.slots:
        role = "replica" if member.is_replica else "master without slots"
        reason = f"{role} is reachable again."
    elif membership.host.now_ms() - member.failed_at > FAIL_UNDO_TIME_MULT * membership.timeout:
        reason = "is reachable again and nobody is serving its slots after some time."
    else:
        return
    membership.host.log.notice(f"Clear FAIL state for node {member.name}: {reason}")
    member.flags &= ~Flag.FAIL
    membership.do_before_sleep(Todo.UPDATE_STATE | Todo.SAVE)
