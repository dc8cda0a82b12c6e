"""fakeredis behind one adapter: its stream, which is the value type of streams here.

This is the only module that imports fakeredis or touches its private names, and the version is
pinned exactly. Of its stream is used what holds the entries: which of them there are, and how Redis
would pack them into nodes, by which approximate trimming goes. What a stream's entries and groups
mean to commands stands in `streams.py` and the modules beside it; consumer groups are our own
(`groups.py`).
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
    """The one module of fakeredis that is used, and not all the others.

    They bring clients, numpy where it is installed, and a second of waiting. So the module is
    imported below empty packages, which are gone when it is there: whoever imports fakeredis gets
    it as it is.
    """
    name = "fakeredis.model._stream"
    if "fakeredis" in sys.modules:
        return import_module(name)
    spec = find_spec("fakeredis")
    if spec is None or not spec.submodule_search_locations:
        return import_module(name)  # which says what is missing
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

Entry = tuple[StreamId, list[bytes]]  # an id, and fields and values in turn


class Stream(XStream):
    """A stream of fakeredis, with what it forgets and Redis does not.

    Attributes:
        gone: the entries that were deleted from nodes that are still there: the master of the node
            to their ids to their fields and values. Redis leaves them where they are and marks
            them, and they go where their node goes, into DUMP and files.
        weight: the bytes of its nodes (see `values.py`).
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
    """Delete an entry; tell whether it was there."""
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
    """Remove the oldest entries, down to a length or to an id, and return how many they were.

    Unless `exactly`, only whole nodes go, and with a `limit` not more entries than that.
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
    """How many nodes hold the entries."""
    return len(stream._nodes)


def weigh(stream: Stream) -> int:
    """Compute the bytes of all nodes."""
    return _weight(stream._nodes)


def last_node_bytes(stream: Stream) -> int:
    """The bytes of the last node of a stream that has one."""
    return allocated(stream._nodes[-1].lp_bytes)


def first_of_nodes(stream: Stream) -> StreamId:
    """The id of the first entry in the first node, deleted or not; the greatest one of nothing."""
    return stream._nodes[0].master_id if stream._nodes else GREATEST


class Node(NamedTuple):
    """One node of a stream, as Redis packs entries.

    Attributes:
        master: the id of its first entry, which may be deleted.
        fields: the names of the fields of that one.
        last: the id of its last entry, deleted or not.
        live: how many entries there are.
        gone: the entries that were deleted and still take space, in order.
        size: what it takes, in bytes.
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
    """The id of the first entry; the least one if there are no entries."""
    return stream.first_id


def last_id(stream: Stream) -> StreamId:
    """The id of the last entry that was ever added."""
    return stream.last_id


def max_deleted_id(stream: Stream) -> StreamId:
    """The greatest id that XDEL has deleted; the least one if there is none."""
    return stream.max_deleted_id


def entries_added(stream: Stream) -> int:
    """How many entries were ever added."""
    return stream.entries_added


def set_counters(
    stream: Stream, last: StreamId, added: int | None = None, deleted: StreamId | None = None
) -> None:
    """Set what a stream remembers of entries that are gone; None leaves a figure as it is."""
    stream._last_id = StreamEntryKey(*last)
    if added is not None:
        stream._entries_added = added
    if deleted is not None:
        stream._max_deleted_id = StreamEntryKey(*deleted)


def groups(stream: Stream) -> dict[bytes, Group]:
    """The consumer groups by name."""
    return cast("dict[bytes, Group]", stream._groups)


def duplicate(stream: Stream) -> Stream:
    """An equal stream of its own."""
    twin = copy(stream)
    twin._ids = stream._ids.copy()
    twin._values_dict = stream._values_dict.copy()  # what is in it never changes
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
    """Keep entries that are about to be deleted from a node."""
    values = _contents(stream)
    kept = stream.gone.setdefault(node.master_id, {})
    kept.update((entry, values[entry]) for entry in taken)


def _keep_trimmed(stream: Stream, length: int | None, least: StreamId | None) -> None:
    """Keep what an exact trim is about to delete from the first node that it leaves."""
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
    """Forget the deleted entries of nodes that have gone themselves."""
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
