"""The command table of a node: the handler, spec and statistics of each command.

Handlers register themselves (`redislab.engine.table`) and specs are defined in
`redislab.server.facts`. Each node builds its own table from the two, because statistics are per
node.
"""

from __future__ import annotations

import sys
from bisect import bisect_right
from collections.abc import Callable, Mapping
from importlib import import_module
from typing import TYPE_CHECKING, Any

from redislab.engine import load_commands as load_data_commands
from redislab.engine.table import HANDLERS, Handler
from redislab.server.facts import COMMANDS, Catalog

if TYPE_CHECKING:
    from redislab.server.facts import CommandFact

# Latency histogram bucket bounds in nanoseconds: 16 buckets per power of two.
STEPS = tuple(int(2 ** (step / 16)) for step in range(31 * 16))
_BOUNDS = tuple(nanoseconds / 1e9 for nanoseconds in STEPS)


class Entry:
    """An entry in a node's command table.

    Attributes:
        min_arity, max_arity: The allowed number of arguments, including the command name.
        times: Call durations in seconds that are not aggregated yet. Sessions only append here,
            which is faster than updating the histogram.
        rejected, failed: The counters that `INFO commandstats` reports.
    """

    __slots__ = (
        "_calls",
        "_seconds",
        "_steps",
        "fact",
        "failed",
        "flags",
        "handler",
        "least",
        "most",
        "name",
        "rejected",
        "subcommands",
        "times",
        "writes",
    )

    def __init__(self, fact: CommandFact, handler: Handler | None) -> None:
        self.fact = fact
        self.name = fact.name.decode()
        # Returns a `Reply`; always bytes for a fast-path command.
        self.handler: Callable[..., Any] = handler or _container
        self.least = abs(fact.arity)
        self.most = fact.arity if fact.arity > 0 else sys.maxsize
        self.flags = frozenset(fact.flags)
        self.writes = "write" in fact.flags
        self.subcommands: dict[bytes, Entry] = {}
        self.times: list[float] = []
        self.reset()

    def reset(self) -> None:
        """Reset the statistics, as CONFIG RESETSTAT does."""
        self.times.clear()
        self._calls = 0
        self._seconds = 0.0
        self._steps: dict[int, int] = {}
        self.rejected = 0
        self.failed = 0

    def fold(self) -> None:
        """Move the pending durations into the totals and the histogram."""
        times = self.times
        if not times:
            return
        times.sort()
        self._calls += len(times)
        self._seconds += sum(times)
        at = 0
        while at < len(times):
            step = bisect_right(_BOUNDS, times[at])
            after = bisect_right(times, _BOUNDS[step] if step < len(_BOUNDS) else float("inf"), at)
            after = max(after, at + 1)
            self._steps[step] = self._steps.get(step, 0) + after - at
            at = after
        times.clear()

    def tell_first_call(self, called: list[Entry]) -> None:
        """Append this command to `called` on its first call; few of the 250 or so are ever used."""
        self.times = _FirstCall(self, called)

    def forget_durations(self) -> None:
        """Clear the latency histogram but keep the totals."""
        self.fold()
        self._steps.clear()

    def count(self, calls: int, seconds: float) -> None:
        """Record consecutive calls that took `seconds` in total, each at the mean duration."""
        if calls == 1:
            self.times.append(seconds)
            return
        if isinstance(self.times, _FirstCall):
            self.times.note()
        self._calls += calls
        self._seconds += seconds
        step = bisect_right(_BOUNDS, seconds / calls)
        self._steps[step] = self._steps.get(step, 0) + calls

    @property
    def calls(self) -> int:
        """The number of calls."""
        return self._calls + len(self.times)

    @property
    def seconds(self) -> float:
        """The total duration of all calls."""
        return self._seconds + sum(self.times)

    def durations(self) -> list[tuple[int, int]]:
        """Return the histogram as ascending (upper bound in nanoseconds, calls) pairs."""
        self.fold()
        last = len(STEPS) - 1
        return [(STEPS[min(step, last)], calls) for step, calls in sorted(self._steps.items())]

    def __repr__(self) -> str:
        return f"<Command {self.name}: {self.calls} calls>"


class _FirstCall(list[float]):
    """A placeholder for `times` that detects a command's first call, then replaces itself."""

    def __init__(self, entry: Entry, called: list[Entry]) -> None:
        super().__init__()
        self._entry = entry
        self._called = called

    def note(self) -> None:
        """Register the command as called and give it a plain list."""
        self._entry.times = []
        self._called.append(self._entry)

    def append(self, seconds: float) -> None:
        """Record the command's first call."""
        self.note()
        self._entry.times.append(seconds)


def _container(c: object, args: list[bytes]) -> bytes:
    """Placeholder handler for a command with only subcommands; dispatch never calls it."""
    message = f"{args[0]!r} has no handler of its own"
    raise AssertionError(message)


# Modules that register commands on import; data commands are listed in redislab.engine.
FAMILIES = (
    "clients.connection",
    "commandinfo",
    "clients.commands",
    "pubsub",
    "transactions",
    "configuration.commands",
    "access.acl",
    "monitor",
    "slowlog",
    "latency",
    "shutdown",
    "persistence.commands",
    "info",
    "administration",
    "debug",
    "scripting.scripts",
    "scripting.functions",
    "replication.commands",
    "migrate",
    "streamhelp",
    "unsupported",
)


def load_commands() -> None:
    """Register the handlers of all commands."""
    load_data_commands()
    for family in FAMILIES:
        import_module(f"redislab.server.{family}")


def build_table(
    renamed: Mapping[bytes, bytes] | None = None,
    handlers: Mapping[bytes, Handler] = HANDLERS,
    catalog: Catalog = COMMANDS,
) -> dict[bytes, Entry]:
    """Build a table of every command that has a handler, keyed by lowercase name.

    Args:
        renamed: New command names (`rename-command`); an empty name disables the command.
        handlers: Handlers by full name.
        catalog: Command specs by full name.
    """
    table: dict[bytes, Entry] = {}
    for name, handler in handlers.items():
        container, bar, subcommand = name.partition(b"|")
        if not bar:
            table.setdefault(name, Entry(catalog[name], handler)).handler = handler
            continue
        if container not in table:
            table[container] = Entry(catalog[container], handlers.get(container))
        table[container].subcommands[subcommand] = Entry(catalog[name], handler)
    moved = {new.lower(): table.pop(old, None) for old, new in (renamed or {}).items()}
    return table | {name: entry for name, entry in moved.items() if name and entry}


def all_entries(commands: dict[bytes, Entry]) -> list[Entry]:
    """Return all commands and subcommands, each container before its subcommands."""
    return [each for entry in commands.values() for each in (entry, *entry.subcommands.values())]


# Groups whose commands only touch data. They never change client or node state, and never block
# unless they are flagged as blocking or listed below.
_DATA_GROUPS = frozenset(
    {
        "string",
        "list",
        "hash",
        "set",
        "sorted-set",
        "bitmap",
        "hyperloglog",
        "geo",
        "stream",
        "generic",
    }
)
_MAY_WAIT = frozenset({"wait", "migrate"})
_SIMPLE = frozenset({"ping", "echo"})


def quick_commands(commands: dict[bytes, Entry]) -> dict[bytes, Entry]:
    """Return the fast-path commands, keyed by both lowercase and uppercase name.

    A session runs these without `dispatch`. Containers are excluded, because their subcommand needs
    a second lookup.
    """
    quick = {
        name: entry
        for name, entry in commands.items()
        if entry.name in _SIMPLE
        or (
            entry.fact.group in _DATA_GROUPS
            and not entry.subcommands
            and entry.flags.isdisjoint({"blocking", "admin", "no_multi"})
            and entry.name not in _MAY_WAIT
        )
    }
    return quick | {name.upper(): entry for name, entry in quick.items()}
