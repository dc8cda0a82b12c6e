"""`find_failure` names the classic bugs of a Redis lock by default, and passes correct locks."""

import asyncio
import time
from dataclasses import replace
from functools import partial

import pytest

from redislab.caching.locks import LockStrategy, find_failure, run_trial
from tests.caching import lock_lesson
from tests.tiers import sweep

LESSON = lock_lesson.definitions()
STANDARD = lock_lesson.strategy("standard")
SURVIVABLE = ["none", "crash", "late release"]


async def setnx_then_pexpire(cache, db, owner):
    return await cache.setnx("lock", owner) and await cache.pexpire("lock", 2000)


async def exists_then_set(cache, db, owner):
    return not await cache.exists("lock") and await cache.set("lock", owner, px=2000)


async def set_and_read_back(cache, db, owner):
    if await exists_then_set(cache, db, owner):
        await asyncio.sleep(0.05)
        return await cache.get("lock") == owner
    return False


async def no_ttl(cache, db, owner):
    return await cache.set("lock", owner, nx=True)


async def seconds_for_milliseconds(cache, db, owner):
    return await cache.set("lock", owner, nx=True, ex=2000)


async def every_attempt_extends(cache, db, owner):
    return (await cache.pipeline().setnx("lock", owner).pexpire("lock", 2000).execute())[0]


async def takes_over_an_old_lock(cache, db, owner):
    if await cache.setnx("lock", time.time() + 2):
        return True
    if float(await cache.get("lock") or "inf") < time.time():
        await cache.delete("lock")
        return await cache.setnx("lock", time.time() + 2)
    return False


async def shared_owner(cache, db, owner):
    return await cache.set("lock", "locked", nx=True, px=2000)


async def release_shared_owner(cache, db, owner):
    await STANDARD.release(cache, db, "locked")


async def long_lease(cache, db, owner):
    return await cache.set("lock", owner, nx=True, ex=12)


async def blind_renewal(cache, db, owner):
    await cache.pexpire("lock", 2000)


async def get_then_pexpire(cache, db, owner):
    if await cache.get("lock") == owner:
        await cache.pexpire("lock", 2000)


async def renewal_drops_the_ttl(cache, db, owner):
    await cache.set("lock", owner, xx=True)


async def polls(cache, db, owner):
    for _ in range(3):
        if await STANDARD.acquire(cache, db, owner):
            return True
        await asyncio.sleep(0.1)
    return False


async def looks_first(cache, db, owner):
    return not await cache.exists("lock") and await STANDARD.acquire(cache, db, owner)


async def with_watch(command, cache, db, owner):
    async def if_owner(pipeline):
        if await pipeline.get("lock") == owner:
            pipeline.multi()
            pipeline.execute_command(*command)

    await cache.transaction(if_owner, "lock")


async def counts_releases(cache, db, owner):
    await STANDARD.release(cache, db, owner)
    await cache.pipeline().incr("releases").expire("releases", 20).execute()


async def redis_py_acquire(cache, db, owner):
    return await cache.lock("lock", timeout=2).acquire(blocking=False, token=owner)


def standard(**functions):
    return replace(STANDARD, **functions)


DELETE, CAREFUL = LESSON["delete"], LESSON["check_then_delete"]
# Each bug, and the point at which it shows.
BUGS = {
    "SETNX then PEXPIRE": (standard(acquire=setnx_then_pexpire), "crash before command 2 of acq"),
    "EXISTS then SET": (standard(acquire=exists_then_set), "overtake before command 2 of acq"),
    "SET and read back": (standard(acquire=set_and_read_back), "overtake before command 2 of acq"),
    "no TTL": (standard(acquire=no_ttl), "crash before command 1 of release"),
    "EX for PX": (standard(acquire=seconds_for_milliseconds), "crash before command 1 of release"),
    "attempts extend": (standard(acquire=every_attempt_extends), "crash before command 1 of rel"),
    "takeover": (LockStrategy(takes_over_an_old_lock, DELETE), "3 of acquire (abandoned lock)"),
    "DEL": (standard(release=DELETE), "freeze before command 1 of release"),
    "GET then DEL": (standard(release=CAREFUL), "freeze before command 2 of release"),
    "GET then DEL, long TTL": (LockStrategy(long_lease, CAREFUL), "command 2 of release"),
    "shared owner": (LockStrategy(shared_owner, release_shared_owner), "freeze before command 1"),
    "blind renewal": (standard(renew=blind_renewal), "freeze before command 1 of renew"),
    "GET then PEXPIRE": (standard(renew=get_then_pexpire), "freeze before command 2 of renew"),
    "renewal drops the TTL": (
        standard(renew=renewal_drops_the_ttl),
        "crash before command 1 of rel",
    ),
}
CORRECT = {
    **{
        name: lock_lesson.strategy(name)
        for name in ("standard", "watchdog", "redlock", "replicated")
    },
    "long TTL": standard(acquire=long_lease),
    "polling": standard(acquire=polls),
    "EXISTS then SET NX": standard(acquire=looks_first),
    "WATCH": standard(
        release=partial(with_watch, ["DEL", "lock"]),
        renew=partial(with_watch, ["PEXPIRE", "lock", 2000]),
    ),
    "another key with a TTL": standard(release=counts_releases),
    "redis-py's Lock": standard(acquire=redis_py_acquire),
}


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    "name", sweep(BUGS, always=["SETNX then PEXPIRE", "EXISTS then SET", "blind renewal"])
)
def test_default_search_finds_the_bug_at_its_point(name):
    strategy, point = BUGS[name]
    report = find_failure(strategy)
    assert point in report.point, report
    assert run_trial(strategy, report.fault, point=report.point) == report


@pytest.mark.end_to_end
@pytest.mark.parametrize("name", sweep(CORRECT, always=["watchdog"]))
def test_correct_lock_passes_the_faults_that_a_lock_can_survive(name):
    assert find_failure(CORRECT[name], SURVIVABLE, seeds=1) is None


@pytest.mark.end_to_end
@pytest.mark.parametrize("name", sweep(["database_tokens", "strict_fence"]))
def test_fenced_lock_passes_every_fault(name):
    strategy = replace(lock_lesson.strategy(name), renew=LESSON["renew"])
    assert find_failure(strategy, seeds=2, allow_overlap=True) is None


def test_fence_does_not_excuse_renewing_the_next_holders_lock():
    strategy = replace(lock_lesson.strategy("database_tokens"), renew=blind_renewal)
    report = find_failure(strategy, "late release", allow_overlap=True)
    assert (report.verdict, report.lost_updates) == ("wrong owner", 0)
    assert "touched a lock that wasn't its own" in report.summary


@pytest.mark.parametrize(
    ("fault", "verdict"), [("crash", "ok"), ("slow job", "lost update"), ("pause", "lost update")]
)
def test_trial_outlasts_a_long_ttl(fault, verdict):
    assert run_trial(CORRECT["long TTL"], fault).verdict == verdict


def test_point_of_another_fault_is_rejected():
    with pytest.raises(ValueError, match="has no point"):
        run_trial(STANDARD, "restart", point="freeze before the job's read")
