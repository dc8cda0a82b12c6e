"""Read an RDB value of any type (`rdbLoadObject` in `src/rdb.c` of Redis 7.0).

Whatever its encoding, a value is returned as one of these:

| type | value |
| --- | --- |
| string | `bytes` |
| list | `list[bytes]` |
| set | `dict[bytes, int]`, each member with its index |
| hash | `dict[bytes, bytes]` |
| sorted set | `dict[bytes, float]`, each member with its score |
| stream | `StreamData`, see `streams.py` |

Redis skips a key whose list, set, hash or sorted set is empty. All the checks that Redis does with
`sanitize-dump-payload yes` are applied.

There are two ways to read. `BUFFERED_PARSERS` has plain functions for small values that are
completely buffered, which is the common and fast case. `read_object` waits for missing data.
"""

import re
from collections.abc import Callable
from functools import partial
from math import inf, isnan, nan
from struct import Struct
from typing import Any

from redislab.wire.rdb import packed
from redislab.wire.rdb.faults import (
    BAD_HASH_LISTPACK,
    BAD_HASH_ZIPLIST,
    BAD_INTSET,
    BAD_LIST_ZIPLIST,
    BAD_LISTPACK,
    BAD_QUICKLIST,
    BAD_SET_LISTPACK,
    BAD_ZIPLIST,
    BAD_ZIPMAP,
    BAD_ZSET_LISTPACK,
    BAD_ZSET_ZIPLIST,
    DUPLICATE_FIELDS,
    DUPLICATE_FIELDS_LARGE_HASH,
    DUPLICATE_MEMBERS,
    DUPLICATE_SORTED_MEMBERS,
    SCORE_IS_NAN,
    Fault,
    RdbError,
    UnsupportedError,
    module_value,
    unknown_type,
    unreadable,
)
from redislab.wire.rdb.feed import Feed, NeedData, Parsing
from redislab.wire.rdb.opcodes import (
    EXPIRING_HASH_TYPES,
    MODULE_TYPES,
    NODE_PACKED,
    NODE_PLAIN,
    Type,
)
from redislab.wire.rdb.streams import read_stream
from redislab.wire.rdb.strings import read_fixed, read_length, read_string, read_strings

_DOUBLE = Struct("<d")
_TEXT_SCORE_NAN, _TEXT_SCORE_INFINITY, _TEXT_SCORE_MINUS_INFINITY = 253, 254, 255
_LISTPACK_FIELDS = 512  # the default of hash-max-listpack-entries
_SINGLE_STEP_MAX = 128  # elements or nodes of a value that is read in one step

# The prefix of a text that C's `strtod` parses.
_NUMBER = re.compile(
    rb"[ \t\n\v\f\r]*([+-]?(?:\d+\.?\d*(?:e[+-]?\d+)?|\.\d+(?:e[+-]?\d+)?|inf(?:inity)?|nan))",
    re.IGNORECASE,
)

# A decoder of a compact encoding, which returns the elements, or None if the data is corrupt.
_Unpack = Callable[[bytes], list[bytes] | None]
_ScoresByMember = dict[bytes, float]


def read_object(feed: Feed, kind: int) -> Parsing[Any]:
    """Read a value of the given type.

    Raises:
        UnsupportedError: Only newer servers support the value.
        RdbError: The type is unknown, or the data is truncated or corrupt.
    """
    read = _INCREMENTAL_PARSERS.get(kind)
    if read is not None:
        return (yield from read(feed, kind))
    parse = BUFFERED_PARSERS.get(kind)
    if parse is not None:
        return (yield from feed.step(parse))
    if kind in MODULE_TYPES:
        raise module_value((yield from feed.step(read_length)))
    if kind in EXPIRING_HASH_TYPES:
        raise UnsupportedError(_FIELD_EXPIRY_UNSUPPORTED)
    raise unknown_type(kind)


_FIELD_EXPIRY_UNSUPPORTED = (
    "it is a hash with fields that expire (HEXPIRE), which this server does not support"
)


# -- types written element by element -------------------------------------------------------------


def _read_counted_strings(feed: Feed, per_item: int) -> Parsing[list[bytes]]:
    """Read a count, then `per_item` strings for each item."""
    count = per_item * (yield from feed.step(read_length))
    found: list[bytes] = []
    while True:
        need_data, feed.at = read_strings(feed.data, feed.at, count - len(found), found)
        if need_data is None:
            return found
        yield from feed.wait_for_data(need_data)


def _parse_counted_strings(per_item: int, data: bytes, at: int) -> tuple[list[bytes], int]:
    """Parse a count and its strings if there are few and all are buffered."""
    count, at = read_length(data, at)
    if count > _SINGLE_STEP_MAX:
        raise NeedData(at, at)
    found: list[bytes] = []
    need_data, at = read_strings(data, at, per_item * count, found)
    if need_data is not None:
        raise need_data
    return found, at


def _read_list(feed: Feed, kind: int) -> Parsing[list[bytes]]:
    return (yield from _read_counted_strings(feed, 1))


def _read_set(feed: Feed, kind: int) -> Parsing[dict[bytes, int]]:
    return _index_members((yield from _read_counted_strings(feed, 1)), DUPLICATE_MEMBERS)


def _parse_set(data: bytes, at: int) -> tuple[dict[bytes, int], int]:
    members, at = _parse_counted_strings(1, data, at)
    return _index_members(members, DUPLICATE_MEMBERS), at


def _read_hash(feed: Feed, kind: int) -> Parsing[dict[bytes, bytes]]:
    words = yield from _read_counted_strings(feed, 2)
    is_large = len(words) > 2 * _LISTPACK_FIELDS
    return _pairs_to_dict(words, DUPLICATE_FIELDS_LARGE_HASH if is_large else DUPLICATE_FIELDS)


def _parse_hash(data: bytes, at: int) -> tuple[dict[bytes, bytes], int]:
    words, at = _parse_counted_strings(2, data, at)
    return _pairs_to_dict(words, DUPLICATE_FIELDS), at


def _read_sorted_set(feed: Feed, kind: int) -> Parsing[_ScoresByMember]:
    count = yield from feed.step(read_length)
    score = _read_double if kind == Type.ZSET_2 else _read_old_double
    found: _ScoresByMember = {}
    while True:
        need_data, feed.at = _read_scored(feed.data, feed.at, count - len(found), found, score)
        if need_data is None:
            return found
        yield from feed.wait_for_data(need_data)


def _parse_sorted_set(score: _ScoreParser, data: bytes, at: int) -> tuple[_ScoresByMember, int]:
    count, at = read_length(data, at)
    if count > _SINGLE_STEP_MAX:
        raise NeedData(at, at)
    found: _ScoresByMember = {}
    need_data, at = _read_scored(data, at, count, found, score)
    if need_data is not None:
        raise need_data
    return found, at


def _read_scored(
    data: bytes, at: int, count: int, found: _ScoresByMember, read_score: _ScoreParser
) -> tuple[NeedData | None, int]:
    """Add up to `count` members with their scores to `found`, like `read_strings`."""
    try:
        for _ in range(count):
            member, end = read_string(data, at)
            score, end = read_score(data, end)
            if isnan(score) or member in found:
                fault = SCORE_IS_NAN if isnan(score) else DUPLICATE_SORTED_MEMBERS
                raise RdbError(fault, at=end)
            found[member] = score
            at = end
    except IndexError:
        return NeedData(len(data), len(data) + 1), at
    except NeedData as need_data:
        return need_data, at
    return None, at


_ScoreParser = Callable[[bytes, int], tuple[float, int]]


def _read_double(data: bytes, at: int) -> tuple[float, int]:
    end = at + 8
    if end > len(data):
        raise NeedData(at, end)
    return _DOUBLE.unpack_from(data, at)[0], end


def _read_old_double(data: bytes, at: int) -> tuple[float, int]:
    """Read a double in the oldest format: a length and text, or a code in place of the length."""
    length = data[at]
    at += 1
    if length >= _TEXT_SCORE_NAN:
        return {_TEXT_SCORE_NAN: nan, _TEXT_SCORE_INFINITY: inf, _TEXT_SCORE_MINUS_INFINITY: -inf}[
            length
        ], at
    text, end = read_fixed(data, at, length)
    score = _strtod(text)
    if score is None:
        raise unreadable(end)
    return score, end


def _strtod(text: bytes) -> float | None:
    """Return the number at the start of a text, or None."""
    found = _NUMBER.match(text)
    return None if found is None else float(found[1])


# -- types written as one string, or a few --------------------------------------------------------


def _parse_packed(unpack: _Unpack, fault: Fault, data: bytes, at: int) -> tuple[list[bytes], int]:
    """Parse a string in a compact encoding and return its elements."""
    blob, end = read_string(data, at)
    found = unpack(blob)
    if found is None:
        raise RdbError(fault, at=end)
    return found, end


def _parse_intset(data: bytes, at: int) -> tuple[dict[bytes, int], int]:
    members, end = _parse_packed(packed.intset, BAD_INTSET, data, at)
    return _index_members(members, BAD_INTSET), end


def _parse_packed_set(data: bytes, at: int) -> tuple[dict[bytes, int], int]:
    members, end = _parse_packed(packed.listpack, BAD_SET_LISTPACK, data, at)
    return _index_members(members, BAD_SET_LISTPACK), end


def _parse_packed_hash(
    unpack: _Unpack, fault: Fault, data: bytes, at: int
) -> tuple[dict[bytes, bytes], int]:
    words, end = _parse_packed(unpack, fault, data, at)
    return _pairs_to_dict(words, fault, end), end


def _parse_packed_sorted_set(
    unpack: _Unpack, fault: Fault, data: bytes, at: int
) -> tuple[_ScoresByMember, int]:
    words, end = _parse_packed(unpack, fault, data, at)
    texts = words[1::2]
    try:
        scores = [float(text) for text in texts]
    except ValueError:
        numbers = [_strtod(text) for text in texts]
        scores = [nan if number is None else number for number in numbers]
    found = dict(zip(words[::2], scores, strict=False))
    if 2 * len(found) != len(words) or any(map(isnan, scores)):
        raise RdbError(fault, at=end)
    return found, end


def _read_quicklist(feed: Feed, kind: int) -> Parsing[list[bytes]]:
    """Read a quicklist, whose nodes are ziplists (old) or listpacks and large plain elements."""
    nodes = yield from feed.step(read_length)
    read = _read_quicklist_node if kind == Type.LIST_QUICKLIST_2 else _read_ziplist_node
    found: list[bytes] = []
    for _ in range(nodes):
        found += yield from feed.step(read)
    return found


def _parse_quicklist(
    read: Callable[[bytes, int], tuple[list[bytes], int]], data: bytes, at: int
) -> tuple[list[bytes], int]:
    nodes, at = read_length(data, at)
    if nodes > _SINGLE_STEP_MAX:
        raise NeedData(at, at)
    found: list[bytes] = []
    for _ in range(nodes):
        elements, at = read(data, at)
        found += elements
    return found, at


def _read_quicklist_node(data: bytes, at: int) -> tuple[list[bytes], int]:
    container, at = read_length(data, at)
    if container not in {NODE_PLAIN, NODE_PACKED}:
        raise RdbError(BAD_QUICKLIST, at=at)
    blob, end = read_string(data, at)
    if not blob:
        raise unreadable(end)
    elements = [blob] if container == NODE_PLAIN else packed.listpack(blob)
    if elements is None:
        raise RdbError(BAD_LISTPACK, at=end)
    return elements, end


def _read_ziplist_node(data: bytes, at: int) -> tuple[list[bytes], int]:
    blob, end = read_string(data, at)
    if not blob:
        raise unreadable(end)
    elements = packed.ziplist(blob)
    if elements is None:
        raise RdbError(BAD_ZIPLIST, at=end)
    return elements, end


# -- checks ---------------------------------------------------------------------------------------


def _index_members(members: list[bytes], fault: Fault) -> dict[bytes, int]:
    """Map each member to its index; raise `fault` for a duplicate."""
    indexes = dict(zip(members, range(len(members)), strict=True))
    if len(indexes) != len(members):
        raise RdbError(fault)
    return indexes


def _pairs_to_dict(words: list[bytes], fault: Fault, at: int = -1) -> dict[bytes, bytes]:
    """Build a dict from alternating fields and values; raise on a duplicate or odd count."""
    pairs = dict(zip(words[::2], words[1::2], strict=False))
    if 2 * len(pairs) != len(words):
        raise RdbError(fault, at=at)
    return pairs


# -- parsers by type ------------------------------------------------------------------------------

# By RDB type, the parsers that read a completely buffered value in one call.
BUFFERED_PARSERS: dict[int, Callable[[bytes, int], tuple[Any, int]]] = {
    Type.STRING: read_string,
    Type.LIST: partial(_parse_counted_strings, 1),
    Type.SET: _parse_set,
    Type.ZSET: partial(_parse_sorted_set, _read_old_double),
    Type.HASH: _parse_hash,
    Type.ZSET_2: partial(_parse_sorted_set, _read_double),
    Type.HASH_ZIPMAP: partial(_parse_packed_hash, packed.zipmap, BAD_ZIPMAP),
    Type.LIST_ZIPLIST: partial(_parse_packed, packed.ziplist, BAD_LIST_ZIPLIST),
    Type.SET_INTSET: _parse_intset,
    Type.ZSET_ZIPLIST: partial(_parse_packed_sorted_set, packed.ziplist, BAD_ZSET_ZIPLIST),
    Type.HASH_ZIPLIST: partial(_parse_packed_hash, packed.ziplist, BAD_HASH_ZIPLIST),
    Type.LIST_QUICKLIST: partial(_parse_quicklist, _read_ziplist_node),
    Type.HASH_LISTPACK: partial(_parse_packed_hash, packed.listpack, BAD_HASH_LISTPACK),
    Type.ZSET_LISTPACK: partial(_parse_packed_sorted_set, packed.listpack, BAD_ZSET_LISTPACK),
    Type.LIST_QUICKLIST_2: partial(_parse_quicklist, _read_quicklist_node),
    Type.SET_LISTPACK: _parse_packed_set,
}
# By RDB type, the generators that read a value piece by piece as its bytes arrive.
_INCREMENTAL_PARSERS: dict[int, Callable[[Feed, int], Parsing[Any]]] = {
    Type.LIST: _read_list,
    Type.SET: _read_set,
    Type.ZSET: _read_sorted_set,
    Type.HASH: _read_hash,
    Type.ZSET_2: _read_sorted_set,
    Type.LIST_QUICKLIST: _read_quicklist,
    Type.STREAM_LISTPACKS: read_stream,
    Type.LIST_QUICKLIST_2: _read_quicklist,
    Type.STREAM_LISTPACKS_2: read_stream,
    Type.STREAM_LISTPACKS_3: read_stream,
    Type.STREAM_LISTPACKS_4: read_stream,
    Type.STREAM_LISTPACKS_5: read_stream,
}
