"""The statistics of a load, from hand-made requests."""

from types import SimpleNamespace

import pytest

from redislab.labs.proxy.load import Load, OutageImpact, Request


def stopped_load(*requests):
    load = object.__new__(Load)
    vars(load).update(requests=requests, _tasks=[], _lab=SimpleNamespace(now=99), lost=lambda _: [])
    return load


def request(ended, shard="a", **outcome):
    return Request("k", shard, ended - 0.5, ended, ok="error" not in outcome, **outcome)


def test_intervals_count_requests_by_their_end_and_include_empty_ones():
    hit, miss, write = request(10.5, hit=True), request(10.9, hit=False), request(11)
    load = stopped_load(hit, miss, write, request(13, error="down"), Request("k", "a", 20))
    rows = [(each.since, each.answered, each.failed, each.hit_rate) for each in load.over_time()]
    assert rows == [(10, 2, 0, 0.5), (11, 1, 0, None), (12, 0, 0, None), (13, 0, 1, None)]
    assert [(each.since, each.until) for each in load.over_time(2, since=12)] == [(12, 14)]
    assert load.over_time(since=0)[0].since == 10


@pytest.mark.parametrize(("since", "errors", "gap"), [(0, 2, 5), (3, 1, 3), (4, 0, 2.5)])
def test_outage_is_the_longest_silence_of_one_shard(since, errors, gap):
    failed = [request(at, error="down") for at in (2, 3)]
    others = [request(at, "b") for at in (4, 5)]
    load = stopped_load(request(1), *failed, *others, request(6), request(8))
    assert load.outage_impact(since) == OutageImpact(errors, gap, 0)
