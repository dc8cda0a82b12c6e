"""Tests of the cluster client's redirect counters and slot map."""

import asyncio
from unittest.mock import AsyncMock

import pytest
from redis.exceptions import AskError, MovedError, RedisError, TryAgainError

from redislab import ClusterLab
from redislab.labs.cluster.slot_client import SlotClient
from redislab.worlds.base import CLIENT


def test_redirects_are_counted_by_the_node_that_sent_them(monkeypatch):
    seed = AsyncMock(response_callbacks={})
    seed.execute_command.return_value = [[0, 16383, [b"a", 1]]]
    client = SlotClient(lambda _: seed, [("a", 1)])
    replies = [MovedError("12539 b:2"), TryAgainError("later"), AskError("12539 c:3"), b"value"]
    monkeypatch.setattr(client, "_send", AsyncMock(side_effect=replies))
    assert asyncio.run(client.execute("key", "GET", "key")) == (b"value", ("c", 3))
    assert client.redirects.by_node == {"a:1": 1, "b:2": 1}


def test_giving_up_on_tryagain_does_not_blame_redirects(monkeypatch):
    with ClusterLab(masters=1, replicas=0) as lab:
        client = lab.slot_client()
        monkeypatch.setattr(client, "_send", AsyncMock(side_effect=TryAgainError("later")))
        with pytest.raises(RedisError, match=r"too many TRYAGAIN replies \(16\)"):
            lab.run(client.execute("key", "GET", "key"))
        lab.run(client.aclose())


def test_refresh_skips_a_node_that_was_reset():
    with ClusterLab(replicas=0) as lab:
        addresses = {(each.host, each.port): name for name, each in lab.nodes.items()}
        client = SlotClient(
            lambda address: lab.backend.async_client(addresses[address], CLIENT), [*addresses]
        )
        assert lab.cli("CLUSTER RESET", "redis-1") == "OK"
        lab.run(client.refresh())
        assert len(client.slot_map) == 16384
        for name in ("redis-2", "redis-3"):
            lab.cli("CLUSTER RESET", name)
        lab.run(client.refresh())
        assert (client.slot_map, client.redirects.refreshed) == ({}, 2)
        lab.run(client.aclose())


def test_a_writer_survives_a_slot_map_with_an_address_that_no_node_has():
    with ClusterLab(masters=1, replicas=0) as lab:
        lab.cli("CONFIG SET cluster-announce-port 7000")
        writer = lab.writer()
        lab.run_for(1)
        assert "no node is at 192.0.2.1:7000" in writer.failed[0].error
        lab.cli("CONFIG SET cluster-announce-port 0")
        lab.run_for(1)
        assert writer.acknowledged
