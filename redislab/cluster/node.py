"""A Redis node in cluster mode (`cluster-enabled yes`).

It extends the node of `redislab.server` with the cluster commands, a bus port, and a slot ownership
check before every command with keys. Its cluster state and logic are in a `Membership`. Follows
`clusterInit` and `verifyClusterConfigWithData` in `src/cluster.c` of Redis 7.0.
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
from redislab.server.replication.handshake import ReplState
from redislab.wire.bus import Flag, Message, MessageType

if TYPE_CHECKING:
    from redislab.server.clients.client import Client
    from redislab.server.commands import Command
    from redislab.server.configuration.config import Config
    from redislab.server.environment import Environment, LockedFile

_PORT_MAX = 65535
_PAUSE_REASON = "failover"
_LINK_BYTES = 1096  # the memory of an idle link in Redis
_RESTORE_ASKING = b"restore-asking"


class ClusterNode(Node):
    """A server that is a member of a cluster.

    Args:
        config: The node's configuration.
        environment: Its clocks, random source, log and disk.

    Attributes:
        membership: Its cluster state and links.
        key_slots: Its keys, indexed by slot.
        asking: The clients that have sent ASKING for their next command.
        readonly_clients: The clients that have sent READONLY.
        single_key_commands: The names of the commands whose only key is the first argument.
    """

    def __init__(self, config: Config, environment: Environment) -> None:
        super().__init__(config, environment)
        self.mode = "cluster"
        name = f"{self.random.getrandbits(160):040x}"
        myself = Member(name, Flag.MYSELF | Flag.MASTER, self.now_ms())
        self.membership = Membership(self, Cluster(myself))
        self.key_slots = KeySlots(self)
        self._nodes_file: LockedFile | None = None
        self.asking: dict[Client, None] = {}
        self.readonly_clients: dict[Client, None] = {}
        self.guard = self.router = Guard(self)
        self.serves_locally = self._serves_at_once
        self.single_key_commands = frozenset(
            each.name for each in self.entries if _has_one_key(each)
        )
        # MIGRATE sends many RESTORE-ASKING commands during resharding, so they get the fast path.
        moved = {
            name: each for name, each in self.commands.items() if each.spec.name == _RESTORE_ASKING
        }
        quick = self._quick | moved | {name.upper(): each for name, each in moved.items()}
        self._quick = {name: each for name, each in quick.items() if _has_one_key(each)}
        self._quick_reads = {name: each for name, each in self._quick.items() if not each.writes}
        self.refresh()

    @classmethod
    def handlers(cls) -> Mapping[bytes, Handler]:
        """Return the server's command handlers plus those of cluster mode."""
        from redislab.cluster import command_overrides, commands, slotcommands

        own = {**commands.HANDLERS, **slotcommands.HANDLERS, **command_overrides.HANDLERS}
        return {**super().handlers(), **own}

    @property
    def cluster(self) -> Cluster:
        """This node's view of the cluster."""
        return self.membership.cluster

    @property
    def bus_connections(self) -> int:  # type: ignore[override]
        """The number of bus connections: one inbound and one outbound per other node."""
        return 2 * (len(self.cluster.members) - 1)

    @property
    def bus_bytes(self) -> int:  # type: ignore[override]
        """The memory used by the bus links, including their send buffers."""
        return sum(_LINK_BYTES + each.unsent_bytes for each in self.membership.links.all)

    # -- lifecycle -----------------------------------------------------------------------------

    async def start_up(self) -> None:
        """Load `nodes.conf`, open the bus port, and load the data."""
        self._lock_nodes_file()
        self._load_nodes_file()
        announced.track_config(self.membership)
        master = self.cluster.myself.master
        if master is not None and master.host:
            self.config.replicaof = master.host, master.port
            self.replication.apply_configured_role()
        await self._open_bus()
        self.tls.changed.append(self.membership.links.restart_listeners)
        await super().start_up()
        self._verify_config_with_data()

    def on_ready(self) -> None:
        """Start the cluster cron."""
        super().on_ready()
        Cron(self.membership).start()

    def _wake(self) -> None:
        """Resume after a suspension, including the bus links."""
        super()._wake()
        if not self.asleep:
            # Let the client that suspended the node get its reply before a message can change the
            # role.
            self.loop.call_soon(self.membership.links.resume)

    def _stop_components(self) -> None:
        self.membership.links.stop()
        if self._nodes_file is not None:
            self._nodes_file.close()
        super()._stop_components()

    def _lock_nodes_file(self) -> None:
        """Lock `nodes.conf`, so that no other node uses the same file."""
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

    def _load_nodes_file(self) -> None:
        """Read `nodes.conf`, or create it on the first start."""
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
        for member in self.cluster.members.values():
            member.host = self.environment.canonical_host(member.host)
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

    def _verify_config_with_data(self) -> None:
        """Ensure that every loaded key is in a slot that this node owns or imports."""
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
                slots.assign(cluster, cluster.myself, 1 << slot)
            else:
                self.log.warning(
                    f"I have keys for slot {slot}, but the slot is assigned to another node. "
                    "Setting it to importing state."
                )
                cluster.importing[slot] = owner
        if changed:
            self.save_nodes(sync=True)

    def forget(self, client: Client) -> None:
        """Remove a disconnected client, including its ASKING and READONLY state."""
        super().forget(client)
        self.asking.pop(client, None)
        self.readonly_clients.pop(client, None)

    def needs_plain_ports(self, client: Client) -> bool:
        """Return whether the client uses plaintext in a TLS cluster, so it gets non-TLS ports."""
        return self.config.tls_cluster and not client.over_tls

    def _serves_at_once(self, client: Client, args: list[bytes]) -> bool:
        """Return whether the key is in a stable own slot, or is being restored by MIGRATE."""
        if client in self.asking:
            return False  # the guard must clear the ASKING flag
        cluster, slot = self.membership.cluster, slots.key_slot(args[1])
        if cluster.owners[slot] is cluster.myself:
            return cluster.is_ok and slot not in cluster.migrating
        return cluster.is_ok and slot in cluster.importing and args[0].lower() == _RESTORE_ASKING

    # -- `ClusterHost` implementation ------------------------------------------------------------

    @property
    def defers_messages(self) -> bool:
        """Whether the node is a master that is loading at startup (`clusterAcceptHandler`).

        A message could make it delete keys or sync with a new master in the middle of the load.
        """
        return self.persistence.loading.is_starting and not self.replication.is_replica

    @property
    def is_busy(self) -> bool:
        """Whether the node is loading data or running a slow script."""
        is_loading = bool(self.replication.replicaside.loading) or self.persistence.loading.running
        return is_loading or self.scripts.slow.client is not None

    def stream_offset(self) -> int:
        """Return the replication offset; 0 for a replica that needs or is in a full sync."""
        side = self.replication.replicaside
        if self.replication.is_replica and (
            side.applier is None or side.step is ReplState.TRANSFER
        ):
            return 0
        return self.replication.history.offset

    def master_silence_ms(self) -> int:
        """Return the milliseconds since the last contact with the master's replication stream."""
        side, now = self.replication.replicaside, self.loop_time()
        if side.connected and side.link is not None:
            return int(now - side.link.last_io) * 1000
        if side.down_since is None:
            return self.now_ms()  # never connected
        return int(now - side.down_since) * 1000

    def follow(self, host: str, port: int) -> None:
        """Start replicating from this master."""
        self.replication.become_replica(host, port)

    def is_replicating(self) -> bool:
        """Return whether the node is replicating from a master."""
        return self.replication.is_replica

    def stop_replicating(self) -> None:
        """Stop replicating and become a master, keeping the data."""
        self.replication.become_master()

    def flush_data(self) -> None:
        """Delete all data."""
        for database in self.engine.databases:
            database.clear()

    def pause_writes(self, until_ms: int) -> None:
        """Pause writing clients, at most until the given Unix time in milliseconds."""
        self.pause((until_ms - self.now_ms()) / 1000, "write", _PAUSE_REASON)

    def unpause_writes(self) -> None:
        """End the pause of writing clients."""
        self.unpause(_PAUSE_REASON)

    def count_keys(self, slot: int) -> int:
        """Return the number of keys in a slot."""
        return self.key_slots.count(slot)

    def delete_keys(self, slot: int) -> None:
        """Delete all keys in a slot, and propagate the deletions."""
        database = self.engine.databases[0]
        for key in self.key_slots.keys(slot):
            database.remove(key)
            database.changed(key, b"del")
            if self.engine.on_expired is not None:
                self.engine.on_expired(database, key)
        # No command ends here. Left waiting, the DELs could be written after a full sync has
        # brought these keys back, and a restart from the append-only file would lose them.
        self.propagation.flush(together=False)

    def close_shard_channels(self, slot_mask: int) -> None:
        """Unsubscribe all clients from the shard channels in these slots."""
        channels_to_close = [
            name for name in self.pubsub.shard_channels if slot_mask >> slots.key_slot(name) & 1
        ]
        for channel in channels_to_close:
            self.pubsub.close_shard_channel(channel)

    def deliver_published(self, channel: bytes, payload: bytes, *, shard: bool) -> None:
        """Deliver a message that was published on another node to local subscribers."""
        (self.pubsub.publish_shard if shard else self.pubsub.publish)(channel, payload)

    def propagate_publish(self, channel: bytes, payload: bytes, *, shard: bool) -> None:
        """Forward a published message to all other nodes, or only to those of this shard."""
        kind = MessageType.PUBLISHSHARD if shard else MessageType.PUBLISH
        membership = self.membership
        message = Message(kind, membership.header(), channel=channel, payload=payload)
        if not shard:
            membership.broadcast(message)
            return
        master = self.cluster.my_master
        for member in (master, *master.replicas):
            if member is not self.cluster.myself and not member.in_handshake:
                membership.links.send(member.link, message)

    def redirect_blocked_clients(self) -> None:
        """Redirect the clients that are blocked on a key that this node no longer serves."""
        if len(self.blocking):
            self.guard.redirect_blocked_clients()

    def write_nodes(self, *, sync: bool) -> None:
        """Write the cluster state to `nodes.conf`, and fsync it if `sync` is set.

        Raises:
            OSError: The write failed; the old file is intact.
        """
        if self._nodes_file is not None and not self.stopping:
            self._nodes_file.rewrite(nodesfile.write(self.cluster), sync=sync)

    def save_nodes(self, *, sync: bool) -> None:
        """Write `nodes.conf`, and exit if that fails."""
        try:
            self.write_nodes(sync=sync)
        except OSError:
            self.log.warning("Fatal: can't update cluster config file.")
            self.die(1)


def _has_one_key(entry: Command) -> bool:
    """Return whether a command always has exactly one key, as its first argument."""
    fact = entry.spec
    return fact.first_key == fact.last_key == 1 and "movablekeys" not in fact.flags
