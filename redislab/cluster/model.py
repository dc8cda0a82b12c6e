"""What one node knows of its cluster, as plain data.

`Cluster` is `clusterState` of `src/cluster.h` in Redis 7.0, and `Member` is `clusterNode`. Members
refer to each other, so a set of slots is an integer (bit `n` for slot `n`) and a member is compared
by identity. Times are milliseconds since the epoch, 0 for never. Who changes the state is
elsewhere; here are the questions that everybody asks.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum
from typing import TYPE_CHECKING

from redislab.wire.bus import SLOTS, Flag

if TYPE_CHECKING:
    from redislab.cluster.links import Link


@dataclass(eq=False, slots=True)
class Member:
    """A node of the cluster, this one included.

    Attributes:
        name: its id, 40 hexadecimal digits; a random one until it has introduced itself.
        flags: what it is, and how it seems to be.
        created: when this node first heard of it.
        host: its IP address; empty if unknown.
        port, bus_port, plain_port: for clients, for nodes, for clients without TLS.
        hostname: that it announces.
        config_epoch: of its slots. Whoever claims a slot with the greater one has it.
        slots: that it serves.
        master: whose replica it is.
        replicas: its own.
        ping_sent: since when a ping waits for its answer.
        pong_received: when the last pong came, or another node said so.
        data_received: when anything came from it.
        failed_at: when it was taken to have failed.
        voted_at: when this node last voted for one of its replicas.
        orphaned_at: since when it has had no replica that works.
        offset: how far it is in the replication stream, as it said last.
        reports: who says that it does not answer, and when they said so last.
        link: the connection that this node has made to it.
        inbound: the one that it has made.
    """

    name: str
    flags: int
    created: int
    host: str = ""
    port: int = 0
    bus_port: int = 0
    plain_port: int = 0
    hostname: str = ""
    config_epoch: int = 0
    slots: int = 0
    master: Member | None = None
    replicas: list[Member] = field(default_factory=list)
    ping_sent: int = 0
    pong_received: int = 0
    data_received: int = 0
    failed_at: int = 0
    voted_at: int = 0
    orphaned_at: int = 0
    offset: int = 0
    reports: dict[Member, int] = field(default_factory=dict)
    link: Link | None = None
    inbound: Link | None = None

    @property
    def is_master(self) -> bool:
        """Whether it is a master, as far as is known."""
        return bool(self.flags & Flag.MASTER)

    @property
    def is_replica(self) -> bool:
        """Whether it is a replica."""
        return bool(self.flags & Flag.REPLICA)

    @property
    def in_handshake(self) -> bool:
        """Whether it has yet to introduce itself."""
        return bool(self.flags & Flag.HANDSHAKE)

    @property
    def is_suspected(self) -> bool:
        """Whether it does not answer this node: PFAIL."""
        return bool(self.flags & Flag.PFAIL)

    @property
    def has_failed(self) -> bool:
        """Whether most masters agree that it does not answer: FAIL."""
        return bool(self.flags & Flag.FAIL)

    def port_for(self, *, plain: bool) -> int:
        """The port for clients: the one without TLS for those that speak it in a TLS cluster."""
        return (plain and self.plain_port) or self.port

    def __repr__(self) -> str:
        return f"<Member {self.name[:8]} {self.host}:{self.port}>"


class Todo:
    """What is done once, when the messages at hand have been dealt with and before any is sent."""

    FAILOVER = 1
    UPDATE_STATE = 2
    SAVE = 4
    SYNC = 8
    HANDOVER = 16


class Stage(Enum):
    """How far a replica is with its own election."""

    NONE = "none"
    DELAYED = "delayed"
    VOTING = "voting"
    EXPIRED = "expired"


@dataclass(slots=True)
class Election:
    """A replica's attempt to be elected in its master's place.

    Attributes:
        stage: how far it is.
        starts_at: when votes are asked for.
        rank: how many replicas of the same master have more of its data.
        epoch: of the election.
        votes: from masters with slots.
        hindrance: why there is no failover, as it was logged last.
        told_at: when that was.
    """

    stage: Stage = Stage.NONE
    starts_at: int = 0
    rank: int = 0
    epoch: int = 0
    votes: int = 0
    hindrance: str = ""
    told_at: int = 0


@dataclass(slots=True)
class Handover:
    """CLUSTER FAILOVER: a master that works hands over to one of its replicas.

    Attributes:
        ends: when it is given up; 0 if there is none under way.
        can_start: the replica has all that the master has, or does not have to.
        replica: who takes over, for the master.
        offset: of the master since it holds its clients back, for the replica; -1 if unknown.
        is_looking: the replica will soon compare that with its own offset again.
    """

    ends: int = 0
    can_start: bool = False
    replica: Member | None = None
    offset: int = -1
    is_looking: bool = False


@dataclass(eq=False, slots=True)
class Cluster:
    """The cluster as one node sees it.

    Attributes:
        myself: this node.
        members: all nodes by name, in the order in which they were heard of.
        current_epoch: the greatest epoch that was seen.
        last_vote_epoch: the epoch of the last vote.
        is_ok: whether clients are served.
        size: how many masters have slots: those who vote.
        owners: who serves each slot.
        migrating, importing: slots on their way, and where to or from.
        unclaimed: slots whose owner does not claim them any more.
        forgotten: names of removed nodes, and until when nobody is to bring them back.
        election, handover: see there.
        orphans: how many masters had no replica that works at the last look.
        suspects: how many nodes were PFAIL at the last look.
        minority_at: when this node last could not reach most masters.
        first_judged: when the state was first asked for.
        sent, received: messages by kind.
        dropped_links: how many connections held too much that was not read.
        todo: see there.
    """

    myself: Member
    members: dict[str, Member] = field(default_factory=dict)
    current_epoch: int = 0
    last_vote_epoch: int = 0
    is_ok: bool = False
    size: int = 1
    owners: list[Member | None] = field(default_factory=lambda: [None] * SLOTS)
    migrating: dict[int, Member] = field(default_factory=dict)
    importing: dict[int, Member] = field(default_factory=dict)
    unclaimed: int = 0
    forgotten: dict[str, int] = field(default_factory=dict)
    election: Election = field(default_factory=Election)
    handover: Handover = field(default_factory=Handover)
    suspects: int = 0
    minority_at: int = 0
    first_judged: int = 0
    sent: dict[int, int] = field(default_factory=dict)
    received: dict[int, int] = field(default_factory=dict)
    dropped_links: int = 0
    todo: int = 0

    def __post_init__(self) -> None:
        self.members.setdefault(self.myself.name, self.myself)

    @property
    def my_master(self) -> Member:
        """Who has the slots that this node serves or copies."""
        master = self.myself.master
        return master if self.myself.is_replica and master is not None else self.myself

    @property
    def majority(self) -> int:
        """How many of the masters with slots are most of them."""
        return self.size // 2 + 1

    def greatest_epoch(self) -> int:
        """The greatest epoch that any node has."""
        return max(self.current_epoch, *(each.config_epoch for each in self.members.values()))


def is_name(text: str) -> bool:
    """Whether a node can be called so: 40 digits and small letters."""
    return len(text) == 40 and text.isascii() and text.isalnum() and text == text.lower()


def attach(replica: Member, master: Member) -> None:
    """Note whose replica a member is."""
    replica.master = master
    if replica not in master.replicas:
        master.replicas.append(replica)
        master.flags |= Flag.MIGRATE_TO


def detach(replica: Member) -> None:
    """It is nobody's replica any more."""
    master, replica.master = replica.master, None
    if master is not None and replica in master.replicas:
        master.replicas.remove(replica)
        if not master.replicas:
            master.flags &= ~Flag.MIGRATE_TO
