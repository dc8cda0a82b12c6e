"""Fake Redis servers for proxy tests, which record each command and pass it to a handler.

The test chooses the handler, a `Behavior`. Those defined here reply with OK or with given bytes,
never reply, close the connection after replying, or reset it.
"""

import asyncio
import contextlib
import socket
import struct
from collections.abc import AsyncIterator, Callable
from pathlib import Path

from redislab.wire.requests import ProtocolError, RequestParser
from tests.servers import HOST

# A function that handles one command on a fake server.
Behavior = Callable[["FakeConnection", list[bytes]], None]


class FakeConnection(asyncio.Protocol):
    """A connection to a fake server.

    Attributes:
        commands: The commands received on this connection.
    """

    def __init__(self, shard: FakeShard) -> None:
        self.shard = shard
        self.commands: list[list[bytes]] = []
        self._parser = RequestParser()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport
        self.shard.connections.append(self)

    def data_received(self, data: bytes) -> None:
        try:
            commands = self._parser.feed(data)
        except ProtocolError as broken:
            self._handle(broken.args[1])
            self.send(b"-ERR %b\r\n" % broken.args[0].encode())
            self.close()
        else:
            self._handle(commands)

    def _handle(self, commands: list[list[bytes]]) -> None:
        """Record each command and pass it to the server's behavior."""
        for words in commands:
            self.commands.append(words)
            self.shard.behavior(self, words)

    def send(self, data: bytes) -> None:
        """Send bytes unless the connection is closing."""
        if not self.transport.is_closing():
            self.transport.write(data)

    def close(self) -> None:
        """Close the connection gracefully, after flushing pending output."""
        self.transport.close()

    def reset(self) -> None:
        """Close the connection with a TCP reset."""
        handle = self.transport.get_extra_info("socket")
        handle.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.transport.abort()


class FakeShard:
    """A fake server.

    Attributes:
        port: The port that it listens on.
        behavior: The command handler, which may be replaced while the server runs.
        connections: All connections accepted so far.
    """

    def __init__(self, behavior: Behavior) -> None:
        self.behavior = behavior
        self.connections: list[FakeConnection] = []
        self.port = 0

    @property
    def commands(self) -> list[list[bytes]]:
        """The commands received on all connections, grouped by connection."""
        return [words for connection in self.connections for words in connection.commands]


@contextlib.asynccontextmanager
async def fake_shard(
    behavior: Behavior, port: int = 0, *, path: Path | None = None
) -> AsyncIterator[FakeShard]:
    """Run a fake server on a port or a Unix socket for the duration of the block."""
    fake = FakeShard(behavior)
    loop = asyncio.get_running_loop()
    if path is not None:
        server = await loop.create_unix_server(lambda: FakeConnection(fake), path)
    else:
        server = await loop.create_server(lambda: FakeConnection(fake), HOST, port)
        fake.port = server.sockets[0].getsockname()[1]
    try:
        yield fake
    finally:
        server.close()
        for connection in fake.connections:
            connection.transport.abort()
        await asyncio.sleep(0)  # let the connections close


# -- behaviors -------------------------------------------------------------------------------------


def replies_ok(connection: FakeConnection, words: list[bytes]) -> None:
    """Reply OK to every command."""
    connection.send(b"+OK\r\n")


def silent(connection: FakeConnection, words: list[bytes]) -> None:
    """Never reply."""


def replies_with(data: bytes) -> Behavior:
    """Return a behavior that replies to every command with these bytes."""

    def send_reply(connection: FakeConnection, words: list[bytes]) -> None:
        connection.send(data)

    return send_reply


def replies_and_closes(data: bytes) -> Behavior:
    """Return a behavior that sends these bytes and closes the connection shortly after.

    nutcracker can miss an EOF that arrives together with the last bytes, and wait for its timeout.
    """

    def send_reply_then_close(connection: FakeConnection, words: list[bytes]) -> None:
        connection.send(data)
        asyncio.get_running_loop().call_later(0.03, connection.close)

    return send_reply_then_close


def resets(connection: FakeConnection, words: list[bytes]) -> None:
    """Reset the connection."""
    connection.reset()
