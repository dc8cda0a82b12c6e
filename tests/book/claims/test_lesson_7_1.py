"""The strategies of lesson 7.1, taken from its notebook: judged by the search and on real Redis."""

import sqlite3
from contextlib import closing
from functools import partial

import pytest

from redislab import SingleLab
from redislab.caching import (
    Application,
    Arrival,
    FreshAfter,
    NeverStale,
    StaleAtMost,
    Stepper,
    find_stale_read,
)
from redislab.caching.strategies import strategy
from tests.notebooks.definitions import lesson_code, load_definitions
from tests.tiers import sweep

LAG = {"replica_lag": 0.3}
SLOW = {"max_pause": 2}
BROKEN = [
    ("get", "write_then_delete", FreshAfter(60), {}),
    ("get", "delete_then_write", FreshAfter(60), {}),
    ("get", "write_then_set", FreshAfter(60), {}),
    ("get", "set_then_write", FreshAfter(60), {}),
    ("get_with_ttl", "write_then_delete", NeverStale(), {}),
    ("get_with_ttl", "write_then_delete", StaleAtMost(5), {}),
    ("get", "double_delete", NeverStale(), {}),
    ("get", "double_delete", FreshAfter(60), SLOW),
    ("get_with_lease", "write_then_delete", FreshAfter(60), LAG),
    ("get_with_lease", "write_then_delete", FreshAfter(60), {"faults": ["crash"]}),
    ("get_with_marker", "update_and_mark", FreshAfter(60), {"replica_lag": 1}),
]
CORRECT = [
    ("get_with_ttl", "write_then_delete", StaleAtMost(5.3), {}),
    ("get_with_ttl", "write_then_delete", FreshAfter(5.01), {"faults": True}),
    ("get", "double_delete", StaleAtMost(0.75), {}),
    ("get_with_lease", "write_then_delete", NeverStale(), SLOW),
    ("get_with_marker", "update_and_mark", NeverStale(), LAG),
]
R, W, OTHER = "reader", "writer", "other writer"


@pytest.fixture(scope="module")
def lesson():
    return load_definitions(lesson_code("07-caching/cache-aside"))


def test_every_strategy_of_the_lesson_is_judged(lesson):
    shown = {
        name
        for name, value in lesson.items()
        if hasattr(value, "__code__") and value.__code__.co_varnames[:3] == ("cache", "db", "key")
    }
    assert shown == {name for case in BROKEN + CORRECT for name in case[:2]}


@pytest.mark.end_to_end
@pytest.mark.parametrize(("get", "update", "expect", "options"), BROKEN, ids=str)
def test_search_catches_broken_strategy(lesson, get, update, expect, options):
    result = find_stale_read(lesson[get], lesson[update], expect=expect, shrink=False, **options)
    assert not result.passed


@pytest.mark.end_to_end
@pytest.mark.parametrize(("get", "update", "expect", "options"), sweep(CORRECT), ids=str)
@pytest.mark.parametrize("seeds", sweep([10, 100]))
def test_search_passes_correct_strategy(lesson, get, update, expect, options, seeds):
    result = find_stale_read(lesson[get], lesson[update], expect=expect, seeds=seeds, **options)
    assert result.passed, repr(result)


@pytest.mark.parametrize("source", ["get_with_lease", "get_with_marker", "the opening lab"])
def test_lease_is_given_back_after_a_missing_row_or_a_failed_query(lesson, source):
    with SingleLab() as lab:
        app = Application(lab, lesson.get(source, strategy("lease").get))
        assert not app.play([Arrival(0, "get", "deleted")]).failures
        lab.run(app.database.restart(0.5))
        failed, _, later = app.play([Arrival(at, "get", "product:1") for at in (0, 1, 2)]).reads
        assert not lab.client().exists("deleted")
    assert failed.failure.problem == "raised DatabaseBusyError"
    assert later.is_hit


@pytest.mark.parametrize(("is_in_transaction", "cached"), [(True, b"$10"), (False, b"$11")])
def test_lease_needs_a_query_outside_an_older_snapshot(lesson, tmp_path, is_in_transaction, cached):
    class Connection(sqlite3.Connection):
        async def read(self, key):
            return self.execute("SELECT price FROM products").fetchall()[0][0]

        async def write(self, key, value):
            self.execute("UPDATE products SET price = ?", (value,))

    connect = partial(sqlite3.connect, tmp_path / "db", isolation_level=None, factory=Connection)
    with SingleLab() as lab, closing(connect()) as reader, closing(connect()) as writer:
        writer.executescript("PRAGMA journal_mode=WAL; CREATE TABLE products AS SELECT '$10' price")
        cache = lab.async_client(decode_responses=True)
        if is_in_transaction:
            reader.executescript("BEGIN; SELECT * FROM products")
        lab.run(lesson["write_then_delete"](cache, writer, "price", "$11"))
        lab.run(lesson["get_with_lease"](cache, reader, "price"))
        assert lab.client().get("price") == cached


@pytest.mark.redis
@pytest.mark.parametrize(
    ("get", "update", "lag", "order", "is_stale"),
    [
        ("get", "write_then_delete", 0, [R, R, W, W, R], True),
        ("get", "write_then_delete", 0, [R, R, W, R, W], False),
        ("get", "delete_then_write", 0, [W, R, R, R, W], True),
        ("get", "write_then_set", 0, [W, OTHER, OTHER, W], True),
        ("get", "set_then_write", 0, [W, OTHER, OTHER, W], True),
        ("get_with_lease", "write_then_delete", 0, [R, R, R, W, W, R], False),
        ("get_with_lease", "write_then_delete", 60, [W, W, R, R, R, R], True),
    ],
    ids=str,
)
def test_interleaving_has_the_same_outcome_on_real_redis(lesson, get, update, lag, order, is_stale):
    with SingleLab("redis") as lab:
        stepper = Stepper(lab, lesson[get], lesson[update], replica_lag=lag)
        stepper.step(*order)
        assert not stepper.app.pending
        assert not stepper.app.report().failures
        cached = lab.client(decode_responses=True).get("price")
        assert (cached not in (None, stepper.stored)) == is_stale
        assert lab.client().ttl("price") == (-1 if is_stale else -2)


@pytest.mark.redis
def test_search_tells_plain_reads_from_leases_on_real_redis(lesson):
    search = partial(find_stale_read, lab=partial(SingleLab, "redis"), shrink=False)
    race = search(lesson["get"], lesson["write_then_delete"])
    assert not race.passed
    leased = search(lesson["get_with_lease"], lesson["write_then_delete"], seeds=race.seed)
    leased.raise_if_failed()
