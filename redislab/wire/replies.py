"""Parse a server's RESP replies into typed values.

Unlike a client library, which converts replies to Python values, this parser keeps the wire types:
a status is not a bulk string, and a null array is not a null. The command line, the views and the
tests that compare our server with real Redis need that distinction.

Grammar: https://redis.io/docs/reference/protocol-spec/ .
"""

from dataclasses import dataclass
from typing import Final

# Type bytes, named as in the specification.
STATUS: Final = "+"
ERROR: Final = "-"
INTEGER: Final = ":"
BULK: Final = "$"
ARRAY: Final = "*"
NULL: Final = "_"
BOOLEAN: Final = "#"
DOUBLE: Final = ","
BIG_NUMBER: Final = "("
BULK_ERROR: Final = "!"
VERBATIM: Final = "="
MAP: Final = "%"
SET: Final = "~"
PUSH: Final = ">"
ATTRIBUTE: Final = "|"

_SINGLE_LINE_TYPES = frozenset({STATUS, ERROR, INTEGER, NULL, BOOLEAN, DOUBLE, BIG_NUMBER})
_LENGTH_PREFIXED_TYPES = frozenset({BULK, BULK_ERROR, VERBATIM})


@dataclass(frozen=True, slots=True)
class Reply:
    """One RESP reply.

    Attributes:
        kind: The type byte, as a character.
        text: The bytes of a simple or bulk value, or None for a null bulk string.
        items: The elements of an aggregate (alternating keys and values for a map), or None for a
            null array or a non-aggregate.
    """

    kind: str
    text: bytes | None = None
    items: tuple[Reply, ...] | None = None

    @property
    def is_null(self) -> bool:
        """Whether the reply is a RESP2 or RESP3 null."""
        return self.text is None and self.items is None

    @property
    def is_error(self) -> bool:
        """Whether the reply is an error."""
        return self.kind in {ERROR, BULK_ERROR}


class ReplyParser:
    """An incremental parser from a server's bytes to replies."""

    def __init__(self) -> None:
        self._buffer = bytearray()

    @property
    def buffered(self) -> int:
        """The number of buffered bytes of an incomplete reply."""
        return len(self._buffer)

    def feed(self, data: bytes) -> list[Reply]:
        """Add a chunk and return the completed replies.

        Raises:
            ValueError: The bytes are not valid RESP.
        """
        return [reply for reply, _ in self.feed_with_bytes(data)]

    def feed_with_bytes(self, data: bytes) -> list[tuple[Reply, bytes]]:
        """Like `feed`, but return each reply together with the bytes that it was parsed from."""
        self._buffer += data
        replies = []
        position = 0
        while (parsed := _parse(self._buffer, position)) is not None:
            replies.append((parsed[0], bytes(self._buffer[position : parsed[1]])))
            position = parsed[1]
        del self._buffer[:position]
        return replies

    def take_rest(self) -> bytes:
        """Remove and return the buffered bytes of an incomplete reply."""
        rest, self._buffer = bytes(self._buffer), bytearray()
        return rest


def _parse(buffer: bytearray, position: int) -> tuple[Reply, int] | None:
    """Return the reply at a position and the next position, or None if it is incomplete."""
    end = buffer.find(b"\r\n", position)
    if end < 0:
        return None
    kind = chr(buffer[position])
    line = bytes(buffer[position + 1 : end])
    position = end + 2
    if kind in _SINGLE_LINE_TYPES:
        return Reply(kind, None if kind == NULL else line), position
    if kind in _LENGTH_PREFIXED_TYPES:
        length = int(line)
        if length < 0:
            return Reply(kind), position
        if len(buffer) < position + length + 2:
            return None
        return Reply(kind, bytes(buffer[position : position + length])), position + length + 2
    if kind not in {ARRAY, MAP, SET, PUSH, ATTRIBUTE}:
        message = f"unknown RESP type byte {kind!r}"
        raise ValueError(message)
    count = int(line)
    if count < 0:
        return Reply(kind), position
    items = []
    for _ in range(count * 2 if kind in {MAP, ATTRIBUTE} else count):
        parsed = _parse(buffer, position)
        if parsed is None:
            return None
        item, position = parsed
        items.append(item)
    return Reply(kind, items=tuple(items)), position
