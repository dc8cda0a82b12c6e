"""A restarted master that learns of its successor while it is still loading its own files."""

from redislab.cluster.node import ClusterNode
from tests.cluster.town import Town, keys_of

KEYS = keys_of(0, 20)
ROUNDS = 10
SLOW = {"key-load-delay": 10_000, "repl-diskless-sync-delay": 0}


def lists_of(town, name):
    client = town.client(name, decode_responses=True)
    client.execute_command("READONLY")
    return [client.lrange(key, 0, -1) for key in KEYS]


def test_the_rest_of_its_file_is_not_replayed_onto_the_new_masters_data(monkeypatch):
    # Process bus messages while loading, as a replica does, so only the replication guard is left.
    monkeypatch.setattr(ClusterNode, "defers_messages", False)
    with Town(appendonly="yes", **SLOW) as town:
        for n in range(ROUNDS):
            for key in KEYS:
                town.clients["cache-1"].rpush(key, n)
        town.run_for(1)
        town.kill("cache-1")
        town.until(lambda: town.master_of(0) == "cache-4")
        before = len(town.log("cache-1"))
        town.restart("cache-1")
        town.until(lambda: "Ready to accept" in town.log("cache-1")[before:])
        town.until(lambda: town.node("cache-1").role == "replica" and town.is_well())
        log = town.log("cache-1")[before:]
        assert log.index("Reconfiguring myself as a replica") < log.index("Ready to accept")
        expected = [[str(n) for n in range(ROUNDS)]] * len(KEYS)
        assert lists_of(town, "cache-4") == expected
        assert lists_of(town, "cache-1") == expected
