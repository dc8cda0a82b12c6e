"""The proxy's server connections, which are few, pipelined and shared by all clients.

A connection is opened for the first request that needs it, or at startup with `preconnect`.
Requests are written in arrival order, once per loop iteration, and replies come back in the same
order, so a queue matches each reply to its request. When a connection closes, its pending requests
fail with the cause, and the next request opens a new one. `timeouts.py` detects overdue replies.
Follows `src/nc_server.c` and `src/nc_response.c` of twemproxy 0.5.0.
"""

from __future__ import annotations

import asyncio
import errno
import traceback
from collections import deque
from typing import TYPE_CHECKING, Final, cast

from redislab.ring.proxy.batches import Batch, Failure
from redislab.ring.proxy.ejection import Action, Event, Health
from redislab.ring.proxy.log import reason
from redislab.ring.proxy.patience import Patience
from redislab.ring.proxy.replies import GarbageError, ReplyReader
from redislab.server.machine import connect_unix
from redislab.wire.resp import request as encoded

if TYPE_CHECKING:
    from redislab.ring.proxy.pool import Pool
    from redislab.ring.proxy.session import Session
    from redislab.ring.proxy.settings import PoolConfig
    from redislab.ring.servers import Server

# Error replies that count as a server failure and are not passed on to the client.
_FAILURES: Final = frozenset({b"-OOM", b"-BUSY", b"-LOADING"})
# Writing to a server pauses once its transport buffers this many bytes.
_UNSENT_BYTES: Final = 1024 * 1024
# The limit on requests queued while writing is paused. Clients have their own limits, but requests
# from disconnected clients must still be sent. Each request also counts a fixed overhead.
HELD_BYTES: Final = 256 * 1024 * 1024
_HELD_REQUEST: Final = 256
UNKNOWN: Final = 0  # used in place of an errno when the server simply closed the connection


class Shard:
    """One server of a pool, and the connections to it.

    Attributes:
        index: The server's index in the pool.
        config: The latest pool configuration that included this server.
        sole_connection: The only connection if `server_connections` is 1, as is usual, else None.
        requests, request_bytes, responses, response_bytes, eof, errors, timeouts, ejected_at,
            connected: Values for the stats; `ejected_at` is in microseconds since the epoch.
    """

    def __init__(self, pool: Pool, server: Server, index: int) -> None:
        self.pool = pool
        self.server = server
        self.index = index
        self.config = config = pool.config
        self.health = _health(config)
        self.connections = [Connection(self) for _ in range(config.server_connections)]
        self.only = self.connections[0] if len(self.connections) == 1 else None
        self._last = -1
        self._return: asyncio.TimerHandle | None = None
        self.requests = self.request_bytes = self.responses = self.response_bytes = 0
        self.eof = self.errors = self.timeouts = self.ejected_at = 0
        self.connected = 0

    def fits(self, server: Server, config: PoolConfig) -> bool:
        """Return whether these connections can be reused for a server in a new configuration."""
        mine = self.config
        return (
            (self.server.host, self.server.port) == (server.host, server.port)
            and mine.redis_auth == config.redis_auth
            and mine.redis_db == config.redis_db
            and mine.server_connections == config.server_connections
        )

    def adopt(self, server: Server, index: int, config: PoolConfig) -> None:
        """Take on a server of the new configuration, which also ends any ejection."""
        self.server = server
        self.index = index
        self.config = config
        self.health = _health(config)
        self._forget_return()

    def retire(self) -> None:
        """Leave the pool: close each connection once its pending requests are answered."""
        self.health = Health(0)
        self._forget_return()
        for connection in self.connections:
            connection.retire()

    def _forget_return(self) -> None:
        if self._return is not None:
            self._return.cancel()
            self._return = None

    def next_connection(self) -> Connection:
        """Return the next connection in round-robin order."""
        self._last = (self._last + 1) % len(self.connections)
        return self.connections[self._last]

    @property
    def is_live(self) -> bool:
        """Whether the server is not ejected."""
        return self._return is None

    @property
    def is_awaited(self) -> bool:
        """Whether any request is awaiting a reply from this server."""
        return any(connection.waiting for connection in self.connections)

    def failed(self) -> None:
        """Count a closed connection as a failure, which may eject the server."""
        if self.health.limit:
            self._act(Event.FAILURE)

    def replied(self) -> None:
        """Reset the failure count because the server replied."""
        self._act(Event.REPLY)

    def _act(self, event: Event) -> None:
        actions = self.health.happened(event)
        pool = self.pool
        if Action.EJECT in actions:
            self._forget_return()
            seconds = pool.config.server_retry_timeout / 1000
            self._return = pool.loop.call_later(seconds, self._time_up)
            self.ejected_at = int(pool.environment.unix_time() * 1e6)
            pool.ejected(self)
        elif Action.RETURN in actions:
            self._return = None
            pool.returned(self)

    def _time_up(self) -> None:
        self._act(Event.TIME_UP)

    def close(self) -> None:
        """Close all connections without failing their pending requests."""
        self._forget_return()
        for connection in self.connections:
            connection.close()


def _health(config: PoolConfig) -> Health:
    """Return a new server's health. A limit of 0 ejects at the first failure, like 1."""
    return Health(max(config.server_failure_limit, 1) if config.auto_eject_hosts else 0)


class Connection:
    """A connection to a server that reconnects on demand.

    Attributes:
        waiting: For each expected reply, the batch and the position in it, or the session if the
            request took the fast path.
        sent: The number of those requests that have been written.
        unsent: Requests to write at the end of the loop iteration, or once connected.
        flush_scheduled: Whether the connection is registered in the write batch.
        sent_bytes: The bytes written since the last time that all requests were answered.
    """

    def __init__(self, shard: Shard) -> None:
        self.shard = shard
        self.pool = shard.pool
        self.waiting: deque[tuple[Batch | Session, int]] = deque()
        self.unsent: list[bytes] = []
        self.touched = False
        # The protocol of the open connection, or of the connection attempt in progress.
        self._wire: Wire | None = None
        self._attempt: asyncio.Task[None] | None = None
        self._is_full = False
        self._patience = Patience(
            self.pool.loop, self.pool.environment.clock, lambda: self._end(errno.ETIMEDOUT)
        )
        self._is_retired = False
        self.sent_bytes = 0
        self.sent = 0
        # While writing is blocked: the bytes queued, and how many items of `unsent` they cover.
        self._held_bytes = self._held = 0

    @property
    def is_open(self) -> bool:
        """Whether the connection is established."""
        return self._wire is not None and self._wire.transport is not None

    # -- requests ----------------------------------------------------------------------------

    def send(self, request: bytes, batch: Batch, place: int) -> None:
        """Queue a request to be sent at the end of the loop iteration."""
        self.waiting.append((batch, place))
        self.unsent.append(request)
        if not self.touched:
            self.touch()

    def touch(self) -> None:
        """Flush at the end of the loop iteration, or immediately if traffic is low."""
        turn = self.pool.turn
        if turn.is_calm and len(self.waiting) == 1:
            self.try_flush()
            return
        self.touched = True
        turn.connections.append(self)
        turn.wish()

    def try_flush(self) -> None:
        """Call `flush`; an exception closes only this connection."""
        try:
            self.flush()
        except Exception:
            self.pool.log.problem(traceback.format_exc())
            self.ended(UNKNOWN)

    def flush(self) -> None:
        """Write the queued requests, or start connecting."""
        self.touched = False
        if self.pool.timeout is not None and self.waiting:
            self._patience.ask(len(self.waiting), self.pool.timeout)
        # The connection may have closed earlier in this iteration, dropping the queued requests.
        if not self.unsent:
            return
        wire = self._wire
        if wire is None:
            self.connect()
        elif wire.transport is None or self._is_full:
            self._hold()
        else:
            unsent, self.unsent = self.unsent, []
            self._held_bytes = self._held = 0
            payload = unsent[0] if len(unsent) == 1 else b"".join(unsent)
            self.shard.request_bytes += len(payload)
            self.sent_bytes += len(payload)
            self.shard.requests += len(self.waiting) - self.sent
            self.sent = len(self.waiting)
            wire.transport.write(payload)

    def _hold(self) -> None:
        """Keep the requests queued while writing is blocked; fail if they exceed the limit."""
        self._held_bytes += sum(len(piece) + _HELD_REQUEST for piece in self.unsent[self._held :])
        self._held = len(self.unsent)
        if self._held_bytes > HELD_BYTES:
            self.pool.log.notice(f"server '{self.shard.server}' takes nothing, and too much waits")
            self._end(errno.ENOBUFS)

    def fill(self, *, is_full: bool) -> None:
        """Pause or resume writing, following the transport's flow control."""
        self._is_full = is_full
        if not is_full and self.unsent and not self.touched:
            self.touch()

    # -- connecting ----------------------------------------------------------------------------

    def connect(self) -> None:
        """Start connecting, unless already connected or connecting."""
        if self._wire is None:
            self._wire = Wire(self)
            self._attempt = self.pool.loop.create_task(self._connect(self._wire))

    async def _connect(self, wire: Wire) -> None:
        server, loop = self.shard.server, self.pool.loop
        try:
            if server.port:
                await loop.create_connection(lambda: wire, server.host, server.port)
            else:
                await connect_unix(loop, lambda: wire, server.host)
        except (OSError, UnicodeError) as failure:  # UnicodeError: an invalid host name
            self._attempt = None
            self.pool.log.notice(f"connect to server '{server}' failed: {reason(failure)}")
            self._end(_number(failure))
        else:
            self._attempt = None

    def opened(self) -> None:
        """Send AUTH and SELECT if they are configured, then the queued requests."""
        self.shard.connected += 1
        config = self.shard.config
        greetings = []
        if config.redis_auth:
            greetings.append((b"AUTH", config.redis_auth))
        if config.redis_db > 0:
            greetings.append((b"SELECT", b"%d" % config.redis_db))
        for words in reversed(greetings):
            request = encoded(words)
            self.unsent.insert(0, request)
            self.shard.request_bytes -= len(request)  # not a client request
            self.waiting.appendleft((_Greeting(self, words[0]), 0))
            self._patience.answered -= 1  # the handshake must not extend the timeout
        self.sent = len(greetings)  # so that they are not counted as requests
        self.flush()

    # -- replies -----------------------------------------------------------------------------

    def received(self, reader: ReplyReader, data: bytes) -> None:
        """Parse bytes from the server and deliver the completed replies."""
        is_lost = False
        try:
            replies = reader.feed(data)
        except GarbageError as garbage:
            self.pool.log.notice(f"server '{self.shard.server}' sends no replies: {garbage}")
            replies, is_lost = garbage.before, True
        shard, waiting = self.shard, self.waiting
        awaited = len(waiting)
        if len(replies) > awaited:
            # After an unsolicited reply, later replies cannot be matched to their requests.
            is_lost = True
            del replies[awaited:]
        take = waiting.popleft
        for reply in replies:
            if reply[0] == 0x2D and reply.split(b" ", 1)[0] in _FAILURES:  # -
                is_lost = True
                break
            asker, place = take()
            asker.answer(place, reply)
        if len(waiting) < awaited:
            self.sent -= awaited - len(waiting)
            self._patience.answered += awaited - len(waiting)
            del replies[awaited - len(waiting) :]  # drop the replies that were not delivered
            shard.responses += len(replies)
            shard.response_bytes += sum(map(len, replies)) + 2 * len(replies)
            if shard.health.failures:
                shard.replied()
        if is_lost:
            self._end(errno.EINVAL)
        elif not waiting:
            self.sent_bytes = 0
            if self._is_retired:
                self.close()

    # -- closing -----------------------------------------------------------------------------

    def ended(self, number: int) -> None:
        """Handle a close by the server, with an errno value or NO_ERRNO."""
        if number == UNKNOWN:
            self.shard.eof += 1
        self._end(number)

    def _end(self, number: int) -> None:
        """Close the connection and fail all of its pending requests."""
        shard = self.shard
        if number == errno.ETIMEDOUT:
            shard.timeouts += 1
        elif number != UNKNOWN:
            shard.errors += 1
        self._hang_up()
        waiting, self.waiting = self.waiting, deque()
        reply = Failure.of(number)
        for asker, place in waiting:
            asker.fail(place, reply)
        shard.failed()

    def _hang_up(self) -> None:
        # Requests that were never written count too.
        self.shard.requests += len(self.waiting) - self.sent
        self.shard.request_bytes += sum(map(len, self.unsent))
        self.sent_bytes = self.sent = self._held_bytes = self._held = 0
        self.unsent.clear()
        self._is_full = False
        wire, self._wire = self._wire, None
        if wire is not None:
            wire.connection = None
            if wire.transport is not None:
                wire.transport.abort()
        if self._attempt is not None:
            self._attempt.cancel()
            self._attempt = None
        self._patience.forget()

    def retire(self) -> None:
        """Close the connection as soon as no requests are pending."""
        self._is_retired = True
        if not self.waiting:
            self.close()

    def close(self) -> None:
        """Close the connection and drop its pending requests without a reply."""
        self._hang_up()
        self.waiting.clear()


class Wire(asyncio.Protocol):
    """The asyncio protocol for one TCP connection, or connection attempt, to a server.

    Each attempt has its own instance, so late callbacks from an old one cannot affect its
    successor.

    Attributes:
        connection: The owning `Connection`, or None once that has disconnected.
        transport: The transport, or None until connected.
    """

    def __init__(self, connection: Connection) -> None:
        self.connection: Connection | None = connection
        self.transport: asyncio.Transport | None = None
        self._reader = ReplyReader()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Store the transport and start sending."""
        self.transport = cast("asyncio.Transport", transport)
        self.transport.set_write_buffer_limits(high=_UNSENT_BYTES)
        if self.connection is None:
            self.transport.abort()  # closed while connecting
        else:
            self.connection.opened()

    def data_received(self, data: bytes) -> None:
        """Pass reply bytes to the connection."""
        if self.connection is not None:
            self.connection.received(self._reader, data)

    def eof_received(self) -> bool:
        """Handle a close by the server, possibly in the middle of a reply."""
        if self.connection is not None:
            self.connection.ended(UNKNOWN)
        return False

    def connection_lost(self, exc: Exception | None) -> None:
        """Handle a connection that was lost without an EOF."""
        if self.connection is not None:
            number = _number(exc) if isinstance(exc, OSError) else errno.ECONNRESET
            self.connection.ended(number)

    def pause_writing(self) -> None:
        """Stop writing because the server is not reading fast enough."""
        if self.connection is not None:
            self.connection.fill(is_full=True)

    def resume_writing(self) -> None:
        """Resume writing because the buffer has drained."""
        if self.connection is not None:
            self.connection.fill(is_full=False)


class _Greeting(Batch):
    """An AUTH or SELECT sent on a new connection, whose reply goes to no client."""

    __slots__ = ("connection", "name")

    def __init__(self, connection: Connection, name: bytes) -> None:
        super().__init__(None, 1, 0)  # type: ignore[arg-type]
        self.connection = connection
        self.name = name

    def fail(self, place: int, failure: Failure) -> None:
        """Do nothing: the client requests on the connection report the failure."""

    def touch(self) -> None:
        """Exclude the reply from the stats, and log it if it is an error."""
        reply = self.replies[0] or b""
        shard = self.connection.shard
        shard.responses -= 1
        shard.response_bytes -= len(reply) + 2
        if reply[:1] == b"-":
            self.connection.pool.log.warning(
                f"{self.name.decode()} failed on {shard.pool.config.name} | "
                f"{shard.server.label.decode('utf-8', 'replace')}: {reply[1:].decode('latin-1')}"
            )


def _number(failure: OSError | UnicodeError) -> int:
    """Return an exception's errno, or EHOSTDOWN if it has none, as for a failed name lookup."""
    number = (failure.errno or 0) if isinstance(failure, OSError) else 0
    return number if number > 0 else errno.EHOSTDOWN
