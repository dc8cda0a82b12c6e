"""The overload scenarios as graders: lazy and faulty answers fail, with a message that says why.

`tests/book/claims/test_lesson_7_5.py` runs the lesson's strategies through them.
"""

import json
from dataclasses import asdict

import pytest

from redislab.caching import ApplicationError, Query
from redislab.experiments._overload_picture import run_timeline
from redislab.experiments.overload import burst_sizes, run_avalanche, run_penetration, run_stampede


def caching_for(milliseconds):
    async def get(cache, db, key):
        value = await cache.get(key)
        if value is None:
            value = await db.read(key)
            await cache.set(key, value or "", px=milliseconds)
        return value or None

    return get


async def never_cache(cache, db, key):
    return await db.read(key)


async def always_none(cache, db, key):
    return None


@pytest.mark.parametrize("scenario", [run_stampede, run_penetration, run_avalanche])
@pytest.mark.parametrize(
    ("get", "problem"), [(never_cache, "queries"), (caching_for(3_600_000), "out of date")]
)
def test_caching_nothing_or_forever_fails(scenario, get, problem):
    assert problem in " ".join(scenario(get, seconds=1, max_staleness=0.25).problems)


@pytest.mark.parametrize("scenario", [run_stampede, run_avalanche])
def test_run_that_ends_before_the_expiry_says_so_and_is_not_green(scenario):
    early, expired = (scenario(caching_for(ttl), seconds=0.6) for ttl in (3000, 50))
    timeline = run_timeline(early, early.history)
    assert (timeline.tone, early.problems, early.ttl_range) == ("amber", (), None)
    assert "0.6 s is too short" in timeline.verdict[-1]
    assert (expired.caveat, expired.ttl_range) == ("", (0.05, 0.05))


@pytest.mark.parametrize(("scenario", "seconds"), [(run_stampede, 2.25), (run_avalanche, 1)])
def test_length_and_staleness_limit_follow_the_ttl(scenario, seconds):
    outcome = scenario(caching_for(500), ttl=0.5)
    assert (outcome.seconds, outcome.caveat) == (seconds, "")
    kept_too_long = scenario(caching_for(3000), ttl=0.5, seconds=1.5)
    assert "the limit is 1.25 s" in " ".join(kept_too_long.problems)


@pytest.mark.parametrize(("milliseconds", "is_too_short"), [(3000, True), (200, False)])
def test_run_is_too_short_if_the_new_row_may_still_be_found_in_time(milliseconds, is_too_short):
    assert bool(run_penetration(caching_for(milliseconds), seconds=1).caveat) == is_too_short


def test_frequent_small_recomputations_fail_the_stampede():
    outcome = run_stampede(caching_for(50), query_seconds=0.001, seconds=1)
    assert outcome.problems == (f"One key caused {outcome.queries} queries in 1 s.",)


def test_wrong_value_is_reported_with_its_function():
    [problem] = run_stampede(always_none, seconds=0.2).problems
    assert "always_none() returned a wrong value" in problem
    with pytest.raises(ApplicationError, match=r"always_none\(\) returned a wrong value"):
        run_avalanche(always_none)


@pytest.mark.end_to_end
def test_outcome_depends_only_on_the_seed_and_serializes():
    first, again, other = (
        json.dumps(asdict(run_stampede(caching_for(300), seed=seed, seconds=1)))
        for seed in (1, 1, 2)
    )
    assert first == again != other


def test_bursts_are_overlapping_queries_for_one_key():
    spans = [("a", 0, 2), ("b", 1, 2), ("a", 1, 4), ("a", 3, 5), ("a", 6, None), ("a", 9, None)]
    queries = [Query("read", key, sent, 0, ended=ended) for key, sent, ended in spans]
    assert burst_sizes(queries) == (3, 1, 2)
