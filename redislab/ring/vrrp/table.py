"""The VRRP state machine: which router holds the virtual IP address, and when that changes.

`TRANSITIONS` lists, for each state, the possible events with their target state and actions.
`classify_advertisement` turns a received advertisement into an event. The timeouts are functions of
the priority and the interval. The book draws its VRRP diagram from this table.

Follows RFC 5798, section 6.4, with two additions from keepalived 2.2: a router whose health check
fails gives up the address (the FAULT state), and a master answers a lower-priority advertisement
with its own advertisement and a gratuitous ARP, where the RFC lets it stay silent.
"""

from dataclasses import dataclass
from enum import Enum
from ipaddress import IPv4Address

from redislab.ring.vrrp.messages import RESIGN_PRIORITY

_PRIORITY_LEVELS = 256


class State(Enum):
    """A router's state, named as in keepalived."""

    INIT = "INIT"
    BACKUP = "BACKUP"
    MASTER = "MASTER"
    FAULT = "FAULT"


class Event(Enum):
    """An event that drives a router's state machine."""

    STARTED = "it starts"
    STOPPED = "it ends in an orderly way"
    SILENCE = "no advertisement for three intervals and a bit"
    DUE = "an interval is over"
    BETTER = "an advertisement of a router that may have the address"
    WORSE = "an advertisement of a router of lower priority"
    RESIGNED = "an advertisement of priority 0"
    FAILED = "the check fails"
    RECOVERED = "the check succeeds"


class Action(Enum):
    """An action that a router performs during a transition."""

    TAKE = "take the address"
    LEAVE = "remove the address"
    ADVERTISE = "send an advertisement"
    RESIGN = "send one of priority 0"
    ANNOUNCE = "send gratuitous ARP"
    WAIT = "wait for the next advertisement"
    WAIT_A_BIT = "wait for the skew time only"


@dataclass(frozen=True)
class Transition:
    """The target state of an event, and the actions to perform in order."""

    target: State
    actions: tuple[Action, ...] = ()


_RESIGN_ACTIONS = (Action.RESIGN, Action.LEAVE)

TRANSITIONS: dict[State, dict[Event, Transition]] = {
    State.INIT: {
        Event.STARTED: Transition(State.BACKUP, (Action.WAIT,)),
    },
    State.BACKUP: {
        Event.SILENCE: Transition(State.MASTER, (Action.TAKE, Action.ADVERTISE, Action.ANNOUNCE)),
        Event.BETTER: Transition(State.BACKUP, (Action.WAIT,)),
        # Leave the timer running, so that this router takes over when it expires (preemption).
        Event.WORSE: Transition(State.BACKUP),
        Event.RESIGNED: Transition(State.BACKUP, (Action.WAIT_A_BIT,)),
        Event.FAILED: Transition(State.FAULT),
        Event.STOPPED: Transition(State.INIT),
    },
    State.MASTER: {
        Event.DUE: Transition(State.MASTER, (Action.ADVERTISE,)),
        Event.BETTER: Transition(State.BACKUP, (Action.LEAVE, Action.WAIT)),
        Event.WORSE: Transition(State.MASTER, (Action.ADVERTISE, Action.ANNOUNCE)),
        Event.RESIGNED: Transition(State.MASTER, (Action.ADVERTISE,)),
        Event.FAILED: Transition(State.FAULT, _RESIGN_ACTIONS),
        Event.STOPPED: Transition(State.INIT, _RESIGN_ACTIONS),
    },
    State.FAULT: {
        Event.RECOVERED: Transition(State.BACKUP, (Action.WAIT,)),
        Event.STOPPED: Transition(State.INIT),
    },
}


def classify_advertisement(
    state: State, own: tuple[int, str], other: tuple[int, str], *, preempts: bool = True
) -> Event:
    """Return the event that an advertisement represents for the receiving router.

    Args:
        state: The receiver's state.
        own: The receiver's priority and address.
        other: The sender's priority and address.
        preempts: Whether a router takes the address from a master of lower priority.
    """
    if other[0] == RESIGN_PRIORITY:
        return Event.RESIGNED
    if state is State.MASTER:
        # With equal priorities, the higher address wins.
        return Event.BETTER if _election_rank(other) > _election_rank(own) else Event.WORSE
    return Event.BETTER if other[0] >= own[0] or not preempts else Event.WORSE


def skew_seconds(priority: int, interval: float) -> float:
    """Return the extra wait before a takeover ("Skew_Time"), shorter for higher priorities."""
    return (_PRIORITY_LEVELS - priority) * interval / _PRIORITY_LEVELS


def master_down_seconds(priority: int, interval: float) -> float:
    """Return the silence after which a backup takes the address ("Master_Down_Interval")."""
    return 3 * interval + skew_seconds(priority, interval)


def _election_rank(router: tuple[int, str]) -> tuple[int, int]:
    """Return the sort key of a (priority, IP address) pair; the higher one wins."""
    return router[0], int(IPv4Address(router[1]))
