"""`Scenario`: a lab's arguments, seed and timed actions, for saving and replaying a run.

`lab.scenario()` returns the scenario of a lab's run so far. In "sim", that is enough to reproduce
the run byte for byte: `play` creates a new lab and brings it to any point of the run, from where
you can continue differently. In other worlds, the same actions happen at the same times, but the
outcome depends on the machine.

```json
{"version": 7, "lab": "sentinel", "seed": 7, "seconds": 31.5, "setup": {"down_after_ms": 2000},
 "actions": [
  {"at": 12.5, "do": "write", "rate": 20.0},
  {"at": 14.0, "do": "kill", "a": "redis-1"}]}
```

"lab" is one of the kinds in `kinds.py`. The actions "look" and "ask" are polls, in which the lab
queries its nodes. They are replayed because their messages are part of the run; omit them in a
handwritten scenario. Servers that are named after their ports are called `redis-6379`, `redis-6380`
and so on in every world, in start order.

An action from `Lab.after` is replayed at its recorded time. If the lab was blocked in a poll or
another action at that time, it is replayed right after that.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from itertools import takewhile
from typing import TYPE_CHECKING, Any, Self

import redis

from redislab.i18n import tr
from redislab.labs.core.faults.table import FAULT_TYPES
from redislab.labs.core.limits import check_sentinels
from redislab.labs.prompt.sessions import is_session_command, request_words
from redislab.labs.scenarios.actions import POLL_ACTIONS, Action, actions_json, code_with_timestamps
from redislab.labs.scenarios.client_traffic import encode_traffic
from redislab.labs.scenarios.kinds import (
    CLUSTER,
    DATACLASS_ARGUMENTS,
    LAB_KIND_BY_NAME,
    REPLICATION,
    SENTINEL,
    SINGLE,
    STACK,
    argument_source,
    deserialize_argument,
    serialize_argument,
)
from redislab.labs.scenarios.options import check_options
from redislab.labs.scenarios.validation import (
    check_jumps,
    check_size,
    read_actions,
    read_json,
    require,
    require_duration,
)
from redislab.worlds import progress
from redislab.worlds.address_plans import DOCUMENTATION, LOOPBACK, AddressPlan, using_plan
from redislab.worlds.any_thread import any_thread
from redislab.worlds.base import CLIENT

if TYPE_CHECKING:
    from redislab.labs.lab import Lab

_MICROSECOND = 1e-6
# A run is saved with the lowest version that can hold it, so that the most installations read it.
# Version 2 adds client traffic and labs without Sentinels.
# Version 3 adds changes to the nodes and settings of a running lab, and `redis-cli --cluster`.
# Version 4 adds the methods of `lab.faults`, and version 5 more of them, as their table says.
# Version 6 adds a cluster writer's hash tag.
# Version 7 has other addresses (`address_plans.py`), so only a replayed run is saved as less.
_HASH_TAG_VERSION = 6
_ADDRESSES_VERSION = 7
FORMAT_VERSIONS = tuple(
    range(1, max(_ADDRESSES_VERSION, *(row.scenario_format for row in FAULT_TYPES.values())) + 1)
)
_VERSION_2_ACTIONS = frozenset({"say", "cli", "write_for", "promote", "follow"})
_VERSION_2_LABS = frozenset({SINGLE.name, REPLICATION.name})
_VERSION_3_ACTIONS_BY_LAB = {
    SINGLE.name: {"configure"},
    REPLICATION.name: {"configure", "remove"},
    SENTINEL.name: {"configure", "remove", "add_replica", "add_sentinel"},
    STACK.name: {"configure", "remove", "add_replica", "add_sentinel"},
    CLUSTER.name: {"start_reshard", "stop_reshard", "resume_reshard", "start_node", "configure"},
}
# The keys of "setup" in a file that differ from the name of the lab's argument.
_FILE_KEYS = {"max_wait_s": "patience_seconds"}
_FILE_KEYS_BY_LAB = {REPLICATION.name: _FILE_KEYS | {"ready": "sync"}}


@dataclass(frozen=True, slots=True)
class Scenario:
    """A replayable description of a lab's run.

    Attributes:
        seed: The lab's random seed.
        seconds: The lab time at which the run ends.
        setup: The lab's non-default constructor arguments, as plain data.
        actions: The actions, in time order.
        lab: The type of lab, such as "sentinel".
        addresses: The addresses of the simulated hosts. A file's version determines them.
    """

    seed: int = 0
    seconds: float = 0.0
    setup: Mapping[str, Any] = field(default_factory=dict)
    actions: tuple[Action, ...] = ()
    lab: str = SENTINEL.name
    addresses: AddressPlan = field(default=DOCUMENTATION, repr=False)

    def until(self, time: float) -> Scenario:
        """Return the scenario up to and including a lab time, in seconds."""
        actions = tuple(each for each in self.actions if each.at <= time)
        return replace(self, seconds=min(self.seconds, time), actions=actions)

    def before(self, time: float) -> Scenario:
        """Return the scenario as it was when a frame was captured, without actions at that time.

        The time may be rounded to a microsecond. At the end time, the whole scenario is returned.
        """
        if time >= self.seconds - _MICROSECOND:
            return self
        actions = tuple(each for each in self.actions if each.at < time - _MICROSECOND)
        return replace(self, seconds=time, actions=actions)

    def with_polls(self, begin: float, every: float) -> Scenario:
        """Return the scenario with regular snapshots added, unless it already has some.

        Args:
            begin: The lab time at which polling starts, in seconds.
            every: Seconds between two polls.
        """
        if any(each.do == "look" for each in self.actions):
            return self
        # Each has its own time, since repeated polls after a slow action would delay the next one.
        count = int((self.seconds - begin) / every) + 1
        polls = (Action(begin + number * every, "look") for number in range(count))
        return replace(self, actions=tuple(sorted((*polls, *self.actions), key=lambda e: e.at)))

    def without_polls(self) -> Scenario:
        """Return the scenario without its polls, which makes it faster to replay.

        Every action has an absolute time, so the same things happen, except that the nodes count
        fewer commands. A lab with proxies detects ejections by polling, so it keeps the proxy
        polls.
        """
        actions = [each for each in self.actions if each.do not in POLL_ACTIONS]
        if LAB_KIND_BY_NAME[self.lab].needs_polling:
            actions = [replace(e, do="ask") if e.do in POLL_ACTIONS else e for e in self.actions]
        return replace(self, actions=tuple(actions))

    # -- replay ----------------------------------------------------------------------------------

    def start(self, world: str | None = None) -> Lab:
        """Create the scenario's lab without replaying any action. Constructor errors propagate.

        Args:
            world: The world to run in. None means the scenario's own.
        """
        arguments = {name: deserialize_argument(name, value) for name, value in self.setup.items()}
        if world is not None:
            arguments["world"] = world
        with using_plan(self.addresses):
            lab: Lab = LAB_KIND_BY_NAME[self.lab].lab_class(seed=self.seed, **arguments)
        return lab

    @any_thread()
    def play(self, until: float | None = None, *, world: str | None = None) -> Lab:
        """Create the lab, replay the scenario on it, and return it still running.

        Args:
            until: The lab time to stop at, in seconds. None replays to the end.
            world: The world to run in. None means the scenario's own.
        """
        lab = self.start(world)
        try:
            self.replay_on(lab, until)
        except BaseException:
            lab.close()
            raise
        return lab

    def replay_on(
        self,
        lab: Lab,
        until: float | None = None,
        do: Callable[[Action, Lab], object] = Action.apply,
    ) -> None:
        """Replay the actions on a newly started lab.

        Redis errors, such as a Sentinel's refusal or a timeout, are part of the run and are
        ignored.

        Args:
            lab: A lab from `start`.
            until: The lab time to stop at. None replays to the end.
            do: Performs one action. It is called once for each repetition of a poll.
        """
        ends = self.seconds if until is None else until
        lab._set_horizon(ends, stops_early=ends < self.seconds)
        # Some labs poll their nodes automatically while they run. If the scenario has recorded
        # polls, an extra one would change the run.
        has_polls = any(each.do in POLL_ACTIONS for each in self.actions)
        run_until = lab._run_until_without_polling if has_polls else lab.run_until
        actions = list(takewhile(lambda each: each.at <= ends, self.actions))
        done, steps = 0, sum(each.times for each in actions)

        def describe_progress() -> str:
            action = tr("playing a scenario, {done:,} of {steps:,} actions", done=done, steps=steps)
            return progress.describe_time(action, lab.now, ends)

        with progress.Progress(describe_progress):
            for action in actions:
                run_until(action.at)
                canonical = LAB_KIND_BY_NAME[self.lab].canonical_names(self.setup, len(lab.nodes))
                names = dict(zip(canonical, lab.nodes, strict=False))
                single = replace(action, times=1, every=0.0).renamed(names)
                for repetition in range(action.times):
                    if repetition:
                        if lab.now + action.every > ends:
                            break
                        lab._run_without_polling(action.every)
                    _do_once(do, single, lab)
                    done += 1
                    progress.tick()
            run_until(max(ends, lab.now))
        lab._set_horizon(math.inf, stops_early=False)

    # -- code and JSON ---------------------------------------------------------------------------

    def code(self) -> str:
        """Return a Python program that repeats the actions at the same times, without polls."""
        class_name = LAB_KIND_BY_NAME[self.lab].lab
        words = [f"{name}={argument_source(name, value)}" for name, value in self.setup.items()]
        lines = [f"from redislab import {class_name}"]
        for name in self.setup:
            if name in DATACLASS_ARGUMENTS:
                module, kind = DATACLASS_ARGUMENTS[name]
                lines.append(f"from {module} import {kind}")
        call = f"{class_name}({', '.join([*words, f'seed={self.seed}'])})"
        if len(call) > 72:
            inside = "".join(f"    {word},\n" for word in [*words, f"seed={self.seed}"])
            call = f"{class_name}(\n{inside})"
        steps = code_with_timestamps(self._actions_in_code(), self.seconds)
        if any(map(is_session_command, self.actions)):
            lines.append("from redislab.labs import CliSessions")
            opening = "prompt = CliSessions.of(lab)  # like redis-cli, it stays connected"
            steps = [opening, *steps, "print(prompt.finish())"]
        return "\n".join([*lines, "", f"lab = {call}", *steps]) + "\n"

    def _actions_in_code(self) -> Iterable[Action]:
        """Return the actions, with expressions for server names that are known only at run time."""
        config = self.setup.get("config") or {}
        if self.setup.get("world", "sim") == "sim" and "port" not in config:
            return self.actions
        kind = LAB_KIND_BY_NAME[self.lab]
        count = len(kind.nodes(kind.default_arguments() | dict(self.setup)))
        count += sum(each.do == "add_replica" for each in self.actions)
        canonical = enumerate(kind.canonical_names(self.setup, count))
        names = {name: _Expression(f"list(lab.nodes)[{index}]") for index, name in canonical}
        return [each.renamed(names) for each in self.actions]

    def to_json(self) -> str:
        """Serialize the scenario as JSON, in the oldest format that can hold it."""
        keys = _FILE_KEYS_BY_LAB.get(self.lab, _FILE_KEYS)
        head = {
            "version": self._format_version(),
            "lab": self.lab,
            "seed": self.seed,
            "seconds": self.seconds,
            "setup": {keys.get(name, name): value for name, value in self.setup.items()},
        }
        return actions_json(head, self.actions)

    def _format_version(self) -> int:
        """Return the oldest format that can hold this run."""
        done = {each.do for each in self.actions}
        needed = [
            x.scenario_format for x in FAULT_TYPES.values() if x.is_composite and x.name in done
        ]
        if self.setup.get("containers"):
            needed.append(5)
        if any("hash_tag" in each.options for each in self.actions if each.do == "write"):
            needed.append(_HASH_TAG_VERSION)
        if self.addresses != LOOPBACK:
            needed.append(_ADDRESSES_VERSION)
        if needed:
            return max(needed)
        has_new_actions = not done.isdisjoint(_VERSION_3_ACTIONS_BY_LAB.get(self.lab, ()))
        if has_new_actions or any(map(_manages_cluster, self.actions)):
            return 3
        return 2 if done & _VERSION_2_ACTIONS or self.lab in _VERSION_2_LABS else 1

    @classmethod
    def from_json(cls, text: str | bytes) -> Self:
        """Parse and validate a scenario in the format of `to_json`.

        Raises:
            ValueError: The scenario is invalid, has an unsupported version, or refers to an unknown
                name. The message describes the problem in one line.
        """
        document = read_json(_require_text(text))
        if not isinstance(document, dict) or "version" not in document:
            raise ValueError(
                "a scenario must be an object with version, seed, seconds, setup, actions"
            )
        version = document["version"]
        require(
            version in FORMAT_VERSIONS,
            f"unsupported scenario version {version!r}; expected 1 to {FORMAT_VERSIONS[-1]}",
        )
        known = ("version", "lab", "seed", "seconds", "setup", "actions")
        unknown = [name for name in document if name not in known]
        require(not unknown, f"unknown fields {', '.join(unknown)}; available: {', '.join(known)}")
        lab = document.get("lab", SENTINEL.name)
        known_lab = isinstance(lab, str) and lab in LAB_KIND_BY_NAME
        require(
            known_lab, f"unknown lab {lab!r} in scenario; available: {', '.join(LAB_KIND_BY_NAME)}"
        )
        kind = LAB_KIND_BY_NAME[lab]
        seed = document.get("seed", 0)
        kind.check({"seed": seed})
        setup = kind.validate_setup(_from_file_keys(document.get("setup", {}), lab))
        nodes = kind.nodes(kind.default_arguments() | setup)
        check_size(nodes, is_cluster=kind is CLUSTER)
        programs = Counter(name.partition("-")[0] for name in nodes)
        check_sentinels(programs["redis"], programs["sentinel"])
        actions = read_actions(
            document.get("actions", []), nodes, (CLIENT,), kind.supported_actions
        )
        check_jumps(actions, is_cluster=kind is CLUSTER)
        for action in actions:
            check_options(action, kind)
        last = actions[-1].at if actions else 0.0
        seconds = require_duration(document.get("seconds", last), "seconds")
        if version < 3:  # `--cluster` was only an error message then
            actions = [each for each in actions if not _manages_cluster(each)]
        addresses = LOOPBACK if version < _ADDRESSES_VERSION else DOCUMENTATION
        return cls(seed, max(seconds, last), setup, tuple(actions), lab, addresses)


def _manages_cluster(action: Action) -> bool:
    """Return whether an action is a `redis-cli --cluster` command line."""
    line = str(action.options.get("command")) if action.do == "cli" else ""
    words = request_words(line) if "--cluster" in line else []
    return b"--cluster" in words and words[0].startswith(b"-")


def _from_file_keys(setup: object, lab: str) -> object:
    """Rename the keys of a scenario file's "setup" to the lab's constructor argument names."""
    if not isinstance(setup, dict):
        return setup  # the validation rejects it
    keys = _FILE_KEYS_BY_LAB.get(lab, _FILE_KEYS)
    arguments = {key: argument for argument, key in keys.items()}
    return {arguments.get(key, key): value for key, value in setup.items()}


def _do_once(do: Callable[[Action, Lab], object], action: Action, lab: Lab) -> None:
    """Perform one action, ignoring Redis and network errors; raise ValueError for bad options."""
    try:
        do(action, lab)
    except redis.RedisError, OSError:
        return
    except RuntimeError as failure:
        if action.do not in FAULT_TYPES:
            raise
        require(action.refused, f"{action.do} at {action.at:g} s: {failure}")
    except (TypeError, KeyError, ValueError) as failure:
        if isinstance(failure, ValueError) and action.refused:
            return  # the action was also rejected when it was recorded
        if not action.options:
            raise
        description = (
            f"{action.do} at {action.at:g} s with the options {dict(action.options)!r:.200}"
        )
        raise ValueError(f"{description}: {failure}") from failure


class _Expression(str):
    """Python source code whose repr has no quotes."""

    __slots__ = ()

    def __repr__(self) -> str:
        return str(self)


def serialize_actions(actions: Iterable[Action]) -> tuple[Action, ...]:
    """Return the actions with their options converted to JSON-serializable data.

    Raises:
        ValueError: An option cannot be serialized.
    """
    return tuple(
        replace(each, options=_serialize_options(each)) if each.options else each
        for each in actions
    )


def _serialize_options(action: Action) -> Mapping[str, Any]:
    options = action.options
    if action.do == "say" and "said" in options:
        return encode_traffic(options["line"], options["said"])
    return {name: serialize_argument(name, value) for name, value in options.items()}


def _require_text(text: str | bytes) -> str | bytes:
    argument: Any = text
    if isinstance(argument, str):
        return argument
    if isinstance(argument, bytes | bytearray):
        return bytes(argument)
    raise TypeError(
        "expected the result of `lab.scenario()` or its JSON text, such as"
        f" `Path('scenario.json').read_text()`, not {argument!r}"
    )
