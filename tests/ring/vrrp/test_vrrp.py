"""Tests of VRRP: keepalived's message format and the state machine of RFC 5798."""

import asyncio

import pytest

from redislab.ring.vrrp import TRANSITIONS, Advertisement, Event, Router, Settings, State
from redislab.ring.vrrp.messages import NotVrrpError
from redislab.ring.vrrp.table import (
    Action,
    classify_advertisement,
    master_down_seconds,
    skew_seconds,
)
from redislab.worlds.sim.loop import SimLoop

# Sent by keepalived 2.2.7 from 10.0.0.11, with "vrrp_version 3".
KEEPALIVED_PACKET = bytes.fromhex("31336501006474690a000064")


def test_advertisement_round_trips_a_keepalived_packet():
    advertisement = Advertisement.from_bytes(KEEPALIVED_PACKET, "10.0.0.11")
    assert advertisement == Advertisement(51, 101, 100, ("10.0.0.100",))
    assert advertisement.to_bytes("10.0.0.11") == KEEPALIVED_PACKET


@pytest.mark.parametrize(
    ("data", "source", "error_pattern"),
    [
        (b"", "10.0.0.11", "version 3"),
        (b"\x21" + KEEPALIVED_PACKET[1:], "10.0.0.11", "version 3"),
        (KEEPALIVED_PACKET[:-1], "10.0.0.11", "take 4 bytes"),
        (KEEPALIVED_PACKET, "10.0.0.12", "checksum"),
    ],
)
def test_invalid_advertisements_are_rejected(data, source, error_pattern):
    with pytest.raises(NotVrrpError, match=error_pattern):
        Advertisement.from_bytes(data, source)


def test_advertisements_are_classified_by_priority_and_address():
    low, high, as_high = (100, "10.0.0.1"), (150, "10.0.0.2"), (150, "10.0.0.10")
    assert classify_advertisement(State.MASTER, low, high) is Event.BETTER
    assert classify_advertisement(State.MASTER, high, low) is Event.WORSE
    assert (
        classify_advertisement(State.MASTER, high, as_high) is Event.BETTER
    )  # as numbers, not as text
    assert classify_advertisement(State.BACKUP, high, as_high) is Event.BETTER
    assert classify_advertisement(State.BACKUP, high, low) is Event.WORSE
    assert classify_advertisement(State.BACKUP, high, low, preempts=False) is Event.BETTER
    assert classify_advertisement(State.BACKUP, high, (0, "10.0.0.1")) is Event.RESIGNED


def test_higher_priority_takes_over_sooner():
    assert skew_seconds(100, 1.0) == pytest.approx(0.609, abs=0.001)
    assert master_down_seconds(100, 1.0) == pytest.approx(3.609, abs=0.001)
    assert master_down_seconds(254, 1.0) < master_down_seconds(100, 1.0)


def test_every_transition_out_of_master_removes_the_address():
    for transition in TRANSITIONS[State.MASTER].values():
        assert (transition.target is State.MASTER) == (Action.LEAVE not in transition.actions)


class RecordingSegment:
    """A fake segment that connects two routers and records their actions."""

    def __init__(self, name, actions, routers):
        self.name, self.actions, self.routers = name, actions, routers

    def send(self, data):
        for name, router in self.routers.items():
            if name != self.name:
                router.receive(data, f"10.0.0.{self.name}")

    def add_address(self):
        self.record("take")

    def remove_address(self):
        self.record("leave")

    def announce(self):
        self.record("announce")

    def log(self, text):
        pass

    def record(self, action):
        self.actions.append((round(asyncio.get_running_loop().time(), 2), self.name, action))


def test_two_routers_share_an_address():
    loop, routers, actions = SimLoop(0), {}, []
    for name, priority in ((11, 101), (12, 100)):
        settings = Settings(f"10.0.0.{name}", "10.0.0.100", priority)
        routers[name] = Router(settings, RecordingSegment(name, actions, routers))
    first, second = routers.values()

    async def fail_and_recover():
        first.handle_event(Event.STARTED)
        second.handle_event(Event.STARTED)
        await asyncio.sleep(10)
        first.handle_event(Event.FAILED)
        await asyncio.sleep(5)
        first.handle_event(Event.RECOVERED)
        await asyncio.sleep(5)

    loop.run_until_complete(fail_and_recover())
    loop.close()
    assert actions == [
        (3.61, 11, "take"),
        (3.61, 11, "announce"),
        (10.0, 11, "leave"),
        (10.61, 12, "take"),
        (10.61, 12, "announce"),
        (18.61, 11, "take"),
        (18.61, 12, "leave"),
        (18.61, 11, "announce"),
    ]
    assert (first.state, second.state) == (State.MASTER, State.BACKUP)
