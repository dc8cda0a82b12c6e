"""Tests of VRRP: keepalived's message format and the state machine of RFC 5798."""

import asyncio

import pytest

from redislab.ring.vrrp import TABLE, Advertisement, Event, Router, Settings, State
from redislab.ring.vrrp.messages import NotVrrpError
from redislab.ring.vrrp.table import Do, heard, silence_seconds, skew_seconds
from redislab.worlds.sim.loop import SimLoop

# Sent by keepalived 2.2.7 from 10.0.0.11, with "vrrp_version 3".
OF_KEEPALIVED = bytes.fromhex("31336501006474690a000064")


def test_an_advertisement_is_the_one_of_keepalived():
    told = Advertisement.from_bytes(OF_KEEPALIVED, "10.0.0.11")
    assert told == Advertisement(51, 101, 100, ("10.0.0.100",))
    assert told.to_bytes("10.0.0.11") == OF_KEEPALIVED


@pytest.mark.parametrize(
    ("data", "source", "why"),
    [
        (b"", "10.0.0.11", "version 3"),
        (b"\x21" + OF_KEEPALIVED[1:], "10.0.0.11", "version 3"),
        (OF_KEEPALIVED[:-1], "10.0.0.11", "take 4 bytes"),
        (OF_KEEPALIVED, "10.0.0.12", "checksum"),
    ],
)
def test_other_bytes_are_none(data, source, why):
    with pytest.raises(NotVrrpError, match=why):
        Advertisement.from_bytes(data, source)


def test_who_gives_way_to_whom():
    low, high, as_high = (100, "10.0.0.1"), (150, "10.0.0.2"), (150, "10.0.0.10")
    assert heard(State.MASTER, low, high) is Event.BETTER
    assert heard(State.MASTER, high, low) is Event.WORSE
    assert heard(State.MASTER, high, as_high) is Event.BETTER  # as numbers, not as text
    assert heard(State.BACKUP, high, as_high) is Event.BETTER
    assert heard(State.BACKUP, high, low) is Event.WORSE
    assert heard(State.BACKUP, high, low, preempts=False) is Event.BETTER
    assert heard(State.BACKUP, high, (0, "10.0.0.1")) is Event.RESIGNED


def test_the_higher_the_priority_the_sooner():
    assert skew_seconds(100, 1.0) == pytest.approx(0.609, abs=0.001)
    assert silence_seconds(100, 1.0) == pytest.approx(3.609, abs=0.001)
    assert silence_seconds(254, 1.0) < silence_seconds(100, 1.0)


def test_the_address_is_given_up_on_every_way_out_of_master():
    for way in TABLE[State.MASTER].values():
        assert (way.target is State.MASTER) == (Do.LEAVE not in way.does)


class Wire:
    """A fake segment that connects two routers and records their actions."""

    def __init__(self, name, done, routers):
        self.name, self.done, self.routers = name, done, routers

    def send(self, data):
        for name, router in self.routers.items():
            if name != self.name:
                router.hear(data, f"10.0.0.{self.name}")

    def take(self):
        self.note("take")

    def leave(self):
        self.note("leave")

    def announce(self):
        self.note("announce")

    def log(self, text):
        pass

    def note(self, what):
        self.done.append((round(asyncio.get_running_loop().time(), 2), self.name, what))


def test_two_routers_share_an_address():
    loop, routers, done = SimLoop(0), {}, []
    for name, priority in ((11, 101), (12, 100)):
        settings = Settings(f"10.0.0.{name}", "10.0.0.100", priority)
        routers[name] = Router(settings, Wire(name, done, routers))
    first, second = routers.values()

    async def story():
        first.take(Event.STARTED)
        second.take(Event.STARTED)
        await asyncio.sleep(10)
        first.take(Event.FAILED)
        await asyncio.sleep(5)
        first.take(Event.RECOVERED)
        await asyncio.sleep(5)

    loop.run_until_complete(story())
    loop.close()
    assert done == [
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
