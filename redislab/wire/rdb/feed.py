"""The input buffer for incremental RDB parsers.

A parser here is a generator that yields when it needs more bytes and resumes once they have
arrived, so a file can be read from a socket without blocking. `Feed` holds the bytes received but
not yet read, and a parser reads them from `data`, starting at `at`.

A plain function `parse(data, at)` returns a value and its end position. It raises `NeedData` (or
IndexError, for a single byte) if the data ends too early. `Feed.step` runs such a function and, if
it needs data, waits and runs it again. These functions should therefore read little; long values
take many steps.
"""

from collections.abc import Callable, Generator

from redislab.wire.rdb.crc64 import crc64
from redislab.wire.rdb.faults import Fault, RdbError, truncated_data

# A generator that yields while it waits for bytes, and returns the parsed value.
type Parsing[T] = Generator[None, None, T]


class NeedData(Exception):  # noqa: N818 - not an error, but a request for more data
    """The parser needs more bytes.

    Attributes:
        at: The position up to which the data was read.
        need: The minimum length that the data must have.
    """

    def __init__(self, at: int, need: int) -> None:
        super().__init__(at, need)
        self.at = at
        self.need = need


class Feed:
    """A buffer of the bytes that a parser has not read yet.

    Args:
        checksum: Whether to compute the checksum of the bytes read.

    Attributes:
        data: The current buffer.
        at: The read position in `data`.
        ended: Whether the input has ended.
        needed: The number of new bytes that the parser needs before it can resume.
    """

    def __init__(self, *, checksum: bool = False) -> None:
        self.data = b""
        self.at = 0
        self.ended = False
        self.needed = 1
        self._base = 0  # the number of bytes before `data`
        self._waiting: list[bytes] = []
        self._waiting_bytes = 0
        self._checksum = 0 if checksum else None

    @property
    def offset(self) -> int:
        """The total number of bytes read."""
        return self._base + self.at

    def add(self, data: bytes) -> bool:
        """Add input and return whether there is enough for the parser to resume."""
        self._waiting.append(data)
        self._waiting_bytes += len(data)
        return self._waiting_bytes >= self.needed

    def wait_for_data(self, need_data: NeedData | None = None) -> Parsing[None]:
        """Wait for more bytes. Afterward `data` starts at the first unread byte and `at` is 0.

        Raises:
            RdbError: The input has ended.
        """
        end = len(self.data)
        self.needed = 1 if need_data is None else max(need_data.need - end, 1)
        while self._waiting_bytes < self.needed:
            if self.ended:
                self.at = end if need_data is None else need_data.at
                raise truncated_data()
            yield
        self._discard_read()
        self.data = b"".join([self.data, *self._waiting])
        self._waiting.clear()
        self._waiting_bytes = 0
        self.needed = 1

    def step[T](
        self, parse: Callable[[bytes, int], tuple[T, int]], truncation_fault: Fault | None = None
    ) -> Parsing[T]:
        """Run a parse function, waiting for more bytes as needed.

        Raises:
            RdbError: The data is invalid, or truncated (reported as `truncation_fault`, if given).
        """
        while True:
            need_data = None
            try:
                found, self.at = parse(self.data, self.at)
            except IndexError:
                pass
            except NeedData as signal:
                need_data = signal
            else:
                return found
            try:
                yield from self.wait_for_data(need_data)
            except RdbError as error:
                raise (
                    RdbError(truncation_fault, truncated=True)
                    if truncation_fault is not None
                    else error
                ) from None

    def checksum(self) -> int | None:
        """Return the checksum of all bytes read, or None if it is not computed."""
        self._discard_read()
        return self._checksum

    def rest(self) -> bytes:
        """Return the bytes received but not read."""
        return b"".join([self.data[self.at :], *self._waiting])

    def _discard_read(self) -> None:
        """Drop the bytes already read, adding them to the checksum."""
        if not self.at:
            return
        if self._checksum is not None:
            self._checksum = crc64(self.data[: self.at], self._checksum)
        self._base += self.at
        self.data = self.data[self.at :]
        self.at = 0
