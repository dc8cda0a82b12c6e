"""The kinds of lab that a deployment can have, by name."""

import inspect
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from redislab.labs.caches import CacheLab
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.core.arguments import WorldName
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.labs.proxy.ring_lab import RingLab
from redislab.labs.replication.lab import ReplicationLab
from redislab.labs.sentinel.lab import SentinelLab
from redislab.labs.single import SingleLab
from redislab.labs.stack.lab import StackLab

# After a failover, Sentinel can take a second to connect to the new master. With a shorter timeout
# than that, it would replace that master too.
_SENTINEL_TIMEOUTS = {"down_after_ms": 1500, "failover_timeout_ms": 3000}
_OWN_LAB_DOWN_AFTER_MS = 1000  # users' tests rely on its timing


@dataclass(frozen=True)
class Topology:
    """A kind of lab.

    Attributes:
        lab_class: Its class.
        defaults: The lab's arguments: few nodes, and timeouts that are short enough for real time.
    """

    lab_class: type[Lab]
    defaults: Mapping[str, Any]

    def takes(self, argument: str) -> bool:
        """Return whether the lab has this argument of its own."""
        return argument in inspect.signature(self.lab_class).parameters


TOPOLOGIES = {
    "sentinel": Topology(SentinelLab, {"replicas": 1, "sentinels": 1, **_SENTINEL_TIMEOUTS}),
    "cluster": Topology(ClusterLab, {"node_timeout_ms": 1000}),
    "single": Topology(SingleLab, {}),
    "replication": Topology(ReplicationLab, {"replicas": 1}),
    "ring": Topology(RingLab, {}),
    "stack": Topology(StackLab, _SENTINEL_TIMEOUTS),
    "caches": Topology(CacheLab, {"caches": 3}),
}


def start_own_lab(world: WorldName, topology: str, **arguments: Any) -> Lab:
    """Start a lab for one test. As in a `Deployment`, only that test ends an outage."""
    timeout = {"down_after_ms": _OWN_LAB_DOWN_AFTER_MS} if topology == "sentinel" else {}
    settings = with_defaults(topology, timeout | arguments)
    create: Callable[..., Lab] = TOPOLOGIES[topology].lab_class
    lab = create(world, **settings)
    Internals(lab).injector.takeovers.set_manual(is_on=not sets_timeout(arguments))
    return lab


def sets_timeout(arguments: Mapping[str, Any]) -> bool:
    """Return whether a user's arguments say after how long a replica replaces its master."""
    directives = {name.lower() for name in arguments.get("config") or {}}
    return bool(
        {"down_after_ms", "node_timeout_ms", "cluster-node-timeout"} & {*arguments, *directives}
    )


def with_defaults(topology: str, arguments: Mapping[str, Any]) -> dict[str, Any]:
    """Return all arguments for a topology's lab. The quorum is a majority unless it is given.

    Raises:
        ValueError: There is no such topology.
    """
    if topology not in TOPOLOGIES:
        raise ValueError(f"no topology {topology!r}; available: {', '.join(TOPOLOGIES)}")
    settings = {**TOPOLOGIES[topology].defaults, **arguments}
    if isinstance(settings.get("sentinels"), int):  # the lab rejects anything else
        settings.setdefault("quorum", settings["sentinels"] // 2 + 1)
    return settings
