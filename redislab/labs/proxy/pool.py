"""The server pool configuration that all proxies of a lab share.

It is plain data. `directives` returns the contents of the configuration file, and `placement` the
resulting key-to-shard mapping. Neither does any I/O, so a lab can compute a key's shard exactly as
the proxies do.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from random import Random
from typing import Any, TypedDict

from redislab.labs.core.arguments import DistributionName, HashName
from redislab.ring.placement import Placement
from redislab.ring.servers import Server


class PoolChanges(TypedDict, total=False):
    """The pool settings that can change while the proxies run; see `RingLab` for their meaning."""

    distribution: DistributionName
    hash: HashName
    hash_tag: str
    weights: Mapping[str, int]
    auto_eject: bool
    server_failure_limit: int
    server_retry_timeout_ms: int
    timeout_ms: int | None
    proxy_config: Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class PoolConfig:
    """The configuration of a proxy's server pool.

    Attributes:
        servers: The servers by shard name, in the order in which they were added.
        distribution, hash, hash_tag: How a key is mapped to a server.
        auto_eject: Whether a failing server is temporarily ejected.
        server_failure_limit: The number of consecutive failures that triggers an ejection.
        server_retry_timeout_ms: The duration of an ejection.
        timeout_ms: The time that a reply may take. None sets no limit.
        password: The password for clients and servers, or None.
        proxy_config: Additional pool settings, and the options in `worlds.proxies.OPTIONS`.
    """

    servers: Mapping[str, Server] = field(default_factory=dict)
    distribution: DistributionName = "ketama"
    hash: HashName = "fnv1a_64"
    hash_tag: str = ""
    auto_eject: bool = True
    server_failure_limit: int = 1
    server_retry_timeout_ms: int = 2000
    timeout_ms: int | None = 400
    password: str | None = None
    proxy_config: Mapping[str, Any] = field(default_factory=dict)

    def directives(self) -> dict[str, str | tuple[str, ...]]:
        """Return the settings for a proxy's `NodeSpec`, omitting empty values."""
        settings: dict[str, Any] = {
            "hash": self.hash,
            "distribution": self.distribution,
            "hash_tag": self.hash_tag,
            "redis": "true",
            "redis_auth": self.password or "",
            "timeout": "" if self.timeout_ms is None else str(self.timeout_ms),
            "auto_eject_hosts": "true" if self.auto_eject else "false",
            "server_failure_limit": str(self.server_failure_limit),
            "server_retry_timeout": str(self.server_retry_timeout_ms),
            "servers": tuple(str(each) for each in self.servers.values()),
            **self.proxy_config,
        }
        return {name: value for name, value in settings.items() if value != ""}

    def placement(self, rng: Random) -> Placement:
        """Return the key-to-server mapping that applies while no server is ejected.

        Args:
            rng: The random source for the "random" distribution.

        Raises:
            ValueError: The hash or distribution is unknown, the hash tag is not two characters, or
                there are no servers.
        """
        return Placement(
            list(self.servers.values()),
            hash=self.hash,
            distribution=self.distribution,
            hash_tag=self.hash_tag,
            random=rng if self.distribution == "random" else None,
        )


def check_weight(weight: int) -> int:
    """Return a shard weight unchanged; raise ValueError unless it is a positive integer."""
    if not isinstance(weight, int) or weight < 1:
        raise ValueError(f"a weight must be a positive integer, not {weight!r}")
    return weight
