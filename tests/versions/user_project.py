"""A user's tests, which `test_redis_py.py` runs with the plugin."""

import asyncio
import time

import pytest
import redis
import redis.asyncio


@pytest.fixture
def client(redis_url):
    with redis.Redis.from_url(redis_url, socket_timeout=10) as connected:
        yield connected


def test_a_failover_at_the_url(redis_url, client, failover):
    async def increment():
        async with redis.asyncio.Redis.from_url(redis_url) as other:
            return await other.incr("a")

    client.set("a", 1)
    failover()
    assert asyncio.run(increment()) == 2


def test_a_switchover(client, switchover):
    client.ping()
    switchover()
    with pytest.raises(redis.ReadOnlyError):
        client.set("a", 1)


def test_the_other_faults(redis_url, client, redis_faults):
    with redis_faults.lose_reply(), pytest.raises(redis.ConnectionError):
        client.incr("a")
    assert client.get("a") == b"1"
    with redis_faults.full_memory(), pytest.raises(redis.OutOfMemoryError):
        client.set("b", 1)
    with redis_faults.latency(0.1):
        began = time.monotonic()
        client.ping()
        assert time.monotonic() - began >= 0.1
    redis_faults.cold_cache()
    assert client.get("a") is None
    for fault in (redis_faults.partition, redis_faults.freeze):
        hasty = redis.Redis.from_url(redis_url, socket_timeout=0.1, socket_connect_timeout=0.1)
        with hasty, fault(), pytest.raises(redis.TimeoutError):
            hasty.ping()


def test_the_lab_client_follows_a_failover(lab_client, failover):
    lab_client.set("a", 1)
    assert lab_client.wait(1, 900) == 1
    failover()
    assert lab_client.incr("a") == 2


@pytest.mark.parametrize(
    "topology",
    [
        pytest.param(name, marks=pytest.mark.redislab(topology=name))
        for name in ("single", "replication", "sentinel", "cluster", "ring", "stack", "caches")
    ],
)
def test_each_topology(topology, redis_url, redis_lab, redis_faults):
    def connect():
        kind = redis.RedisCluster if topology == "cluster" else redis.Redis
        return kind.from_url(redis_url, protocol=2, driver_info=None)

    assert redis_lab.client("cache-1" if topology == "caches" else None).set("a", 1)
    if topology not in {"single", "ring", "caches"}:
        redis_faults.failover()
    assert connect().incr("a") == 2
    redis_faults.heal()
