"""Drawn schedules catch each planted bug by name, and pass without it."""

import re
import warnings
from contextlib import closing, suppress
from functools import cache

import pytest

from redislab.chaos.command import RUNS, carry_out
from redislab.chaos.draw import draw
from tests.chaos.bugs import BUGS

SECONDS = 30.0
SEEDS_MAX = 80


class CaughtError(Exception):
    """Ends a run early, because the rest of it would only cost time."""


def catches(bug, seed):
    """Whether the schedule of a seed makes the finding that names the bug."""
    with closing(RUNS[bug.lab](draw(seed, SECONDS, bug.lab))) as run:

        def found():
            return any(re.search(bug.finding, each.what) for each in run.failures)

        def stop_if_found(_action):
            if found():
                raise CaughtError

        with suppress(CaughtError):
            run.run(stop_if_found)
        return found()


@cache
def failures_without_a_bug(lab, seed):
    return carry_out(draw(seed, SECONDS, lab)).failures


@pytest.mark.timeout(600)
@pytest.mark.parametrize("bug", BUGS, ids=lambda bug: f"{bug.plant.__name__}-{bug.lab}")
def test_a_drawn_schedule_catches_the_bug(bug):
    # Any change to the nodes can shift a seed's history, so other seeds are the fallback.
    seeds = dict.fromkeys([bug.seed, *range(1, SEEDS_MAX + 1)])
    with pytest.MonkeyPatch.context() as monkeypatch:
        bug.plant(monkeypatch)
        seed = next((each for each in seeds if catches(bug, each)), None)
    assert seed is not None, f"none of {len(seeds)} schedules finds {bug.finding!r}"
    assert failures_without_a_bug(bug.lab, seed) == ()
    if seed != bug.seed:
        with warnings.catch_warnings():
            warnings.simplefilter("default")  # a shifted seed costs time, but is no error
            warnings.warn(f"record {bug.lab}={seed} for {bug.plant.__name__}", stacklevel=1)
