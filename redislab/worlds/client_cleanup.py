"""Close the redis-py clients that a lab has created: blocking, asyncio and cluster clients."""

from typing import Any

# From where they are defined, because a test may have replaced a name such as `redis.Redis`.
from redis.asyncio.cluster import RedisCluster as AsyncRedisCluster
from redis.client import Redis
from redis.cluster import RedisCluster

from redislab import redis_adapter
from redislab.worlds.base import AnyClient


def pool_of(client: AnyClient) -> Any:
    """Return a client's connection factory, with `connection_class` and `connection_kwargs`."""
    if isinstance(client, AsyncRedisCluster):
        return next(iter(client.nodes_manager.startup_nodes.values()))
    if isinstance(client, RedisCluster):
        node: Any = client.nodes_manager.default_node
        return node.redis_connection.connection_pool
    return client.connection_pool


async def aclose_client(client: AnyClient) -> None:
    """Close a client on the loop that its connections belong to."""
    if isinstance(client, Redis | RedisCluster):
        close_client(client)
        return
    await client.aclose()
    if isinstance(client, AsyncRedisCluster):
        # After a failure, the client considers itself closed although it still has connections.
        await client.nodes_manager.aclose()
        await client.nodes_manager.aclose("startup_nodes")


def close_client(client: AnyClient) -> None:
    """Close a client's connections, whichever loop they belong to."""
    if isinstance(client, Redis):
        client.close()
    elif isinstance(client, RedisCluster):
        # Its `close` leaves open the pools of a client that was created from a URL.
        client.disconnect_connection_pools()  # type: ignore[no-untyped-call]
    else:
        redis_adapter.close_threadsafe(client)
