"""Tests for the failover demo on the book's first page: its captions and their order."""

from redislab.views.core.fallback import fallback_html
from redislab.views.lessons.failover_demo import record_failover


def test_demo_kills_the_master_and_writes_resume_on_the_new_one():
    recording = record_failover(seed=7)
    states = [frame.state for frame in recording.frames]
    [kill] = recording.events
    old, new = states[0]["master"], states[-1]["master"]
    assert (kill.node, kill.kind) == (old, "kill")
    assert new != old
    captions = list(dict.fromkeys(state["words"] for state in states))
    expected = ["is the master", "is killed", "2 seconds of silence", f"{new} is the new master"]
    assert all(part in words for part, words in zip(expected, captions, strict=True))
    before, after = (next(s for s in states if part in s["words"]) for part in expected[1::2])
    assert before["acknowledged"] < states[-1]["acknowledged"]
    assert after["failed"] == states[-1]["failed"] > 0
    # The static fallback has the same captions in a table.
    assert all(words in fallback_html(recording) for words in captions)
