"""Record and replay the bytes that a cell's own redis-py clients send.

The client gets a connection class that reports everything that it sends. Raw bytes are recorded, so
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

from redislab.wire.requests import RequestParser
from redislab.wire.resp import bulks

if TYPE_CHECKING:
    import redis

# Traffic beyond these limits is most likely a benchmark, and is not recorded.
SPOKEN_BYTES_MAX = 16 * 1024 * 1024
SPOKEN_TIMES_MAX = 10_000
_SHORT_BYTES = 400
_SHOWN_COMMANDS = 5
_NOT_PACKED = "packed of say is no deflated text in base64"

Hear = Callable[[int, bytes | None], None]
"""A callback that takes a connection number, counted from 1, and the bytes sent.

The data is b"" when the connection opens, and None when it closes.
"""


class Ear:
    """Numbers the connections of clients and reports the bytes that they send."""

    def __init__(self) -> None:
        self._lines = 0

    def listen(self, client: redis.Redis, hear: Hear) -> None:
        """Report a client's traffic to a callback. The client must not have connected yet."""
        pool: Any = client.connection_pool
        ear = self

        def connect(connection: Any) -> Any:
            ear._lines += 1
            line = ear._lines
            hear(line, b"")
            return _HeardSocket(kind._connect(connection), lambda said: hear(line, said))

        kind = pool.connection_class
        pool.connection_class = type(f"Heard{kind.__name__}", (kind,), {"_connect": connect})


class _HeardSocket:
    """A socket wrapper that reports every send, and the close, to a callback."""

    def __init__(self, sock: Any, hear: Callable[[bytes | None], None]) -> None:
        self._sock = sock
        self._hear = hear

    def sendall(self, data: bytes) -> None:
        self._hear(bytes(data))
        self._sock.sendall(data)

    def close(self) -> None:
        self._hear(None)
        self._sock.close()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._sock, name)


class Voice:
    """Resends recorded client traffic on raw sockets."""

    def __init__(self) -> None:
        self._lines: dict[int, Any] = {}

    def say(self, line: int, said: bytes | None, connect: Callable[[], Any]) -> None:
        """Send bytes on a connection. Empty data opens the connection, and None closes it.

        Args:
            line: The number of the connection.
            said: The bytes; see `TrafficCallback`.
            connect: Opens a connection and returns its socket.

        Raises:
            OSError: The node is unreachable.
        """
        if said == b"":
            self._lines[line] = connect()
        elif line in self._lines and said is None:
            self._lines.pop(line).close()
        elif line in self._lines:
            self._lines[line].sendall(said)

    def close(self) -> None:
        """Close the connections that are still open."""
        while self._lines:
            self._lines.popitem()[1].close()


def plain_words(line: int, said: bytes | None) -> dict[str, Any]:
    """Encode sent bytes as the JSON options of a "say" action."""
    if not said:
        return {"line": line} if said is None else {"line": line, "begins": True}
    if len(said) <= _SHORT_BYTES:
        commands = RequestParser().feed(said)
        try:
            words = [[word.decode() for word in command] for command in commands]
        except UnicodeDecodeError:
            words = []
        if words and b"".join(bulks(command) for command in commands) == said:
            return {"line": line, "commands": words}
    return {"line": line, "packed": base64.b64encode(zlib.compress(said, 9)).decode()}


def spoken(options: Mapping[str, Any]) -> bytes | None:
    """Decode the options of a "say" action into bytes; see `TrafficCallback`.

    Raises:
        ValueError: The options are malformed, or the data is too large.
    """
    if "packed" in options:
        inflater = zlib.decompressobj()
        try:
            packed = base64.b64decode(options["packed"], validate=True)
            said = inflater.decompress(packed, SPOKEN_BYTES_MAX + 1)
        except (TypeError, ValueError, zlib.error):
            raise ValueError(_NOT_PACKED) from None
        if len(said) > SPOKEN_BYTES_MAX:
            raise ValueError(f"packed of say unpacks to more than {SPOKEN_BYTES_MAX:,} bytes")
        if not inflater.eof:
            raise ValueError(_NOT_PACKED)
        return said
    if "commands" not in options:
        return b"" if options.get("begins") else None
    commands = options["commands"]
    if not isinstance(commands, list) or not all(isinstance(each, list) for each in commands):
        raise ValueError("commands of say are lists of words")
    return b"".join(bulks([str(word).encode() for word in each]) for each in commands)


def code_lines(node: str, options: Mapping[str, Any]) -> str:
    """Return recorded commands as Python code, omitting redis-py's handshake."""
    commands = [
        command
        for command in RequestParser().feed(spoken(options) or b"")
        if command[0].upper() not in {b"HELLO", b"CLIENT"}
    ]
    lines = [
        f"lab.client({node!r}).execute_command({', '.join(repr(_text(word)) for word in command)})"
        for command in commands[:_SHOWN_COMMANDS]
    ]
    if len(commands) > _SHOWN_COMMANDS:
        lines.append(f"# and {len(commands) - _SHOWN_COMMANDS:,} more commands like these")
    return "\n".join(lines)


def _text(word: bytes) -> str | bytes:
    try:
        return word.decode()
    except UnicodeDecodeError:
        return word
