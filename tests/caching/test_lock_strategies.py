"""The checker's verdict on every strategy of lesson 7.4, under every fault."""

import pytest

from redislab.caching.locks import find_failure, run_trial
from tests.caching import lock_lesson

CLAIMS = lock_lesson.claims()
BROKEN = [case for case, verdict in CLAIMS.items() if verdict == "lost update"]
SAFE = [case for case in CLAIMS if case not in BROKEN]


def test_lesson_table_has_a_row_for_every_strategy_that_it_shows():
    assert {name for name, _ in lock_lesson.table()} == set(lock_lesson.shown_strategies())


@pytest.mark.end_to_end
@pytest.mark.parametrize(("name", "fault"), BROKEN)
def test_broken_strategy_loses_an_update(name, fault):
    report = find_failure(lock_lesson.strategy(name), fault, seeds=100, allow_overlap=True)
    assert report is not None
    assert report.verdict == "lost update"
    assert report.overlaps


@pytest.mark.exhaustive
@pytest.mark.parametrize(("name", "fault"), SAFE)
def test_safe_strategy_keeps_the_data_over_100_seeds(name, fault):
    strategy = lock_lesson.strategy(name)
    verdicts = {run_trial(strategy, fault, seed=seed).verdict for seed in range(100)}
    assert verdicts | {"ok"} == {CLAIMS[name, fault], "ok"}


@pytest.mark.end_to_end
@pytest.mark.parametrize(("name", "fault"), SAFE)
def test_safe_strategy_keeps_the_data(name, fault):
    verdict = run_trial(lock_lesson.strategy(name), fault, seed=100).verdict
    assert verdict in {CLAIMS[name, fault], "ok"}
