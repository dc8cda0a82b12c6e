"""The timing of the cluster's periodic task (`clusterCron`), in real Redis and redislab.

On every run, the task reconnects to disconnected peers. The tests observe it through a fake peer
that closes each connection that it accepts.
"""

import time

import pytest

from redislab.wire.bus import MessageType
from tests.cluster.fake_peers import node_with_peers
from tests.servers import Wire, our_server, real_server
from tests.waiting import until

pytestmark = pytest.mark.redis
for_both_servers = pytest.mark.parametrize("server", [real_server, our_server])


def accept_and_close(peer):
    """Wait for the node to connect, then close the connection."""
    peer.socket.accept()[0].close()


def does_not_reconnect(peer):
    """Return whether the node fails to connect within five cron periods."""
    old_timeout = peer.socket.gettimeout()
    peer.socket.settimeout(0.5)
    try:
        accept_and_close(peer)
    except TimeoutError:
        return True
    finally:
        peer.socket.settimeout(old_timeout)
    return False


@for_both_servers
def test_low_hz_slows_the_cron(server, tmp_path):
    with node_with_peers(server, tmp_path, "--hz", "2") as node:
        node.b.socket.listen()
        accept_and_close(node.b)
        began = time.monotonic()
        for _ in range(3):
            accept_and_close(node.b)
        assert time.monotonic() - began > 0.9  # two full periods, even if the first was seen late


@for_both_servers
def test_busy_script_stops_the_cron_but_pings_are_answered(server, tmp_path):
    with (
        node_with_peers(server, tmp_path, "--busy-reply-threshold", "1") as node,
        Wire(node.address) as wire,
    ):
        wire.send(b"EVAL", b"while true do end", b"0")
        try:
            until(lambda: "BUSY" in node.call("PING"))
            node.b.socket.listen()
            assert node.ping(node.c.header()).kind == MessageType.PONG
            assert does_not_reconnect(node.b)
        finally:
            node.call("SCRIPT KILL")
        accept_and_close(node.b)


@for_both_servers
def test_debug_pause_cron_stops_the_cluster_cron(server, tmp_path):
    with node_with_peers(server, tmp_path, "--enable-debug-command", "yes") as node:
        assert "OK" in node.call("DEBUG PAUSE-CRON 1")
        node.b.socket.listen()
        assert does_not_reconnect(node.b)
        node.call("DEBUG PAUSE-CRON 0")
        accept_and_close(node.b)
