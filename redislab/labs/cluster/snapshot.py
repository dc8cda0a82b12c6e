"""Snapshots of a `ClusterLab`, and a parser for CLUSTER NODES."""

from bisect import bisect_left
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from itertools import groupby
from typing import Any

from redislab.cluster.model import is_node_id
from redislab.labs.core.snapshot import NodeSnapshot

SlotRange = tuple[int, int]
OwnedRange = tuple[int, int, str]
"""A contiguous slot range and its owner: (first slot, last slot, node name)."""


@dataclass(frozen=True, slots=True)
class NodeView:
    """One line of CLUSTER NODES: a node as another node, or the node itself, sees it.

    Attributes:
        id: The node ID, 40 hexadecimal digits.
        name: The node's name in the lab, or its address if it is not part of the lab.
        flags: "master", "slave", "fail?", "fail", ...
        master: The name of its master; empty for a master.
        epoch: Its config epoch.
        linked: Whether the bus link to it is connected.
        slots: The slot ranges that it serves.
        migrating, importing: The slots in migration, each with the node at the other end.
    """

    id: str
    name: str
    flags: tuple[str, ...]
    master: str
    epoch: int
    linked: bool
    slots: tuple[SlotRange, ...]
    migrating: tuple[tuple[int, str], ...] = ()
    importing: tuple[tuple[int, str], ...] = ()

    @property
    def suspected(self) -> bool:
        """Whether the observing node considers this node unreachable (PFAIL)."""
        return "fail?" in self.flags

    @property
    def failed(self) -> bool:
        """Whether a majority of the masters considers this node unreachable (FAIL)."""
        return "fail" in self.flags

    @property
    def bits(self) -> int:
        """The node's slots as a bitmask."""
        return sum((1 << last + 1) - (1 << first) for first, last in self.slots)

    @property
    def count(self) -> int:
        """The number of slots that the node serves."""
        return sum(last - first + 1 for first, last in self.slots)


@dataclass(frozen=True, slots=True)
class Member:
    """A cluster node's own state and its view of the cluster.

    Attributes:
        node: The node's own state.
        ok: Whether it reports `cluster_state:ok`; None if it does not respond.
        sights: Its view of every node, including itself, by name.
    """

    node: NodeSnapshot
    ok: bool | None
    sights: Mapping[str, NodeView]

    @property
    def myself(self) -> NodeView | None:
        """The node's own line of CLUSTER NODES, or None if it does not respond."""
        return self.sights.get(self.node.name)


@dataclass(frozen=True, slots=True)
class ClusterSnapshot:
    """The state of a `ClusterLab` at a point in time.

    Attributes:
        time: The lab time, in seconds.
        members: All nodes, in start order.
        cuts: The active cuts, as (from, to).
        delays: The active delays, as (a, b, one-way seconds).
    """

    time: float
    members: tuple[Member, ...]
    cuts: tuple[tuple[str, str], ...] = ()
    delays: tuple[tuple[str, str, float], ...] = ()

    @property
    def ok(self) -> bool:
        """Whether at least one node responds, and all that do report `cluster_state:ok`."""
        states = [each.ok for each in self.members if each.ok is not None]
        return bool(states) and all(states)

    @property
    def fully_meshed(self) -> bool:
        """Whether all running nodes respond and know each other."""
        up = [each for each in self.members if each.node.up]
        ids = {each.myself.id for each in up if each.myself is not None}
        known = [{view.id for view in each.sights.values()} for each in up]
        return len(ids) == len(up) and all(ids <= known_ids for known_ids in known)

    @property
    def settled(self) -> bool:
        """Whether the cluster is up, all views agree, and all replication links are up."""
        views = {
            tuple(sorted((name, view.slots, view.master) for name, view in each.sights.items()))
            for each in self.members
            if each.ok is not None
        }
        linked = all(
            each.node.info.get("master_link_status", "up") == "up"
            for each in self.members
            if each.node.up
        )
        return self.ok and len(views) == 1 and linked

    def owner(self, slot: int) -> str:
        """Return the master that claims a slot with the highest epoch, or "" if none does."""
        claims = [
            (view.epoch, each.node.name)
            for each in self.members
            if (view := each.myself) is not None and "master" in view.flags
            for first, last in view.slots
            if first <= slot <= last
        ]
        return max(claims, default=(0, ""))[1]

    def slot_ranges(self) -> tuple[OwnedRange, ...]:
        """Return the slot ranges with their owners, in slot order, omitting unserved slots."""
        claims = [
            (view.epoch, each.node.name, view.slots)
            for each in self.members
            if (view := each.myself) is not None and "master" in view.flags
        ]
        # The highest epoch comes last and wins.
        return overlay_ranges(
            [(first, last, name) for _, name, slots in sorted(claims) for first, last in slots]
        )

    def claims(self) -> dict[str, int]:
        """Return the slots that each master claims for itself, as bitmasks by name."""
        return {
            each.node.name: own.bits
            for each in self.members
            if (own := each.myself) is not None and "master" in own.flags and own.slots
        }

    def migrations(self) -> tuple[tuple[int, str, str], ...]:
        """Return the migrations that either end reports, as (slot, source, target)."""
        found = set()
        for each in self.members:
            if (own := each.myself) and not own.master:  # Valkey's replicas repeat their masters'
                found |= {(slot, own.name, target) for slot, target in own.migrating}
                found |= {(slot, source, own.name) for slot, source in own.importing}
        return tuple(sorted(found))

    def to_dict(self) -> dict[str, Any]:
        """Return the snapshot as JSON-serializable data."""
        return asdict(self)


def to_slot_ranges(owners: Mapping[int, str]) -> tuple[OwnedRange, ...]:
    """Compress a slot map into contiguous ranges, in slot order."""
    return overlay_ranges([(slot, slot, name) for slot, name in owners.items()])


def overlay_ranges(layers: Sequence[tuple[int, int, str | None]]) -> tuple[OwnedRange, ...]:
    """Flatten overlapping (first, last, owner) ranges into contiguous ones, in slot order.

    Later ranges win, and an owner of None leaves its slots unserved.
    """
    # Views call this for every frame, so it visits the ranges' bounds and not all 16,384 slots.
    bounds = sorted({bound for first, last, _ in layers for bound in (first, last + 1)})
    owners: list[str | None] = [None] * len(bounds)
    for first, last, owner in layers:
        start, end = bisect_left(bounds, first), bisect_left(bounds, last + 1)
        owners[start:end] = [owner] * (end - start)
    found: list[OwnedRange] = []
    start = 0
    for owner, group in groupby(owners):
        end = start + len(list(group))
        if owner is not None:
            found.append((bounds[start], bounds[end] - 1, owner))
        start = end
    return tuple(found)


def parse_cluster_nodes(text: str, names: Mapping[str, str]) -> dict[str, NodeView]:
    """Parse a CLUSTER NODES reply into views by node name.

    Args:
        text: The reply.
        names: The lab's node names by address, such as "127.0.0.1:7001".
    """
    rows = [line.split() for line in text.splitlines()]
    rows = [row for row in rows if len(row) >= 8 and is_node_id(row[0])]
    by_id = {row[0]: names.get(_address(row[1]), _address(row[1])) for row in rows}
    return {view.name: view for view in (_parse_node_line(row, by_id) for row in rows)}


def _address(field: str) -> str:
    """Return the "host:port" part of a CLUSTER NODES address, without the bus port."""
    return field.partition("@")[0]


def _parse_node_line(row: list[str], by_id: Mapping[str, str]) -> NodeView:
    ranges = [word for word in row[8:] if not word.startswith("[")]
    markers = [word.strip("[]") for word in row[8:] if word.startswith("[")]
    ends = [item.partition("-") for item in ranges]
    return NodeView(
        id=row[0],
        name=by_id[row[0]],
        flags=tuple(row[2].split(",")),
        master=by_id.get(row[3], ""),
        epoch=int(row[6]),
        linked=row[7] == "connected",
        slots=tuple((int(first), int(last or first)) for first, _, last in ends),
        migrating=_parse_migrations(markers, "->-", by_id),
        importing=_parse_migrations(markers, "-<-", by_id),
    )


def _parse_migrations(
    markers: list[str], arrow: str, by_id: Mapping[str, str]
) -> tuple[tuple[int, str], ...]:
    """Return (slot, other node) for each CLUSTER NODES migration marker with this arrow."""
    parts = [marker.split(arrow) for marker in markers if arrow in marker]
    return tuple((int(slot), by_id.get(other, other)) for slot, other in parts)
