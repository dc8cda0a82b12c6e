"""The enumerated part of the search catches classic bugs, with a seed that misses them."""

import asyncio
import random
from collections import defaultdict
from functools import partial
from itertools import count, repeat

import pytest

from redislab import ClusterLab, RingLab, SentinelLab, SingleLab, StackLab
from redislab.caching import (
    Application,
    ApplicationError,
    Arrival,
    FreshAfter,
    NeverStale,
    StaleAtMost,
    find_stale_read,
    search,
)
from redislab.caching.plans import Plan
from redislab.caching.strategies import strategy, write_then_delete
from tests.tiers import sweep

FILL = """
if redis.call('GET', KEYS[1]) == ARGV[1] then
    return redis.call('SET', KEYS[1], ARGV[2], 'EX', 86400)
end"""


@pytest.fixture(autouse=True)
def _no_random_plans(monkeypatch):
    monkeypatch.setattr(search, "random_plan", lambda *_: Plan(()))


def generations(counter_ttl, value_ttl):
    async def get(cache, db, key):
        name = f"{key}:{await cache.get(f'generation:{key}') or 0}"
        if (value := await cache.get(name)) is None:
            await cache.set(name, value := await db.read(key), ex=value_ttl)
        return value

    async def update(cache, db, key, value):
        await db.write(key, value)
        pipeline = cache.pipeline(transaction=False).incr(f"generation:{key}")
        if counter_ttl:
            pipeline.expire(f"generation:{key}", counter_ttl)
        await pipeline.execute()

    return get, update


def leases(*, is_unique=True, is_atomic=True, ttl=10, waits=False):
    async def get(cache, db, key):
        lease = f"lease:{random.random() if is_unique else ''}"
        while (value := await cache.get(key)) is None or value.startswith("lease:"):
            if await cache.set(key, lease, nx=True, ex=ttl):
                value = await db.read(key)
                if is_atomic:
                    await cache.eval(FILL, 1, key, lease, value)
                elif await cache.get(key) == lease:
                    await cache.set(key, value)
                return value
            if not waits:
                return await db.read(key)
            await asyncio.sleep(0.25)
        return value

    return get, write_then_delete


def tombstones(inner=None, ttl=1):
    async def get(cache, db, key):
        if (value := await cache.get(key)) == "deleted":
            return await db.read(key)
        if inner:
            return await inner(cache, db, key)
        if value is None:
            await cache.set(key, value := await db.read(key), nx=True)
        return value

    async def update(cache, db, key, value):
        await db.write(key, value)
        await cache.set(key, "deleted", ex=ttl)

    return get, update


async def shared_lease(cache, db, key):
    if (value := await cache.get(key)) in (None, "lease", "deleted"):
        await cache.set(key, "lease", nx=True, ex=10)
        await cache.eval(FILL, 1, key, "lease", value := await db.read(key))
    return value


def verifying():
    async def get(cache, db, key):
        if (value := await cache.get(key)) is None:
            await cache.set(key, value := await db.read(key))
            if await db.read(key) != value:
                await cache.delete(key)
        return value

    return get, write_then_delete


def sliding_ttl():
    async def get(cache, db, key):
        if (value := await cache.getex(key, ex=5)) is None:
            await cache.set(key, value := await db.read(key), ex=5)
        return value

    return get, write_then_delete


def double_delete(delay):
    async def update(cache, db, key, value):
        await write_then_delete(cache, db, key, value)
        await asyncio.sleep(delay)
        await cache.delete(key)

    return strategy("cache-aside")[0], update


def separate_expire():
    async def get(cache, db, key):
        if (value := await cache.get(key)) is None:
            await cache.set(key, value := await db.read(key))
            await cache.expire(key, 5)
        return value

    return get, write_then_delete


def local_locks():
    locks = defaultdict(asyncio.Lock)

    def locked(function):
        async def call(cache, db, key, *value):
            async with locks[db, key]:
                return await function(cache, db, key, *value)

        return call

    return tuple(map(locked, strategy("cache-aside")))


BROKEN = {
    "stale set": (strategy("cache-aside"), {}),
    "delete first": (strategy("delete, then write"), {}),
    "write, then set": (strategy("write, then set"), {}),
    "counter expires first": (generations(10, 60), {}),
    "counter expires first, after a day": (generations(86_400, 7 * 86_400), {}),
    "counter starts over": (generations(600, 60), {}),
    "shared lease": (leases(is_unique=False), {}),
    "lease checked apart": (leases(is_atomic=False), {}),
    "short tombstone": (tombstones(), {}),
    "shared lease after a tombstone": (tombstones(shared_lease), {}),
    "verify after SET": (verifying(), {}),
    "crash before verifying": (verifying(), {"expect": FreshAfter(1)}),
    "crash before EXPIRE": (separate_expire(), {"expect": FreshAfter(6)}),
    "sliding TTL": (sliding_ttl(), {"expect": StaleAtMost(6)}),
    "sliding TTL, far below the limit": (sliding_ttl(), {"expect": StaleAtMost(10)}),
    "sliding TTL, for minutes": (sliding_ttl(), {"expect": StaleAtMost(120)}),
    "long tombstone": (tombstones(ttl=5), {}),
    "tombstone for a minute": (tombstones(ttl=60), {}),
    "late second delete": (double_delete(3), {}),
    "crash before DEL": (leases(), {"faults": "crash"}),
    "lagging replica": (leases(), {"replica_lag": 0.3, "max_pause": 0}),
}
CORRECT = {
    "lease": (leases(), {}),
    "waiting for a long lease": (leases(ttl=300, waits=True), {}),
    "counter without a TTL": (generations(None, 60), {}),
    "locks in one process": (local_locks(), {}),
    "TTL": (strategy("cache-aside", 5), {"expect": StaleAtMost(5.3), "faults": "crash"}),
    "double delete": (strategy("delayed double delete"), {"expect": StaleAtMost(0.75)}),
}


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    "name", sweep(BROKEN, always=["counter expires first, after a day", "crash before verifying"])
)
def test_classic_bug_is_found_and_replays(name):
    functions, options = BROKEN[name]
    result = find_stale_read(*functions, seeds=1, **options)
    assert "An enumerated schedule" in repr(result)
    assert result.plan.keys == ["product:1"]
    assert result.replay().calls == result.interleaving.calls


@pytest.mark.end_to_end
@pytest.mark.parametrize("name", ["lagging replica", "crash before DEL"])
def test_interleaving_shows_which_reads_went_to_a_replica(name):
    functions, options = BROKEN[name]
    calls = find_stale_read(*functions, seeds=1, **options).interleaving.calls
    reads = {"(replica)" in call.text for call in calls if call.text.startswith("db.read")}
    assert reads == {"replica_lag" in options}


@pytest.mark.end_to_end
@pytest.mark.parametrize("name", sweep(CORRECT, always=["TTL"]))
def test_correct_code_passes(name):
    functions, options = CORRECT[name]
    result = find_stale_read(*functions, seeds=1, **options)
    result.raise_if_failed()
    assert result.schedules_tried > 10
    assert not result.unwatched_ttl


@pytest.mark.end_to_end
def test_verdict_states_the_stall_that_a_tombstone_outlasted():
    result = find_stale_read(*tombstones(ttl=3600), seeds=1)
    assert "with stalls of up to 2 s" in repr(result)


@pytest.mark.end_to_end
def test_lock_that_outlives_a_crash_for_good_is_reported():
    with pytest.raises(ApplicationError, match=r"still fail long after get\(\) crashed in line"):
        find_stale_read(*leases(ttl=None, waits=True), seeds=1, max_pause=0.2)


@pytest.mark.end_to_end
@pytest.mark.parametrize("lab", sweep([SentinelLab, ClusterLab, RingLab, StackLab]))
def test_larger_lab_waits_for_short_ttls_and_names_a_long_one(lab):
    search_lab = partial(find_stale_read, lab=lab, seeds=1, shrink=False, expect=NeverStale())
    assert not search_lab(*generations(10, 60)).passed
    result = search_lab(*generations(None, 3600), max_pause=0.2)
    assert result.passed
    assert "It didn't wait for a TTL of 3,600 s" in repr(result)


def test_crash_skips_the_cleanup_that_a_dead_process_would_skip():
    with SingleLab() as lab:
        app = Application(lab, *strategy("single flight"))
        (read,) = app.play([Arrival(0, "get", "product:1", crash_before=3)]).reads
        assert read.failure.problem == "crashed"
        assert lab.client().keys() == [b"lock:product:1"]


@pytest.mark.parametrize(
    ("action", "message"),
    [
        (lambda app: app.play([Arrival(1.7e9, "get", "k")]), "seconds from now"),
        (lambda app: app.play([Arrival(2e5, "get", "k")]), "seconds from now"),
        (lambda app: app.play([Arrival(0, "get", "k", pauses=(0, 1e9))]), "its pauses"),
        (lambda app: app.play(repeat(Arrival(0, "get", "k"))), "at most 200,000"),
        (lambda app: app.warm(count()), "at most 1,000,000"),
        (lambda app: app.advance(1.7e9), "at most"),
        (lambda app: app.run(1.7e9), "at most"),
    ],
)
def test_endless_work_is_refused_before_any_time_passes(action, message):
    with SingleLab() as lab:
        app, start = Application(lab, *strategy("cache-aside")), lab.now
        with pytest.raises(ValueError, match=message):
            action(app)
        assert lab.now == pytest.approx(start, abs=0.01)
