"""The proxy's reply parser: split a server's byte stream into replies without decoding them.

A reply is stored without its final CRLF, so that many can be joined in one operation. Small chunks
of complete lines and bulk strings, by far the most common case, are split at their line ends.
Arrays, long strings and partial replies go through an incremental scan that never rereads a value.
Follows `redis_parse_rsp` in `src/proto/nc_redis.c` of twemproxy 0.5.0, except that arrays may be
nested arbitrarily.
"""

from typing import Final

from redislab.ring.proxy.strings import BULK_SEPARATOR, CRLF, LENGTH_PREFIXES
from redislab.wire.requests import parse_length

BULK_MAX: Final = 512 * 1024 * 1024
# A server that sends a larger reply is considered broken.
REPLY_MAX: Final = 1024 * 1024 * 1024
_LINE_MAX: Final = 64 * 1024
_SMALL_CHUNK_BYTES: Final = 16 * 1024  # bytes
_NULL_REPLY: Final = b"$-1"
_OK: Final = b"+OK"
_PREFIXES_WITH_NULL: Final = LENGTH_PREFIXES | {2: b"-1"}  # "-1" is a null bulk string
_BULK, _ARRAY, _NUMBER = ord("$"), ord("*"), ord(":")
_SINGLE_LINE_TYPES: Final = b"+-:"
_DIGITS: Final = b"-0123456789"


class InvalidReplyError(Exception):
    """The server sent bytes that are not a valid reply, so the connection is unusable.

    Attributes:
        before: The complete replies that preceded the error in the same chunk.
    """

    def __init__(self, message: str) -> None:
        super().__init__(message)
        self.before: list[bytes] = []


class ReplyReader:
    """An incremental splitter for the replies on one server connection."""

    __slots__ = ("_buffer", "_position", "_values_left")

    def __init__(self) -> None:
        self._buffer = bytearray()
        self._position = 0  # where the scan resumes
        self._values_left = 1  # values still missing from the current reply

    def feed(self, data: bytes) -> list[bytes]:
        """Add a chunk and return the completed replies, each without its final CRLF.

        Raises:
            InvalidReplyError: At the first byte that cannot be part of a reply.
        """
        if not self._buffer and len(data) <= _SMALL_CHUNK_BYTES:
            replies = _split_bulk_replies(data) or _split_flat_replies(data)
            if replies is not None:
                return replies
        self._buffer += data
        return self._scan()

    def _scan(self) -> list[bytes]:
        """Remove the complete replies from the buffer and return them."""
        buffer = self._buffer
        replies = []
        begin = 0
        try:
            while self._step():
                if not self._values_left:
                    replies.append(bytes(memoryview(buffer)[begin : self._position - 2]))
                    begin = self._position
                    self._values_left = 1
        except InvalidReplyError as error:
            error.before = replies
            raise
        if begin:
            del buffer[:begin]
            self._position -= begin
        if len(buffer) > REPLY_MAX:
            raise InvalidReplyError(f"a reply of more than {REPLY_MAX} bytes")
        return replies

    def _step(self) -> bool:
        """Advance past one value or array header; return False if it is incomplete."""
        buffer, begin = self._buffer, self._position
        end = buffer.find(b"\r", begin, begin + _LINE_MAX)
        if end < 0 or end + 1 == len(buffer):
            seen = buffer[begin:] if end < 0 else buffer[begin:end]
            if len(seen) >= _LINE_MAX or not _is_reply_prefix(seen):
                raise InvalidReplyError("neither a reply nor the beginning of one")
            return False
        kind = buffer[begin]
        if buffer[end + 1] != 0x0A or (kind == _NUMBER and not _is_number(buffer[begin + 1 : end])):
            raise InvalidReplyError("not a reply")
        if kind in _SINGLE_LINE_TYPES:
            self._position = end + 2
            self._values_left -= 1
            return True
        length = parse_length(bytes(buffer[begin + 1 : end])) if kind in b"$*" else None
        if length is None or length < -1 or length > BULK_MAX:
            raise InvalidReplyError("not a reply")
        if kind == _ARRAY:
            self._values_left += max(length, 0) - 1
            self._position = end + 2
            return True
        if length >= 0:
            end += 2 + length
            if not CRLF.startswith(buffer[end : end + 2]):
                raise InvalidReplyError("a string longer than announced")
            if len(buffer) < end + 2:
                return False
        self._position = end + 2
        self._values_left -= 1
        return True


def _is_reply_prefix(data: bytearray) -> bool:
    """Return whether these bytes could be the start of a reply's first line."""
    if not data:
        return True
    return data[0] in b"+-" or (data[0] in b":$*" and _is_number(data[1:]))


def _is_number(digits: bytes | bytearray) -> bool:
    """Return whether there are only digits and minus signs, which is all twemproxy checks."""
    return not digits.strip(_DIGITS)


def _split_bulk_replies(data: bytes) -> list[bytes] | None:
    """Split a chunk of only short bulk strings and nulls, as from GET; otherwise return None."""
    if data[:1] != b"$" or data[-2:] != CRLF:
        return None
    replies = []
    for string in data[1:-2].split(BULK_SEPARATOR):
        if not string.startswith(_PREFIXES_WITH_NULL.get(len(string), ())):
            return None
        replies.append(b"$" + string)
    return replies


def _split_flat_replies(data: bytes) -> list[bytes] | None:
    """Split a chunk of complete, non-array replies; otherwise return None."""
    parts = data.split(CRLF)
    if parts.pop() or data.count(b"\r") != len(parts):
        return None
    if parts.count(_OK) == len(parts):  # typical for SET
        return parts
    replies = []
    rest = iter(parts)
    for part in rest:
        if not part:
            return None
        kind = part[0]
        if kind == _BULK and part != _NULL_REPLY:
            text = next(rest, None)
            if text is None or part[1:] != b"%d" % len(text):
                return None
            replies.append(b"%b\r\n%b" % (part, text))
        elif kind == _NUMBER and not _is_number(part[1:]):
            return None
        elif kind in _SINGLE_LINE_TYPES or kind == _BULK:
            replies.append(part)
        else:
            return None
    return replies
