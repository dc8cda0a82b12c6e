"""Redis's HyperLogLog data structure, byte for byte (`src/hyperloglog.c` of Redis 7.0).

A HyperLogLog is a string with a 16-byte header:

| offset | size | |
| --- | --- | --- |
| 0 | 4 | `HYLL` |
| 4 | 1 | encoding: 0 dense, 1 sparse |
| 5 | 3 | zero |
| 8 | 8 | the cached cardinality, little-endian; the top bit marks it as stale |

The header is followed by 16384 registers. Each holds the longest run of trailing zero bits, plus
one, among the hashes that map to it. In the dense encoding they are 6 bits each, the first in the
low bits of the first byte. In the sparse encoding they are runs: `00xxxxxx` is x+1 zeros, `01xxxxxx
yyyyyyyy` is xy+1 zeros, and `1vvvvvxx` is x+1 registers that hold v+1.

The estimator is from Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog sketches",
arXiv:1702.01284. The commands are in `hyperloglog.py`.
"""

from bisect import bisect_right
from collections.abc import Iterable, Iterator
from functools import partial
from math import inf, sqrt
from typing import NamedTuple

REGISTERS = 16384
HEADER_BYTES = 16
DENSE, SPARSE = 0, 1
DENSE_SIZE = HEADER_BYTES + REGISTERS * 6 // 8

_INDEX_BITS = 14
# The hash bits that remain after the register index and determine the register's value.
_RANK_BITS = 64 - _INDEX_BITS
_SEED = 0xADC83B19
_UINT64_MASK = 2**64 - 1
_MURMUR_MULTIPLIER = 0xC6A4A7935BD1E995
_ALPHA_INFINITE = 0.721347520444481703680  # 0.5 / ln 2
_RUN_VALUE_MAX = 32
_RUN_LENGTH_MAX = 4
_ONE_BYTE_ZERO_RUN_MAX = 64
_REGISTER_HIGH_BITS_MASK = int.from_bytes(b"\x80" * REGISTERS, "little")
_STALE_CACHE_BIT = 0x80  # in the last byte of the cached cardinality


class CorruptedError(Exception):
    """A sparse HyperLogLog whose runs do not add up."""


# -- making, checking, counting -----------------------------------------------------------------


def empty() -> bytearray:
    """Return an empty HyperLogLog: sparse, with one run of zeros."""
    return bytearray(b"HYLL" + bytes((SPARSE,)) + bytes(11) + _zero_run(REGISTERS))


def is_valid(string: bytes | bytearray) -> bool:
    """Whether a string looks like a HyperLogLog: header and, if dense, length."""
    if len(string) < HEADER_BYTES or string[:4] != b"HYLL" or string[4] > SPARSE:
        return False
    return string[4] == SPARSE or len(string) == DENSE_SIZE


def cached_count(string: bytes | bytearray) -> int | None:
    """The cached cardinality, None if it is out of date."""
    if string[15] & _STALE_CACHE_BIT:
        return None
    return int.from_bytes(string[8:16], "little")


def cache_count(string: bytearray, count: int) -> None:
    """Store a cardinality in the header's cache."""
    string[8:16] = count.to_bytes(8, "little")


def invalidate_count(string: bytearray) -> None:
    """Mark the cached cardinality as out of date."""
    string[15] |= _STALE_CACHE_BIT


def registers(string: bytes | bytearray) -> bytes:
    """All registers, a byte each.

    Raises:
        CorruptedError: the runs of a sparse one are not 16384 registers.
    """
    if string[4] == DENSE:
        return _unpack(bytes(string[HEADER_BYTES:]))
    found = bytearray()
    for run in runs(string):
        if run.first + run.length > REGISTERS:
            raise CorruptedError
        found += bytes((run.value,)) * run.length
    if len(found) != REGISTERS:
        raise CorruptedError
    return bytes(found)


def estimate(values: bytes) -> int:
    """Estimate the cardinality from the register values, given as one byte each."""
    counts = [values.count(value) for value in range(_RANK_BITS + 2)]
    z = REGISTERS * _tau((REGISTERS - counts[_RANK_BITS + 1]) / REGISTERS)
    for count in reversed(counts[1 : _RANK_BITS + 1]):
        z = (z + count) * 0.5
    z += REGISTERS * _sigma(counts[0] / REGISTERS)
    exact = _ALPHA_INFINITE * REGISTERS * REGISTERS / z
    return int(exact) + (exact - int(exact) >= 0.5)


def register_for(element: bytes) -> tuple[int, int]:
    """Return the index of an element's register, and the element's value for it."""
    value = hash64(element)
    rest = (value >> _INDEX_BITS) | (1 << _RANK_BITS)
    return value & (REGISTERS - 1), (rest & -rest).bit_length()


def hash64(data: bytes) -> int:
    """MurmurHash64A with the seed that Redis uses."""
    h = _SEED ^ (len(data) * _MURMUR_MULTIPLIER & _UINT64_MASK)
    whole = len(data) & ~7
    for at in range(0, whole, 8):
        k = int.from_bytes(data[at : at + 8], "little") * _MURMUR_MULTIPLIER & _UINT64_MASK
        k = (k ^ k >> 47) * _MURMUR_MULTIPLIER & _UINT64_MASK
        h = (h ^ k) * _MURMUR_MULTIPLIER & _UINT64_MASK
    if len(data) > whole:
        h = (h ^ int.from_bytes(data[whole:], "little")) * _MURMUR_MULTIPLIER & _UINT64_MASK
    h = (h ^ h >> 47) * _MURMUR_MULTIPLIER & _UINT64_MASK
    return h ^ h >> 47


# -- changing -----------------------------------------------------------------------------------


def raise_register(string: bytearray, index: int, value: int, sparse_max_bytes: int) -> bool:
    """Raise a register to a value if it is lower; return whether it changed.

    A sparse HyperLogLog becomes dense, in place, when the value does not fit into a run or the
    string would outgrow `sparse_max_bytes` (`hll-sparse-max-bytes`).

    Raises:
        CorruptedError: No run covers this register.
    """
    if string[4] == DENSE:
        return _raise_dense(string, index, value)
    if value > _RUN_VALUE_MAX:
        make_dense(string)
        return _raise_dense(string, index, value)
    run, before_at = _locate(string, index)
    if run.value >= value:
        return False
    pieces = _split(run, index, value)
    growth = len(pieces) - run.size
    if growth > 0 and len(string) + growth > sparse_max_bytes:
        make_dense(string)
        return _raise_dense(string, index, value)
    string[run.at : run.at + run.size] = pieces
    _merge(string, before_at)
    invalidate_count(string)
    return True


def raise_registers(
    string: bytearray, updates: Iterable[tuple[int, int]], sparse_max_bytes: int
) -> int:
    """Apply `raise_register` to many (index, value) pairs; return how many registers changed.

    The result is byte-identical, but the runs of a sparse HyperLogLog are decoded only once and
    found by bisection.

    Raises:
        CorruptedError: No run covers one of these registers.
    """
    rest = iter(updates)
    raised = 0
    if string[4] == SPARSE:
        try:
            decoded = _Runs(string)
        except CorruptedError:
            return sum([raise_register(string, *each, sparse_max_bytes) for each in rest])
        for index, value in rest:
            changed = decoded.raise_register(index, value, sparse_max_bytes)
            if changed is None:
                string[HEADER_BYTES:] = b"".join(decoded.codes)
                make_dense(string)
                raised += _raise_dense(string, index, value)
                break
            raised += changed
        else:
            string[HEADER_BYTES:] = b"".join(decoded.codes)
    for index, value in rest:
        raised += _raise_dense(string, index, value)
    if raised:
        invalidate_count(string)
    return raised


def set_registers(string: bytearray, values: bytes) -> None:
    """Give all registers of a dense HyperLogLog their values."""
    string[HEADER_BYTES:] = _pack(values)


def max_registers(left: bytes, right: bytes) -> bytes:
    """Return the elementwise maximum of two register arrays."""
    # All bytes are below 128, so that a difference with the top bit set in front borrows from no
    # neighbor, and keeps that bit where the left byte is not the smaller one.
    one, other = int.from_bytes(left, "little"), int.from_bytes(right, "little")
    not_smaller = ((one | _REGISTER_HIGH_BITS_MASK) - other) & _REGISTER_HIGH_BITS_MASK
    chosen = other ^ ((one ^ other) & (not_smaller >> 7) * 0xFF)
    return chosen.to_bytes(len(left), "little")


def make_dense(string: bytearray) -> None:
    """Turn a sparse HyperLogLog into a dense one, in place.

    Raises:
        CorruptedError: its runs are not 16384 registers; it stays as it was.
    """
    if string[4] == SPARSE:
        packed = _pack(registers(string))
        string[4] = DENSE
        string[HEADER_BYTES:] = packed


class Run(NamedTuple):
    """A run of equal registers in a sparse HyperLogLog.

    Attributes:
        at, size: The run's byte offset and size in the string.
        first, length: The first register that it covers, and the number of registers.
        value: The value of those registers.
    """

    at: int
    size: int
    first: int
    length: int
    value: int


def runs(string: bytes | bytearray) -> Iterator[Run]:
    """The runs of a sparse HyperLogLog in order, whether they add up or not."""
    at, first = HEADER_BYTES, 0
    end = len(string)
    while at < end:
        byte = string[at]
        size, value = 1, 0
        if byte & 0x80:
            length, value = (byte & 3) + 1, (byte >> 2 & 0x1F) + 1
        elif byte & 0x40:
            low = string[at + 1] if at + 1 < end else 0
            length, size = ((byte & 0x3F) << 8 | low) + 1, 2
        else:
            length = byte + 1
        yield Run(at, size, first, length, value)
        at += size
        first += length


# -- helpers ------------------------------------------------------------------------------------


class _Runs:
    """The decoded runs of a sparse HyperLogLog: each run's first register and its bytes.

    Raises:
        CorruptedError: The runs do not add up to 16384 registers.
    """

    def __init__(self, string: bytearray) -> None:
        self.firsts: list[int] = []
        self.codes: list[bytes] = []
        self.size = len(string)
        end = 0
        for run in runs(string):
            self.firsts.append(run.first)
            self.codes.append(bytes(string[run.at : run.at + run.size]))
            end = run.first + run.length
        if end != REGISTERS:
            raise CorruptedError

    def raise_register(self, index: int, value: int, sparse_max_bytes: int) -> bool | None:
        """Like the module's `raise_register`; return None if it must become dense first."""
        if value > _RUN_VALUE_MAX:
            return None
        run_index = bisect_right(self.firsts, index) - 1
        first, code = self.firsts[run_index], self.codes[run_index]
        after = self.firsts[run_index + 1] if run_index + 1 < len(self.firsts) else REGISTERS
        current = (code[0] >> 2 & 0x1F) + 1 if code[0] & 0x80 else 0
        if current >= value:
            return False
        fill = _zero_run if not current else partial(_value_run, current)
        pieces = [
            (first, fill(index - first)),
            (index, _value_run(value, 1)),
            (index + 1, fill(after - 1 - index)),
        ]
        pieces = [piece for piece in pieces if piece[1]]
        growth = sum(len(piece[1]) for piece in pieces) - len(code)
        if growth > 0 and self.size + growth > sparse_max_bytes:
            return None
        self.firsts[run_index : run_index + 1] = [piece[0] for piece in pieces]
        self.codes[run_index : run_index + 1] = [piece[1] for piece in pieces]
        self.size += growth
        self._merge(max(run_index - 1, 0))
        return True

    def _merge(self, at: int) -> None:
        """Merge equal neighbors among the five runs starting at index `at`."""
        codes = self.codes
        for _ in range(5):
            if at + 1 >= len(codes):
                return
            byte, following = codes[at][0], codes[at + 1][0]
            length = (byte & 3) + (following & 3) + 2
            if byte & 0x80 and byte & 0xFC == following & 0xFC and length <= _RUN_LENGTH_MAX:
                codes[at : at + 2] = [bytes((byte & 0xFC | (length - 1),))]
                del self.firsts[at + 1]
                self.size -= 1
            else:
                at += 1


def _locate(string: bytearray, index: int) -> tuple[Run, int]:
    """Return the run that covers a register, and the offset of the previous run.

    This is PFADD's hot loop, so it creates no objects for the runs that it skips.
    """
    before_at = at = HEADER_BYTES
    first, end = 0, len(string)
    while at < end:
        byte = string[at]
        size = 1
        if byte & 0x80:
            length = (byte & 3) + 1
        elif byte & 0x40:
            low = string[at + 1] if at + 1 < end else 0
            length, size = ((byte & 0x3F) << 8 | low) + 1, 2
        else:
            length = byte + 1
        if index < first + length:
            value = (byte >> 2 & 0x1F) + 1 if byte & 0x80 else 0
            return Run(at, size, first, length, value), before_at
        before_at = at
        at += size
        first += length
    raise CorruptedError


def _zero_run(length: int) -> bytes:
    if length > _ONE_BYTE_ZERO_RUN_MAX:
        return bytes((0x40 | (length - 1) >> 8, (length - 1) & 0xFF))
    return bytes((length - 1,)) if length else b""


def _value_run(value: int, length: int) -> bytes:
    """A run of registers that hold a value."""
    return bytes((0x80 | (value - 1) << 2 | (length - 1),)) if length else b""


def _split(run: Run, index: int, value: int) -> bytes:
    """Return the runs that replace `run` when one of its registers gets a new value."""
    left, right = index - run.first, run.first + run.length - 1 - index
    middle = _value_run(value, 1)
    if run.value:
        return _value_run(run.value, left) + middle + _value_run(run.value, right)
    return _zero_run(left) + middle + _zero_run(right)


def _merge(string: bytearray, at: int) -> None:
    """Merge equal neighbors among the five runs starting at offset `at`."""
    for _ in range(5):
        if at >= len(string):
            return
        byte = string[at]
        if not byte & 0x80:
            at += 2 if byte & 0x40 else 1
            continue
        following = string[at + 1] if at + 1 < len(string) else 0
        length = (byte & 3) + (following & 3) + 2
        if byte & 0xFC == following & 0xFC and length <= _RUN_LENGTH_MAX:
            string[at : at + 2] = bytes((byte & 0xFC | (length - 1),))
        else:
            at += 1


def _raise_dense(string: bytearray, index: int, value: int) -> bool:
    at, shift = HEADER_BYTES + index * 6 // 8, index * 6 & 7
    pair = int.from_bytes(string[at : at + 2], "little")
    if value <= pair >> shift & 63:
        return False
    pair = pair & ~(63 << shift) | value << shift
    string[at : at + 2] = pair.to_bytes(2, "little")[: len(string) - at]
    return True


# Four registers occupy three bytes. These tables give each byte's contribution to a register, so
# that `bytes.translate` can unpack all of them at once.
_LOW6 = bytes(byte & 63 for byte in range(256))
_TOP2 = bytes(byte >> 6 for byte in range(256))
_LOW4 = bytes((byte & 15) << 2 for byte in range(256))
_TOP4 = bytes(byte >> 4 for byte in range(256))
_LOW2 = bytes((byte & 3) << 4 for byte in range(256))
_TOP6 = bytes(byte >> 2 for byte in range(256))
# These give a register's contribution to each byte.
_UP6 = bytes(byte << 6 & 0xFF for byte in range(256))
_UP4 = bytes(byte << 4 & 0xFF for byte in range(256))
_UP2 = bytes(byte << 2 & 0xFF for byte in range(256))


def _unpack(packed: bytes) -> bytes:
    """Expand the dense encoding's 6-bit registers to one byte each."""
    first, second, third = packed[0::3], packed[1::3], packed[2::3]
    values = bytearray(REGISTERS)
    values[0::4] = first.translate(_LOW6)
    values[1::4] = _bitwise_or(first.translate(_TOP2), second.translate(_LOW4))
    values[2::4] = _bitwise_or(second.translate(_TOP4), third.translate(_LOW2))
    values[3::4] = third.translate(_TOP6)
    return bytes(values)


def _pack(values: bytes) -> bytes:
    """Pack registers of one byte each into the dense encoding's 6 bits each."""
    first, second, third, fourth = (values[at::4] for at in range(4))
    packed = bytearray(REGISTERS * 6 // 8)
    packed[0::3] = _bitwise_or(first, second.translate(_UP6))
    packed[1::3] = _bitwise_or(second.translate(_TOP6), third.translate(_UP4))
    packed[2::3] = _bitwise_or(third.translate(_TOP4), fourth.translate(_UP2))
    return bytes(packed)


def _bitwise_or(left: bytes, right: bytes) -> bytes:
    """The bitwise or of two strings of one length."""
    both = int.from_bytes(left, "little") | int.from_bytes(right, "little")
    return both.to_bytes(len(left), "little")


def _sigma(x: float) -> float:
    """Return the cardinality estimator's correction for registers that are zero (`hllSigma`)."""
    if x == 1.0:
        return inf
    y, z = 1.0, x
    while True:
        x *= x
        before = z
        z += x * y
        y += y
        if before == z:
            return z


def _tau(x: float) -> float:
    """Return the cardinality estimator's correction for saturated registers (`hllTau`)."""
    if x in {0.0, 1.0}:
        return 0.0
    y, z = 1.0, 1 - x
    while True:
        x = sqrt(x)
        before = z
        y *= 0.5
        z -= (1 - x) ** 2 * y
        if before == z:
            return z / 3
