"""The caption of an application's view, for hand-made figures on each side of a threshold."""

from dataclasses import replace
from itertools import groupby

import pytest

from redislab.lessons.caching.stampede import opening_view
from redislab.lessons.caching.test_your_code import opening_lab
from redislab.views.caching.captions import narrate
from redislab.views.caching.meter import DatabaseState, Reading
from redislab.views.caching.nodes import counter_increase

TIMEOUTS = {"failure_rate": 0.5, "cause": "timed out", "cause_kind": "timeout"}


def reading(queued=0, **figures):
    """Return a healthy reading, with a timeout of 1 s and a database for 100 queries a second."""
    database = DatabaseState(2, 0, queued, 0, None, 100)
    return replace(Reading(50, 1, 0.9, 5, 0.02, 0, "", 0, database, {}), **figures)


@pytest.mark.parametrize(
    ("figures", "words", "verdict"),
    [
        (reading(25, queries=100, failure_rate=0.009), "keeps up", ""),
        (reading(hit_rate=0), "Many reads miss", ""),
        (reading(hit_rate=None, failure_rate=None, p99=None), "Users send 50", ""),
        (reading(26, queries=100), "working off a backlog", ""),
        (reading(26, queries=101), "pile up", "bad"),
        (reading(stale=1), "stale values", "bad"),
        (reading(p99=0.4), "some of them are slow", ""),
        (
            reading(failure_rate=0.01, cause="`x` failed\nhere"),
            "Some requests fail: x failed",
            "bad",
        ),
        (reading(101, failure_rate=0.51), "Most requests fail. Queries wait", "bad"),
        (reading(51, **TIMEOUTS), "Some requests fail. Queries", "bad"),
        (reading(50, **TIMEOUTS), "fail: timed out", "bad"),
    ],
)
def test_caption_names_the_worst_problem(figures, words, verdict):
    caption = narrate(figures)
    assert words in caption.text
    assert caption.verdict == verdict


def test_good_news_is_omitted_right_after_a_cache_problem():
    assert narrate(reading(), "Down.", is_problem_new=True).text == "Down."
    assert narrate(reading(), "Down.").text.startswith("Down. The cache")
    assert narrate(reading(stale=1), "Down.", is_problem_new=True).verdict == "bad"


def test_counter_that_was_reset_counts_from_zero():
    assert [counter_increase(5, now) for now in (7, 5, 3)] == [2, 0, 3]


def test_occasional_stale_reads_are_one_caption_that_a_flush_ends():
    watch = opening_lab(42).watch
    with watch.lab:
        watch.run_for(20)
        watch.flush()
        watch.run_for(3)
        is_stale = ["stale" in frame.state["caption"] for frame in watch.recorder.recording.frames]
    assert [each for each, _ in groupby(is_stale)] == [False, True, False]


def test_an_expiry_is_not_announced_again_when_its_queue_shrinks():
    watch = opening_view(7).watch
    with watch.lab:
        watch.deploy("cache-aside")
        before = len(watch.recorder.recording.frames)
        watch.expire()
        watch.run_for(3)
        captions = [frame.state["caption"] for frame in watch.recorder.recording.frames[before:]]
    announcements = [each for each, _ in groupby(captions) if "just expired" in each]
    assert len(announcements) == len(set(announcements)) > 1
