"""Mixed clusters of newer servers and our nodes: failover and slot migration work both ways.

Cluster bus messages from Redis 8 and Valkey 9 carry more extensions after the gossip section than
those of 7.0, and newer servers identify shards by IDs that our nodes do not have.
"""

from __future__ import annotations

import os

import pytest

from redislab.cluster.slots import key_slot
from redislab.labs.cluster import ClusterLab
from redislab.worlds import programs
from tests.patience import until
from tests.versions.packages import IN_CLUSTERS, program

NAMES = os.environ.get("SERVERS", " ".join(IN_CLUSTERS)).split()

pytestmark = [pytest.mark.redis, pytest.mark.slow, pytest.mark.timeout(600)]


@pytest.fixture(params=NAMES)
def server(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> str:
    """Select the real server version that joins our nodes, and return its name."""
    if request.param == "redis-6.2":
        pytest.skip("a replica on Redis 6.2 cannot read the RDB format of 7.0, which ours sends")
    path = program(request.param)
    if path is None:
        pytest.skip(f"{request.param} is not installed (`make servers` installs it, on Linux)")
    monkeypatch.setenv(programs.CHOICE, str(path))
    return request.param


@pytest.mark.turns(6)
def test_later_servers_and_ours_replace_each_other(server: str) -> None:
    # The masters are real, ours, real; each has a replica of the other kind.
    later = [0, 2, 4]
    with ClusterLab(node_timeout_ms=3000, world="live", real_servers=later, seed=1) as lab:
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
        for place in (0, 1):  # a message published on one kind of node reaches the other
            here, elsewhere = (list(lab.nodes.values())[each] for each in (place, 1 - place))
            heard = lab.client(elsewhere).pubsub(ignore_subscribe_messages=True)
            heard.subscribe("news")
            heard.get_message(timeout=20)
            lab.client(here).publish("news", "it works")
            until(lambda heard=heard: heard.get_message(timeout=1))
        kinds = {name: place in later for place, name in enumerate(lab.nodes)}
        there = lab.owner("x")
        other = next(each for each in lab.masters if kinds[each.name] != kinds[there.name])
        writer = lab.writer(rate=50)
        for target in (other, there):  # to the other kind of node, and back
            lab.reshard(target, [key_slot(b"x")], lab.owner("x"))
            lab.wait_until(lambda now: now.settled, 120)
            assert lab.owner("x") == target
            assert client.get("x") == "y"
        lab.wait_until(lambda _: len(writer.acknowledged) > 20, 60)
        writer.stop()
        assert not writer.lost()
