"""The bus messages that a node, real or redislab, sends to fake peers."""

import sys
from itertools import takewhile

import pytest

from redislab.wire.bus import Kind
from redislab.worlds.ports import free_port
from tests.cluster.puppets import B, messages, play
from tests.patience import until
from tests.servers import our_server, real_server

pytestmark = pytest.mark.parametrize(
    "server", [our_server, pytest.param(real_server, marks=pytest.mark.redis)]
)


@pytest.mark.skipif(sys.platform != "linux", reason="needs Linux's listen backlog behavior")
def test_what_is_said_while_a_connection_is_being_made_arrives(server, tmp_path):
    with play(server, tmp_path) as node:
        node.b.socket.listen(0)  # room for one connection; the next waits until it is accepted
        until(lambda: "$b'events', $b'r" in node.tell("CLUSTER LINKS"))
        node.tell(f"DEBUG CLUSTERLINK KILL TO {B}")
        until(lambda: B in node.tell("CLUSTER LINKS"))
        node.tell("PUBLISH news early")
        assert "$b'events', $b'w'" in node.tell("CLUSTER LINKS")
        node.b.socket.accept()[0].close()
        with node.b.socket.accept()[0] as connection:
            node.tell("PUBLISH news late")
            published = (each for each in messages(connection) if each.kind == Kind.PUBLISH)
            before = takewhile(lambda each: each.payload != b"late", published)
            assert [each.payload for each in before] == [b"early"]


def test_others_hear_of_a_new_address(server, tmp_path):
    with play(server, tmp_path) as node:
        node.tell(f"CONFIG SET cluster-announce-ip {'x' * 60}")
        assert f" {'x' * 45}:{node.address.port}@" in node.tell("CLUSTER NODES")
        port = free_port()
        assert node.tell(f"CONFIG SET port {port}") == "+b'OK'"
        said = node.ping(node.b.header()).header
        assert (said.host, said.port, said.bus_port) == ("x" * 45, port, node.bus_port)
