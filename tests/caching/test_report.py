"""The figures of a report and the judgment of stale reads, from hand-made requests."""

import pytest

from redislab.caching.report import make_report
from redislab.caching.requests import Query, Request
from redislab.caching.staleness import UpdateHistory


def request(started, ended, kind="get", **fields):
    return Request(1, kind, "k", started, ended=ended, **fields)


REQUESTS = [
    request(0.5, 1, is_hit=True),
    request(1, 2, failure="timeout", is_retried=True),
    request(1, 3, "update"),
    request(0, 4, failure="timeout"),
]
QUERIES = [Query("read", "k", sent, queue) for sent, queue in ((1, 0), (2, 7), (3, 2))]
REPORT = make_report(REQUESTS, QUERIES, [(1, "a"), (2, "b")], 0, 4)


def test_hit_rate_counts_reads_and_success_rate_counts_users():
    assert (REPORT.hit_rate, REPORT.success_rate) == (1 / 3, 2 / 3)
    assert (REPORT.database_load, REPORT.longest_queue, len(REPORT.failures)) == (0.75, 7, 2)
    empty = REPORT.between(4, 4)
    assert (empty.hit_rate, empty.success_rate, empty.database_load) == (0, 1, 0)


@pytest.mark.parametrize(("percent", "seconds"), [(0, 0.5), (25, 0.5), (26, 1), (75, 2), (100, 4)])
def test_percentile_is_the_nearest_rank(percent, seconds):
    assert REPORT.percentile(percent) == seconds


def test_span_excludes_its_start_and_includes_its_end():
    part = REPORT.between(1, 2)
    assert (part.requests, part.queries) == ((REQUESTS[1],), (QUERIES[1],))
    assert part.background_failures == ((2, "b"),)


def test_last_window_is_shorter_and_rounding_adds_none():
    assert [(each.start, each.end) for each in REPORT.windows(3)] == [(0, 3), (3, 4)]
    assert len(REPORT.between(0, 0.1 + 0.2).windows(0.1)) == 3


@pytest.mark.parametrize(
    ("started", "version", "expected"),
    [
        (10, 0, None),  # it began as the update ended
        (11, 0, (1, 1)),
        (19, 1, None),
        (25, 0, (1, 15)),  # the age counts from the first update that it missed
        (25, 1, (3, 5)),
        (25, 2, (3, 5)),
        (40, 3, None),  # version 2 ended later, but is older
    ],
)
def test_read_is_stale_if_a_newer_update_ended_before_it_began(started, version, expected):
    history = UpdateHistory()
    for written, ended in ((1, 10), (3, 20), (2, 30)):
        history.complete(request(0, ended, "update", version=written), written, ended)
    stale = history.judge(request(started, 50, version=version))
    assert (stale and (stale.missed.version, stale.age)) == expected


@pytest.mark.parametrize(("ended", "age"), [(None, None), (5, None), (3, 2)])
def test_uncommitted_value_is_stale_once_its_update_has_failed(ended, age):
    history, update = UpdateHistory(), request(0, ended, "update", value="new")
    history.begin(update)
    stale = history.judge(request(5, 6, value="new"))
    assert (stale and stale.age) == age
    assert history.is_uncommitted("k", "new")
    history.complete(update, 1, 7)
    assert not history.is_uncommitted("k", "new")
