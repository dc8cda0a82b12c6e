"""Fake servers that misbehave like real ones that die, hang or are still loading."""

from __future__ import annotations

import asyncio
import contextlib
import socket
import struct
from collections.abc import AsyncIterator, Callable
from pathlib import Path

from redislab.wire.requests import ProtocolError, RequestParser
from tests.servers import HOST

# A function that handles one command on a fake server.
Manner = Callable[["Visit", list[bytes]], None]


class Visit(asyncio.Protocol):
    """A connection to a fake server.

    Attributes:
        commands: The commands received on this connection.
    """

    def __init__(self, shard: Shard) -> None:
        self.shard = shard
        self.commands: list[list[bytes]] = []
        self._parser = RequestParser()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport
        self.shard.visits.append(self)

    def data_received(self, data: bytes) -> None:
        try:
            commands = self._parser.feed(data)
        except ProtocolError as broken:
            self._take(broken.args[1])
            self.say(b"-ERR %b\r\n" % broken.args[0].encode())
            self.hang_up()
        else:
            self._take(commands)

    def _take(self, commands: list[list[bytes]]) -> None:
        for words in commands:
            self.commands.append(words)
            self.shard.manner(self, words)

    def say(self, data: bytes) -> None:
        """Send bytes unless the connection is closing."""
        if not self.transport.is_closing():
            self.transport.write(data)

    def hang_up(self) -> None:
        """Close the connection gracefully, after flushing pending output."""
        self.transport.close()

    def reset(self) -> None:
        """Close the connection with a TCP reset."""
        handle = self.transport.get_extra_info("socket")
        handle.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.transport.abort()


class Shard:
    """A fake server.

    Attributes:
        port: The port that it listens on.
        behavior: The command handler, which may be replaced while the server runs.
        connections: All connections accepted so far.
    """

    def __init__(self, manner: Manner) -> None:
        self.manner = manner
        self.visits: list[Visit] = []
        self.port = 0

    @property
    def commands(self) -> list[list[bytes]]:
        """The commands received on all connections, grouped by connection."""
        return [words for visit in self.visits for words in visit.commands]


@contextlib.asynccontextmanager
async def shard(manner: Manner, port: int = 0, *, path: Path | None = None) -> AsyncIterator[Shard]:
    """Run a fake server on a port or a Unix socket for the duration of the block."""
    made = Shard(manner)
    loop = asyncio.get_running_loop()
    if path is not None:
        server = await loop.create_unix_server(lambda: Visit(made), path)
    else:
        server = await loop.create_server(lambda: Visit(made), HOST, port)
        made.port = server.sockets[0].getsockname()[1]
    try:
        yield made
    finally:
        server.close()
        for visit in made.visits:
            visit.transport.abort()
        await asyncio.sleep(0)  # let the connections close


# -- behaviors -------------------------------------------------------------------------------------


def well(visit: Visit, words: list[bytes]) -> None:
    """Reply OK to every command."""
    visit.say(b"+OK\r\n")


def silent(visit: Visit, words: list[bytes]) -> None:
    """Never reply."""


def says(data: bytes) -> Manner:
    """Return a behavior that replies to every command with these bytes."""

    def manner(visit: Visit, words: list[bytes]) -> None:
        visit.say(data)

    return manner


def says_and_hangs_up(data: bytes) -> Manner:
    """Return a behavior that sends these bytes and closes the connection shortly after.

    nutcracker can miss an EOF that arrives together with the last bytes, and wait for its timeout.
    """

    def manner(visit: Visit, words: list[bytes]) -> None:
        visit.say(data)
        asyncio.get_running_loop().call_later(0.03, visit.hang_up)

    return manner


def resets(visit: Visit, words: list[bytes]) -> None:
    """Reset the connection."""
    visit.reset()
