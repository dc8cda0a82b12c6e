"""The runs behind chapter 7's figures follow the rules that the lessons teach."""

import pytest
import redis

from redislab.caching.locks import LockStrategy
from redislab.experiments.cache_tuning import (
    run_double_delete,
    run_handover,
    run_retried_delete,
    run_rush,
    time_hash_scan,
)


async def get(cache, db, key):
    if (value := await cache.get(key)) is None:
        value = await db.read(key)
        await cache.set(key, value)
    return value


def lock_with(**expiry):
    async def acquire(cache, db, owner):
        return await cache.set("lock", owner, nx=True, **expiry)

    async def release(cache, db, owner):
        if await cache.get("lock") == owner:
            await cache.delete("lock")

    return LockStrategy(acquire, release)


@pytest.mark.parametrize(("pause", "is_repaired"), [(0.4, True), (0.6, False)])
def test_second_delete_repairs_the_cache_only_after_the_stale_set(pause, is_repaired):
    run = run_double_delete(get, pause, delay=0.5)
    assert run.is_repaired == is_repaired
    assert (run.stale_set, run.second_delete) == pytest.approx((pause, 0.5), abs=0.05)


def test_smaller_count_splits_the_same_work_into_shorter_calls():
    ((_, whole),) = time_hash_scan(50_000)
    starts, durations = zip(*time_hash_scan(5000), strict=True)
    assert durations == pytest.approx([whole / 10] * 10, rel=0.1)
    assert starts[-1] > sum(durations[:-1])


@pytest.mark.parametrize("count", [0, 10, 75])
def test_count_that_cannot_be_scaled_is_refused(count):
    with pytest.raises(ValueError, match="multiple of 50"):
        time_hash_scan(count)


@pytest.mark.parametrize(("ttl", "lost_updates"), [(2, 1), (4, 0)])
def test_update_is_lost_if_the_job_outlasts_the_lock(ttl, lost_updates):
    run = run_handover(lock_with(ex=ttl), job_seconds=3)
    assert run.lost_updates == lost_updates
    assert run.first_end == pytest.approx(3, abs=0.05)
    assert run.next_start == pytest.approx(min(ttl, 3), abs=0.35)


def test_crash_blocks_the_others_for_the_ttl():
    assert run_handover(lock_with(ex=4), None).next_start == pytest.approx(4, abs=0.35)


@pytest.mark.end_to_end
def test_crash_with_a_lock_that_never_expires_times_out():
    with pytest.raises(TimeoutError, match="no other worker"):
        run_handover(lock_with(), None)


@pytest.mark.parametrize(("outage", "is_fresh", "waited"), [(1, True, 1.45), (3, False, 1.7)])
def test_four_tries_cover_only_a_short_outage(outage, is_fresh, waited):
    run = run_retried_delete(get, tries=4, outage=outage)
    assert run.is_fresh == is_fresh
    assert run.tries == pytest.approx((0, 0.35, 0.8, 1.45), abs=0.05)
    assert run.waited == pytest.approx(waited, abs=0.05)


def test_each_purchase_with_watch_sends_the_other_customers_back():
    async def buy(cache, order):
        async with cache.pipeline() as pipe:
            while True:
                await pipe.watch("stock")
                pipe.multi()
                try:
                    return await pipe.decr("stock").execute()
                except redis.WatchError:
                    continue

    rush = run_rush(buy, customers=4)
    assert (sorted(rush.attempts), rush.ran, rush.refused) == ([1, 2, 3, 4], 4, 6)
