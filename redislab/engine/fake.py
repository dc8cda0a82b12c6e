"""The adapter to fakeredis, whose stream class is the value type of streams here.

This is the only module that imports fakeredis or uses its private names. Because of those names,
pyproject.toml limits fakeredis to a range of versions. Only the stream's entry storage is used: the
entries, and how Redis would pack them into nodes, which determines approximate trimming. The
commands are in `streams.py` and its sibling modules; consumer groups are our own (`groups.py`).

fakeredis is imported for a process's first stream, which stalls that one command, unless
`load_storage` was called before.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from copy import copy
from functools import cache
from importlib import import_module
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from redislab.engine.groups import Group
from redislab.engine.sizes import allocated
from redislab.engine.stream_ids import MAX_ID, MIN_ID, StreamId
from redislab.engine.values import UNKNOWN_WEIGHT, EncodingLimits, type_names

if TYPE_CHECKING:
    from fakeredis.model._stream import XStream, _StreamNode

Entry = tuple[StreamId, list[bytes]]  # an ID, and alternating fields and values


class Stream:
    """A fakeredis stream, with the deleted entries that Redis retains.

    Attributes:
        storage: The fakeredis stream. Only this module uses it.
        tombstones: The entries deleted from nodes that still exist, by the node's master ID and
            then by entry ID. Redis only marks such entries, so they stay in their node, including
            in DUMP payloads and files.
        weight: The size of the nodes in bytes (see `values.py`).
    """

    def __init__(self) -> None:
        self.storage: XStream = _model().XStream()
        self.tombstones: dict[StreamId, dict[StreamId, list[bytes]]] = {}
        self.weight = UNKNOWN_WEIGHT

    def __len__(self) -> int:
        return len(self.storage._ids)


type_names[Stream] = b"stream"


def load_storage() -> None:
    """Import fakeredis now, so that no command has to wait for it."""
    _model()


def ids(stream: Stream) -> Sequence[StreamId]:
    """The ids of all entries, in order."""
    return stream.storage._ids


def fields(stream: Stream, entry: StreamId) -> list[bytes] | None:
    """The fields and values of an entry, or None if there is none with that id."""
    return _contents(stream).get(entry)


def entries(
    stream: Stream,
    first: StreamId = MIN_ID,
    last: StreamId = MAX_ID,
    count: int = 0,
    *,
    backwards: bool = False,
) -> list[Entry]:
    """The entries of an interval, at most `count` of them if that is not 0."""
    all_ids, values = ids(stream), _contents(stream)
    start, end = bisect_left(all_ids, first), bisect_right(all_ids, last)
    if backwards:
        if count:
            start = max(start, end - count)
        return [(entry, values[entry]) for entry in reversed(all_ids[start:end])]
    if count:
        end = min(end, start + count)
    return [(entry, values[entry]) for entry in all_ids[start:end]]


def append(stream: Stream, entry: StreamId, words: list[bytes], limits: EncodingLimits) -> None:
    """Add an entry whose id is greater than all before."""
    last = max(node_count(stream) - 1, 0)
    stream.weight -= _allocated_bytes(stream.storage._nodes[last:])
    stream.storage.add(
        words,
        _model().StreamEntryKey(*entry),
        limits.stream_node_max_entries,
        limits.stream_node_max_bytes,
    )
    stream.weight += _allocated_bytes(stream.storage._nodes[last:])


def delete(stream: Stream, entry: StreamId) -> bool:
    """Delete an entry and return whether it existed."""
    if entry not in _contents(stream):
        return False
    node = stream.storage._nodes[bisect_right(stream.storage._nodes, entry, key=_master_id_of) - 1]
    _add_tombstones(stream, node, [entry])
    count = node_count(stream)
    stream.weight -= allocated(node.lp_bytes)
    stream.storage._delete_at(bisect_left(ids(stream), entry))
    if node_count(stream) < count:
        _prune_tombstones(stream)
    else:
        stream.weight += allocated(node.lp_bytes)
    return True


def trim(
    stream: Stream, length: int | None, min_id: StreamId | None, limit: int, *, exactly: bool
) -> int:
    """Trim the oldest entries down to a length or a minimum ID; return the number removed.

    Unless `exactly` is set, only whole nodes are removed, and at most `limit` entries if given.
    """
    threshold = None if min_id is None else _model().StreamEntryKey(*min_id)
    count = node_count(stream)
    if exactly:
        _add_trim_tombstones(stream, length, min_id)
    head = _trimmable(stream, length, min_id, limit)
    stream.weight -= _allocated_bytes(head)
    removed = stream.storage.trim(length, threshold, approx=not exactly, limit=limit)
    stream.weight += _allocated_bytes(head[count - node_count(stream) :])
    if node_count(stream) < count:
        _prune_tombstones(stream)
    return removed


def node_count(stream: Stream) -> int:
    """Return the number of listpack nodes that hold a stream's entries."""
    return len(stream.storage._nodes)


def weigh(stream: Stream) -> int:
    """Return the bytes allocated for all listpack nodes of a stream."""
    return _allocated_bytes(stream.storage._nodes)


def last_node_bytes(stream: Stream) -> int:
    """The bytes of the last node of a stream that has one."""
    return allocated(stream.storage._nodes[-1].lp_bytes)


def first_master_id(stream: Stream) -> StreamId:
    """Return the first node's master ID, deleted or not; the greatest ID if there are no nodes."""
    return stream.storage._nodes[0].master_id if stream.storage._nodes else MAX_ID


class Node(NamedTuple):
    """One node of a stream, as Redis packs entries.

    Attributes:
        master: The ID of the node's first entry, which may be deleted.
        fields: The field names of that entry.
        last: The ID of the node's last entry, deleted or not.
        live: The number of live entries.
        tombstones: The deleted entries that still take up space, in order.
        size: The node's size in bytes.
    """

    master: StreamId
    fields: list[bytes]
    last: StreamId
    live: int
    tombstones: list[Entry]
    size: int


def packed_nodes(stream: Stream) -> list[Node]:
    """The nodes that hold the entries, in order."""
    return [
        Node(
            node.master_id,
            node.master_fields,
            node.last_id,
            node.live,
            sorted(stream.tombstones.get(node.master_id, {}).items()),
            node.lp_bytes,
        )
        for node in stream.storage._nodes
    ]


def assemble(packed: list[Node], contents: list[Entry]) -> Stream:
    """A stream of these nodes and entries, without groups; its counters have yet to be set."""
    stream = Stream()
    stream.tombstones = {node.master: dict(node.tombstones) for node in packed if node.tombstones}
    stream.storage._ids = [_model().StreamEntryKey(*entry) for entry, _ in contents]
    stream.storage._values_dict = dict(
        zip(stream.storage._ids, (words for _, words in contents), strict=True)
    )
    stream.storage._nodes = [
        _model()._StreamNode(
            _model().StreamEntryKey(*node.master),
            node.fields,
            _model().StreamEntryKey(*node.last),
            node.live,
            len(node.tombstones),
            node.size,
        )
        for node in packed
    ]
    return stream


def first_id(stream: Stream) -> StreamId:
    """Return the ID of the first entry, or 0-0 if there are no entries."""
    return stream.storage.first_id


def last_id(stream: Stream) -> StreamId:
    """The id of the last entry that was ever added."""
    return stream.storage.last_id


def max_deleted_id(stream: Stream) -> StreamId:
    """Return the greatest ID that XDEL has deleted, or 0-0 if there is none."""
    return stream.storage.max_deleted_id


def entries_added(stream: Stream) -> int:
    """How many entries were ever added."""
    return stream.storage.entries_added


def set_counters(
    stream: Stream, last: StreamId, added: int | None = None, deleted: StreamId | None = None
) -> None:
    """Set the last ID, entries-added count and max deleted ID; None leaves a value unchanged."""
    stream.storage._last_id = _model().StreamEntryKey(*last)
    if added is not None:
        stream.storage._entries_added = added
    if deleted is not None:
        stream.storage._max_deleted_id = _model().StreamEntryKey(*deleted)


def groups(stream: Stream) -> dict[bytes, Group]:
    """The consumer groups by name."""
    return cast("dict[bytes, Group]", stream.storage._groups)


def duplicate(stream: Stream) -> Stream:
    """Return an independent copy of a stream."""
    twin = copy(stream)
    twin.storage = copy(stream.storage)
    twin.storage._ids = stream.storage._ids.copy()
    twin.storage._values_dict = stream.storage._values_dict.copy()  # the values are never mutated
    twin.storage._nodes = [copy(node) for node in stream.storage._nodes]
    twin.tombstones = {master: entries.copy() for master, entries in stream.tombstones.items()}
    copied: dict[bytes, Any] = {name: group.copy() for name, group in groups(stream).items()}
    twin.storage._groups = copied
    return twin


@cache
def _model() -> Any:
    """Import fakeredis for the first stream. It loads redis-py and numpy, which slow a start."""
    return import_module("fakeredis.model._stream")


def _allocated_bytes(some: list[_StreamNode]) -> int:
    return sum([allocated(node.lp_bytes) for node in some])


def _trimmable(
    stream: Stream, length: int | None, min_id: StreamId | None, limit: int
) -> list[_StreamNode]:
    """Return the oldest listpack nodes, up to the last one that a trim could affect."""
    if length is None:
        reach = bisect_left(stream.storage._nodes, min_id or MIN_ID, key=_last_id_of)
    else:
        excess = len(stream) - length
        if excess <= 0:
            return []
        reach = bisect_left(stream.storage._nodes, ids(stream)[excess - 1], key=_last_id_of)
    # Every node has at least one entry, so a limit on entries is also one on nodes.
    return stream.storage._nodes[: min(reach, limit or reach) + 1]


def _add_tombstones(stream: Stream, node: _StreamNode, taken: Sequence[StreamId]) -> None:
    """Record entries that are about to be deleted from a node."""
    values = _contents(stream)
    saved = stream.tombstones.setdefault(node.master_id, {})
    saved.update((entry, values[entry]) for entry in taken)


def _add_trim_tombstones(stream: Stream, length: int | None, min_id: StreamId | None) -> None:
    """Record the entries that an exact trim will delete from the first remaining node."""
    all_ids = ids(stream)
    if length is None:
        end = bisect_left(all_ids, min_id or MIN_ID)
        at = bisect_left(stream.storage._nodes, min_id or MIN_ID, key=_last_id_of)
    else:
        end = len(all_ids) - length
        if not 0 < end < len(all_ids):
            return
        at = bisect_right(stream.storage._nodes, all_ids[end], key=_master_id_of) - 1
    if at < node_count(stream):
        node = stream.storage._nodes[at]
        if taken := all_ids[bisect_left(all_ids, node.master_id) : end]:
            _add_tombstones(stream, node, taken)


def _prune_tombstones(stream: Stream) -> None:
    """Drop the tombstones of nodes that have been removed."""
    if stream.tombstones:
        masters = {node.master_id for node in stream.storage._nodes}
        stream.tombstones = {
            master: saved for master, saved in stream.tombstones.items() if master in masters
        }


def _master_id_of(node: _StreamNode) -> StreamId:
    master: StreamId = node.master_id
    return master


def _last_id_of(node: _StreamNode) -> StreamId:
    last: StreamId = node.last_id
    return last


def _contents(stream: Stream) -> dict[StreamId, list[bytes]]:
    """Fields and values by id."""
    return cast("dict[StreamId, list[bytes]]", stream.storage._values_dict)
