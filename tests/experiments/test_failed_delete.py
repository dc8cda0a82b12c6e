"""A trial finds the harmful point of a fault, and turns mistakes in a design into messages."""

import asyncio

import pytest
import redis

from redislab.caching import ApplicationError, watchdog
from redislab.caching.invalidation import delete_then_write, get
from redislab.caching.strategies import write_then_delete
from redislab.experiments.failed_delete import WORKER_FAULTS, Design, Store, run_trial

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


def test_a_failover_is_drawn_with_a_lane_for_each_server():
    async def update(cache, db, key, value):
        await db.write(key, value)
        await cache.delete(key)

    state = run_trial(Design(get, update), "failover").draw().recording.frames[-1].state
    assert state["lanes"] == ["reader", "cache", "cache replica", "database", "writer"]
    calls = [(target, text) for _, target, text in state["rows"] if target.startswith("cache")]
    assert calls == [("cache", "DEL tea -> 1"), ("cache replica", "GET tea -> $10")]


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


def test_outbox_ids_are_taken_before_the_commit():
    async def update(_cache, db, key, value):
        async with db.transaction() as transaction:
            transaction.write(key, value)
            transaction.add_to_outbox(key)

    async def remove_up_to_the_last(cache, db):
        if rows := await db.outbox():
            await cache.delete(*[row.key for row in rows])
            await db.remove_from_outbox(*range(rows[-1].id + 1))

    design = Design(get, update, remove_up_to_the_last)
    assert run_trial(design, "two writers").outcome == "ok"
    assert run_trial(design, "late commit").outcome == "stale"


@pytest.mark.parametrize("fault", [each for each in WORKER_FAULTS if "outage" not in each])
def test_worker_fault_leaves_a_design_without_a_worker_alone(fault):
    assert run_trial(PLAIN, fault).outcome == "ok"


def test_command_that_times_out_on_a_frozen_redis_still_runs():
    async def count(cache, db):
        if await db.changes():
            await db.confirm(1)
            try:
                await cache.incr("count")
            except redis.TimeoutError:
                await cache.incr("count")

    calls = run_trial(Design(get, write_then_delete, count), "frozen Redis").calls
    increments = [call.text for call in calls if call.text.startswith("INCR")]
    assert increments == ["INCRBY count 1 -> TimeoutError", "INCRBY count 1 -> 2"]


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
