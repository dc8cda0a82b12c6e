"""One node's membership in its cluster: what it knows, who it runs on, and whom it talks to.

All functions of this package that act are given a `Membership`. What has to be done once for all
messages at hand, such as saving the file or judging the state, is asked for with `want`; it is done
at the end of the turn, before anything that was said leaves. So no node hears of an epoch or a vote
that is not on the disk. Follows `clusterBeforeSleep` in `src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.cluster import election, handover, slots, state
from redislab.cluster.links import Links
from redislab.cluster.model import Cluster, Member, Todo, attach, detach
from redislab.wire.bus import Flag, Header, Mark, Message

if TYPE_CHECKING:
    from redislab.cluster.host import ClusterHost

_FORGOTTEN_MS = 60_000
BUS_PORT_DISTANCE = 10_000
"""The port for nodes is so much higher than that for clients, unless `cluster-port` differs."""


class Membership:
    """See above.

    Attributes:
        host: the node.
        cluster: what it knows.
        links: its connections to other nodes.
        address: what its messages say of it: host, port, bus port, plain port (`announced.py`).
        deaf_to: the kind of messages that it passes over (DEBUG DROP-CLUSTER-PACKET-FILTER), or -1.
    """

    def __init__(self, host: ClusterHost, cluster: Cluster) -> None:
        self.host = host
        self.cluster = cluster
        self.links = Links(self)
        self.address = ("", 0, 0, 0)
        self.deaf_to = -1
        self._turn_ends = False

    @property
    def timeout(self) -> int:
        """`cluster-node-timeout`, in milliseconds."""
        return self.host.config.cluster_node_timeout

    # -- the end of a turn -----------------------------------------------------------------------

    def want(self, todo: int) -> None:
        """Have something done at the end of this turn."""
        self.cluster.todo |= todo
        self.end_turn_soon()

    def end_turn_soon(self) -> None:
        """There is something to do or to send."""
        if not self._turn_ends:
            self._turn_ends = True
            self.host.loop.call_soon(self.end_turn)

    def end_turn(self) -> None:
        """Do what was asked for, then send what was said."""
        self._turn_ends = False
        if self.cluster.todo:
            self._do_wanted()
        self.links.flush()

    def _do_wanted(self) -> None:
        cluster = self.cluster
        todo, cluster.todo = cluster.todo, 0
        if self.host.is_busy:
            # No node is promoted with half of its data. The next look goes on with that.
            todo &= ~(Todo.HANDOVER | Todo.FAILOVER)
        if todo & Todo.HANDOVER:
            if cluster.myself.is_replica:
                handover.go_on(self)
                election.go_on(self)
        elif todo & Todo.FAILOVER:
            election.go_on(self)
        if (todo | cluster.todo) & Todo.UPDATE_STATE:
            state.judge(self)
        todo |= cluster.todo
        cluster.todo &= Todo.HANDOVER | Todo.FAILOVER
        if todo & Todo.SAVE:
            self.host.save_nodes(sync=bool(todo & Todo.SYNC))
        if cluster.todo:  # what was done has led to more
            self.end_turn_soon()

    # -- members ---------------------------------------------------------------------------------

    def make_member(self, flags: int, name: str = "") -> Member:
        """Add a member; one without a name gets a random one until it has introduced itself."""
        name = name or f"{self.host.random.getrandbits(160):040x}"
        member = Member(name, flags, self.host.now_ms())
        self.cluster.members[name] = member
        return member

    def rename(self, member: Member, name: str) -> None:
        """A member has told its name."""
        del self.cluster.members[member.name]
        member.name = name
        self.cluster.members[name] = member

    def remove(self, member: Member) -> None:
        """Know a member no longer."""
        cluster = self.cluster
        for way in (cluster.importing, cluster.migrating):
            for slot in [slot for slot, other in way.items() if other is member]:
                del way[slot]
        self.release(member.slots)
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
        """CLUSTER FORGET: remove a member, and do not believe for a minute who tells of it."""
        self.cluster.forgotten[member.name] = self.host.now_ms() + _FORGOTTEN_MS
        self.remove(member)

    def is_forgotten(self, name: str) -> bool:
        """Whether a member was removed not long ago."""
        now, forgotten = self.host.now_ms(), self.cluster.forgotten
        for each in [each for each, until in forgotten.items() if until < now]:
            del forgotten[each]
        return name in forgotten

    def release(self, some: int) -> None:
        """Let nobody serve these slots; here, their channels have no subscribers any more."""
        mine = self.cluster.my_master.slots & some
        if mine:
            self.host.leave_channels(mine)
        slots.give(self.cluster, None, some)

    def make_master(self, member: Member) -> None:
        """A member is a master now."""
        if member.is_master:
            return
        if member.master is not None:
            detach(member)
            if member is not self.cluster.myself:
                member.flags |= Flag.MIGRATE_TO
        member.flags = member.flags & ~Flag.REPLICA | Flag.MASTER
        self.want(Todo.SAVE | Todo.UPDATE_STATE)

    def follow(self, master: Member) -> None:
        """Become a replica of a member, without slots."""
        cluster = self.cluster
        myself = cluster.myself
        assert master is not myself, "a node does not follow itself"
        assert not myself.slots, "a node that serves slots follows nobody"
        if myself.is_master:
            myself.flags = myself.flags & ~(Flag.MASTER | Flag.MIGRATE_TO) | Flag.REPLICA
            slots.close_all(cluster)
        elif myself.master is not None:
            detach(myself)
        attach(myself, master)
        self.host.follow(master.host, master.port)
        handover.reset(self)

    # -- what is said ----------------------------------------------------------------------------

    def header(self, marks: int = 0) -> Header:
        """What this node tells of itself in each message."""
        cluster = self.cluster
        myself, master = cluster.myself, cluster.my_master
        if cluster.handover.ends and myself.is_master:
            marks |= Mark.PAUSED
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
        """Tell every member that is connected and known by name."""
        for member in self.cluster.members.values():
            if not member.flags & (Flag.MYSELF | Flag.HANDSHAKE):
                self.links.send(member.link, message)
