"""A minimal RESP client for `lab.cli`, `lab.exchange` and `%redis`."""

from __future__ import annotations

import asyncio
import contextlib
import copy
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

from redislab import redis_adapter
from redislab.i18n import tr
from redislab.labs.prompt.help import help_text
from redislab.labs.prompt.key_scans import parse_options, scan_keys
from redislab.labs.prompt.line import CliError, CliLine, error_line, find_node, parse_line
from redislab.wire.clitext import format_raw, format_reply
from redislab.wire.replies import Reply, ReplyParser
from redislab.wire.resp import bulks
from redislab.worlds.base import Address, NodeHandle, World

if TYPE_CHECKING:
    from redislab.labs.lab import Lab

REPLY_TIMEOUT_S = 10.0
SILENCE_S = 0.05  # a reply counts as complete after this much silence
CHUNK_BYTES = 65536
REDIRECTS_MAX = 16
_SUBSCRIBE_COMMANDS = frozenset({b"SUBSCRIBE", b"PSUBSCRIBE", b"SSUBSCRIBE"})
_READING_MESSAGES = "Reading messages... (press Ctrl-C to quit)"

Show = Callable[[str], None]
"""Prints one or more lines of a command that is still running, without a final newline."""
Mode = Callable[["CliConnection", CliLine, Show | None], Awaitable[str]]
"""Runs a mode of redis-cli that only some labs have, and returns what it has not shown."""


class CliConnection:
    """A persistent connection to a node that behaves like a redis-cli session.

    Args:
        node: The node to connect to.
        password: The password, like `redis-cli -a`.
        timeout_s: The time that a reply may take. None sets no limit.
        peers: Returns the lab's nodes, which are the only ones that a line can connect to.
        modes: The lab's own modes, by their option, such as `--cluster`.
    """

    def __init__(
        self,
        node: NodeHandle,
        password: str | None = None,
        *,
        timeout_s: float | None = REPLY_TIMEOUT_S,
        peers: Callable[[], Iterable[NodeHandle]] = tuple,
        modes: Mapping[bytes, Mode] | None = None,
    ) -> None:
        self.node = node
        self.password = password
        self.timeout_s = timeout_s
        self.peers = peers
        self._modes = modes or {}
        self._raw = False
        self._follows_redirects = False
        # The arguments of the AUTH and the SELECT that every new connection begins with.
        self._login: list[bytes] = []
        self._db: bytes | None = None
        self._warnings: list[str] = []
        self._unread: list[Reply] = []  # what arrived together with the last reply
        self._streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None
        self._parser = ReplyParser()

    @property
    def login(self) -> list[bytes]:
        """The arguments of the AUTH that this connection logs in with; empty if it doesn't."""
        return self._login or ([] if self.password is None else [self.password.encode()])

    async def execute(self, words: Sequence[bytes]) -> Reply:
        """Send a request and return its reply, reconnecting first if necessary.

        Raises:
            ConnectionError: The connection was refused, or closed before the reply.
            TimeoutError: No reply arrived in time.
        """
        try:
            async with asyncio.timeout(self.timeout_s):
                if self._streams is None or self._streams[0].at_eof():
                    await self.close()
                    await self._connect()
                    await self._log_in_and_select()
                return await self._request(words)
        except BaseException:
            await self.close()
            raise

    async def run_line(self, command: str, show: Show | None = None) -> str:
        """Run a line (see `line.py`), and return what redis-cli would print.

        Args:
            command: The line.
            show: Receives the output of a command that prints as it goes, which is then not
                returned. Once such a command has printed, this connection is free for the next
                line; cancel its task to stop it. Without `show`, SUBSCRIBE and MONITOR return
                their first reply.
        """
        connection = self
        try:
            line = parse_line(command)
            if not line.command and not line.mode:
                return await self._set_options(line) if command.strip() else ""
            if line.command and line.command[0].lower() in {b"help", b"?"}:
                return help_text(line.command[1:])
            if line.mode == [b"--help"]:
                return help_text([])
            if [word.lower() for word in line.command] == [b"clear"]:
                return ""  # redis-cli never sends it, and there is no screen here
            connection = self._connection_for(line)
            if line.mode:
                return await connection._run_mode(line, show)
            return await connection._run_command(line, show)
        except CliError as failure:
            return str(failure)
        except OSError as failure:  # includes TimeoutError
            return connection._describe(failure)
        finally:
            if connection is not self:
                await connection.close()

    def another(self, node: NodeHandle) -> CliConnection:
        """Return a new connection with the same options, to this node or one of `peers`."""
        other = copy.copy(self)
        other.node, other._streams, other._warnings = node, None, []
        return other

    async def close(self) -> None:
        """Close the connection. The next request reconnects."""
        if self._streams is not None:
            self._streams[1].close()
            self._streams = None

    async def _run_mode(self, line: CliLine, show: Show | None) -> str:
        """Run a mode such as `--bigkeys` on this connection, which is a new one."""
        for option, run in self._modes.items():
            if option in line.mode:
                return await run(self, line, show)
        if b"--cluster" in line.mode:
            raise CliError(error_line(tr("--cluster works only with the nodes of a ClusterLab")))
        return await scan_keys(self._send_all, parse_options(line.mode), raw=self._is_raw(line))

    async def _run_command(self, line: CliLine, show: Show | None) -> str:
        words, name = line.command, line.command[0].upper()
        reply = await self.execute(words)
        lines, self._warnings = self._warnings, []
        follows = line.follows_redirects or self._follows_redirects
        async with contextlib.AsyncExitStack() as cleanup:
            last = self
            for _ in range(REDIRECTS_MAX):
                if not follows or (redirect := self._redirect(reply)) is None:
                    break
                kind, slot, node = redirect
                lines.append(f"-> Redirected to slot [{slot}] located at {node.host}:{node.port}")
                last = self.another(node)
                cleanup.push_async_callback(last.close)
                try:
                    if kind == "ASK":
                        await last.execute([b"ASKING"])
                    reply = await last.execute(words)
                except OSError as failure:
                    raise CliError(last._describe(failure)) from None
            if name == b"SELECT" and reply.text == b"OK":
                self._db = words[1]
            is_stream = name in _SUBSCRIBE_COMMANDS or name == b"MONITOR"
            if show is not None and is_stream and not reply.is_error and reply.text != b"QUEUED":
                if name != b"MONITOR" and not self._is_raw(line):
                    lines.append(_READING_MESSAGES)
                await last._show_stream(line, lines, reply, show)
            return "\n".join([*lines, self._format(reply, line)])

    async def _show_stream(
        self, line: CliLine, heading: list[str], first: Reply, show: Show
    ) -> None:
        """Show messages until the connection breaks. The socket no longer belongs to `self`."""
        stream = self.another(self.node)
        stream._streams, self._streams = self._streams, None
        try:
            show("\n".join([*heading, *(self._format(x, line) for x in (first, *self._unread))]))
            while True:
                if messages := await stream._read_replies():
                    show("\n".join(stream._format(message, line) for message in messages))
        finally:
            await stream.close()

    def _redirect(self, reply: Reply) -> tuple[str, str, NodeHandle] | None:
        """Return the kind, the slot and the target of a redirect to one of the lab's nodes."""
        match (reply.text or b"").decode(errors="replace").split() if reply.is_error else []:
            case ["MOVED" | "ASK" as kind, slot, address]:
                for node in self.peers():
                    if address == f"{node.host}:{node.port}":
                        return kind, slot, node
        return None

    def _connection_for(self, line: CliLine) -> CliConnection:
        """Return this connection, or a new one if the line would disturb its state."""
        node = find_node(line, self.node, self.peers())
        if node == self.node and not line.mode and line.db is None and line.password is None:
            return self
        other = self.another(node)
        other._take_login(line)
        return other

    async def _set_options(self, line: CliLine) -> str:
        """Apply the options of a line without a command to all later lines."""
        if find_node(line, self.node, self.peers()) != self.node:
            problem = tr("that is another node; add a command, or choose that node")
            raise CliError(error_line(problem))
        self._raw = self._is_raw(line)
        self._follows_redirects |= line.follows_redirects
        if line.db is not None or line.password is not None:
            self._take_login(line)
            await self.close()
        replies = tr("replies are raw") if self._raw else tr("replies are formatted")
        if self._follows_redirects:
            return tr(
                "(this is redis-cli, so type a command; {replies}, and redirects are followed)",
                replies=replies,
            )
        return tr("(this is redis-cli, so type a command; {replies})", replies=replies)

    def _take_login(self, line: CliLine) -> None:
        if line.password is not None:
            self._login = [line.password] if line.user is None else [line.user, line.password]
        if line.db is not None:
            self._db = b"%d" % line.db

    async def _log_in_and_select(self) -> None:
        """Prepare a new connection. Like redis-cli, warn of a failure and carry on."""
        steps = {"AUTH": [b"AUTH", *self._login]} if self._login else {}
        if self._db is not None:
            steps[f"SELECT {self._db.decode()}"] = [b"SELECT", self._db]
        for step, words in steps.items():
            if (reply := await self._request(words)).is_error:
                self._warnings.append(f"{step} failed: {format_raw(reply).rstrip()}")

    def _is_raw(self, line: CliLine) -> bool:
        return self._raw if line.raw is None else line.raw

    def _format(self, reply: Reply, line: CliLine) -> str:
        return format_raw(reply) if self._is_raw(line) else format_reply(reply, line.command)

    def _describe(self, failure: OSError) -> str:
        if isinstance(failure, ConnectionRefusedError):
            where = f"{self.node.host}:{self.node.port}"
            return f"Could not connect to Redis at {where}: Connection refused"
        return f"Error: {failure.strerror or str(failure) or 'no answer'}"

    async def _send_all(self, requests: Sequence[Sequence[bytes]]) -> list[Reply]:
        """Send requests at once and return their replies. Only a single request can connect."""
        if len(requests) == 1:
            return [await self.execute(requests[0])]
        async with asyncio.timeout(self.timeout_s):
            return await self._request_all(requests)

    async def _connect(self) -> None:
        self._parser = ReplyParser()
        self._streams = await asyncio.open_connection(self.node.host, self.node.port)
        if self.password is not None:
            # A wrong password shows up in the reply to the next command, as in redis-cli.
            await self._request([b"AUTH", self.password.encode()])

    async def _request(self, words: Sequence[bytes]) -> Reply:
        """Send a command on the open connection, and return the first reply."""
        reply, *self._unread = await self._request_all([words])
        return reply

    async def _request_all(self, requests: Sequence[Sequence[bytes]]) -> list[Reply]:
        """Send commands on the open connection, and wait for at least as many replies."""
        assert self._streams is not None, "the connection is open"
        self._streams[1].write(b"".join(map(bulks, requests)))
        replies: list[Reply] = []
        while len(replies) < len(requests):
            replies += await self._read_replies()
        return replies

    async def _read_replies(self) -> list[Reply]:
        """Wait for more bytes, and return the replies that they complete."""
        assert self._streams is not None, "the connection is open"
        data = await self._streams[0].read(CHUNK_BYTES)
        if not data:
            raise ConnectionError("Server closed the connection")
        return self._parser.feed(data)


def cli_connection(lab: Lab, node: NodeHandle) -> CliConnection:
    """Return a connection to a lab's node, which logs in only if the lab is an attached one."""
    return lab._cli_connection(node, None, timeout_s=REPLY_TIMEOUT_S)


async def run_cli_command(
    node: NodeHandle,
    password: str | None,
    command: str,
    peers: Sequence[NodeHandle] = (),
    modes: Mapping[bytes, Mode] | None = None,
) -> str:
    """Run one command line on a new connection, and return redis-cli's output.

    Like redis-cli, it waits for the reply without a timeout.
    """
    connection = CliConnection(node, password, timeout_s=None, peers=lambda: peers, modes=modes)
    try:
        return await connection.run_line(command)
    finally:
        await connection.close()


def run_in_lab(lab: Lab, node: str, command: str, password: str | None) -> str:
    """Run a lab until one command line has its reply, as `Lab.cli` does."""
    handle, peers = lab.find(node), list(lab.nodes.values())
    reply = partial(run_cli_command, handle, password, command, peers, lab._cli_modes)
    if lab.world != "sim":
        return lab.run(reply())  # a client outside the lab may end any wait
    from redislab.labs.prompt.silence import reply_or_explain

    return reply_or_explain(lab, node, command, reply)


async def exchange(
    node: NodeHandle, data: bytes, wait_s: float, silence_s: float = SILENCE_S
) -> bytes:
    """Send bytes on a new connection, and return what arrives until silence or EOF."""
    streams = await asyncio.open_connection(node.host, node.port)
    return await exchange_over(*streams, data, wait_s, silence_s)


async def exchange_over(
    reader: asyncio.StreamReader,
    writer: asyncio.StreamWriter,
    data: bytes,
    wait_s: float,
    silence_s: float,
) -> bytes:
    """Like `exchange`, on a connection that is already open. Closes it."""
    try:
        writer.write(data)
        received = b""
        timeout = wait_s
        with contextlib.suppress(TimeoutError, ConnectionError):
            while chunk := await asyncio.wait_for(reader.read(CHUNK_BYTES), timeout):
                received += chunk
                timeout = silence_s
        return received
    finally:
        writer.close()


def read_until_eof(world: World, at: str, address: Address, timeout_s: float) -> bytes:
    """Connect to an address and return everything that it sends until EOF.

    Args:
        world: The world that the node runs in.
        at: The host to connect from.
        address: The address to connect to.
        timeout_s: The connect and read timeout, in seconds.

    Raises:
        OSError: The connection was refused or timed out.
    """
    options: dict[str, Any] = {"socket_timeout": timeout_s, "socket_connect_timeout": timeout_s}
    options["driver_info"] = None  # never sent, so skip redis-py's slow lookup in files
    connection_class: Any = world.connection_class(at, options)
    host, port = address
    sock = redis_adapter.open_socket(connection_class(host=host, port=port, **options))
    try:
        received = b""
        while chunk := sock.recv(CHUNK_BYTES):
            received += chunk
        return received
    finally:
        sock.close()
