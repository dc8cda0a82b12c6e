"""A lab that is replayed during the warm-up is the lab that a click would have replayed."""

import json

import pytest

from book.alive import host
from redislab.views import resume
from redislab.views.lessons.failover_demo import (
    KILL_BUTTON_LABEL,
    RESTART_BUTTON_LABEL,
    record_failover,
)

pytestmark = pytest.mark.end_to_end

COMMANDS = [
    {"type": "press", "control": KILL_BUTTON_LABEL},
    {"type": "press", "control": RESTART_BUTTON_LABEL},
    {"type": "cli", "node": "redis-2", "line": "INFO replication"},
    {"type": "link", "time": None},
]


@pytest.fixture
def replays(monkeypatch):
    """The views that the host has replayed, in order."""
    views, resume_recording = [], resume.resume_recording

    def replay(*arguments):
        views.append(resume_recording(*arguments))
        return views[-1]

    monkeypatch.setattr(resume, "resume_recording", replay)
    yield views
    for view in views:
        view.lab.close()
        view.close()


@pytest.fixture
def ask(monkeypatch):
    """A function that sends a request as the page does, and returns the replies."""
    replies = []
    monkeypatch.setattr(host, "post", lambda text: replies.append(json.loads(text)))

    def send(do, **fields):
        replies.clear()
        host.hear(json.dumps({"do": do, "view": "lab", **fields}))
        assert "failed" not in [each["type"] for each in replies], replies
        return [*replies]

    return send


def test_prepared_lab_equals_a_fresh_one_and_opens_only_once_and_at_its_moment(ask, replays):
    recording = record_failover()
    text, middle, end = recording.to_json(), recording.frames[10].time, recording.frames[-1].time

    def play(time):
        replies = [ask("open", recording=text, time=time)]
        replies += [ask("tell", message=command) for command in COMMANDS]
        ask("close")
        return replies

    ask("warm up", kind=recording.kind)
    assert replays == []
    (reply,) = ask("warm up", kind=recording.kind, recording=text, time=end)
    assert (reply["type"], len(replays)) == ("warm", 1)

    earlier = play(middle)
    assert len(replays) == 2
    prepared = play(end)
    assert len(replays) == 2
    fresh = play(end)
    assert len(replays) == 3
    assert all(prepared)
    assert prepared == fresh != earlier
    assert replays[0].lab.journal.to_json() == replays[2].lab.journal.to_json()
