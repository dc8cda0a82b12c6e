"""The RDB loading fast path: parse small values of common types directly into engine values.

The general path has two steps: `redislab.wire.rdb` parses a value into plain Python data, and
`rdbvalues.py` converts that to an engine value. This module does both at once for the encodings
that Redis writes by default, which make up most of any file; other types still take two steps. Each
function raises `NeedData` on anything unexpected, including corruption, and the value is then read
again by the general parser.
"""

from functools import partial
from math import isnan
from typing import Any

from redislab.engine.rdbvalues import decode
from redislab.engine.values import (
    UNKNOWN_WEIGHT,
    EncodingLimits,
    HashValue,
    ListValue,
    SetValue,
    SortedSetValue,
    is_integer,
)
from redislab.wire.rdb import packed
from redislab.wire.rdb.fastpath import Parse
from redislab.wire.rdb.feed import NeedData
from redislab.wire.rdb.objects import BUFFERED_PARSERS
from redislab.wire.rdb.opcodes import LENGTH_14_BITS, NODE_PACKED, Type
from redislab.wire.rdb.strings import read_string, read_strings


def parsers(limits: EncodingLimits) -> dict[int, Parse]:
    """Return, for each RDB type, a parser from a completely buffered value to an engine value.

    Args:
        limits: The engine's encoding limits, which are consulted for each value.
    """
    return {
        **{
            kind: partial(_in_two_steps, kind, parse, limits)
            for kind, parse in BUFFERED_PARSERS.items()
        },
        Type.STRING: read_string,
        Type.SET: partial(_parse_set, limits),
        Type.SET_INTSET: partial(_parse_intset, limits),
        Type.SET_LISTPACK: partial(_parse_packed_set, limits),
        Type.HASH_LISTPACK: partial(_parse_hash, limits),
        Type.ZSET_LISTPACK: partial(_parse_sorted_set, limits),
        Type.LIST_QUICKLIST_2: _parse_list,
    }


def _in_two_steps(
    kind: int, parse: Parse, limits: EncodingLimits, data: bytes, at: int
) -> tuple[Any, int]:
    """Parse any value with the general parser, then convert it."""
    value, end = parse(data, at)
    if not value:
        raise NeedData(at, at)
    return decode(kind, value, limits), end


def _parse_set(limits: EncodingLimits, data: bytes, at: int) -> tuple[SetValue, int]:
    count = data[at]
    if not 0 < count < LENGTH_14_BITS:
        return _in_two_steps(Type.SET, BUFFERED_PARSERS[Type.SET], limits, data, at)
    members: list[bytes] = []
    need_data, end = read_strings(data, at + 1, count, members)
    if need_data is not None:
        raise need_data
    return _set_of(limits, members), end


def _parse_packed_set(limits: EncodingLimits, data: bytes, at: int) -> tuple[SetValue, int]:
    blob, end = read_string(data, at)
    members = packed.listpack(blob)
    if not members:
        raise NeedData(at, at)
    return _set_of(limits, members), end


def _set_of(limits: EncodingLimits, members: list[bytes]) -> SetValue:
    """Build a set from loaded members; raise NeedData if there are duplicates."""
    count = len(members)
    indexes = {member: index for index, member in enumerate(members)}
    if len(indexes) != count:
        raise NeedData(0, 0)
    found = _new_set(SetValue)
    found.weight = UNKNOWN_WEIGHT
    found.members = members
    found.indexes = indexes
    found.integers = count <= limits.set_max_intset_entries and all(map(is_integer, members))
    return found


def _parse_intset(limits: EncodingLimits, data: bytes, at: int) -> tuple[SetValue, int]:
    blob, end = read_string(data, at)
    members = packed.intset(blob)
    if members is None:
        raise NeedData(at, at)
    found = _new_set(SetValue)
    found.weight = UNKNOWN_WEIGHT
    found.members = members
    found.indexes = {member: index for index, member in enumerate(members)}
    found.integers = len(members) <= limits.set_max_intset_entries
    return found, end


def _parse_hash(limits: EncodingLimits, data: bytes, at: int) -> tuple[HashValue, int]:
    words, end = _parse_pairs(data, at)
    found = _new_hash(HashValue)
    found.weight = UNKNOWN_WEIGHT
    found.packed = len(words) >> 1 <= limits.hash_max_listpack_entries
    found.update(zip(words[::2], words[1::2], strict=True))
    if len(found) << 1 != len(words):
        raise NeedData(at, at)
    return found, end


def _parse_sorted_set(limits: EncodingLimits, data: bytes, at: int) -> tuple[SortedSetValue, int]:
    words, end = _parse_pairs(data, at)
    if len(words) >> 1 > limits.zset_max_listpack_entries:
        raise NeedData(at, at)
    try:  # 0 may be written as -0
        scores = {
            each: float(score) or 0.0 for each, score in zip(words[::2], words[1::2], strict=True)
        }
    except ValueError:
        raise NeedData(at, at) from None
    if len(scores) << 1 != len(words) or any(map(isnan, scores.values())):
        raise NeedData(at, at)
    found = _new_sorted_set(SortedSetValue)  # its order can wait until it is asked for
    found.packed, found.weight = True, UNKNOWN_WEIGHT
    found.scores = scores
    return found, end


def _parse_list(data: bytes, at: int) -> tuple[ListValue, int]:
    nodes = data[at]
    at += 1
    if not 0 < nodes < LENGTH_14_BITS:
        raise NeedData(at, at)
    found = ListValue()
    for _ in range(nodes):
        container = data[at]
        blob, at = read_string(data, at + 1)
        elements = packed.listpack(blob) if container == NODE_PACKED else None
        if elements is None:
            raise NeedData(at, at)
        found.extend(elements)
    if not found:
        raise NeedData(at, at)
    return found, at


# The functions above skip __init__ and set all attributes themselves.
_new_set, _new_hash, _new_sorted_set = SetValue.__new__, HashValue.__new__, SortedSetValue.__new__


def _parse_pairs(data: bytes, at: int) -> tuple[list[bytes], int]:
    """Parse a listpack that has an even, nonzero number of elements."""
    blob, end = read_string(data, at)
    words = packed.listpack(blob)
    if not words or len(words) & 1:
        raise NeedData(at, at)
    return words, end
