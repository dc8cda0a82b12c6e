"""The Sentinel failover state machine.

`STATES` lists, for each state, what it waits for, what it does and its transitions, each with the
events that it emits, in order. On each timer run, the state's handler below returns an outcome, and
`advance` applies the matching transition. The book draws its failover diagram from this table.

`failover-timeout` limits four things: a retry waits for twice that time after the last attempt; an
election takes at most that long (and at most ten seconds); so does each step of promoting the
selected replica; and so does reconfiguring the other replicas. Once the selected replica reports
the master role, the failover can no longer be aborted.

Follows `sentinelFailoverStateMachine` and its callees in `src/sentinel.c` of Redis 7.0.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from enum import Enum
from typing import TYPE_CHECKING, Literal

from redislab.i18n import (
    tr_noop,
)
from redislab.sentinel import events, hello, replica_selection, votes
from redislab.sentinel.events import NOTICE, WARNING
from redislab.sentinel.instances import switch_master
from redislab.sentinel.model import FailoverState, Master, Reconf, Replica
from redislab.sentinel.requests import send_replicaof
from redislab.sentinel.timing import DESYNC_MAX

if TYPE_CHECKING:
    from redislab.sentinel.watch import Watch


class Outcome(Enum):
    """An event that moves a failover from one state to another."""

    STARTED = tr_noop("ODOWN, or SENTINEL FAILOVER")
    ELECTED = tr_noop("elected")
    NOT_ELECTED = tr_noop("not elected in time")
    SELECTED = tr_noop("eligible replica found")
    NONE_FIT = tr_noop("no eligible replica")
    SENT = tr_noop("REPLICAOF NO ONE sent")
    PROMOTED = tr_noop("INFO reports role:master")
    TIMEOUT = tr_noop("timed out")
    ALL_RECONFIGURED = tr_noop("all reachable replicas reconfigured")
    SWITCHED = tr_noop("configuration changed")
    OVERTAKEN = "newer configuration seen, or SENTINEL RESET"


@dataclass(frozen=True)
class EventSpec:
    """An event that is emitted on a transition.

    Attributes:
        kind: The event name.
        about: The content of its message: the master, the selected replica, the new epoch, or the
            master's name with its old and new address.
        level: The log level.
        crash: The SENTINEL SIMULATE-FAILURE point that follows this event, if any.
    """

    kind: str
    about: Literal["master", "replica", "epoch", "switch"] = "master"
    level: int = WARNING
    crash: Literal["", "election", "promotion"] = ""


@dataclass(frozen=True)
class Transition:
    """A transition: its target state and the events that it emits."""

    target: FailoverState
    lines: tuple[EventSpec, ...] = ()


@dataclass(frozen=True)
class StateSpec:
    """The specification of one failover state.

    Attributes:
        waits_for: A description of what the state waits for.
        does: A description of what the state does.
        transitions: The transition for each outcome.
    """

    waits_for: str
    does: str
    transitions: dict[Outcome, Transition]


NONE = FailoverState.NONE
# `instances.reset_master` takes this transition from any state.
_OVERTAKEN = Transition(NONE)

STATES: dict[FailoverState, StateSpec] = {
    NONE: StateSpec(
        waits_for="the master to be objectively down, twice failover-timeout after the last try",
        does=tr_noop("no failover in progress"),
        transitions={
            Outcome.STARTED: Transition(
                FailoverState.WAIT_START,
                (EventSpec("+new-epoch", "epoch"), EventSpec("+try-failover")),
            ),
        },
    ),
    FailoverState.WAIT_START: StateSpec(
        waits_for="the votes of most Sentinels, and of as many as the quorum",
        does=tr_noop("asks the other Sentinels for their votes"),
        transitions={
            Outcome.ELECTED: Transition(
                FailoverState.SELECT_REPLICA,
                (
                    EventSpec("+elected-leader", crash="election"),
                    EventSpec("+failover-state-select-slave"),
                ),
            ),
            Outcome.NOT_ELECTED: Transition(NONE, (EventSpec("-failover-abort-not-elected"),)),
            Outcome.OVERTAKEN: _OVERTAKEN,
        },
    ),
    FailoverState.SELECT_REPLICA: StateSpec(
        waits_for="nothing",
        does=tr_noop("picks the best eligible replica"),
        transitions={
            Outcome.SELECTED: Transition(
                FailoverState.SEND_REPLICAOF_NOONE,
                (
                    EventSpec("+selected-slave", "replica"),
                    EventSpec("+failover-state-send-slaveof-noone", "replica", NOTICE),
                ),
            ),
            Outcome.NONE_FIT: Transition(NONE, (EventSpec("-failover-abort-no-good-slave"),)),
            Outcome.OVERTAKEN: _OVERTAKEN,
        },
    ),
    FailoverState.SEND_REPLICAOF_NOONE: StateSpec(
        waits_for="a connection to the chosen replica",
        does=tr_noop("sends it REPLICAOF NO ONE"),
        transitions={
            Outcome.SENT: Transition(
                FailoverState.WAIT_PROMOTION,
                (EventSpec("+failover-state-wait-promotion", "replica", NOTICE),),
            ),
            Outcome.TIMEOUT: Transition(NONE, (EventSpec("-failover-abort-slave-timeout"),)),
            Outcome.OVERTAKEN: _OVERTAKEN,
        },
    ),
    FailoverState.WAIT_PROMOTION: StateSpec(
        waits_for="its INFO to say that it is a master",
        does=tr_noop("polls its INFO every second"),
        transitions={
            Outcome.PROMOTED: Transition(
                FailoverState.RECONF_REPLICAS,
                (
                    EventSpec("+promoted-slave", "replica", crash="promotion"),
                    EventSpec("+failover-state-reconf-slaves"),
                ),
            ),
            Outcome.TIMEOUT: Transition(NONE, (EventSpec("-failover-abort-slave-timeout"),)),
            Outcome.OVERTAKEN: _OVERTAKEN,
        },
    ),
    FailoverState.RECONF_REPLICAS: StateSpec(
        waits_for="the other replicas to follow it",
        does=tr_noop("repoints the other replicas, parallel-syncs at a time"),
        transitions={
            Outcome.ALL_RECONFIGURED: Transition(
                FailoverState.UPDATE_CONFIG, (EventSpec("+failover-end"),)
            ),
            Outcome.TIMEOUT: Transition(
                FailoverState.UPDATE_CONFIG,
                (EventSpec("+failover-end-for-timeout"), EventSpec("+failover-end")),
            ),
            Outcome.OVERTAKEN: _OVERTAKEN,
        },
    ),
    FailoverState.UPDATE_CONFIG: StateSpec(
        waits_for="nothing",
        does=tr_noop("monitors the new master, with the old master as its replica"),
        transitions={
            # Followed by a +slave event for each replica.
            Outcome.SWITCHED: Transition(NONE, (EventSpec("+switch-master", "switch"),)),
            Outcome.OVERTAKEN: _OVERTAKEN,
        },
    ),
}


def advance(watch: Watch, master: Master, outcome: Outcome) -> None:
    """Apply the transition for an outcome, and emit its events."""
    transition = STATES[master.state].transitions[outcome]
    master.state, master.state_since = transition.target, watch.host.now_ms()
    if outcome is Outcome.PROMOTED:
        # Persist the promoted replica as the master, so that a leader that crashes here remembers
        # it.
        watch.host.flush_config()
    for line in transition.lines:
        if line.about == "epoch":
            events.emit(watch, line.level, line.kind, str(master.failover_epoch), master)
        elif line.about == "master":
            events.emit_for(watch, line.level, line.kind, master)
        else:
            assert master.promoted is not None
            if line.about == "switch":
                hello.emit_switch_master(watch, master, master.promoted.address)
            else:
                events.emit_for(watch, line.level, line.kind, master.promoted)
        if line.crash and watch.crashes_after(line.crash):
            watch.crash()
    if transition.target is NONE:
        master.is_forced = False
        if master.promoted is not None:
            master.promoted.is_promoted = False
            master.promoted = None


# -- starting a failover ---------------------------------------------------------------------------


def start_if_needed(watch: Watch, master: Master, now: int) -> bool:
    """Start a failover if the master is ODOWN and no delay applies; return whether it did."""
    if not master.o_down or master.in_failover:
        return False
    not_before = master.failover_start + master.failover_timeout * 2
    if now < not_before:
        if master.delay_logged != master.failover_start:
            master.delay_logged = master.failover_start
            zone = timedelta(seconds=watch.host.log.environment.utc_offset)
            at = (datetime.fromtimestamp(not_before // 1000, UTC) + zone).ctime()
            watch.host.log.warning(f"Next failover delay: I will not start a failover before {at}")
        return False
    _start(watch, master, now)
    return True


def force(watch: Watch, master: Master) -> None:
    """Start a failover for SENTINEL FAILOVER, which needs no votes."""
    watch.host.log.warning(f"Executing user requested FAILOVER of '{master.name}'")
    _start(watch, master, watch.host.now_ms())
    master.is_forced = True


def _start(watch: Watch, master: Master, now: int) -> None:
    """Begin a failover in a new epoch."""
    watch.state.current_epoch += 1
    master.failover_epoch = watch.state.current_epoch
    advance(watch, master, Outcome.STARTED)
    master.failover_start = now + watch.host.random.randrange(DESYNC_MAX)


# -- state handlers --------------------------------------------------------------------------------


def run(watch: Watch, master: Master, now: int) -> None:
    """Run the handler of a master's current failover state; called on every timer run."""
    handler = _STATE_HANDLERS.get(master.state)
    if handler is not None:
        outcome = handler(watch, master, now)
        if outcome is not None:
            advance(watch, master, outcome)
        if outcome is Outcome.TIMEOUT and master.state is FailoverState.UPDATE_CONFIG:
            _reconfigure_remaining(watch, master, now)


def _wait_start(watch: Watch, master: Master, now: int) -> Outcome | None:
    """Return whether this Sentinel was elected leader, as an outcome; None while undecided."""
    state = watch.state
    leader = votes.find_leader(watch, master, master.failover_epoch)
    if (leader and leader.lower() == state.my_id.lower()) or master.is_forced:
        return Outcome.ELECTED
    timeout = min(state.timing.election_timeout, master.failover_timeout)
    return Outcome.NOT_ELECTED if now - master.failover_start > timeout else None


def _select_replica(watch: Watch, master: Master, now: int) -> Outcome | None:
    chosen = replica_selection.select_replica(master, now, watch.state.timing)
    if chosen is None:
        return Outcome.NONE_FIT
    chosen.is_promoted = True
    master.promoted = chosen
    return Outcome.SELECTED


def _send_replicaof_noone(watch: Watch, master: Master, now: int) -> Outcome | None:
    chosen = master.promoted
    assert chosen is not None
    if chosen.link.is_disconnected:
        return _timeout_outcome(master, now)
    return Outcome.SENT if send_replicaof(watch, chosen, None) else None


def _wait_promotion(watch: Watch, master: Master, now: int) -> Outcome | None:
    """Check only for the timeout; `on_promoted` advances the state when INFO arrives."""
    return _timeout_outcome(master, now)


def _timeout_outcome(master: Master, now: int) -> Outcome | None:
    """Return TIMEOUT if the current state has outlasted `failover-timeout`, else None."""
    return Outcome.TIMEOUT if now - master.state_since > master.failover_timeout else None


def on_promoted(watch: Watch, master: Master, replica: Replica) -> None:
    """Commit the new configuration once the selected replica reports the master role.

    Its config epoch is that of the election, so every Sentinel that receives it adopts it.
    """
    master.config_epoch = master.failover_epoch
    advance(watch, master, Outcome.PROMOTED)
    watch.scripts.reconfigure_clients(master, "leader", master.address, replica.address)
    hello.force_update(watch, master)


def _reconf_replicas(watch: Watch, master: Master, now: int) -> Outcome | None:
    """Reconfigure the next replicas, `parallel-syncs` at a time, and check for completion."""
    chosen = master.promoted
    assert chosen is not None
    in_progress = sum(each.reconf in _RECONF_IN_PROGRESS for each in master.replicas.values())
    for replica in master.replicas.values():
        if in_progress >= master.parallel_syncs:
            break
        if not _needs_reconf(replica):
            continue
        if replica.reconf is Reconf.SENT:
            if now - replica.reconf_sent <= watch.state.timing.slave_reconf_timeout:
                continue
            # Send the command once more but stop waiting; its configuration is fixed later.
            events.emit_for(watch, NOTICE, "-slave-reconf-sent-timeout", replica)
            replica.reconf, replica.reconf_timed_out = Reconf.NONE, True
        if replica.reconf is Reconf.NONE and not replica.link.is_disconnected:
            in_progress += _reconfigure_replica(watch, replica, chosen, "+slave-reconf-sent", now)
    return _detect_end(master, chosen, now)


def _needs_reconf(replica: Replica) -> bool:
    """Return whether a replica still has to be reconfigured to the new master."""
    return not (replica.is_promoted or replica.reconf is Reconf.DONE or replica.reconf_timed_out)


def _reconfigure_replica(
    watch: Watch, replica: Replica, chosen: Replica, kind: str, now: int
) -> bool:
    """Point a replica at the new master, and return whether the command could be sent."""
    if not send_replicaof(watch, replica, chosen.address):
        return False
    replica.reconf, replica.reconf_sent = Reconf.SENT, now
    events.emit_for(watch, NOTICE, kind, replica)
    return True


def _detect_end(master: Master, chosen: Replica, now: int) -> Outcome | None:
    """Return the outcome that ends the reconfiguration, or None if it must continue."""
    if chosen.s_down:
        return None
    if now - master.state_since > master.failover_timeout:
        return Outcome.TIMEOUT
    if any(_needs_reconf(each) and not each.s_down for each in master.replicas.values()):
        return None
    return Outcome.ALL_RECONFIGURED


def _reconfigure_remaining(watch: Watch, master: Master, now: int) -> None:
    """After the timeout, send a best-effort SLAVEOF to the replicas that have not had one."""
    chosen = master.promoted
    assert chosen is not None
    for replica in master.replicas.values():
        is_handled = replica.reconf is Reconf.SENT or not _needs_reconf(replica)
        if not is_handled and not replica.link.is_disconnected:
            _reconfigure_replica(watch, replica, chosen, "+slave-reconf-sent-be", now)


def finish(watch: Watch, master: Master) -> None:
    """Complete the failover: monitor the promoted replica as the master."""
    assert master.promoted is not None
    address = master.promoted.address
    advance(watch, master, Outcome.SWITCHED)
    switch_master(watch, master, address)


_RECONF_IN_PROGRESS = frozenset({Reconf.SENT, Reconf.IN_PROGRESS})
_STATE_HANDLERS: dict[FailoverState, Callable[[Watch, Master, int], Outcome | None]] = {
    FailoverState.WAIT_START: _wait_start,
    FailoverState.SELECT_REPLICA: _select_replica,
    FailoverState.SEND_REPLICAOF_NOONE: _send_replicaof_noone,
    FailoverState.WAIT_PROMOTION: _wait_promotion,
    FailoverState.RECONF_REPLICAS: _reconf_replicas,
}
