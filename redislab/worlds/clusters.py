"""A stock redis-py client of a cluster, in any world: its connections are the world's."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import redis
import redis.asyncio
from redis.cluster import RedisCluster
from redis.connection import ConnectionPool

# `RedisCluster` gives these to its connections itself.
_ITS_OWN = ("retry",)


def cluster_client(
    connection: type[redis.Connection], host: str, port: int, options: Mapping[str, Any]
) -> Any:
    """A client that begins at a node, and whose connections are of a class."""

    class Pool(ConnectionPool):
        """Of the connections to one node."""

        def __init__(self, **told: Any) -> None:
            given = {name: value for name, value in told.items() if name not in _ITS_OWN}
            kept = {name: options[name] for name in _ITS_OWN if name in options}
            super().__init__(connection_class=connection, **given, **kept)

    plain = {name: value for name, value in options.items() if name not in _ITS_OWN}
    return RedisCluster.from_url(f"redis://{host}:{port}", connection_pool_class=Pool, **plain)


def async_cluster_client(
    connection: type[redis.asyncio.Connection], host: str, port: int, options: Mapping[str, Any]
) -> Any:
    """The same for asyncio, whose client has no argument for the class."""
    client = redis.asyncio.RedisCluster(host, port, **options)
    client.connection_kwargs["connection_class"] = connection
    for node in client.nodes_manager.startup_nodes.values():
        node.connection_class = connection
    return client
