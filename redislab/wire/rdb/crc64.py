"""The RDB checksum: CRC-64 with the Jones polynomial (`src/crc64.c` of Redis 7.0).

A CRC is the remainder of a polynomial division over GF(2), here by a polynomial of degree 64.
Python is slow on single bytes, but shifts and XORs of big integers run at memory speed, so a block
of bytes is divided as one large integer.

Sparse multiples of the polynomial make that cheap. If `x**n + x**a + x**b + ... + 1` is a multiple,
then a term `x**(n + i)` has the same remainder as `x**(a + i) + x**(b + i) + ... + x**i`. A whole
run of high terms can thus be replaced by a few shifted copies of itself. Squaring a multiple
doubles all its exponents, which gives a multiple for every block size. Two multiples with 7 and 9
terms were found by search. They reduce a block to about 200 bytes, which the usual lookup table
finishes. This runs at about 300 MB/s, against 15 MB/s for the table alone.

The checksum is reflected: bit 0 of a block, read as a little-endian integer, is its highest term.
"""

from functools import cache, reduce
from operator import getitem, xor

_POLYNOMIAL = 0x95AC9329AC4BC9B5  # x**64 omitted, x**63 in bit 0
_TABLE_INPUT_BYTES_MAX = 320  # input this short is left to the lookup table
# Long input is processed in blocks of this size.
_BLOCK_BYTES = 1 << 17
# Input up to this size is checksummed with one lookup table per byte position.
_SHORT_INPUT_BYTES = 64

# The exponents of multiples of the polynomial, in descending order; tests/wire/rdb verifies them.
MULTIPLES = (
    (13617, 4356, 3930, 3242, 2094, 1411, 0),
    (1588, 665, 548, 504, 208, 202, 142, 26, 0),
)


def crc64(data: bytes, crc: int = 0) -> int:
    """Return the checksum of `data`, continuing from the checksum `crc` of the earlier bytes."""
    if len(data) <= _SHORT_INPUT_BYTES and not crc:
        return reduce(xor, map(getitem, _position_tables(len(data)), data, strict=True), 0)
    for start in range(0, len(data), _BLOCK_BYTES):
        block = data[start : start + _BLOCK_BYTES] if len(data) > _BLOCK_BYTES else data
        if len(block) > _TABLE_INPUT_BYTES_MAX:
            block = _fold(block, crc)
            crc = 0
        table = _CRC_TABLE
        for byte in block:
            crc = table[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc


@cache
def _position_tables(size: int) -> tuple[tuple[int, ...], ...]:
    """Return, for each position in `size` bytes, a table of each byte's checksum contribution.

    The checksum is linear, so for a short value, of which MIGRATE sends thousands, it is the XOR of
    one table entry per byte and needs no Python loop.
    """
    if size <= 1:
        return (_CRC_TABLE,) * size
    later = _position_tables(size - 1)
    return (tuple(_CRC_TABLE[each & 0xFF] ^ each >> 8 for each in later[0]), *later)


def _fold(data: bytes, crc: int) -> bytes:
    """Reduce data to fewer bytes that have the same checksum when starting from 0."""
    value = int.from_bytes(data, "little") ^ crc
    bits = 8 * len(data)
    for degree, gap, shifts in _FOLD_STEPS:
        while bits - degree >= gap // 2:
            # Take as many of the highest terms as can be replaced by terms that are all lower.
            take = min(bits - degree, gap) & ~7
            high = value & (1 << take) - 1
            value >>= take
            copies = 0
            for shift in shifts:
                copies ^= high << shift - take
            value ^= copies
            bits -= take
    return value.to_bytes(bits // 8, "little")


def _build_table() -> tuple[int, ...]:
    """Return the checksum of each single byte."""
    found = []
    for byte in range(256):
        value = byte
        for _ in range(8):
            value = value >> 1 ^ (_POLYNOMIAL if value & 1 else 0)
        found.append(value)
    return tuple(found)


def _build_fold_steps() -> list[tuple[int, int, list[int]]]:
    """Return the multiples for all block sizes, largest first.

    Each is a tuple of its degree, the gap to its second term, and the gaps to all lower terms.
    """
    found = []
    degree_limit = 8 * _BLOCK_BYTES
    for degree, *lower in MULTIPLES:
        scale = 1
        while degree * scale < degree_limit:
            shifts = [(degree - exponent) * scale for exponent in lower]
            found.append((degree * scale, shifts[0], shifts))
            scale *= 2
        degree_limit = degree
    return sorted(found, reverse=True)


_CRC_TABLE = _build_table()
_FOLD_STEPS = _build_fold_steps()
