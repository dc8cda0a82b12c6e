"""The cluster bus messages that a node, real or redislab, sends to fake peers."""

import sys
from itertools import takewhile

import pytest

from redislab.wire.bus import MessageType
from redislab.worlds.real.ports import free_port
from tests.cluster.fake_peers import NODE_ID_B, messages, node_with_peers
from tests.servers import our_server, real_server
from tests.waiting import until

pytestmark = pytest.mark.parametrize(
    "server", [our_server, pytest.param(real_server, marks=pytest.mark.redis)]
)


@pytest.mark.integration
@pytest.mark.skipif(sys.platform != "linux", reason="needs Linux's listen backlog behavior")
def test_messages_queued_while_connecting_are_delivered(server, tmp_path):
    with node_with_peers(server, tmp_path) as node:
        node.b.socket.listen(0)  # room for one connection; the next waits until it is accepted
        until(lambda: "$b'events', $b'r" in node.call("CLUSTER LINKS"))
        node.call(f"DEBUG CLUSTERLINK KILL TO {NODE_ID_B}")
        until(lambda: NODE_ID_B in node.call("CLUSTER LINKS"))
        node.call("PUBLISH news early")
        assert "$b'events', $b'w'" in node.call("CLUSTER LINKS")
        node.b.socket.accept()[0].close()
        with node.b.socket.accept()[0] as connection:
            node.call("PUBLISH news late")
            published = (each for each in messages(connection) if each.kind == MessageType.PUBLISH)
            before = takewhile(lambda each: each.payload != b"late", published)
            assert [each.payload for each in before] == [b"early"]


def test_changed_address_is_announced(server, tmp_path):
    with node_with_peers(server, tmp_path) as node:
        node.call(f"CONFIG SET cluster-announce-ip {'x' * 60}")
        assert f" {'x' * 45}:{node.address.port}@" in node.call("CLUSTER NODES")
        port = free_port()
        assert node.call(f"CONFIG SET port {port}") == "+b'OK'"
        header = node.ping(node.b.header()).header
        assert (header.host, header.port, header.bus_port) == ("x" * 45, port, node.bus_port)
