"""Detect when a batch of benchmark requests has been answered, with minimal parsing.

A benchmark repeats the same request, so the replies are mostly identical. The bytes of the last
complete batch are cached, and an identical batch needs only a comparison. Integer replies vary
(`INCR`), but match once their digits are removed. Everything else, and fragmented data, goes
through a real parser: hiredis if installed, otherwise that of `redislab.wire`.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any

from redislab.benchmark.settings import BenchmarkError
from redislab.wire.replies import PUSH, ReplyParser

hiredis: Any
try:
    import hiredis
except ImportError:
    hiredis = None

# The characters removed from integer replies before comparison.
DIGITS = b"-0123456789"

# Yields one item per reply: its error text, or None.
Parse = Callable[[bytes], Iterator[str | None]]


def new_parser() -> Parse:
    """Return an incremental parser that takes bytes and yields an item per complete reply.

    Push messages are skipped. The iterator raises BenchmarkError if the bytes are not valid RESP.
    """
    return _pure_parser() if hiredis is None else _hiredis_parser()


def _hiredis_parser() -> Parse:
    reader = hiredis.Reader(notEnoughData=Ellipsis)

    def parse(data: bytes) -> Iterator[str | None]:
        reader.feed(data)
        while True:
            try:
                reply = reader.gets()
            except hiredis.ProtocolError as error:
                raise BenchmarkError(f"Error: {error}") from None
            if reply is Ellipsis:
                return
            if not isinstance(reply, hiredis.PushNotification):
                yield str(reply) if isinstance(reply, hiredis.ReplyError) else None

    return parse


def _pure_parser() -> Parse:
    parser = ReplyParser()

    def parse(data: bytes) -> Iterator[str | None]:
        try:
            replies = parser.feed(data)
        except ValueError as error:
            raise BenchmarkError(f"Error: Protocol error, {error}") from None
        for reply in replies:
            if reply.kind != PUSH:
                yield (reply.text or b"").decode("utf-8", "replace") if reply.is_error else None

    return parse


@dataclass(slots=True)
class _Partial:
    """The data received so far for an incomplete batch."""

    replies: int = 0
    parse: Parse | None = None
    data: bytearray = field(default_factory=bytearray)
    errors: list[str] = field(default_factory=list)


class ReplyMatcher:
    """Tracks batches of `size` replies on any number of connections.

    `expected` and `skeleton` are public for the hot loop, which compares with them before it calls
    `feed`. A connection in `partial` must go through `feed`.

    Attributes:
        expected: The bytes of the last complete batch without errors.
        skeleton: Those bytes without digits if all replies were integers, otherwise empty.
        partial: The incomplete batches, by connection.
        on_error: Called with the text of each error reply.
    """

    def __init__(self, size: int, on_error: Callable[[str], None]) -> None:
        self.size = size
        self.expected = b""
        self.skeleton = b""
        self.partial: dict[int, _Partial] = {}
        self.on_error = on_error

    def feed(self, connection: int, data: bytes) -> bool:
        """Process data from a connection, and return whether its batch is complete.

        Raises:
            BenchmarkError: If the data is not valid RESP, or has more replies than expected.
        """
        state = self.partial.get(connection)
        if state is None:
            state = self.partial[connection] = _Partial()
        state.data += data
        if state.parse is None:
            # No parsing is needed while the data is a prefix of the last batch.
            if self.expected.startswith(state.data):
                if len(state.data) < len(self.expected):
                    return False
                del self.partial[connection]
                return True
            state.parse = new_parser()
            data = bytes(state.data)
        for error in state.parse(data):
            state.replies += 1
            if error is not None:
                state.errors.append(error)
        if state.replies < self.size:
            return False
        del self.partial[connection]
        if state.replies > self.size:
            raise BenchmarkError("Error: the server sent more replies than there were requests")
        for error in state.errors:
            self.on_error(error)
        if not state.errors:
            self._cache_batch(bytes(state.data))
        return True

    def forget(self, connection: int) -> None:
        """Discard the partial batch of a closed connection."""
        self.partial.pop(connection, None)

    def _cache_batch(self, data: bytes) -> None:
        self.expected = data
        bare = data.translate(None, DIGITS)
        self.skeleton = bare if bare == b":\r\n" * self.size else b""
