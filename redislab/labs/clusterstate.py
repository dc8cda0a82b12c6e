"""What a lab with a cluster knows at one moment: each node, and what it says of all others."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import Any

from redislab.cluster.model import is_name
from redislab.labs.snapshot import NodeSnapshot

Range = tuple[int, int]
Share = tuple[int, int, str]
"""The first and the last slot in a row that a node serves, and its name."""


@dataclass(frozen=True, slots=True)
class Sight:
    """A node as another one sees it, or as it sees itself: a line of CLUSTER NODES.

    Attributes:
        id: its 40 hexadecimal digits.
        name: in the lab; its address for a stranger.
        flags: "master", "slave", "fail?", "fail", ...
        master: the name of its master; empty for a master.
        epoch: of its slots.
        linked: whether there is a connection to it.
        slots: that it serves, as ranges.
        migrating, importing: slots on their way, and the node at the other end.
    """

    id: str
    name: str
    flags: tuple[str, ...]
    master: str
    epoch: int
    linked: bool
    slots: tuple[Range, ...]
    migrating: tuple[tuple[int, str], ...] = ()
    importing: tuple[tuple[int, str], ...] = ()

    @property
    def suspected(self) -> bool:
        """Whether it does not answer whoever says so (PFAIL)."""
        return "fail?" in self.flags

    @property
    def failed(self) -> bool:
        """Whether most masters agree on that (FAIL)."""
        return "fail" in self.flags

    @property
    def bits(self) -> int:
        """Its slots as a set of bits."""
        return sum((1 << last + 1) - (1 << first) for first, last in self.slots)

    @property
    def count(self) -> int:
        """How many slots it serves."""
        return sum(last - first + 1 for first, last in self.slots)


@dataclass(frozen=True, slots=True)
class Member:
    """A node of the cluster.

    Attributes:
        node: what it says of itself.
        ok: whether it takes the cluster to be up; None if it does not answer.
        sights: all nodes as it sees them, by name, itself among them.
    """

    node: NodeSnapshot
    ok: bool | None
    sights: Mapping[str, Sight]

    @property
    def self_sight(self) -> Sight | None:
        """Itself as it sees itself; None if it does not answer."""
        return self.sights.get(self.node.name)


@dataclass(frozen=True, slots=True)
class ClusterSnapshot:
    """A lab with a cluster at one moment.

    Attributes:
        time: seconds since the lab began.
        members: every node, in the order in which they were started.
        cuts: (from, to) of every cut that the lab has made and not healed.
        delays: (a, b, seconds one way) likewise.
    """

    time: float
    members: tuple[Member, ...]
    cuts: tuple[tuple[str, str], ...] = ()
    delays: tuple[tuple[str, str, float], ...] = ()

    @property
    def ok(self) -> bool:
        """Whether every node that answers takes the cluster to be up, and one does."""
        told = [each.ok for each in self.members if each.ok is not None]
        return bool(told) and all(told)

    @property
    def acquainted(self) -> bool:
        """Whether all nodes that run answer, and each knows all the others."""
        up = [each for each in self.members if each.node.up]
        ids = {each.self_sight.id for each in up if each.self_sight is not None}
        known = [{sight.id for sight in each.sights.values()} for each in up]
        return len(ids) == len(up) and all(ids <= some for some in known)

    @property
    def settled(self) -> bool:
        """Whether all that answer agree on who serves what, and every replica has its data."""
        views = {
            tuple(sorted((name, sight.slots, sight.master) for name, sight in each.sights.items()))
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
        """Who serves a slot, by the greatest epoch that anybody claims it with; "" for nobody."""
        claims = [
            (sight.epoch, each.node.name)
            for each in self.members
            if (sight := each.self_sight) is not None and "master" in sight.flags
            for first, last in sight.slots
            if first <= slot <= last
        ]
        return max(claims, default=(0, ""))[1]

    def shares(self) -> tuple[Share, ...]:
        """Who serves which slots, in their order; slots that nobody serves are left out."""
        claims = [
            (sight.epoch, each.node.name, sight.slots)
            for each in self.members
            if (sight := each.self_sight) is not None and "master" in sight.flags
        ]
        owners: dict[int, str] = {}
        for _, name, slots in sorted(claims):  # the greatest epoch last, for it is believed
            for first, last in slots:
                owners |= dict.fromkeys(range(first, last + 1), name)
        return in_shares(owners)

    def claims(self) -> dict[str, int]:
        """The slots of each node that says it serves some, as sets of bits."""
        return {
            each.node.name: own.bits
            for each in self.members
            if (own := each.self_sight) is not None and "master" in own.flags and own.slots
        }

    def moving(self) -> tuple[tuple[int, str, str], ...]:
        """The slots on their way, as either end says: the slot, its source and its target."""
        found = set()
        for each in self.members:
            if (own := each.self_sight) is not None:
                found |= {(slot, own.name, target) for slot, target in own.migrating}
                found |= {(slot, source, own.name) for slot, source in own.importing}
        return tuple(sorted(found))

    def to_dict(self) -> dict[str, Any]:
        """As plain data that turns into JSON."""
        return asdict(self)


def in_shares(owners: Mapping[int, str]) -> tuple[Share, ...]:
    """A table of slots as shares, in the order of the slots."""
    found: list[Share] = []
    for slot in sorted(owners):
        name = owners[slot]
        if found and found[-1][1:] == (slot - 1, name):
            found[-1] = (found[-1][0], slot, name)
        else:
            found.append((slot, slot, name))
    return tuple(found)


def read_sights(text: str, names: Mapping[str, str]) -> dict[str, Sight]:
    """CLUSTER NODES, by the names of the lab.

    Args:
        text: what a node answers.
        names: the lab's nodes by their addresses, "127.0.0.1:7001".
    """
    rows = [line.split() for line in text.splitlines()]
    rows = [row for row in rows if len(row) >= 8 and is_name(row[0])]
    by_id = {row[0]: names.get(_address(row[1]), _address(row[1])) for row in rows}
    return {sight.name: sight for sight in (_sight(row, by_id) for row in rows)}


def _address(field: str) -> str:
    return field.partition("@")[0]


def _sight(row: list[str], by_id: Mapping[str, str]) -> Sight:
    shares = [word for word in row[8:] if not word.startswith("[")]
    ways = [word.strip("[]") for word in row[8:] if word.startswith("[")]
    ends = [share.partition("-") for share in shares]
    return Sight(
        id=row[0],
        name=by_id[row[0]],
        flags=tuple(row[2].split(",")),
        master=by_id.get(row[3], ""),
        epoch=int(row[6]),
        linked=row[7] == "connected",
        slots=tuple((int(first), int(last or first)) for first, _, last in ends),
        migrating=_on_their_way(ways, "->-", by_id),
        importing=_on_their_way(ways, "-<-", by_id),
    )


def _on_their_way(
    ways: list[str], arrow: str, by_id: Mapping[str, str]
) -> tuple[tuple[int, str], ...]:
    parts = [way.split(arrow) for way in ways if arrow in way]
    return tuple((int(slot), by_id.get(other, other)) for slot, other in parts)
