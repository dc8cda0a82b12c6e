"""Write RDB values and files (`rdbSaveRio`, `rdbSaveObject` in `src/rdb.c` of Redis 7.0).

A small value is written in its compact encoding (`packing.py`) and a large one element by element;
a stream has only one form (`streams.py`). The functions here encode the elements and the file's
framing, and `engine/rdbsave.py` combines them. Elements are yielded in pieces, so that a large
value can be written incrementally. `in_chunks` joins the pieces and ends the file with its
checksum. An empty piece means that work was done without producing output yet.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import islice
from struct import Struct

from redislab.wire.rdb.crc64 import crc64
from redislab.wire.rdb.opcodes import CHECKSUM_BYTES, MAGIC, VERSION, Opcode
from redislab.wire.rdb.strings import WriteString, length, string

CHUNK_BYTES = 1 << 13  # a few hundred small keys, or a millisecond or two of work
_ELEMENTS_PER_PIECE = 128

_SCORE_STRUCT = Struct("<d")
_EXPIRY_STRUCT = Struct("<Bq")
_END_OPCODE = bytes((Opcode.END,))

# -- values ---------------------------------------------------------------------------------------


def write_elements(elements: Collection[bytes], write: WriteString = string) -> Iterator[bytes]:
    """Encode a set as Type.SET or a list as Type.LIST, using the string encoder `write`."""
    yield length(len(elements))
    rest = iter(elements)
    while piece := b"".join([write(element) for element in islice(rest, _ELEMENTS_PER_PIECE)]):
        yield piece


def write_pairs(
    pairs: Collection[tuple[bytes, bytes]], write: WriteString = string
) -> Iterator[bytes]:
    """Encode the fields and values of a hash as Type.HASH."""
    yield length(len(pairs))
    rest = iter(pairs)
    while piece := b"".join(
        [write(text) for pair in islice(rest, _ELEMENTS_PER_PIECE) for text in pair]
    ):
        yield piece


def write_scores(
    order: Sequence[tuple[float, bytes]], write: WriteString = string
) -> Iterator[bytes]:
    """Encode the members and scores of a sorted set as Type.ZSET_2.

    The highest score comes first, because Redis loads that order faster.

    Args:
        order: The (score, member) pairs in ascending order.
        write: The string encoder.
    """
    yield length(len(order))
    rest = reversed(order)
    pack = _SCORE_STRUCT.pack
    while part := list(islice(rest, _ELEMENTS_PER_PIECE)):
        yield b"".join([write(member) + pack(score) for score, member in part])


def key_head(
    kind: int,
    key: bytes,
    expires_ms: int | None,
    idle_s: int | None,
    frequency: int | None,
    write: WriteString = string,
) -> bytes:
    """Encode what precedes a value: the key's attributes, the type and the key."""
    head = b""
    if expires_ms is not None:
        head = _EXPIRY_STRUCT.pack(Opcode.EXPIRES_MS, expires_ms)
    if idle_s is not None:
        head += bytes((Opcode.IDLE,)) + length(idle_s)
    if frequency is not None:
        head += bytes((Opcode.FREQUENCY, frequency))
    return b"%b%c%b" % (head, kind, write(key))


# -- files ----------------------------------------------------------------------------------------


def header() -> bytes:
    """Return the file header."""
    return b"%b%04d" % (MAGIC, VERSION)


def aux(name: bytes, value: bytes, write: WriteString = string) -> bytes:
    """Encode an AUX metadata field."""
    return bytes((Opcode.AUX,)) + write(name) + write(value)


def database_head(number: int, keys: int, expiring: int) -> bytes:
    """Encode what precedes a database's keys: its number and its key counts."""
    return b"%c%b%c%b%b" % (
        Opcode.SELECT_DB,
        length(number),
        Opcode.RESIZE_DB,
        length(keys),
        length(expiring),
    )


def in_chunks(pieces: Iterable[bytes], *, checksum: bool = True) -> Iterator[bytes]:
    """Yield a file in chunks of about `CHUNK_BYTES`, including the end opcode and checksum.

    An empty piece ends the chunk, which may be empty too, so that each chunk takes only a
    millisecond or two.

    Args:
        pieces: Everything before the end opcode, starting with the header.
        checksum: Whether to write the checksum instead of zeros (`rdbchecksum`).
    """
    crc = size = 0
    parts: list[bytes] = []
    for piece in pieces:
        parts.append(piece)
        size += len(piece)
        if size >= CHUNK_BYTES or not piece:
            chunk = b"".join(parts)
            parts.clear()
            size = 0
            if checksum:
                crc = crc64(chunk, crc)
            yield chunk
    parts.append(_END_OPCODE)
    chunk = b"".join(parts)
    computed = crc64(chunk, crc) if checksum else 0
    yield chunk + computed.to_bytes(CHECKSUM_BYTES, "little")
