"""Find out whether each of a test's faults reached the application, and what else to report.

A fault needs a client that has met it, unless the test has read its counts and so judges it itself.
"""

from __future__ import annotations

import os
from collections.abc import Collection
from typing import TYPE_CHECKING

from redislab.deployment.newer_servers import server_advice
from redislab.labs.core.faults.counts import FaultCounts, Scope
from redislab.labs.core.faults.table import FAULT_TYPES, LOST_REPLY_EVENT
from redislab.labs.internals import Internals

if TYPE_CHECKING:
    from redislab.labs.core.faults.ledger import Injection
    from redislab.labs.lab import Lab

_PARTITIONS = frozenset({"faults.partition", "faults.partition_sentinels"})

_UNUSED = "no client used the lab at all."
_UNUSED_SINCE = "no client used the lab after it began. Call the application then, and wait for it."
_NO_REQUEST = (
    "no request came before the {method}, so clients only saw the result. Let the"
    " application send a request first, or send one during the fault."
)
_NO_RETURN = (
    "no client connected to {node} or to a replica after it began. Let the application use that"
    " server again."
)
_NO_REPLICATION = (
    "no write changed any data, so the replicas missed nothing. Let the application write during"
    " the fault, and check that it names the right key."
)
_NO_KEYS = "the cache was empty already. Let the application fill it first."
_NO_WRITE = (
    "no write was refused, and reads still work. Let the application write during the fault."
)
_NO_COMMAND = (
    "no command for data went to {node} during the fault. Call the application then, and wait"
    " for it."
)
_CAUSES = {
    "lose_reply": (
        "the write that it waits for never came. It has to come through the URL, which Sentinel"
        " clients don't use."
    ),
    "reshard": "no client asked for a key that had moved. Pass it a key that the application uses.",
    "partition_sentinels": (
        "no client asked a Sentinel while it lasted. A client only asks when it connects, so let"
        " it connect then."
    ),
}
_NO_HANGING = (
    "{method}() couldn't make new connections hang, because {cause}. They open and get no reply, so"
    " a client's read timeout fires instead of its connect timeout."
)


class Evidence:
    """Watches a lab from now on."""

    def __init__(self, lab: Lab) -> None:
        self._lab, self._injector = lab, Internals(lab).injector
        lab.backend.relay_all_clients()
        self._injector.settle()  # what an earlier test has sent is not this one's
        self._traffic, self._first = lab.faults.traffic, len(lab.faults.history)
        self._injector.watched_from = self._traffic
        self._events = len(lab.journal.events)
        self._later_commands = lab.backend.later_commands
        self._later_commands.clear()

    @property
    def faults(self) -> tuple[Injection, ...]:
        """The faults so far."""
        return self._lab.faults.history[self._first :]

    @property
    def is_empty(self) -> bool:
        """Whether there has been neither a fault nor a client."""
        return not (self.faults or self._is_used_since(self._traffic))

    def unmet_faults(self, why_unused: str) -> list[str]:
        """Return the cause and the way out for each fault that no client met and no test judged.

        Args:
            why_unused: What to add if the application may not use the lab.
        """
        self._injector.settle()
        unmet = [each for each in self.faults if not (each.is_checked or self._was_met(each))]
        lines = [f"No client met {_call(each)}: {self._cause(each)}" for each in unmet]
        if why_unused and not all(self._is_used_since(each.traffic) for each in unmet):
            lines.append(why_unused)
        return list(dict.fromkeys(lines))

    def counts(self) -> list[str]:
        """Return a line for each fault, with what it did to the clients."""
        return [
            f"{_call(x)}: {'met' if self._was_met(x) else 'not met'}, {self._injector.counts(x)}"
            for x in self._counted()
        ]

    def hand_over_counts(self) -> list[str]:
        """Return every count, as in "freeze node=redis-1 met=1 ...", for a test to judge."""
        lines = []
        for each in self._counted():
            each.is_checked = True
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

    def _counted(self) -> list[Injection]:
        self._injector.settle()
        return [each for each in self.faults if each.scope is not None]

    def _is_used_since(self, traffic: int) -> bool:
        return self._lab.closed or self._lab.faults.traffic != traffic

    def _was_met(self, fault: Injection) -> bool:
        if fault.scope is None:  # the lab's own methods, such as `kill`, have no counts
            return self._is_used_since(fault.traffic)
        return self._injector.was_met(fault)

    def _cause(self, fault: Injection) -> str:
        if not self._is_used_since(self._traffic):
            return _UNUSED
        if not self._is_used_since(fault.traffic):
            return _UNUSED_SINCE
        if fault.is_void:
            return _NO_KEYS
        return _cause_despite_traffic(fault, self._injector.counts(fault)).format(
            method=FAULT_TYPES[fault.name].method,
            node=fault.node if fault.node in (fault.scope or Scope(())).nodes else "the servers",
        )


def _cause_despite_traffic(fault: Injection, counts: FaultCounts) -> str:
    row = FAULT_TYPES[fault.name]
    if row.method in _CAUSES:
        return _CAUSES[row.method]
    if fault.scope is not None and fault.scope.is_at_replication:
        return _NO_REPLICATION
    is_met_later = "broken_connections" in row.evidence and not fault.lasts
    if is_met_later and not fault.was_in_use:
        return _NO_REQUEST
    if "refused" in row.evidence and counts.commands:
        return _NO_WRITE
    return _NO_RETURN if is_met_later else _NO_COMMAND


def _call(fault: Injection) -> str:
    return f"{FAULT_TYPES[fault.name].method}({fault.node})"


def likely_cause(variables: Collection[str], option: str, *, has_tls: bool) -> str:
    """Return why an application that was given the URL in these variables may not have used it."""
    schemes = ("redis://", "rediss://", "valkey://", "valkeys://")
    others = [
        x for x, value in os.environ.items() if value.startswith(schemes) and x not in variables
    ]
    such_as = f", such as {others[0]}" if others else ""
    return (
        f"The application may read another variable than {' or '.join(variables)}{such_as}, and"
        f" use its usual server. Name that variable with {option}."
        + (" It may also distrust the lab's CA." if has_tls else "")
    )
