"""Parse a client's RESP requests into commands, as lists of bytes.

A client sends either a RESP array of bulk strings or, as a person using telnet would, one line of
words (an inline command). `RequestParser` accepts both, split at any byte, and rejects what Redis
rejects with the same messages (`processMultibulkBuffer` and `processInlineBuffer` in
`src/networking.c` of Redis 7.0).

If hiredis is installed, a chunk of complete, well-formed commands goes through its C parser. That
parser accepts any RESP value, so its result is used only if counting the type markers shows that
the chunk held nothing but bulk strings. Everything else goes to the Python parser here, which is
authoritative. A single short command, as sent by a client without pipelining, needs neither: it is
split at its line ends, in a third of the time.
"""

import re
from collections.abc import Callable
from itertools import chain
from typing import Final

try:
    from hiredis import HiredisError, Reader
except ImportError:  # hiredis is optional: the parser below is complete without it
    Reader = None  # type: ignore[assignment, misc]
    HiredisError = Exception  # type: ignore[assignment, misc]

# The limits of Redis 7.0. The first two are argument counts and the rest are bytes.
MULTIBULK_COUNT_MAX: Final = 2**31 - 1
UNAUTHENTICATED_COUNT_MAX: Final = 10
UNAUTHENTICATED_BULK_MAX: Final = 16384
INLINE_MAX: Final = 64 * 1024
BULK_MAX_DEFAULT: Final = 512 * 1024 * 1024

# hiredis allocates the whole array as soon as it reads the length, so a request that declares a
# billion arguments must not reach it.
_find_huge_array_header = re.compile(rb"\*[0-9]{6}").search
# Patterns for `has_other_types`. A map has spare line ends that can make up for a missing one
# before it, so it need not be at the start of a line. Each pattern starts with one fixed byte,
# which is much faster to search for than a character class.
_find_resp3_line = re.compile(rb"\n[=~>]").search
_find_map_header = re.compile(rb"%[0-9]+\r").search
_find_attribute_header = re.compile(rb"\|[0-9]+\r").search
# Inline requests without quotes or unusual whitespace, which a plain split parses correctly.
_PLAIN_INLINE = re.compile(rb"(?:[\w :.,/@=+\-]*+\r?\n)+").fullmatch
# A sentinel integer, which no request contains. If hiredis returns it, it consumed the whole chunk.
END_MARK = b":1\r\n"
# What hiredis returns for an incomplete value. Its default, False, would compare equal to 0.
INCOMPLETE = object()
_HEX_DIGITS = b"0123456789abcdefABCDEF"
# Matches a line that bytes.split splits as Redis does, as nearly all lines are.
_is_plain = re.compile(rb"[^\"'\0\v\f]*").fullmatch
_ESCAPES = {b"n": b"\n", b"r": b"\r", b"t": b"\t", b"b": b"\b", b"a": b"\a"}


# The operating system delivers about this much, or somewhat more, per read.
_LARGE_CHUNK_BYTES = 16 * 1024
# The largest chunk that the fast path in `parse_single` accepts.
_SHORT_CHUNK_BYTES = 256
# Bulk string headers by length, and the number of split pieces by a request's first line.
_BULK_LINES = [b"$%d" % length for length in range(_SHORT_CHUNK_BYTES)]
_PIECE_COUNTS = {b"*%d" % count: 2 * count + 2 for count in range(1, 10)}


def has_other_types(data: bytes) -> bool:
    """Return whether the data may hold other types that hiredis returns as text or as a list.

    Verbatim strings, sets, maps, pushes and attributes have as many line ends as bulk strings and
    arrays. Their markers are searched for as integers, which is ten times faster than as bytes.
    """
    if (0x3D in data or 0x7E in data or 0x3E in data) and _find_resp3_line(data):
        return True
    if 0x25 in data and _find_map_header(data):
        return True
    return 0x7C in data and _find_attribute_header(data) is not None


class ProtocolError(Exception):
    """The client violated the protocol. The message is the error to send before closing."""


class RequestParser:
    """An incremental parser from a client's bytes to commands.

    `feed` takes the next chunk and returns the commands that it completes. `restricted` is set
    until the client authenticates. Redis then allows only short commands, and because one of them
    may be AUTH, `feed` returns one command at a time (call it again with `b""` for the next).

    `canonical` is true if the last chunk was byte for byte what `resp.request` would produce for
    its commands. It can be a false negative.
    """

    __slots__ = (
        "_argument_bytes",
        "_arguments",
        "_buffer",
        "_bulk",
        "_consumed",
        "_missing",
        "_position",
        "_reader",
        "bulk_max",
        "canonical",
        "restricted",
    )

    def __init__(self, bulk_max: int = BULK_MAX_DEFAULT) -> None:
        self.bulk_max = bulk_max
        self.restricted = self.canonical = False
        self._buffer = bytearray()
        self._position = 0
        # State of the current array: the number of missing arguments, those read so far, and the
        # declared length of the next (-1 if not read yet).
        self._missing = 0
        self._arguments: list[bytes] = []
        self._bulk = -1
        self._argument_bytes = 0  # bytes in the arguments read so far
        self._consumed = 0  # bytes of the current command already removed from the buffer
        # Replaced after any chunk that it could not read completely.
        self._reader: Reader | None = None if Reader is None else Reader(notEnoughData=INCOMPLETE)

    @property
    def buffered(self) -> int:
        """The number of bytes held for an incomplete command."""
        return len(self._buffer) - self._position + self._argument_bytes

    @property
    def unfinished(self) -> int:
        """The number of bytes received for an incomplete command, whether or not still held."""
        return self._consumed + len(self._buffer)

    def feed(self, data: bytes) -> list[list[bytes]]:
        """Add a chunk; return the commands that are now complete, possibly none.

        Raises:
            ProtocolError: at the first malformed byte. Commands completed before it in the same
                chunk are in the exception's `args[1]`; the parser must not be used again.
        """
        if self.restricted:
            return self._feed_slowly(data)
        if not (self._buffer or self._missing):
            if command := self.parse_single(data):
                self.canonical = True
                return [command]
            return self._feed_fresh(data) if data else []
        finished, data = self._finish_command(data)
        commands = _feed_after(finished, self._feed_fresh, data) if data else finished
        self.canonical = False  # regardless of the rest of the chunk
        return commands

    def parse_single(self, data: bytes) -> list[bytes] | None:
        """Return the command if the chunk is one simple command; otherwise None, so use `feed`.

        A simple command is short, in canonical form, and has no line end inside an argument.
        """
        if len(data) > _SHORT_CHUNK_BYTES or self._buffer or self._missing or self.restricted:
            return None
        pieces = data.split(b"\r\n")
        if _PIECE_COUNTS.get(pieces[0]) != len(pieces) or pieces[-1]:
            return None
        words, at = pieces[2::2], 1
        for word in words:
            if pieces[at] != _BULK_LINES[len(word)]:
                return None
            at += 2
        return words

    def _feed_fresh(self, data: bytes) -> list[list[bytes]]:
        """Parse a chunk when no partial command is buffered."""
        if data[:1] != b"*":
            if _PLAIN_INLINE(data):
                self.canonical = False
                return [words for line in data.splitlines() if (words := line.split())]
        elif self._reader is not None:
            commands = self._feed_hiredis(data)
            if commands is not None:
                return commands
            # A large pipeline arrives in chunks that end mid-command. Parse the complete part
            # first.
            end = data.rfind(b"\r\n*") + 2
            if len(data) >= _LARGE_CHUNK_BYTES and end > 1:
                commands = self._feed_hiredis(data[:end])
                if commands is not None:
                    return _feed_after(commands, self._feed_slowly, data[end:])
        return self._feed_slowly(data)

    def _finish_command(self, data: bytes) -> tuple[list[list[bytes]], bytes]:
        """Continue the partial command; once it is complete, return it and the remaining bytes."""
        self._buffer += data
        try:
            command = self._next()
        except ProtocolError as error:
            raise ProtocolError(error.args[0], []) from None
        if command is None:
            self._consumed += self._position
            del self._buffer[: self._position]
            self._position = 0
            return [], b""
        self._consumed = 0
        return [command] if command else [], self.take_rest()

    def _feed_slowly(self, data: bytes) -> list[list[bytes]]:
        """Parse a chunk with the Python parser."""
        self.canonical = False
        self._buffer += data
        commands = []
        done = 0  # where the last whole command ended
        try:
            while (command := self._next()) is not None:
                done = self._position
                self._consumed = 0
                if command:
                    commands.append(command)
                    if self.restricted:
                        break
        except ProtocolError as error:
            raise ProtocolError(error.args[0], commands) from None
        if self._position:
            self._consumed += self._position - done
            del self._buffer[: self._position]
            self._position = 0
        return commands

    def _feed_hiredis(self, data: bytes) -> list[list[bytes]] | None:
        """Parse a chunk with hiredis; return None if its result cannot be trusted.

        A bulk string has one `$` and two line ends, an array adds one line end, and any other value
        has too few of either. So the chunk held only arrays of bulk strings if it has exactly the
        expected number of both, apart from those inside arguments, and no argument ends in half a
        line end that could make up for a missing one. Otherwise the Python parser takes over, with
        the same result. A sentinel integer after the chunk shows whether the reader consumed all of
        it; a reader with leftover bytes is discarded. hiredis accepts only canonical lengths, so
        whatever passes is in canonical form.
        """
        reader = self._reader
        if _find_huge_array_header(data) or reader is None:
            return None
        reader.feed(data)
        try:
            commands: list[list[bytes]] = [reader.gets()]
            if reader.has_data():  # a pipeline, or an incomplete command
                commands += iter(reader.gets, INCOMPLETE)
            reader.feed(END_MARK)
            at_end = reader.gets() == 1
            arguments = commands[0] if len(commands) == 1 else list(chain.from_iterable(commands))
            payload = b"\0".join([*arguments, b""])
        except HiredisError, TypeError:  # TypeError: an integer, a null or no value
            self._reader = Reader(notEnoughData=INCOMPLETE)
            return None
        if (
            not at_end
            or has_other_types(data)
            or (0x0D in payload and b"\r\0" in payload)
            or data.count(b"$") != len(arguments) + payload.count(b"$")
            or data.count(b"\r\n") != len(commands) + 2 * len(arguments) + payload.count(b"\r\n")
            or not all(commands)
        ):
            self._reader = Reader(notEnoughData=INCOMPLETE)
            return None
        self.canonical = True
        return commands

    def take_rest(self) -> bytes:
        """Remove and return the bytes that follow the last command.

        This is for a connection that switches protocols, such as a replica's.
        """
        rest = bytes(self._buffer[self._position :])
        self._buffer.clear()
        self._position = 0
        return rest

    def _next(self) -> list[bytes] | None:
        """Return the next command, [] for one to ignore, or None if more bytes are needed."""
        if not self._missing:
            if self._position >= len(self._buffer):
                return None
            if self._buffer[self._position] != 0x2A:  # '*'
                return self._next_inline()
            if not self._read_count():
                return None
            if not self._missing:
                return []
        while self._missing:
            if self._bulk < 0 and not self._read_bulk_length():
                return None
            end = self._position + self._bulk
            if len(self._buffer) < end + 2:
                return None
            self._arguments.append(bytes(memoryview(self._buffer)[self._position : end]))
            self._position = end + 2
            self._argument_bytes += self._bulk
            self._bulk = -1
            self._missing -= 1
        command, self._arguments = self._arguments, []
        self._argument_bytes = 0
        return command

    def _read_line(self, too_big: str) -> bytes | None:
        """Return the bytes up to the next carriage return, or None if the line is incomplete."""
        end = self._end_of_line(b"\r")
        if end < 0:
            if len(self._buffer) - self._position > INLINE_MAX:
                raise ProtocolError(f"Protocol error: {too_big}")
            return None
        if end + 2 > len(self._buffer):
            return None
        return bytes(self._buffer[self._position : end])

    def _end_of_line(self, terminator: bytes) -> int:
        """Return the end of the line, or -1. As in a C string, a NUL hides what follows it."""
        end = self._buffer.find(terminator, self._position)
        return -1 if end >= 0 and self._buffer.find(b"\0", self._position, end) >= 0 else end

    def _read_count(self) -> bool:
        """Consume a request's `*count` line; return False if it is incomplete."""
        line = self._read_line("too big mbulk count string")
        if line is None:
            return False
        count = parse_length(line[1:])
        if count is None or count > MULTIBULK_COUNT_MAX:
            raise ProtocolError("Protocol error: invalid multibulk length")
        if count > UNAUTHENTICATED_COUNT_MAX and self.restricted:
            raise ProtocolError("Protocol error: unauthenticated multibulk length")
        self._position += len(line) + 2
        self._missing = max(count, 0)
        return True

    def _read_bulk_length(self) -> bool:
        line = self._read_line("too big bulk count string")
        if line is None:
            return False
        if line[:1] != b"$":
            got = bytes(self._buffer[self._position : self._position + 1])
            shown = got.decode("utf-8", "surrogateescape")
            raise ProtocolError(f"Protocol error: expected '$', got '{shown}'")
        length = parse_length(line[1:])
        if length is None or length < 0 or length > self.bulk_max:
            raise ProtocolError("Protocol error: invalid bulk length")
        if length > UNAUTHENTICATED_BULK_MAX and self.restricted:
            raise ProtocolError("Protocol error: unauthenticated bulk length")
        self._position += len(line) + 2
        self._bulk = length
        return True

    def _next_inline(self) -> list[bytes] | None:
        """Consume an inline command and return its words, or None if its line is incomplete."""
        end = self._end_of_line(b"\n")
        if end < 0:
            if len(self._buffer) - self._position > INLINE_MAX:
                raise ProtocolError("Protocol error: too big inline request")
            return None
        line = bytes(self._buffer[self._position : end])
        if line.endswith(b"\r"):
            line = line[:-1]
        words = split_words(line)
        if words is None:
            raise ProtocolError("Protocol error: unbalanced quotes in request")
        self._position = end + 1
        return words


def _feed_after(
    commands: list[list[bytes]], feed: Callable[[bytes], list[list[bytes]]], data: bytes
) -> list[list[bytes]]:
    """Return `commands` plus those parsed from `data`; a ProtocolError carries both."""
    try:
        return commands + feed(data)
    except ProtocolError as error:
        raise ProtocolError(error.args[0], commands + error.args[1]) from None


def parse_length(digits: bytes) -> int | None:
    """Parse a canonical decimal integer like Redis's `string2ll`; return None if invalid."""
    try:
        number = int(digits)
    except ValueError:
        return None
    if b"%d" % number != digits or not -(2**63) <= number < 2**63:
        return None
    return number


def split_words(line: bytes) -> list[bytes] | None:
    r"""Split a line with Redis's quoting (`sdssplitargs`); return None for unbalanced quotes.

    Double quotes support `\n \r \t \b \a \xHH` and `\` before any other character; single quotes
    support only `\'`. A closing quote must be followed by whitespace or the end of the line.
    """
    if _is_plain(line):
        return line.split()
    words: list[bytes] = []
    position, size = 0, len(line)
    while True:
        while position < size and line[position : position + 1].isspace():
            position += 1
        if position >= size:
            return words
        word = bytearray()
        quote = b""
        while True:
            char = line[position : position + 1]
            if not quote:
                if not char or char in b" \n\r\t\0":
                    break
                if char in b"\"'":
                    quote = char
                else:
                    word += char
                position += 1
                continue
            if not char:
                return None
            position += 1
            if char == quote:
                following = line[position : position + 1]
                if following and not following.isspace():
                    return None
                break
            if char == b"\\":
                piece, used = _unescape(line, position, quote)
                word += piece
                position += used
            else:
                word += char
        words.append(bytes(word))
        if line[position : position + 1] == b"\0":
            return words


def _unescape(line: bytes, position: int, quote: bytes) -> tuple[bytes, int]:
    """Decode what follows a backslash in quotes; return the bytes and the length consumed."""
    char = line[position : position + 1]
    if quote == b"'":
        return (b"'", 1) if char == b"'" else (b"\\", 0)
    digits = line[position + 1 : position + 3]
    if char == b"x" and len(digits) == 2 and all(digit in _HEX_DIGITS for digit in digits):
        return bytes([int(digits, 16)]), 3
    if not char:
        return b"\\", 0
    return _ESCAPES.get(char, char), 1
