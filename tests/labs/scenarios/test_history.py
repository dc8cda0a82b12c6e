"""The order of recorded actions, and which polls share an entry."""

import pytest

from redislab.labs.scenarios.actions import Action
from redislab.labs.scenarios.history import History, suppress_recording


@pytest.fixture
def history():
    started = History()
    started.is_started = True
    return started


def test_actions_are_kept_in_time_order_and_ties_in_arrival_order(history):
    for at, node in ((2, "a"), (1, "b"), (1, "c")):
        history.add(Action(at, "kill", node))
        with suppress_recording():
            history.add(Action(at, "kill", "nested"))
    assert [each.a for each in history.actions] == ["b", "c", "a"]


@pytest.mark.parametrize(
    ("runs", "do", "brief", "times"),
    [
        ([1], "look", False, [3]),
        ([2], "look", False, [2, 1]),
        ([0.5, 0.5], "look", False, [2, 1]),
        ([1], "ask", False, [2, 1]),
        ([1], "look", True, [2, 1]),
    ],
)
def test_only_equal_polls_at_a_steady_interval_are_merged(history, runs, do, brief, times):
    history.add_poll("look", 0, 0.25)
    history.add_elapsed(1)
    history.add_poll("look", 1.25, 1.5)
    for seconds in runs:
        history.add_elapsed(seconds)
    history.add_poll(do, 1.5 + sum(runs), 4, brief=brief)
    assert [each.times for each in history.actions] == times
    assert history.actions[0].every == 1
