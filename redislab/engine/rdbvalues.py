"""Convert engine values to and from RDB.

A value is written in its current encoding (`rdbSaveObject` in `src/rdb.c` of Redis 7.0): a small
set, hash or sorted set as one string, and a list as one string per node. The loading node picks the
new encoding by its own limits, and `decode` picks the same one as `rdbLoadObject`. Like Redis, it
always checks the number of elements, but checks their sizes only if the value was not saved in a
compact encoding such as a listpack.
"""

from collections.abc import Iterator
from itertools import islice
from typing import Any

from sortedcontainers import SortedList

from redislab.engine import fake
from redislab.engine.groups import Counters, Group, Pending
from redislab.engine.values import (
    UNKNOWN_WEIGHT,
    EncodingLimits,
    HashValue,
    ListValue,
    SetValue,
    SortedSetValue,
    is_integer,
)
from redislab.wire.rdb import writer
from redislab.wire.rdb.opcodes import Type
from redislab.wire.rdb.packing import element, intset_of, listpack_of, score, write_nodes
from redislab.wire.rdb.streams import ConsumerData, GroupData, NodeData, StreamData, write_stream
from redislab.wire.rdb.strings import WriteString

_PACKED_HASH_TYPES = frozenset({Type.HASH_ZIPLIST, Type.HASH_LISTPACK})
_SET_TYPES = frozenset({Type.SET, Type.SET_INTSET, Type.SET_LISTPACK})
_SORTED_SET_TYPES = frozenset({Type.ZSET, Type.ZSET_2, Type.ZSET_ZIPLIST, Type.ZSET_LISTPACK})
_PACKED_SORTED_SET_TYPES = frozenset({Type.ZSET_ZIPLIST, Type.ZSET_LISTPACK})


def encode(value: Any, write: WriteString, limits: EncodingLimits) -> tuple[int, Iterator[bytes]]:
    """Return a value's RDB type and its bytes in pieces; do not modify it until they are read.

    Args:
        value: An engine value.
        write: The string encoder.
        limits: The engine's encoding limits.
    """
    kind = type(value)
    if kind is bytes or kind is bytearray:
        return Type.STRING, iter((write(bytes(value)),))
    if kind is HashValue:
        if value.packed:
            words = [element(word) for pair in value.items() for word in pair]
            return Type.HASH_LISTPACK, iter((write(listpack_of(words)),))
        return Type.HASH, writer.write_pairs(value.items(), write)
    if kind is ListValue:
        return Type.LIST_QUICKLIST_2, write_nodes(value, limits.list_max_listpack_size, write)
    if kind is SetValue:
        if value.integers:
            return Type.SET_INTSET, iter((write(intset_of(value.members)),))
        return Type.SET, writer.write_elements(value.members, write)
    if kind is SortedSetValue:
        if value.packed:
            words = [word for at, member in value.order for word in (element(member), score(at))]
            return Type.ZSET_LISTPACK, iter((write(listpack_of(words)),))
        return Type.ZSET_2, writer.write_scores(value.order, write)
    return Type.STREAM_LISTPACKS_2, _encode_stream(value, write)


def decode(kind: int, value: Any, limits: EncodingLimits) -> Any:
    """Build an engine value from what `redislab.wire.rdb.objects` has read."""
    if type(value) is bytes:
        return value
    if type(value) is list:
        return ListValue(value)
    if kind in _SET_TYPES:
        return _decode_set(kind, value, limits)
    if kind in _SORTED_SET_TYPES:
        return _decode_sorted_set(kind, value, limits)
    if type(value) is StreamData:
        return _decode_stream(value, counts_reads=kind != Type.STREAM_LISTPACKS)
    pairs = HashValue(value)
    pairs.packed = len(pairs) <= limits.hash_max_listpack_entries and (
        kind in _PACKED_HASH_TYPES
        or (
            max(map(len, pairs)) <= limits.hash_max_listpack_value
            and max(map(len, pairs.values())) <= limits.hash_max_listpack_value
        )
    )
    return pairs


def _decode_set(kind: int, indexes: dict[bytes, int], limits: EncodingLimits) -> SetValue:
    members = SetValue.__new__(SetValue)
    members.weight = UNKNOWN_WEIGHT
    members.members = list(indexes)
    members.indexes = indexes
    members.integers = len(indexes) <= limits.set_max_intset_entries and (
        kind == Type.SET_INTSET or all(map(is_integer, indexes))
    )
    return members


def _decode_sorted_set(
    kind: int, scores: dict[bytes, float], limits: EncodingLimits
) -> SortedSetValue:
    members = SortedSetValue.__new__(SortedSetValue)
    members.weight = UNKNOWN_WEIGHT
    members.packed = len(scores) <= limits.zset_max_listpack_entries and (
        kind in _PACKED_SORTED_SET_TYPES or max(map(len, scores)) <= limits.zset_max_listpack_value
    )
    if members.packed:  # a listpack holds -0 as the integer 0
        scores = {member: score or 0.0 for member, score in scores.items()}
    members.scores = scores
    members.order = SortedList(zip(scores.values(), scores, strict=True))
    return members


# -- streams --------------------------------------------------------------------------------------


def _encode_stream(stream: fake.Stream, write: WriteString) -> Iterator[bytes]:
    groups = fake.groups(stream)
    metadata = StreamData(
        nodes=[],
        length=len(stream),
        last=fake.last_id(stream),
        first=fake.first_id(stream),
        max_deleted=fake.max_deleted_id(stream),
        entries_added=fake.entries_added(stream),
        groups=[_encode_group(name, groups[name]) for name in sorted(groups)],
    )
    return write_stream(metadata, _encode_nodes(stream), fake.node_count(stream), write)


def _encode_nodes(stream: fake.Stream) -> Iterator[NodeData]:
    entries = iter(fake.ids(stream))
    for node in fake.packed_nodes(stream):
        inside = [(entry, fake.fields(stream, entry) or []) for entry in islice(entries, node.live)]
        yield NodeData(node.master, node.fields, inside, node.tombstones)


def _encode_group(name: bytes, group: Group) -> GroupData:
    return GroupData(
        name,
        group.last_id,
        group.entries_read,
        {entry: (held.delivered_ms, held.delivery_count) for entry, held in group.pending.items()},
        [
            ConsumerData(each, group.consumers[each].seen_ms, list(group.consumers[each].pending))
            for each in sorted(group.consumers)
        ],
    )


def _decode_stream(data: StreamData, *, counts_reads: bool) -> fake.Stream:
    """Build a stream. Before 7.0, its groups had no entries-read count."""
    known = Counters(data.length, data.entries_added, data.first, data.last, data.max_deleted)
    nodes = [
        fake.Node(node.master, node.fields, node.last, len(node.entries), node.deleted, node.size)
        for node in data.nodes
    ]
    stream = fake.assemble(nodes, [entry for node in data.nodes for entry in node.entries])
    fake.set_counters(stream, data.last, data.entries_added, data.max_deleted)
    for group in data.groups:
        fake.groups(stream)[group.name] = decoded = _decode_group(group)
        if not counts_reads:
            decoded.entries_read = known.read_up_to(group.last)
    return stream


def _decode_group(data: GroupData) -> Group:
    group = Group(data.last, data.entries_read)
    for each in data.consumers:
        consumer = group.add_consumer(each.name, each.seen_ms)
        for entry in each.pending:
            group.assign(entry, Pending(None, *data.pending[entry]), consumer)
    return group
