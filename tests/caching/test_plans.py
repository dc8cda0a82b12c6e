"""The pieces of a search for stale reads: its properties, and how a plan is simplified."""

import pytest

from redislab.caching.plans import Fault, Plan, simpler_plans
from redislab.caching.properties import (
    FreshAfter,
    NeverStale,
    StaleAtMost,
    find_violation,
    probe_times,
)
from redislab.caching.requests import Request, StaleRead
from redislab.caching.workload import Arrival


def read(age):
    request = Request(1, "get", "k", 0)
    request.stale = None if age is None else StaleRead(request, request, age)
    return request


@pytest.mark.parametrize(
    ("expect", "age"),
    [(NeverStale(), 0), (StaleAtMost(0), 2), (StaleAtMost(2), 3), (FreshAfter(9), 3)],
)
def test_first_read_beyond_the_limit_is_the_violation(expect, age):
    assert find_violation(expect, [read(None), read(0), read(2)], [read(3), read(4)]).age == age


@pytest.mark.parametrize(
    ("expect", "times"),
    [(NeverStale(), [10]), (FreshAfter(3), [13]), (StaleAtMost(3), [10, 12.001])],
)
def test_keys_are_probed_as_soon_as_their_last_update_must_be_visible(expect, times):
    ends = [("update", "a", 8), ("update", "a", 9), ("update", "b", 1), ("get", "b", 10)]
    requests = [Request(1, kind, key, 0, ended=ended) for kind, key, ended in ends]
    assert probe_times(expect, requests, now=10) == pytest.approx(times)


def test_simpler_plans_drop_the_fault_a_request_or_pauses():
    fault = Fault(0, "kill", "redis-1", 1)

    def plan(*pauses, fault=fault):
        return Plan((Arrival(0, "get", "k", pauses=pauses),), fault)

    expected = [plan(1, 0, 2, fault=None), Plan((), fault), plan(), plan(0, 0, 2), plan(1)]
    assert list(simpler_plans(plan(1, 0, 2))) == expected
