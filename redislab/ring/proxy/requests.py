"""The proxy's request parser: extract arguments for routing, and keep the bytes to forward.

As in twemproxy, only arrays of bulk strings are accepted, not inline commands. Lengths must be in
canonical form, and empty requests are rejected. A forwarded request shares its connection with
other clients' requests, so a server that found it malformed would close the connection for all of
them. (twemproxy forwards a length such as 03, with exactly that result.)

A chunk of complete requests is split at the type markers that follow a CRLF: first into requests,
then into strings. An argument can contain such a sequence too. In that case a piece is shorter than
its declared length, and `RequestReader`, which follows the lengths, takes over.
"""

from collections.abc import Callable
from typing import Final

from redislab.ring.proxy.strings import BULK_SEPARATOR, CRLF, without_length
from redislab.wire.requests import parse_length

BULK_MAX: Final = 512 * 1024 * 1024  # bytes, like a server's proto-max-bulk-len
ARGUMENTS_MAX: Final = 1024 * 1024  # arguments per request, as in Redis before 7.0
REQUEST_MAX: Final = 1024 * 1024 * 1024  # bytes, like a server's client-query-buffer-limit
_LINE_MAX: Final = 32  # bytes in a length line, including its type marker
_REQUEST_SEPARATOR: Final = b"\r\n*"

# A request's arguments and its raw bytes.
Request = tuple[list[bytes], bytes]


class InvalidRequestError(Exception):
    """The client sent a malformed or unsupported request, so its connection must be closed.

    Attributes:
        before: The complete requests that preceded the error in the same chunk.
        refused: The name of the unsupported command, or b"" if the input was malformed.
    """

    def __init__(self, before: list[Request], refused: bytes) -> None:
        super().__init__("invalid request from a client")
        self.before = before
        self.refused = refused


def _accept_all(*_request: object) -> bool:
    """Accept every command or argument; the default check of `RequestReader`."""
    return True


def split_requests(data: bytes) -> list[bytes]:
    """Split a chunk into pieces, one per request, without the leading "*" and final CRLF.

    An argument that looks like the start of a request is split too, so a piece may not be a valid
    request; `parse_piece` checks that. A chunk that ends in the middle of a line yields no pieces.
    """
    if data[:1] != b"*" or data[-2:] != CRLF:
        return []
    return data[1:-2].split(_REQUEST_SEPARATOR)


def join_requests(pieces: list[bytes]) -> bytes:
    """Join pieces from `split_requests` back into one chunk."""
    return b"*%b\r\n" % _REQUEST_SEPARATOR.join(pieces)


def parse_piece(piece: bytes) -> list[bytes] | None:
    """Return the arguments of a piece, or None if it is not exactly one request."""
    count, *strings = piece.split(BULK_SEPARATOR)
    words = []
    for string in strings:
        word = without_length(string)
        if word is None:
            return None
        words.append(word)
    return words if words and words[0] and count == b"%d" % len(words) else None


class RequestReader:
    """An incremental parser for one client's requests.

    Args:
        accepts_command: Checks a command name and argument count. A rejected request fails without
            waiting for the rest of it.
        accepts_argument: Checks a command name, argument position and length, with the same effect.

    Attributes:
        unfinished: Whether a partial request is buffered.
    """

    __slots__ = (
        "_accepts_argument",
        "_accepts_command",
        "_buffer",
        "_missing",
        "_name",
        "_position",
        "_spans",
        "unfinished",
    )

    def __init__(
        self,
        accepts_command: Callable[[bytes, int], bool] = _accept_all,
        accepts_argument: Callable[[bytes, int, int], bool] = _accept_all,
    ) -> None:
        self._accepts_command = accepts_command
        self._accepts_argument = accepts_argument
        self.unfinished = False
        # State of the current request: its bytes so far, the parse position, the number of missing
        # arguments (0 before it starts), and the start and end of each argument read.
        self._buffer = bytearray()
        self._position = 0
        self._missing = 0
        self._name = b""
        self._spans: list[tuple[int, int]] = []

    def feed(self, data: bytes) -> list[Request]:
        """Add a chunk and return the completed requests.

        Raises:
            InvalidRequestError: At the first byte that cannot be part of a request.
        """
        self._buffer += data
        requests: list[Request] = []
        try:
            while (request := self._next()) is not None:
                requests.append(request)
        except _MalformedError as error:
            raise InvalidRequestError(requests, error.refused) from None
        self.unfinished = bool(self._buffer)
        return requests

    def _next(self) -> Request | None:
        """Parse the next request; return None if it is incomplete."""
        buffer = self._buffer
        if not self._missing:
            count = self._read_length(0x2A)  # *
            if count is None:
                return None
            if not 0 < count <= ARGUMENTS_MAX:
                raise _MalformedError
            self._missing = count
        while self._missing:
            position = self._position
            length = self._read_length(0x24)  # $
            if length is None:
                return None
            begin, end = self._position, self._position + length
            if length > BULK_MAX or end > REQUEST_MAX or (length == 0 and not self._spans):
                raise _MalformedError
            if self._spans and not self._accepts_argument(self._name, len(self._spans), length):
                raise _MalformedError(self._name)
            if not CRLF.startswith(buffer[end : end + 2]):
                raise _MalformedError
            if len(buffer) < end + 2:
                self._position = position
                return None
            if not self._spans:
                self._name = bytes(buffer[begin:end])
                if not self._accepts_command(self._name, self._missing):
                    raise _MalformedError(self._name)
            self._spans.append((begin, end))
            self._position = end + 2
            self._missing -= 1
        with memoryview(buffer) as view:
            raw = bytes(view[: self._position])
            words = [bytes(view[begin:end]) for begin, end in self._spans]
        del buffer[: self._position]
        self._position = 0
        self._spans.clear()
        return words, raw

    def _read_length(self, marker: int) -> int | None:
        """Parse a line with a type marker and a length; return None if it is incomplete."""
        buffer, begin = self._buffer, self._position
        if begin < len(buffer) and buffer[begin] != marker:
            raise _MalformedError
        end = buffer.find(b"\r", begin, begin + _LINE_MAX)
        if end < 0:
            digits = buffer[begin + 1 : begin + _LINE_MAX]
            if len(buffer) - begin >= _LINE_MAX or (digits and not digits.isdigit()):
                raise _MalformedError
            return None
        length = parse_length(bytes(buffer[begin + 1 : end]))
        if length is None or length < 0:
            raise _MalformedError
        if len(buffer) < end + 2:
            return None
        if buffer[end + 1] != 0x0A:
            raise _MalformedError
        self._position = end + 2
        return length


class _MalformedError(Exception):
    """An invalid byte in a request, or a refused command."""

    def __init__(self, refused: bytes = b"") -> None:
        super().__init__(refused)
        self.refused = refused
