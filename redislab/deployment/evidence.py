"""Find out whether each of a test's faults reached the application, and what else to report.

Nobody can know what a test intends. So evidence is only missing if no client can have met a fault.
If clients were there and merely didn't meet it, as when they only read while memory is full, the
test's author gets the counts.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING

from redislab.deployment.newer_servers import server_advice
from redislab.labs.core.faults.table import FAULT_TYPES, LOST_REPLY_EVENT
from redislab.labs.internals import Internals

if TYPE_CHECKING:
    from redislab.labs.core.faults.ledger import Injection
    from redislab.labs.lab import Lab

# A dead node refuses connections, which nobody can count.
_KILLS = frozenset({"kill", "faults.crash", "faults.failover", "faults.restart_node"})
_PARTITIONS = frozenset({"faults.partition", "faults.partition_sentinels"})
_NOT_MET = "not met"
_NO_HANGING = (
    "{method}() couldn't make new connections hang, because {cause}. They open and get no reply, so"
    " a client's read timeout fires instead of its connect timeout."
)


class Evidence:
    """Watches a lab from now on."""

    def __init__(self, lab: Lab) -> None:
        self._lab, self._injector = lab, Internals(lab).injector
        lab.backend.relay_all_clients()
        self._traffic, self._first = lab.faults.traffic, len(lab.faults.history)
        self._events = len(lab.journal.events)
        self._later_commands = lab.backend.later_commands
        self._later_commands.clear()

    @property
    def has_traffic(self) -> bool:
        """Whether any client has used the lab."""
        return self._lab.closed or self._lab.faults.traffic != self._traffic

    @property
    def faults(self) -> tuple[Injection, ...]:
        """The faults so far."""
        return self._lab.faults.history[self._first :]

    def unnoticed_faults(self, *, uses_nodes: bool = False) -> str:
        """Return a sentence for each fault that no client can have met; otherwise "".

        Args:
            uses_nodes: Whether clients may connect to the nodes' own addresses.
        """
        self._injector.settle()
        if self._lab.closed or all(map(self._is_settled, self.faults)):
            return ""
        if not self.has_traffic:
            names = ", ".join(dict.fromkeys(FAULT_TYPES[each.name].method for each in self.faults))
            return f"No client used the lab at all, so {names} never reached the application."
        problems = (self._problem(each, uses_nodes=uses_nodes) for each in self.faults)
        return " ".join(dict.fromkeys(filter(None, problems)))

    def unmet_faults(self) -> list[str]:
        """Return the line of each fault that is "not met", unless the test has checked it."""
        unchecked = (each for each in self._counted() if not each.is_checked)
        return self._lines(each for each in unchecked if self._verdict(each) == _NOT_MET)

    def counts(self) -> list[str]:
        """Return a line for each fault, with what it did to the clients."""
        return self._lines(self._counted())

    def all_counts(self) -> list[str]:
        """Return the same for programs: every count, as in "freeze node=redis-1 met=1 ..."."""
        lines = []
        for each in self._counted():
            fields = {"node": each.node, "met": int(self._injector.was_met(each))}
            fields |= self._injector.counts(each).as_numbers()
            pairs = (f"{name}={value}" for name, value in fields.items())
            lines.append(" ".join([FAULT_TYPES[each.name].method, *pairs]))
        return lines

    def lost_replies(self) -> list[str]:
        """Return a sentence for each reply that `lose_reply` has lost."""
        events = self._lab.journal.events[self._events :]
        return [f"Lost the reply to: {x.detail}" for x in events if x.kind == LOST_REPLY_EVENT]

    def limitations(self) -> list[str]:
        """Return a sentence for each kind of partition in which new connections didn't hang."""
        methods = dict.fromkeys(
            FAULT_TYPES[each.name].method
            for each in self.faults
            if each.name in _PARTITIONS and each.scope is not None and each.scope.is_at_clients
        )
        if not methods or self._lab.world == "sim":
            return []
        from redislab.worlds.real import syn_filter  # a browser has no real world

        if not syn_filter.can_drop_handshakes():
            cause = "that needs Linux with CONFIG_TCP_MD5SIG"
        elif self._injector.endpoint is None:
            cause = "the test doesn't use the fixture redis_url"
        else:
            return []
        return [_NO_HANGING.format(method=each, cause=cause) for each in methods]

    def later_commands(self, program: str, option: str) -> list[str]:
        """Return what to do about the commands that Redis 7.0 lacks.

        Args:
            program: How the tests are run, such as "pytest".
            option: Its option that selects the server program.
        """
        return server_advice(self._later_commands, program, option)

    def _is_settled(self, fault: Injection) -> bool:
        """Return whether a client has met a fault, or the test has judged that for itself."""
        return fault.is_checked or (fault.scope is not None and self._injector.was_met(fault))

    def _counted(self) -> list[Injection]:
        self._injector.settle()
        return [each for each in self.faults if each.scope is not None]

    def _lines(self, faults: Iterable[Injection]) -> list[str]:
        lines = []
        for each in faults:
            call = f"{FAULT_TYPES[each.name].method}({each.node})"
            lines.append(f"{call}: {self._verdict(each)}, {self._injector.counts(each)}")
        return lines

    def _verdict(self, fault: Injection) -> str:
        """Judge a fault. A client that loses a connection may fail without ever coming back."""
        if self._injector.was_met(fault):
            return "met"
        return "broke a connection" if self._injector.counts(fault).broken_connections else _NOT_MET

    def _problem(self, fault: Injection, *, uses_nodes: bool) -> str:
        row = FAULT_TYPES[fault.name]
        if (uses_nodes and fault.name in _KILLS) or self._is_settled(fault):
            return ""
        if row.needs_url:
            return (
                "No reply was lost, because the write that lose_reply waits for never came."
                " It has to come through the URL, which Sentinel clients don't use."
            )
        if fault.has_left_no_trace:
            when = "during"
        elif self._lab.faults.traffic == fault.traffic:
            when = "after"
        else:
            return ""
        return f"No client used the lab {when} {row.method}, so that never reached the application."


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
