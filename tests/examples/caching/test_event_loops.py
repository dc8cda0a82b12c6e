"""`examples/cache` refuses a second event loop, on which it would fail silently or hang."""

import asyncio
import inspect
from concurrent.futures import ThreadPoolExecutor

import pytest
from redis.asyncio import Redis

from examples.cache import clients
from examples.cache.cache import Cache
from redislab import SingleLab
from tests.examples.caching.database import Database

ADVICE = "Create both once per event loop"
METHODS = [name for name, _ in inspect.getmembers(Cache, callable) if not name.startswith("_")]


@pytest.fixture
def lab():
    with SingleLab() as lab:
        yield lab


@pytest.fixture
def cache(lab):
    return Cache(lab.async_client(**clients.settings()), Database({"tea": 10}), prefix="")


def call(cache, name):
    method = getattr(cache, name)
    return method(*["tea"] * len(inspect.signature(method).parameters))


@pytest.mark.parametrize("name", METHODS)
def test_another_thread_is_refused_and_the_first_loop_keeps_working(lab, cache, name):
    assert lab.run(cache.get("tea")) == 10
    with ThreadPoolExecutor(1) as thread, pytest.raises(RuntimeError, match=ADVICE):
        thread.submit(asyncio.run, call(cache, name)).result()
    assert lab.run(cache.get("tea")) == 10
    assert (cache.db.rows, cache.db.queries) == ({"tea": 10}, 1)


@pytest.mark.parametrize("name", METHODS)
def test_a_second_loop_is_refused_after_the_first_has_closed(lab, cache, name):
    asyncio.run(cache.aclose())
    with pytest.raises(RuntimeError, match=ADVICE):
        lab.run(call(cache, name))


def test_a_new_cache_with_another_loops_client_is_refused(lab, cache):
    lab.run(cache.get("tea"))
    with pytest.raises(RuntimeError, match=ADVICE):
        asyncio.run(Cache(cache.redis, cache.db, prefix="").get("tea"))


def test_a_new_client_with_another_loops_pool_is_refused(lab, cache):
    lab.run(cache.get("tea"))
    client = Redis(connection_pool=cache.redis.connection_pool)
    with pytest.raises(RuntimeError, match=ADVICE):
        asyncio.run(Cache(client, cache.db, prefix="").get("tea"))
