"""Function libraries in RDB (`rdbFunctionLoad`, `rdbSaveFunctions` in `src/rdb.c`, 7.0).

A library is stored as its source, which starts with `#!engine name=...`. The 7.0 release candidates
stored the engine and name separately; such a library is converted to the final form.
"""

from collections.abc import Callable

from redislab.wire.rdb.faults import Fault, RdbError
from redislab.wire.rdb.feed import Feed, Parsing
from redislab.wire.rdb.opcodes import Opcode
from redislab.wire.rdb.strings import WriteString, read_length, read_string, string

LIBRARY_OPCODES = frozenset({Opcode.FUNCTION, Opcode.FUNCTION_2})


def read_library(feed: Feed, opcode: int) -> Parsing[bytes]:
    """Read the source of a library.

    Raises:
        RdbError: The data is truncated or corrupt. The reason names the part that failed.
    """
    if opcode == Opcode.FUNCTION_2:
        return (yield from _read_library_part(feed, read_string, "library payload"))
    name = yield from _read_library_part(feed, read_string, "library name")
    engine = yield from _read_library_part(feed, read_string, "engine name")
    if (yield from _read_library_part(feed, read_length, "library description indicator")):
        yield from _read_library_part(feed, read_string, "library description")
    blob = yield from _read_library_part(feed, read_string, "library blob")
    return b"#!%b name=%b\n%b" % (engine, name, blob)


def _read_library_part[T](
    feed: Feed, parse: Callable[[bytes, int], tuple[T, int]], part_name: str
) -> Parsing[T]:
    fault = Fault(0, f"Failed loading {part_name}")
    try:
        return (yield from feed.step(parse, fault))
    except RdbError as error:
        raise RdbError(fault, at=error.at, truncated=error.truncated) from None


def write_library(source: bytes, write: WriteString = string) -> bytes:
    """Encode a library for an RDB file or a FUNCTION DUMP payload."""
    return bytes((Opcode.FUNCTION_2,)) + write(source)
