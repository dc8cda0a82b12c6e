"""Fault schedules as plain data that converts to JSON and to Python code.

```json
{"seed": 7, "seconds": 60.0, "setup": {"replicas": 2, "sentinels": 3, "quorum": 2},
 "actions": [{"at": 4.2, "do": "kill", "a": "redis-1"},
             {"at": 9.0, "do": "cut", "a": "redis-2", "b": "sentinel-1", "direction": "a->b"}]}
```
"""

from collections.abc import Collection
from dataclasses import asdict, dataclass, field, replace
from typing import Self

from redislab.labs.scenarios.actions import (
    FAULTS,
    SIM_ONLY_ACTIONS,
    Action,
    ActionName,
    actions_json,
    code_with_delays,
)
from redislab.labs.scenarios.kinds import LAB_KIND_BY_NAME, NODES_MAX
from redislab.labs.scenarios.validation import (
    check_size,
    dataclass_from_json,
    read_actions,
    read_json,
    require,
    require_duration,
    require_int,
    require_number,
)

LABS = {"sentinel": "SentinelLab", "stack": "StackLab", "cluster": "ClusterLab"}
"""The class name of each lab that supports chaos testing."""

REPL_TIMEOUT_S = 10
"""The `repl-timeout`: the seconds of silence after which a replica drops its master link."""

_DISRUPTIVE_ACTIONS = frozenset(FAULTS) - {"restart", "resume", "heal"}
# How long a Sentinel stays in TILT mode. This and the constants below go into the time limit for
# recovery (`settle_seconds`).
_TILT_SECONDS = 30.0
_RECONNECT_ALLOWANCE_SECONDS = 16.0
_MAX_ELECTION_ROUNDS = 3
_INFO_REFRESH_SECONDS = 20.0
_REJOIN_SECONDS = 5.0


@dataclass(frozen=True, slots=True)
class Setup:
    """The parameters of the Sentinel or stack lab that a schedule runs on.

    Attributes:
        replicas, sentinels, quorum: The number of replicas and Sentinels, and the quorum.
        down_after_ms, failover_timeout_ms, parallel_syncs: As in sentinel.conf.
        writers: The number of writing clients, each on its own host.
        write_rate: Writes per second of each client.
        read_rate: Reads per second of each client.
        lab: "sentinel", or "stack" for proxies in front of several masters.
        shards, proxies: The number of shards and proxies; only for a stack.
        probe_rate: Writes per second of the client that checks WAIT; only in `sim`.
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
    def sentinel_names(self) -> list[str]:
        """The names of the Sentinels."""
        return [f"sentinel-{number + 1}" for number in range(self.sentinels)]

    @property
    def proxy_names(self) -> list[str]:
        """The names of the proxies."""
        return [f"proxy-{number + 1}" for number in range(self.proxies)]

    @property
    def nodes(self) -> list[str]:
        """The names of all nodes."""
        return [*self.servers, *self.sentinel_names, *self.proxy_names]

    @property
    def clients(self) -> list[str]:
        """The names of the hosts of the clients."""
        return [f"client-{number + 1}" for number in range(self.writers)]

    @property
    def settle_seconds(self) -> float:
        """The time limit for recovery after the last fault, in seconds.

        In the worst case these delays add up: a Sentinel whose clock has jumped stays in TILT mode
        for 30 s; a dead connection is dropped after 15 s, and a replica's after `repl-timeout`; the
        master is detected as down; the next failover may start after twice `failover-timeout`, and
        two elections may have no winner; a failover ends after `failover-timeout`; an old master is
        reconfigured after two INFO periods, and then resyncs.
        """
        timeout = self.failover_timeout_ms / 1000
        return (
            _TILT_SECONDS
            + max(_RECONNECT_ALLOWANCE_SECONDS, REPL_TIMEOUT_S + 1)
            + self.down_after_ms / 1000
            + _MAX_ELECTION_ROUNDS * (2 * timeout + 1)
            + timeout
            + _INFO_REFRESH_SECONDS
            + REPL_TIMEOUT_S
        )

    @property
    def allowed_actions(self) -> tuple[ActionName, ...]:
        """The kinds of action that a schedule for this lab may contain."""
        return FAULTS

    @property
    def arguments(self) -> tuple[str, ...]:
        """The names of the fields that are passed to the lab's constructor."""
        own = ("replicas", "sentinels", "quorum", "down_after_ms", "failover_timeout_ms")
        return ("proxies", "shards", *own) if self.lab == "stack" else own


@dataclass(frozen=True, slots=True)
class ClusterSetup:
    """The parameters of the cluster that a schedule runs on.

    Attributes:
        masters: The initial number of masters.
        replicas: The number of replicas per master.
        node_timeout_ms: `cluster-node-timeout`.
        writers, write_rate, read_rate: As in `Setup`.
        lab: "cluster".
        probe_rate: As in `Setup`.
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
    def sentinel_names(self) -> list[str]:
        """An empty list, because a cluster has no Sentinels."""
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
        """The time limit for recovery after the last fault, in seconds.

        In the worst case these delays add up: a dead connection is dropped after 15 s, and a
        replica's after `repl-timeout`; a failed master stays flagged for two node timeouts; an
        election is retried after four, and two elections may have no winner; a node that was in the
        minority waits 5 s before it serves again; replicas resync.
        """
        timeout = self.node_timeout_ms / 1000
        return (
            max(_RECONNECT_ALLOWANCE_SECONDS, REPL_TIMEOUT_S + 1)
            + 2 * timeout
            + _MAX_ELECTION_ROUNDS * 4 * timeout
            + _REJOIN_SECONDS
            + REPL_TIMEOUT_S
        )

    @property
    def allowed_actions(self) -> tuple[ActionName, ...]:
        """The kinds of action that a schedule for this lab may contain."""
        return (*FAULTS, "reshard", "failover")

    @property
    def arguments(self) -> tuple[str, ...]:
        """The names of the fields that are passed to the lab's constructor."""
        return ("masters", "replicas", "node_timeout_ms")


@dataclass(frozen=True, slots=True)
class Schedule:
    """A timed sequence of faults and repairs to apply to a lab.

    Attributes:
        seed: The seed of the lab, and of the schedule if it was generated.
        seconds: The duration, after which all faults are repaired.
        setup: The lab's parameters.
        actions: The actions, in chronological order.
    """

    seed: int
    seconds: float
    setup: Setup | ClusterSetup = field(default_factory=Setup)
    actions: tuple[Action, ...] = ()

    @property
    def faults(self) -> int:
        """The number of actions that inject a fault, as opposed to repairing one."""
        return sum(
            each.do in _DISRUPTIVE_ACTIONS and not (each.do == "drift" and each.rate == 1.0)
            for each in self.actions
        )

    def keep(self, indexes: Collection[int]) -> Schedule:
        """Return a copy with only the actions at the given indexes."""
        kept = tuple(each for at, each in enumerate(self.actions) if at in indexes)
        return replace(self, actions=kept)

    def for_world(self, world: str) -> Schedule:
        """Return the schedule without the actions that the world cannot perform."""
        if world == "sim":
            return self
        kept = tuple(each for each in self.actions if each.do not in SIM_ONLY_ACTIONS)
        return replace(self, actions=kept)

    def code(self) -> str:
        """Return a Python program that performs the schedule."""
        setup = self.setup
        words = [f"{name}={getattr(setup, name)}" for name in setup.arguments]
        class_name = LABS[setup.lab]
        lines = [
            f"from redislab import {class_name}",
            "",
            f"lab = {class_name}({', '.join(words)}, seed={self.seed})",
            f"writers = [lab.writer(rate={setup.write_rate!r}, at=at) for at in {setup.clients!r}]",
        ]
        return "\n".join([*lines, *code_with_delays(self.actions, 0.0, self.seconds)]) + "\n"

    def to_json(self) -> str:
        """Serialize the schedule to JSON, with one action per line."""
        default = {**asdict(type(self.setup)()), "lab": Setup().lab}
        setup = {
            name: value for name, value in asdict(self.setup).items() if value != default[name]
        }
        head = {"seed": self.seed, "seconds": self.seconds, "setup": setup}
        return actions_json(head, self.actions)

    @classmethod
    def from_json(cls, text: str | bytes) -> Self:
        """Parse the output of `to_json`.

        Raises:
            ValueError: The text is not a valid schedule; the message says what is wrong.
        """
        data = read_json(text)
        if not isinstance(data, dict) or not {"seed", "seconds"} <= data.keys():
            raise ValueError("a schedule must be an object with seed, seconds, setup and actions")
        setup_data = data.get("setup", {})
        is_cluster = isinstance(setup_data, dict) and setup_data.get("lab") == ClusterSetup().lab
        setup: Setup | ClusterSetup = dataclass_from_json(
            ClusterSetup if is_cluster else Setup, setup_data
        )
        _check_setup(setup)
        seed = require_int(data["seed"], "seed", -(2**63), 2**63)
        seconds = require_duration(data["seconds"], "seconds")
        actions = read_actions(
            data.get("actions", []), setup.nodes, setup.clients, setup.allowed_actions
        )
        return cls(seed, seconds, setup, tuple(actions))


def _check_setup(setup: Setup | ClusterSetup) -> None:
    """Raise ValueError unless each value of a setup from JSON has the right type and range."""
    is_known = isinstance(setup.lab, str) and setup.lab in LABS
    require(is_known, f"unknown lab {setup.lab!r}; available: {', '.join(LABS)}")
    is_cluster = isinstance(setup, ClusterSetup)
    bounds = LAB_KIND_BY_NAME["cluster" if is_cluster else "stack"].bounds
    for name, value in asdict(setup).items():
        if name.endswith("_rate"):
            require_number(value, name)
        elif name != "lab":
            require_int(value, name, 0, bounds[name][1] if name in bounds else NODES_MAX)
    check_size(setup.nodes, is_cluster=is_cluster)


__all__ = ["Action", "ActionName", "ClusterSetup", "Schedule", "Setup"]
