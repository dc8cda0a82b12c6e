"""Actions on a lab, as plain data that can be serialized to JSON or Python code.

An `Action` is one operation at one point in time: a fault, or an operation on a client, a Sentinel
or a shard pool. `kinds.py` lists the actions that each type of lab supports. Chaos schedules
(`redislab/chaos/`) and scenarios (`scenario.py`) are lists of actions.

```json
{"at": 4.2, "do": "kill", "a": "redis-1"}
{"at": 9.0, "do": "cut", "a": "redis-2", "b": "sentinel-1", "direction": "a->b"}
{"at": 9.5, "do": "faults.partition", "a": "redis-3", "options": {"side": "master"}}
```
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from numbers import Integral, Real
from operator import attrgetter
from typing import TYPE_CHECKING, Any, cast

from redislab.labs.core.faults.table import FAULT_TYPES, FaultType
from redislab.labs.prompt.sessions import CliSessions, is_session_command
from redislab.labs.scenarios.client_traffic import traffic_code
from redislab.worlds.base import BOTH, CLIENT

if TYPE_CHECKING:
    from redislab.labs.lab import Lab

ActionName = str
"""A name in the table of faults, one of a lab's `extra_actions`, "host", "look", "ask" or "cli"."""

# The lab's own methods that inject or undo a fault on one host or link.
FAULTS = tuple(
    name for name, row in FAULT_TYPES.items() if not row.is_composite and row.target != "lab"
)
# The lab's own queries to its nodes. They send messages and take time, so they are recorded too.
POLL_ACTIONS: tuple[ActionName, ...] = ("look", "ask")

# Actions that only the simulation supports.
SIM_ONLY_ACTIONS = frozenset(name for name, row in FAULT_TYPES.items() if row.needs_sim)
_ALIVE = frozenset({"running", "paused"})
# The node that a "host" action creates a client for, in order to register the new host.
_FIRST_NODE = "redis-1"

# The host names on each side of a network partition.
Sides = tuple[tuple[str, ...], ...]


@dataclass(frozen=True, slots=True)
class Action:
    """One operation on a lab at a point in time.

    Attributes:
        at: The time in seconds: lab time, or the time since a chaos schedule started.
        do: The operation. Most are lab methods, such as "kill". "write" starts a writer, "stop"
            stops it, and "find_lost" checks it for lost writes. "say" is traffic from a cell's own
            client (`client_traffic.py`), and "host" adds a client host. "look" is a `snapshot`
            call, and "ask" a `topology` call.
        a: The node, the first host of a link, a writer's host, or a client's name. A "heal" without
            hosts heals all links.
        b: The second host of a link.
        direction: The direction of a cut.
        seconds: The one-way delay, or the size of a clock jump.
        jitter: The jitter of a delay.
        rate: The speed of a drifting clock, or a writer's writes per second.
        kept: The fraction of unsynced data that survives a power failure. None is random.
        wipe: Whether a restart deletes the node's files.
        options: A writer's client options, or further keyword arguments of the method.
        sides: The sides of a partition.
        between: The hosts that stay connected to all sides of a partition.
        times: The number of consecutive polls that this action stands for.
        every: Seconds from the end of one poll to the start of the next.
        refused: The error, if a node rejected or aborted the operation.
    """

    at: float
    do: ActionName
    a: str = ""
    b: str = ""
    direction: str = BOTH
    seconds: float = 0.0
    jitter: float = 0.0
    rate: float = 1.0
    kept: float | None = None
    wipe: bool = False
    options: Mapping[str, Any] = field(default_factory=dict, hash=False)
    sides: Sides = ()
    between: tuple[str, ...] = ()
    times: int = 1
    every: float = 0.0
    refused: str = ""

    @classmethod
    def of_fault(
        cls, at: float, name: str, hosts: Sequence[str], arguments: Mapping[str, Any]
    ) -> Action:
        """Return the action for a call of a method in the table of faults."""
        fields = FAULT_TYPES[name].fields
        stored = {fields[key]: value for key, value in arguments.items() if key in fields}
        options = {key: value for key, value in arguments.items() if key not in fields}
        a, b, *_ = *hosts, "", ""
        return cls(at, name, a, b, **stored, options=options)

    def apply(self, lab: Lab) -> None:
        """Perform the action on a lab. Killing, pausing or resuming a dead node does nothing.

        Raises:
            redis.RedisError: A Sentinel returns an error, or the master does not respond.
            ValueError: The lab is attached to existing servers.
        """
        if lab._is_attached:
            raise ValueError("scenarios are not available for attached servers")
        any_lab = cast("Any", lab)  # which methods it has depends on its kind
        match self.do:
            case "kill" | "pause" | "resume" if lab.backend.state(self.a) not in _ALIVE:
                pass  # but a dead process can lose power, with its last writes not yet on disk
            case name if name in FAULT_TYPES:
                positional, named = self._fault_call(FAULT_TYPES[name])
                attrgetter(name)(lab)(*positional, **named)
            case "write":
                any_lab.writer(rate=self.rate, at=self.a or CLIENT, **self.options)
            case "stop":
                any_lab.writer_of(self.a).stop()
            case "find_lost":
                any_lab.writer_of(self.a).missing()
            case "host":
                lab.client(_FIRST_NODE, at=self.a)
            case "look":
                (lab._brief_snapshot if self.options.get("brief") else lab.snapshot)()
            case "ask":
                any_lab.topology(*([self.a] if self.a else []), **self.options)
            case "say":
                lab._recorder.replay_bytes(self.a, self.b or CLIENT, self.options)
            case "cli" if is_session_command(self):
                CliSessions.of(lab).send(self.a, self.options["command"])
            case "cli":
                lab.cli(self.options["command"], self.a, password=self.options.get("password"))
            case "follow":
                any_lab.follow(self.a, self.b)
            case _:
                getattr(any_lab, self.do)(*([self.a] if self.a else []), **self.options)

    def _fault_call(self, row: FaultType) -> tuple[list[Any], dict[str, Any]]:
        """Return the positional and the keyword arguments of a fault's method."""
        hosts = [self.a, self.b][: {"lab": 0, "link": 2}.get(row.target, 1)] if self.a else []
        if row.is_composite:
            return [], ({"node": self.a} if hosts else {}) | dict(self.options)
        named = {argument: getattr(self, name) for argument, name in row.fields.items()}
        return [*named.pop("sides", ()), *hosts], named

    def renamed(self, names: Mapping[str, str]) -> Action:
        """Return a copy with host names replaced according to a mapping."""
        if not names:
            return self

        def rename(*hosts: str) -> tuple[str, ...]:
            return tuple(names.get(host, host) for host in hosts)

        a, b = rename(self.a, self.b)
        sides = tuple(rename(*side) for side in self.sides)
        return replace(self, a=a, b=b, sides=sides, between=rename(*self.between))

    def code(self) -> str:
        """Return the action as Python code: empty for a poll, and a comment if it was rejected."""
        line = self._code_line()
        return f"# {line}  was refused: {self.refused}" if self.refused else line

    def _code_line(self) -> str:
        match self.do:
            case "look" | "ask" | "faults.masters":
                return ""
            case name if name in FAULT_TYPES and FAULT_TYPES[name].is_composite:
                named = self._fault_call(FAULT_TYPES[name])[1]
                return f"lab.{name}({', '.join(f'{key}={x!r}' for key, x in named.items())})"
            case "drift" | "jump":
                value = self.rate if self.do == "drift" else self.seconds
                return f"lab.{self.do}({self.a!r}, {value!r})"
            case "partition":
                words = [repr(list(side)) for side in self.sides]
                words += [f"between={list(self.between)!r}"] if self.between else []
                return f"lab.partition({', '.join(words)})"
            case "write":
                words = [f"rate={self.rate!r}", *([f"at={self.a!r}"] if self.a else [])]
                words += [f"{name}={value!r}" for name, value in self.options.items()]
                return f"lab.writer({', '.join(words)})"
            case "stop":
                return f"lab.writer_of({self.a!r}).stop()"
            case "find_lost":
                return f"print(lab.writer_of({self.a!r}).lost())"
            case "host":
                return f"lab.client({_FIRST_NODE!r}, at={self.a!r})"
            case "say":
                return traffic_code(self.a, self.options)
            case "cli" if is_session_command(self):  # `Scenario.code` defines `prompt`
                return f"prompt.send({self.a!r}, {self.options['command']!r})"
            case "cli":
                return f"print(lab.cli({self.options['command']!r}, {self.a!r}))"
        words = [repr(each) for each in (self.a, self.b) if each]
        if self.do == "cut" and self.direction != BOTH:
            words.append(repr(self.direction))
        if self.do == "delay":
            words += [repr(self.seconds), *([repr(self.jitter)] if self.jitter else [])]
        words += ["wipe=True"] if self.wipe else []
        words += [f"unsynced_fraction={self.kept!r}"] if self.kept is not None else []
        words += [f"{name}={value!r}" for name, value in self.options.items()]
        return f"lab.{self.do}({', '.join(words)})"

    def to_dict(self) -> dict[str, Any]:
        """Return the action as a dict, omitting the fields that have their default values."""
        default = Action(0.0, self.do)
        items = asdict(self).items()
        return {k: v for k, v in items if k in {"at", "do"} or v != getattr(default, k)}


def code_with_delays(actions: Iterable[Action], begin: float, end: float) -> list[str]:
    """Return Python lines that perform actions on `lab`, with `run_for` calls between them.

    Args:
        actions: The actions in time order. Polls are skipped.
        begin: The start time, in seconds on the actions' clock.
        end: The time to run until after the last action.
    """
    lines = []
    before = begin
    for action in actions:
        line = action.code()
        if not line:
            continue
        lines += _run_for_line(action.at - before)
        before = max(before, action.at)
        lines.append(line)
    return [*lines, *_run_for_line(end - before)]


def code_with_timestamps(actions: Iterable[Action], end: float) -> list[str]:
    """Like `code_with_delays`, but with `run_until` calls at absolute lab times."""
    lines = []
    now = "lab.run_until(0.0)"
    for moment, line in [*((each.at, each.code()) for each in actions), (end, "")]:
        wait = f"lab.run_until({round(moment, 6)!r})"
        if line or moment == end:
            lines += [] if wait == now else [wait]
            lines += [line] if line else []
            now = wait
    return lines


def _run_for_line(seconds: float) -> list[str]:
    """Return the `run_for` line for a gap, or no line if it rounds to zero milliseconds."""
    text = f"{seconds:.3f}".rstrip("0").rstrip(".")
    return [] if seconds <= 0 or text == "0" else [f"lab.run_for({text})"]


def builtin_number(number: object) -> int | float:
    """Convert a number, such as a numpy scalar, to int or float; raise TypeError otherwise."""
    if isinstance(number, Integral):
        return int(number)
    if isinstance(number, Real):
        return float(number)
    raise TypeError(f"a scenario cannot serialize {number!r}")


def actions_json(head: Mapping[str, Any], actions: Iterable[Action]) -> str:
    """Serialize header fields and actions as a JSON object, with one action per line."""
    lines = ",\n  ".join(json.dumps(each.to_dict(), default=builtin_number) for each in actions)
    return f'{json.dumps(head, default=builtin_number)[:-1]},\n "actions": [\n  {lines}]}}\n'
