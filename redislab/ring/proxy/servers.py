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

from redislab.ring.proxy.batches import Batch, ProxyErrorReply
from redislab.ring.proxy.ejection import Action, Event, Health
from redislab.ring.proxy.log import error_text
from redislab.ring.proxy.replies import InvalidReplyError, ReplyReader
from redislab.ring.proxy.timeouts import RequestTimeout
from redislab.server.system import connect_unix
from redislab.wire.resp import request as encoded

if TYPE_CHECKING:
    from redislab.ring.proxy.pool import Pool
    from redislab.ring.proxy.session import Session
    from redislab.ring.proxy.settings import PoolConfig
    from redislab.ring.servers import Server

# Error replies that count as a server failure and are not passed on to the client.
_SERVER_FAILURE_REPLIES: Final = frozenset({b"-OOM", b"-BUSY", b"-LOADING"})
# Writing to a server pauses once its transport buffers this many bytes.
_WRITE_BUFFER_HIGH: Final = 1024 * 1024
# The limit on requests queued while writing is paused. Clients have their own limits, but requests
# from disconnected clients must still be sent. Each request also counts a fixed overhead.
QUEUED_BYTES_MAX: Final = 256 * 1024 * 1024
_QUEUED_REQUEST_OVERHEAD: Final = 256
NO_ERRNO: Final = 0  # used in place of an errno when the server simply closed the connection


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
        self.health = _new_health(config)
        self.connections = [Connection(self) for _ in range(config.server_connections)]
        self.sole_connection = self.connections[0] if len(self.connections) == 1 else None
        self._last_used = -1
        self._retry_timer: asyncio.TimerHandle | None = None
        self.requests = self.request_bytes = self.responses = self.response_bytes = 0
        self.eof = self.errors = self.timeouts = self.ejected_at = 0
        self.connected = 0

    def is_reusable_for(self, server: Server, config: PoolConfig) -> bool:
        """Return whether these connections can be reused for a server in a new configuration."""
        current = self.config
        return (
            (self.server.host, self.server.port) == (server.host, server.port)
            and current.redis_auth == config.redis_auth
            and current.redis_db == config.redis_db
            and current.server_connections == config.server_connections
        )

    def adopt(self, server: Server, index: int, config: PoolConfig) -> None:
        """Take on a server of the new configuration, which also ends any ejection."""
        self.server = server
        self.index = index
        self.config = config
        self.health = _new_health(config)
        self._cancel_retry_timer()

    def retire(self) -> None:
        """Leave the pool: close each connection once its pending requests are answered."""
        self.health = Health(0)
        self._cancel_retry_timer()
        for connection in self.connections:
            connection.retire()

    def _cancel_retry_timer(self) -> None:
        if self._retry_timer is not None:
            self._retry_timer.cancel()
            self._retry_timer = None

    def next_connection(self) -> Connection:
        """Return the next connection in round-robin order."""
        self._last_used = (self._last_used + 1) % len(self.connections)
        return self.connections[self._last_used]

    @property
    def is_live(self) -> bool:
        """Whether the server is not ejected."""
        return self._retry_timer is None

    @property
    def has_pending_requests(self) -> bool:
        """Whether any request is awaiting a reply from this server."""
        return any(connection.waiting for connection in self.connections)

    def record_failure(self) -> None:
        """Count a closed connection as a failure, which may eject the server."""
        if self.health.limit:
            self._handle_event(Event.FAILURE)

    def record_reply(self) -> None:
        """Reset the failure count because the server replied."""
        self._handle_event(Event.REPLY)

    def _handle_event(self, event: Event) -> None:
        """Update the server's health, and eject or restore the server if needed."""
        actions = self.health.handle_event(event)
        pool = self.pool
        if Action.EJECT in actions:
            self._cancel_retry_timer()
            seconds = pool.config.server_retry_timeout / 1000
            self._retry_timer = pool.loop.call_later(seconds, self._on_retry_timeout)
            self.ejected_at = int(pool.environment.unix_time() * 1e6)
            pool.on_ejected(self)
        elif Action.RETURN in actions:
            self._retry_timer = None
            pool.on_returned(self)

    def _on_retry_timeout(self) -> None:
        self._handle_event(Event.TIME_UP)

    def close(self) -> None:
        """Close all connections without failing their pending requests."""
        self._cancel_retry_timer()
        for connection in self.connections:
            connection.close()


def _new_health(config: PoolConfig) -> Health:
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
        self.flush_scheduled = False
        # The protocol of the open connection, or of the connection attempt in progress.
        self._protocol: ServerProtocol | None = None
        self._connect_task: asyncio.Task[None] | None = None
        self._is_write_paused = False
        self._request_timeout = RequestTimeout(
            self.pool.loop, self.pool.environment.clock, lambda: self._fail(errno.ETIMEDOUT)
        )
        self._is_retired = False
        self.sent_bytes = 0
        self.sent = 0
        # While writing is blocked: the bytes queued, and how many items of `unsent` they cover.
        self._held_bytes = self._held = 0

    @property
    def is_open(self) -> bool:
        """Whether the connection is established."""
        return self._protocol is not None and self._protocol.transport is not None

    # -- requests ----------------------------------------------------------------------------

    def send(self, request: bytes, batch: Batch, position: int) -> None:
        """Queue a request to be sent at the end of the loop iteration."""
        self.waiting.append((batch, position))
        self.unsent.append(request)
        if not self.flush_scheduled:
            self.schedule_flush()

    def schedule_flush(self) -> None:
        """Flush at the end of the loop iteration, or immediately if traffic is low."""
        write_batch = self.pool.write_batch
        if write_batch.is_low_traffic and len(self.waiting) == 1:
            self.try_flush()
            return
        self.flush_scheduled = True
        write_batch.connections.append(self)
        write_batch.schedule()

    def try_flush(self) -> None:
        """Call `flush`; an exception closes only this connection."""
        try:
            self.flush()
        except Exception:
            self.pool.log.error(traceback.format_exc())
            self.on_closed(NO_ERRNO)

    def flush(self) -> None:
        """Write the queued requests, or start connecting."""
        self.flush_scheduled = False
        if self.pool.timeout is not None and self.waiting:
            self._request_timeout.track(len(self.waiting), self.pool.timeout)
        # The connection may have closed earlier in this iteration, dropping the queued requests.
        if not self.unsent:
            return
        protocol = self._protocol
        if protocol is None:
            self.connect()
        elif protocol.transport is None or self._is_write_paused:
            self._hold()
        else:
            unsent, self.unsent = self.unsent, []
            self._held_bytes = self._held = 0
            payload = unsent[0] if len(unsent) == 1 else b"".join(unsent)
            self.shard.request_bytes += len(payload)
            self.sent_bytes += len(payload)
            self.shard.requests += len(self.waiting) - self.sent
            self.sent = len(self.waiting)
            protocol.transport.write(payload)

    def _hold(self) -> None:
        """Keep the requests queued while writing is blocked; fail if they exceed the limit."""
        self._held_bytes += sum(
            len(piece) + _QUEUED_REQUEST_OVERHEAD for piece in self.unsent[self._held :]
        )
        self._held = len(self.unsent)
        if self._held_bytes > QUEUED_BYTES_MAX:
            self.pool.log.notice(f"server '{self.shard.server}' takes nothing, and too much waits")
            self._fail(errno.ENOBUFS)

    def set_write_paused(self, *, is_paused: bool) -> None:
        """Pause or resume writing, following the transport's flow control."""
        self._is_write_paused = is_paused
        if not is_paused and self.unsent and not self.flush_scheduled:
            self.schedule_flush()

    # -- connecting ----------------------------------------------------------------------------

    def connect(self) -> None:
        """Start connecting, unless already connected or connecting."""
        if self._protocol is None:
            self._protocol = ServerProtocol(self)
            self._connect_task = self.pool.loop.create_task(self._connect(self._protocol))

    async def _connect(self, protocol: ServerProtocol) -> None:
        server, loop = self.shard.server, self.pool.loop
        try:
            if server.port:
                await loop.create_connection(lambda: protocol, server.host, server.port)
            else:
                await connect_unix(loop, lambda: protocol, server.host)
        except (OSError, UnicodeError) as failure:  # UnicodeError: an invalid host name
            self._connect_task = None
            self.pool.log.notice(f"connect to server '{server}' failed: {error_text(failure)}")
            self._fail(_errno_of(failure))
        else:
            self._connect_task = None

    def on_connected(self) -> None:
        """Send SELECT and AUTH if they are configured, then the queued requests.

        That is twemproxy's order. A server with a password refuses the SELECT, and so stays on
        database 0. A pool that worked only here would mislead whoever copies it.
        """
        self.shard.connected += 1
        config = self.shard.config
        handshake = []
        if config.redis_db > 0:
            handshake.append((b"SELECT", b"%d" % config.redis_db))
        if config.redis_auth:
            handshake.append((b"AUTH", config.redis_auth))
        for words in reversed(handshake):
            request = encoded(words)
            self.unsent.insert(0, request)
            self.shard.request_bytes -= len(request)  # not a client request
            self.waiting.appendleft((_HandshakeRequest(self, words[0]), 0))
            self._request_timeout.answered -= 1  # the handshake must not extend the timeout
        self.sent = len(handshake)  # so that they are not counted as requests
        self.flush()

    # -- replies -----------------------------------------------------------------------------

    def on_data(self, reader: ReplyReader, data: bytes) -> None:
        """Parse bytes from the server and deliver the completed replies."""
        is_broken = False
        try:
            replies = reader.feed(data)
        except InvalidReplyError as error:
            self.pool.log.notice(f"server '{self.shard.server}' sends no replies: {error}")
            replies, is_broken = error.before, True
        shard, waiting = self.shard, self.waiting
        pending_count = len(waiting)
        if len(replies) > pending_count:
            # After an unsolicited reply, later replies cannot be matched to their requests.
            is_broken = True
            del replies[pending_count:]
        pop_waiting = waiting.popleft
        for reply in replies:
            if reply[0] == 0x2D and reply.split(b" ", 1)[0] in _SERVER_FAILURE_REPLIES:  # -
                is_broken = True
                break
            requester, position = pop_waiting()
            requester.answer(position, reply)
        if len(waiting) < pending_count:
            self.sent -= pending_count - len(waiting)
            self._request_timeout.answered += pending_count - len(waiting)
            del replies[pending_count - len(waiting) :]  # drop the replies that were not delivered
            shard.responses += len(replies)
            shard.response_bytes += sum(map(len, replies)) + 2 * len(replies)
            if shard.health.failures:
                shard.record_reply()
        if is_broken:
            self._fail(errno.EINVAL)
        elif not waiting:
            self.sent_bytes = 0
            if self._is_retired:
                self.close()

    # -- closing -----------------------------------------------------------------------------

    def on_closed(self, error_number: int) -> None:
        """Handle a close by the server, with an errno value or NO_ERRNO."""
        if error_number == NO_ERRNO:
            self.shard.eof += 1
        self._fail(error_number)

    def _fail(self, error_number: int) -> None:
        """Close the connection and fail all of its pending requests."""
        shard = self.shard
        if error_number == errno.ETIMEDOUT:
            shard.timeouts += 1
        elif error_number != NO_ERRNO:
            shard.errors += 1
        self._disconnect()
        waiting, self.waiting = self.waiting, deque()
        reply = ProxyErrorReply.from_errno(error_number)
        for requester, position in waiting:
            requester.fail(position, reply)
        shard.record_failure()

    def _disconnect(self) -> None:
        # Requests that were never written count too.
        self.shard.requests += len(self.waiting) - self.sent
        self.shard.request_bytes += sum(map(len, self.unsent))
        self.sent_bytes = self.sent = self._held_bytes = self._held = 0
        self.unsent.clear()
        self._is_write_paused = False
        protocol, self._protocol = self._protocol, None
        if protocol is not None:
            protocol.connection = None
            if protocol.transport is not None:
                protocol.transport.abort()
        if self._connect_task is not None:
            self._connect_task.cancel()
            self._connect_task = None
        self._request_timeout.reset()

    def retire(self) -> None:
        """Close the connection as soon as no requests are pending."""
        self._is_retired = True
        if not self.waiting:
            self.close()

    def close(self) -> None:
        """Close the connection and drop its pending requests without a reply."""
        self._disconnect()
        self.waiting.clear()


class ServerProtocol(asyncio.Protocol):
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
        self.transport.set_write_buffer_limits(high=_WRITE_BUFFER_HIGH)
        if self.connection is None:
            self.transport.abort()  # closed while connecting
        else:
            self.connection.on_connected()

    def data_received(self, data: bytes) -> None:
        """Pass reply bytes to the connection."""
        if self.connection is not None:
            self.connection.on_data(self._reader, data)

    def eof_received(self) -> bool:
        """Handle a close by the server, possibly in the middle of a reply."""
        if self.connection is not None:
            self.connection.on_closed(NO_ERRNO)
        return False

    def connection_lost(self, exc: Exception | None) -> None:
        """Handle a connection that was lost without an EOF."""
        if self.connection is not None:
            number = _errno_of(exc) if isinstance(exc, OSError) else errno.ECONNRESET
            self.connection.on_closed(number)

    def pause_writing(self) -> None:
        """Stop writing because the server is not reading fast enough."""
        if self.connection is not None:
            self.connection.set_write_paused(is_paused=True)

    def resume_writing(self) -> None:
        """Resume writing because the buffer has drained."""
        if self.connection is not None:
            self.connection.set_write_paused(is_paused=False)


class _HandshakeRequest(Batch):
    """An AUTH or SELECT sent on a new connection, whose reply goes to no client."""

    __slots__ = ("connection", "name")

    def __init__(self, connection: Connection, name: bytes) -> None:
        super().__init__(None, 1, 0)  # type: ignore[arg-type]
        self.connection = connection
        self.name = name

    def fail(self, position: int, failure: ProxyErrorReply) -> None:
        """Do nothing: the client requests on the connection report the failure."""

    def on_reply(self) -> None:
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


def _errno_of(failure: OSError | UnicodeError) -> int:
    """Return an exception's errno, or EHOSTDOWN if it has none, as for a failed name lookup."""
    number = (failure.errno or 0) if isinstance(failure, OSError) else 0
    return number if number > 0 else errno.EHOSTDOWN
