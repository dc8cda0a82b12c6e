"""A trial finds the harmful point of a fault, and turns mistakes in a design into messages."""

import asyncio

import pytest

from redislab.caching import ApplicationError, watchdog
from redislab.caching.invalidation import delete_then_write, get
from redislab.caching.strategies import write_then_delete
from redislab.experiments.failed_delete import Design, Store, run_trial

PLAIN = Design(get, write_then_delete)


def test_crash_is_tried_between_later_steps_too_and_skips_finally():
    async def update(cache, db, key, value):
        await cache.ping()
        await cache.ping()
        try:
            await db.write(key, value)
        finally:
            await cache.delete(key)

    trial = run_trial(Design(get, update), "writer crash")
    assert [call.text for call in trial.calls][-3:] == [
        "db.write tea $12 -> OK",
        "crashes",
        "GET tea -> $10",
    ]
    assert "returned '$10'" in trial.draw().text()


def test_update_that_fails_before_it_writes_is_refused():
    trial = run_trial(Design(get, delete_then_write), "short outage")
    assert trial.outcome == "refused"
    assert trial.draw() is trial


def test_update_that_never_writes_is_lost():
    async def update(cache, _db, key, value):
        await cache.set(key, value)

    assert run_trial(Design(get, update), "none").outcome == "lost"


def test_transaction_that_raises_commits_nothing():
    async def update(db):
        async with db.transaction() as transaction:
            transaction.write("tea", "$12")
            transaction.add_to_outbox("tea")
            raise KeyError("tea")

    db = Store({"tea": "$10"})
    with pytest.raises(KeyError):
        asyncio.run(update(db))
    assert (db.rows, asyncio.run(db.outbox())) == ({"tea": "$10"}, [])


async def polls_forever(_cache, db):
    while True:
        await db.outbox()


async def swallows_cancellation(_cache, db):
    while True:
        try:
            await db.outbox()
        except:  # noqa: E722 - the mistake under test
            continue


async def spins(_cache, _db):
    while True:
        pass


async def passes_a_list(_cache, db):
    await db.remove_from_outbox([1])


@pytest.mark.parametrize(
    ("worker", "message"),
    [
        (polls_forever, "hasn't returned after 10 s"),
        (swallows_cancellation, "hasn't returned after 10 s"),
        (spins, "never finishes"),
        (passes_a_list, "raised TypeError .* an argument of its own"),
    ],
)
def test_mistake_in_a_worker_is_reported_with_its_name(worker, message, monkeypatch):
    if worker is spins:
        monkeypatch.setattr(watchdog, "SPIN_SECONDS", 0.1)
    with pytest.raises(ApplicationError, match=rf"{worker.__name__}\(\) {message}"):
        run_trial(Design(get, write_then_delete, worker), "none")


def test_invalid_arguments_are_rejected():
    with pytest.raises(ValueError, match="available: none, short outage"):
        run_trial(PLAIN, "flood")
    with pytest.raises(ValueError, match="at least one update"):
        run_trial(PLAIN, "none", updates=[])
    with pytest.raises(TypeError, match=r"worker\(cache, db\)"):
        run_trial(Design(get, write_then_delete, get), "none")
