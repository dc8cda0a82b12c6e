"""The timing rules of the database behind a cache, in virtual time."""

import asyncio

import pytest

from redislab import SingleLab
from redislab.caching import Database
from redislab.caching.database import DatabaseBusyError


@pytest.fixture
def lab():
    with SingleLab(config={"hz": 1}) as lab:
        yield lab


def database(lab, **settings):
    db = Database(latency=0.1, rows={"k": "old"}, **settings)
    db._attach(lambda: lab.now, lambda *_: None)
    return db


def together(lab, *queries):
    """Send queries at once, and return their results, with "busy" for a refused one."""

    async def send():
        return await asyncio.gather(*queries, return_exceptions=True)

    return ["busy" if isinstance(each, DatabaseBusyError) else each for each in lab.run(send())]


@pytest.mark.parametrize(
    ("settings", "reads"),
    [
        ({"workers": 1}, ["new", "new"]),
        ({"workers": 1, "queue_limit": 1}, ["new", "busy"]),
        ({"workers": 2, "queue_limit": 0}, ["old", "busy"]),
        ({"workers": 1, "replica_lag": 0.05}, ["old", "new"]),
    ],
)
def test_read_sees_the_row_as_it_is_when_a_worker_starts_on_it(lab, settings, reads):
    db = database(lab, **settings)
    assert together(lab, db.write("k", "new"), db.read("k"), db.read("k")) == [2, *reads]


def test_primary_does_not_lag(lab):
    db = database(lab, replica_lag=9)
    lab.run(db.write("k", "new"))
    reads = db.read_versioned("k"), db.read_versioned("k", primary=True), db.read_versioned("x")
    assert together(lab, *reads) == [("old", 1), ("new", 2), (None, 0)]


def test_restart_drops_running_and_waiting_queries_and_refuses_new_ones(lab):
    db = database(lab, workers=1)
    queries = db.write("k", "new"), db.write("k", "newer"), db.restart(0.5), db.read("k")
    assert together(lab, *queries) == ["busy", "busy", None, "busy"]
    assert (db.busy_workers, db.queue_length) == (0, 0)
    lab.run_for(0.5)
    assert lab.run(db.read("k")) == "old"
