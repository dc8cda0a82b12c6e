"""Mixed clusters of newer servers and our nodes: failover and slot migration work both ways.

Cluster bus messages from Redis 8 and Valkey 9 carry more extensions after the gossip section than
those of 7.0, and newer servers identify shards by IDs that our nodes do not have.
"""

import os

import pytest

from redislab.cluster.slots import key_slot
from redislab.labs.cluster.lab import ClusterLab
from redislab.worlds import programs
from tests.prerequisites import needs
from tests.tiers import sweep
from tests.versions.packages import MIXED_CLUSTER_SERVERS
from tests.waiting import until

SERVER_NAMES = os.environ.get("SERVERS", " ".join(MIXED_CLUSTER_SERVERS)).split()

pytestmark = [pytest.mark.redis, pytest.mark.timeout(600)]


@pytest.fixture(params=sweep(SERVER_NAMES))
def server(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> str:
    """Select the real server version that joins our nodes, and return its name."""
    if request.param == "redis-6.2":
        pytest.skip("a replica on Redis 6.2 cannot read the RDB format of 7.0, which ours sends")
    monkeypatch.setenv(programs.SERVER_ENV_VAR, needs(request.param))
    return request.param


def test_newer_servers_and_our_nodes_fail_over_and_migrate_slots_to_each_other(server: str) -> None:
    # The masters are real, ours, real; each has a replica of the other kind.
    real_indexes = [0, 2, 4]
    with ClusterLab(node_timeout_ms=3000, world="live", real_servers=real_indexes, seed=1) as lab:
        client = lab.client(decode_responses=True)
        client.set("greeting", "hello")
        client.set("x", "y")
        slot = key_slot(b"greeting")
        for _ in range(2):  # fail over from one kind of node to the other, and back
            dead = lab.owner("greeting")
            lab.kill(dead)
            lab.wait_until(
                lambda now, dead=dead: now.ok and now.owner(slot) not in {"", dead.name}, 120
            )
            assert client.get("greeting") == "hello"
            lab.restart(dead)
            lab.wait_until(lambda now: now.settled, 120)
        for index in (0, 1):  # a message published on one kind of node reaches the other
            publishing_node, subscribing_node = (
                list(lab.nodes.values())[each] for each in (index, 1 - index)
            )
            subscriber = lab.client(subscribing_node).pubsub(ignore_subscribe_messages=True)
            subscriber.subscribe("news")
            subscriber.get_message(timeout=20)
            lab.client(publishing_node).publish("news", "it works")
            until(lambda subscriber=subscriber: subscriber.get_message(timeout=1))
        is_real = {name: index in real_indexes for index, name in enumerate(lab.nodes)}
        original_owner = lab.owner("x")
        other = next(
            each for each in lab.masters if is_real[each.name] != is_real[original_owner.name]
        )
        writer = lab.writer(rate=50)
        for target in (other, original_owner):  # to the other kind of node, and back
            lab.reshard(target, [key_slot(b"x")], lab.owner("x"))
            lab.wait_until(lambda now: now.settled, 120)
            assert lab.owner("x") == target
            assert client.get("x") == "y"
        lab.wait_until(lambda _: len(writer.acknowledged) > 20, 60)
        writer.stop()
        assert not writer.lost()
