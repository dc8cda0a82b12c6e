"""How a recorder follows a lab's events and metadata, and when its revision changes."""

import pytest

from redislab.views.core.recording import Frame, Recorder, Recording
from redislab.worlds.base import Event

A, B, C = (Event(at, "redis-1", "kill", "") for at in (1, 2, 3))


@pytest.fixture
def recorder():
    return Recorder("server", "title", now=lambda: 0, sample=dict, frames_max=4)


def test_events_follow_the_labs_list_even_if_its_past_changes(recorder):
    for events, revision in (([A], 1), ([A], 1), ([A, C], 2), ([A, B, C], 3), ([B], 4)):
        recorder.sync_events(events)
        assert (list(recorder.events), recorder.revision) == (events, revision)


def test_only_new_metadata_is_a_revision(recorder):
    for value, revision in ((None, 1), (None, 1), (0, 2)):
        recorder.set_meta(lost=value)
        assert (recorder.meta, recorder.revision) == ({"lost": value}, revision)


def test_opening_frame_stays_the_same_when_frames_are_dropped(recorder):
    recorder.set_meta(open=3)
    for time in range(50):
        recorder.add(Frame(time, {}))
    assert recorder.thinnings
    assert recorder.times[recorder.meta["open"]] == 3


def test_prefill_includes_its_end_time(recorder):
    frames = tuple(Frame(time, {}) for time in (1, 2, 3))
    recorder.prefill(Recording("server", "title", frames, (A, B, C)), until=2)
    assert (recorder.recording.frames, recorder.events) == (frames[:2], (A, B))
