"""The bytes that Redis 7.0 allocates for one string, list element or hash table.

The figures are for a 64-bit machine with jemalloc. Collections add and subtract them as elements
come and go (`values.py`), so the common lengths are looked up in tables.
"""

DICT_ENTRY_BYTES = 24
LISTPACK_HEADER_BYTES = 7
LIST_NODE_BYTES = 8192  # list-max-listpack-size -2
LARGE_ELEMENT_BYTES = (
    512  # from here on, so few elements fit into a list node that its slack matters
)
SIZE_TABLE_LENGTH = 1024  # lengths below this are in the tables

_POINTER_BYTES = 8
_MAX_INTEGER_DIGITS = 20
_ASCII_NINE = ord("9")
_LISTPACK_INTEGER_SIZES = ((13, 3), (16, 4), (24, 5), (32, 6), (64, 10))  # bits at most, bytes
# By the bits of a signed integer: its bytes in a listpack.
_LISTPACK_BYTES_BY_BITS = [
    next(size for most, size in _LISTPACK_INTEGER_SIZES if bits <= most) for bits in range(65)
]


def allocated(size: int) -> int:
    """Round a request up to jemalloc's size class."""
    if size <= 8:
        return 8
    step = 16 if size <= 128 else 1 << ((size - 1).bit_length() - 3)
    return -(-size // step) * step


def table_bytes(entries: int) -> int:
    """Return the bytes of a hash table's buckets."""
    if entries > 4:
        return _POINTER_BYTES << (entries - 1).bit_length()
    return 4 * _POINTER_BYTES if entries else 0


def sds_bytes(length: int) -> int:
    """Return the allocation for an SDS string: a length-dependent header, the data and a NUL."""
    header = 1 if length < 32 else 3 if length < 256 else 5 if length < 65536 else 9
    return allocated(header + length + 1)


SDS_BYTES = [sds_bytes(length) for length in range(SIZE_TABLE_LENGTH)]


def string_bytes(text: bytes | bytearray) -> int:
    """`sds_bytes` of a text."""
    length = len(text)
    return SDS_BYTES[length] if length < SIZE_TABLE_LENGTH else sds_bytes(length)


def packed_bytes(text: bytes) -> int:
    """Return the bytes of a listpack element: its encoding, its data and its back length."""
    length = len(text)
    if length > _MAX_INTEGER_DIGITS:
        return length + (2 if length < 64 else 4 if length < 4096 else 8)
    if length and text[-1] <= _ASCII_NINE and text.removeprefix(b"-").isdigit():
        number = int(text)
        if b"%d" % number == text:
            return _packed_integer(number) or length + 2
    return length + 2


def score_bytes(score: float) -> int:
    """Return the bytes of a score in a listpack."""
    if score.is_integer() and (size := _packed_integer(int(score))):
        return size
    return len(b"%.17g" % score) + 2


def element_bytes(text: bytes) -> int:
    """Return the bytes of a list element. A large one includes its share of its node's slack."""
    length = len(text)
    if 0 < length < 64 and text[-1] > _ASCII_NINE:  # the most frequent case, without another call
        return length + 2
    if length < LARGE_ELEMENT_BYTES:
        return packed_bytes(text)
    size = packed_bytes(text)
    per_node = max((LIST_NODE_BYTES - LISTPACK_HEADER_BYTES) // size, 1)
    return allocated(LISTPACK_HEADER_BYTES + per_node * size) // per_node


def integer_width(text: bytes) -> int:
    """The bytes per member that an intset needs to hold this integer."""
    bits = _signed_bits(int(text))
    return 2 if bits <= 16 else 4 if bits <= 32 else 8


def _packed_integer(number: int) -> int:
    """Return the bytes of an integer in a listpack; 0 if it doesn't fit into 64 bits."""
    if 0 <= number < 128:
        return 2
    bits = _signed_bits(number)
    return _LISTPACK_BYTES_BY_BITS[bits] if bits <= 64 else 0


def _signed_bits(number: int) -> int:
    return (~number if number < 0 else number).bit_length() + 1
