"""The roles in a lab whose clients connect to a proxy."""

from __future__ import annotations

from contextlib import suppress
from itertools import count
from typing import TYPE_CHECKING

import redis

from redislab.labs.core.faults.roles import Roles
from redislab.worlds.base import OBSERVER, NodeHandle

if TYPE_CHECKING:
    from redislab.labs.proxy.base import ProxyLab
    from redislab.labs.proxy.ring_lab import RingLab  # noqa: F401 - the base class names it


class ProxyRoles[LabT: ProxyLab](Roles[LabT]):
    """The base class for labs with proxies."""

    def _wait_for_proxies(self, shard: str, server: str) -> None:
        """Wait until a read of one of a shard's keys reaches this server through each proxy."""
        key = next(x for n in count() if self.lab.shard_of(x := f"redislab:probe:{n}") == shard)

        def misses() -> int:
            return int(self.info(server).get("keyspace_misses", 0))

        def is_used_by(proxy: str) -> bool:
            before = misses()
            with self.lab.client(proxy, at=OBSERVER) as client, suppress(redis.ResponseError):
                client.get(key)
            return misses() > before

        self.wait(
            lambda: all(map(is_used_by, filter(self.is_running, self.named("proxy")))),
            f"the proxies did not send the keys of {shard} to {server}",
        )


class RingRoles(ProxyRoles["RingLab"]):
    """Shards without replicas."""

    def named(self, *prefixes: str) -> list[str]:
        """Return the nodes with a prefix, or all, without the shards that have left the pool."""
        pool = self.lab.pool.servers
        return [x for x in super().named(*prefixes) if x in pool or x.startswith("proxy")]

    def entry(self) -> NodeHandle:
        """Return the first proxy."""
        return self.lab.proxies[0]

    def rejoin(self, server: str) -> None:
        """Wait until the proxies use the shard again, which they may have ejected."""
        self._wait_for_proxies(server, server)
