"""A stock redis-py client of a cluster, in any world: its connections are the world's.

Apart from its connections, the blocking client sleeps between its tries, and moves subscriptions to
shard channels in a thread. In a simulation the first would let no time pass, and the second would
run the loop while another thread runs it. There it gets a subclass that does neither. Other
clients of the process are not affected.

From redis-py 8.2 on, both clients also limit how often they refresh their slot map. They get the
world's clock for that, because by the wall clock a simulated failover is over before one is due.
And they pick nodes at random. They get a seeded source for that, or one seed would have many
histories. `Lab.clock` cannot do either job: it has no random source, and it belongs to a thread,
while these belong to one client.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Mapping
from random import Random
from types import MethodType, SimpleNamespace
from typing import Any

import redis
import redis.asyncio
from redis.cluster import ClusterPipeline, ClusterPubSub, PipelineStrategy, RedisCluster
from redis.connection import ConnectionPool
from redis.retry import Retry

from redislab.worlds.rebinding import methods_with_globals, subclass_with_globals, with_globals
from redislab.worlds.sim.blocking import time_module
from redislab.worlds.sim.client import Driver, SeededBackoff, SimConnection, SimRetry

# `RedisCluster` gives these to its connections itself.
_ITS_OWN = ("retry",)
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
    """A client that begins at a node, and whose connections are of a class.

    The `retry` among the options is that of a connection. The argument says how often the client
    tries another node; None leaves that to redis-py.
    """

    class Pool(ConnectionPool):
        """Of the connections to one node."""

        def __init__(self, **told: Any) -> None:
            given = {name: value for name, value in told.items() if name not in _ITS_OWN}
            kept = {name: options[name] for name in _ITS_OWN if name in options}
            super().__init__(connection_class=connection, **given, **kept)

    plain = {name: value for name, value in options.items() if name not in _ITS_OWN}
    url = f"redis://{host}:{port}"
    if not issubclass(connection, SimConnection):
        return RedisCluster.from_url(url, connection_pool_class=Pool, retry=retry, **plain)
    client: Any = _simulated(connection.sim_driver).from_url(
        url, connection_pool_class=Pool, **plain
    )
    _adapt_manager(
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
    """The same for asyncio, whose client has no argument for the class."""
    random = Random(f"cluster client/{seed}")
    client = redis.asyncio.RedisCluster(host, port, **options)
    for name, method in methods_with_globals(type(client), random=random).items():
        setattr(client, name, MethodType(method, client))  # callers get the stock class
    client.connection_kwargs["connection_class"] = connection
    for node in client.nodes_manager.startup_nodes.values():
        node.connection_class = connection
    _adapt_manager(client.nodes_manager, _LOOP_CLOCK, random)
    return client


class _SimPubSub(ClusterPubSub):
    """Subscriptions that follow their slots without a thread."""

    def on_slots_changed(self) -> None:
        """The client has learned of other owners; redis-py logs what goes wrong here."""
        if self.shard_channels:
            self.reinitialize_shard_subscriptions()  # type: ignore[no-untyped-call]


def _adapt_manager(manager: Any, clock: SimpleNamespace, random: Random) -> None:
    """Make a client's `NodesManager` time its refreshes by `clock` and pick nodes by `random`."""
    for part in (manager, manager.read_load_balancer):
        part.__class__ = subclass_with_globals(type(part), time=clock, random=random)
    # The blocking client has made its first refresh by the wall clock.
    if getattr(manager, "_last_refresh_at", None) is not None:
        manager._last_refresh_at, manager._refresh_due_at = clock.monotonic(), None


def _simulated(driver: Driver) -> type[RedisCluster]:
    """The class of a blocking client that waits in virtual time."""
    clock = time_module(driver)

    class SimPipeline(ClusterPipeline):
        """It sends by itself what has failed in a batch."""

        __init__ = with_globals(
            ClusterPipeline.__init__,
            PipelineStrategy=subclass_with_globals(PipelineStrategy, time=clock),
        )
        _execute_command = with_globals(ClusterPipeline._execute_command, time=clock)

    class SimCluster(subclass_with_globals(RedisCluster, time=clock, random=driver.random)):  # type: ignore[misc]
        """redis-py's own code, with another clock."""

        sim_driver = driver
        pipeline = with_globals(RedisCluster.pipeline, ClusterPipeline=SimPipeline)
        pubsub = with_globals(RedisCluster.pubsub, ClusterPubSub=_SimPubSub)

        def set_retry(self, retry: Retry) -> None:
            """Transactions wait as this says."""
            self.retry = SimRetry(driver, retry._backoff, retry._retries, retry._supported_errors)

    return SimCluster
