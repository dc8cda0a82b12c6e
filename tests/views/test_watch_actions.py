"""Tests of lab widgets: resuming a paused node, delaying a link, and displaying a control."""

import pytest

from redislab import SentinelLab, SingleLab
from redislab.views.core.controls import Control
from redislab.views.lessons.partition import PartitionView
from redislab.views.topologies.server import ServerView


def test_server_watch_resumes_a_paused_node():
    with SingleLab() as lab:
        view = ServerView.of(lab)
        view.watch.pause()
        view.watch.resume()
        assert lab.client(socket_timeout=1).ping()
        with pytest.raises(ValueError, match="unexpected message"):
            view.receive({"clicked": "redis-1"})


def test_watch_delays_a_link():
    with SentinelLab(replicas=1) as lab:
        view = PartitionView.of(lab)
        assert view.watch.lab is lab
        assert not lab.delays
        view.watch.delay("redis-1", "redis-2", 0.25)
        assert "0.25" in repr(lab.delays)


def test_control_shows_its_value():
    assert repr(Control("number", "rate", value=5)) == "<number 'rate': 5>"
