"""The connection cache of MIGRATE.

Connections are keyed by the host and port as given in the command. At most 64 are cached, each for
ten seconds after its last use. Follows `migrateGetSocket` and `migrateCloseTimedoutSockets` in
`src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

import asyncio
import errno
import os
from typing import TYPE_CHECKING, cast

from redislab.wire.rdb.report import leading_integer

if TYPE_CHECKING:
    from redislab.server.node import Node

_SOCKETS_MAX = 64
_KEPT_S = 10
_LOOK_S = 1.0
_LINE_BYTES_MAX = 1023  # Redis reads no more of a reply line


class BrokenError(Exception):
    """A connection to a MIGRATE target timed out or closed.

    Attributes:
        operation: "writing" or "reading".
        timed_out: True for a timeout, False if the connection closed.
        replies: The replies received before the failure.
    """

    def __init__(self, doing: str, replies: list[bytes], *, timed_out: bool) -> None:
        super().__init__(doing)
        self.doing = doing
        self.replies = replies
        self.timed_out = timed_out


class MigrateSocket(asyncio.Protocol):
    """A connection to a MIGRATE target. As in Redis, each received line counts as one reply.

    Attributes:
        database: The database selected on the target; -1 if unknown.
        last_used: The Unix time of the last use, in seconds.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.database = -1
        self.used = 0
        self._loop = loop
        self._lines: list[bytes] = []
        self._rest = b""
        self._has_ended = False
        self._news: asyncio.Future[bool] | None = None

    async def exchange(self, requests: list[bytes], timeout_s: float) -> list[bytes]:
        """Send requests and return one reply line for each, without the line terminator.

        The timeout is an idle timeout: a large key may take longer while bytes are being sent.

        Raises:
            MigrateIOError: Not all replies arrived.
        """
        transport, wanted = self._transport, len(requests)
        if not transport.is_closing():
            transport.write(b"".join(requests))
        unsent = 0
        while len(self._lines) < wanted:
            if not self._has_ended:
                unsent = transport.get_write_buffer_size()
                if await self._hears(timeout_s) or transport.get_write_buffer_size() < unsent:
                    continue
            doing = "writing" if unsent else "reading"
            raise BrokenError(doing, self._lines, timed_out=not self._has_ended)
        replies, self._lines = self._lines[:wanted], []
        return replies

    def close(self) -> None:
        """Close the connection, discarding any unsent data."""
        if self._transport.get_write_buffer_size():
            self._transport.abort()
        else:
            self._transport.close()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Store the transport."""
        self._transport = cast("asyncio.Transport", transport)

    def data_received(self, data: bytes) -> None:
        """Split received data into reply lines and wake the waiter."""
        *lines, rest = (self._rest + data).replace(b"\r\n", b"\n").split(b"\n")
        self._lines += lines
        self._rest = rest[:_LINE_BYTES_MAX]
        self._wake(heard=True)

    def connection_lost(self, exc: Exception | None) -> None:
        """Mark the connection as closed and wake the waiter."""
        self._has_ended = True
        self._wake(heard=True)

    async def _hears(self, timeout_s: float) -> bool:
        """Return whether data arrives or the connection closes within the timeout."""
        self._news = self._loop.create_future()
        timer = self._loop.call_later(timeout_s, self._wake)
        try:
            return await self._news
        finally:
            timer.cancel()

    def _wake(self, *, heard: bool = False) -> None:
        if self._news is not None and not self._news.done():
            self._news.set_result(heard)


def _port(text: bytes) -> int:
    """Parse a port as C does: the leading integer, truncated to 16 bits.

    Raises:
        OSError: The number is negative, which the resolver rejects.
    """
    number = leading_integer(text)
    if number < 0:
        raise OSError(errno.EINVAL, os.strerror(errno.EINVAL))
    return number & 0xFFFF


class MigrateSockets:
    """The cached MIGRATE connections of one node."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self._sockets: dict[tuple[bytes, bytes], MigrateSocket] = {}

    def __len__(self) -> int:
        return len(self._sockets)

    async def get(self, host: bytes, port: bytes, timeout_s: float) -> MigrateSocket:
        """Return a cached connection, or open a new one.

        Raises:
            OSError, TimeoutError: Connecting failed.
        """
        if (host, port) not in self._sockets:
            if len(self._sockets) >= _SOCKETS_MAX:
                self.drop(*self.node.random.choice(list(self._sockets)))
            source = self.node.config.bind_source_addr
            connecting = self.node.loop.create_connection(
                lambda: MigrateSocket(self.node.loop),
                host.decode("utf-8", "surrogateescape"),
                _port(port),
                local_addr=(source, 0) if source else None,
                ssl=self.node.tls.outgoing(wanted=self.node.config.tls_cluster),
            )
            _, made = await asyncio.wait_for(connecting, timeout_s)
            if not self._sockets:
                self.node.call_later(_LOOK_S, self._close_old)
            self._sockets[host, port] = made
        found = self._sockets[host, port]
        found.used = self._now()
        return found

    def drop(self, host: bytes, port: bytes) -> None:
        """Close a connection."""
        found = self._sockets.pop((host, port), None)
        if found is not None:
            found.close()

    def close(self) -> None:
        """Close all connections."""
        for name in list(self._sockets):
            self.drop(*name)

    def _close_old(self) -> None:
        for name, each in list(self._sockets.items()):
            if self._now() - each.used > _KEPT_S:
                self.drop(*name)
        if self._sockets:
            self.node.call_later(_LOOK_S, self._close_old)

    def _now(self) -> int:
        return int(self.node.environment.unix_time())
