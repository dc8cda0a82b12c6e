"""Read and write streams in RDB (the stream parts of `src/rdb.c` and `t_stream.c`, Redis 7.0).

Entries are stored in nodes. A node is a listpack keyed by the ID of its first entry, the master
entry, and its contents are relative to that entry: IDs are differences (modulo 2**64, so that they
fit), and field names appear only where they differ. The listpack's elements are:

```text
count, deleted, number of fields, field ..., 0                      the master entry
flags, ms difference, sequence difference,                          each entry
    [number of fields, field, value ...] or [value ...], elements so far
```

Flag 1 marks a deleted entry, and flag 2 an entry with the master entry's fields. The nodes are
followed by the stream's metadata (type 19 has more than type 15) and its consumer groups, each with
its pending entries, both for the group and per consumer.

Later servers store more, which is read and discarded because 7.0 cannot represent it: type 21 has a
consumer's last active time, and type 26 the producer messages already added (`XADD ... IDMP`). Type
27 lists the pending entries that have no consumer because they were released (`XNACK`); a stream
with such entries is rejected.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from struct import Struct

from redislab.wire.rdb import faults, packed
from redislab.wire.rdb.faults import Fault, RdbError, UnsupportedError
from redislab.wire.rdb.feed import Feed, Parsing
from redislab.wire.rdb.opcodes import ENTRIES_READ_UNKNOWN, Type
from redislab.wire.rdb.packing import element, integer, listpack_of
from redislab.wire.rdb.strings import (
    WriteString,
    length,
    read_fixed,
    read_length,
    read_string,
    string,
)

Id = tuple[int, int]  # milliseconds and sequence number
Entry = tuple[Id, list[bytes]]  # an ID, and alternating fields and values

_FLAG_DELETED, _FLAG_SAME_FIELDS = 1, 2
_ID_STRUCT = Struct(">QQ")
_TIME_STRUCT = Struct("<q")
_INT64_MAX = 2**63 - 1
_ID_MODULUS = 2**64


@dataclass(slots=True)
class NodeData:
    """One node of a stream.

    Attributes:
        master: The ID of the master entry, which may have been deleted.
        fields: The master entry's field names.
        entries: The live entries, sorted by ID.
        deleted: The deleted entries, sorted by ID, which still take up space.
        last: The ID of the node's last entry, deleted or not.
        size: The size of the listpack in bytes.
    """

    master: Id
    fields: list[bytes]
    entries: list[Entry]
    deleted: list[Entry] = field(default_factory=list)
    last: Id = (0, 0)
    size: int = 0


@dataclass(slots=True)
class ConsumerData:
    """A consumer of a group, with the IDs of its unacknowledged entries."""

    name: bytes
    seen_ms: int
    pending: list[Id]


@dataclass(slots=True)
class GroupData:
    """A consumer group.

    Attributes:
        name: The group's name.
        last: The last delivered ID.
        entries_read: The number of entries read, or None if unknown.
        pending: For each unacknowledged ID, the delivery time in milliseconds and the delivery
            count.
        consumers: The consumers, which own the pending entries.
    """

    name: bytes
    last: Id
    entries_read: int | None
    pending: dict[Id, tuple[int, int]] = field(default_factory=dict)
    consumers: list[ConsumerData] = field(default_factory=list)


@dataclass(slots=True)
class StreamData:
    """A stream as stored in RDB. `length` is the declared number of entries."""

    nodes: list[NodeData]
    length: int
    last: Id
    first: Id
    max_deleted: Id
    entries_added: int
    groups: list[GroupData]


# -- reading ------------------------------------------------------------------------------------


def read_stream(feed: Feed, kind: int) -> Parsing[StreamData]:
    """Read a stream in any of its RDB types.

    Raises:
        UnsupportedError: A group has pending entries without a consumer.
        RdbError: The data is truncated or corrupt.
    """
    nodes = yield from _read_nodes(feed)
    truncation_fault = faults.STREAM_METADATA_TRUNCATED
    count = yield from feed.step(read_length, truncation_fault)
    last = yield from _read_id(feed, truncation_fault)
    first_id = nodes[0].entries[0][0] if nodes and nodes[0].entries else (0, 0)
    stream = StreamData(nodes, count, last, first_id, (0, 0), count, [])
    if kind >= Type.STREAM_LISTPACKS_2:
        stream.first = yield from _read_id(feed, truncation_fault)
        stream.max_deleted = yield from _read_id(feed, truncation_fault)
        stream.entries_added = yield from feed.step(read_length, truncation_fault)
    if count != sum(len(node.entries) for node in nodes):
        raise RdbError(faults.STREAM_LENGTH_WRONG)
    names: set[bytes] = set()
    groups = yield from feed.step(read_length, faults.GROUPS_TRUNCATED)
    for _ in range(groups):
        stream.groups.append((yield from _read_group(feed, kind, names)))
    if kind >= Type.STREAM_LISTPACKS_4:
        yield from _skip_producers(feed)
    return stream


def _skip_producers(feed: Feed) -> Parsing[None]:
    """Skip the idempotency data: retention settings, producers' messages and two counters."""
    for _ in range(2):
        yield from feed.step(read_length)
    producers = yield from feed.step(read_length)
    for _ in range(producers):
        yield from feed.step(read_string)
        messages = yield from feed.step(read_length)
        for _ in range(messages):
            yield from feed.step(read_string)
            yield from _read_id(feed, faults.UNEXPECTED_END)
    for _ in range(2):
        yield from feed.step(read_length)


def _read_nodes(feed: Feed) -> Parsing[list[NodeData]]:
    nodes: list[NodeData] = []
    count = yield from feed.step(read_length, faults.STREAM_NODES_TRUNCATED)
    for _ in range(count):
        key = yield from feed.step(read_string, faults.STREAM_MASTER_ID_TRUNCATED)
        if len(key) != _ID_STRUCT.size:
            raise RdbError(faults.STREAM_MASTER_ID_SIZE)
        master: Id = _ID_STRUCT.unpack(key)
        blob = yield from feed.step(read_string, faults.STREAM_LISTPACK_TRUNCATED)
        elements = packed.listpack(blob)
        node = _read_node(master, elements) if elements else None
        if node is None:
            raise RdbError(faults.BAD_STREAM_LISTPACK)
        node.size = len(blob)
        if nodes and master <= nodes[-1].last:
            same = master == nodes[-1].master
            raise RdbError(faults.REPEATED_STREAM_LISTPACK if same else faults.BAD_STREAM_LISTPACK)
        nodes.append(node)
    return nodes


def _read_node(master: Id, elements: list[bytes]) -> NodeData | None:
    """Decode a node from the elements of its listpack; return None if they are invalid."""
    try:
        present, deleted, width = int(elements[0]), int(elements[1]), int(elements[2])
        fields = elements[3 : 3 + width]
        at = 4 + width
        if min(present, deleted, width) < 0 or elements[at - 1] != b"0":
            return None
        node = NodeData(master, fields, [], [], master)
        while at < len(elements):
            begin = at
            flags = int(elements[at])
            entry = (
                (master[0] + int(elements[at + 1])) % _ID_MODULUS,
                (master[1] + int(elements[at + 2])) % _ID_MODULUS,
            )
            at += 3
            if flags & _FLAG_SAME_FIELDS:
                words = [b""] * (2 * width)
                words[::2] = fields
                words[1::2] = elements[at : at + width]
                at += width
            else:
                field_count = int(elements[at])
                if field_count < 0:
                    return None
                at += 1
                words = elements[at : at + 2 * field_count]
                at += 2 * field_count
            if int(elements[at]) != at - begin or not _can_follow(node, entry):
                return None
            at += 1
            node.last = entry
            (node.deleted if flags & _FLAG_DELETED else node.entries).append((entry, words))
    except ValueError, IndexError:
        return None
    return node if len(node.entries) == present and len(node.deleted) == deleted else None


def _can_follow(node: NodeData, entry: Id) -> bool:
    """Return whether an ID may come next in a node. The first entry may equal the master ID."""
    is_first = not node.entries and not node.deleted and entry == node.master
    return is_first or entry > node.last


def _read_id(feed: Feed, truncation_fault: Fault) -> Parsing[Id]:
    """Read a stream ID that is stored as two RDB lengths."""
    milliseconds = yield from feed.step(read_length, truncation_fault)
    number = yield from feed.step(read_length, truncation_fault)
    return milliseconds, number


def _read_raw_id(feed: Feed, truncation_fault: Fault) -> Parsing[Id]:
    """Read a stream ID that is stored as 16 big-endian bytes."""
    raw = yield from feed.step(_read_id_bytes, truncation_fault)
    found: Id = _ID_STRUCT.unpack(raw)
    return found


def _read_id_bytes(data: bytes, at: int) -> tuple[bytes, int]:
    return read_fixed(data, at, _ID_STRUCT.size)


def _read_time(feed: Feed, truncation_fault: Fault) -> Parsing[int]:
    raw = yield from feed.step(_read_time_bytes, truncation_fault)
    found: int = _TIME_STRUCT.unpack(raw)[0]
    return found


def _read_time_bytes(data: bytes, at: int) -> tuple[bytes, int]:
    return read_fixed(data, at, _TIME_STRUCT.size)


def _read_group(feed: Feed, kind: int, names: set[bytes]) -> Parsing[GroupData]:
    """Read a consumer group, whose name must not be in `names` yet."""
    name = yield from feed.step(read_string, faults.GROUP_NAME_TRUNCATED)
    last = yield from _read_id(feed, faults.GROUP_ID_TRUNCATED)
    read = None
    if kind >= Type.STREAM_LISTPACKS_2:
        number = yield from feed.step(read_length, faults.GROUP_OFFSET_TRUNCATED)
        read = number if number <= _INT64_MAX else None
    if name in names:
        raise RdbError(faults.duplicated_group(name))
    names.add(name)
    group = GroupData(name, last, read)
    count = yield from feed.step(read_length, faults.PENDING_COUNT_TRUNCATED)
    for _ in range(count):
        entry = yield from _read_raw_id(feed, faults.PENDING_ID_TRUNCATED)
        delivered_ms = yield from _read_time(feed, faults.PENDING_TRUNCATED)
        delivery_count = yield from feed.step(read_length, faults.PENDING_TRUNCATED)
        if entry in group.pending:
            raise RdbError(faults.DUPLICATE_PENDING)
        group.pending[entry] = delivered_ms, delivery_count
    unclaimed = set(group.pending)
    known: set[bytes] = set()
    count = yield from feed.step(read_length, faults.CONSUMERS_TRUNCATED)
    for _ in range(count):
        group.consumers.append((yield from _read_consumer(feed, kind, group, unclaimed, known)))
    if kind >= Type.STREAM_LISTPACKS_5 and (yield from feed.step(read_length)):
        raise UnsupportedError(_XNACK_UNSUPPORTED)
    if unclaimed:
        raise RdbError(faults.PENDING_WITHOUT_CONSUMER)
    return group


_XNACK_UNSUPPORTED = (
    "it is a stream with pending entries that no consumer owns (XNACK), which this server does not "
    "support"
)


def _read_consumer(
    feed: Feed, kind: int, group: GroupData, unclaimed: set[Id], names: set[bytes]
) -> Parsing[ConsumerData]:
    """Read a consumer, and remove its pending IDs from the group's `unclaimed` set."""
    name = yield from feed.step(read_string, faults.CONSUMER_NAME_TRUNCATED)
    if name in names:
        raise RdbError(faults.DUPLICATE_CONSUMER)
    names.add(name)
    seen_ms = yield from _read_time(feed, faults.SEEN_TIME_TRUNCATED)
    if kind >= Type.STREAM_LISTPACKS_3:
        yield from _read_time(feed, faults.SEEN_TIME_TRUNCATED)
    count = yield from feed.step(read_length, faults.CONSUMER_PENDING_COUNT_TRUNCATED)
    pending = []
    for _ in range(count):
        entry = yield from _read_raw_id(feed, faults.CONSUMER_PENDING_ID_TRUNCATED)
        if entry not in group.pending:
            raise RdbError(faults.CONSUMER_PENDING_UNKNOWN)
        if entry not in unclaimed:
            raise RdbError(faults.CONSUMER_PENDING_TAKEN)
        unclaimed.remove(entry)
        pending.append(entry)
    return ConsumerData(name, seen_ms, pending)


# -- writing ------------------------------------------------------------------------------------


def write_stream(
    stream: StreamData, nodes: Iterable[NodeData], count: int, write: WriteString = string
) -> Iterator[bytes]:
    """Encode a stream as type 19, in pieces.

    Args:
        stream: The metadata and groups. Its own `nodes` are ignored.
        nodes: The nodes, which may be generated lazily.
        count: The number of nodes.
        write: The string encoder.
    """
    yield length(count)
    for node in nodes:
        key = length(_ID_STRUCT.size) + _ID_STRUCT.pack(*node.master)  # too short to be compressed
        yield key + write(write_node(node))
    ids = (stream.last, stream.first, stream.max_deleted)
    numbers = [
        stream.length,
        *(part for stream_id in ids for part in stream_id),
        stream.entries_added,
    ]
    yield b"".join([length(number) for number in [*numbers, len(stream.groups)]])
    for group in stream.groups:
        yield from _write_group(group, write)


def write_node(node: NodeData) -> bytes:
    """Encode a node as a listpack."""
    fields = node.fields
    out = [integer(number) for number in (len(node.entries), len(node.deleted), len(fields))]
    out += map(element, fields)
    out.append(integer(0))
    marked = [(entry, 0) for entry in node.entries]
    if node.deleted:
        marked = sorted(marked + [(entry, _FLAG_DELETED) for entry in node.deleted])
    for ((milliseconds, number), words), mark in marked:
        names = words[::2]
        same = names == fields
        out += (
            integer(mark | (_FLAG_SAME_FIELDS if same else 0)),
            integer(_difference(milliseconds, node.master[0])),
            integer(_difference(number, node.master[1])),
        )
        if same:
            out += map(element, words[1::2])
            element_count = 3 + len(fields)
        else:
            out.append(integer(len(names)))
            out += map(element, words)
            element_count = 4 + len(words)
        out.append(integer(element_count))
    return listpack_of(out)


def _difference(number: int, base: int) -> int:
    """Subtract unsigned integers and wrap the result to a signed 64-bit integer, as C does."""
    return (number - base + _INT64_MAX + 1) % _ID_MODULUS - _INT64_MAX - 1


def _write_group(group: GroupData, write: WriteString) -> Iterator[bytes]:
    read = ENTRIES_READ_UNKNOWN if group.entries_read is None else group.entries_read
    yield write(group.name) + b"".join([length(number) for number in (*group.last, read)])
    yield length(len(group.pending))
    for entry, (delivered_ms, delivery_count) in sorted(group.pending.items()):
        yield b"%b%b%b" % (
            _ID_STRUCT.pack(*entry),
            _TIME_STRUCT.pack(delivered_ms),
            length(delivery_count),
        )
    yield length(len(group.consumers))
    for consumer in group.consumers:
        head = (
            write(consumer.name),
            _TIME_STRUCT.pack(consumer.seen_ms),
            length(len(consumer.pending)),
        )
        yield b"".join([*head, *(_ID_STRUCT.pack(*entry) for entry in sorted(consumer.pending))])
