"""The checkers of chapter 7 name a forgotten `await`, and suggest only calls that work."""

import pytest

from redislab.caching import invalidation
from redislab.experiments.failed_delete import Design, run_trial
from redislab.lessons.caching import failed_delete, locks, sold_twice


async def drops_the_call(cache, db, owner):
    cache.eval("return 1", 0)


async def returns_the_call(cache, db, owner):
    return cache.pexpire("lock", 2000)


async def compares_the_call(cache, db, owner):
    found = cache.get("lock")
    if found == owner:
        await cache.pexpire("lock", 2000)


async def relay(cache, db):
    rows = await db.outbox()
    cache.delete(*(row.key for row in rows))


async def cancel(cache, order):
    cache.incr("stock")


@pytest.mark.parametrize(
    ("check", "answer"),
    [
        (locks.check_watchdog, drops_the_call),
        (locks.check_watchdog, returns_the_call),
        (locks.check_watchdog, compares_the_call),
        (failed_delete.check_relay, relay),
        (sold_twice.check_cancel, cancel),
    ],
)
def test_a_forgotten_await_is_named(check, answer):
    assert f"of {answer.__name__}() never ran. Is an `await` missing?" in check(answer).message


def test_the_suggested_trial_shows_the_failure():
    async def write_to_cache(cache, db, key, value):
        async with cache.pipeline(transaction=True) as pipe:
            await pipe.set(key, value, ex=60).rpush("pending", f"{key}={value}").execute()

    async def flush(cache, db):
        while entry := await cache.lpop("pending"):
            await db.write(*entry.split("=", 1))

    message = failed_delete.check_flush(flush).message
    assert "await" not in message
    names = {"run_trial": run_trial, "Design": Design, "price": invalidation.get}
    names |= {"write_to_cache": write_to_cache, "flush": flush}
    assert eval(message.partition("To see the calls, run ")[2], names).outcome == "lost"
    with pytest.raises(TypeError, match="takes a Design"):
        run_trial(flush, "none")
