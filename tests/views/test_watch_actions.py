"""Tests of lab widgets: a single server's faults, delaying a link, and displaying a control."""

import pytest

from redislab import SentinelLab, SingleLab
from redislab.views.core.controls import Control
from redislab.views.lessons.partition import PartitionView
from redislab.views.topologies.server import ServerView


@pytest.mark.parametrize("names_hosts", [False, True])
def test_server_watch_takes_faults_with_and_without_their_hosts(names_hosts):
    with SingleLab() as lab:
        view, name = ServerView.of(lab), lab.node.name
        node, link = ([name], ["client", name]) if names_hosts else ([], [])
        for fault, hosts, field, expected in [
            ("pause", node, "paused", True),
            ("resume", node, "paused", False),
            ("kill", node, "up", False),
            ("restart", node, "up", True),
            ("cut", link, "cut", True),
            ("heal", [], "cut", False),
        ]:
            getattr(view.watch, fault)(*hosts)
            assert view.recorder.last.state[field] is expected, fault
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
