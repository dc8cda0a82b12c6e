"""How an application finds the right server: by a DNS name, by Sentinel, or by the slot map."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Protocol

import redis
from redis.asyncio.retry import Retry
from redis.asyncio.sentinel import MasterNotFoundError
from redis.backoff import NoBackoff

from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.sentinel.lab import SentinelLab

if TYPE_CHECKING:
    from redislab.labs.lab import Lab

TIMEOUT_SECONDS = 1.0


class Route(Protocol):
    """One client of an application."""

    async def send(self, command: str, key: str, *args: object) -> Any:
        """Send a command to the server of its first key; raise `redis.RedisError` on failure."""

    async def close(self) -> None:
        """Close the connections. The next command opens a new one."""


def uses_dns(lab: Lab) -> bool:
    """Return whether a lab's clients find the master by its DNS name."""
    return not isinstance(lab, ClusterLab | SentinelLab)


def open_route(lab: Lab, resolve: Callable[[], str], client_name: str) -> Route:
    """Return a client that suits the lab. `resolve` returns the node behind the DNS name."""
    options = client_options() | {"client_name": client_name}
    if isinstance(lab, ClusterLab):
        return _ClusterRoute(lab, options)
    if isinstance(lab, SentinelLab):
        return _SentinelRoute(lab, options)
    return _DnsRoute(lab, resolve, options)


def client_options() -> dict[str, Any]:
    """Return the options of an asyncio client that reports every failure instead of retrying."""
    return {
        "socket_timeout": TIMEOUT_SECONDS,
        "socket_connect_timeout": TIMEOUT_SECONDS,
        "retry": Retry(NoBackoff(), 0),
        "protocol": 2,  # the default, and with it the shape of replies, depends on the release
        "decode_responses": True,
        "encoding_errors": "replace",
    }


class _ClusterRoute:
    def __init__(self, lab: ClusterLab, options: dict[str, Any]) -> None:
        self._open = partial(lab.slot_client, **options)
        self._client = self._open()

    async def send(self, command: str, key: str, *args: object) -> Any:
        try:
            return (await self._client.execute(key, command, key, *args))[0]
        except KeyError as error:  # a player has made a node announce a foreign address
            raise redis.ConnectionError(f"no route to {error}") from None

    async def close(self) -> None:
        client, self._client = self._client, self._open()  # the old slot map may name dead nodes
        await client.aclose()


class _SentinelRoute:
    def __init__(self, lab: SentinelLab, options: dict[str, Any]) -> None:
        self._client: Any = lab.async_client(**options)

    async def send(self, command: str, key: str, *args: object) -> Any:
        try:
            return await self._client.execute_command(command, key, *args)
        except MasterNotFoundError as error:  # redis-py appends the repr of each failed client
            raise MasterNotFoundError(str(error).partition(" : ")[0]) from None

    async def close(self) -> None:
        await self._client.connection_pool.disconnect()


class _DnsRoute:
    """Like most clients, it looks the name up only when it opens a connection."""

    def __init__(self, lab: Lab, resolve: Callable[[], str], options: dict[str, Any]) -> None:
        self._resolve = resolve
        self._clients: dict[str, Any] = {
            name: lab.backend.async_client(name, single_connection_client=True, **options)
            for name in lab.nodes
        }
        self._current: Any = None

    async def send(self, command: str, key: str, *args: object) -> Any:
        if self._current is None:
            self._current = self._clients[self._resolve()]
        try:
            return await self._current.execute_command(command, key, *args)
        except redis.ConnectionError, redis.TimeoutError:
            await self.close()
            raise

    async def close(self) -> None:
        client, self._current = self._current, None
        if client is not None:
            await client.connection_pool.disconnect()
