"""A restarted Cluster master that learns of its replacement while still loading its data."""

from redislab.cluster.node import ClusterNode
from tests.cluster.sim_cluster import SimCluster, keys_of

KEYS = keys_of(0, 20)
PUSHES_PER_KEY = 10
SLOW_LOAD_CONFIG = {"key-load-delay": 10_000, "repl-diskless-sync-delay": 0}


def read_lists(cluster, name):
    client = cluster.client(name, decode_responses=True)
    client.execute_command("READONLY")
    return [client.lrange(key, 0, -1) for key in KEYS]


def test_remaining_aof_is_not_replayed_onto_the_new_masters_data(monkeypatch):
    # Process bus messages while loading, as a replica does, so only the replication guard is left.
    monkeypatch.setattr(ClusterNode, "defers_messages", False)
    with SimCluster(appendonly="yes", **SLOW_LOAD_CONFIG) as cluster:
        for n in range(PUSHES_PER_KEY):
            for key in KEYS:
                cluster.clients["cache-1"].rpush(key, n)
        cluster.run_for(1)
        cluster.kill("cache-1")
        cluster.until(lambda: cluster.master_of(0) == "cache-4")
        before = len(cluster.log("cache-1"))
        cluster.restart("cache-1")
        cluster.until(lambda: "Ready to accept" in cluster.log("cache-1")[before:])
        cluster.until(lambda: cluster.node("cache-1").role == "replica" and cluster.is_healthy())
        log = cluster.log("cache-1")[before:]
        assert log.index("Reconfiguring myself as a replica") < log.index("Ready to accept")
        expected = [[str(n) for n in range(PUSHES_PER_KEY)]] * len(KEYS)
        assert read_lists(cluster, "cache-4") == expected
        assert read_lists(cluster, "cache-1") == expected
