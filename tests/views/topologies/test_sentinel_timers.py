"""A Sentinel's down-after timer, read from its replies to the lab's polls."""

from types import SimpleNamespace

import pytest

from redislab.views.topologies.sentinel_timers import timer_from_poll, timers_by_master
from redislab.wire.resp import bulks


def report(ping_ms, flags="master", name="shop"):
    text = f"name {name} flags {flags} last-ping-sent {ping_ms} last-ok-ping-reply 3000"
    return bulks(f"{text} down-after-milliseconds 5000".encode().split())


def replies(*data):
    """Return segments that were sent at 10 s, 11 s, and so on."""
    return [SimpleNamespace(data=each, sent=at) for at, each in enumerate(data, 10)]


@pytest.mark.parametrize(
    ("data", "timer"),
    [
        ([], None),
        ([report(19)], None),
        ([report(20)], (9.98, 5)),
        ([report(0), report(900)], (10.1, 5)),
        ([report(900), report(0)], None),
        ([report(900), b"+PONG\r\n", report(0)[:-9]], (9.1, 5)),
        ([report(0, "master,disconnected")], (7, 5)),
        ([report(900, "master,disconnected")], (9.1, 5)),
    ],
)
def test_timer_comes_from_the_newest_complete_report(data, timer):
    assert timer_from_poll(replies(*data)) == timer


def test_only_silent_masters_have_a_timer():
    masters = b"*2\r\n" + report(0) + report(500, name="cart")
    assert timers_by_master(replies(masters)) == {"cart": (9.5, 5)}
