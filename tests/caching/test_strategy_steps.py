"""The commands that each built-in strategy sends, in their order."""

from contextlib import closing

import pytest

from redislab.caching import Application, Arrival, Database, Workload
from redislab.caching.strategies import strategy
from redislab.labs.single import SingleLab


@pytest.fixture
def play():
    """Return a function that plays requests for the key `k` on a strategy with a TTL of 2 s."""
    with closing(SingleLab()) as lab:

        def run(name, *arrivals):
            database = Database(rows={"k": "old"})
            with Application(
                lab, *strategy(name, 2), database=database, workload=Workload(keys=1)
            ) as app:
                report = app.play(arrivals)
                app.advance(0.6)
                return report, lab.client(decode_responses=True)

        yield run


def names(request):
    return " ".join(step.command.split()[0] for step in request.steps)


@pytest.mark.parametrize(
    ("name", "steps", "cached"),
    [
        ("write, then delete", "write DEL", None),
        ("delete, then write", "DEL write", None),
        ("write, then set", "write SET", "new"),
        ("set, then write", "SET write", "new"),
    ],
)
def test_update_takes_its_steps_in_order(play, name, steps, cached):
    report, client = play(name, Arrival(0, "get", "k"), Arrival(0.1, "update", "k", "new"))
    assert (names(report.requests[1]), client.get("k")) == (steps, cached)


def test_second_delete_removes_what_was_cached_after_the_first(play):
    report, client = play(
        "delayed double delete", Arrival(0, "update", "k", "new"), Arrival(0.1, "get", "k")
    )
    assert (names(report.requests[1]), client.get("k")) == ("GET read SET", None)


@pytest.mark.parametrize(
    ("name", "queries"), [("no cache", 4), ("cache-aside", 3), ("single flight", 1), ("lease", 3)]
)
def test_simultaneous_misses_query_the_database(play, name, queries):
    report, client = play(name, *[Arrival(0, "get", "k")] * 3, Arrival(0.2, "get", "k"))
    assert ({each.value for each in report.requests}, len(report.queries)) == ({"old"}, queries)
    assert client.exists("lock:k") == 0


@pytest.mark.parametrize("name", ["cache-aside", "TTL jitter", "single flight", "lease"])
def test_missing_row_leaves_nothing_in_the_cache(play, name):
    report, client = play(name, Arrival(0, "get", "missing"))
    assert (report.failures, client.dbsize()) == ((), 0)


def test_ttl_is_in_seconds(play):
    _, client = play("cache-aside", Arrival(0, "get", "k"))
    assert client.pttl("k") == pytest.approx(1400, abs=20)
