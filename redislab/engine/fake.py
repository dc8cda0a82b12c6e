"""The adapter to fakeredis, whose stream class is the value type of streams here.

This is the only module that imports fakeredis or uses its private names. Because of those names,
pyproject.toml limits fakeredis to a range of versions. Only the stream's entry storage is used: the
entries, and how Redis would pack them into nodes, which determines approximate trimming. The
commands are in `streams.py` and its sibling modules; consumer groups are our own (`groups.py`).
"""

from __future__ import annotations

import sys
from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from copy import copy
from importlib import import_module
from importlib.util import find_spec
from types import ModuleType
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from redislab.engine.groups import Group
from redislab.engine.sizes import allocated
from redislab.engine.stream_ids import GREATEST, LEAST, StreamId
from redislab.engine.values import UNWEIGHED, EncodingLimits, type_names

if TYPE_CHECKING:
    from fakeredis.model._stream import StreamEntryKey, XStream, _StreamNode


def _stream_module() -> ModuleType:
    """Import the one fakeredis module that is needed, without the rest of the package.

    The rest pulls in clients and, if installed, numpy, and takes a second to load. So the module is
    imported under empty stub packages that are removed afterward, which leaves a later `import
    fakeredis` unaffected.
    """
    name = "fakeredis.model._stream"
    if "fakeredis" in sys.modules:
        return import_module(name)
    spec = find_spec("fakeredis")
    if spec is None or not spec.submodule_search_locations:
        return import_module(name)  # raises the usual ImportError
    (folder, *_) = spec.submodule_search_locations
    for package, place in (("fakeredis", folder), ("fakeredis.model", f"{folder}/model")):
        sys.modules[package] = ModuleType(package)
        sys.modules[package].__path__ = [place]
    try:
        return import_module(name)
    finally:
        for each in [each for each in sys.modules if each.partition(".")[0] == "fakeredis"]:
            del sys.modules[each]


if not TYPE_CHECKING:
    _found = _stream_module()
    StreamEntryKey, XStream, _StreamNode = (
        _found.StreamEntryKey,
        _found.XStream,
        _found._StreamNode,
    )

Entry = tuple[StreamId, list[bytes]]  # an ID, and alternating fields and values


class Stream(XStream):
    """A fakeredis stream, extended with the deleted entries that Redis retains.

    Attributes:
        tombstones: The entries deleted from nodes that still exist, by the node's master ID and
            then by entry ID. Redis only marks such entries, so they stay in their node, including
            in DUMP payloads and files.
        weight: The size of the nodes in bytes (see `values.py`).
    """

    def __init__(self) -> None:
        super().__init__()
        self.gone: dict[StreamId, dict[StreamId, list[bytes]]] = {}
        self.weight = UNWEIGHED


type_names[Stream] = b"stream"


def ids(stream: Stream) -> Sequence[StreamId]:
    """The ids of all entries, in order."""
    return stream._ids


def fields(stream: Stream, entry: StreamId) -> list[bytes] | None:
    """The fields and values of an entry, or None if there is none with that id."""
    return _contents(stream).get(entry)


def entries(
    stream: Stream,
    first: StreamId = LEAST,
    last: StreamId = GREATEST,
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
    last = max(nodes(stream) - 1, 0)
    stream.weight -= _weight(stream._nodes[last:])
    stream.add(
        words,
        StreamEntryKey(*entry),
        limits.stream_node_max_entries,
        limits.stream_node_max_bytes,
    )
    stream.weight += _weight(stream._nodes[last:])


def delete(stream: Stream, entry: StreamId) -> bool:
    """Delete an entry and return whether it existed."""
    if entry not in _contents(stream):
        return False
    node = stream._nodes[bisect_right(stream._nodes, entry, key=_master_of) - 1]
    _keep(stream, node, [entry])
    count = nodes(stream)
    stream.weight -= allocated(node.lp_bytes)
    stream._delete_at(bisect_left(ids(stream), entry))
    if nodes(stream) < count:
        _forget(stream)
    else:
        stream.weight += allocated(node.lp_bytes)
    return True


def trim(
    stream: Stream, length: int | None, least: StreamId | None, limit: int, *, exactly: bool
) -> int:
    """Trim the oldest entries down to a length or a minimum ID; return the number removed.

    Unless `exactly` is set, only whole nodes are removed, and at most `limit` entries if given.
    """
    threshold = None if least is None else StreamEntryKey(*least)
    count = nodes(stream)
    if exactly:
        _keep_trimmed(stream, length, least)
    head = _trimmable(stream, length, least, limit)
    stream.weight -= _weight(head)
    removed = stream.trim(length, threshold, approx=not exactly, limit=limit)
    stream.weight += _weight(head[count - nodes(stream) :])
    if nodes(stream) < count:
        _forget(stream)
    return removed


def nodes(stream: Stream) -> int:
    """Return the number of nodes."""
    return len(stream._nodes)


def weigh(stream: Stream) -> int:
    """Compute the bytes of all nodes."""
    return _weight(stream._nodes)


def last_node_bytes(stream: Stream) -> int:
    """The bytes of the last node of a stream that has one."""
    return allocated(stream._nodes[-1].lp_bytes)


def first_of_nodes(stream: Stream) -> StreamId:
    """Return the first node's master ID, deleted or not; the greatest ID if there are no nodes."""
    return stream._nodes[0].master_id if stream._nodes else GREATEST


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
    gone: list[Entry]
    size: int


def packing(stream: Stream) -> list[Node]:
    """The nodes that hold the entries, in order."""
    return [
        Node(
            node.master_id,
            node.master_fields,
            node.last_id,
            node.live,
            sorted(stream.gone.get(node.master_id, {}).items()),
            node.lp_bytes,
        )
        for node in stream._nodes
    ]


def assemble(packed: list[Node], contents: list[Entry]) -> Stream:
    """A stream of these nodes and entries, without groups; its counters have yet to be set."""
    stream = Stream()
    stream.gone = {node.master: dict(node.gone) for node in packed if node.gone}
    stream._ids = [StreamEntryKey(*entry) for entry, _ in contents]
    stream._values_dict = dict(zip(stream._ids, (words for _, words in contents), strict=True))
    stream._nodes = [
        _StreamNode(
            StreamEntryKey(*node.master),
            node.fields,
            StreamEntryKey(*node.last),
            node.live,
            len(node.gone),
            node.size,
        )
        for node in packed
    ]
    return stream


def first_id(stream: Stream) -> StreamId:
    """Return the ID of the first entry, or 0-0 if there are no entries."""
    return stream.first_id


def last_id(stream: Stream) -> StreamId:
    """The id of the last entry that was ever added."""
    return stream.last_id


def max_deleted_id(stream: Stream) -> StreamId:
    """Return the greatest ID that XDEL has deleted, or 0-0 if there is none."""
    return stream.max_deleted_id


def entries_added(stream: Stream) -> int:
    """How many entries were ever added."""
    return stream.entries_added


def set_counters(
    stream: Stream, last: StreamId, added: int | None = None, deleted: StreamId | None = None
) -> None:
    """Set the last ID, entries-added count and max deleted ID; None leaves a value unchanged."""
    stream._last_id = StreamEntryKey(*last)
    if added is not None:
        stream._entries_added = added
    if deleted is not None:
        stream._max_deleted_id = StreamEntryKey(*deleted)


def groups(stream: Stream) -> dict[bytes, Group]:
    """The consumer groups by name."""
    return cast("dict[bytes, Group]", stream._groups)


def duplicate(stream: Stream) -> Stream:
    """Return an independent copy of a stream."""
    twin = copy(stream)
    twin._ids = stream._ids.copy()
    twin._values_dict = stream._values_dict.copy()  # the values are never mutated
    twin._nodes = [copy(node) for node in stream._nodes]
    twin.gone = {master: entries.copy() for master, entries in stream.gone.items()}
    copied: dict[bytes, Any] = {name: group.copy() for name, group in groups(stream).items()}
    twin._groups = copied
    return twin


def _weight(some: list[_StreamNode]) -> int:
    return sum([allocated(node.lp_bytes) for node in some])


def _trimmable(
    stream: Stream, length: int | None, least: StreamId | None, limit: int
) -> list[_StreamNode]:
    """The first nodes, as far as a trim can reach."""
    if length is None:
        reach = bisect_left(stream._nodes, least or LEAST, key=_last_of)
    else:
        excess = len(stream) - length
        if excess <= 0:
            return []
        reach = bisect_left(stream._nodes, ids(stream)[excess - 1], key=_last_of)
    # Every node has at least one entry, so a limit on entries is also one on nodes.
    return stream._nodes[: min(reach, limit or reach) + 1]


def _keep(stream: Stream, node: _StreamNode, taken: Sequence[StreamId]) -> None:
    """Record entries that are about to be deleted from a node."""
    values = _contents(stream)
    kept = stream.gone.setdefault(node.master_id, {})
    kept.update((entry, values[entry]) for entry in taken)


def _keep_trimmed(stream: Stream, length: int | None, least: StreamId | None) -> None:
    """Record the entries that an exact trim will delete from the first remaining node."""
    all_ids = ids(stream)
    if length is None:
        end = bisect_left(all_ids, least or LEAST)
        at = bisect_left(stream._nodes, least or LEAST, key=_last_of)
    else:
        end = len(all_ids) - length
        if not 0 < end < len(all_ids):
            return
        at = bisect_right(stream._nodes, all_ids[end], key=_master_of) - 1
    if at < nodes(stream):
        node = stream._nodes[at]
        if taken := all_ids[bisect_left(all_ids, node.master_id) : end]:
            _keep(stream, node, taken)


def _forget(stream: Stream) -> None:
    """Drop the tombstones of nodes that have been removed."""
    if stream.gone:
        masters = {node.master_id for node in stream._nodes}
        stream.gone = {master: kept for master, kept in stream.gone.items() if master in masters}


def _master_of(node: _StreamNode) -> StreamId:
    master: StreamId = node.master_id
    return master


def _last_of(node: _StreamNode) -> StreamId:
    last: StreamId = node.last_id
    return last


def _contents(stream: Stream) -> dict[StreamId, list[bytes]]:
    """Fields and values by id."""
    return cast("dict[StreamId, list[bytes]]", stream._values_dict)
