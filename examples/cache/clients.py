"""A redis-py client for each kind of deployment, to use with `async with`.

None connects before its first command, so an application can start while Redis is down.
`options` go to redis-py: for example `password`, `ssl` and `ssl_ca_certs`.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import aclosing, asynccontextmanager
from typing import Any

from redis import exceptions
from redis.asyncio import Redis, RedisCluster, Sentinel
from redis.asyncio.cluster import ClusterNode
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

Address = tuple[str, int]


def settings(**options: Any) -> dict[str, Any]:
    return {
        "decode_responses": True,
        "socket_timeout": 0.5,  # how redis-py notices a hung node
        "socket_connect_timeout": 0.5,
        "retry": Retry(NoBackoff(), 0),  # don't insist on a dead node
        "retry_on_error": [exceptions.ReadOnlyError],  # leave a demoted master
        **options,
    }


def single(host: str, port: int, **options: Any) -> aclosing[Redis]:
    return aclosing(Redis(host=host, port=port, **settings(**options)))


def cluster(nodes: list[Address], **options: Any) -> aclosing[RedisCluster]:
    seeds = [ClusterNode(*node) for node in nodes]
    # By default, transactions reload the slot map only after their fifth connection error.
    options.setdefault("reinitialize_steps", 1)
    return aclosing(RedisCluster(startup_nodes=seeds, **settings(**options)))


@asynccontextmanager
async def sentinel(
    sentinels: list[Address],
    service: str,
    sentinel_options: dict[str, Any] | None = None,
    **options: Any,
) -> AsyncIterator[Redis]:
    manager = _SerialSentinel(sentinels, settings(**(sentinel_options or {})))
    try:
        async with manager.master_for(service, **settings(**options)) as master:
            yield master
    finally:
        for each in manager.sentinels:
            await each.aclose()


class _SerialSentinel(Sentinel):
    """Runs one search for the master at a time.

    redis-py moves the Sentinel that answered to the front of its list. When two searches do that
    at once, they overwrite the one that was down, and the client never asks it again.
    """

    def __init__(self, sentinels: list[Address], options: dict[str, Any]) -> None:
        super().__init__(sentinels, sentinel_kwargs=options)
        self._searching = asyncio.Lock()

    async def discover_master(self, service_name: str) -> Any:
        async with self._searching:
            return await super().discover_master(service_name)
