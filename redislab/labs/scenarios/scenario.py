"""A scenario: how a lab is made, its seed, and what is done to it when. It is a run, told shortly.

`lab.scenario()` tells of a lab what was done to it so far. In `sim` that is enough to have the run
again, byte for byte: `play` makes such a lab anew and brings it to any moment of that run, from
where it may go on in another way. Elsewhere it does the same things at the same times, and what
comes of them is up to the machine.

```json
{"version": 1, "lab": "sentinel", "seed": 7, "seconds": 31.5, "setup": {"down_after_ms": 2000},
 "actions": [
  {"at": 12.5, "do": "write", "rate": 20.0},
  {"at": 14.0, "do": "kill", "a": "redis-1"}]}
```

"lab" is one of the kinds in `kinds.py`. A "look" is the lab asking its nodes for what a view shows,
and so is an "ask". They are done again because their messages are part of the run; whoever writes a
scenario by hand leaves them out. Servers that are named after their ports are `redis-6379`,
`redis-6380` and so on in every world, in the order of their start.

What `Lab.after` has done is done again at its time; where the lab was waiting just then, for a look
or for another action, right after that.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import takewhile
from typing import TYPE_CHECKING, Any, Self

import redis

from redislab.labs.base import Lab
from redislab.labs.limits import check_sentinels
from redislab.labs.scenarios.actions import LOOKS, Action, actions_json, clocked
from redislab.labs.scenarios.kinds import (
    CLUSTER,
    KINDS,
    OBJECTS,
    REPLICATION,
    SENTINEL,
    SINGLE,
    code_of,
    plain,
    unfold,
)
from redislab.labs.scenarios.options import check_options
from redislab.labs.scenarios.reading import (
    check_jumps,
    check_size,
    duration,
    read_actions,
    read_json,
    require,
)
from redislab.labs.scenarios.spoken import plain_words
from redislab.worlds import progress
from redislab.worlds.base import CLIENT

if TYPE_CHECKING:
    from redislab.labs.scenarios.recorded import RecordedLab

_MICROSECOND = 1e-6
# Version 2 has what clients of a cell say, and labs without Sentinels. A run without these is still
# written as version 1, which older releases read.
VERSIONS = (1, 2)
_OF_VERSION_2 = frozenset({"say", "cli", "write_for", "promote", "follow"})
_LABS_OF_VERSION_2 = frozenset({SINGLE.name, REPLICATION.name})


@dataclass(frozen=True, slots=True)
class Scenario:
    """A run, told shortly.

    Attributes:
        seed: of the lab.
        seconds: when it is over, on the lab's clock, which begins when the lab does.
        setup: the arguments of the lab that are not as they would be anyhow, as plain data.
        actions: what is done, in order of time.
        lab: the name of its kind.
    """

    seed: int = 0
    seconds: float = 0.0
    setup: Mapping[str, Any] = field(default_factory=dict)
    actions: tuple[Action, ...] = ()
    lab: str = SENTINEL.name

    def until(self, time: float) -> Scenario:
        """The same up to a moment, in seconds of the lab's clock."""
        kept = tuple(each for each in self.actions if each.at <= time)
        return replace(self, seconds=min(self.seconds, time), actions=kept)

    def before(self, time: float) -> Scenario:
        """What was done when a picture was taken at this time, and not what was done right after.

        The time may be rounded to a microsecond. Its end is the whole scenario.
        """
        if time >= self.seconds - _MICROSECOND:
            return self
        kept = tuple(each for each in self.actions if each.at < time - _MICROSECOND)
        return replace(self, seconds=time, actions=kept)

    def with_looks(self, begin: float, every: float) -> Scenario:
        """The same with the lab looking at its nodes as time passes, unless it does already.

        Args:
            begin: from when on, in seconds of the lab's clock.
            every: seconds between two looks.
        """
        if any(each.do == "look" for each in self.actions):
            return self
        found: list[Action] = []
        before = begin
        for moment, action in [*((each.at, each) for each in self.actions), (self.seconds, None)]:
            times = int((moment - before) / every)
            if times > 0:
                found.append(Action(before, "look", times=times, every=every))
            found += [] if action is None else [action]
            before = max(before, moment)
        return replace(self, actions=tuple(found))

    def without_looks(self) -> Scenario:
        """The same without the lab's looks, for whoever wants to be at its end soon.

        A look lets time pass, and what is done after it has its own time. So the same happens, only
        the nodes have counted fewer commands. A lab with proxies learns from its looks who was left
        out, and goes on to ask the proxies.
        """
        kept = [each for each in self.actions if each.do not in LOOKS]
        if KINDS[self.lab].learns_by_looking:
            kept = [replace(e, do="ask") if e.do in LOOKS else e for e in self.actions]
        return replace(self, actions=tuple(kept))

    # -- carrying it out -------------------------------------------------------------------------

    def start(self, world: str | None = None) -> RecordedLab:
        """The lab at its beginning; raises what its class raises.

        Args:
            world: where; None is the one of the scenario.
        """
        arguments = {name: unfold(name, value) for name, value in self.setup.items()}
        if world is not None:
            arguments["world"] = world
        lab: RecordedLab = KINDS[self.lab].made_by(seed=self.seed, **arguments)
        return lab

    def play(self, until: float | None = None, *, world: str | None = None) -> RecordedLab:
        """A lab that has come as far, to go on with.

        Args:
            until: to which moment, in seconds of the lab's clock; None is the end.
            world: where; None is the one of the scenario.
        """
        lab = self.start(world)
        try:
            self.carry_out(lab, until)
        except BaseException:
            lab.close()
            raise
        return lab

    def carry_out(
        self,
        lab: RecordedLab,
        until: float | None = None,
        do: Callable[[Action, RecordedLab], object] = Action.apply,
    ) -> None:
        """Do it all to a lab that is at its beginning.

        A Sentinel that refuses is part of the run, and so is a master that does not answer.

        Args:
            lab: made by `start`.
            until: to which moment; None is the end.
            do: does one action, with one look where there are several.
        """
        ends = lab.horizon = self.seconds if until is None else until
        # A lab may look at its nodes by itself as time passes. Where the looks are written down,
        # another one would make another run.
        has_looks = any(each.do in LOOKS for each in self.actions)
        run_until = partial(Lab.run_until, lab) if has_looks else lab.run_until
        actions = list(takewhile(lambda each: each.at <= ends, self.actions))
        done, steps = 0, sum(each.times for each in actions)

        def describe() -> str:
            time = f"{lab.now:,.0f} of {ends:,.0f} s of lab time"
            return f"playing a scenario, {done:,} of {steps:,} actions, {time}"

        with progress.Progress(describe):
            for action in actions:
                run_until(action.at)
                called = lab.kind.names_by_place(self.setup, len(lab.nodes))
                names = dict(zip(called, lab.nodes, strict=False))
                one = replace(action, times=1, every=0.0).renamed(names)
                for place in range(action.times):
                    if place:
                        if lab.now + action.every > ends:
                            break
                        lab.run_silently(action.every)
                    _do_once(do, one, lab)
                    done += 1
                    progress.tick()
            run_until(max(ends, lab.now))
        lab.horizon = math.inf

    # -- as text ---------------------------------------------------------------------------------

    def code(self) -> str:
        """A Python program that does the same things at the same times, looks left out."""
        made_by = KINDS[self.lab].lab
        words = [f"{name}={code_of(name, value)}" for name, value in self.setup.items()]
        lines = [f"from redislab import {made_by}"]
        for name in self.setup:
            if name in OBJECTS:
                module, kind = OBJECTS[name]
                lines.append(f"from {module} import {kind}")
        call = f"{made_by}({', '.join([*words, f'seed={self.seed}'])})"
        if len(call) > 72:
            inside = "".join(f"    {word},\n" for word in [*words, f"seed={self.seed}"])
            call = f"{made_by}(\n{inside})"
        lines += ["", f"lab = {call}", *clocked(self._actions_in_code(), self.seconds)]
        return "\n".join(lines) + "\n"

    def _actions_in_code(self) -> Iterable[Action]:
        """The actions, with an expression for each server whose name only the run will tell."""
        config = self.setup.get("config") or {}
        if self.setup.get("world", "sim") == "sim" and "port" not in config:
            return self.actions
        kind = KINDS[self.lab]
        many = len(kind.nodes(kind.usual() | dict(self.setup)))
        many += sum(each.do == "add_replica" for each in self.actions)
        called = enumerate(kind.names_by_place(self.setup, many))
        names = {name: _Expression(f"list(lab.nodes)[{place}]") for place, name in called}
        return [each.renamed(names) for each in self.actions]

    def to_json(self) -> str:
        """As JSON, one action a line."""
        new_actions = any(each.do in _OF_VERSION_2 for each in self.actions)
        is_new = new_actions or self.lab in _LABS_OF_VERSION_2
        head = {
            "version": 2 if is_new else 1,
            "lab": self.lab,
            "seed": self.seed,
            "seconds": self.seconds,
            "setup": dict(self.setup),
        }
        return actions_json(head, self.actions)

    @classmethod
    def from_json(cls, text: str | bytes) -> Self:
        """Read what `to_json` has written.

        Raises:
            ValueError: it is none, of another version, or it names what is not there; the message
                says in a line what is wrong.
        """
        told = read_json(_checked(text))
        if not isinstance(told, dict) or "version" not in told:
            raise ValueError("a scenario is an object with version, seed, seconds, setup, actions")
        version = told["version"]
        require(version in VERSIONS, f"this is version {version!r}; 1 and 2 are read here")
        known = ("version", "lab", "seed", "seconds", "setup", "actions")
        strangers = [name for name in told if name not in known]
        require(not strangers, f"{', '.join(strangers)}: a scenario has {', '.join(known)}")
        lab = told.get("lab", SENTINEL.name)
        known_lab = isinstance(lab, str) and lab in KINDS
        require(known_lab, f"this is a scenario of a lab {lab!r}; there are {', '.join(KINDS)}")
        kind = KINDS[lab]
        seed = told.get("seed", 0)
        kind.check({"seed": seed})
        setup = kind.checked(told.get("setup", {}))
        nodes = kind.nodes(kind.usual() | setup)
        check_size(nodes, is_cluster=kind is CLUSTER)
        programs = Counter(name.partition("-")[0] for name in nodes)
        check_sentinels(programs["redis"], programs["sentinel"])
        actions = read_actions(told.get("actions", []), nodes, (CLIENT,), kind.can)
        check_jumps(actions, is_cluster=kind is CLUSTER)
        for action in actions:
            check_options(action, kind)
        last = actions[-1].at if actions else 0.0
        seconds = duration(told.get("seconds", last), "seconds")
        return cls(seed, max(seconds, last), setup, tuple(actions), lab)


def _do_once(do: Callable[[Action, RecordedLab], object], action: Action, lab: RecordedLab) -> None:
    """Do one action; raises ValueError, naming it, if the lab cannot use its options."""
    try:
        do(action, lab)
    except (redis.RedisError, OSError):
        return
    except (TypeError, KeyError, ValueError) as failure:
        if isinstance(failure, ValueError) and action.refused:
            return  # the lab refuses what a node refused then
        if not action.options:
            raise
        what = f"{action.do} at {action.at:g} s with the options {dict(action.options)!r:.200}"
        raise ValueError(f"{what}: {failure}") from failure


class _Expression(str):
    """Python that stands in a program without quotes."""

    __slots__ = ()

    def __repr__(self) -> str:
        return str(self)


def plain_actions(actions: Iterable[Action]) -> tuple[Action, ...]:
    """Actions with the options of their clients as plain data.

    Raises:
        ValueError: one of the options is an object that JSON has no words for.
    """
    return tuple(
        replace(each, options=_plain_options(each)) if each.options else each for each in actions
    )


def _plain_options(action: Action) -> Mapping[str, Any]:
    told = action.options
    if action.do == "say" and "said" in told:
        return plain_words(told["line"], told["said"])
    return {name: plain(name, value) for name, value in told.items()}


def _checked(text: str | bytes) -> str | bytes:
    told: Any = text
    if isinstance(told, str):
        return told
    if isinstance(told, bytes | bytearray):
        return bytes(told)
    raise TypeError(
        "a scenario is what `lab.scenario()` returns, or its JSON as text,"
        f" `Path('scenario.json').read_text()`, not {told!r}"
    )
