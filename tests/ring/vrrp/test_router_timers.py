"""A VRRP router's timers: what a master repeats, and that it stops when it is no longer master."""

import asyncio
from contextlib import closing
from unittest.mock import Mock

import pytest

from redislab.ring.vrrp import Advertisement, Event, Router, Settings, State
from redislab.worlds.sim.loop import SimLoop

ADDRESS, OTHER = "10.0.0.100", "10.0.0.12"


def run(coroutine):
    with closing(SimLoop(0)) as loop:
        loop.run_until_complete(coroutine)


def started_router(**settings):
    """Return a backup of priority 128, which takes over after 3.5 s, and its mock segment."""
    segment = Mock()
    router = Router(Settings("10.0.0.11", ADDRESS, 128, **settings), segment)
    router.handle_event(Event.STARTED)
    return router, segment


@pytest.mark.parametrize("event", [Event.BETTER, Event.FAILED, Event.STOPPED, None])
def test_former_master_stops_advertising_and_announcing(event):
    async def lead_and_leave():
        router, segment = started_router(refresh=2)
        await asyncio.sleep(8)
        assert (segment.send.call_count, segment.announce.call_count) == (5, 3)
        if event:
            router.handle_event(event)
        else:
            router.crash()
        segment.reset_mock()
        await asyncio.sleep(3)
        assert segment.mock_calls == []

    run(lead_and_leave())


@pytest.mark.parametrize(
    ("router_id", "priority", "source", "takes_over_at"),
    [
        (51, 128, OTHER, 4.5),
        (51, 127, OTHER, 3.5),
        (51, 0, OTHER, 1.5),
        (52, 200, OTHER, 3.5),  # another virtual router
        (51, 200, "10.0.0.13", 3.5),  # a wrong checksum
    ],
)
def test_advertisement_moves_the_takeover(router_id, priority, source, takes_over_at):
    async def listen():
        router, _ = started_router()
        await asyncio.sleep(1)
        router.receive(Advertisement(router_id, priority, 100, (ADDRESS,)).to_bytes(OTHER), source)
        await asyncio.sleep(takes_over_at - 1.01)
        assert router.state is State.BACKUP
        await asyncio.sleep(0.02)
        assert router.state is State.MASTER

    run(listen())


def test_masters_answer_to_a_worse_router_replaces_its_next_advertisement():
    async def answer():
        router, segment = started_router()
        await asyncio.sleep(4)
        router.handle_event(Event.WORSE)
        await asyncio.sleep(2.9)
        assert (segment.send.call_count, segment.announce.call_count) == (4, 2)

    run(answer())
