"""Finding the process that owns a local TCP connection."""

import contextlib
import os
import socket
import subprocess
import sys

import pytest

from redislab.worlds.real.socket_owner import make_owner_finder, socket_inode

CONNECT_SCRIPT = (
    "import socket, sys\n"
    "dialed = socket.create_connection(('127.0.0.1', int(sys.argv[1])))\n"
    "sys.stdin.read()\n"
)


@pytest.fixture(params=["system", "psutil"])
def lookup_method(request, monkeypatch):
    """Run the test with Linux's netlink lookup and with the psutil fallback."""
    if request.param == "psutil":
        pytest.importorskip("psutil")
        monkeypatch.delattr(socket, "AF_NETLINK", raising=False)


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
