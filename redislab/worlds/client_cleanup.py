"""Close the redis-py clients that a world owns: blocking, asyncio and cluster clients.

This uses redis-py's private names, because it has no public way to close a client from outside the
client's loop.
"""

from __future__ import annotations

import contextlib
from typing import Any

import redis
import redis.asyncio

from redislab.worlds.base import AnyClient


def pool_of(client: AnyClient) -> Any:
    """Return a client's connection factory, with `connection_class` and `connection_kwargs`."""
    if isinstance(client, redis.asyncio.RedisCluster):
        return next(iter(client.nodes_manager.startup_nodes.values()))
    return client.connection_pool


async def aclose_client(client: AnyClient) -> None:
    """Close a client on the loop that its connections belong to."""
    if isinstance(client, redis.Redis):
        client.close()
        return
    await client.aclose()
    if isinstance(client, redis.asyncio.RedisCluster):
        # After a failure, the client considers itself closed although it still has connections.
        await client.nodes_manager.aclose()
        await client.nodes_manager.aclose("startup_nodes")


def close_client(client: AnyClient) -> None:
    """Close a client's connections, whichever loop they belong to."""
    if isinstance(client, redis.Redis):
        client.close()
        return
    if isinstance(client, redis.asyncio.RedisCluster):
        client._initialize = True  # as after `aclose`; otherwise it warns when collected
        manager: Any = client.nodes_manager
        manager.default_node = None  # the same for redis-py 8.2
    for connection in connections_of(client):
        writer = connection._writer
        if writer is not None and not writer._loop.is_closed():
            # Its loop may have been closed since the check.
            with contextlib.suppress(RuntimeError):
                writer._loop.call_soon_threadsafe(connection._close)


def connections_of(client: redis.asyncio.Redis | redis.asyncio.RedisCluster) -> list[Any]:
    """Return all connections that an asyncio client has created."""
    if isinstance(client, redis.asyncio.RedisCluster):
        nodes = [*client.get_nodes(), *client.nodes_manager.startup_nodes.values()]
        return [connection for node in nodes for connection in node._connections]
    pool: Any = client.connection_pool
    return [*pool._available_connections, *pool._in_use_connections]
