"""Recording and replaying the steps of a view that keeps its state outside a lab."""

import math

import pytest

from redislab.views.core.script import Script, finish_steps, read, replay_script, scripted


class Counter:
    def __init__(self):
        self.now = self.value = 0
        self.script = Script(lambda: self.now, {})

    def advance_to(self, moment):
        self.now = moment

    @scripted
    def add(self, amount):
        self.value += amount

    @scripted
    def add_twice(self, *, amount):
        self.add(amount)
        self.add(amount)


@pytest.mark.parametrize(("until", "now", "value"), [(1.5, 1.5, 1), (2, 2, 21), (math.inf, 2, 21)])
def test_replay_repeats_the_successful_outer_steps_up_to_a_time(until, now, value):
    counter, copy = Counter(), Counter()
    counter.add(1)
    with pytest.raises(TypeError):
        counter.add("x")
    counter.advance_to(2)
    counter.add_twice(amount=10)
    replay_script(copy, read(counter.script.to_json()), until)
    assert (copy.now, copy.value) == (now, value)


def test_replay_calls_only_scripted_methods():
    with pytest.raises(ValueError, match="has no step 'advance_to'"):
        replay_script(Counter(), {"steps": [{"at": 0, "do": "advance_to", "with": [1]}]}, 1)


@pytest.mark.parametrize(("until", "count"), [(0, 1), (2, 2), (3 - 1e-7, 4), (5, 5)])
def test_run_of_steps_is_finished_once_it_has_begun(until, count):
    names = ["fill", "kill", "fill", "fill", "kill"]
    steps = [{"at": at, "do": name} for at, name in enumerate(names, 1)]
    assert finish_steps(steps, until, "fill") == steps[:count]


@pytest.mark.parametrize("text", ["[]", '{"version": 3, "steps": []}', '{"version": 1}'])
def test_text_that_is_not_a_script_of_this_version_is_rejected(text):
    with pytest.raises(ValueError, match="not a view script of version 1"):
        read(text)


def test_run_of_steps_may_be_the_end_of_the_script():
    steps = [{"at": at, "do": "fill"} for at in (1, 2)]
    assert finish_steps(steps, 1, "fill") == steps
