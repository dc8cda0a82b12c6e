"""What the lesson on locks says, checked on real servers with the notebook's own strategies."""

import pytest

from redislab.caching.locks import run_trial
from tests.caching import lock_lesson
from tests.tiers import sweep

pytestmark = pytest.mark.redis

# A trial takes up to ten seconds of real time, nearly all of it idle.
TRIALS = [
    ("simple", "crash"),
    ("careful", "late release"),
    ("standard", "late release"),
    ("standard", "slow job"),
    ("standard", "pause"),
    ("standard", "failover"),
    ("redlock", "failover"),
    ("redlock", "pause"),
    ("redlock", "restart"),
    ("redis_tokens", "pause"),
    ("database_tokens", "pause"),
    ("watchdog", "slow job"),
    ("replicated", "failover"),
    ("strict_fence", "failover"),
]
# The simulation judges all of them (`test_lock_strategies.py`).
ONE_FOR_EACH_FAULT = list({fault: (name, fault) for name, fault in TRIALS}.values())


def assert_claim_holds(name, fault):
    report = run_trial(lock_lesson.strategy(name), fault, "redis", seed=2)
    assert report.verdict == lock_lesson.claims()[name, fault], report
    return report


def test_failover_repeats_a_token_from_incr_and_an_update_is_lost():
    first, second = assert_claim_holds("redis_tokens", "failover").overlaps[0]
    assert first.token == second.token


def test_tokens_from_the_database_protect_the_data_through_a_failover():
    report = assert_claim_holds("database_tokens", "failover")
    first, second = report.overlaps[0]
    assert (first.outcome, second.outcome) == ("refused", "written")


@pytest.mark.parametrize(("name", "fault"), sweep(TRIALS, ONE_FOR_EACH_FAULT))
def test_outcome_on_real_redis_is_the_one_in_the_lesson(name, fault):
    assert_claim_holds(name, fault)
