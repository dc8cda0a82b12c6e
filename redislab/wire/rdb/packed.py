"""Decode the compact encodings of all Redis versions: listpack, ziplist, zipmap and intset.

Each encoding is one string that holds many short ones. The functions decode and fully validate it,
as Redis does with `sanitize-dump-payload yes` (`src/listpack.c`, `ziplist.c`, `zipmap.c`,
`intset.c` of Redis 7.0), and return None if any part is corrupt. Integers are returned as decimal
digits. `packing.py` has the encoders.
"""

from bisect import bisect_right
from struct import Struct, error, unpack_from

_SMALL_INTEGERS = tuple(b"%d" % number for number in range(128))
_END_BYTE = 0xFF
# The element count in a listpack or ziplist header when the real count does not fit.
COUNT_UNKNOWN = 0xFFFF

# -- listpack: total bytes (4), count (2), then each element with its back length ------------------

LISTPACK_HEADER = Struct("<IH")


def listpack(data: bytes) -> list[bytes] | None:
    """Return the elements of a listpack."""
    size = len(data)
    if size <= LISTPACK_HEADER.size or data[-1] != _END_BYTE:
        return None
    total, count = LISTPACK_HEADER.unpack_from(data)
    if total != size:
        return None
    found: list[bytes] = []
    add = found.append
    at = LISTPACK_HEADER.size
    try:
        while True:
            first = data[at]
            if first < 0x80:  # an integer of 7 bits
                if data[at + 1] != 1:
                    return None
                add(_SMALL_INTEGERS[first])
                at += 2
            elif first < 0xC0:  # a string shorter than 64 bytes
                length = first - 0x7F
                end = at + length
                if data[end] != length:
                    return None
                add(data[at + 1 : end])
                at = end + 1
            elif first == _END_BYTE:
                break
            else:
                element, at = listpack_element(data, at)
                add(element)
    except IndexError, CorruptElementError:
        return None
    if at != size - 1 or (count != COUNT_UNKNOWN and count != len(found)):
        return None
    return found


class CorruptElementError(Exception):
    """An element of a listpack or ziplist is corrupt."""


def listpack_element(data: bytes, at: int) -> tuple[bytes, int]:
    """Return a listpack element of any encoding, and the position after it.

    Raises:
        CorruptElementError: The element is corrupt.
        IndexError: The data is truncated.
    """
    first = data[at]
    if first < 0x80:
        element, end = _SMALL_INTEGERS[first], at + 1
    elif first < 0xC0:
        end = at + 1 + (first & 0x3F)
        element = data[at + 1 : end]
    elif first < 0xE0:  # an integer of 13 bits
        number = (first & 0x1F) << 8 | data[at + 1]
        element, end = b"%d" % (number - (1 << 13) if number >= 1 << 12 else number), at + 2
    elif first < 0xF0:
        begin = at + 2
        end = begin + ((first & 0x0F) << 8 | data[at + 1])
        element = data[begin:end]
    elif first == 0xF0:
        begin = at + 5
        end = begin + int.from_bytes(data[at + 1 : begin], "little")
        element = data[begin:end]
    else:
        width = _LISTPACK_INTEGER_WIDTHS.get(first)
        if width is None:
            raise CorruptElementError
        end = at + 1 + width
        element = b"%d" % int.from_bytes(data[at + 1 : end], "little", signed=True)
    length = end - at
    if length < 0x80:
        if data[end] != length:
            raise CorruptElementError
        return element, end + 1
    expected = back_length(length)
    if not data.startswith(expected, end):
        raise CorruptElementError
    return element, end + len(expected)


_LISTPACK_INTEGER_WIDTHS = {0xF1: 2, 0xF2: 3, 0xF3: 4, 0xF4: 8}


def back_length(length: int) -> bytes:
    """Encode the length that follows an element: seven bits per byte, to be read backward.

    All bytes but the first have their top bit set. For the last length below each limit, Redis uses
    one more byte than necessary.
    """
    if length < 128:
        return bytes((length,))
    width = 2 + bisect_right(_BACK_LENGTH_LIMITS, length)
    lower = (length >> 7 * place & 127 | 128 for place in range(width - 2, -1, -1))
    return bytes((length >> 7 * (width - 1), *lower))


# The element sizes at which a listpack's trailing length field grows to 3, 4 and 5 bytes.
_BACK_LENGTH_LIMITS = ((1 << 14) - 1, (1 << 21) - 1, (1 << 28) - 1)


# -- ziplist: total bytes (4), offset of the last element (4), count (2), the elements ---------
# An element is the previous element's length (1 or 5 bytes), its own encoding, and its bytes.

_ZIPLIST_HEADER = Struct("<IIH")
_ZIPLIST_INTEGER_WIDTHS = {0xC0: 2, 0xD0: 4, 0xE0: 8, 0xF0: 3, 0xFE: 1}
_BIG_LENGTH = 0xFE  # as the first byte of a length: the real length is in the next four


def ziplist(data: bytes) -> list[bytes] | None:
    """Return the elements of a ziplist."""
    size = len(data)
    if size <= _ZIPLIST_HEADER.size or data[-1] != _END_BYTE:
        return None
    total, tail, count = _ZIPLIST_HEADER.unpack_from(data)
    if total != size or tail > size - 1:
        return None
    found: list[bytes] = []
    at = _ZIPLIST_HEADER.size
    previous_length = last = 0
    try:
        while data[at] != _END_BYTE:
            last = at
            length, at = _read_variable_length(data, at)
            if length != previous_length:
                return None
            element, at = _ziplist_element(data, at)
            previous_length = at - last
            found.append(element)
    except IndexError, error, CorruptElementError:
        return None
    if at != size - 1 or (last and last != tail):
        return None
    if count != COUNT_UNKNOWN and count != len(found):
        return None
    return found


def _read_variable_length(data: bytes, at: int) -> tuple[int, int]:
    first = data[at]
    if first < _BIG_LENGTH:
        return first, at + 1
    return unpack_from("<I", data, at + 1)[0], at + 5


def _ziplist_element(data: bytes, at: int) -> tuple[bytes, int]:
    first = data[at]
    if first < 0xC0:  # a string; its length in 6, 14 or 32 bits
        if first < 0x40:
            begin = at + 1
            end = begin + first
        elif first < 0x80:
            begin = at + 2
            end = begin + ((first & 0x3F) << 8 | data[at + 1])
        else:
            begin = at + 5
            end = begin + int.from_bytes(data[at + 1 : begin], "big")
        if end >= len(data):
            raise CorruptElementError
        return data[begin:end], end
    if 0xF1 <= first <= 0xFD:  # an integer from 0 to 12
        return _SMALL_INTEGERS[first - 0xF1], at + 1
    width = _ZIPLIST_INTEGER_WIDTHS.get(first)
    if width is None:
        raise CorruptElementError
    end = at + 1 + width
    if end >= len(data):
        raise CorruptElementError
    return b"%d" % int.from_bytes(data[at + 1 : end], "little", signed=True), end


# -- zipmap: count (1), then each field and value with its length (1 or 5 bytes) ---------------
# A value also has a count of the unused bytes that follow it.


def zipmap(data: bytes) -> list[bytes] | None:
    """Return the alternating fields and values of a zipmap."""
    size = len(data)
    if size < 2 or data[-1] != _END_BYTE:
        return None
    found: list[bytes] = []
    at = 1
    try:
        while data[at] != _END_BYTE:
            unused = 0
            for is_value in (False, True):
                begin = at
                length, at = _read_variable_length(data, at)
                if length < _BIG_LENGTH and at - begin != 1:
                    return None
                if is_value:
                    unused = data[at]
                    at += 1
                found.append(data[at : at + length])
                at += length
                if at >= size:
                    return None
            at += unused
    except IndexError, error:
        return None
    pairs = len(found) // 2
    if at != size - 1 or not pairs or (data[0] < _BIG_LENGTH and data[0] != pairs):
        return None
    return found


# -- intset: integer width (4), count (4), then the integers in ascending order -------------------

_INTSET_HEADER = Struct("<II")
_INTSET_STRUCT_CODES = {2: "h", 4: "i", 8: "q"}


def intset(data: bytes) -> list[bytes] | None:
    """Return the members of an intset in ascending order."""
    if len(data) < _INTSET_HEADER.size:
        return None
    width, count = _INTSET_HEADER.unpack_from(data)
    code = _INTSET_STRUCT_CODES.get(width)
    if code is None or not count or _INTSET_HEADER.size + width * count != len(data):
        return None
    numbers = unpack_from(f"<{count}{code}", data, _INTSET_HEADER.size)
    members: list[bytes] = (b"%d " * count % numbers).split()
    if sorted(numbers) != list(numbers) or len(set(members)) != count:
        return None
    return members
