"""A loopback TCP relay that injects network faults between real sockets.

A client that connects to a node reaches the relay, which connects to the node and forwards data
unless the link is cut. As with a cut cable, neither side is notified: data stays queued,
connections stay open, and after `heal` traffic resumes, without TCP's retransmission delay.

A `Link` holds the fault state from one host to another, for all their connections; a connection
uses two, one per direction. A `_Pipe` carries one direction of one connection. Data that is not
delayed is forwarded in the callback that received it.

Three effects of a real cut cannot be reproduced outside the kernel. TCP keepalive probes are
answered. A connection opened across a cut is established immediately, unless a `SynFilter` drops
its handshake, and then stalls; if its client gives up, nothing that it sent arrives. And while any
link of a stopped node is cut, its relay keeps listening, so hosts that can still reach the node get
a reset instead of "connection refused". If none of its links is cut, the relay stops listening and
connections are refused as usual.
"""

from __future__ import annotations

import asyncio
import contextlib
import errno
import socket
import struct
import sys
import time
from collections import deque
from collections.abc import Callable, Collection
from random import Random
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from redislab import unmocked
from redislab.worlds.real import descriptors
from redislab.worlds.real.syn_filter import SynFilter
from redislab.worlds.real.tls_session import TlsSession, is_client_hello

if TYPE_CHECKING:
    from ssl import SSLContext

    from redislab.worlds.meter import Tap

Address = tuple[str, int]

# The most bytes queued per direction; beyond this, the relay stops reading from the sender.
HELD_BYTES_MAX = 1024 * 1024
# The same before the handshake, where it has to notice that a client has given up.
_HELD_UNCONNECTED_BYTES_MAX = 64 * HELD_BYTES_MAX
_DRAIN_ITERATIONS = 16
_DRAIN_SECONDS = 2.0
# uvloop's timers have millisecond resolution and may fire slightly early.
TICK_SECONDS = 0.001

_EOF_MARKER = object()
_RESET_MARKER = object()
_NO_LINGER = struct.pack("ii", 1, 0)


async def drain_sockets(count_reads: Callable[[], int]) -> None:
    """Let the loop accept the waiting connections, and read until a count of reads stands still."""
    deadline, before = time.monotonic() + _DRAIN_SECONDS, None
    while (reads := count_reads()) != before and time.monotonic() < deadline:
        before = reads
        for _ in range(_DRAIN_ITERATIONS):
            await unmocked.asyncio_sleep(0)


class Link:
    """The fault state of the traffic from one host to another.

    Attributes:
        is_cut: Whether all traffic is blocked.
        delay_seconds: The added latency.
        jitter_seconds: The maximum extra latency, drawn uniformly.
        packets: The number of connections and chunks of data that have come from the first host.
    """

    def __init__(self, random: Random) -> None:
        self.is_cut = False
        self.delay_seconds = 0.0
        self.jitter_seconds = 0.0
        self.packets = 0
        self._random = random
        self._pipes: dict[_Pipe, None] = {}
        self._heal_waiters: list[asyncio.Future[None]] = []

    def cut(self) -> None:
        """Block all traffic."""
        self.is_cut = True

    def drop(self) -> None:
        """Break every connection on this link; both ends get RST."""
        for pipe in list(self._pipes):
            pipe.source.connection.drop()

    def heal(self) -> None:
        """Remove the cut and the delay, and deliver queued data first."""
        self.is_cut = False
        self.delay_seconds = self.jitter_seconds = 0.0
        for pipe in list(self._pipes):
            pipe.pump()
        waiting, self._heal_waiters = self._heal_waiters, []
        for future in waiting:
            if not future.done():
                future.set_result(None)

    async def wait_until_open(self) -> None:
        """Wait until the link is not cut."""
        while self.is_cut:
            future = asyncio.get_running_loop().create_future()
            self._heal_waiters.append(future)
            await future

    def sample_delay(self) -> float:
        """Return the delay in seconds for the next item, including random jitter."""
        if self.jitter_seconds:
            return self.delay_seconds + self.jitter_seconds * self._random.random()
        return self.delay_seconds

    def add_pipe(self, pipe: _Pipe) -> None:
        """Register a pipe that uses this link."""
        self._pipes[pipe] = None

    def remove_pipe(self, pipe: _Pipe) -> None:
        """Unregister a closed pipe."""
        self._pipes.pop(pipe, None)


class RelayPath(NamedTuple):
    """The path of a relayed connection to a node.

    Attributes:
        forward, back: The links to and from the node.
        target: The node's address; None uses the relay's default target.
        disposition: Returns what happens to data sent at this moment; None if it always passes.
            Data for a floating address that has moved may get no response, or a reset.
        tap: What counts a client's traffic.
    """

    forward: Link
    back: Link
    target: Address | None = None
    disposition: Callable[[], Literal["passes", "silent", "reset"]] | None = None
    tap: Tap | None = None


class _Pipe:
    """One direction of a connection, which delivers data and then EOF or a reset, in order.

    Args:
        link: The link whose faults apply.
        source: The endpoint that the data comes from.
    """

    def __init__(self, link: Link, source: _Endpoint) -> None:
        self.link = link
        self.source = source
        self.target: _Endpoint | None = None
        self.ended = False
        self._queue: deque[tuple[float, Any]] = deque()
        self._queued_bytes = 0
        self._last_due = 0.0
        self._timer: asyncio.TimerHandle | None = None
        self._loop = asyncio.get_running_loop()
        link.add_pipe(self)

    @property
    def has_queued(self) -> bool:
        """Whether anything is waiting to be delivered."""
        return bool(self._queue)

    def connect(self, target: _Endpoint) -> None:
        """Set the target endpoint, and deliver what has been queued so far."""
        self.target = target
        self.pump()

    def feed(self, item: Any) -> None:
        """Accept data, EOF or a reset, and deliver or queue it."""
        now = time.monotonic()
        # Jitter does not reorder.
        due = self._last_due = max(self._last_due, now + self.link.sample_delay())
        if not (self._queue or self.link.is_cut or due > now or self.target is None):
            self._deliver(item)
            return
        self._queue.append((due, item))
        if isinstance(item, bytes):
            self._queued_bytes += len(item)
            limit = HELD_BYTES_MAX if self.target else _HELD_UNCONNECTED_BYTES_MAX
            if self._queued_bytes > limit:
                self.source.pause_reading(self)
        self.pump()

    def pump(self) -> None:
        """Deliver the queued items that are due."""
        self._cancel_timer()
        queue, now = self._queue, time.monotonic()
        while queue and not self.link.is_cut and self.target is not None:
            due, item = queue[0]
            if due > now:
                self._timer = self._loop.call_later(max(TICK_SECONDS, due - now), self.pump)
                return
            queue.popleft()
            if isinstance(item, bytes):
                self._queued_bytes -= len(item)
                if self._queued_bytes <= HELD_BYTES_MAX:
                    self.source.resume_reading(self)
            self._deliver(item)

    def close(self) -> None:
        """Discard the queue and detach from the link."""
        self.link.remove_pipe(self)
        self._queue.clear()
        self._cancel_timer()

    def _deliver(self, item: Any) -> None:
        """Pass data, EOF or a reset to the target endpoint."""
        assert self.target is not None, "nothing is delivered before the target is connected"
        if item is _RESET_MARKER:
            self.target.reset()
        elif item is _EOF_MARKER:
            self.ended = True
            self.target.finish_writing()
        else:
            self.target.write(item)

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None


class _Endpoint(asyncio.Protocol):
    """One end of a relayed connection: received data goes into `out`; `inward` writes to it."""

    transport: asyncio.Transport
    out: _Pipe
    inward: _Pipe

    def __init__(self, connection: _Connection) -> None:
        self.connection = connection
        self.is_lost = False
        self._pause_reasons: dict[object, None] = {}
        self._is_new = True
        self._tls: TlsSession | None = None

    def connection_made(self, transport: Any) -> None:
        self.transport = transport
        with contextlib.suppress(OSError):
            transport.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.connection.on_connected(self)

    def data_received(self, data: bytes) -> None:
        self.out.link.packets += 1
        if self._is_new and self is self.connection.client_end:
            self._is_new = False
            if is_client_hello(data) and (context := self.connection.relay.tls()):
                self._tls = TlsSession(context, self.transport)
        if self._tls is not None and not (data := self._tls.decrypt(data)):
            return
        if tap := self.connection.tap:
            tap.feed(bytes(data), is_request=self is self.connection.client_end)
        if (
            self.connection.disposition is None
            or self is self.connection.node_end
            or self.connection.check_route()
        ):
            self.out.feed(bytes(data))

    def eof_received(self) -> bool:
        self._count_end()
        if self.connection.is_stalled:
            self.connection.close()
        else:
            self.out.feed(_EOF_MARKER)
        return True

    def connection_lost(self, exc: Exception | None) -> None:
        self.is_lost = True
        self._count_end()
        self.connection.on_lost(self)

    def _count_end(self) -> None:
        if tap := self.connection.tap:
            tap.end(by_sender=self is self.connection.client_end)

    def pause_writing(self) -> None:
        self.inward.source.pause_reading(self)

    def resume_writing(self) -> None:
        self.inward.source.resume_reading(self)

    @property
    def is_open(self) -> bool:
        """Whether the transport can be read and written."""
        return not self.is_lost and not self.transport.is_closing()

    def pause_reading(self, reason: object) -> None:
        """Pause reading, and record the reason."""
        if not self._pause_reasons and self.is_open:
            self.transport.pause_reading()
        self._pause_reasons[reason] = None

    def resume_reading(self, reason: object) -> None:
        """Remove a reason for pausing, and resume reading if it was the last."""
        if (
            self._pause_reasons.pop(reason, self) is None
            and not self._pause_reasons
            and self.is_open
        ):
            self.transport.resume_reading()

    def write(self, data: bytes) -> None:
        """Write data from the other endpoint."""
        if self.is_open:
            (self._tls or self.transport).write(data)

    def finish_writing(self) -> None:
        """Forward the other endpoint's EOF, and close the connection once both have sent one."""
        if self.out.ended and self.inward.ended:
            self.connection.finish()
        elif self.is_open:
            if self._tls is not None:
                self._tls.notify_close()
            # The peer may have just disconnected.
            with contextlib.suppress(OSError):
                self.transport.write_eof()

    def reset(self) -> None:
        """Abort this endpoint with RST, because the other one broke."""
        if not self.is_lost:
            with contextlib.suppress(OSError):
                sock = self.transport.get_extra_info("socket")
                sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _NO_LINGER)
            self.transport.abort()


class _Connection:
    """A relayed connection: two endpoints, and a pipe for each direction."""

    def __init__(self, relay: Relay) -> None:
        self.relay = relay
        self.client_end = _Endpoint(self)
        self.node_end = _Endpoint(self)
        self.is_closed = False
        self.target = relay.target
        self.peer: Address | None = None
        self.disposition: Callable[[], str] | None = None
        self.tap: Tap | None = None
        self._is_unanswered = False
        self._dialing: asyncio.Task[None] | None = None

    def on_connected(self, end: _Endpoint) -> None:
        """Set up the pipes and connect to the node, once the client's endpoint is accepted."""
        if end is self.node_end:
            return
        peer = end.transport.get_extra_info("peername")
        if peer is None or self.relay.is_stopped:
            # The peer disconnected before it was accepted, or the relay has stopped.
            self.is_closed = True
            end.transport.abort()
            return
        self.relay.connections[self] = None
        self.peer = peer[0], peer[1]
        path = RelayPath(*self.relay.find_path(self.peer))
        forward, back, target, self.disposition, self.tap = path
        if self.tap is not None:
            self.tap.add("connection")
        self.target = target or self.target
        self.client_end.out = self.node_end.inward = _Pipe(forward, self.client_end)
        self.node_end.out = self.client_end.inward = _Pipe(back, self.node_end)
        self._dialing = asyncio.get_running_loop().create_task(self._dial(forward, back))
        forward.packets += 1

    @property
    def is_stalled(self) -> bool:
        """Whether a cut keeps the TCP handshake from happening."""
        links = self.client_end.out.link, self.node_end.out.link
        return self._dialing is not None and any(link.is_cut for link in links)

    def check_route(self) -> bool:
        """Return whether data for a floating address reaches this node; reset if it has moved."""
        disposition = "passes" if self.disposition is None else self.disposition()
        if disposition == "reset":
            self.drop()
        self._is_unanswered = disposition == "silent"
        return disposition == "passes"

    def retransmit(self) -> None:
        """Emulate TCP's retransmission of unacknowledged data, since the address may have moved."""
        if self._is_unanswered or self._dialing is not None or self.client_end.out.has_queued:
            self.check_route()

    def on_lost(self, end: _Endpoint) -> None:
        """Handle a lost endpoint; the other gets a reset unless the connection closed cleanly."""
        both = self.client_end.is_lost and self.node_end.is_lost
        if not self.is_closed:
            end.out.feed(_RESET_MARKER)
            if both:
                self.close()
        elif both:
            self._unregister()

    def finish(self) -> None:
        """Close gracefully, after both sides have sent EOF."""
        self.is_closed = True
        self.client_end.transport.close()
        self.node_end.transport.close()

    def close(self) -> None:
        """Abort both endpoints and unregister the connection."""
        self.is_closed = True
        if self._dialing is not None:
            self._dialing.cancel()
        for end in (self.client_end, self.node_end):
            if hasattr(end, "transport") and not end.is_lost:
                end.transport.abort()
        self._unregister()

    def drop(self) -> None:
        """Reset both endpoints with RST."""
        for end in (self.client_end, self.node_end):
            if hasattr(end, "transport"):
                end.reset()
        self.close()

    def _unregister(self) -> None:
        if self.relay.connections.pop(self, self) is None:
            self.client_end.out.close()
            self.node_end.out.close()

    async def _dial(self, forward: Link, back: Link) -> None:
        """Connect to the node, as soon as both links are open for the TCP handshake."""
        try:
            await forward.wait_until_open()
            await back.wait_until_open()
            await asyncio.get_running_loop().create_connection(lambda: self.node_end, *self.target)
        except OSError as failure:
            self._dialing = None
            if (tap := self.tap) is not None:
                self.tap = None  # the client didn't close it
                tap.add("refused connection")
            self.client_end.reset()
            self.close()
            if failure.errno == errno.EMFILE:
                descriptors.log_shortage()
            else:
                self.relay.on_refused()
            return
        self._dialing = None
        if self.client_end.is_lost:
            self.close()
        else:
            self.client_end.out.connect(self.node_end)
            self.node_end.out.connect(self.client_end)


class Relay:
    """Listens on a node's public address and forwards connections to its private address.

    Args:
        target: The address that the node listens on.
        find_path: Maps a peer address to the links to and from the node, or to a full `RelayPath`.
        address: The address to listen on; port 0 picks a free port.
        on_refused: Called when the node refuses a connection.
        tls: Returns the context for clients that begin with TLS, or None to forward it unread.

    Attributes:
        address: The address that the relay listens on.
        is_stopped: Whether the relay has been stopped.
        syn_filter: What drops handshakes at that address.
    """

    def __init__(
        self,
        target: Address,
        find_path: Callable[[Address], tuple[Link, Link] | RelayPath],
        *,
        address: Address = ("127.0.0.1", 0),
        on_refused: Callable[[], None] = lambda: None,
        tls: Callable[[], SSLContext | None] = lambda: None,
    ) -> None:
        self.tls = tls
        self.target = target
        self.find_path = find_path
        self.address = address
        self.on_refused = on_refused
        self.is_stopped = False
        self.syn_filter = SynFilter()
        self.connections: dict[_Connection, None] = {}
        self._server: asyncio.Server | None = None
        self._reserved: socket.socket | None = None

    async def listen(self) -> None:
        """Start accepting connections unless stopped; raise OSError if the address is in use."""
        if self._server is not None or self.is_stopped:
            return
        if self._reserved is None and sys.platform == "linux":
            # A bound socket that does not listen reserves the port while connections are refused.
            # Only Linux lets a second socket listen on the same port.
            self._reserved = socket.socket()
            self._reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            self._reserved.bind(self.address)
            self.address = self._reserved.getsockname()
        self._server = await asyncio.get_running_loop().create_server(
            self._make_protocol, *self.address, backlog=511
        )
        self.address = self._server.sockets[0].getsockname()[:2]
        self.syn_filter.attach(self._server.sockets[0])

    def forwarding_addresses(self, clients: Collection[Address]) -> list[Address]:
        """Return the local address of the connection to the node, for each of these peers."""
        return [
            each.node_end.transport.get_extra_info("sockname")[:2]
            for each in list(self.connections)
            if each.peer in clients and hasattr(each.node_end, "transport")
        ]

    def refuse(self) -> None:
        """Stop listening, so that the kernel refuses new connections."""
        if self._server is not None:
            self.syn_filter.attach(None)
            self._server.close()
            self._server = None

    def stop(self) -> None:
        """Close the port and all connections permanently."""
        self.is_stopped = True
        self.refuse()
        if self._reserved is not None:
            self._reserved.close()
            self._reserved = None
        for connection in list(self.connections):
            connection.close()

    def _make_protocol(self) -> asyncio.Protocol:
        if descriptors.has_room(descriptors.PER_HOP):
            return _Connection(self).client_end
        return descriptors.Refusal()
