"""A Redis node that is a member of a cluster: `cluster-enabled yes`.

It is a node of `redislab.server` with more commands, a port for other nodes, and a question asked
before every command that has keys: does it belong here? What it knows and does as a member is a
`Membership`. Follows `clusterInit` and `verifyClusterConfigWithData` in `src/cluster.c` of Redis
7.0.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from redislab.cluster import announced, nodesfile, slots
from redislab.cluster.cron import Cron
from redislab.cluster.guard import Guard
from redislab.cluster.keyslots import KeySlots
from redislab.cluster.membership import Membership
from redislab.cluster.model import Cluster, Member
from redislab.engine.table import Handler
from redislab.server.exits import ExitError
from redislab.server.node import Node
from redislab.server.persistence.disk import error_text
from redislab.server.replication.handshake import Step
from redislab.wire.bus import Flag, Kind, Message

if TYPE_CHECKING:
    from redislab.server.clients.client import Client
    from redislab.server.commands import Entry
    from redislab.server.configuration.config import Config
    from redislab.server.environment import Claim, Environment

_PORT_MAX = 65535
_HANDOVER = "failover"
_LINK_BYTES = 1096  # of a connection of Redis at rest
_MOVED = b"restore-asking"


class ClusterNode(Node):
    """One member of a cluster.

    Args:
        config: its directives.
        environment: its clocks, random source, log and disk.

    Attributes:
        membership: what it does as a member.
        key_slots: its keys by slot.
        asking: clients whose next command may be about a slot that is on its way here.
        readers: clients that read from replicas.
        one_key: names of commands with one key, right behind the name.
    """

    def __init__(self, config: Config, environment: Environment) -> None:
        super().__init__(config, environment)
        self.mode = "cluster"
        name = f"{self.random.getrandbits(160):040x}"
        myself = Member(name, Flag.MYSELF | Flag.MASTER, self.now_ms())
        self.membership = Membership(self, Cluster(myself))
        self.key_slots = KeySlots(self)
        self._nodes_file: Claim | None = None
        self.asking: dict[Client, None] = {}
        self.readers: dict[Client, None] = {}
        self.guard = self.router = Guard(self)
        self.serves_at_once = self._serves_at_once
        self.one_key = frozenset(each.name for each in self.entries if _has_one_key(each))
        # What MIGRATE sends comes in great numbers when slots move.
        moved = {name: each for name, each in self.commands.items() if each.fact.name == _MOVED}
        quick = self._quick | moved | {name.upper(): each for name, each in moved.items()}
        self._quick = {name: each for name, each in quick.items() if _has_one_key(each)}
        self._quick_reads = {name: each for name, each in self._quick.items() if not each.writes}
        self.refresh()

    @classmethod
    def handlers(cls) -> Mapping[bytes, Handler]:
        """Those of a server, and its own."""
        from redislab.cluster import commands, limited, slotcommands

        own = {**commands.HANDLERS, **slotcommands.HANDLERS, **limited.HANDLERS}
        return {**super().handlers(), **own}

    @property
    def cluster(self) -> Cluster:
        """The cluster as it sees it."""
        return self.membership.cluster

    @property
    def bus_connections(self) -> int:  # type: ignore[override]
        """Two with each other node, one of either's making."""
        return 2 * (len(self.cluster.members) - 1)

    @property
    def bus_bytes(self) -> int:  # type: ignore[override]
        """What the connections with other nodes hold, their own buffers included."""
        return sum(_LINK_BYTES + each.unsent_bytes for each in self.membership.links.all)

    # -- life ----------------------------------------------------------------------------------

    async def start_up(self) -> None:
        """Find out who it is, listen for other nodes, and load the data."""
        self._lock()
        self._remember()
        announced.follow(self.membership)
        master = self.cluster.myself.master
        if master is not None and master.host:
            self.config.replicaof = master.host, master.port
            self.replication.take_role()
        await self._open_bus()
        self.tls.changed.append(self.membership.links.listen_anew)
        await super().start_up()
        self._match_data()

    def begin(self) -> None:
        """Talk to the others from now on."""
        super().begin()
        Cron(self.membership).start()

    def _wake(self) -> None:
        super()._wake()
        if not self.asleep:
            # Who the node stood still for has the reply before any news can change its role.
            self.loop.call_soon(self.membership.links.resume)

    def _end(self) -> None:
        self.membership.links.stop()
        if self._nodes_file is not None:
            self._nodes_file.close()
        super()._end()

    def _lock(self) -> None:
        """See to it that no other node has the same `nodes.conf`."""
        name = self.config.cluster_config_file
        try:
            self._nodes_file = self.environment.disk.claim(self._nodes_path)
        except BlockingIOError as taken:
            self.log.warning(
                f"Sorry, the cluster configuration file {name} is already used by a different "
                "Redis Cluster node. Please make sure that different nodes use different cluster "
                "configuration files."
            )
            raise ExitError(1) from taken
        except OSError as failure:
            self.log.warning(f"Can't open {name} in order to acquire a lock: {error_text(failure)}")
            raise ExitError(1) from failure

    def _remember(self) -> None:
        """Read `nodes.conf`, or write the first one."""
        try:
            text = self.environment.disk.read(self._nodes_path)
        except OSError as failure:
            self.log.warning(
                f"Loading the cluster node config from {self.config.cluster_config_file}: "
                f"{error_text(failure)}"
            )
            raise ExitError(1) from failure
        if not text:
            self.log.notice(f"No cluster configuration found, I'm {self.cluster.myself.name}")
            self.save_nodes(sync=True)
            return
        try:
            self.membership.cluster = nodesfile.read(text, self.now_ms(), self.log.warning)
        except nodesfile.CorruptError:
            self.log.warning("Unrecoverable error: corrupted cluster config file.")
            raise ExitError(1) from None
        self.log.notice(f"Node configuration loaded, I'm {self.cluster.myself.name}")

    @property
    def _nodes_path(self) -> str:
        return self.config.absolute(self.config.cluster_config_file)

    async def _open_bus(self) -> None:
        config = self.config
        port = announced.bus_port(config)
        if port > _PORT_MAX:
            self.log.warning(
                "Redis port number too high. Cluster communication port is 10,000 port numbers "
                "higher than your Redis port. Your Redis port number must be 55535 or less."
            )
            raise ExitError(1)
        hosts = [host for host, _ in config.listen_addresses]
        if not hosts:
            self.log.warning(
                "No bind address is configured, but it is required for the Cluster bus."
            )
            raise ExitError(1)
        for host, required in config.listen_addresses:
            try:
                await self.membership.links.open(host, port)
            except OSError as failure:
                self.log.warning(
                    "Warning: Could not create server TCP listening socket "
                    f"{host}:{port}: {error_text(failure)}"
                )
                if required or host == hosts[-1]:
                    self.log.warning(f"Failed listening on port {port} (cluster), aborting.")
                    raise ExitError(1) from failure

    def _match_data(self) -> None:
        """See to it that every key it has loaded lies in a slot that it knows of."""
        cluster = self.cluster
        if cluster.myself.is_replica:
            return
        if any(len(database) for database in self.engine.databases[1:]):
            self.log.warning(
                "You can't have keys in a DB different than DB 0 when in Cluster mode. Exiting."
            )
            raise ExitError(1)
        changed = False
        for slot in self.key_slots.used():
            owner = cluster.owners[slot]
            if owner is cluster.myself or slot in cluster.importing:
                continue
            changed = True
            if owner is None:
                self.log.warning(
                    f"I have keys for unassigned slot {slot}. Taking responsibility for it."
                )
                slots.give(cluster, cluster.myself, 1 << slot)
            else:
                self.log.warning(
                    f"I have keys for slot {slot}, but the slot is assigned to another node. "
                    "Setting it to importing state."
                )
                cluster.importing[slot] = owner
        if changed:
            self.save_nodes(sync=True)

    def forget(self, client: Client) -> None:
        """A connection is gone."""
        super().forget(client)
        self.asking.pop(client, None)
        self.readers.pop(client, None)

    def is_plain_among_tls(self, client: Client) -> bool:
        """Whether a client without TLS speaks to a cluster with it: it is told other ports."""
        return self.config.tls_cluster and not client.over_tls

    def _serves_at_once(self, client: Client, args: list[bytes]) -> bool:
        """Whether a key lies in a slot of this node that is not on its way, or comes with it."""
        if client in self.asking:
            return False  # the guard has to see that it is used up
        cluster, slot = self.membership.cluster, slots.key_slot(args[1])
        if cluster.owners[slot] is cluster.myself:
            return cluster.is_ok and slot not in cluster.migrating
        return cluster.is_ok and slot in cluster.importing and args[0].lower() == _MOVED

    # -- what the membership asks (`ClusterHost`) ------------------------------------------------

    @property
    def defers_messages(self) -> bool:
        """Whether it is a master that loads its data at the start (`clusterAcceptHandler`).

        A message could make it delete keys or sync with a new master in the middle of the load.
        """
        return self.persistence.loading.is_starting and not self.replication.is_replica

    @property
    def is_busy(self) -> bool:
        """Whether it loads data or runs a slow script."""
        is_loading = bool(self.replication.replicaside.loading) or self.persistence.loading.running
        return is_loading or self.scripts.slow.client is not None

    def stream_offset(self) -> int:
        """How far it is in the replication stream, in bytes; 0 while it is sent all data anew."""
        side = self.replication.replicaside
        if self.replication.is_replica and (side.applier is None or side.step is Step.TRANSFER):
            return 0
        return self.replication.history.offset

    def silence_ms(self) -> int:
        """How long it has heard nothing of its master's stream."""
        side, now = self.replication.replicaside, self.loop_time()
        if side.connected and side.link is not None:
            return int(now - side.link.last_io) * 1000
        if side.down_since is None:
            return self.now_ms()  # never
        return int(now - side.down_since) * 1000

    def follow(self, host: str, port: int) -> None:
        """Copy the data of this master from now on."""
        self.replication.become_replica(host, port)

    def follows_somebody(self) -> bool:
        """Whether it copies a master's data."""
        return self.replication.is_replica

    def lead(self) -> None:
        """Keep the data, and copy nobody's any more."""
        self.replication.become_master()

    def empty(self) -> None:
        """Delete all data."""
        for database in self.engine.databases:
            database.clear()

    def hold_writes(self, until_ms: int) -> None:
        """Let clients wait that want to write, until a time at most."""
        self.pause((until_ms - self.now_ms()) / 1000, "write", _HANDOVER)

    def let_writes_go(self) -> None:
        """Hold them back no longer."""
        self.unpause(_HANDOVER)

    def count_keys(self, slot: int) -> int:
        """How many keys of a slot it has."""
        return self.key_slots.count(slot)

    def delete_keys(self, slot: int) -> None:
        """Delete all keys of a slot, and tell replicas."""
        database = self.engine.databases[0]
        for key in self.key_slots.keys(slot):
            database.remove(key)
            database.changed(key, b"del")
            if self.engine.on_expired is not None:
                self.engine.on_expired(database, key)
        # No command ends here. Left waiting, the DELs could be written after a full sync has
        # brought these keys back, and a restart from the append-only file would lose them.
        self.propagation.flush(together=False)

    def leave_channels(self, some: int) -> None:
        """End the subscriptions to the shard channels of these slots."""
        gone = [name for name in self.pubsub.shard_channels if some >> slots.key_slot(name) & 1]
        for channel in gone:
            self.pubsub.close_shard_channel(channel)

    def take_published(self, channel: bytes, payload: bytes, *, shard: bool) -> None:
        """Hand a message on that was published at another node."""
        (self.pubsub.publish_shard if shard else self.pubsub.publish)(channel, payload)

    def pass_on(self, channel: bytes, payload: bytes, *, shard: bool) -> None:
        """Tell other nodes what was published here: all of them, or those of the same shard."""
        kind = Kind.PUBLISHSHARD if shard else Kind.PUBLISH
        membership = self.membership
        message = Message(kind, membership.header(), channel=channel, payload=payload)
        if not shard:
            membership.broadcast(message)
            return
        master = self.cluster.my_master
        for member in (master, *master.replicas):
            if member is not self.cluster.myself and not member.in_handshake:
                membership.links.send(member.link, message)

    def release_waiting(self) -> None:
        """Send on clients that wait for a key which lies elsewhere now."""
        if len(self.blocking):
            self.guard.release_waiting()

    def write_nodes(self, *, sync: bool) -> None:
        """Write what it knows of the cluster into its file, and wait for the medium if `sync`.

        Raises:
            OSError: that cannot be done; the old file is there as it was.
        """
        if self._nodes_file is not None and not self.stopping:
            self._nodes_file.rewrite(nodesfile.write(self.cluster), sync=sync)

    def save_nodes(self, *, sync: bool) -> None:
        """The same, and end if it cannot be done."""
        try:
            self.write_nodes(sync=sync)
        except OSError:
            self.log.warning("Fatal: can't update cluster config file.")
            self.die(1)


def _has_one_key(entry: Entry) -> bool:
    """Whether a command has one key, right behind its name, whatever else it is given."""
    fact = entry.fact
    return fact.first_key == fact.last_key == 1 and "movablekeys" not in fact.flags
