"""What can be done to a lab, as plain data that turns into JSON and into code.

An `Action` is one thing that is done at one moment: a fault, or what a reader does with a client,
with a Sentinel or with a pool of shards. Which of them a lab can do, its kind says (`kinds.py`).
Schedules (`redislab/chaos/`) and scenarios (`scenario.py`) are lists of them.

```json
{"at": 4.2, "do": "kill", "a": "redis-1"}
{"at": 9.0, "do": "cut", "a": "redis-2", "b": "sentinel-1", "direction": "a->b"}
```
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field, replace
from numbers import Integral, Real
from typing import TYPE_CHECKING, Any, Literal

from redislab.labs.scenarios.spoken import code_lines
from redislab.worlds.base import BOTH, CLIENT

if TYPE_CHECKING:
    from redislab.labs.scenarios.recorded import RecordedLab

Do = Literal[
    "kill",
    "power_off",
    "restart",
    "pause",
    "resume",
    "cut",
    "delay",
    "heal",
    "drift",
    "jump",
    "drop",
    "partition",
    "failover",
    "write",
    "stop",
    "find_lost",
    "host",
    "look",
    "ask",
    "load",
    "stop_load",
    "add_shard",
    "remove_shard",
    "reload",
    "reshard",
    "add_master",
    "add_replica",
    "remove",
    "say",
    "cli",
    "write_for",
    "promote",
    "follow",
]

FAULTS: tuple[Do, ...] = (
    "kill",
    "power_off",
    "restart",
    "pause",
    "resume",
    "cut",
    "delay",
    "heal",
    "drift",
    "jump",
    "drop",
)
# The lab's own questions to its nodes: they are messages too, and take some time.
LOOKS: tuple[Do, ...] = ("look", "ask")

# What only the simulation can do.
OF_SIM_ONLY = frozenset({"power_off", "drift", "jump"})
# The first node of every lab: whom a client on a new host may ask.
_FIRST = "redis-1"

Sides = tuple[tuple[str, ...], ...]


@dataclass(frozen=True, slots=True)
class Action:
    """One thing that is done to a lab.

    Attributes:
        at: when, in seconds: of the lab's clock, or since a schedule began.
        do: what; "kill" and the like are methods of a lab. "write" starts a client that writes,
            "stop" stops it and "find_lost" asks which of its writes are gone; "say" is what a
            cell's own client sends (`spoken.py`), and "host" is a client on a host of its own;
            "look" is a snapshot of the lab, and "ask" one of its Sentinels or proxies alone.
        a: to which node, or the first host of a link; a "heal" without hosts heals all; the host of
            a client that writes; the name of a client.
        b: the second host of a link.
        direction: of a cut.
        seconds: of a delay one way; by how many a clock jumps.
        jitter: of a delay.
        rate: at which a clock runs from now on; writes a second.
        kept: when the power fails, the share of what was not synced that is there all the same;
            None leaves it to chance.
        wipe: a node is started again without its files.
        options: of a client that writes; else further arguments, by name.
        sides: of a partition.
        between: the hosts that are on no side of it.
        times: how many looks there are, one after the other.
        every: seconds from the end of a look to the next one.
        refused: what the answer was, if a node refused it or broke it off.
    """

    at: float
    do: Do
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

    def apply(self, lab: RecordedLab) -> None:
        """Do it, unless it makes no sense any more: a node that is down cannot be paused.

        Raises:
            redis.RedisError: a Sentinel refuses, or the master does not answer.
        """
        its: Any = lab  # with the methods of its kind
        match self.do:
            case "heal":
                lab.heal(self.a or None, self.b or None)
            case "cut":
                lab.cut(self.a, self.b, self.direction)
            case "delay":
                lab.delay(self.a, self.b, self.seconds, self.jitter)
            case "drift":
                lab.drift(self.a, self.rate)
            case "jump":
                lab.jump(self.a, self.seconds)
            case "drop":
                lab.drop(self.a, self.b)
            case "partition":
                lab.partition(*self.sides, between=self.between)
            case "write":
                its.writer(rate=self.rate, at=self.a or CLIENT, **self.options)
            case "stop":
                its.writer_of(self.a).stop()
            case "find_lost":
                its.writer_of(self.a).missing()
            case "host":
                lab.client(_FIRST, at=self.a)
            case "look":
                (lab.glance if self.options.get("brief") else lab.snapshot)()
            case "say":
                lab.say_again(self.a, self.b or CLIENT, self.options)
            case "cli":
                lab.cli(self.options["command"], self.a, password=self.options.get("password"))
            case "follow":
                its.follow(self.a, self.b)
            case "restart":
                lab.restart(self.a, wipe=self.wipe)
            case "power_off":
                # Also after its process has ended, whose last writes may not be on the disk yet.
                lab.power_off(self.a, kept=self.kept)
            case "kill" | "pause" | "resume":
                if lab.place.state(self.a) in {"running", "paused"}:
                    getattr(lab, self.do)(self.a)
            case _:
                getattr(its, self.do)(*([self.a] if self.a else []), **self.options)

    def renamed(self, names: Mapping[str, str]) -> Action:
        """The same with other names for some hosts."""
        if not names:
            return self

        def anew(*hosts: str) -> tuple[str, ...]:
            return tuple(names.get(host, host) for host in hosts)

        a, b = anew(self.a, self.b)
        sides = tuple(anew(*side) for side in self.sides)
        return replace(self, a=a, b=b, sides=sides, between=anew(*self.between))

    def code(self) -> str:
        """The line of Python that does it; empty for a look. What was refused is a remark."""
        line = self._line()
        return f"# {line}  was refused: {self.refused}" if self.refused else line

    def _line(self) -> str:
        match self.do:
            case "look" | "ask":
                return ""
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
                return f"lab.client({_FIRST!r}, at={self.a!r})"
            case "say":
                return code_lines(self.a, self.options)
            case "cli":
                return f"print(lab.cli({self.options['command']!r}, {self.a!r}))"
        words = [repr(each) for each in (self.a, self.b) if each]
        if self.do == "cut" and self.direction != BOTH:
            words.append(repr(self.direction))
        if self.do == "delay":
            words += [repr(self.seconds), *([repr(self.jitter)] if self.jitter else [])]
        words += ["wipe=True"] if self.wipe else []
        words += [f"kept={self.kept!r}"] if self.kept is not None else []
        words += [f"{name}={value!r}" for name, value in self.options.items()]
        return f"lab.{self.do}({', '.join(words)})"

    def to_dict(self) -> dict[str, Any]:
        """As plain data, without what is as it would be anyhow."""
        default = Action(0.0, self.do)
        told = asdict(self).items()
        return {k: v for k, v in told if k in {"at", "do"} or v != getattr(default, k)}


def program(actions: Iterable[Action], begin: float, end: float) -> list[str]:
    """The lines of a program that does things to `lab`, each at its time, and then waits.

    Args:
        actions: in order of time; looks are left out.
        begin: when it begins, in seconds of the same clock.
        end: when it is over.
    """
    lines = []
    before = begin
    for action in actions:
        line = action.code()
        if not line:
            continue
        lines += _wait(action.at - before)
        before = max(before, action.at)
        lines.append(line)
    return [*lines, *_wait(end - before)]


def clocked(actions: Iterable[Action], end: float) -> list[str]:
    """The same by the lab's own clock, which begins when the lab does."""
    lines = []
    now = "lab.run_until(0.0)"
    for moment, line in [*((each.at, each.code()) for each in actions), (end, "")]:
        wait = f"lab.run_until({round(moment, 6)!r})"
        if line or moment == end:
            lines += [] if wait == now else [wait]
            lines += [line] if line else []
            now = wait
    return lines


def _wait(seconds: float) -> list[str]:
    """The line that waits; none for less than a millisecond, which is what a look may take."""
    text = f"{seconds:.3f}".rstrip("0").rstrip(".")
    return [] if seconds <= 0 or text == "0" else [f"lab.run_for({text})"]


def builtin(number: object) -> int | float:
    """A number of numpy's, say, as JSON knows them; raises TypeError for what is none."""
    if isinstance(number, Integral):
        return int(number)
    if isinstance(number, Real):
        return float(number)
    raise TypeError(f"a scenario has no words for {number!r}")


def actions_json(head: Mapping[str, Any], actions: Iterable[Action]) -> str:
    """An object as JSON, one action a line."""
    lines = ",\n  ".join(json.dumps(each.to_dict(), default=builtin) for each in actions)
    return f'{json.dumps(head, default=builtin)[:-1]},\n "actions": [\n  {lines}]}}\n'
