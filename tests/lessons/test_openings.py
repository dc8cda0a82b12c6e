"""Every opening lab goes live with its settings, and its action works and leads to no dead end."""

from functools import cache

import pytest

from book.tools.lessons import lessons
from redislab.views.lessons.failover_demo import record_failover
from redislab.views.topologies.replication import WRITE_SLIDER_LABEL, TopologyView
from tests.book.conftest import ROOT
from tests.lessons.openings import (
    action_of,
    last_write_rate,
    moments_of,
    recorded_opening,
    settings_of,
    taken_over,
)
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


opening_of = cache(recorded_opening)


def recording_of(name):
    return record_failover() if name == "welcome" else opening_of(name)[0]


def assert_keeps_settings(view, name):
    """Compare a lab that went live at its end with the recorded one."""
    recording, settings = opening_of(name)
    assert settings_of(view) == settings
    # A lesson writes through the lab, so only here can its load and its slider disagree.
    if isinstance(view, TopologyView) and (rate := last_write_rate(recording)):
        assert settings[WRITE_SLIDER_LABEL] == rate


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
def test_a_live_lab_keeps_its_settings_and_its_action_always_changes_the_caption(name, captions):
    recording = recording_of(name)
    action = action_of(recording)
    moments = moments_of(recording) if action else {}
    offered = {at: frame for at, frame in moments.items() if is_offered(action, recording, frame)}
    assert bool(offered) == bool(action)
    if "scenario" in recording.meta and "end" not in offered:
        with taken_over(recording, recording.frames[-1]) as view:
            assert_keeps_settings(view, name)
    for at, frame in offered.items():
        with taken_over(recording, frame) as view:
            if at == "end":
                assert_keeps_settings(view, name)
            caption = caption_after_pressing(view, action, captions)
        print(f"{name}, {action!r} at the {at}: {caption}")  # noqa: T201
        assert caption, at


def test_a_short_cut_in_the_lesson_on_the_backlog_ends_in_a_partial_resync(captions):
    recording = recording_of("notebooks/02-replication/how-replicas-sync")
    with taken_over(recording, recording.frames[-1]) as view:
        monkey = Monkey(view, seed=0)
        for button in ("cut off a replica", "heal all"):
            monkey.press(button)
            monkey.press("run 10 s")
        assert captions.read(view)[0].endswith("A partial resync from the backlog was enough.")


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
