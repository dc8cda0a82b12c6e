"""Where a read becomes stale, a property is violated and a report's span ends."""

import pytest

from redislab.caching.expiries import last_of_each_group
from redislab.caching.properties import (
    FreshAfter,
    NeverStale,
    StaleAtMost,
    find_violation,
    probe_times,
)
from redislab.caching.report import make_report
from redislab.caching.requests import Query, Request, StaleRead
from redislab.caching.staleness import UpdateHistory


def update(value, ended=None, key="k"):
    return Request(0, "update", key, 0.0, value, ended=ended)


def read(started, **facts):
    return Request(0, "get", "k", started, **facts)


@pytest.mark.parametrize(
    ("started", "version", "missed"),
    [
        (1, 1, None),
        (1.5, 1, ("b", 0.5)),
        (5, 1, ("b", 4)),
        (3, 2, None),
        (5, 3, ("d", 2)),
        (9, 4, None),
    ],
)
def test_read_is_as_stale_as_the_first_update_that_it_missed(started, version, missed):
    history = UpdateHistory()
    for value, number, time in (("b", 2, 1), ("d", 4, 3), ("c", 3, 4)):  # "c" returns late
        history.complete(update(value), number, time)
    stale = history.judge(read(started, version=version))
    assert (stale and (stale.missed.value, stale.age)) == missed


@pytest.mark.parametrize(("ended", "age"), [(None, None), (2, None), (1.5, 0.5)])
def test_uncommitted_value_is_stale_once_its_update_has_ended(ended, age):
    history = UpdateHistory()
    history.begin(update("x", ended))
    stale = history.judge(read(2, value="x"))
    assert (stale and stale.age) == age
    history.complete(update("x"), 2, 3)
    assert not history.is_uncommitted("k", "x")


def test_each_property_judges_its_own_reads():
    traffic = [read(0, stale=StaleRead(read(0), update("x"), age)) for age in (0.0, 2.0)]
    properties = (NeverStale(), StaleAtMost(1.9), StaleAtMost(2), FreshAfter(1))
    found = [find_violation(each, traffic, []) for each in properties]
    assert [each and each.age for each in found] == [0.0, 2.0, None, None]
    assert find_violation(FreshAfter(1), [], traffic) is traffic[0].stale


def test_probes_follow_the_last_update_of_each_key():
    updates = [update("a", 8), update("b", 9), update("c", 1, key="old"), read(0, ended=9.5)]
    assert probe_times(StaleAtMost(3), updates, 10) == pytest.approx([10, 12.001])
    assert (probe_times(FreshAfter(3), updates, 10), probe_times(NeverStale(), updates, 10)) == (
        [13],
        [10],
    )


def test_expiries_are_grouped_by_their_widest_gaps():
    times = [1, 1.001, 2, 60, 60.5]
    groups = [last_of_each_group(times, count) for count in (1, 2, 9)]
    assert groups == [[60.5], [2, 60.5], [1.001, 2, 60, 60.5]]


def test_span_excludes_its_start_and_includes_its_end():
    requests = [read(0, ended=time, is_hit=time == 2) for time in (1, 2, 3, 4)]
    queries = [Query("read", "k", time, queue_length=time) for time in (1, 3, 4)]
    report = make_report(requests, queries, [], 1, 3)
    assert (report.hit_rate, report.database_load, report.longest_queue) == (0.5, 0.5, 3)
    assert [report.percentile(percent) for percent in (0, 50, 51)] == [2, 2, 3]
