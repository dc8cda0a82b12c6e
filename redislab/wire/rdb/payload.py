"""The payloads of DUMP, FUNCTION DUMP and RESTORE (`src/cluster.c`, `functions.c`, 7.0).

A payload is an RDB-encoded value, or function libraries, followed by a footer: the RDB version in
two bytes and the checksum of everything before it in eight, both little-endian.
"""

from collections.abc import Callable, Iterable
from struct import Struct
from typing import Any

from redislab.wire.rdb.crc64 import crc64
from redislab.wire.rdb.faults import Fault, RdbError
from redislab.wire.rdb.feed import Feed, Parsing
from redislab.wire.rdb.libraries import LIBRARY_OPCODES, read_library, write_library
from redislab.wire.rdb.objects import read_object
from redislab.wire.rdb.opcodes import NEWEST_VERSION, VALKEY_VERSIONS, VERSION, Type
from redislab.wire.rdb.strings import WriteString, read_byte, string

_VERSION_BYTES, _CHECKSUM_BYTES = 2, 8
FOOTER_BYTES = _VERSION_BYTES + _CHECKSUM_BYTES
# The top two bits of a string's length give the size of that length, and are 0 for a short one.
_SHORT_STRING_PAYLOAD_MAX = (1 << 6) + 2 + FOOTER_BYTES

_FOOTER = Struct("<HQ")
_OUR_VERSION = VERSION.to_bytes(_VERSION_BYTES, "little")
_STRING_TYPE = Type.STRING


def add_footer(body: bytes) -> bytes:
    """Append the version and checksum to a body to make a payload."""
    body += _OUR_VERSION
    return body + crc64(body).to_bytes(_CHECKSUM_BYTES, "little")


def has_valid_footer(payload: bytes) -> bool:
    """Return whether the footer has a supported version and the correct checksum."""
    if len(payload) < FOOTER_BYTES:
        return False
    version, checksum = _FOOTER.unpack_from(payload, -FOOTER_BYTES)
    is_known = version <= NEWEST_VERSION or version in VALKEY_VERSIONS
    return is_known and crc64(payload[:-_CHECKSUM_BYTES]) == checksum


def read_value(payload: bytes) -> tuple[int, Any]:
    """Return the type and value (see `objects.py`) of a payload with a valid footer.

    As in Redis, bytes after the value are ignored, and a value that is too long for the body
    extends into the footer.

    Raises:
        UnsupportedError: Only newer servers support the value.
        RdbError: The payload is corrupt or holds no value.
    """
    if (
        payload[0] == _STRING_TYPE
        and payload[1] + 2 + FOOTER_BYTES == len(payload) < _SHORT_STRING_PAYLOAD_MAX
    ):
        return _STRING_TYPE, payload[2:-FOOTER_BYTES]  # fast path for a short string
    return _parse_complete(payload, _read_typed_value)


def _read_typed_value(feed: Feed) -> Parsing[tuple[int, Any]]:
    kind = yield from feed.step(read_byte)
    return kind, (yield from read_object(feed, kind))


def write_libraries(sources: Iterable[bytes], write: WriteString = string) -> bytes:
    """Return the FUNCTION DUMP payload for libraries with these sources."""
    return add_footer(b"".join([write_library(source, write) for source in sources]))


def read_sources(payload: bytes) -> list[bytes]:
    """Return the library sources in a payload with a valid footer.

    Raises:
        RdbError: The payload is corrupt or holds something else. The reason is FUNCTION RESTORE's
            error.
    """
    return _parse_complete(payload, _read_libraries)


def _read_libraries(feed: Feed) -> Parsing[list[bytes]]:
    found = []
    while len(feed.data) - feed.at > FOOTER_BYTES:
        opcode = yield from feed.step(read_byte)
        if opcode not in LIBRARY_OPCODES:
            raise RdbError(Fault(0, "given type is not a function"))
        found.append((yield from read_library(feed, opcode)))
    return found


def _parse_complete[T](payload: bytes, parse: Callable[[Feed], Parsing[T]]) -> T:
    """Run a parser on a complete payload and return its result."""
    feed = Feed()
    feed.data = payload
    feed.ended = True
    parsing = parse(feed)
    try:
        while True:
            next(parsing)
    except StopIteration as finished:
        found: T = finished.value
        return found
