"""`CacheLab`: independent Redis servers for client-side sharding.

No server redirects clients, so a client must decide by itself which server holds a key, and which
one to use when that server is down. `redislab.ring` implements that.
"""

from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import Any, Unpack

from redislab.labs.core.arguments import WorldName, WorldOptions, config_directives, relay_mode
from redislab.labs.core.snapshot import NodeSnapshot
from redislab.labs.lab import Lab
from redislab.labs.scenarios.kinds import NODES_MAX
from redislab.labs.scenarios.validation import require_int
from redislab.worlds.base import NodeHandle, NodeSpec


@dataclass(frozen=True, slots=True)
class CachesSnapshot:
    """The state of a `CacheLab` at a point in time.

    Attributes:
        time: The lab time, in seconds.
        nodes: The servers, in numeric order.
    """

    time: float
    nodes: tuple[NodeSnapshot, ...]

    def to_dict(self) -> dict[str, Any]:
        """Return the snapshot as JSON-serializable data."""
        return asdict(self)


class CacheLab(Lab):
    """Several independent Redis servers, in any world.

    The servers are named `cache-1`, `cache-2`, and so on. `redislab.ring` maps keys to them.

    Args:
        world: "sim" runs the nodes in virtual time, "live" on real ports of this machine. "redis"
            runs the real programs.
        caches: The number of servers, 1 to 50.
        password: The password of the servers. The lab's clients use it automatically, unlike a
            `requirepass` in `config`.
        config: redis.conf directives for every server.
        seed: The seed for all random choices.
        relayed: In "live" and "redis", let network faults reach clients that are not the lab's,
            through a relay. The lab's own clients and benchmarks bypass it until a fault. Pass
            False to measure with another program. `bind` or `tls-port` in `config` turns it off.
        options: Options for the world; see `WorldOptions`.

    Raises:
        ValueError: The world does not exist, or the number is out of range.
        ProgramMissingError: No real server is installed. The message names the package.
    """

    def __init__(
        self,
        world: WorldName = "sim",
        *,
        caches: int = 4,
        password: str | None = None,
        config: Mapping[str, Any] | None = None,
        seed: int = 0,
        relayed: bool = True,
        **options: Unpack[WorldOptions],
    ) -> None:
        require_int(caches, "caches", 1, NODES_MAX)
        directives = self._directives = config_directives(config, password)
        self._relayed = relay_mode(directives, relayed=relayed)
        self._client_password = password or None
        required = directives.get("requirepass") or None
        super().__init__(world, seed, password=required, **options)
        with self._starting_up():
            for _ in range(caches):
                self.add_cache()

    @property
    def caches(self) -> list[NodeHandle]:
        """The servers, in numeric order."""
        return list(self.nodes.values())

    def add_cache(self) -> NodeHandle:
        """Start another server, which is empty, and return its handle."""
        self._check_node_limit()
        return self._start(NodeSpec(f"cache-{len(self.nodes) + 1}", self._directives))

    def snapshot(self) -> CachesSnapshot:
        """Return the current state of the servers. `up` is false for an unresponsive one."""
        return CachesSnapshot(
            self.now, tuple(self._observer.snapshot(each) for each in self.caches)
        )
