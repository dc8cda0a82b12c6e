"""The endpoints of a simulated TCP connection: asyncio transports backed by a kernel socket.

`flow.py` carries bytes between the two kernels. This module implements the endpoints, and
connection setup and teardown:

- Data that does not fit in the receiver's window stays in the sender's write buffer, which pauses
  its protocol at the high-water mark, as in asyncio. A program that does not read fills the window.
- Closing sends FIN, or RST if there is unread data; the kernel of a killed process does the same.
  `abort()` sends RST. A host that loses power sends nothing. Data that reaches a closed socket is
  answered with RST.
- A paused process (`hosts.py`) keeps its connections: its kernel accepts data until the window is
  full.
"""

from __future__ import annotations

import asyncio
import errno
import socket
from asyncio.transports import _FlowControlMixin
from collections import deque
from collections.abc import Callable
from contextvars import Context
from typing import TYPE_CHECKING, Any

from redislab.worlds.base import OBSERVER
from redislab.worlds.sim.errors import os_error
from redislab.worlds.sim.flow import SEGMENT_BYTES_MAX, WINDOW_BYTES, Flow
from redislab.worlds.sim.journal import Segment

if TYPE_CHECKING:
    from redislab.worlds.sim.hosts import Host, Process
    from redislab.worlds.sim.listeners import SimServer
    from redislab.worlds.sim.loop import SimLoop
    from redislab.worlds.sim.network import Address, Network

# The maximum size of one read, as in asyncio.
READ_BYTES_MAX = 256 * 1024

_FIN_MARKER = object()
_BYTES_TYPES = (bytes, bytearray, memoryview)


def connect_pair(
    network: Network, process: Process, target: Host, local: Address, remote: Address
) -> SimTransport:
    """Create both ends of a connection, notify the server's end and return the client's."""
    network.connections += 1
    number = network.connections
    client = SimTransport(network, process.host, local, remote)
    server = SimTransport(network, target, remote, local)
    client._is_client = True
    server._extra["observer"] = process.host.name == OBSERVER
    client.flow, server.flow = Flow(number, client, server), Flow(number, server, client)
    client.peer, server.peer = server, client
    client.flow.tap = server.flow.tap = network.meter.tap(process.host.name, target.name)
    client.flow.is_request = True
    client.flow.send("open", b"")
    return client


class SimTransport(_FlowControlMixin):
    """One end of a connection: the program's transport and the kernel's socket behind it."""

    flow: Flow
    peer: SimTransport
    _loop: SimLoop
    # asyncio's flow control methods, which typeshed omits.
    _maybe_pause_protocol: Callable[[], None]
    _maybe_resume_protocol: Callable[[], None]

    def __init__(self, network: Network, host: Host, local: Address, remote: Address) -> None:
        self._extra: dict[str, Any] = {
            "sockname": local,
            "peername": remote,
            "socket": SimSocket(local, remote),
        }
        super().__init__(self._extra, network.loop)
        self.network = network
        self.host = host
        self.local = local
        self._process: Process | None = None
        self._context: Context | None = None
        self._protocol: asyncio.BaseProtocol | None = None
        self._server: SimServer | None = None
        # Written, and not yet taken by the kernel.
        self._buffer: deque[bytes | memoryview] = deque()
        self._buffered = 0
        # In the kernel, and not yet read by the program: bytes, and _FIN.
        self._inbox: deque[Any] = deque()
        self._paused = False
        self._eof_written = False
        # `_closing`: the program has closed it. `_lost`: the program has been notified that it is
        # gone. `_gone`: the kernel has released the socket.
        self._closing = False
        self._lost = False
        self._gone = False
        self._error: OSError | None = None
        self._is_client = False

    def __repr__(self) -> str:
        state = "closed" if self._gone else "closing" if self._closing else "open"
        return f"<SimTransport on {self.host.name} {self.local} {state}>"

    # -- asyncio.Transport, for reading --------------------------------------------------------

    def is_reading(self) -> bool:
        """Return whether incoming data is delivered to the protocol."""
        return not self._paused and not self._closing

    def pause_reading(self) -> None:
        """Leave incoming data in the kernel; the sender blocks once the window is full."""
        self._paused = True

    def resume_reading(self) -> None:
        """Resume reading, starting with the buffered data."""
        if self._paused:
            self._paused = False
            if self._inbox or self._error is not None:
                self._drain_soon()

    # -- asyncio.Transport, for writing --------------------------------------------------------

    def write(self, data: bytes | bytearray | memoryview) -> None:
        """Send bytes, or buffer what the window has no room for."""
        if not isinstance(data, _BYTES_TYPES):
            raise TypeError(
                f"data must be bytes, bytearray or memoryview, not {type(data).__name__}"
            )
        if self._eof_written:
            raise RuntimeError("Cannot call write() after write_eof()")
        if not data or self._closing or self._lost:
            return
        if self._error is not None:
            self._report_error()
            return
        flow = self.flow
        size = len(data)
        fits = size <= SEGMENT_BYTES_MAX and flow.unread + size <= WINDOW_BYTES
        if fits and not self._buffer and not self._is_held():
            flow.send("data", data if type(data) is bytes else bytes(data))
            return
        self._buffer.append(bytes(data))
        self._buffered += size
        self._send_buffered()
        self._maybe_pause_protocol()

    def write_eof(self) -> None:
        """Send FIN after the buffered data; reading continues."""
        if self._eof_written or self._closing:
            return
        self._eof_written = True
        if not self._buffer:
            self.flow.send("fin", b"")

    def can_write_eof(self) -> bool:
        """Return True, since TCP supports half-close."""
        return True

    def get_write_buffer_size(self) -> int:
        """Return the number of written bytes that the kernel has not yet accepted."""
        return self._buffered

    # -- asyncio.Transport, for closing -------------------------------------------------------

    def is_closing(self) -> bool:
        """Return whether the transport is closing or closed."""
        return self._closing

    def close(self) -> None:
        """Stop reading, and close once the buffered data has been sent."""
        if self._closing:
            return
        self._closing = True
        if not self._buffer:
            self._finish(None)

    def abort(self) -> None:
        """Close immediately; the peer gets RST."""
        if not self._gone:
            self._finish(None, reset=True)

    def set_protocol(self, protocol: asyncio.BaseProtocol) -> None:
        """Deliver further events to another protocol."""
        self._protocol = protocol

    def get_protocol(self) -> asyncio.BaseProtocol:
        """Return the current protocol."""
        assert self._protocol is not None
        return self._protocol

    # -- called by the network and the kernel -------------------------------------------------

    @property
    def wants_window(self) -> bool:
        """Whether buffered data is waiting for room in the window."""
        return bool(self._buffer)

    @property
    def is_aborted(self) -> bool:
        """Whether retransmission has ended, because of a reset or a power failure."""
        return self._gone and (self._error is not None or not self.host.up)

    def set_owner(self, process: Process, context: Context) -> None:
        """Assign the transport to a process, and set the context for its callbacks."""
        self._process = process
        self._context = context
        process.transports[self] = None

    def attach(self, protocol: asyncio.BaseProtocol) -> None:
        """Start the client's protocol, after connect() has returned."""
        self._protocol = protocol
        protocol.connection_made(self)
        if self._inbox or self._error is not None:
            self._drain_soon()

    def accept(
        self, context: Context, factory: Callable[[], asyncio.BaseProtocol], server: SimServer
    ) -> None:
        """Start the server's protocol, when the program accepts it from the backlog."""
        self._server = server
        server.attach(self)
        self._context = context
        protocol = context.run(factory)
        self._protocol = protocol
        self._call(protocol.connection_made, self)
        self.drain()

    def receive_segment(self, segment: Segment) -> None:
        """Queue a received segment, and deliver it if the program is reading."""
        if segment.kind == "open":
            self._complete_handshake()
            return
        if self._gone:
            if segment.kind == "data":
                self.flow.reset()
            return
        self._inbox.append(_FIN_MARKER if segment.kind == "fin" else segment.data)
        self.drain()

    def drain(self) -> None:
        """Deliver received data to the program, while it is running and reading."""
        inbox, process = self._inbox, self._process
        if self._protocol is None or process is None:
            return
        while inbox and not (self._paused or self._closing or process.suspended):
            if process.worker is not None and inbox[0] is not _FIN_MARKER:
                process.worker.enqueue(self)
                return
            item = inbox.popleft()
            if item is _FIN_MARKER:
                self._read_eof()
                continue
            if inbox and len(item) < READ_BYTES_MAX:
                item = self._gather(item)
            self.peer.flow.acknowledge(len(item))
            self._feed_protocol(item)
        if self._error is not None and not inbox and not (self._paused or process.suspended):
            self._report_error()

    def read_pending(self) -> bytes:
        """Read the pending data on behalf of a worker; return b"" if nothing can be read."""
        inbox = self._inbox
        if not inbox or inbox[0] is _FIN_MARKER or self._paused or self._closing:
            return b""
        data: bytes = self._gather(inbox.popleft())
        self.peer.flow.acknowledge(len(data))
        return data

    def feed(self, data: bytes) -> int:
        """Deliver data on behalf of a worker, and return the number of bytes written in reply."""
        if self._closing or self._protocol is None:
            return 0
        before = self.flow.unread + self._buffered
        self._feed_protocol(data)
        return max(self.flow.unread + self._buffered - before, 0)

    def window_opened(self) -> None:
        """Send buffered data after the window has opened, and resume the protocol's writing."""
        if self._gone:
            return
        self._send_buffered()
        if not self._lost:
            self._call(self._maybe_resume_protocol)
        if self._buffer:
            return
        if self._eof_written:
            self.flow.send("fin", b"")
        if self._closing:
            self._finish(None)

    def receive_reset(self, _: object) -> None:
        """Handle an RST. The program sees the error on its next read or write."""
        self.fail(errno.ECONNRESET)

    def fail(self, code: int) -> None:
        """Fail the connection with an errno, and discard unsent data."""
        if self._gone or self._error is not None:
            return
        kinds = {errno.ECONNRESET: ConnectionResetError, errno.ETIMEDOUT: TimeoutError}
        self._error = os_error(kinds[code], code)
        self.flow.lost.clear()
        self._buffer.clear()
        self._buffered = 0
        if self._process is None:
            self._release()
        else:
            self.drain()

    def close_orphaned(self, *, reset: bool = False, silent: bool = False) -> None:
        """Close the socket of a dead process; with `silent` (power failure), send nothing."""
        if self._gone:
            return
        if silent:
            self._error = ConnectionResetError()
            self.flow.lost.clear()
            self._release()
        else:
            self._release(reset=reset)
        self._closing = self._lost = True
        self._protocol = None

    # -- internals ----------------------------------------------------------------------------

    def _complete_handshake(self) -> None:
        """Queue the connection on its listener, or reset it if the listener is gone."""
        listener = self.network.listener(self.local, self.host)
        if listener is None:
            self._gone = True
            self.flow.reset()
            return
        self.set_owner(listener.process, listener.process.context)
        listener.connected(self)

    def _drain_soon(self) -> None:
        self._loop.call_soon(self.drain, context=self._loop.kernel_context)

    def _is_held(self) -> bool:
        """Return whether output has to wait for a slow command, whose end then releases it."""
        process = self._process
        return process is not None and process.worker is not None and process.worker.hold(self)

    def _send_buffered(self) -> None:
        """Send as much of the buffer as the window has room for."""
        if self._is_held():
            return
        flow, buffer = self.flow, self._buffer
        while buffer:
            room = min(WINDOW_BYTES - flow.unread, SEGMENT_BYTES_MAX)
            if room <= 0:
                return
            piece = buffer.popleft()
            if len(piece) > room:
                # A view, so that splitting a long write does not copy the remainder each time.
                rest = memoryview(piece)
                buffer.appendleft(rest[room:])
                piece = rest[:room]
            self._buffered -= len(piece)
            flow.send("data", bytes(piece))

    def _call(self, callback: Callable[..., object], *args: Any) -> None:
        """Run a callback in the process's context; if it raises, report that and abort.

        Only kernel events call this, so the context is never entered twice.
        """
        assert self._context is not None
        try:
            self._context.run(callback, *args)
        except SystemExit, KeyboardInterrupt:
            raise
        except BaseException as failure:
            self._loop.call_exception_handler(
                {
                    "message": f"Fatal error: {callback!r} failed.",
                    "exception": failure,
                    "transport": self,
                    "protocol": self._protocol,
                }
            )
            self.abort()

    def _feed_protocol(self, data: bytes) -> None:
        protocol = self._protocol
        if isinstance(protocol, asyncio.BufferedProtocol):
            self._call(_feed_buffered_protocol, protocol, data)
        else:
            self._call(protocol.data_received, data)  # type: ignore[union-attr]

    def _gather(self, first: bytes) -> bytes:
        """Join queued segments into a single read, as recv() does."""
        pieces, size, inbox = [first], len(first), self._inbox
        while inbox and inbox[0] is not _FIN_MARKER and size + len(inbox[0]) <= READ_BYTES_MAX:
            pieces.append(inbox.popleft())
            size += len(pieces[-1])
        return b"".join(pieces)

    def _read_eof(self) -> None:
        """Report EOF to the protocol, and close unless it asks to stay half-open."""
        keep_open: list[object] = []
        protocol = self._protocol
        self._call(lambda: keep_open.append(protocol.eof_received()))  # type: ignore[union-attr]
        if not (keep_open and keep_open[0]):
            self.close()

    def _report_error(self) -> None:
        """Report the connection's error to the program."""
        if not self._lost:
            self._finish(self._error)

    def _finish(self, failure: OSError | None, *, reset: bool = False) -> None:
        """Schedule `connection_lost` as a separate event, which then closes the socket."""
        self._closing = True
        self._buffer.clear()
        self._buffered = 0
        if self._lost:
            return
        self._lost = True
        self._loop.call_soon(self._connection_lost, failure, reset, context=self._context)

    def _connection_lost(self, failure: OSError | None, reset: bool) -> None:
        try:
            if self._protocol is not None:
                self._protocol.connection_lost(failure)
        finally:
            self._release(reset=reset)
            self._protocol = None

    def _release(self, *, reset: bool = False) -> None:
        """Close the kernel socket, sending FIN, or RST if there is unread data."""
        if self._gone:
            return
        self._gone = True
        if self._error is None:
            if reset or any(item is not _FIN_MARKER for item in self._inbox):
                self.flow.reset()
                self._error = ConnectionResetError()
            elif not self._eof_written:
                self.flow.send("fin", b"")
        self._inbox.clear()
        if self._process is not None:
            self._process.transports.pop(self, None)
        if self._server is not None:
            self._server.detach(self)
        elif self._is_client:
            self.network.release_port(self.local)


class SimSocket:
    """The subset of the socket interface that programs use through a transport."""

    def __init__(self, local: Address, remote: Address) -> None:
        self._local = local
        self._remote = remote
        self._options: dict[tuple[int, int], int | bytes] = {}
        self.family = socket.AF_INET
        self.type = socket.SOCK_STREAM
        self.proto = 6

    def getsockname(self) -> Address:
        """Return the local address."""
        return self._local

    def getpeername(self) -> Address:
        """Return the peer's address."""
        return self._remote

    def setsockopt(self, level: int, option: int, value: int | bytes) -> None:
        """Store an option without effect; the network has no Nagle delay or keepalive probes."""
        self._options[level, option] = value

    def getsockopt(self, level: int, option: int) -> int | bytes:
        """Return a stored option, or 0."""
        return self._options.get((level, option), 0)

    def fileno(self) -> int:
        """Return -1, since there is no file descriptor."""
        return -1


def _feed_buffered_protocol(protocol: asyncio.BufferedProtocol, data: bytes) -> None:
    """Deliver data to a `BufferedProtocol` through its own buffers."""
    view = memoryview(data)
    while view:
        buffer = memoryview(protocol.get_buffer(len(view)))
        if not buffer:
            raise RuntimeError("get_buffer() returned an empty buffer")
        size = min(len(buffer), len(view))
        buffer[:size] = view[:size]
        protocol.buffer_updated(size)
        view = view[size:]
