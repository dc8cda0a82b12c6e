"""What the dashboards show: the shop's counters and every node's INFO, sampled once a second."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import redis

from redislab.incidents.routes import client_options
from redislab.worlds.base import OBSERVER

if TYPE_CHECKING:
    from redislab.labs.lab import Lab

_TIMEOUTS = {"socket_timeout": 0.5, "socket_connect_timeout": 0.5}


@dataclass(frozen=True, slots=True)
class Sample:
    """One second of the system.

    Attributes:
        time: The lab time at its end, in seconds.
        shop: What the shop's `counts` gained since the previous sample.
        nodes: Each node's INFO fields, as redis-py parses them; None if it did not answer. A
            cluster node also has those of CLUSTER INFO.
    """

    time: float
    shop: Counter[str]
    nodes: Mapping[str, Mapping[str, Any] | None]


def shop_totals(samples: Sequence[Sample]) -> Counter[str]:
    """Return the sums of the shop's counters."""
    return sum((sample.shop for sample in samples), Counter())


class Monitor:
    """Polls the nodes from a host that no network fault affects.

    Args:
        lab: The lab.
        counts: The shop's running totals.
    """

    def __init__(self, lab: Lab, counts: Counter[str]) -> None:
        self._lab = lab
        self._counts = counts
        self._previous: Counter[str] = Counter()
        self._clients: dict[str, Any] = {}

    def sample(self, nodes: Sequence[str]) -> Sample:
        """Poll these nodes at once, and return the result."""
        return self._lab.run(self._sample(nodes))

    def call(self, node: str, *words: object) -> Any:
        """Send a command from the monitoring host; raise `redis.RedisError` on failure."""
        return self._lab.run(self._call(node, *words))

    async def _sample(self, names: Sequence[str]) -> Sample:
        infos = await asyncio.gather(*map(self._info, names))
        gained, self._previous = self._counts - self._previous, self._counts.copy()
        return Sample(self._lab.now, gained, dict(zip(names, infos, strict=True)))

    async def _info(self, node: str) -> dict[str, Any] | None:
        try:
            info: dict[str, Any] = await self._call(node, "INFO")
            if info.get("cluster_enabled"):
                info |= await self._call(node, "CLUSTER INFO")
        except redis.RedisError:
            return None
        return info

    async def _call(self, node: str, *words: object) -> Any:
        if node not in self._clients:
            options = client_options() | _TIMEOUTS | {"client_name": "monitoring"}
            self._clients[node] = self._lab.backend.async_client(node, OBSERVER, **options)
        try:
            return await self._clients[node].execute_command(*words)
        except redis.ConnectionError:  # the connection may predate a restart
            return await self._clients[node].execute_command(*words)
