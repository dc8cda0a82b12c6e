"""The timing of the cluster cron, in real Redis and redislab.

Each run reconnects to a fake peer that has disconnected, which makes the runs observable.
"""

import time

import pytest

from redislab.cluster.cron import period_s
from redislab.wire.bus import Kind
from tests.cluster.puppets import play
from tests.patience import until
from tests.servers import Wire, our_server, real_server

pytestmark = pytest.mark.redis
both = pytest.mark.parametrize("server", [real_server, our_server])


def hang_up(puppet):
    """Wait for the node to connect, then close the connection."""
    puppet.socket.accept()[0].close()


def stays_away(puppet):
    """Return whether the node fails to connect within five cron periods."""
    patience = puppet.socket.gettimeout()
    puppet.socket.settimeout(0.5)
    try:
        hang_up(puppet)
    except TimeoutError:
        return True
    finally:
        puppet.socket.settimeout(patience)
    return False


@pytest.mark.parametrize(
    ("hz", "ms"), [(1, 1000), (3, 333), (10, 100), (15, 66), (25, 80), (500, 100)]
)
def test_looks_fall_on_the_ticks_of_the_server(hz, ms):
    assert period_s(hz) == pytest.approx(ms / 1000, abs=0.001)


@both
def test_a_low_hz_slows_it_down(server, tmp_path):
    with play(server, tmp_path, "--hz", "2") as node:
        node.b.socket.listen()
        hang_up(node.b)
        began = time.monotonic()
        for _ in range(3):
            hang_up(node.b)
        assert time.monotonic() - began > 0.9  # two full periods, even if the first was seen late


@both
def test_beside_a_busy_script_it_answers_pings_and_does_not_look(server, tmp_path):
    pytest.importorskip("lupa")
    pytest.importorskip("greenlet")
    with play(server, tmp_path, "--busy-reply-threshold", "1") as node, Wire(node.address) as wire:
        wire.send(b"EVAL", b"while true do end", b"0")
        try:
            until(lambda: "BUSY" in node.tell("PING"))
            node.b.socket.listen()
            assert node.ping(node.c.header()).kind == Kind.PONG
            assert stays_away(node.b)
        finally:
            node.tell("SCRIPT KILL")
        hang_up(node.b)


@both
def test_it_does_not_look_while_the_cron_is_paused(server, tmp_path):
    with play(server, tmp_path, "--enable-debug-command", "yes") as node:
        assert "OK" in node.tell("DEBUG PAUSE-CRON 1")
        node.b.socket.listen()
        assert stays_away(node.b)
        node.tell("DEBUG PAUSE-CRON 0")
        hang_up(node.b)
