"""The fast path of RDB loading, which reads many completely buffered keys in one loop.

Most of a file is keys, and most keys are small enough to be entirely in the input buffer.
`read_keys` reads those in a loop that never waits for more input, and makes no function calls for
plain strings, the most common case. It stops at anything else, including corrupt data, and leaves
that to the parser in `reader.py`.
"""

from collections.abc import Callable, Mapping
from struct import Struct
from struct import error as StructError  # noqa: N812 - it is a class
from typing import Any, Protocol

from redislab.wire.rdb.faults import RdbError
from redislab.wire.rdb.feed import NeedData
from redislab.wire.rdb.opcodes import LENGTH_14_BITS, LENGTH_32_BITS, Opcode, Type
from redislab.wire.rdb.strings import read_string

# Comparing with a member of an Enum takes four times as long as with an integer.
_EXPIRES_MS = int(Opcode.EXPIRES_MS)
assert not Type.STRING

# A key's expiry time, followed by its type and the length of its name.
_EXPIRY = Struct("<qBB")

# Parses a string or a nonempty collection. The result is invalid if it ends beyond the data.
Parse = Callable[[bytes, int], tuple[Any, int]]


class BulkSink(Protocol):
    """A receiver of many keys at a time, which supplies its own value parsers."""

    @property
    def parsers(self) -> Mapping[int, Parse]:
        """The parser for each type, which returns the value in the form to be stored."""

    def add_keys(self, values: dict[bytes, Any], expires: dict[bytes, int]) -> bool:
        """Add keys in order.

        Args:
            values: The values by key.
            expires: The expiry times of the keys that have one, in milliseconds since the epoch.

        Returns:
            False if no key was added because they must be delivered one by one.
        """


def read_keys(
    data: bytes, at: int, parsers: Mapping[int, Parse]
) -> tuple[dict[bytes, Any], dict[bytes, int], int]:
    """Read consecutive keys for as long as the fast path applies.

    Args:
        data: Part of a file, which may end anywhere.
        at: The start position.
        parsers: The parser for each type. It must raise `NeedData` for an empty collection.

    Returns:
        The values by key, the expiry times in milliseconds since the epoch, and the end position of
            the last key. Reading stops at a duplicate key.
    """
    values: dict[bytes, Any] = {}
    expires: dict[bytes, int] = {}
    size = len(data)
    unpack, parser_of = _EXPIRY.unpack_from, parsers.get
    expires_ms = None
    end = at
    try:
        while True:
            kind = data[end]
            if kind == _EXPIRES_MS:
                expires_ms, kind, length = unpack(data, end + 1)
                begin = end + 11
            else:
                length = data[end + 1]
                begin = end + 2
            if length < LENGTH_14_BITS:  # by far the most common key encoding
                end = begin + length
                key = data[begin:end]
            else:
                key, end = read_string(data, begin - 1)
            if kind:
                parse = parser_of(kind)
                if parse is None:
                    break
                value, end = parse(data, end)
            else:
                length = data[end]
                if length < LENGTH_14_BITS:
                    begin = end + 1
                    end = begin + length
                    value = data[begin:end]
                elif length < LENGTH_32_BITS:
                    begin = end + 2
                    end = begin + ((length & 0x3F) << 8 | data[end + 1])
                    value = data[begin:end]
                else:
                    value, end = read_string(data, end)
            if end > size or key in values:
                break
            if expires_ms is not None:
                expires[key] = expires_ms
                expires_ms = None
            values[key] = value
            at = end
    except IndexError, StructError, NeedData, RdbError:
        pass
    return values, expires, at
