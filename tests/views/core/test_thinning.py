from itertools import pairwise

import pytest

from redislab.views.core.recording import Frame, Recorder
from redislab.views.core.thinning import CHANGES_PER_FRAME_MAX, discrete_parts

LIMIT = 40


def recorded(states, *, events=(), **meta):
    recorder = Recorder("server", "t", now=float, sample=dict, meta=meta, frames_max=LIMIT)
    for time, state in enumerate(states):
        if time in events:
            recorder.note("redis-1", "kill", time=time)
        recorder.add(Frame(time, state))
    return recorder


def test_measurements_are_thinned_evenly_and_the_newest_all_stay():
    times = recorded({"ops": at} for at in range(5000)).times
    assert len(times) <= LIMIT + 1
    assert (times[0], times[-10:]) == (0, list(range(4990, 5000)))
    assert max(later - time for time, later in pairwise(times)) <= 2 * 5000 / (LIMIT / 2 - 1)


def test_the_frames_around_a_change_or_an_event_and_the_opening_frame_stay():
    recorder = recorded(({"up": not 3 <= at < 7} for at in range(5000)), events=[21], open=13)
    assert {2, 3, 6, 7, 20, 21} <= set(recorder.times)
    assert recorder.times[recorder.meta["open"]] == 13


def test_with_too_many_changes_the_timeline_begins_later_and_keeps_its_clock():
    recorder = recorded({"up": at % 2 == 0} for at in range(1000))
    times = recorder.times
    assert times == list(range(times[0], 1000))
    assert LIMIT < len(times) <= CHANGES_PER_FRAME_MAX * LIMIT
    fork = recorded([])
    fork.prefill(recorder.recording, 990)
    assert recorder.meta["origin"] == fork.meta["origin"] == 0


def test_no_step_is_missing_between_the_steps_that_are_kept():
    assert recorded([{}] * 100, pace="steps").times == list(range(100 - LIMIT, 100))


@pytest.mark.parametrize(
    ("before", "after", "is_change"),
    [
        ({"nodes": [{"role": "master"}]}, {"nodes": [{"role": "slave"}]}, True),
        ({"shares": [[0, 100, "redis-1"]]}, {"shares": [[0, 101, "redis-1"]]}, True),
        ({"cuts": []}, {"cuts": [["redis-1", "client"]]}, True),
        ({"keys": 9}, {"keys": 0}, True),
        ({"caption": "redis-1 is down"}, {"caption": "redis-2 is down"}, True),
        ({"keys": 9, "offset": 1}, {"offset": 2, "keys": 10}, False),
        ({"caption": "9 have failed"}, {"caption": "1,000 have failed"}, False),
    ],
)
def test_what_counts_as_a_change(before, after, is_change):
    assert (discrete_parts("cluster", before) != discrete_parts("cluster", after)) == is_change
