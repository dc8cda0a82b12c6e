"""Start a real redis-server or our server, for tests that compare the two.

Tests reach both by host and port over plain sockets, so no client library hides the bytes.
"""

import contextlib
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Self

import pytest

from redislab.wire.replies import Reply, ReplyParser
from redislab.worlds.real.ports import free_port
from tests.prerequisites import needs
from tests.waiting import TIMEOUT_SCALE

HOST = "127.0.0.1"
# A lab's worlds, as pytest parameters.
WORLDS = [
    "sim",
    "live",
    pytest.param(
        "redis",
        marks=pytest.mark.redis,
    ),
]
# A server that cannot start exits immediately, so this only matters on a busy machine.
START_TIMEOUT_S = 60.0


@dataclass(frozen=True)
class Address:
    """A running server's address and process."""

    port: int
    process: subprocess.Popen[bytes]
    host: str = HOST


@contextlib.contextmanager
def started(argv: list[str], port: int) -> Iterator[Address]:
    """Start a server, wait until it accepts connections, and stop it when the block ends."""
    with tempfile.TemporaryDirectory(prefix="redislab-test-") as folder:
        log = Path(folder) / "server.log"
        with log.open("wb") as sink:
            process = subprocess.Popen(argv, cwd=folder, stdout=sink, stderr=sink)
        try:
            _await_port(process, port, log)
            yield Address(port, process)
        finally:
            process.terminate()
            try:
                process.wait(10 * TIMEOUT_SCALE)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


def _await_port(process: subprocess.Popen[bytes], port: int, log: Path) -> None:
    deadline = time.monotonic() + START_TIMEOUT_S * TIMEOUT_SCALE
    while time.monotonic() < deadline:
        if process.poll() is not None:
            break
        with contextlib.suppress(OSError), socket.create_connection((HOST, port), 0.2):
            return
        time.sleep(0.02)
    pytest.fail(f"{process.args!r} did not start:\n{log.read_text(errors='replace')}")


@contextlib.contextmanager
def real_server(*options: str) -> Iterator[Address]:
    """Run a real redis-server 7.0 without persistence."""
    program = needs("redis-server")
    port = free_port()
    argv = [program, "--port", str(port), "--save", "", "--enable-debug-command", "yes", *options]
    with started(argv, port) as address:
        yield address


@contextlib.contextmanager
def our_server(*options: str) -> Iterator[Address]:
    """Run our server in its own process, with the same options as `real_server`."""
    port = free_port()
    argv = [sys.executable, "-m", "redislab", "server", "--port", str(port), "--save", ""]
    with started([*argv, "--enable-debug-command", "yes", *options], port) as address:
        yield address


class Wire:
    """A minimal RESP connection that sends requests verbatim and returns typed replies."""

    def __init__(self, address: Address, protocol: int = 2, timeout_s: float = 10.0) -> None:
        self.socket = socket.create_connection(
            (address.host, address.port), timeout_s * TIMEOUT_SCALE
        )
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._parser = ReplyParser()
        self._replies: list[Reply] = []
        if protocol == 3:
            self.call(b"HELLO", b"3")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def send(self, *words: bytes) -> None:
        """Send one request."""
        parts = [b"*%d\r\n" % len(words)]
        parts += [b"$%d\r\n%b\r\n" % (len(word), word) for word in words]
        self.socket.sendall(b"".join(parts))

    def send_raw(self, data: bytes) -> None:
        """Send raw bytes."""
        self.socket.sendall(data)

    def read(self) -> Reply:
        """Return the next reply or push message.

        Raises:
            TimeoutError: Nothing arrived in time.
            ConnectionError: The server closed the connection.
        """
        while not self._replies:
            data = self.socket.recv(65536)
            if not data:
                message = "the server closed the connection"
                raise ConnectionError(message)
            self._replies += self._parser.feed(data)
        return self._replies.pop(0)

    def call(self, *words: bytes) -> Reply:
        """Send one request and read its reply."""
        self.send(*words)
        return self.read()

    def close(self) -> None:
        """Close the connection."""
        self.socket.close()
