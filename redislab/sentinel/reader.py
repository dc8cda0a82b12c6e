"""Sentinel's incremental RESP2 reply parser with limits on size and depth.

A monitored instance may send anything, so its input is untrusted: a reply that is longer, wider or
deeper than any expected one closes the connection, as invalid RESP does. hiredis is not used,
because it allocates as many elements as a peer announces. Converting the typed values of
`wire.replies` would take twice as long, and a simulated Sentinel reads replies all the time.
"""

import re
from collections.abc import Iterator
from typing import Final

# The maximum length of one line of a reply, in bytes.
LINE_MAX: Final = 64 * 1024
BULK_MAX: Final = 16 * 1024 * 1024  # enough for an INFO with very many replicas
# The maximum number of elements in one array.
ELEMENTS_MAX: Final = 1024
REPLY_MAX: Final = BULK_MAX + LINE_MAX
# The maximum nesting depth of arrays.
DEPTH_MAX: Final = 4
_NUMBER = re.compile(rb"-?[0-9]{1,19}")


class InvalidReplyError(Exception):
    """The input is not valid RESP, exceeds a limit, or was not requested."""


class Status(bytes):
    """A status reply."""

    __slots__ = ()


class ErrorReply(bytes):
    """An error reply."""

    __slots__ = ()


Reply = bytes | int | list["Reply"] | None
"""`bytes` is a bulk string, unless it is a `Status` or a `ErrorReply`."""


class ReplyReader:
    """Parses a server's byte stream, split at any point, into replies.

    An incomplete reply is parsed again only once enough bytes have arrived, so input that arrives
    byte by byte costs only a few additions per byte.
    """

    __slots__ = ("_needed", "_pieces", "_size")

    def __init__(self) -> None:
        self._pieces: list[bytes] = []
        self._size = self._needed = 0

    def feed(self, data: bytes) -> Iterator[Reply]:
        """Yield the replies that this chunk completes.

        Raises:
            InvalidReplyError: The input is not valid RESP or exceeds a limit.
        """
        self._pieces.append(data)
        self._size += len(data)
        if self._size < self._needed:
            return
        buffer = b"".join(self._pieces)
        position = needed = 0
        while position < len(buffer):
            try:
                reply, position = _parse(buffer, position, 0)
            except _IncompleteError as missing:
                needed = missing.end - position
                if needed > REPLY_MAX:
                    raise InvalidReplyError(f"a reply of more than {REPLY_MAX} bytes") from None
                break
            yield reply
        rest = buffer[position:]
        self._pieces, self._size, self._needed = [rest], len(rest), needed


class _IncompleteError(Exception):
    """A reply is incomplete.

    Attributes:
        end: The minimum buffer length at which parsing is worth retrying.
    """

    def __init__(self, end: int) -> None:
        super().__init__(end)
        self.end = end


def _parse(buffer: bytes, position: int, depth: int) -> tuple[Reply, int]:
    """Return the reply at a position and the next position; raises _IncompleteError."""
    end = buffer.find(b"\r\n", position, position + LINE_MAX)
    if end < 0:
        is_begun = position < len(buffer)
        if len(buffer) - position >= LINE_MAX or (is_begun and buffer[position] not in b"+-:$*"):
            raise InvalidReplyError("neither a reply nor the beginning of one")
        raise _IncompleteError(len(buffer) + 1)
    kind, line = buffer[position], buffer[position + 1 : end]
    position = end + 2
    if kind == 0x2B:  # +
        return Status(line), position
    if kind == 0x2D:  # -
        return ErrorReply(line), position
    if kind not in b":$*" or _NUMBER.fullmatch(line) is None:
        raise InvalidReplyError("not a reply")
    number = int(line)
    if kind == 0x3A:  # :
        return number, position
    if number == -1:
        return None, position
    if number < 0:
        raise InvalidReplyError("not a reply")
    if kind == 0x24:  # $
        return _parse_bulk(buffer, position, number)
    return _parse_array(buffer, position, number, depth)


def _parse_bulk(buffer: bytes, position: int, length: int) -> tuple[Reply, int]:
    if length > BULK_MAX:
        raise InvalidReplyError(f"a string of {length} bytes")
    end = position + length
    if len(buffer) < end + 2:
        raise _IncompleteError(end + 2)
    if buffer[end : end + 2] != b"\r\n":
        raise InvalidReplyError("a string longer than announced")
    return buffer[position:end], end + 2


def _parse_array(buffer: bytes, position: int, count: int, depth: int) -> tuple[Reply, int]:
    if count > ELEMENTS_MAX or depth == DEPTH_MAX:
        raise InvalidReplyError(f"an array of {count} elements at depth {depth}")
    elements: list[Reply] = []
    for _ in range(count):
        element, position = _parse(buffer, position, depth + 1)
        elements.append(element)
    return elements, position
