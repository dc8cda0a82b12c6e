"""Find out whether a test's faults reached the application, and what else it should be told."""

from __future__ import annotations

import os
from collections.abc import Collection
from typing import TYPE_CHECKING

from redislab.deployment.newer_servers import server_advice
from redislab.labs.core.faults.table import FAULT_TYPES, LOST_REPLY_EVENT

if TYPE_CHECKING:
    from redislab.labs.lab import Lab

# A dead node refuses connections, which nobody can count.
_KILLS = frozenset({"kill", "faults.crash", "faults.failover"})


class Evidence:
    """Watches a lab from now on."""

    def __init__(self, lab: Lab) -> None:
        self._lab = lab
        self._traffic, self._faults = lab.faults.traffic, len(lab.faults.history)
        self._events = len(lab.journal.events)
        self._later_commands = lab.backend.later_commands
        self._later_commands.clear()

    @property
    def has_traffic(self) -> bool:
        """Whether any client has used the lab."""
        return self._lab.closed or self._lab.faults.traffic != self._traffic

    def unnoticed_faults(self, *, uses_nodes: bool = False) -> str:
        """Return a sentence if there were faults that no client has met; otherwise "".

        Args:
            uses_nodes: Whether clients may connect to the nodes' own addresses.
        """
        if self._lab.closed or not (faults := self._lab.faults.history[self._faults :]):
            return ""
        names = ", ".join(dict.fromkeys(FAULT_TYPES[each.name].method for each in faults))
        may_be_refused = uses_nodes and any(each.name in _KILLS for each in faults)
        if self._lab.faults.traffic != (self._traffic if may_be_refused else faults[0].traffic):
            if all(each.has_left_no_trace for each in faults):
                return (
                    f"No client used the lab during {names}, so that never reached the application."
                )
            if ("faults.lose_reply", ()) in self._lab.faults.active:
                return (
                    "No reply was lost, because the write that lose_reply waits for never came."
                    " It has to come through the URL, which Sentinel clients don't use."
                )
            return ""
        if self.has_traffic:
            return f"No client used the lab after {names}, so that never reached the application."
        return f"No client used the lab at all, so {names} never reached the application."

    def lost_replies(self) -> list[str]:
        """Return a sentence for each reply that `lose_reply` has lost."""
        events = self._lab.journal.events[self._events :]
        return [f"Lost the reply to: {x.detail}" for x in events if x.kind == LOST_REPLY_EVENT]

    def later_commands(self, program: str, option: str) -> list[str]:
        """Return what to do about the commands that Redis 7.0 lacks.

        Args:
            program: How the tests are run, such as "pytest".
            option: Its option that selects the server program.
        """
        return server_advice(self._later_commands, program, option)


def likely_cause(variables: Collection[str], option: str, *, has_tls: bool) -> str:
    """Return why an application that was given the URL in these variables may not have used it."""
    schemes = ("redis://", "rediss://", "valkey://", "valkeys://")
    others = [
        x for x, value in os.environ.items() if value.startswith(schemes) and x not in variables
    ]
    such_as = f", such as {others[0]}" if others else ""
    return (
        f"It may read another variable than {' or '.join(variables)}{such_as}, and use its usual"
        f" server. Name that variable with {option}."
        + (" It may also distrust the lab's CA." if has_tls else "")
    )
