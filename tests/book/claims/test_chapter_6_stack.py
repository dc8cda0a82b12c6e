"""What lesson 6.2 says about failovers behind a proxy is true of the real programs."""

import pytest

from redislab import StackLab
from tests.versions.advice import on_every_server

pytestmark = [
    pytest.mark.redis,
    pytest.mark.nutcracker,
]

MASTER, REPLICA, PROXY = "redis-1", "redis-2", "proxy-1"


@pytest.fixture
def lab():
    with StackLab(
        world="redis", shards=1, proxies=1, down_after_ms=1000, failover_timeout_ms=3000
    ) as started:
        yield started


def wait_for_reply(lab, command, node, start):
    lab.wait_until(lambda _: lab.cli(command, node).startswith(start), timeout=40, every=0.25)


@on_every_server()
def test_wait_covers_only_the_writes_of_its_own_connection(lab):
    lab.pause(REPLICA)
    writer = lab.client(MASTER, single_connection_client=True)
    writer.set("greeting", "hello")
    assert writer.wait(1, 100) == 0
    # Like redis-cli, send no handshake: in Redis 7.0, any command updates the offset to wait for.
    assert lab.client(MASTER, protocol=2, driver_info=None).wait(1, 100) == 1


@on_every_server()
def test_failover_loses_unreplicated_writes_and_leaves_a_master_without_replicas(lab):
    assert lab.cli("CONFIG SET min-replicas-to-write 1", REPLICA) == "OK"
    lab.cut(MASTER, REPLICA)
    assert lab.cli("SET order paid", PROXY) == "OK"
    lab.kill(MASTER)
    wait_for_reply(lab, "GET order", PROXY, "(nil)")
    assert lab.cli("SET order paid", PROXY).startswith("(error) NOREPLICAS")


@on_every_server()
def test_lone_sentinel_can_force_a_failover_and_reconfigures_the_proxy(lab):
    for node in ("sentinel-1", "sentinel-2", MASTER):
        lab.kill(node)
    wait_for_reply(lab, "SET order paid", PROXY, "(error) ERR Connection refused")
    lab.wait_until(lambda _: "+sdown master" in lab.log("sentinel-3"), timeout=20)
    wait_for_reply(lab, "SENTINEL FAILOVER shard-1", "sentinel-3", "OK")
    wait_for_reply(lab, "SET order paid", PROXY, "OK")
    assert lab.master("shard-1").name == REPLICA
