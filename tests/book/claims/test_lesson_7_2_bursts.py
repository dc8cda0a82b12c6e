"""The code to copy from lesson 7.2, with two tenants and with more readers than connections.

The clients are redis-py's own, with its default pool.
"""

import asyncio
from dataclasses import dataclass, field
from types import SimpleNamespace

import pytest
from redis.asyncio import Redis

from redislab import SingleLab
from redislab.worlds.base import CLIENT
from tests.book.claims.test_lesson_7_2_production import load_cell

BURST = 1000
KEY = "product:1"


@dataclass
class Tenant:
    """A database. Like many of an application's objects, it can't be hashed."""

    name: str
    queries: list = field(default_factory=list)

    async def read(self, key):
        self.queries.append(key)
        await asyncio.sleep(0.02)
        return f"{self.name}'s {key}"

    async def write(self, key, value):
        pass


def load_simulated():
    """Load the code with the simulation's clock, which `lab.run` doesn't give to `time`."""
    return load_cell(time=SimpleNamespace(monotonic=lambda: asyncio.get_running_loop().time()))


async def gather(calls):
    return await asyncio.gather(*calls)


@pytest.fixture
def lab():
    with SingleLab() as lab:
        yield lab


def client_of(lab):
    cache = lab.async_client(decode_responses=True)
    assert cache.connection_pool.max_connections == Redis().connection_pool.max_connections
    return cache


@pytest.mark.parametrize("fault", ["endless wait", "dead Redis"])
def test_tenants_with_the_same_key_get_their_own_rows(lab, fault):
    code = load_simulated()
    lab.client().set(KEY, "lease:other")
    calls = [code.get(client_of(lab), Tenant(name), KEY) for name in ("Ada", "Bo")]
    if fault == "dead Redis":
        lab.kill(lab.node)
    assert lab.run(gather(calls)) == [f"Ada's {KEY}", f"Bo's {KEY}"]


@pytest.mark.parametrize(("key_count", "pool_size"), [(1, None), (BURST, None), (BURST, 5)])
def test_burst_of_cached_reads_sends_no_query(lab, key_count, pool_size):
    code, cache, db = load_simulated(), client_of(lab), Tenant("Ada")
    if pool_size:
        cache.connection_pool.max_connections = pool_size
    keys = [f"product:{number % key_count}" for number in range(BURST)]
    lab.client().mset(dict.fromkeys(keys, '"cached"'))
    values = lab.run(gather(code.get(cache, db, key) for key in keys))
    assert len(db.queries) == 0
    assert values == ["cached"] * BURST


def test_burst_of_misses_sends_one_query(lab):
    code, cache, db = load_simulated(), client_of(lab), Tenant("Ada")
    values = lab.run(gather(code.get(cache, db, KEY) for _ in range(BURST // 4)))
    assert len(db.queries) == 1
    assert set(values) == {f"Ada's {KEY}"}


@pytest.mark.parametrize("fault", ["dead", "unreachable"])
def test_burst_without_redis_shares_its_queries(lab, fault):
    code, cache, db = load_simulated(), client_of(lab), Tenant("Ada")
    if fault == "dead":
        lab.kill(lab.node)
    else:
        lab.cut(CLIENT, lab.node)
    start = lab.now
    values = lab.run(gather(code.get(cache, db, KEY) for _ in range(BURST)))
    assert len(db.queries) <= 4
    assert set(values) == {f"Ada's {KEY}"}
    assert lab.now - start <= code.QUEUE_TIMEOUT + code.GATHER + 0.1


@pytest.mark.redis
def test_bursts_on_real_redis_before_and_after_it_dies():
    # A busy machine can delay a reply for longer than the lesson's timeouts.
    patient = load_cell(REDIS_TIMEOUT=60, QUEUE_TIMEOUT=60, DEADLINE=60)
    code, tenants = load_cell(DEADLINE=60), [Tenant("Ada"), Tenant("Bo")]

    async def read_in_bursts(lab):
        host, port = lab.node.host, lab.node.port
        async with Redis(host=host, port=port, decode_responses=True) as cache:
            await cache.set(KEY, '"cached"')
            values = await gather(patient.get(cache, tenants[0], KEY) for _ in range(BURST))
            assert len(tenants[0].queries) == 0
            assert set(values) == {"cached"}

            await asyncio.to_thread(lab.kill, lab.node)
            start = asyncio.get_running_loop().time()
            values = await gather(code.get(cache, db, KEY) for db in tenants * (BURST // 2))
            seconds = asyncio.get_running_loop().time() - start
        assert values == [f"Ada's {KEY}", f"Bo's {KEY}"] * (BURST // 2)
        assert max(len(db.queries) for db in tenants) <= seconds / code.GATHER

    with SingleLab("redis") as lab:
        asyncio.run(read_in_bursts(lab))
