"""Stock redis-py cluster clients that connect through a lab's simulated or real network.

The blocking client sleeps between retries, and uses a background thread to resubscribe to shard
channels whose slots have moved. In a simulation, sleeping would not advance virtual time, and two
threads would run the event loop at once. So the simulation uses a subclass that does neither. Other
clients in the process are not affected.

The blocking and asyncio clients both rate-limit their slot map refreshes. In a simulation they get
the virtual clock for that, because a simulated failover ends before a refresh is due on the wall
clock. They also pick nodes at random, so they get a seeded generator to keep runs deterministic.
`Lab.clock` cannot replace these patches: it has no random source, and it applies to a whole thread
rather than to one client.
"""

import asyncio
import time
from collections.abc import Mapping
from random import Random
from types import SimpleNamespace
from typing import Any

import redis
import redis.asyncio
from redis.cluster import ClusterPubSub, RedisCluster
from redis.connection import ConnectionPool
from redis.retry import Retry

from redislab import redis_adapter
from redislab.worlds.sim.blocking import time_module
from redislab.worlds.sim.client import Driver, SeededBackoff, SimConnection, SimRetry

# Options that `RedisCluster` sets on its connections itself.
_MANAGED_OPTIONS = ("retry",)
# A stand-in for the `time` module whose `monotonic` reads the running event loop's clock.
_LOOP_CLOCK = SimpleNamespace(
    **vars(time) | {"monotonic": lambda: asyncio.get_running_loop().time()}
)


def cluster_client(
    connection: type[redis.Connection],
    host: str,
    port: int,
    options: Mapping[str, Any],
    retry: Retry | None = None,
) -> Any:
    """Return a cluster client with the given seed node and connection class.

    `options["retry"]` applies to each connection. The `retry` argument controls how often the
    client tries another node; None uses redis-py's default.
    """

    class Pool(ConnectionPool):
        """The connection pool for one node."""

        def __init__(self, **kwargs: Any) -> None:
            given = {name: value for name, value in kwargs.items() if name not in _MANAGED_OPTIONS}
            overrides = {name: options[name] for name in _MANAGED_OPTIONS if name in options}
            super().__init__(connection_class=connection, **given, **overrides)

    plain = {name: value for name, value in options.items() if name not in _MANAGED_OPTIONS}
    url = f"redis://{host}:{port}"
    if not issubclass(connection, SimConnection):
        return RedisCluster.from_url(url, connection_pool_class=Pool, retry=retry, **plain)
    client: Any = _sim_cluster_class(connection.sim_driver).from_url(
        url, connection_pool_class=Pool, **plain
    )
    redis_adapter.adapt_nodes_manager(
        client.nodes_manager, time_module(connection.sim_driver), connection.sim_driver.random
    )
    backoff = SeededBackoff(connection.sim_driver.random)
    client.set_retry(retry or Retry(backoff, client.retry.get_retries()))
    return client


def async_cluster_client(
    connection: type[redis.asyncio.Connection],
    host: str,
    port: int,
    options: Mapping[str, Any],
    seed: int = 0,
) -> Any:
    """Return an asyncio cluster client, patched because it takes no connection class argument."""
    random = Random(f"cluster client/{seed}")
    client = redis.asyncio.RedisCluster(host, port, **options)
    redis_adapter.seed_async_cluster(client, random)
    client.connection_kwargs["connection_class"] = connection
    for node in client.nodes_manager.startup_nodes.values():
        node.connection_class = connection
    redis_adapter.adapt_nodes_manager(client.nodes_manager, _LOOP_CLOCK, random)
    return client


class _SimPubSub(ClusterPubSub):
    """A pub/sub client whose subscriptions follow their slots without using a thread."""

    def on_slots_changed(self) -> None:
        """Resubscribe after the slot map changed; redis-py logs any exception raised here."""
        if self.shard_channels:
            self.reinitialize_shard_subscriptions()  # type: ignore[no-untyped-call]


def _sim_cluster_class(driver: Driver) -> type[RedisCluster]:
    """Return a blocking cluster client class that waits in virtual time."""
    base = redis_adapter.cluster_class(time_module(driver), driver.random, _SimPubSub)

    class SimCluster(base):  # type: ignore[misc,valid-type]
        """redis-py's `RedisCluster`, running on the virtual clock."""

        sim_driver = driver

        def set_retry(self, retry: Retry) -> None:
            """Set the retry policy, so that transactions back off in virtual time."""
            self.retry = SimRetry(driver, *redis_adapter.policy_of(retry))

    return SimCluster
