"""Estimate the memory that Redis 7.0 would allocate for a key (`objectComputeSize`).

The size of a collection is a function of its length and its `weight`, the bytes of its elements.
Collections keep their weight up to date, so `key_bytes` takes constant time, except for the first
time after a collection was loaded, copied or converted to another encoding. Follows `src/object.c`.
"""

from itertools import islice
from typing import Any

from redislab.engine import fake
from redislab.engine.sizes import (
    DICT_ENTRY_BYTES,
    LARGE_ELEMENT_BYTES,
    LIST_NODE_BYTES,
    LISTPACK_HEADER_BYTES,
    SIZE_TABLE_LENGTH,
    allocated,
    sds_bytes,
    string_bytes,
    table_bytes,
)
from redislab.engine.values import (
    EMBSTR_MAX,
    HashValue,
    ListValue,
    SetValue,
    SortedSetValue,
    is_integer,
)

_OBJECT_BYTES = 16  # redisObject
_DICT_BYTES = 56
_QUICKLIST_BYTES, _QUICKLIST_NODE_BYTES = 40, 40
_ZSET_BYTES, _SKIPLIST_BYTES, _SKIPLIST_HEADER_BYTES = 16, 32, 640
_SKIPLIST_NODE_BYTES = 24 + 16 * 4 / 3  # a node has 4/3 levels on average
_INTSET_BYTES = 8
_STREAM_BYTES, _STREAM_NODE_INDEX_BYTES = 600, 32
_STREAM_NODE_RESERVED = 4096  # the last node is allocated in advance
_GROUP_BYTES, _CONSUMER_BYTES, _PENDING_ENTRY_BYTES = 160, 128, 72
# List elements measured per requested sample. In Redis, one sample is a whole quicklist node.
_LIST_ELEMENTS_PER_SAMPLE = 32

# By length: a string value that is not an integer.
STRING_OBJECT_BYTES = [
    allocated(_OBJECT_BYTES + 3 + length + 1)
    if length <= EMBSTR_MAX
    else _OBJECT_BYTES + sds_bytes(length)
    for length in range(SIZE_TABLE_LENGTH)
]


def key_bytes(key: bytes, value: Any) -> int:
    """Bytes for a key, its value and its entry in the keyspace."""
    kind = type(value)
    if kind is bytes or kind is bytearray:
        return string_bytes(key) + DICT_ENTRY_BYTES + _string_object_bytes(value)
    if value.weight < 0:
        value.weight = weigh(value)
    return string_bytes(key) + DICT_ENTRY_BYTES + _collection_bytes(value, value.weight)


def sampled_key_bytes(key: bytes, value: Any, samples: int) -> int:
    """Estimate `key_bytes` from `samples` elements (0 for all), as MEMORY USAGE does."""
    kind = type(value)
    if kind is bytes or kind is bytearray:
        return key_bytes(key, value)
    return string_bytes(key) + DICT_ENTRY_BYTES + _collection_bytes(value, weigh(value, samples))


def weigh(value: Any, samples: int = 0) -> int:
    """Compute the weight of a collection from some of its elements, or from all for 0."""
    kind = type(value)
    if kind is fake.Stream:
        return fake.weigh(value)
    if kind is SetValue and value.integers:
        return int(max(value.weight, 2, *value.weights()))  # an intset never gets narrower
    if kind is ListValue:
        samples *= _LIST_ELEMENTS_PER_SAMPLE
    elif kind is not SetValue and value.packed:
        samples = 0
    if not 0 < samples < len(value):
        return int(sum(value.weights()))
    return int(sum(islice(value.weights(), samples))) * len(value) // samples


def _string_object_bytes(value: bytes | bytearray) -> int:
    if type(value) is bytes and len(value) <= EMBSTR_MAX:
        is_number = value[-1:].isdigit() and is_integer(value)
        return _OBJECT_BYTES if is_number else STRING_OBJECT_BYTES[len(value)]
    return _OBJECT_BYTES + string_bytes(value)


def _collection_bytes(value: Any, weight: int) -> int:
    kind, count = type(value), len(value)
    if kind is ListValue:
        return _OBJECT_BYTES + _QUICKLIST_BYTES + _list_nodes_bytes(count, weight)
    if kind is fake.Stream:
        return _OBJECT_BYTES + _stream_bytes(value, weight)
    if kind is SetValue:
        if value.integers:
            return _OBJECT_BYTES + allocated(_INTSET_BYTES + weight * count)
    elif value.packed:
        return _OBJECT_BYTES + allocated(LISTPACK_HEADER_BYTES + weight)
    size = _OBJECT_BYTES + _DICT_BYTES + table_bytes(count) + DICT_ENTRY_BYTES * count + weight
    if kind is SortedSetValue:
        return (
            size
            + _ZSET_BYTES
            + _SKIPLIST_BYTES
            + _SKIPLIST_HEADER_BYTES
            + int(_SKIPLIST_NODE_BYTES * count)
        )
    assert kind is HashValue or kind is SetValue
    return size


def _list_nodes_bytes(count: int, weight: int) -> int:
    full, rest = divmod(weight, LIST_NODE_BYTES)
    if weight >= count * LARGE_ELEMENT_BYTES:  # the slack is in the weight already
        return weight + _QUICKLIST_NODE_BYTES * min(full + 1, count)
    last = _QUICKLIST_NODE_BYTES + allocated(LISTPACK_HEADER_BYTES + rest)
    return full * (_QUICKLIST_NODE_BYTES + LIST_NODE_BYTES) + last


def _stream_bytes(stream: fake.Stream, weight: int) -> int:
    size = _STREAM_BYTES + weight + _STREAM_NODE_INDEX_BYTES * fake.node_count(stream)
    if fake.node_count(stream):
        size += max(_STREAM_NODE_RESERVED - fake.last_node_bytes(stream), 0)
    for name, group in fake.groups(stream).items():
        size += _GROUP_BYTES + len(name) + group.name_bytes
        size += _CONSUMER_BYTES * len(group.consumers) + _PENDING_ENTRY_BYTES * len(group.pending)
    return size
