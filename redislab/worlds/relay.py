"""A loopback TCP relay that injects network faults between real sockets.

A client that connects to a node reaches the relay, which connects to the node and forwards data
unless the link is cut. As with a cut cable, neither side is notified: data stays queued,
connections stay open, and after `heal` traffic resumes, without TCP's retransmission delay.

A `Link` holds the fault state from one host to another, for all their connections; a connection
uses two, one per direction. A `_Pipe` carries one direction of one connection. Data that is not
delayed is forwarded in the callback that received it.

Two effects of a real cut cannot be reproduced outside the kernel. A connection opened across a cut
is established immediately (and then stalls). A connection to a stopped node is reset rather than
refused, unless nothing is cut, in which case the relay does not listen either.
"""

from __future__ import annotations

import asyncio
import contextlib
import socket
import struct
import sys
import time
from collections import deque
from collections.abc import Callable
from random import Random
from typing import Any, Literal, NamedTuple

Address = tuple[str, int]

# The most bytes queued per direction; beyond this, the relay stops reading from the sender.
HELD_BYTES_MAX = 1024 * 1024
# uvloop's timers have millisecond resolution and may fire slightly early.
TICK_SECONDS = 0.001

_EOF = object()
_BROKEN = object()
_NO_LINGER = struct.pack("ii", 1, 0)


class Way:
    """The fault state of the traffic from one host to another.

    Attributes:
        is_cut: Whether all traffic is blocked.
        delay_seconds: The added latency.
        jitter_seconds: The maximum extra latency, drawn uniformly.
    """

    def __init__(self, random: Random) -> None:
        self.is_cut = False
        self.delay_seconds = 0.0
        self.jitter_seconds = 0.0
        self._random = random
        self._pipes: dict[_Pipe, None] = {}
        self._healed: list[asyncio.Future[None]] = []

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
        waiting, self._healed = self._healed, []
        for future in waiting:
            if not future.done():
                future.set_result(None)

    async def opened(self) -> None:
        """Wait until the link is not cut."""
        while self.is_cut:
            future = asyncio.get_running_loop().create_future()
            self._healed.append(future)
            await future

    def hold_seconds(self) -> float:
        """Return the delay in seconds for the next item, including random jitter."""
        if self.jitter_seconds:
            return self.delay_seconds + self.jitter_seconds * self._random.random()
        return self.delay_seconds

    def join(self, pipe: _Pipe) -> None:
        """Register a pipe that uses this link."""
        self._pipes[pipe] = None

    def leave(self, pipe: _Pipe) -> None:
        """Unregister a closed pipe."""
        self._pipes.pop(pipe, None)


class Passage(NamedTuple):
    """The path of a relayed connection to a node.

    Attributes:
        forward, back: The links to and from the node.
        target: The node's address; None uses the relay's default target.
        disposition: Returns what happens to data sent at this moment; None if it always passes.
            Data for a floating address that has moved may get no response, or a reset.
    """

    there: Way
    back: Way
    target: Address | None = None
    fate: Callable[[], Literal["passes", "silent", "reset"]] | None = None


class _Pipe:
    """One direction of a connection, which delivers data and then EOF or a reset, in order.

    Args:
        way: The link whose faults apply.
        source: The endpoint that the data comes from.
    """

    def __init__(self, way: Way, source: _End) -> None:
        self.way = way
        self.source = source
        self.target: _End | None = None
        self.ended = False
        self._queue: deque[tuple[float, Any]] = deque()
        self._held = 0
        self._last_due = 0.0
        self._timer: asyncio.TimerHandle | None = None
        self._loop = asyncio.get_running_loop()
        way.join(self)

    @property
    def is_held(self) -> bool:
        """Whether anything is waiting to be delivered."""
        return bool(self._queue)

    def begin(self, target: _End) -> None:
        """Set the target endpoint, and deliver what has been queued so far."""
        self.target = target
        self.pump()

    def take(self, item: Any) -> None:
        """Accept data, EOF or a reset, and deliver or queue it."""
        now = time.monotonic()
        # Jitter does not reorder.
        due = self._last_due = max(self._last_due, now + self.way.hold_seconds())
        if not (self._queue or self.way.is_cut or due > now or self.target is None):
            self._deliver(item)
            return
        self._queue.append((due, item))
        if isinstance(item, bytes):
            self._held += len(item)
            if self._held > HELD_BYTES_MAX:
                self.source.hold(self)
        self.pump()

    def pump(self) -> None:
        """Deliver the queued items that are due."""
        self._cancel_timer()
        queue, now = self._queue, time.monotonic()
        while queue and not self.way.is_cut and self.target is not None:
            due, item = queue[0]
            if due > now:
                self._timer = self._loop.call_later(max(TICK_SECONDS, due - now), self.pump)
                return
            queue.popleft()
            if isinstance(item, bytes):
                self._held -= len(item)
                if self._held <= HELD_BYTES_MAX:
                    self.source.release(self)
            self._deliver(item)

    def close(self) -> None:
        """Discard the queue and detach from the link."""
        self.way.leave(self)
        self._queue.clear()
        self._cancel_timer()

    def _deliver(self, item: Any) -> None:
        assert self.target is not None, "nothing is delivered before the target is connected"
        if item is _BROKEN:
            self.target.reset()
        elif item is _EOF:
            self.ended = True
            self.target.finish_writing()
        else:
            self.target.write(item)

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None


class _End(asyncio.Protocol):
    """One end of a relayed connection: received data goes into `out`; `inward` writes to it."""

    transport: asyncio.Transport
    out: _Pipe
    inward: _Pipe

    def __init__(self, connection: _Connection) -> None:
        self.connection = connection
        self.is_lost = False
        self._held_by: dict[object, None] = {}

    def connection_made(self, transport: Any) -> None:
        self.transport = transport
        with contextlib.suppress(OSError):
            transport.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.connection.made(self)

    def data_received(self, data: bytes) -> None:
        if self.connection.fate is None or self is self.connection.far or self.connection.passes():
            self.out.take(bytes(data))

    def eof_received(self) -> bool:
        self.out.take(_EOF)
        return True

    def connection_lost(self, exc: Exception | None) -> None:
        self.is_lost = True
        self.connection.lost(self)

    def pause_writing(self) -> None:
        self.inward.source.hold(self)

    def resume_writing(self) -> None:
        self.inward.source.release(self)

    @property
    def is_open(self) -> bool:
        """Whether the transport can be read and written."""
        return not self.is_lost and not self.transport.is_closing()

    def hold(self, reason: object) -> None:
        """Pause reading, and record the reason."""
        if not self._held_by and self.is_open:
            self.transport.pause_reading()
        self._held_by[reason] = None

    def release(self, reason: object) -> None:
        """Remove a reason for pausing, and resume reading if it was the last."""
        if self._held_by.pop(reason, self) is None and not self._held_by and self.is_open:
            self.transport.resume_reading()

    def write(self, data: bytes) -> None:
        """Write data from the other endpoint."""
        if self.is_open:
            self.transport.write(data)

    def finish_writing(self) -> None:
        """Forward the other endpoint's EOF, and close the connection once both have sent one."""
        if self.out.ended and self.inward.ended:
            self.connection.finish()
        elif self.is_open:
            # The peer may have just disconnected.
            with contextlib.suppress(OSError):
                self.transport.write_eof()

    def reset(self) -> None:
        """Abort this endpoint with RST, because the other one broke."""
        if not self.is_lost:
            with contextlib.suppress(OSError):
                found = self.transport.get_extra_info("socket")
                found.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _NO_LINGER)
            self.transport.abort()


class _Connection:
    """A relayed connection: two endpoints, and a pipe for each direction."""

    def __init__(self, relay: Relay) -> None:
        self.relay = relay
        self.near = _End(self)
        self.far = _End(self)
        self.is_over = False
        self.target = relay.target
        self.fate: Callable[[], str] | None = None
        self._is_unanswered = False
        self._dialing: asyncio.Task[None] | None = None

    def made(self, end: _End) -> None:
        """Set up the pipes and connect to the node, once the client's endpoint is accepted."""
        if end is self.far:
            return
        peer = end.transport.get_extra_info("peername")
        if peer is None or self.relay.is_over:
            # The peer disconnected before it was accepted, or the relay has stopped.
            self.is_over = True
            end.transport.abort()
            return
        self.relay.connections[self] = None
        there, back, target, self.fate = Passage(*self.relay.ways((peer[0], peer[1])))
        self.target = target or self.target
        self.near.out = self.far.inward = _Pipe(there, self.near)
        self.far.out = self.near.inward = _Pipe(back, self.far)
        self._dialing = asyncio.get_running_loop().create_task(self._dial(there, back))

    def passes(self) -> bool:
        """Return whether data for a floating address reaches this node; reset if it has moved."""
        fate = "passes" if self.fate is None else self.fate()
        if fate == "reset":
            self.drop()
        self._is_unanswered = fate == "silent"
        return fate == "passes"

    def send_again(self) -> None:
        """Emulate TCP's retransmission of unacknowledged data, since the address may have moved."""
        if self._is_unanswered or self._dialing is not None or self.near.out.is_held:
            self.passes()

    def lost(self, end: _End) -> None:
        """Handle a lost endpoint; the other gets a reset unless the connection closed cleanly."""
        both = self.near.is_lost and self.far.is_lost
        if not self.is_over:
            end.out.take(_BROKEN)
            if both:
                self.close()
        elif both:
            self._forget()

    def finish(self) -> None:
        """Close gracefully, after both sides have sent EOF."""
        self.is_over = True
        self.near.transport.close()
        self.far.transport.close()

    def close(self) -> None:
        """Abort both endpoints and unregister the connection."""
        self.is_over = True
        if self._dialing is not None:
            self._dialing.cancel()
        for end in (self.near, self.far):
            if hasattr(end, "transport") and not end.is_lost:
                end.transport.abort()
        self._forget()

    def drop(self) -> None:
        """Reset both endpoints with RST."""
        for end in (self.near, self.far):
            if hasattr(end, "transport"):
                end.reset()
        self.close()

    def _forget(self) -> None:
        if self.relay.connections.pop(self, self) is None:
            self.near.out.close()
            self.far.out.close()

    async def _dial(self, there: Way, back: Way) -> None:
        """Connect to the node, as soon as both links are open for the TCP handshake."""
        try:
            await there.opened()
            await back.opened()
            await asyncio.get_running_loop().create_connection(lambda: self.far, *self.target)
        except OSError:
            self._dialing = None
            self.near.reset()
            self.close()
            self.relay.refused()
            return
        self._dialing = None
        if self.near.is_lost:
            self.close()
        else:
            self.near.out.begin(self.far)
            self.far.out.begin(self.near)


class Relay:
    """Listens on a node's public address and forwards connections to its private address.

    Args:
        target: The address that the node listens on.
        ways: Maps a peer address to the links to and from the node, or to a full `RelayPath`.
        address: The address to listen on; port 0 picks a free port.
        refused: Called when the node refuses a connection.

    Attributes:
        address: The address that the relay listens on.
        is_stopped: Whether the relay has been stopped.
    """

    def __init__(
        self,
        target: Address,
        ways: Callable[[Address], tuple[Way, Way] | Passage],
        *,
        address: Address = ("127.0.0.1", 0),
        refused: Callable[[], None] = lambda: None,
    ) -> None:
        self.target = target
        self.ways = ways
        self.address = address
        self.refused = refused
        self.is_over = False
        self.connections: dict[_Connection, None] = {}
        self._server: asyncio.Server | None = None
        self._reserved: socket.socket | None = None

    async def listen(self) -> None:
        """Start accepting connections unless stopped; raise OSError if the address is in use."""
        if self._server is not None or self.is_over:
            return
        if self._reserved is None and sys.platform == "linux":
            # A bound socket that does not listen reserves the port while connections are refused.
            # Only Linux lets a second socket listen on the same port.
            self._reserved = socket.socket()
            self._reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            self._reserved.bind(self.address)
            self.address = self._reserved.getsockname()
        self._server = await asyncio.get_running_loop().create_server(
            lambda: _Connection(self).near, *self.address, backlog=511
        )
        self.address = self._server.sockets[0].getsockname()[:2]

    def refuse(self) -> None:
        """Stop listening, so that the kernel refuses new connections."""
        if self._server is not None:
            self._server.close()
            self._server = None

    def stop(self) -> None:
        """Close the port and all connections permanently."""
        self.is_over = True
        self.refuse()
        if self._reserved is not None:
            self._reserved.close()
            self._reserved = None
        for connection in list(self.connections):
            connection.close()
