"""Bitmap commands on strings: SETBIT, BITCOUNT, BITOP and others (`src/bitops.c`, Redis 7.0).

Bit 0 is the most significant bit of the first byte. Whole strings are counted, combined and
searched as big integers and with `bytes` methods, never one byte at a time. BITFIELD is in
`bitfields.py`.
"""

from collections.abc import Callable
from functools import reduce
from operator import and_, or_, xor

from redislab.engine.arguments import parse_int
from redislab.engine.errors import CommandError, syntax_error
from redislab.engine.strings import String, writable_string
from redislab.engine.table import Caller, Reply, command
from redislab.wire.resp import ONE, ZERO, integer

BAD_OFFSET = "ERR bit offset is not an integer or out of range"
_BAD_BIT = "ERR bit is not an integer or out of range"
_BITOP_NOT_ARITY_ERROR = "ERR BITOP NOT must be called with a single source key."
_COMPARE_BLOCK_BYTES = 4096  # compared at once
_OPERATIONS: dict[bytes, Callable[[int, int], int]] = {b"and": and_, b"or": or_, b"xor": xor}


@command("setbit")
def setbit(c: Caller, args: list[bytes]) -> Reply:
    """SETBIT key offset bit: the previous bit."""
    offset = parse_offset(c, args[2])
    bit = parse_int(args[3], _BAD_BIT)
    if bit not in {0, 1}:
        raise CommandError(_BAD_BIT)
    string, grown = grow_for_bit(c, args[1], offset)
    index, mask = offset >> 3, 128 >> (offset & 7)
    before = 1 if string[index] & mask else 0
    if before != bit:
        string[index] ^= mask
    if grown or before != bit:
        c.db.changed(args[1], b"setbit")
    return ONE if before else ZERO


@command("getbit")
def getbit(c: Caller, args: list[bytes]) -> Reply:
    """GETBIT key offset."""
    offset = parse_offset(c, args[2])
    value = c.db.string_read(args[1])
    index = offset >> 3
    if value is None or index >= len(value):
        return ZERO
    return ONE if value[index] & 128 >> (offset & 7) else ZERO


@command("bitcount")
def bitcount(c: Caller, args: list[bytes]) -> Reply:
    """BITCOUNT key [start end [BYTE|BIT]]."""
    value = c.db.string_read(args[1])
    if value is None:
        return ZERO
    if len(args) == 2:
        return integer(_popcount(value))
    if len(args) not in {4, 5}:
        raise syntax_error()
    start, end = parse_int(args[2]), parse_int(args[3])
    if start < 0 and end < 0 and start > end:
        return ZERO
    in_bits = len(args) == 5 and _is_bit_unit(args[4])
    first, last = _bit_range(value, start, end, in_bits=in_bits)
    if first > last:
        return ZERO
    return integer(_popcount(_clipped(value, first, last, fill=0)))


@command("bitpos")
def bitpos(c: Caller, args: list[bytes]) -> Reply:
    """BITPOS key bit [start [end [BYTE|BIT]]]: the position of the first such bit, or -1."""
    bit = parse_int(args[2])
    if bit not in {0, 1}:
        raise CommandError("ERR The bit argument must be 1 or 0.")
    value = c.db.string_read(args[1])
    if value is None:
        return integer(-1 if bit else 0)
    if len(args) > 6:
        raise syntax_error()
    start = parse_int(args[3]) if len(args) > 3 else 0
    in_bits = len(args) == 6 and _is_bit_unit(args[5])
    end = parse_int(args[4]) if len(args) > 4 else len(value) - 1
    first, last = _bit_range(value, start, end, in_bits=in_bits)
    if first > last:
        return integer(-1)
    base = first & ~7
    found = _first_bit(_clipped(value, first, last, fill=0 if bit else 0xFF), bit)
    if found >= 0:
        return integer(base + found)
    # Without an end argument, the string is treated as padded with infinite zeros.
    return integer(last + 1 if bit == 0 and len(args) < 5 else -1)


@command("bitop")
def bitop(c: Caller, args: list[bytes]) -> Reply:
    """BITOP AND|OR|XOR|NOT destkey key [key ...]: shorter strings are padded with zeros."""
    name = args[1].lower()
    if name not in _OPERATIONS and name != b"not":
        raise syntax_error()
    if name == b"not" and len(args) != 4:
        raise CommandError(_BITOP_NOT_ARITY_ERROR)
    db, target = c.db, args[2]
    strings = [db.string_read(key) or b"" for key in args[3:]]
    length = max(len(string) for string in strings)
    if length:
        # Little-endian, so that Redis's zero padding becomes the leading zeros of a number.
        numbers = [int.from_bytes(string, "little") for string in strings]
        if name == b"not":
            result = numbers[0] ^ ((1 << 8 * length) - 1)
        else:
            result = reduce(_OPERATIONS[name], numbers)
        db.put(target, bytearray(result.to_bytes(length, "little")))
        db.changed(target, b"set")
    elif db.remove(target):
        db.changed(target, b"del")
    return integer(length)


# -- shared with BITFIELD -----------------------------------------------------------------------


def parse_offset(c: Caller, text: bytes, width: int = 0) -> int:
    """A bit offset; with a width, `#3` means three times that width.

    Raises:
        CommandError: for anything but a number within `proto-max-bulk-len`.
    """
    if width and text[:1] == b"#":
        offset = parse_int(text[1:], BAD_OFFSET) * width
    else:
        offset = parse_int(text, BAD_OFFSET)
    engine = c.engine
    if offset < 0 or (offset >> 3 >= engine.proto_max_bulk_len and not engine.must_obey):
        raise CommandError(BAD_OFFSET)
    return offset


def grow_for_bit(c: Caller, key: bytes, last_bit: int) -> tuple[bytearray, bool]:
    """Return the key's string, extended to hold `last_bit`, and whether it had to grow."""
    value = c.db.string(key)
    string = writable_string(c, key, value)
    missing = (last_bit >> 3) + 1 - len(string)
    if missing > 0:
        string.extend(bytes(missing))
    return string, value is None or missing > 0


# -- helpers ------------------------------------------------------------------------------------


def _is_bit_unit(unit: bytes) -> bool:
    """Parse the BYTE|BIT argument; return True for BIT."""
    name = unit.lower()
    if name not in {b"bit", b"byte"}:
        raise syntax_error()
    return name == b"bit"


def _bit_range(value: String, start: int, end: int, *, in_bits: bool) -> tuple[int, int]:
    """First and last bit of a range of bits or bytes; the first is greater if it is empty."""
    total = len(value) * 8 if in_bits else len(value)
    start = max(start + total if start < 0 else start, 0)
    end = min(max(end + total if end < 0 else end, 0), total - 1)
    if in_bits or start > end:
        return start, end
    return start * 8, end * 8 + 7


def _clipped(value: String, first: int, last: int, *, fill: int) -> String:
    """Return the bytes that hold a bit range, with the bits outside it taken from `fill`."""
    piece = value[first >> 3 : (last >> 3) + 1]
    if first & 7 == 0 and last & 7 == 7:
        return piece
    piece = bytearray(piece)
    for index, mask in ((0, 0xFF >> (first & 7)), (-1, 0xFF << (7 - (last & 7)) & 0xFF)):
        piece[index] = (piece[index] & mask) | (fill & ~mask)
    return piece


def _popcount(value: String) -> int:
    return int.from_bytes(value, "little").bit_count()


def _first_other(value: String, byte: bytes) -> int:
    """Return the index of the first byte that differs from `byte`, or the string's length."""
    block = byte * _COMPARE_BLOCK_BYTES
    for start in range(0, len(value), _COMPARE_BLOCK_BYTES):
        piece = value[start : start + _COMPARE_BLOCK_BYTES]
        if piece != block:
            found = len(piece) - len(piece.lstrip(byte))
            if found < len(piece):
                return start + found
    return len(value)


def _first_bit(value: String, bit: int) -> int:
    """Return the position of the first bit with this value, or -1."""
    skipped = _first_other(value, b"\0" if bit else b"\xff")
    if skipped == len(value):
        return -1
    byte = value[skipped] if bit else value[skipped] ^ 0xFF
    return skipped * 8 + 8 - byte.bit_length()
