"""Shrinking a schedule, with a plain function in place of a chaos run."""

import pytest

from redislab.chaos.schedule import Action, Schedule
from redislab.chaos.shrink import shrink

SCHEDULE = Schedule(1, 60.0, actions=tuple(Action(at, "kill", "redis-1") for at in range(1, 10)))


def times(schedule):
    return [action.at for action in schedule.actions]


@pytest.mark.parametrize("needed", [[1], [9], [2, 7], [1, 5, 9], times(SCHEDULE)])
def test_only_the_needed_actions_and_one_more_second_remain(needed):
    small = shrink(SCHEDULE, lambda each: set(needed) <= set(times(each)))
    assert (times(small), small.seconds) == (needed, needed[-1] + 1)


def test_tail_is_kept_if_the_failure_needs_it():
    small = shrink(SCHEDULE, lambda each: 3 in times(each) and each.seconds > 30)
    assert (times(small), small.seconds) == ([3], 60)


def test_short_schedule_is_not_extended():
    assert shrink(Schedule(1, 1.5, actions=SCHEDULE.actions[:1]), lambda _: True).seconds == 1.5


def test_runs_are_limited():
    runs = []
    assert shrink(SCHEDULE, runs.append, runs_max=3) == SCHEDULE
    assert len(runs) == 3 + 1  # the last one tries a shorter tail
