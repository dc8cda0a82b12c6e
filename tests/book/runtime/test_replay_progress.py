"""The progress messages that keep the page from stopping a link's replay on a slow computer."""

import json

import pytest

from book.alive import host
from redislab.views.core import link_limits
from tests.views.link_samples import lab_of, packed

CLUSTER = {"kind": "cluster", "run": {"version": 1, "lab": "cluster", "seconds": 8}}
GOSSIP = {"kind": "gossip", "run": {"version": 1, "made": {"nodes": 6}, "steps": []}}


@pytest.fixture
def reports_of(monkeypatch):
    """A function that opens a link as the page does, and returns the progress messages."""
    messages, views = [], []
    monkeypatch.setattr(host, "post", lambda text: messages.append(json.loads(text)))
    monkeypatch.setattr(host, "register_view", lambda _, view: views.append(view))

    def open_link(content):
        host.hear(json.dumps({"do": "open run", "view": "run", "link": packed(content, "8")}))
        assert messages[-1]["type"] == "view", messages[-1]
        return [(each["seconds"], each["total"]) for each in messages if "seconds" in each]

    yield open_link
    for view in views:
        if lab_of(view) is not None:
            lab_of(view).close()
        view.close()


@pytest.mark.parametrize("content", [CLUSTER, GOSSIP], ids=lambda each: each["kind"])
def test_replay_reports_its_clock_at_most_once_per_lab_second(content, reports_of):
    reports = reports_of(content)
    assert reports == sorted(set(reports))
    assert len(reports) >= 3  # a quiet lab skips some seconds
    assert {total for _, total in reports} == {8}


def test_time_beyond_the_limit_is_no_progress(monkeypatch):
    messages = []
    monkeypatch.setattr(host, "post", lambda text: messages.append(json.loads(text)))
    report = host._replay_reporter("run", 8)
    for now in (link_limits.SECONDS_MAX, link_limits.SECONDS_MAX + 1):
        report(now)
    assert [each["seconds"] for each in messages] == [link_limits.SECONDS_MAX]
