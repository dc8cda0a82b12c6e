"""The state machine that temporarily ejects a failing server from a proxy's pool.

With `auto_eject_hosts`, every closed server connection counts as a failure, whatever the cause:
connection refused, a request exceeding `timeout`, a close by the server, or an invalid reply. After
`server_failure_limit` failures the server is ejected and its keys go to the other servers. A reply
resets the count, and so does the ejection. After `server_retry_timeout` the server gets its keys
back; if it is still down, it takes the same number of failures to eject it again. Follows
`server_failure`, `server_ok` and `server_pool_update` in `src/nc_server.c` of twemproxy 0.5.0.

The rules are a table so that they are in one place and the book can draw its diagram from them.
"""

from dataclasses import dataclass
from enum import StrEnum
from typing import Final


class State(StrEnum):
    """Whether a server is live or ejected from its pool."""

    LIVE = "live"
    EJECTED = "ejected"


class Event(StrEnum):
    """An event that affects a server's health."""

    REPLY = "a reply came"
    FAILURE = "a connection ended"
    LAST_FAILURE = "a connection ended, and that makes server_failure_limit"
    TIME_UP = "server_retry_timeout is over"


class Action(StrEnum):
    """A side effect of a transition, such as counting a failure or ejecting the server."""

    RESET = "set the count of failures to 0"
    COUNT = "count one more failure"
    EJECT = "give its keys to the others, and begin server_retry_timeout"
    RETURN = "give it its keys back"


@dataclass(frozen=True, slots=True)
class Rule:
    """A transition of the state machine.

    Attributes:
        state, event: The current state and the event that triggers the transition.
        actions: The actions to take, in order.
        leads_to: The next state.
    """

    state: State
    event: Event
    actions: tuple[Action, ...]
    leads_to: State


TRANSITIONS: Final = (
    Rule(State.LIVE, Event.REPLY, (Action.RESET,), State.LIVE),
    Rule(State.LIVE, Event.FAILURE, (Action.COUNT,), State.LIVE),
    Rule(State.LIVE, Event.LAST_FAILURE, (Action.RESET, Action.EJECT), State.EJECTED),
    # Requests sent before the ejection may still get a reply or fail.
    Rule(State.EJECTED, Event.REPLY, (Action.RESET,), State.EJECTED),
    Rule(State.EJECTED, Event.FAILURE, (Action.COUNT,), State.EJECTED),
    Rule(State.EJECTED, Event.LAST_FAILURE, (Action.RESET, Action.EJECT), State.EJECTED),
    Rule(State.EJECTED, Event.TIME_UP, (Action.RETURN,), State.LIVE),
)
_RULE_BY_STATE_AND_EVENT: Final = {(rule.state, rule.event): rule for rule in TRANSITIONS}


class Health:
    """One server's ejection state and failure count.

    Args:
        limit: The number of consecutive failures that ejects the server; 0 disables ejection.

    Attributes:
        state: Whether the server is live or ejected.
        failures: The number of failures since the last reply or ejection.
    """

    __slots__ = ("failures", "limit", "state")

    def __init__(self, limit: int) -> None:
        self.limit = limit
        self.state = State.LIVE
        self.failures = 0

    def handle_event(self, event: Event) -> tuple[Action, ...]:
        """Apply the transition for an event.

        Args:
            event: REPLY, FAILURE (promoted to LAST_FAILURE at the limit) or TIME_UP.

        Returns:
            The transition's actions. The caller must carry out EJECT and RETURN.
        """
        if event is Event.FAILURE and self.failures + 1 >= self.limit:
            event = Event.LAST_FAILURE
        rule = _RULE_BY_STATE_AND_EVENT[self.state, event]
        for action in rule.actions:
            if action is Action.RESET:
                self.failures = 0
            elif action is Action.COUNT:
                self.failures += 1
        self.state = rule.leads_to
        return rule.actions
