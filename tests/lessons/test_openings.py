"""The action of every opening lab works whenever it is offered, and leads to no dead end."""

from functools import cache

import pytest

from book.tools.lessons import lessons
from redislab.views.lessons.failover_demo import record_failover
from tests.book.conftest import ROOT
from tests.lessons.openings import action_of, moments_of, opening_recording, taken_over
from tests.tiers import sweep
from tests.views.conftest import captions
from tests.views.monkey import Monkey

__all__ = ["captions"]

pytestmark = [pytest.mark.end_to_end, pytest.mark.node]

STEPS_MAX = 30  # three seconds of playback
STEPS_PER_SECOND = 10
WAITS_MAX = 15  # seconds for which a scan or a reconnection may hide every button
OPENINGS = ["welcome", *(lesson.name for lesson in lessons(ROOT))]
IN_CI = ("welcome", "failure-and-consistency", "limits-of-gossip", "eviction", "test-your-code")
# These have a prompt, a slider, a form or only a player.
WITHOUT_BUTTON = ("first-server", "benchmark", "persistence", "passwords", "which-mode", "queues")


@cache
def recording_of(name):
    return record_failover() if name == "welcome" else opening_recording(name)


def is_offered(action, recording, frame):
    is_early = action in recording.meta.get("after_story", ()) and frame is not recording.frames[-1]
    return not is_early and action not in frame.state.get("unavailable", ())


def caption_after_pressing(view, action, captions):
    """Press a button, and play until the caption changes. Return it, or None if it stays."""
    before = captions.read(view)[0]
    monkey = Monkey(view, seed=0)
    monkey.send(type="press", control=action)
    assert view.panel.last_error[1] == ""
    monkey.send(type="play") if "play time" in view.panel else None
    for _ in range(STEPS_MAX):
        if (caption := captions.read(view)[0]) != before:
            return caption
        if monkey.turn is not None:
            monkey.send(type="step", turn=monkey.turn)
    return None


@pytest.mark.parametrize("name", [lesson.name for lesson in lessons(ROOT)])
def test_the_action_changes_the_caption_at_the_start_the_middle_and_the_end(name, captions):
    recording = recording_of(name)
    action = action_of(recording)
    moments = moments_of(recording) if action else {}
    offered = {at: frame for at, frame in moments.items() if is_offered(action, recording, frame)}
    assert bool(offered) == bool(action)
    for at, frame in offered.items():
        with taken_over(recording, frame) as view:
            caption = caption_after_pressing(view, action, captions)
        print(f"{name}, {action!r} at the {at}: {caption}")  # noqa: T201
        assert caption, at


def offered_button(monkey, action):
    """Return the button that the lab offers, after playing on if something is still under way."""
    view = monkey.view
    for _ in range(WAITS_MAX):
        if step := view.next_step():
            return step
        if action not in view.recorder.last.state.get("unavailable", ()):
            return action
        monkey.play_steps(STEPS_PER_SECOND)
    return None


@pytest.mark.parametrize("name", sweep(OPENINGS, always=[x for x in OPENINGS if x.endswith(IN_CI)]))
def test_there_is_a_next_step_after_each_of_five_presses_of_the_action(name):
    recording = recording_of(name)
    action = action_of(recording)
    assert (action is None) == (name.rpartition("/")[2] in WITHOUT_BUTTON)
    if action is None:
        return
    with taken_over(recording, recording.frames[-1]) as view:
        monkey, pressed = Monkey(view, seed=0), []
        for _ in range(6):  # the sixth is the step after the fifth
            pressed.append(offered_button(monkey, action))
            assert pressed[-1], pressed
            monkey.press(action) if pressed[-1] == action else monkey.take_next_step()
            assert view.panel.last_error[1] == "", pressed
            monkey.play_steps(STEPS_PER_SECOND)
    print(f"{name}: {pressed}")  # noqa: T201
