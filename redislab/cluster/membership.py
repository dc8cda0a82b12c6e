"""A node's cluster membership: its cluster state, its host server and its bus links.

Every function in this package with side effects takes a `Membership`. Work that is needed once per
batch of messages, such as saving `nodes.conf` or updating the cluster state, is requested with
`do_before_sleep`. It runs at the end of the event loop iteration, before any queued message is
sent, so no peer learns of an epoch or a vote that is not on disk. Follows `clusterBeforeSleep` in
`src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.cluster import election, manual_failover, slots, state
from redislab.cluster.links import Links
from redislab.cluster.model import Cluster, Member, Todo, attach, detach
from redislab.wire.bus import Flag, Header, Message, MessageFlag

if TYPE_CHECKING:
    from redislab.cluster.host import ClusterHost

_BLACKLIST_TTL_MS = 60_000
BUS_PORT_OFFSET = 10_000
"""The bus port is the client port plus this offset, unless `cluster-port` is set."""


class Membership:
    """The cluster state, host and links of one node, with the operations on its members.

    Attributes:
        host: The server that this member runs in.
        cluster: The node's view of the cluster.
        links: The bus links to other nodes.
        address: The announced host, port, bus port and plaintext port (`announced.py`).
        drop_packet_filter: The message type to drop (DEBUG DROP-CLUSTER-PACKET-FILTER), or -1.
    """

    def __init__(self, host: ClusterHost, cluster: Cluster) -> None:
        self.host = host
        self.cluster = cluster
        self.links = Links(self)
        self.address = ("", 0, 0, 0)
        self.drop_packet_filter = -1
        self._before_sleep_scheduled = False

    @property
    def timeout(self) -> int:
        """`cluster-node-timeout`, in milliseconds."""
        return self.host.config.cluster_node_timeout

    # -- deferred work ---------------------------------------------------------------------------

    def do_before_sleep(self, todo: int) -> None:
        """Request `Todo` work for the end of this event loop iteration."""
        self.cluster.todo |= todo
        self.schedule_before_sleep()

    def schedule_before_sleep(self) -> None:
        """Schedule `before_sleep`, unless it is already scheduled."""
        if not self._before_sleep_scheduled:
            self._before_sleep_scheduled = True
            self.host.loop.call_soon(self.before_sleep)

    def before_sleep(self) -> None:
        """Do the requested work, then send the queued messages."""
        self._before_sleep_scheduled = False
        if self.cluster.todo:
            self._run_todo()
        self.links.flush()

    def _run_todo(self) -> None:
        cluster = self.cluster
        todo, cluster.todo = cluster.todo, 0
        if self.host.is_busy:
            # Never promote a node with partly loaded data; a later cron run continues the failover.
            todo &= ~(Todo.MANUAL_FAILOVER | Todo.FAILOVER)
        if todo & Todo.MANUAL_FAILOVER:
            if cluster.myself.is_replica:
                manual_failover.handle_manual_failover(self)
                election.handle_replica_failover(self)
        elif todo & Todo.FAILOVER:
            election.handle_replica_failover(self)
        if (todo | cluster.todo) & Todo.UPDATE_STATE:
            state.update_state(self)
        todo |= cluster.todo
        cluster.todo &= Todo.MANUAL_FAILOVER | Todo.FAILOVER
        if todo & Todo.SAVE:
            self.host.save_nodes(sync=bool(todo & Todo.SYNC))
        if cluster.todo:  # this work has requested more
            self.schedule_before_sleep()

    # -- members ---------------------------------------------------------------------------------

    def make_member(self, flags: int, name: str = "") -> Member:
        """Add a member; without a name, it gets a random ID until its handshake completes."""
        name = name or f"{self.host.random.getrandbits(160):040x}"
        member = Member(name, flags, self.host.now_ms())
        self.cluster.members[name] = member
        return member

    def rename(self, member: Member, name: str) -> None:
        """Change a member's node ID."""
        del self.cluster.members[member.name]
        member.name = name
        self.cluster.members[name] = member

    def remove(self, member: Member) -> None:
        """Remove a member, with its slots, failure reports and links."""
        cluster = self.cluster
        for open_slots in (cluster.importing, cluster.migrating):
            for slot in [slot for slot, other in open_slots.items() if other is member]:
                del open_slots[slot]
        self.unassign_slots(member.slots)
        for other in cluster.members.values():
            other.reports.pop(member, None)
        for replica in member.replicas:
            replica.master = None
        if member.master is not None:
            detach(member)
        del cluster.members[member.name]
        self.links.close(member.link)
        self.links.close(member.inbound)

    def forget(self, member: Member) -> None:
        """CLUSTER FORGET: remove a member, and ignore gossip about it for one minute."""
        self.cluster.forgotten[member.name] = self.host.now_ms() + _BLACKLIST_TTL_MS
        self.remove(member)

    def is_forgotten(self, name: str) -> bool:
        """Return whether a node ID is still blacklisted by CLUSTER FORGET."""
        now, forgotten = self.host.now_ms(), self.cluster.forgotten
        for each in [each for each, until in forgotten.items() if until < now]:
            del forgotten[each]
        return name in forgotten

    def unassign_slots(self, slot_mask: int) -> None:
        """Mark these slots as unassigned, and close their shard channels on this node."""
        own_slots = self.cluster.my_master.slots & slot_mask
        if own_slots:
            self.host.close_shard_channels(own_slots)
        slots.assign(self.cluster, None, slot_mask)

    def make_master(self, member: Member) -> None:
        """Mark a member as a master."""
        if member.is_master:
            return
        if member.master is not None:
            detach(member)
            if member is not self.cluster.myself:
                member.flags |= Flag.MIGRATE_TO
        member.flags = member.flags & ~Flag.REPLICA | Flag.MASTER
        self.do_before_sleep(Todo.SAVE | Todo.UPDATE_STATE)

    def follow(self, master: Member) -> None:
        """Make this node, which must have no slots, a replica of a member."""
        cluster = self.cluster
        myself = cluster.myself
        assert master is not myself, "a node cannot replicate itself"
        assert not myself.slots, "a node with slots cannot become a replica"
        if myself.is_master:
            myself.flags = myself.flags & ~(Flag.MASTER | Flag.MIGRATE_TO) | Flag.REPLICA
            slots.close_all(cluster)
        elif myself.master is not None:
            detach(myself)
        attach(myself, master)
        self.host.follow(master.host, master.port)
        manual_failover.reset(self)

    # -- outgoing messages -----------------------------------------------------------------------

    def header(self, marks: int = 0) -> Header:
        """Build the header that describes this node in every bus message."""
        cluster = self.cluster
        myself, master = cluster.myself, cluster.my_master
        if cluster.manual_failover.deadline and myself.is_master:
            marks |= MessageFlag.PAUSED
        return Header(
            myself.name,
            myself.flags,
            myself.master.name if myself.master is not None else "",
            master.slots,
            cluster.current_epoch,
            master.config_epoch,
            self.host.stream_offset(),
            *self.address,
            cluster.is_ok,
            marks,
        )

    def broadcast(self, message: Message) -> None:
        """Send a message to every connected member that has completed its handshake."""
        for member in self.cluster.members.values():
            if not member.flags & (Flag.MYSELF | Flag.HANDSHAKE):
                self.links.send(member.link, message)
