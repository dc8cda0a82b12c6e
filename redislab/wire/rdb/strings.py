"""Read and write RDB lengths and strings (`rdbLoadLen`, `rdbSaveRawString` in `src/rdb.c`).

A length takes 1, 2, 5 or 9 bytes. A string is a length followed by that many bytes. Alternatively,
its first byte marks it as an 8, 16 or 32-bit integer that stands for its decimal digits, or as an
LZF-compressed string. The readers return a value and its end position, as described in `feed.py`.
Follows Redis 7.0.
"""

from collections.abc import Callable, Iterator
from functools import lru_cache
from itertools import pairwise
from struct import Struct

from redislab.wire.rdb.faults import INVALID_LZF, RdbError, unknown_length, unknown_string
from redislab.wire.rdb.feed import NeedData
from redislab.wire.rdb.lzf import decompress
from redislab.wire.rdb.opcodes import (
    ENCVAL_MASK,
    LENGTH_14_BITS,
    LENGTH_32_BITS,
    LENGTH_64_BITS,
    STRING_INT8,
    STRING_INT16,
    STRING_INT32,
    STRING_LZF,
)

_LENGTH_32 = Struct(">BI")
_LENGTH_64 = Struct(">BQ")
_INTEGER_8 = Struct("<Bb")
_INTEGER_16 = Struct("<Bh")
_INTEGER_32 = Struct("<Bi")

# The length of the longest text that can be a 32-bit integer.
_INTEGER_TEXT_BYTES = 11
_UNCOMPRESSED_MAX = 20  # Redis does not try to compress strings up to this length
_ASCII_ZERO = ord("0")


# -- reading ------------------------------------------------------------------------------------


def read_fixed(data: bytes, at: int, count: int) -> tuple[bytes, int]:
    """Read `count` raw bytes."""
    end = at + count
    found = data[at:end]
    if len(found) < count:
        raise NeedData(at, end)
    return found, end


def read_byte(data: bytes, at: int) -> tuple[int, int]:
    """Read one byte as an integer."""
    return data[at], at + 1


def read_length(data: bytes, at: int) -> tuple[int, int]:
    """Read a length. For a special string encoding, return the first byte's low six bits."""
    first = data[at]
    at += 1
    if first < LENGTH_14_BITS:
        return first, at
    if first < LENGTH_32_BITS:
        return (first & 0x3F) << 8 | data[at], at + 1
    if first >= ENCVAL_MASK:
        return first & 0x3F, at
    if first > LENGTH_64_BITS:
        raise unknown_length(at)
    number, end = read_fixed(data, at, 4 if first == LENGTH_32_BITS else 8)
    return int.from_bytes(number, "big"), end


def read_string(data: bytes, at: int) -> tuple[bytes, int]:
    """Read a string in any encoding."""
    first = data[at]
    if first < LENGTH_14_BITS:
        at += 1
        end = at + first
    elif first < LENGTH_32_BITS:
        end = ((first & 0x3F) << 8 | data[at + 1]) + at + 2
        at += 2
    elif first < ENCVAL_MASK:
        length, at = read_length(data, at)
        end = at + length
    else:
        return _read_encoded(data, at, first)
    if end > len(data):
        raise NeedData(at, end)
    return data[at:end], end


def read_strings(
    data: bytes, at: int, count: int, found: list[bytes]
) -> tuple[NeedData | None, int]:
    """Append up to `count` strings to `found`.

    Returns:
        A `NeedData` if the data ran out, otherwise None; and the end position of the last string.
    """
    size = len(data)
    add = found.append
    try:
        for _ in range(count):
            first = data[at]
            if first < LENGTH_14_BITS:
                begin = at + 1
                end = begin + first
            elif first < LENGTH_32_BITS:
                begin = at + 2
                end = begin + ((first & 0x3F) << 8 | data[at + 1])
            else:
                string, at = read_string(data, at)
                add(string)
                continue
            if end > size:
                return NeedData(begin, end), at
            add(data[begin:end])
            at = end
    except IndexError:
        return NeedData(size, size + 1), at
    except NeedData as need_data:
        return need_data, at
    return None, at


def _read_encoded(data: bytes, at: int, first: int) -> tuple[bytes, int]:
    """Read an integer-encoded or LZF-compressed string, whose first byte is `first`."""
    at += 1
    if first == STRING_LZF:
        compressed = data[at]
        if compressed < LENGTH_14_BITS:
            at += 1
        else:
            compressed, at = read_length(data, at)
        length = data[at]
        if length < LENGTH_14_BITS:
            at += 1
        elif length < LENGTH_32_BITS:
            length = (length & 0x3F) << 8 | data[at + 1]
            at += 2
        else:
            length, at = read_length(data, at)
        end = at + compressed
        if end > len(data):
            raise NeedData(at, end)
        string = decompress(data[at:end], length)
        if string is None:
            raise RdbError(INVALID_LZF, at=end)
        return string, end
    if first > STRING_LZF:
        raise unknown_string(first & 0x3F, at)
    digits, at = read_fixed(data, at, 1 << (first & 3))
    return b"%d" % int.from_bytes(digits, "little", signed=True), at


# -- writing ------------------------------------------------------------------------------------

WriteString = Callable[[bytes], bytes]
Compress = Callable[[bytes], bytes | None]  # returns None if it saves fewer than four bytes


def length(number: int) -> bytes:
    """Encode a length, or any number below 2**64."""
    if number < 1 << 6:
        return _SHORT_LENGTHS[number]
    if number < 1 << 14:
        return bytes((LENGTH_14_BITS | number >> 8, number & 0xFF))
    if number < 1 << 32:
        return _LENGTH_32.pack(LENGTH_32_BITS, number)
    return _LENGTH_64.pack(LENGTH_64_BITS, number)


def string(text: bytes) -> bytes:
    """Encode a string: as an integer if it is one of at most 32 bits, otherwise raw."""
    size = len(text)
    if size <= _INTEGER_TEXT_BYTES and is_canonical_integer(text):
        number = int(text)
        if -(1 << 31) <= number < 1 << 31:
            return _integer(number)
    if size < 1 << 6:
        return _SHORT_LENGTHS[size] + text
    return length(size) + text


@lru_cache(maxsize=4)
def make_string_writer(compress: Compress | None) -> WriteString:
    """Return a string encoder that compresses longer strings if that makes them shorter.

    Args:
        compress: A function like `lzf.compress`, or None for no compression.
    """
    if compress is None:
        return string

    def encode_string(text: bytes) -> bytes:
        size = len(text)
        if size > _UNCOMPRESSED_MAX:
            packed = compress(text)
            if packed is not None:
                return b"%c%b%b%b" % (STRING_LZF, length(len(packed)), length(size), packed)
        return string(text)

    return encode_string


def long_string(text: bytes, compress: Compress | None) -> Iterator[bytes]:
    """Yield the encoding of a string of at least `LONG_STRING_BYTES`, one block at a time.

    A block takes about a millisecond, so the caller can do other work between blocks. Each block is
    compressed separately, and the concatenation decompresses as one string. If any block does not
    shrink, the whole string is written uncompressed. The header needs the total compressed size, so
    until all blocks are compressed, this yields `b""` after each one just to return control.
    """
    size = len(text)
    starts = range(0, size - LONG_STRING_BYTES + 1, LONG_STRING_BYTES)
    blocks = [*pairwise(starts), (starts[-1], size)]
    packed: list[bytes] = []
    if compress is not None:
        for begin, end in blocks:
            part = compress(text[begin:end])
            if part is None:
                packed.clear()
                break
            packed.append(part)
            yield b""
    if packed:
        yield b"%c%b%b" % (STRING_LZF, length(sum(map(len, packed))), length(size))
        yield from packed
    else:
        yield length(size)
        for begin, end in blocks:
            yield text[begin:end]


# Strings of at least this size are encoded in pieces; see `long_string`.
LONG_STRING_BYTES = 1 << 18


def is_canonical_integer(text: bytes) -> bool:
    """Return whether a text is an integer in canonical form, unlike `01` or `-0`."""
    if text.isdigit():
        return text[0] != _ASCII_ZERO or len(text) == 1
    return text[:1] == b"-" and text[1:].isdigit() and text[1] != _ASCII_ZERO


def _integer(number: int) -> bytes:
    """Encode a 32-bit integer as an integer-encoded string."""
    if -(1 << 7) <= number < 1 << 7:
        return _INTEGER_8.pack(STRING_INT8, number)
    if -(1 << 15) <= number < 1 << 15:
        return _INTEGER_16.pack(STRING_INT16, number)
    return _INTEGER_32.pack(STRING_INT32, number)


_SHORT_LENGTHS = tuple(bytes((number,)) for number in range(1 << 6))
