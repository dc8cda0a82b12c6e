"""Start the servers under benchmark, each in its own process."""

import contextlib
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

from redislab import paths
from redislab.worlds.real.ports import free_port

HOST = "127.0.0.1"
START_TIMEOUT_S = 20.0

FAKEREDIS_CODE = """
import sys
from fakeredis import TcpFakeServer
server = TcpFakeServer(("127.0.0.1", int(sys.argv[1])), server_type="redis")
server.daemon_threads = True
server.serve_forever()
"""


class MissingError(Exception):
    """A program or resource that a benchmark needs is missing; the message names it."""


def find_program(name: str) -> str:
    """Return the path of an installed program."""
    path = paths.which(name)
    if path is None:
        raise MissingError(f"{name} is not installed")
    return path


@contextlib.contextmanager
def real(*options: str) -> Iterator[tuple[int, int]]:
    """Run a real redis-server, by default without persistence, and yield its port and PID."""
    port = free_port()
    argv = [find_program("redis-server"), "--port", str(port), "--save", "", *options]
    with _run_server(argv, port) as pid:
        yield port, pid


@contextlib.contextmanager
def ours(*options: str) -> Iterator[tuple[int, int]]:
    """Run our live server, and yield its port and PID."""
    port = free_port()
    argv = [sys.executable, "-m", "redislab", "server", "--port", str(port), "--save", ""]
    with _run_server([*argv, *options], port) as pid:
        yield port, pid


@contextlib.contextmanager
def fake() -> Iterator[tuple[int, int]]:
    """Run the TCP server of fakeredis, and yield its port and PID."""
    port = free_port()
    with _run_server([sys.executable, "-c", FAKEREDIS_CODE, str(port)], port) as pid:
        yield port, pid


@contextlib.contextmanager
def _run_server(argv: list[str], port: int) -> Iterator[int]:
    with tempfile.TemporaryDirectory(prefix="redislab-bench-") as folder:
        cwd = folder if "redislab" not in argv else None
        quiet = subprocess.DEVNULL
        process = subprocess.Popen(argv, cwd=cwd, stdout=quiet, stderr=quiet)
        try:
            _await_port(process, port)
            yield process.pid
        finally:
            process.terminate()
            try:
                process.wait(10)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


def _await_port(process: subprocess.Popen[bytes], port: int) -> None:
    deadline = time.monotonic() + START_TIMEOUT_S
    while time.monotonic() < deadline and process.poll() is None:
        with contextlib.suppress(OSError), socket.create_connection((HOST, port), 0.2):
            return
        time.sleep(0.02)
    raise MissingError(f"{process.args!r} did not start")
