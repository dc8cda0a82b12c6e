"""redis-py's cluster clients choose nodes by the lab's seed, never by the module `random`."""

import random

from redis.cluster import LoadBalancingStrategy

from redislab import ClusterLab

RANDOM_REPLICA_OPTIONS = {"load_balancing_strategy": LoadBalancingStrategy.RANDOM_REPLICA}


def test_blocking_client_does_not_use_global_random():
    with ClusterLab(seed=3, replicas=2) as lab:
        before = random.getstate()
        client = lab.client(**RANDOM_REPLICA_OPTIONS)
        assert len({client.get_random_node().name for _ in range(20)}) > 1
        client.nodes_manager.initialize()
        client.get("a")
        client.pipeline().get("a").get("b").execute()
        client.ping(target_nodes=client.RANDOM)
        assert random.getstate() == before


def test_asyncio_client_does_not_use_global_random():
    async def use_random_nodes(client):
        await client.initialize()
        assert len({client.get_random_node().name for _ in range(20)}) > 1
        await client.nodes_manager.initialize()
        await client.get("a")
        await client.ping(target_nodes=client.RANDOM)

    with ClusterLab(seed=3, replicas=2) as lab:
        before = random.getstate()
        lab.run(use_random_nodes(lab.async_client(**RANDOM_REPLICA_OPTIONS)))
        assert random.getstate() == before
