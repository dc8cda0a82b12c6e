"""The options of a cluster client reach redis-py, in a simulation and on real ports."""

from contextlib import closing

import pytest
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.worlds import make_world
from redislab.worlds.base import CLIENT, NodeSpec
from redislab.worlds.cluster_client import cluster_client


@pytest.mark.parametrize("world_name", ["sim", "live"])
def test_cluster_client_and_its_connections_keep_their_retry_policies(world_name):
    with closing(make_world(world_name)) as world:
        node = world.start(NodeSpec("only", {"cluster-enabled": "yes"}))
        world.client("only").execute_command("CLUSTER ADDSLOTSRANGE", 0, 16383)
        options = {"retry": Retry(NoBackoff(), 5), "socket_timeout": 42}
        connection = world.connection_class(CLIENT, options)
        client = cluster_client(connection, node.host, node.port, options, Retry(NoBackoff(), 7))
        world.register_client(client)
        made = client.get_default_node().redis_connection.connection_pool.make_connection()
        assert client.retry.get_retries() == 7
        assert (made.retry.get_retries(), made.socket_timeout) == (5, 42)
