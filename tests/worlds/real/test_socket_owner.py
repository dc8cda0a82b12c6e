"""Finding the process that owns a local TCP connection."""

import contextlib
import os
import socket
import subprocess
import sys

import pytest

from redislab.worlds.base import CLIENT, NodeSpec, WorldError
from redislab.worlds.real import socket_owner
from redislab.worlds.real.processes import RedisWorld
from redislab.worlds.real.socket_owner import make_owner_finder, socket_inode

CONNECT_SCRIPT = (
    "import socket, sys\n"
    "dialed = socket.create_connection(('127.0.0.1', int(sys.argv[1])))\n"
    "sys.stdin.read()\n"
)


@pytest.fixture(params=["system", "proc", "psutil"])
def lookup_method(request, monkeypatch, tmp_path):
    """Run the test with Linux's netlink lookup and with each fallback."""
    if request.param != "system":
        monkeypatch.delattr(socket, "AF_NETLINK", raising=False)
    if request.param == "proc":
        if sys.platform != "linux":
            pytest.skip("/proc/net/tcp requires Linux")
        monkeypatch.setitem(sys.modules, "psutil", None)
    if request.param == "psutil":
        monkeypatch.setattr(socket_owner, "TCP_TABLE", tmp_path / "missing")


@pytest.fixture
def no_lookup(monkeypatch, tmp_path):
    """Be a system other than Linux, without psutil."""
    monkeypatch.delattr(socket, "AF_NETLINK", raising=False)
    monkeypatch.setattr(socket_owner, "TCP_TABLE", tmp_path / "missing")
    monkeypatch.setitem(sys.modules, "psutil", None)


@contextlib.contextmanager
def connection_from_subprocess():
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        with subprocess.Popen(
            [sys.executable, "-c", CONNECT_SCRIPT, str(port)], stdin=subprocess.PIPE
        ) as process:
            accepted, peer = server.accept()
            with accepted:
                yield process.pid, peer, accepted.getsockname()
                process.stdin.close()


@pytest.mark.usefixtures("lookup_method")
def test_connection_owner_is_the_process_that_opened_it():
    with connection_from_subprocess() as (pid, peer, here):
        find = make_owner_finder(lambda: [("gone", 2**22 - 1), ("other", pid), ("me", os.getpid())])
        assert find(peer, here) == "other"


@pytest.mark.usefixtures("lookup_method")
def test_connection_of_unknown_process_has_no_owner():
    with connection_from_subprocess() as (_, peer, here):
        assert make_owner_finder(lambda: [("me", os.getpid())])(peer, here) is None
        assert make_owner_finder(list)(peer, here) is None
        assert make_owner_finder(lambda: [("me", os.getpid())])(("127.0.0.1", 1), here) is None


@pytest.mark.skipif(sys.platform != "linux", reason="netlink requires Linux")
def test_socket_inode_matches_each_end_of_a_connection():
    with socket.create_server(("127.0.0.1", 0)) as server:
        with socket.create_connection(server.getsockname()) as near, server.accept()[0] as far:
            ends = near.getsockname(), far.getsockname()
            assert socket_inode(*ends) == os.fstat(near.fileno()).st_ino
            assert socket_inode(*reversed(ends)) == os.fstat(far.fileno()).st_ino
        assert socket_inode(("127.0.0.1", 1), ("127.0.0.1", 2)) is None


@contextlib.contextmanager
def two_real_servers(**options):
    with contextlib.closing(RedisWorld(**options)) as world:
        for name in "ab":
            world.start(NodeSpec(name=name))
        yield world


@pytest.mark.redis
@pytest.mark.usefixtures("no_lookup")
@pytest.mark.parametrize(
    ("relayed", "remedy"), [(True, "Install psutil"), (False, "relayed=True")], ids=str
)
def test_a_fault_that_cannot_take_effect_is_an_error(relayed, remedy):
    with two_real_servers(relayed=relayed, own_addresses=False) as world:
        for fault in (
            lambda: world.cut("a", "b"),
            lambda: world.delay("a", "b", 1),
            lambda: world.drop("a", "b"),
            lambda: world.partition([["a"], ["b"]]),
        ):
            with pytest.raises(WorldError, match=f"would have no effect.*{remedy}"):
                fault()


@pytest.mark.redis
@pytest.mark.usefixtures("no_lookup")
def test_a_client_fault_that_also_hits_nodes_is_an_error():
    with (
        two_real_servers(relayed=True, own_addresses=False) as world,
        pytest.raises(WorldError, match="also hit connections between nodes"),
    ):
        world.cut(CLIENT, "a")
