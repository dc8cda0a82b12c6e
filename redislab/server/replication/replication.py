"""A node's replication: its master and replica sides, role changes and command checks.

A node is a master unless `replicaside.master` is set, and it can serve replicas in either role.
This module also has the replication cron. Follows `replicationSetMaster`, `replicationUnsetMaster`
and `replicationCron` in `src/replication.c`, and the replication part of `loadDataFromDisk` in
`src/server.c`, of Redis 7.0.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from redislab.engine.errors import CommandError
from redislab.server.replication.failover import Failover
from redislab.server.replication.history import NO_ID, OFFSET_MAX, History, new_id
from redislab.server.replication.masterside import MasterSide
from redislab.server.replication.replicaside import ReplicaSide
from redislab.server.replication.waits import Waits
from redislab.wire.rdb.report import leading_integer

if TYPE_CHECKING:
    from redislab.engine.keyspace import Keyspace
    from redislab.server.clients.client import Client
    from redislab.server.node import Node

READONLY = "READONLY You can't write against a read only replica."
NOREPLICAS = "NOREPLICAS Not enough good replicas to write."
MASTERDOWN = "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."
LOADING = "LOADING Redis is loading the dataset in memory"
_UNBLOCKED_ERROR = (
    b"-UNBLOCKED force unblock from blocking operation, instance state changed "
    b"(master -> replica?)\r\n"
)
_TICK_SECONDS = 1.0
_TICK_SECONDS_FAILING_OVER = 0.1


class Replication:
    """The replication state of one node.

    Attributes:
        history: The node's replication IDs and offset.
        started: Whether the node has loaded its own files; until then it connects to no master.
    """

    def __init__(self, node: Node) -> None:
        self.node = node
        self.history = History(new_id(node.random))
        self.masterside = MasterSide(self)
        self.replicaside = ReplicaSide(self)
        self.waits = Waits(self)
        self.failover = Failover(self)
        self.started = False
        self._expired: list[tuple[int, bytes]] = []
        self.apply_configured_role()
        for name in ("min-replicas-to-write", "min-replicas-max-lag"):
            node.config.on_change(name, self.masterside.count_good_replicas)
            node.config.on_change(name, node.refresh)
        for name in ("replica-read-only", "replica-serve-stale-data"):
            node.config.on_change(name, self.update_engine_flags)

    # -- lifecycle -------------------------------------------------------------------------------

    def apply_configured_role(self) -> None:
        """Become a replica if `replicaof` is set, before loading, so expired keys are kept."""
        node = self.node
        if node.config.replicaof is not None:
            host, port = node.config.replicaof
            node.config.replicaof = node.environment.canonical_host(host), port
        self.replicaside.master = node.config.replicaof
        if self.is_replica:
            node.role, node.log.role = "replica", "S"
            node.engine.expires_by_itself = False

    def start(self) -> None:
        """Start the cron and connect to the configured master, if any."""
        self.started = True
        self._expired.clear()
        self.node.call_later(_TICK_SECONDS, self._tick)
        if self.replicaside.master is not None:
            self.update_engine_flags()
            self.replicaside.follow(*self.replicaside.master)

    def restore(self, aux_fields: Mapping[bytes, bytes]) -> None:
        """Restore the replication ID and offset from a loaded RDB file, if it has them.

        A replica then tries a partial resync, and a master accepts one from that offset.

        Args:
            aux_fields: The aux fields of the RDB file.
        """
        replication_id = aux_fields.get(b"repl-id", b"").decode("latin-1")
        offset = leading_integer(aux_fields.get(b"repl-offset", b"-1"))
        if len(replication_id) != len(NO_ID) or not 0 <= offset <= OFFSET_MAX:
            return
        history = self.history
        if self.is_replica:
            history.id, history.offset = replication_id, offset
            database = leading_integer(aux_fields.get(b"repl-stream-db", b"0"))
            self.replicaside.cache_self_as_master(database % len(self.node.engine.databases))
            return
        history.second_id, history.second_offset = replication_id, offset + 1
        history.offset = offset
        self.masterside.create_backlog()
        for database, key in self._expired:
            self.masterside.feed([(database, [b"DEL", key])])
        self.masterside.mark_no_replicas()

    def note_expired(self, database: Keyspace, key: bytes) -> None:
        """Record a key that expired during the startup load, to delete it on the replicas."""
        if not self.started:
            self._expired.append((database.index, key))

    def reset_statistics(self) -> None:
        """Reset the replication counters (CONFIG RESETSTAT)."""
        side = self.masterside
        side.full_syncs = side.partial_syncs = side.refused_partial_syncs = side.bytes_out = 0
        self.replicaside.bytes_in = self.replicaside.errors = 0

    def stop(self) -> None:
        """Stop transfers and close the master link at shutdown."""
        self.masterside.transfers.stop()
        self.replicaside.stop()

    def _tick(self) -> None:
        """Run the replication cron, and schedule its next run."""
        failing_over = self.failover.is_active
        self.node.call_later(
            _TICK_SECONDS_FAILING_OVER if failing_over else _TICK_SECONDS, self._tick
        )
        if self.node.asleep or self.node.scripts.slow.client is not None:
            return
        self.failover.check()  # Redis checks this outside of its cron too
        if self.node.cron.paused:
            return
        self.replicaside.tick()
        self.masterside.tick()

    # -- roles -----------------------------------------------------------------------------------

    @property
    def is_replica(self) -> bool:
        """Whether the node is a replica."""
        return self.replicaside.master is not None

    def become_replica(self, host: str, port: int) -> None:
        """Start replicating from a master (REPLICAOF host port)."""
        host = self.node.environment.canonical_host(host)
        was_master = not self.is_replica
        # Pending deletions belong to the current data, not to the data of a full sync.
        self.node.propagation.flush(together=False)
        self.masterside.flush()
        self.replicaside.unset_master()
        self.waits.forget_all()
        self.node.unblock_for_role_change(_UNBLOCKED_ERROR)
        self._set_role(master=False)
        self.node.config.replicaof = (host, port)
        if was_master:
            self.replicaside.cache_self_as_master()
        # Keep the sub-replicas: if this node gets a partial resync, their streams stay valid.
        self.replicaside.follow(host, port)
        self.node.refresh()

    def become_master(self) -> None:
        """Become a master, keeping the data under a new replication ID (REPLICAOF NO ONE)."""
        if not self.is_replica:
            return
        self._set_role(master=True)
        self.replicaside.unset_master()
        self.replicaside.discard_cached_master()
        self.replicaside.down_since = None
        self.node.config.replicaof = None
        # Keep the old ID as the secondary one, because the sibling replicas still use it.
        self.history.shift_id(self.node.random)
        self.node.log.warning(
            f"Setting secondary replication ID to {self.history.second_id}, valid up to offset: "
            f"{self.history.second_offset}. New replication ID is {self.history.id}"
        )
        self.masterside.disconnect_replicas()
        self.masterside.encoder.database = -1
        self.masterside.start_feeding()
        self.masterside.mark_no_replicas()
        self.replicaside.restart_append_only_file()
        self.node.refresh()

    def _set_role(self, *, master: bool) -> None:
        self.node.role = "master" if master else "replica"
        self.node.log.role = "M" if master else "S"
        self.update_engine_flags()
        if not master:
            self.masterside.stop_feeding()

    def update_engine_flags(self) -> None:
        """Update the engine's role flags; only a master that is not paused expires keys."""
        engine, is_replica = self.node.engine, self.node.role == "replica"
        engine.expires_by_itself = not is_replica and not self.node.pauses
        engine.is_writable_replica = is_replica and not self.node.config.replica_read_only
        self.node.refresh()

    def resume(self) -> None:
        """Resume the work that was deferred while the node's clients were blocked."""
        self.replicaside.resume()
        self.waits.resume()

    def forget(self, client: Client) -> None:
        """Remove all replication state of a disconnected client."""
        self.waits.forget(client)
        self.masterside.forget(client)
        self.replicaside.forget(client)

    def rdb_aux_fields(self) -> dict[str, object]:
        """Return the replication aux fields for an RDB file; empty if there is no stream."""
        if self.is_replica:
            database = self.replicaside.database
        else:
            database = None if self.masterside.backlog is None else self.masterside.encoder.database
        if database is None:
            return {}
        return {
            "repl-stream-db": max(database, 0),
            "repl-id": self.history.id,
            "repl-offset": self.history.offset,
        }

    # -- command checks --------------------------------------------------------------------------

    @property
    def write_refusal(self) -> str:
        """The error that writes get (READONLY or NOREPLICAS); empty if they are allowed."""
        config = self.node.config
        if self.is_replica:
            return READONLY if config.replica_read_only else ""
        required = config.min_replicas_to_write
        if required and config.min_replicas_max_lag and self.masterside.good_replicas < required:
            return NOREPLICAS
        return ""

    @property
    def is_stale(self) -> bool:
        """Whether the master link is down and `replica-serve-stale-data` is off."""
        serves = self.node.config.replica_serve_stale_data
        return self.is_replica and not serves and not self.replicaside.connected

    def check_writes(self, client: Client, flags: frozenset[str]) -> None:
        """Reject a write command if the replication state forbids writes.

        Raises:
            CommandError: READONLY or NOREPLICAS.
        """
        if client.is_master:
            return
        refusal = self.write_refusal
        if refusal and "write" in flags:
            raise CommandError(refusal)

    def check_stale(self, flags: frozenset[str]) -> None:
        """Reject a command that may not run while the data is stale or loading.

        Raises:
            CommandError: MASTERDOWN or LOADING.
        """
        if self.is_stale and "stale" not in flags:
            raise CommandError(MASTERDOWN)
        loading = self.replicaside.loading
        if loading and (
            "loading" not in flags if loading == "sync" else "no_async_loading" in flags
        ):
            raise CommandError(LOADING)
