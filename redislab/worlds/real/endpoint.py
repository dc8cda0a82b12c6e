"""A stable address that forwards each new connection to the current master.

Like a managed service's DNS name, it only decides where a connection goes when that connection is
opened. It connects to the node's public address, so the lab's network faults apply as they do to
any client. It also pairs commands with their replies, so that an `Interceptor` can hold either.
"""

from __future__ import annotations

import asyncio
import errno
import socket
import struct
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from itertools import count
from threading import Lock
from typing import TYPE_CHECKING

from redislab import unmocked
from redislab.wire import resp
from redislab.wire.replies import ATTRIBUTE, PUSH, Reply, ReplyParser
from redislab.wire.requests import ProtocolError, RequestParser
from redislab.worlds.base import Address
from redislab.worlds.real import descriptors
from redislab.worlds.real.loop_thread import LoopThread
from redislab.worlds.real.ports import LOCALHOST, chosen_port, free_port
from redislab.worlds.real.relay import TICK_SECONDS, drain_sockets
from redislab.worlds.real.syn_filter import EVERYONE, SynFilter

if TYPE_CHECKING:
    from ssl import SSLContext

Resolve = Callable[[], Address | None]

_SETTLE_SECONDS = 2.0
_CHUNK_BYTES = 256 * 1024
_NO_LINGER = struct.pack("ii", 1, 0)
# After one of these, a connection no longer gets exactly one reply for each command.
_STREAMING_COMMANDS = frozenset(
    {"SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE"}
    | {"MONITOR", "SYNC", "PSYNC", "REPLCONF"}
)


@dataclass(eq=False)
class Command:
    """A command on its way through an endpoint.

    Attributes:
        connection: The connection that it came on.
        words: Its name and its arguments.
        is_last: Whether no other command followed in the same packet, as one does in a pipeline.
        reply: The server's reply, once it has arrived.
        reply_bytes: That reply as it was sent, once every `before_reply` has returned.
        is_held: Whether the client has to wait for `Connection.release`.
    """

    connection: Connection
    words: list[bytes]
    is_last: bool
    reply: Reply | None = None
    reply_bytes: bytes = b""
    is_held: bool = False

    @property
    def name(self) -> str:
        """Its name, in uppercase."""
        return self.words[0].decode(errors="replace").upper()


class Interceptor:
    """Sees an endpoint's commands, on its event loop, and holds each for as long as it waits.

    Later commands or replies of the same connection wait, too. A connection that subscribes or
    monitors is no longer intercepted.
    """

    def holds(self, commands: Sequence[Command]) -> bool:
        """Return True to keep commands that arrived together, without stalling their connection.

        The interceptor must then pass each to `Connection.send`, in any order, and to
        `Connection.release`. The client still gets its replies in the order of its commands.
        """
        return False

    async def before_send(self, command: Command) -> None:
        """Run before the server gets a command."""

    async def before_reply(self, command: Command) -> None:
        """Run after the server has replied, before the client gets `command.reply`."""


class Endpoint:
    """Listens until it is closed, and forwards connections.

    Args:
        resolve: Returns the address for a new connection, or None to reset it. It may block.
        port: The port to listen on; 0 picks a free one.
        host: The IP address to listen on.
        tls: The context for TLS, which every client must then use.

    Attributes:
        address: The address that it listens on.
        thread: The thread whose event loop runs the interceptors.
        interceptors: The active interceptors; use `intercepting` to add one.
        traffic: The number of connections and chunks of data that have come from clients.
        on_refused: Called with a server's address when that refuses a connection.
        on_interrupted: Called with a server's address when a client uses a connection that the
            server has closed.
        on_dropped: Called by `drain` for each handshake that has been dropped.

    Raises:
        OSError: The port is in use.
    """

    def __init__(
        self,
        resolve: Resolve,
        port: int = 0,
        *,
        host: str = LOCALHOST,
        tls: SSLContext | None = None,
    ) -> None:
        self.interceptors: tuple[Interceptor, ...] = ()
        self._changing = Lock()  # an interceptor may end in the loop while a test adds another
        self.traffic = 0
        self.on_refused: Callable[[Address], None] = lambda _address: None
        self.on_interrupted: Callable[[Address], None] = lambda _address: None
        self.on_dropped: Callable[[], None] = lambda: None
        self._syn_filters: list[SynFilter] = []
        self._host, self._tls = host, tls
        self._servers: list[asyncio.Server] = []
        self._connections: dict[Connection, None] = {}
        self._numbers = count(1)
        self.thread = LoopThread("redislab-endpoint")
        try:
            self.address = self.listen(resolve, port)
        except BaseException:
            self.thread.close()
            raise

    def listen(self, resolve: Resolve, port: int = 0) -> Address:
        """Listen on one more port, whose connections go elsewhere, and return its address."""
        address = (self._host, chosen_port(port) or free_port())
        accept = partial(self._make_protocol, resolve)
        serving = self.thread.loop.create_server(accept, *address, backlog=511, ssl=self._tls)
        self._servers.append(self.thread.call(serving))
        self._syn_filters.append(syn_filter := SynFilter())
        syn_filter.attach(self._servers[-1].sockets[0])
        return address

    def drop_handshakes(self, *, is_on: bool) -> None:
        """Let new connections hang, if the system can do that, or accept them again."""

        def apply() -> None:
            for each in self._syn_filters:
                each.block([EVERYONE] if is_on else [])

        if not self.thread.loop.is_closed():
            self.thread.run_callback(apply)

    def sources(self) -> set[Address]:
        """Return the local addresses of its connections to the servers."""
        return {each.source for each in list(self._connections) if each.source}

    def drain(self) -> None:
        """Wait until it has read what its clients have sent so far."""

        async def read() -> None:
            await drain_sockets(lambda: self.traffic)
            for _ in range(sum(each.take_dropped() for each in self._syn_filters)):
                self.traffic += 1
                self.on_dropped()

        if not self.thread.loop.is_closed():
            self.thread.run_or_schedule(read())

    def settle(self) -> None:
        """Wait until it has passed on what its clients have done so far."""

        async def wait() -> None:
            with suppress(TimeoutError):
                async with asyncio.timeout(_SETTLE_SECONDS):
                    await drain_sockets(lambda: self.traffic)
                    while any(each.is_forwarding for each in self._connections):
                        await unmocked.asyncio_sleep(TICK_SECONDS)
                        await drain_sockets(lambda: self.traffic)

        if not self.thread.loop.is_closed():
            self.thread.call(wait())

    @contextmanager
    def intercepting(self, interceptor: Interceptor) -> Iterator[None]:
        """Pass all commands through an interceptor during this block, also on open connections."""
        with self._changing:
            self.interceptors += (interceptor,)
        try:
            yield
        finally:
            with self._changing:
                self.interceptors = tuple(x for x in self.interceptors if x is not interceptor)

    def disconnect(self) -> None:
        """Close all connections, as a server does when it shuts down."""

        async def close_all() -> None:
            connections = list(self._connections)
            for connection in connections:
                connection.close()
            await asyncio.gather(*(each.closed.wait() for each in connections))

        self.thread.call(close_all())

    def close(self) -> None:
        """Stop listening, and close all connections. This method is idempotent."""
        if not self.thread.loop.is_closed():
            self.drop_handshakes(is_on=False)
            for server in self._servers:
                self.thread.run_callback(server.close)
            self.disconnect()
            self.thread.close()

    def _make_protocol(self, resolve: Resolve) -> asyncio.Protocol:
        # The hops to the relay and to the node, and one to refuse the next client on.
        if descriptors.has_room(3 * descriptors.PER_HOP):
            serve = partial(self._serve, resolve)
            return asyncio.StreamReaderProtocol(asyncio.StreamReader(), serve)
        return descriptors.Refusal()

    async def _serve(
        self, resolve: Resolve, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        self.traffic += 1
        connection = Connection(self, next(self._numbers), reader, writer)
        self._connections[connection] = None
        try:
            await connection.run(resolve)
        finally:
            del self._connections[connection]


class Connection:
    """A client's connection to an endpoint, and the endpoint's connection to a server.

    Attributes:
        number: Its position among the endpoint's connections, from 1.
        closed: Set once both sockets are closed.
        source: The local address of the connection to the server, once that is open.
        has_hung_up: Whether the client has closed its side.
    """

    def __init__(
        self,
        endpoint: Endpoint,
        number: int,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
    ) -> None:
        self.number = number
        self.closed = asyncio.Event()
        self.source: Address | None = None
        self.has_hung_up = False
        self._endpoint = endpoint
        self._reader, self._client = reader, writer
        self._server: asyncio.StreamWriter | None = None
        self._unanswered: deque[Command] = deque()  # in the server's order
        self._undelivered: deque[Command] = deque()  # in the client's order
        self._output: list[bytes] = []
        self._unsent = 0
        self._all_sent = asyncio.Event()
        self._is_streaming = self._has_quit = False
        self._ending = asyncio.Event()

    @property
    def is_forwarding(self) -> bool:
        """Whether it has yet to connect to the server, or to send it what the client has sent."""
        server = self._server
        return server is None or bool(
            not server.is_closing() and server.transport.get_write_buffer_size()
        )

    def close(self, *, reset: bool = False) -> None:
        """Close the connection, optionally with RST. Call it on the endpoint's loop."""
        if reset and not self._client.is_closing():
            with suppress(OSError):
                sock = self._client.get_extra_info("socket")
                sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _NO_LINGER)
        self._client.transport.abort()
        self._ending.set()

    def send(self, command: Command) -> None:
        """Give the server a command that an interceptor holds. Call it on the endpoint's loop."""
        self._write(command)
        self._unsent -= 1
        if not self._unsent:
            self._all_sent.set()

    def release(self, command: Command) -> None:
        """Let the client have the reply to a held command. Call it on the endpoint's loop."""
        command.is_held = False
        self._collect_replies()
        self._flush()

    async def run(self, resolve: Resolve) -> None:
        """Forward in both directions, until the server is done or `close` is called."""
        forwarding = asyncio.create_task(self._forward(resolve))
        forwarding.add_done_callback(lambda _: self._ending.set())
        try:
            await self._ending.wait()
        finally:
            forwarding.cancel()
            self._client.close()
            if self._server is not None:
                self._server.transport.abort()
            await asyncio.wait([forwarding])
            self.closed.set()

    async def _forward(self, resolve: Resolve) -> None:
        try:
            if (address := await asyncio.to_thread(resolve)) is None:
                self.close(reset=True)
                return
            try:
                reader, self._server = await asyncio.open_connection(*address)
            except ConnectionRefusedError:
                self._endpoint.on_refused(address)
                raise
            self.source = self._server.get_extra_info("sockname")[:2]
            async with asyncio.TaskGroup() as group:
                sending = group.create_task(self._send_commands(self._server))
                await self._send_replies(reader)
                sending.cancel()
            self._server.transport.abort()
            if (self._undelivered and not self._is_streaming) or await self._is_used_after_close():
                self._endpoint.traffic += 1
                self._endpoint.on_interrupted(address)
        except (OSError, RuntimeError, ExceptionGroup) as failure:
            self.close(reset=True)
            if isinstance(failure, OSError) and failure.errno == errno.EMFILE:
                descriptors.log_shortage()  # others that arrived with it have used up the room
            # uvloop raises RuntimeError for a write to a transport that has just been closed.
            if isinstance(failure, ExceptionGroup) and failure.split((OSError, RuntimeError))[1]:
                raise

    async def _is_used_after_close(self) -> bool:
        """Close the client's connection, and return whether it still sends a request.

        A plain `close` would leave that request to the kernel, which answers it with a reset.
        """
        if self._client.is_closing():
            return False
        if self._client.can_write_eof():
            self._client.write_eof()
        elif self._has_quit:
            return False  # `close` first sends the replies that TLS has buffered
        else:
            # TLS can't close one direction, and a server that dies doesn't say goodbye either.
            under = self._client.get_extra_info("socket")
            with socket.fromfd(under.fileno(), under.family, under.type) as sock:
                sock.shutdown(socket.SHUT_WR)
        return bool(await self._reader.read(1))

    async def _send_commands(self, server: asyncio.StreamWriter) -> None:
        parser, held = RequestParser(), bytearray()
        while data := await self._reader.read(_CHUNK_BYTES):
            self._endpoint.traffic += 1
            held += data
            try:
                parsed = [] if self._is_streaming else parser.feed(data)
            except ProtocolError:  # the server has the right error for it
                parsed, self._is_streaming = [], True
            commands = [Command(self, words, words is parsed[-1]) for words in parsed]
            self._is_streaming |= any(map(_starts_streaming, commands))
            self._has_quit |= bool(commands) and commands[-1].name == "QUIT"
            complete = len(held) - (0 if self._is_streaming else parser.unfinished)
            self._undelivered += commands
            if self._endpoint.interceptors and not self._is_streaming:
                await self._intercept(commands)
            else:
                self._unanswered += commands
                server.write(bytes(held[:complete]))
            del held[:complete]
            await server.drain()
        self.has_hung_up = True
        if self._unsent:
            await self._all_sent.wait()
        server.write_eof()

    async def _intercept(self, commands: list[Command]) -> None:
        if commands and any(each.holds(commands) for each in self._endpoint.interceptors):
            self._unsent += len(commands)
            self._all_sent.clear()
            for command in commands:
                command.is_held = True
            return
        for command in commands:
            for interceptor in self._endpoint.interceptors:
                await interceptor.before_send(command)
            self._write(command)

    def _write(self, command: Command) -> None:
        if self._server is not None and not self._server.is_closing():
            self._unanswered.append(command)
            self._server.write(resp.request(command.words))

    async def _send_replies(self, server: asyncio.StreamReader) -> None:
        parser = ReplyParser()
        while data := await server.read(_CHUNK_BYTES):
            if self._is_streaming:
                self._client.write(parser.take_rest() + data)
            else:
                await self._deliver(parser.feed_with_bytes(data))
            await self._client.drain()

    async def _deliver(self, replies: list[tuple[Reply, bytes]]) -> None:
        for reply, data in replies:
            if reply.kind in {PUSH, ATTRIBUTE} or not self._unanswered:
                self._output.append(data)
                continue
            command = self._unanswered.popleft()
            command.reply = reply
            for interceptor in self._endpoint.interceptors:
                self._flush()
                await interceptor.before_reply(command)
            command.reply_bytes = data
            self._collect_replies()
        self._flush()

    def _collect_replies(self) -> None:
        waiting = self._undelivered
        while waiting and waiting[0].reply_bytes and not waiting[0].is_held:
            self._output.append(waiting.popleft().reply_bytes)

    def _flush(self) -> None:
        if self._output and not self._client.is_closing():
            self._client.write(b"".join(self._output))
        self._output.clear()


def _starts_streaming(command: Command) -> bool:
    if command.name == "CLIENT":
        return [word.upper() for word in command.words[1:2]] == [b"REPLY"]
    return command.name in _STREAMING_COMMANDS
