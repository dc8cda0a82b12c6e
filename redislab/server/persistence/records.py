"""The AOF command format: an incremental parser, and encoders for SELECT and timestamps.

A file is a sequence of RESP requests with annotations in between (`#TS:<seconds>`). Redis parses it
more leniently than client input (`loadSingleAppendOnlyFile` in `src/aof.c` of Redis 7.0). Its error
depends on whether the file is truncated, as after a crash, or malformed.
"""

from redislab.wire.cnumbers import strtoll
from redislab.wire.resp import bulks

LINE_MAX = 1023  # the longest annotation or length line, including the terminator
_STAR, _DOLLAR = b"*$"
_ARGUMENT_COUNT_MAX = 2**31 - 1  # the largest argument count that Redis parses
# Redis could not allocate a larger argument.
_ARGUMENT_BYTES_MAX = 2**40


class TruncatedError(Exception):
    """The file ends in the middle of a command."""


class MalformedError(Exception):
    """The file contains data that is not a command."""


class UnreadableError(Exception):
    """A `*` followed by a NUL byte, which Redis reports as a read error."""


def timestamp(unix_seconds: int) -> bytes:
    """Encode a timestamp annotation for the commands that follow."""
    return b"#TS:%d\r\n" % unix_seconds


def select(database: int) -> bytes:
    """Encode a SELECT for the commands that follow."""
    return bulks((b"SELECT", b"%d" % database))


class AofParser:
    """An incremental parser for the commands of an AOF.

    Attributes:
        offset: The file offset just after the last parsed command.
    """

    def __init__(self, offset: int = 0) -> None:
        self.offset = offset
        self._buffer = b""
        self._at = 0
        self._ended = False

    @property
    def read_size(self) -> int:
        """The recommended size of the next chunk."""
        return max(1 << 16, len(self._buffer) - self._at)

    def feed(self, piece: bytes) -> None:
        """Add the next chunk of the file; an empty chunk marks the end."""
        if piece:
            self._buffer = self._buffer[self._at :] + piece if self._buffer else piece
            self._at = 0
        else:
            self._ended = True

    def next(self) -> list[bytes] | None:
        """Parse the next command.

        Returns:
            The command's arguments, or None if more data is needed or the file has ended.

        Raises:
            TruncatedError: The file ends in the middle of a command.
            MalformedError: The data is not a command.
            UnreadableError: Redis would report a read error.
        """
        words = self._parse_fast()
        if words is not None:
            return words
        began = self._at
        try:
            words = self._parse_command()
        except _NeedMoreError:
            self._at = began
            if self._ended:
                raise TruncatedError from None
            return None
        if words is not None:
            self.offset += self._at - self._command_began + self._skipped
        return words

    def _parse_fast(self) -> list[bytes] | None:
        """Parse the next command if it is complete and well formed; otherwise return None."""
        buffer, began = self._buffer, self._at
        find = buffer.find
        end = find(b"\n", began)
        if end < 0 or buffer[began] != _STAR:
            return None
        words: list[bytes] = []
        try:
            for _ in range(int(buffer[began + 1 : end])):
                begin = find(b"\n", end + 1) + 1
                if not begin or buffer[end + 1] != _DOLLAR:
                    return None
                length = int(buffer[end + 2 : begin])
                if length < 0:
                    return None
                end = begin + length + 1
                words.append(buffer[begin : end - 1])
        except ValueError, IndexError:
            return None
        end += 1
        if not words or end > len(buffer):
            return None
        self._at = end
        self.offset += end - began
        return words

    def _parse_command(self) -> list[bytes] | None:
        self._skipped = 0
        while True:
            if self._at == len(self._buffer) and self._ended:
                return None
            began = self._at
            line = self._line()
            if not line.startswith(b"#"):
                break
            self._skipped += self._at - began
        self._command_began = began
        if not line.startswith(b"*"):
            raise MalformedError
        if line[1:2] == b"\0":
            raise UnreadableError
        if len(line) == 1:
            raise _NeedMoreError  # a `*` is the last byte of the file
        count = _number(line)
        if not 1 <= count <= _ARGUMENT_COUNT_MAX:
            raise MalformedError
        return [self._parse_argument() for _ in range(count)]

    def _parse_argument(self) -> bytes:
        line = self._line()
        if not line.startswith(b"$"):
            raise MalformedError
        length = _number(line)
        if not 0 <= length <= _ARGUMENT_BYTES_MAX:
            raise MalformedError
        begin = self._at
        end = begin + length
        if end + 2 > len(self._buffer):
            raise _NeedMoreError
        self._at = end + 2  # the two terminator bytes are not checked
        return self._buffer[begin:end]

    def _line(self) -> bytes:
        """Read a line like `fgets`: including its terminator, and at most `LINE_MAX` bytes."""
        begin = self._at
        end = self._buffer.find(b"\n", begin, begin + LINE_MAX) + 1
        if not end:
            end = begin + LINE_MAX
            if end > len(self._buffer):
                end = len(self._buffer)
                if not self._ended or begin == end:
                    raise _NeedMoreError
        self._at = end
        return self._buffer[begin:end]


class _NeedMoreError(Exception):
    """The buffered data ends in the middle of a command."""


def _number(line: bytes) -> int:
    """Parse the leading integer after a line's first byte, like `atoi`."""
    try:
        return int(line[1:])
    except ValueError:
        return strtoll(line[1:])
