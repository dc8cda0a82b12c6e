"""What is done to a lab, and when: a schedule is plain data that turns into JSON and into code.

```json
{"seed": 7, "seconds": 60.0, "setup": {"replicas": 2, "sentinels": 3, "quorum": 2},
 "actions": [{"at": 4.2, "do": "kill", "a": "redis-1"},
             {"at": 9.0, "do": "cut", "a": "redis-2", "b": "sentinel-1", "direction": "a->b"}]}
```
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import asdict, dataclass, field, replace
from typing import Self

from redislab.labs.scenarios.actions import FAULTS, OF_SIM_ONLY, Action, Do, actions_json, program
from redislab.labs.scenarios.kinds import KINDS, NODES_MAX
from redislab.labs.scenarios.reading import (
    check_size,
    duration,
    made,
    number,
    read_actions,
    read_json,
    require,
    whole,
)

LABS = {"sentinel": "SentinelLab", "stack": "StackLab", "cluster": "ClusterLab"}
"""The labs that can be harmed, and their classes."""

REPL_TIMEOUT_S = 10
"""A replica gives its master up after so many seconds of silence."""

_HARM = frozenset(FAULTS) - {"restart", "resume", "heal"}
_TILT_SECONDS = 30.0
_RECONNECT_SECONDS = 16.0
_ROUNDS = 3
_INFO_SECONDS = 20.0
_REJOIN_SECONDS = 5.0


@dataclass(frozen=True, slots=True)
class Setup:
    """The lab that a schedule is for.

    Attributes:
        replicas, sentinels, quorum: how many.
        down_after_ms, failover_timeout_ms, parallel_syncs: as in sentinel.conf.
        writers: clients that write, each on a host of its own.
        write_rate: writes a second of each.
        read_rate: reads a second of each.
        lab: "sentinel", or "stack" for proxies before several masters.
        shards, proxies: how many; only of a stack.
        probe_rate: writes a second of a client that checks WAIT; only in `sim`.
    """

    replicas: int = 2
    sentinels: int = 3
    quorum: int = 2
    down_after_ms: int = 2_000
    failover_timeout_ms: int = 10_000
    parallel_syncs: int = 1
    writers: int = 2
    write_rate: float = 2.0
    read_rate: float = 0.5
    lab: str = "sentinel"
    shards: int = 1
    proxies: int = 0
    probe_rate: float = 0.0

    @property
    def servers(self) -> list[str]:
        """The names of the servers."""
        return [f"redis-{number + 1}" for number in range(self.shards * (self.replicas + 1))]

    @property
    def groups(self) -> list[list[str]]:
        """The servers of each shard at the start, the master first."""
        size = self.replicas + 1
        return [self.servers[first : first + size] for first in range(0, len(self.servers), size)]

    @property
    def watchers(self) -> list[str]:
        """The names of the Sentinels."""
        return [f"sentinel-{number + 1}" for number in range(self.sentinels)]

    @property
    def fronts(self) -> list[str]:
        """The names of the proxies."""
        return [f"proxy-{number + 1}" for number in range(self.proxies)]

    @property
    def nodes(self) -> list[str]:
        """The names of all nodes."""
        return [*self.servers, *self.watchers, *self.fronts]

    @property
    def clients(self) -> list[str]:
        """The names of the hosts of the clients."""
        return [f"client-{number + 1}" for number in range(self.writers)]

    @property
    def settle_seconds(self) -> float:
        """Within how many seconds all must be well once the faults are over.

        The parts follow each other at worst: a Sentinel whose clock has jumped looks on for 30 s
        (TILT); a dead connection is given up after 15 s, and a replica's after `repl-timeout`; the
        master is found to be down; the next failover may begin after twice `failover-timeout`, and
        two elections may have no winner; a failover is over after `failover-timeout`; an old master
        is told whom to follow after two INFO, and gets the data.
        """
        timeout = self.failover_timeout_ms / 1000
        return (
            _TILT_SECONDS
            + max(_RECONNECT_SECONDS, REPL_TIMEOUT_S + 1)
            + self.down_after_ms / 1000
            + _ROUNDS * (2 * timeout + 1)
            + timeout
            + _INFO_SECONDS
            + REPL_TIMEOUT_S
        )

    @property
    def can(self) -> tuple[Do, ...]:
        """What can be done to it."""
        return FAULTS

    @property
    def arguments(self) -> tuple[str, ...]:
        """Which of these are arguments of the lab."""
        own = ("replicas", "sentinels", "quorum", "down_after_ms", "failover_timeout_ms")
        return ("proxies", "shards", *own) if self.lab == "stack" else own


@dataclass(frozen=True, slots=True)
class ClusterSetup:
    """The cluster that a schedule is for.

    Attributes:
        masters: how many there are at first.
        replicas: how many each of them has.
        node_timeout_ms: `cluster-node-timeout`.
        writers, write_rate, read_rate: as in `Setup`.
        lab: "cluster".
        probe_rate: as in `Setup`.
    """

    masters: int = 3
    replicas: int = 1
    node_timeout_ms: int = 2_000
    writers: int = 2
    write_rate: float = 2.0
    read_rate: float = 0.5
    lab: str = "cluster"
    probe_rate: float = 0.0

    @property
    def servers(self) -> list[str]:
        """The names of the nodes."""
        return [f"redis-{number + 1}" for number in range(self.masters * (1 + self.replicas))]

    @property
    def groups(self) -> list[list[str]]:
        """The nodes of each shard at the start, the master first."""
        return [self.servers[first :: self.masters] for first in range(self.masters)]

    @property
    def watchers(self) -> list[str]:
        """Nobody watches over the nodes but they themselves."""
        return []

    @property
    def nodes(self) -> list[str]:
        """The names of all nodes."""
        return self.servers

    @property
    def clients(self) -> list[str]:
        """The names of the hosts of the clients."""
        return [f"client-{number + 1}" for number in range(self.writers)]

    @property
    def settle_seconds(self) -> float:
        """Within how many seconds all must be well once the faults are over.

        The parts follow each other at worst: a dead connection is given up after 15 s, and a
        replica's after `repl-timeout`; a master that has failed is taken to be so for two timeouts;
        an election is repeated after four, and two may have no winner; who has been with the
        minority waits for 5 s before it serves; replicas get their data.
        """
        timeout = self.node_timeout_ms / 1000
        return (
            max(_RECONNECT_SECONDS, REPL_TIMEOUT_S + 1)
            + 2 * timeout
            + _ROUNDS * 4 * timeout
            + _REJOIN_SECONDS
            + REPL_TIMEOUT_S
        )

    @property
    def can(self) -> tuple[Do, ...]:
        """What can be done to it."""
        return (*FAULTS, "reshard", "failover")

    @property
    def arguments(self) -> tuple[str, ...]:
        """Which of these are arguments of the lab."""
        return ("masters", "replicas", "node_timeout_ms")


@dataclass(frozen=True, slots=True)
class Schedule:
    """What is done to a lab.

    Attributes:
        seed: of the lab, and of the schedule if it was drawn.
        seconds: how long it is; after it the faults are undone.
        setup: the lab.
        actions: in order of time.
    """

    seed: int
    seconds: float
    setup: Setup | ClusterSetup = field(default_factory=Setup)
    actions: tuple[Action, ...] = ()

    @property
    def faults(self) -> int:
        """How many of its actions do harm; the others undo it."""
        return sum(
            each.do in _HARM and not (each.do == "drift" and each.rate == 1.0)
            for each in self.actions
        )

    def keep(self, places: Collection[int]) -> Schedule:
        """The same with only some of its actions, by their places."""
        kept = tuple(each for at, each in enumerate(self.actions) if at in places)
        return replace(self, actions=kept)

    def for_world(self, world: str) -> Schedule:
        """The same without what only the simulation can do."""
        if world == "sim":
            return self
        kept = tuple(each for each in self.actions if each.do not in OF_SIM_ONLY)
        return replace(self, actions=kept)

    def code(self) -> str:
        """A Python program that does it by hand."""
        setup = self.setup
        words = [f"{name}={getattr(setup, name)}" for name in setup.arguments]
        made_by = LABS[setup.lab]
        lines = [
            f"from redislab import {made_by}",
            "",
            f"lab = {made_by}({', '.join(words)}, seed={self.seed})",
            f"writers = [lab.writer(rate={setup.write_rate!r}, at=at) for at in {setup.clients!r}]",
        ]
        return "\n".join([*lines, *program(self.actions, 0.0, self.seconds)]) + "\n"

    def to_json(self) -> str:
        """As JSON, one action a line."""
        default = {**asdict(type(self.setup)()), "lab": Setup().lab}
        setup = {
            name: value for name, value in asdict(self.setup).items() if value != default[name]
        }
        head = {"seed": self.seed, "seconds": self.seconds, "setup": setup}
        return actions_json(head, self.actions)

    @classmethod
    def from_json(cls, text: str | bytes) -> Self:
        """Read what `to_json` has written.

        Raises:
            ValueError: it is none; the message says what is wrong.
        """
        told = read_json(text)
        if not isinstance(told, dict) or not {"seed", "seconds"} <= told.keys():
            raise ValueError("a schedule is an object with seed, seconds, setup and actions")
        known = told.get("setup", {})
        is_cluster = isinstance(known, dict) and known.get("lab") == ClusterSetup().lab
        setup: Setup | ClusterSetup = made(ClusterSetup if is_cluster else Setup, known)
        _check_setup(setup)
        seed = whole(told["seed"], "seed", -(2**63), 2**63)
        seconds = duration(told["seconds"], "seconds")
        actions = read_actions(told.get("actions", []), setup.nodes, setup.clients, setup.can)
        return cls(seed, seconds, setup, tuple(actions))


def _check_setup(setup: Setup | ClusterSetup) -> None:
    """Raise ValueError unless each value of a setup from JSON has the right type and range."""
    is_known = isinstance(setup.lab, str) and setup.lab in LABS
    require(is_known, f"there is no lab {setup.lab!r}, only {', '.join(LABS)}")
    is_cluster = isinstance(setup, ClusterSetup)
    bounds = KINDS["cluster" if is_cluster else "stack"].bounds
    for name, value in asdict(setup).items():
        if name.endswith("_rate"):
            number(value, name)
        elif name != "lab":
            whole(value, name, 0, bounds[name][1] if name in bounds else NODES_MAX)
    check_size(setup.nodes, is_cluster=is_cluster)


__all__ = ["Action", "ClusterSetup", "Do", "Schedule", "Setup"]
