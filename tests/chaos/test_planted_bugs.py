"""Tests that chaos testing detects each bug that `bugs.py` deliberately patches into the code.

The fault schedule that exposes a bug must pass once the bug is removed.
"""

import re
import warnings
from contextlib import closing, suppress
from functools import cache
from itertools import islice

import pytest

from redislab.chaos.command import RUN_CLASS_BY_LAB, run_schedule
from redislab.chaos.generate import generate_schedule, incidents
from tests.chaos.bugs import BUGS
from tests.tiers import sweep

pytestmark = pytest.mark.end_to_end

SCHEDULE_SECONDS = 30.0
SEEDS_MAX = 40


class CaughtError(Exception):
    """Ends a run early, because the rest of it would only cost time."""


def catches(bug, seed):
    """Return whether a seed's schedule produces the failure that identifies the bug."""
    with closing(
        RUN_CLASS_BY_LAB[bug.lab](generate_schedule(seed, SCHEDULE_SECONDS, bug.lab))
    ) as run:
        run_for = run.lab.run_for

        def is_bug_found():
            return any(re.search(bug.finding, each.what) for each in run.failures)

        def run_unless_found(seconds):
            if is_bug_found():
                raise CaughtError
            run_for(seconds)

        run.lab.run_for = run_unless_found
        with suppress(CaughtError):
            run.run()
        return is_bug_found()


def candidates(bug):
    """Yield the recorded seed, then others, because a change to the nodes can shift a history."""
    yield bug.seed
    for seed in range(1, 100 * SEEDS_MAX):
        drawn = incidents(seed, SCHEDULE_SECONDS, bug.lab)
        if any(kind == bug.incident and at < SCHEDULE_SECONDS / 2 for at, kind in drawn):
            yield seed


@cache
def failures_without_a_bug(lab, seed):
    return run_schedule(generate_schedule(seed, SCHEDULE_SECONDS, lab)).failures


@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    "bug",
    sweep(BUGS, always={bug.lab: bug for bug in BUGS}.values()),
    ids=lambda bug: f"{bug.plant.__name__}-{bug.lab}",
)
def test_generated_schedule_catches_the_bug(bug):
    seeds = islice(candidates(bug), SEEDS_MAX)
    with pytest.MonkeyPatch.context() as monkeypatch:
        bug.plant(monkeypatch)
        seed = next((each for each in seeds if catches(bug, each)), None)
    assert seed is not None, f"none of {SEEDS_MAX} schedules finds {bug.finding!r}"
    assert failures_without_a_bug(bug.lab, seed) == ()
    if seed != bug.seed:
        with warnings.catch_warnings():
            warnings.simplefilter("default")  # a shifted seed costs time, but is no error
            warnings.warn(f"record {bug.lab}={seed} for {bug.plant.__name__}", stacklevel=1)
