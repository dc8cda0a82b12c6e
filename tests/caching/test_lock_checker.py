"""The lock checker's reports, and its messages for code that misbehaves."""

import asyncio
import inspect
from dataclasses import replace

import pytest

from redislab.caching import ApplicationError, watchdog
from redislab.caching.locks import Hold, LockStrategy, find_failure, run_trial
from redislab.caching.locks.report import overlapping


async def acquire(cache, db, owner):
    return await cache.set("lock", owner, nx=True, px=2000)


async def release(cache, db, owner):
    await cache.delete("lock")


SIMPLE = LockStrategy(acquire, release)


def test_holds_overlap_only_if_they_share_a_moment():
    first, touching = Hold("a", 0, end=1), Hold("b", 1, end=3)
    inside, endless = Hold("c", 2, end=2.5), Hold("d", 4)
    last = Hold("e", 9, end=10)
    found = overlapping([last, inside, first, endless, touching])
    assert found == [(touching, inside), (endless, last)]


def test_same_seed_gives_the_same_trial_and_another_seed_does_not():
    first, again, other = (run_trial(SIMPLE, "pause", seed=seed) for seed in (1, 1, 2))
    assert first == again
    assert first.holds != other.holds


def test_lock_that_admits_everyone_fails_without_any_fault():
    async def always(cache, db, owner):
        return True

    assert run_trial(SIMPLE).verdict == "ok"
    assert run_trial(LockStrategy(always, release)).verdict == "lost update"


def test_lock_that_admits_nobody_is_stuck():
    async def never(cache, db, owner):
        return None

    assert find_failure(LockStrategy(never, release), allow_overlap=True).verdict == "stuck"


def test_lock_without_a_ttl_is_stuck_after_a_crash_but_survives_a_pause():
    async def forever(cache, db, owner):
        return await cache.setnx("lock", owner)

    assert run_trial(LockStrategy(forever, release), "crash").verdict == "stuck"
    assert run_trial(LockStrategy(forever, release), "pause").verdict == "ok"


@pytest.mark.end_to_end
def test_release_with_watch_is_safe_although_it_takes_several_commands():
    async def transactional(cache, db, owner):
        async def delete_own(pipeline):
            if await pipeline.get("lock") == owner:
                pipeline.multi()
                pipeline.delete("lock")

        await cache.transaction(delete_own, "lock")

    reports = [
        run_trial(LockStrategy(acquire, transactional), "late release", seed=n) for n in range(4)
    ]
    assert all("freezes" in repr(report) and report.verdict == "ok" for report in reports)


async def raises(cache, db, owner):
    return {}[owner]


async def hangs(cache, db, owner):
    await asyncio.Event().wait()


async def spins(cache, db, owner):
    while owner: pass  # noqa: E701  # fmt: skip


async def returns_text(cache, db, owner):
    return "OK"


async def forgets_await(cache, db, owner):
    return cache.get("lock")


async def misspells(cache, db, owner):
    await cache.execute_command("DELETE", "lock")


@pytest.mark.parametrize(
    ("role", "function", "problem"),
    [
        (role, function, problem)
        for role in ("acquire", "release", "renew")
        for function, problem in [
            (raises, "raised KeyError"),
            (hangs, "was still waiting"),
            (spins, "never finishes"),
            (forgets_await, "returned a coroutine"),
            (misspells, "raised ResponseError"),
        ]
    ]
    + [("acquire", returns_text, "returned 'OK'")],
)
def test_misbehaving_function_is_named_with_its_line(role, function, problem, monkeypatch):
    monkeypatch.setattr(watchdog, "SPIN_SECONDS", 0.1)
    with pytest.raises(ApplicationError) as caught:
        run_trial(replace(SIMPLE, **{role: function}), "slow job")
    assert str(caught.value).startswith(f"{function.__name__}() {problem}")
    assert f" in line {inspect.getsourcelines(function)[1] + 1} " in str(caught.value)


def test_fence_needs_a_token_and_must_return_a_bool():
    async def with_token(cache, db, owner):
        return await acquire(cache, db, owner) and await db.next_token()

    def forgets_return(row, token):
        row.token = token

    with pytest.raises(ApplicationError, match=r"acquire\(\) returned True in line .* fencing"):
        run_trial(LockStrategy(acquire, release, on_write=forgets_return))
    with pytest.raises(ApplicationError, match=r"forgets_return\(\) in line \d+ returned None"):
        run_trial(LockStrategy(with_token, release, on_write=forgets_return))


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda: LockStrategy(lambda *_: True, release), "coroutine function"),
        (lambda: LockStrategy(acquire, release, on_read=acquire), "plain function"),
        (lambda: LockStrategy(acquire, release, servers=0), "servers"),
        (lambda: run_trial(acquire), "expected LockStrategy"),
        (lambda: run_trial(SIMPLE, "gc"), "no fault 'gc'; available: none, crash"),
        (lambda: find_failure(SIMPLE, seeds=0), "at least one"),
    ],
)
def test_invalid_argument_is_rejected(call, message):
    with pytest.raises((TypeError, ValueError), match=message):
        call()
