"""A node's view of the cluster, as plain data.

`Cluster` is `clusterState` of `src/cluster.h` in Redis 7.0, and `Member` is `clusterNode`. A set of
slots is an integer bitmap (bit `n` for slot `n`). Members refer to each other, so they are compared
by identity. Times are Unix milliseconds, with 0 for never. This module has the data and common
queries; the logic that changes the state is in other modules.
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
    """A node of the cluster, possibly this one.

    Attributes:
        name: The node ID, 40 hexadecimal digits; random until the handshake completes.
        flags: The node's role and health flags.
        created: When this node first learned of it.
        host: Its IP address; empty if unknown.
        port, bus_port, plain_port: Its client port, bus port and non-TLS client port.
        hostname: Its announced hostname.
        config_epoch: The epoch of its slot claims; the higher epoch wins a conflict.
        slots: The bitmap of the slots that it serves.
        master: Its master, if it is a replica.
        replicas: Its replicas.
        ping_sent: When the pending ping was sent.
        pong_received: When its last pong arrived, here or according to gossip.
        data_received: When any data last arrived from it.
        failed_at: When it was marked FAIL.
        voted_at: When this node last voted for one of its replicas.
        orphaned_at: Since when it has had no working replica.
        offset: Its last reported replication offset.
        reports: The failure reports about it: the time of each reporter's latest one.
        link: The outbound link to it.
        inbound: The inbound link from it.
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
        """Whether the member is flagged as a master."""
        return bool(self.flags & Flag.MASTER)

    @property
    def is_replica(self) -> bool:
        """Whether the member is flagged as a replica."""
        return bool(self.flags & Flag.REPLICA)

    @property
    def in_handshake(self) -> bool:
        """Whether the handshake with the member is still in progress."""
        return bool(self.flags & Flag.HANDSHAKE)

    @property
    def is_suspected(self) -> bool:
        """Whether the member is flagged PFAIL: it does not answer this node."""
        return bool(self.flags & Flag.PFAIL)

    @property
    def has_failed(self) -> bool:
        """Whether the member is flagged FAIL: a majority of masters cannot reach it."""
        return bool(self.flags & Flag.FAIL)

    def port_for(self, *, plain: bool) -> int:
        """Return the client port, or the non-TLS one for a plaintext client of a TLS cluster."""
        return (plain and self.plain_port) or self.port

    def __repr__(self) -> str:
        return f"<Member {self.name[:8]} {self.host}:{self.port}>"


class Todo:
    """Flags for work to do after a batch of messages, before any is sent (`CLUSTER_TODO_...`)."""

    FAILOVER = 1
    UPDATE_STATE = 2
    SAVE = 4
    SYNC = 8
    MANUAL_FAILOVER = 16


class ElectionState(Enum):
    """The state of a replica's election."""

    NONE = "none"
    DELAYED = "delayed"
    VOTING = "voting"
    EXPIRED = "expired"


@dataclass(slots=True)
class Election:
    """A replica's attempt to be elected as the new master.

    Attributes:
        stage: The election's state.
        starts_at: When to request votes.
        rank: The number of sibling replicas with a higher replication offset.
        epoch: The epoch of the election.
        votes: The number of votes received from masters with slots.
        stall_reason: The most recent reason that the failover cannot proceed.
        logged_at: When that reason was last logged.
    """

    stage: ElectionState = ElectionState.NONE
    starts_at: int = 0
    rank: int = 0
    epoch: int = 0
    votes: int = 0
    stall_reason: str = ""
    logged_at: int = 0


@dataclass(slots=True)
class ManualFailover:
    """The state of a manual failover (CLUSTER FAILOVER).

    Attributes:
        deadline: When the attempt times out; 0 if none is in progress.
        can_start: Whether the replica has caught up with the master, or does not need to.
        replica: On the master, the replica that is taking over.
        offset: On the replica, the paused master's replication offset; -1 if unknown.
        recheck_scheduled: Whether the replica will soon compare the offsets again.
    """

    deadline: int = 0
    can_start: bool = False
    replica: Member | None = None
    offset: int = -1
    recheck_scheduled: bool = False


@dataclass(eq=False, slots=True)
class Cluster:
    """The cluster as one node sees it.

    Attributes:
        myself: This node.
        members: All nodes by node ID, in order of discovery.
        current_epoch: The highest epoch seen.
        last_vote_epoch: The epoch of this node's last vote.
        is_ok: Whether the cluster state is ok, so that clients are served.
        size: The number of masters with slots, which are the voters.
        owners: The owner of each slot.
        migrating, importing: The slots being migrated, with their target or source.
        unclaimed: The bitmap of slots that their owner no longer claims.
        forgotten: The IDs of forgotten nodes, with the expiry of their blacklisting.
        election, manual_failover: The state of this node's election and manual failover.
        suspects: The number of PFAIL nodes at the last cron run.
        minority_at: When this node was last unable to reach a majority of masters.
        first_update_at: When the cluster state was first evaluated.
        sent, received: Message counts by type.
        dropped_links: The number of links closed for exceeding the send buffer limit.
        todo: The pending `Todo` flags.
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
    manual_failover: ManualFailover = field(default_factory=ManualFailover)
    suspects: int = 0
    minority_at: int = 0
    first_update_at: int = 0
    sent: dict[int, int] = field(default_factory=dict)
    received: dict[int, int] = field(default_factory=dict)
    dropped_links: int = 0
    todo: int = 0

    def __post_init__(self) -> None:
        self.members.setdefault(self.myself.name, self.myself)

    @property
    def my_master(self) -> Member:
        """The master of this node's shard, which may be the node itself."""
        master = self.myself.master
        return master if self.myself.is_replica and master is not None else self.myself

    @property
    def majority(self) -> int:
        """The quorum: a majority of the masters with slots."""
        return self.size // 2 + 1

    def greatest_epoch(self) -> int:
        """Return the highest of the current epoch and all config epochs."""
        return max(self.current_epoch, *(each.config_epoch for each in self.members.values()))


def is_node_id(text: str) -> bool:
    """Return whether the text is a valid node ID: 40 digits and lowercase letters."""
    return len(text) == 40 and text.isascii() and text.isalnum() and text == text.lower()


def attach(replica: Member, master: Member) -> None:
    """Record that a member is a replica of a master."""
    replica.master = master
    if replica not in master.replicas:
        master.replicas.append(replica)
        master.flags |= Flag.MIGRATE_TO


def detach(replica: Member) -> None:
    """Remove a replica from its master."""
    master, replica.master = replica.master, None
    if master is not None and replica in master.replicas:
        master.replicas.remove(replica)
        if not master.replicas:
            master.flags &= ~Flag.MIGRATE_TO
