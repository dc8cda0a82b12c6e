"""What an attached lab records about its deployment, and how often its views sample it."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock, MagicMock

import pytest

from redislab.attached.directory import Directory, Endpoint, Node
from redislab.attached.discovery import SentinelFinder
from redislab.attached.topology import Member
from redislab.attached.views import sample_interval
from redislab.attached.watcher import Watcher

HERE = Endpoint.at(("127.0.0.1", 7001))


@pytest.fixture
def watcher():
    found = Watcher(MagicMock(members=Directory()))
    found.finder = MagicMock(SentinelFinder, service="shop", watches_others=True, unreachable={})
    return found


def test_nodes_are_numbered_and_an_unchanged_poll_records_nothing(watcher):
    nodes = [watcher.world.members.add(Node(HERE)) for _ in range(2)]
    watcher.finder.unreachable = {"a:1": "a:1 does not answer"}
    for _ in range(2):
        watcher._apply_topology(dict.fromkeys(nodes, Member("master")))
    events = [each.args[:2] for each in watcher.world.journal.event.call_args_list]
    assert events == [("redis-1", "joined"), ("redis-2", "joined"), ("", "unreachable")]
    assert watcher.changed == 1


def test_only_events_about_the_labs_master_are_recorded_and_without_passwords(watcher):
    others = ["+odown master cart a 1", "+vote-for-leader x 1"]
    own = ["+odown master shop a 1", "+vote-for-leader y 2", "+set master shop a 1 auth-pass"]
    lines = [*others, *own[:2], f"{own[2]} secret", *others]
    messages = [dict(zip(("channel", "data"), each.split(" ", 1), strict=True)) for each in lines]
    watcher._prober = MagicMock()
    listener = SimpleNamespace(psubscribe=AsyncMock())
    listener.get_message = AsyncMock(side_effect=[None, *messages, EOFError])
    watcher._prober.client().pubsub().__aenter__.return_value = listener
    with pytest.raises(EOFError):
        asyncio.run(watcher._listen(Node(HERE, name="sentinel-1")))
    assert [each.args[1] for each in watcher.world.record_event.call_args_list] == own
    assert watcher.votes == {"sentinel-1": ("y", 2)}


def test_sampling_uses_a_tenth_of_a_cpu_for_20_seconds_after_a_change():
    assert [sample_interval(0.01, quiet) for quiet in (19.9, 20)] == pytest.approx([0.1, 2.5])
