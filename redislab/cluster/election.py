"""Replica election: the state machine by which a replica replaces its failed master.

`STATES` lists what each state waits for and its transitions; the book draws its diagram from it. A
replica delays its election so that the FAIL can spread: 500 ms, a random extra delay, and one
second for each sibling with a higher replication offset. It waits for votes for twice
`cluster-node-timeout`, at least two seconds, and may retry after twice that time. Follows
`clusterHandleSlaveFailover` and its callees in `src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING

from redislab.cluster import gossip, manual_failover, slots, state
from redislab.cluster.model import ElectionState, Todo
from redislab.i18n import (
    tr_noop,
)
from redislab.wire.bus import Message, MessageFlag, MessageType

if TYPE_CHECKING:
    from redislab.cluster.membership import Membership
    from redislab.cluster.model import Cluster

FIXED_DELAY_MS = 500
RANDOM_DELAY_MS = 500
RANK_DELAY_MS = 1000
MIN_TIMEOUT_MS = 2000
_LOG_GRACE_MS = 5000  # a failover may take this long before its delay is logged
_RELOG_PERIOD_MS = 300_000


class Outcome(Enum):
    """An event that moves an election from one state to another."""

    MASTER_FAILED = tr_noop("the master is marked FAIL, and no recent attempt was made")
    DELAY_OVER = tr_noop("the delay is over")
    ELECTED = tr_noop("a majority of the masters vote for it")
    TOO_LATE = tr_noop("timed out")


@dataclass(frozen=True)
class StateSpec:
    """The specification of one election state.

    Attributes:
        waits_for: A description of what the state waits for.
        transitions: The next state for each outcome.
        stall_reason: The reason that is logged when a failover is stuck in this state.
    """

    waits_for: str
    transitions: dict[Outcome, ElectionState]
    stall_reason: str = ""


STATES: dict[ElectionState, StateSpec] = {
    ElectionState.NONE: StateSpec(
        tr_noop("the master to fail"), {Outcome.MASTER_FAILED: ElectionState.DELAYED}
    ),
    ElectionState.DELAYED: StateSpec(
        tr_noop("FAIL to spread, and for replicas with more data to go first"),
        {Outcome.DELAY_OVER: ElectionState.VOTING, Outcome.TOO_LATE: ElectionState.EXPIRED},
        "Waiting the delay before I can start a new failover.",
    ),
    ElectionState.VOTING: StateSpec(
        tr_noop("votes from a majority of the masters"),
        {Outcome.ELECTED: ElectionState.NONE, Outcome.TOO_LATE: ElectionState.EXPIRED},
        "Waiting for votes, but majority still not reached.",
    ),
    ElectionState.EXPIRED: StateSpec(
        tr_noop("the retry time (twice the election timeout)"),
        {Outcome.MASTER_FAILED: ElectionState.DELAYED},
        "Failover attempt expired.",
    ),
}
_DATA_TOO_OLD_REASON = (
    "Disconnected from master for longer than allowed. Please check the "
    "'cluster-replica-validity-factor' configuration option."
)


def timeout_ms(node_timeout: int) -> int:
    """Return how long a replica waits for votes, in milliseconds."""
    return max(2 * node_timeout, MIN_TIMEOUT_MS)


def handle_replica_failover(membership: Membership) -> None:
    """Advance this replica's election; called by the cluster cron and when a vote arrives."""
    cluster, host = membership.cluster, membership.host
    election, is_manual = cluster.election, cluster.manual_failover.can_start
    if not _is_failover_needed(membership):
        election.stall_reason = ""
        return
    if not is_manual and _is_data_too_old(membership):
        _log_stall_reason(membership, _DATA_TOO_OLD_REASON)
        return
    now = host.now_ms()
    waited, limit = now - election.starts_at, timeout_ms(membership.timeout)
    if waited > 2 * limit:
        _transition(cluster, Outcome.MASTER_FAILED)
        _schedule(membership, now)
        return
    if election.stage is ElectionState.DELAYED:
        if not cluster.manual_failover.deadline:
            _update_rank(membership)
        if now >= election.starts_at:
            if waited <= limit:
                _transition(cluster, Outcome.DELAY_OVER)
                _ask_for_votes(membership)
                return
            _transition(cluster, Outcome.TOO_LATE)
    elif election.stage is ElectionState.VOTING:
        if waited > limit:
            _transition(cluster, Outcome.TOO_LATE)
        elif election.votes >= cluster.majority:
            _transition(cluster, Outcome.ELECTED)
            _win(membership)
            return
    elif election.stage is ElectionState.NONE:
        # This node won recently and is a replica again. Redis would count the old votes again while
        # they are valid and take the slots without a new epoch; redislab waits instead.
        if waited > limit:
            _log_stall_reason(membership, STATES[ElectionState.EXPIRED].stall_reason)
        return
    _log_stall_reason(membership, STATES[election.stage].stall_reason)


def _transition(cluster: Cluster, outcome: Outcome) -> None:
    """Move the election to the state that follows this outcome."""
    election = cluster.election
    if outcome is Outcome.MASTER_FAILED:  # a new attempt replaces a stalled one
        election.stage = ElectionState.DELAYED
    else:
        election.stage = STATES[election.stage].transitions[outcome]


def _is_failover_needed(membership: Membership) -> bool:
    """Return whether this replica's master has slots and is FAIL or in a manual failover."""
    cluster = membership.cluster
    master, is_manual = cluster.myself.master, cluster.manual_failover.can_start
    if cluster.myself.is_master or master is None or not master.slots:
        return False
    is_allowed = not membership.host.config.cluster_replica_no_failover
    return is_manual or (master.has_failed and is_allowed)


def _is_data_too_old(membership: Membership) -> bool:
    """Return whether the replica has been disconnected too long to replace its master."""
    config, timeout = membership.host.config, membership.timeout
    factor = config.cluster_replica_validity_factor
    silence = membership.host.master_silence_ms()
    if silence > timeout:
        silence -= timeout
    return bool(factor) and silence > config.repl_ping_replica_period * 1000 + timeout * factor


def rank(membership: Membership) -> int:
    """Return the number of eligible sibling replicas with a higher replication offset."""
    myself, my_offset = membership.cluster.myself, membership.host.stream_offset()
    siblings = myself.master.replicas if myself.master is not None else []
    return sum(
        each is not myself and not gossip.has_nofailover_flag(each) and each.offset > my_offset
        for each in siblings
    )


def _schedule(membership: Membership, now: int) -> None:
    """Set the election's start time from this replica's rank, and notify its siblings."""
    cluster, host = membership.cluster, membership.host
    election = cluster.election
    election.votes = 0
    if cluster.manual_failover.deadline:
        election.rank, election.starts_at = 0, now
        membership.do_before_sleep(Todo.FAILOVER)
    else:
        election.rank = rank(membership)
        delay = FIXED_DELAY_MS + host.random.randrange(RANDOM_DELAY_MS)
        election.starts_at = now + delay + election.rank * RANK_DELAY_MS
    host.log.warning(
        f"Start of election delayed for {election.starts_at - now} milliseconds "
        f"(rank #{election.rank}, offset {host.stream_offset()})."
    )
    # Send the siblings this node's offset, so that they can update their ranks.
    gossip.broadcast_pong(membership, siblings_only=True)


def _update_rank(membership: Membership) -> None:
    """Extend the delay if more siblings turn out to have a higher offset."""
    election, new_rank = membership.cluster.election, rank(membership)
    if new_rank > election.rank:
        extra_delay = (new_rank - election.rank) * RANK_DELAY_MS
        election.starts_at += extra_delay
        election.rank = new_rank
        membership.host.log.warning(
            f"Replica rank updated to #{new_rank}, added {extra_delay} milliseconds of delay."
        )


def _ask_for_votes(membership: Membership) -> None:
    cluster = membership.cluster
    cluster.current_epoch += 1
    cluster.election.epoch = cluster.current_epoch
    membership.host.log.warning(f"Starting a failover election for epoch {cluster.current_epoch}.")
    marks = MessageFlag.FORCE_ACK if cluster.manual_failover.deadline else 0
    membership.broadcast(Message(MessageType.AUTH_REQUEST, membership.header(marks)))
    membership.do_before_sleep(Todo.SAVE | Todo.UPDATE_STATE | Todo.SYNC)


def _win(membership: Membership) -> None:
    """Adopt the won election's epoch as the config epoch, and replace the master."""
    cluster, log = membership.cluster, membership.host.log
    myself, epoch = cluster.myself, cluster.election.epoch
    log.warning("Failover election won: I'm the new master.")
    if myself.config_epoch < epoch:
        myself.config_epoch = epoch
        log.warning(f"configEpoch set to {epoch} after successful failover")
    replace_master(membership)


def replace_master(membership: Membership) -> None:
    """Promote this replica, take over its master's slots and broadcast the change."""
    cluster = membership.cluster
    myself, old = cluster.myself, cluster.myself.master
    if myself.is_master or old is None:
        return
    taken = old.slots
    membership.make_master(myself)
    membership.host.stop_replicating()
    slots.assign(cluster, myself, taken)
    state.update_state(membership)
    membership.host.save_nodes(sync=True)
    gossip.broadcast_pong(membership)
    manual_failover.reset(membership)


def _log_stall_reason(membership: Membership, reason: str) -> None:
    """Log why a failover is stuck, after a grace period and with repeats rate-limited."""
    cluster, now = membership.cluster, membership.host.now_ms()
    election, master = cluster.election, cluster.myself.master
    if reason == election.stall_reason and now - election.logged_at < _RELOG_PERIOD_MS:
        return
    election.stall_reason = reason
    is_fresh = (
        master is not None
        and master.has_failed
        and now - master.failed_at < membership.timeout + _LOG_GRACE_MS
    )
    if not is_fresh:
        election.logged_at = now
        membership.host.log.warning(f"Currently unable to failover: {reason}")
