"""Encode the compact formats that Redis 7.0 writes: listpack, intset and quicklist nodes.

This is the inverse of `packed.py` (`src/listpack.c`, `intset.c`, `quicklist.c` of Redis 7.0). A
listpack is built from separately encoded elements and matches Redis byte for byte, as does an
intset. In Redis, the split of a list into nodes depends on how the elements were added; here it is
as if all had been pushed at the tail.
"""

from collections.abc import Collection, Iterable, Iterator
from struct import pack

from redislab.wire.rdb.opcodes import NODE_PACKED
from redislab.wire.rdb.packed import COUNT_UNKNOWN, LISTPACK_HEADER, back_length
from redislab.wire.rdb.strings import WriteString, is_canonical_integer, length

_INTEGER_DIGITS_MAX = 20
_INTEGER_SCORE_MAX = 2.0**62  # larger scores are never stored as integers (`double2ll`)

# -- listpack -------------------------------------------------------------------------------------


def integer(number: int) -> bytes:
    """Encode a 64-bit integer as a listpack element."""
    if 0 <= number < 1 << 7:
        return _SMALL_INTEGERS[number]
    if -(1 << 12) <= number < 1 << 12:
        return (0xC000 | number & 0x1FFF).to_bytes(2, "big") + b"\x02"
    width = next(w for w in (2, 3, 4, 8) if -(1 << 8 * w - 1) <= number < 1 << 8 * w - 1)
    return (
        _INTEGER_MARKERS[width]
        + number.to_bytes(width, "little", signed=True)
        + bytes((width + 1,))
    )


def element(text: bytes) -> bytes:
    """Encode a string as a listpack element, or as an integer if it is a canonical one."""
    size = len(text)
    if size <= _INTEGER_DIGITS_MAX and is_canonical_integer(text):
        number = int(text)
        if -(1 << 63) <= number < 1 << 63:
            return integer(number)
    if size < 1 << 6:
        return _SHORT_STRING_HEADERS[size] + text + _SHORT_BACK_LENGTHS[size]
    if size < 1 << 12:
        return (0xE000 | size).to_bytes(2, "big") + text + back_length(size + 2)
    return b"\xf0" + size.to_bytes(4, "little") + text + back_length(size + 5)


def score(number: float) -> bytes:
    """Encode a sorted set score as a listpack element."""
    if -_INTEGER_SCORE_MAX <= number <= _INTEGER_SCORE_MAX and number == int(number):
        return integer(int(number))
    text = b"%.17g" % number
    return _SHORT_STRING_HEADERS[len(text)] + text + _SHORT_BACK_LENGTHS[len(text)]


def listpack_of(elements: Collection[bytes]) -> bytes:
    """Build a listpack from encoded elements."""
    body = b"".join(elements)
    size = LISTPACK_HEADER.size + len(body) + 1
    head = LISTPACK_HEADER.pack(size, min(len(elements), COUNT_UNKNOWN))
    return b"%b%b\xff" % (head, body)


_SMALL_INTEGERS = tuple(bytes((number, 1)) for number in range(1 << 7))
_SHORT_STRING_HEADERS = tuple(bytes((0x80 | size,)) for size in range(1 << 6))
_SHORT_BACK_LENGTHS = tuple(bytes((size + 1,)) for size in range(1 << 6))
_INTEGER_MARKERS = {2: b"\xf1", 3: b"\xf2", 4: b"\xf3", 8: b"\xf4"}

# -- intset ---------------------------------------------------------------------------------------


def intset_of(members: Iterable[bytes]) -> bytes:
    """Build an intset from the decimal digits of one or more 64-bit integers."""
    numbers = sorted(map(int, members))
    smallest, largest = numbers[0], numbers[-1]
    fits = (
        (width, code)
        for width, code in ((2, "h"), (4, "i"), (8, "q"))
        if -(1 << 8 * width - 1) <= smallest and largest < 1 << 8 * width - 1
    )
    width, code = next(fits)
    return pack(f"<II{len(numbers)}{code}", width, len(numbers), *numbers)


# -- list -----------------------------------------------------------------------------------------


def write_nodes(elements: Iterable[bytes], fill: int, write: WriteString) -> Iterator[bytes]:
    """Encode a nonempty list as Type.LIST_QUICKLIST_2: the node count, then each node.

    The count is known only after all nodes are built, so the pieces yielded until then are empty.

    Args:
        elements: The list's elements.
        fill: `list-max-listpack-size`: the maximum number of elements per node or, if negative, the
            size limit of a node with more than one element.
        write: The string encoder.
    """
    count_max = fill if fill >= 0 else _UNLIMITED_ELEMENT_COUNT
    bytes_max = (
        _NODE_SIZE_LIMITS[min(-fill, len(_NODE_SIZE_LIMITS)) - 1]
        if fill < 0
        else _SIZE_SAFETY_LIMIT
    )
    nodes: list[bytes] = []
    node: list[bytes] = []
    size = _EMPTY_LISTPACK_BYTES
    for text in elements:
        if node and (size + len(text) + _ELEMENT_OVERHEAD > bytes_max or len(node) >= count_max):
            nodes.append(write(listpack_of(node)))
            node.clear()
            size = _EMPTY_LISTPACK_BYTES
            yield b""
        encoded = element(text)
        node.append(encoded)
        size += len(encoded)
    nodes.append(write(listpack_of(node)))
    yield length(len(nodes))
    for blob in nodes:
        yield _PACKED_NODE_MARKER + blob


# The maximum bytes of a quicklist node for `list-max-listpack-size` -1 to -5.
_NODE_SIZE_LIMITS = (4096, 8192, 16384, 32768, 65536)
# The maximum bytes of a quicklist node when that setting is an element count.
_SIZE_SAFETY_LIMIT = 8192
_ELEMENT_OVERHEAD = 8  # Redis's estimate of an element's overhead before encoding it
_EMPTY_LISTPACK_BYTES = LISTPACK_HEADER.size + 1
_UNLIMITED_ELEMENT_COUNT = 1 << 32
_PACKED_NODE_MARKER = length(NODE_PACKED)
