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


@pytest.mark.parametrize(("since", "errors", "gap"), [(0, 2, 5), (3, 1, 3), (4, 0, 2.5)])
def test_outage_is_the_longest_silence_of_one_shard(since, errors, gap):
    failed = [request(at, error="down") for at in (2, 3)]
    others = [request(at, "b") for at in (4, 5)]
    load = stopped_load(request(1), *failed, *others, request(6), request(8))
    assert load.outage_impact(since) == OutageImpact(errors, gap, 0)
