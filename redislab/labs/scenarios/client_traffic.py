"""Record and replay the bytes that a user's own redis-py clients send to a lab.

The client's sockets are wrapped to record everything that it sends. Raw bytes are recorded, so
pipelines, transactions and redis-py's handshake need no special handling. Sending them again at the
same times, on connections opened in the same order, reproduces the run.

In a scenario file, a "say" action holds the commands as lists of words. Long or binary data is
stored compressed instead (deflate, base64).
"""

from __future__ import annotations

import base64
import zlib
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from redislab import redis_adapter
from redislab.wire.requests import RequestParser
from redislab.wire.resp import bulks

if TYPE_CHECKING:
    import redis

# Traffic beyond these limits is most likely a benchmark, and is not recorded.
TRAFFIC_BYTES_MAX = 16 * 1024 * 1024
TRAFFIC_SENDS_MAX = 10_000
_UNCOMPRESSED_BYTES_MAX = 400
_COMMANDS_IN_CODE_MAX = 5
_INVALID_PACKED_MESSAGE = "option 'packed' of say must be base64-encoded deflate data"

TrafficCallback = Callable[[int, bytes | None], None]
"""A callback that takes a connection number, counted from 1, and the bytes sent.

The data is b"" when the connection opens, and None when it closes.
"""


class TrafficRecorder:
    """Numbers the connections of clients and reports the bytes that they send."""

    def __init__(self) -> None:
        self._connection_count = 0

    def attach(self, client: redis.Redis, on_send: TrafficCallback) -> None:
        """Report a client's traffic to a callback. The client must not have connected yet."""
        pool: Any = client.connection_pool

        def connect(open_socket: Callable[[], Any]) -> _RecordingSocket:
            self._connection_count += 1
            connection_id = self._connection_count
            on_send(connection_id, b"")
            return _RecordingSocket(open_socket(), lambda data: on_send(connection_id, data))

        base = pool.connection_class
        pool.connection_class = redis_adapter.with_socket(base, f"Heard{base.__name__}", connect)


class _RecordingSocket:
    """A socket wrapper that reports every send, and the close, to a callback."""

    def __init__(self, sock: Any, on_send: Callable[[bytes | None], None]) -> None:
        self._sock = sock
        self._on_send = on_send

    def sendall(self, data: bytes) -> None:
        self._on_send(bytes(data))
        self._sock.sendall(data)

    def close(self) -> None:
        self._on_send(None)
        self._sock.close()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._sock, name)


class TrafficReplayer:
    """Resends recorded client traffic on raw sockets."""

    def __init__(self) -> None:
        self._sockets: dict[int, Any] = {}

    def send(self, connection_id: int, data: bytes | None, connect: Callable[[], Any]) -> None:
        """Send bytes on a connection. Empty data opens the connection, and None closes it.

        Args:
            connection_id: The number of the connection.
            data: The bytes; see `TrafficCallback`.
            connect: Opens a connection and returns its socket.

        Raises:
            OSError: The node is unreachable.
        """
        if data == b"":
            self._sockets[connection_id] = connect()
        elif connection_id in self._sockets and data is None:
            self._sockets.pop(connection_id).close()
        elif connection_id in self._sockets:
            self._sockets[connection_id].sendall(data)

    def close(self) -> None:
        """Close the connections that are still open."""
        while self._sockets:
            self._sockets.popitem()[1].close()


def encode_traffic(connection_id: int, data: bytes | None) -> dict[str, Any]:
    """Encode sent bytes as the JSON options of a "say" action."""
    if not data:
        return {"line": connection_id} if data is None else {"line": connection_id, "begins": True}
    if len(data) <= _UNCOMPRESSED_BYTES_MAX:
        commands = RequestParser().feed(data)
        try:
            words = [[word.decode() for word in command] for command in commands]
        except UnicodeDecodeError:
            words = []
        if words and b"".join(bulks(command) for command in commands) == data:
            return {"line": connection_id, "commands": words}
    return {"line": connection_id, "packed": base64.b64encode(zlib.compress(data, 9)).decode()}


def decode_traffic(options: Mapping[str, Any]) -> bytes | None:
    """Decode the options of a "say" action into bytes; see `TrafficCallback`.

    Raises:
        ValueError: The options are malformed, or the data is too large.
    """
    if "packed" in options:
        inflater = zlib.decompressobj()
        try:
            packed = base64.b64decode(options["packed"], validate=True)
            data = inflater.decompress(packed, TRAFFIC_BYTES_MAX + 1)
        except TypeError, ValueError, zlib.error:
            raise ValueError(_INVALID_PACKED_MESSAGE) from None
        if len(data) > TRAFFIC_BYTES_MAX:
            raise ValueError(f"option 'packed' of say inflates to over {TRAFFIC_BYTES_MAX:,} bytes")
        if not inflater.eof:
            raise ValueError(_INVALID_PACKED_MESSAGE)
        return data
    if "commands" not in options:
        return b"" if options.get("begins") else None
    commands = options["commands"]
    if not isinstance(commands, list) or not all(isinstance(each, list) for each in commands):
        raise ValueError("option 'commands' of say must be a list of argument lists")
    return b"".join(bulks([str(word).encode() for word in each]) for each in commands)


def traffic_code(node: str, options: Mapping[str, Any]) -> str:
    """Return recorded commands as Python code, omitting redis-py's handshake."""
    commands = [
        command
        for command in RequestParser().feed(decode_traffic(options) or b"")
        if command[0].upper() not in {b"HELLO", b"CLIENT"}
    ]
    source_lines = [
        f"lab.client({node!r}).execute_command({', '.join(repr(_text(word)) for word in command)})"
        for command in commands[:_COMMANDS_IN_CODE_MAX]
    ]
    if len(commands) > _COMMANDS_IN_CODE_MAX:
        source_lines.append(
            f"# and {len(commands) - _COMMANDS_IN_CODE_MAX:,} more commands like these"
        )
    return "\n".join(source_lines)


def _text(word: bytes) -> str | bytes:
    """Decode a command argument as UTF-8, or return it unchanged if it is binary."""
    try:
        return word.decode()
    except UnicodeDecodeError:
        return word
