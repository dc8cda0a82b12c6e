"""The replica side of replication: syncing with a master, reconnecting and loading its data.

The link (`link.py`) performs the handshake and delivers the RDB payload and the stream. This module
decides what to request, what to do with the data, and when to retry. A replica that loses its link
keeps its replication ID and offset and tries a partial resync. Follows the "SLAVE" section of
`src/replication.c` of Redis 7.0, with one difference: if a master repeatedly sends incomplete
payloads or invalid data, the replica backs off exponentially (1, 2, 4... seconds), where Redis
retries immediately.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Literal

from redislab import unmocked
from redislab.server.clients.commands import describe
from redislab.server.persistence.appendfile import State
from redislab.server.persistence.background import RDB
from redislab.server.persistence.disk import in_background
from redislab.server.replication.apply import Applier
from redislab.server.replication.handshake import HANDSHAKE_STATES, ReplState
from redislab.server.replication.lazyfree import free_databases
from redislab.server.replication.link import CloseReason, MasterLink
from redislab.server.replication.payload import PayloadError

if TYPE_CHECKING:
    from redislab.server.clients.client import Client
    from redislab.server.replication.payload import Payload
    from redislab.server.replication.replication import Replication

_BACK_OFF_MAX_SECONDS = 60.0  # after protocol errors
_BACK_OFF_LOST_MAX_SECONDS = 8.0  # after dropped connections
_MIN_STABLE_LINK_SECONDS = 0.01
_MAX_BYTES_PER_YIELD = 1 << 18  # bytes loaded before yielding to the event loop
_BACK_OFF_RESET_SECONDS = 10.0  # of streaming without a failure
_TRANSFER_TIMEOUT_LOG = (
    "Timeout receiving bulk data from MASTER... If the problem persists try to set the "
    "'repl-timeout' parameter in redis.conf to a larger value."
)


class ReplicaSide:
    """A node's state and behavior as a replica.

    Attributes:
        master: Host and port of the master; None if this node is a master.
        link: The current connection or connection attempt.
        applier: The current or cached master client; None if there is no cached master.
        bytes_in: Bytes received from masters, including RDB payloads.
        errors: The number of commands from masters that failed here.
        down_since: The loop time at which the link was lost; None if it was not.
        loading: "sync" during a load that blocks clients, "async" during one that does not.
        loading_task: The task that loads a received payload.
    """

    def __init__(self, replication: Replication) -> None:
        self.replication = replication
        self.node = replication.node
        self.history = replication.history
        self.master: tuple[str, int] | None = None
        self.link: MasterLink | None = None
        self.applier: Applier | None = None
        self.bytes_in = self.errors = 0
        self.down_since: float | None = None
        self.loading: Literal["", "sync", "async"] = ""
        self.loading_task: asyncio.Task[None] | None = None
        self._speaks_psync = self._sends_acks = True
        self._failed_attempts = 0
        self._connected_at = 0.0
        self._next_attempt_at = float("-inf")

    @property
    def connected(self) -> bool:
        """Whether the link is up and receiving the master's stream."""
        return self.link is not None and self.link.step is ReplState.CONNECTED

    @property
    def step(self) -> ReplState:
        """The state of the link to the master."""
        if self.master is None:
            return ReplState.NONE
        return ReplState.CONNECT if self.link is None else self.link.step

    @property
    def state_name(self) -> str:
        """The state of the link, as ROLE reports it."""
        if self.link is not None and self.link.in_handshake:
            return "handshake"
        return {ReplState.TRANSFER: "sync"}.get(self.step, self.step.value)

    @property
    def has_cached_master(self) -> bool:
        """Whether the replica has a replication ID and offset for a partial resync."""
        return self.applier is not None and self._speaks_psync

    @property
    def database(self) -> int | None:
        """The database selected in the stream, or None if there is no cached master."""
        return None if self.applier is None else self.applier.client.db.index

    @property
    def unapplied_bytes(self) -> int:
        """The number of stream bytes received but not yet applied."""
        if self.applier is None or self.link is None or not self.connected:
            return 0
        return self.applier.unapplied + self.link.buffered_bytes

    @property
    def transport(self) -> asyncio.Transport | None:
        """The connection to the master."""
        return None if self.link is None else self.link.transport

    # -- setting the master ----------------------------------------------------------------------

    def follow(self, host: str, port: int) -> None:
        """Set the master and connect to it."""
        self.master = (host, port)
        self._failed_attempts, self._next_attempt_at = 0, float("-inf")
        self.connect("Connecting to MASTER {}:{}")

    def unset_master(self) -> None:
        """Unset the master and close the link."""
        self.master = None
        if self.link is not None:
            self.link.close(CloseReason.LOST)

    def cache_self_as_master(self, database: int = 0) -> None:
        """Create a cached master from the node's own ID and offset, to allow a partial resync."""
        self.node.log.notice(
            "Before turning into a replica, using my own master parameters to synthesize a cached "
            "master: I may be able to synchronize with the new master with just a partial transfer."
        )
        self.applier = Applier(self.node, self.replication.masterside, database)
        self._speaks_psync = self._sends_acks = True

    def discard_cached_master(self) -> None:
        """Discard the cached master, which rules out a partial resync."""
        if self.applier is not None:
            self.node.log.notice("Discarding previously cached master state.")
            self.applier = None

    def connect(self, log_format: str) -> None:
        """Start connecting to the master, and log `log_format` with its host and port."""
        if self.master is None or self.link is not None or self.node.stopping:
            return
        if not self.replication.started:
            # A cluster can demote a node that is still loading. After a full sync now, the rest of
            # its own files would be applied to the master's data. `Replication.start` connects.
            return
        host, port = self.master
        self.node.log.notice(log_format.format(host, port))
        self.link = MasterLink(self)
        self.link.dial(host, port)

    def link_lost(self, link: MasterLink, previous_step: ReplState, reason: CloseReason) -> None:
        """Handle a closed link: reconnect now, on the next tick, or after a backoff."""
        if link is not self.link:
            return
        self.link = None
        self._end_load()
        if self.node.stopping:
            return
        is_short = previous_step is ReplState.TRANSFER
        if previous_step is ReplState.CONNECTED:
            is_short = self.node.loop_time() - self._connected_at < _MIN_STABLE_LINK_SECONDS
            self._lost_stream(cache_master=reason is not CloseReason.PROTOCOL_ERROR)
        if reason is CloseReason.PROTOCOL_ERROR:
            self._back_off(min(2.0**self._failed_attempts, _BACK_OFF_MAX_SECONDS))
        elif reason is CloseReason.LOST and is_short:
            doubled = 2.0 ** (self._failed_attempts - 1) if self._failed_attempts else 0.0
            self._back_off(min(doubled, _BACK_OFF_LOST_MAX_SECONDS))
        if reason is CloseReason.LOST and self._next_attempt_at <= self.node.loop_time():
            suffix = "" if previous_step is ReplState.CONNECTED else " after failure"
            self.connect("Reconnecting to MASTER {}:{}" + suffix)

    def _lost_stream(self, *, cache_master: bool) -> None:
        """Handle the loss of an established link; `cache_master` allows a partial resync."""
        self.down_since = self.node.loop_time()
        self.node.log.warning("Connection with master lost.")
        assert self.applier is not None, "a stream was followed"
        self.applier.disconnect()
        if cache_master and self._speaks_psync:
            self.node.log.notice("Caching the disconnected master state.")
        else:
            self.applier = None
        self.node.refresh()

    def _back_off(self, seconds: float) -> None:
        """Delay the next attempt after an incomplete payload or invalid data."""
        self._failed_attempts += 1
        self._next_attempt_at = self.node.loop_time() + seconds
        if self.master is not None and seconds:
            host, port = self.master
            self.node.log.warning(
                f"No synchronization with MASTER {host}:{port} "
                f"in {self._failed_attempts} attempts; "
                f"trying again in {seconds:g} seconds"
            )
            self.node.call_later(seconds, self._try_again)

    def _try_again(self) -> None:
        """Reconnect to the master if the backoff delay has passed."""
        if self.node.loop_time() >= self._next_attempt_at and not self.node.cron.paused:
            self.connect("Connecting to MASTER {}:{}")

    def forget(self, client: Client) -> None:
        """Close the link if the removed client is the master (CLIENT KILL)."""
        if self.applier is not None and client is self.applier.client and self.link is not None:
            self.link.close(CloseReason.LOST)

    # -- the handshake ---------------------------------------------------------------------------

    def psync_command(self) -> tuple[bytes, ...]:
        """Return the PSYNC command to send, for a partial resync if possible."""
        log, history = self.node.log, self.history
        options = (b"FAILOVER",) if self.replication.failover.is_in_progress else ()
        if not self.has_cached_master:
            log.notice("Partial resynchronization not possible (no cached master)")
            return (b"PSYNC", b"?", b"-1", *options)
        next_offset = history.offset + 1
        log.notice(f"Trying a partial resynchronization (request {history.id}:{next_offset}).")
        return (b"PSYNC", history.id.encode(), b"%d" % next_offset, *options)

    def on_partial_resync(self, link: MasterLink, replication_id: str) -> None:
        """Handle +CONTINUE: resume the stream at the current offset."""
        log, masterside = self.node.log, self.replication.masterside
        assert self.applier is not None, "a partial resync needs a cached master"
        log.notice("Successful partial resynchronization with master.")
        if len(replication_id) == len(self.history.id) and replication_id != self.history.id:
            log.warning(f"Master replication ID changed to {replication_id}")
            self.history.rename(replication_id)
            # Sub-replicas must reconnect to learn the new replication ID.
            masterside.disconnect_replicas()
        masterside.create_backlog()
        self._begin_stream(link)
        log.notice("MASTER <-> REPLICA sync: Master accepted a Partial Resynchronization.")

    # -- the RDB payload -------------------------------------------------------------------------

    def begin_load(self, payload: Payload) -> None:
        """Enter the loading state if the incoming payload is parsed as it arrives."""
        if not payload.to_disk:
            self.node.log.notice("MASTER <-> REPLICA sync: Loading DB in memory")
            is_same = payload.history == self.history.id
            self._set_loading("async" if payload.swaps and is_same else "sync")

    def load(self, link: MasterLink, payload: Payload) -> None:
        """Start loading a fully received payload."""
        link.pause(paused=True)
        self.loading_task = self.node.loop.create_task(self._load(link, payload), name="load")

    async def _load(self, link: MasterLink, payload: Payload) -> None:
        """Load the payload next to the current data, and swap it in once it is complete."""
        node, log = self.node, self.node.log
        try:
            self._stop_saving(log_kill=payload.to_disk)
            await payload.commit_file()
            if payload.to_disk:
                log.notice("MASTER <-> REPLICA sync: Loading DB in memory")
                self._set_loading("sync")
            await self._read(payload)
            swaps = payload.swaps and not payload.to_disk
            action = "Swapping active DB with loaded DB" if swaps else "Flushing old data"
            self._swap_in(payload, f"MASTER <-> REPLICA sync: {action}")
        except PayloadError as error:
            self.loading_task = None
            link.abort_transfer(error)
            return
        if swaps:
            log.notice("MASTER <-> REPLICA sync: Discarding old DB in background")
        self.loading_task = None
        self._end_load()
        link.on_loaded()
        self._begin_stream(link)
        log.notice("MASTER <-> REPLICA sync: Finished with success")
        if payload.has_eof_mark:
            self.acknowledge()
        self.restart_append_only_file()
        if node.engine.ready:
            node.blocking.serve_ready()
        link.resume_after_load(payload.rest)

    async def _read(self, payload: Payload) -> None:
        """Load the payload from disk, yielding to the event loop unless it is small."""
        config, bytes_since_yield, keys = self.node.config, 0, 0
        for size in payload.load():
            bytes_since_yield += size
            new_keys, keys = payload.loader.loaded - keys, payload.loader.loaded
            if config.key_load_delay > 0:
                await unmocked.asyncio_sleep(new_keys * config.key_load_delay / 1e6)
            elif bytes_since_yield >= min(
                config.loading_process_events_interval_bytes, _MAX_BYTES_PER_YIELD
            ):
                bytes_since_yield = 0
                await unmocked.asyncio_sleep(0)

    def _stop_saving(self, *, log_kill: bool) -> None:
        """Cancel background saves, whose stale data must not overwrite the received file."""
        persistence, log = self.node.persistence, self.node.log
        if log_kill and persistence.active_job == RDB:
            log.notice(
                "Replica is about to load the RDB file received from the master, but there is a "
                "pending RDB child running. Killing process "
                f"{self.node.environment.process_id} and removing its temp file to avoid any race"
            )
        persistence.saving.cancel()
        self.replication.masterside.transfers.abort_snapshot()

    def restart_append_only_file(self) -> None:
        """Start a new AOF from the current data, if `appendonly` is enabled."""
        persistence = self.node.persistence
        if self.node.config.appendonly and persistence.aof.state is State.OFF:
            persistence.rewriting.switch_on()

    def _swap_in(self, payload: Payload, log_line: str) -> None:
        """Replace the node's data, replication ID and offset with those of the payload.

        Raises:
            PayloadError: The swap failed; the node is unchanged.
        """
        node, masterside = self.node, self.replication.masterside
        old = payload.swap_in()
        if node.config.replica_lazy_flush or (payload.swaps and not payload.to_disk):
            in_background(node, free_databases(node, old))
        node.engine.replica_expiring_keys.clear()
        if node.persistence.aof.state is not State.OFF:
            node.persistence.rewriting.switch_off()
        self.discard_cached_master()
        # Sub-replicas need a full sync too.
        masterside.disconnect_replicas()
        masterside.free_backlog()
        node.log.notice(log_line)
        if payload.history:
            self.history.adopt(payload.history, payload.offset)
        else:
            # A pre-PSYNC master has no replication ID.
            self.history.begin_new(node.random)
        masterside.create_backlog()
        self._speaks_psync = bool(payload.history)
        # After an EOF mark, even a pre-PSYNC master needs ACKs, and it may have missed the first.
        self._sends_acks = self._speaks_psync or payload.has_eof_mark
        self.applier = Applier(node, masterside, payload.loader.stream_database)
        if not payload.to_disk:
            node.engine.dirty += 1
        config = node.config
        if config.rdb_del_sync_files and not config.save and not config.appendonly:
            node.log.notice(
                "Removing the RDB file obtained from the master. This replica has persistence "
                "disabled"
            )
            payload.remove_file()

    def _set_loading(self, loading: Literal["", "sync", "async"]) -> None:
        if loading != self.loading:
            self.loading = loading
            self.node.refresh()

    def _end_load(self) -> None:
        """Cancel the RDB load, if one is running, and leave the loading state."""
        if self.loading_task is not None:
            self.loading_task.cancel()
            self.loading_task = None
        self._set_loading("")

    # -- the stream ------------------------------------------------------------------------------

    def _begin_stream(self, link: MasterLink) -> None:
        """Register the master's client and mark the link as up."""
        applier, transport = self.applier, link.transport
        assert applier is not None, "a stream needs an applier"
        assert transport is not None, "a stream needs a connection"
        self.node.listeners.set_client_addresses(applier.client, transport)
        applier.connect()
        self.down_since, self._connected_at = None, self.node.loop_time()
        self.node.refresh()

    def receive(self, link: MasterLink, data: bytes) -> None:
        """Apply a chunk of the stream, and close the link on a protocol error."""
        applier = self.applier
        assert applier is not None, "a stream is followed"
        protocol_error = applier.feed(data, self.acknowledge_at)
        if protocol_error:
            reason = protocol_error.removeprefix("Protocol error: ")
            self.node.log.warning(
                f"Protocol error ({reason}) from client: {describe(applier.client)}."
            )
            link.close(CloseReason.PROTOCOL_ERROR)

    def must_wait(self, link: MasterLink) -> bool:
        """Return whether input from the master must wait, as input from clients does."""
        node = self.node
        if node.asleep:
            return True
        if link.step in HANDSHAKE_STATES:
            return False
        is_busy = node.scripts.slow.client is not None
        return is_busy or (link.step is ReplState.CONNECTED and bool(node.pause_mode()))

    def resume(self) -> None:
        """Process the master's input that was deferred while the node was blocked."""
        if self.link is not None:
            self.link.resume()

    def acknowledge(self) -> None:
        """Send REPLCONF ACK with the current offset."""
        self.acknowledge_at(self.history.offset)

    def acknowledge_at(self, offset: int) -> None:
        """Send REPLCONF ACK with the given offset."""
        if self.link is not None and self.connected:
            self.link.send_command(b"REPLCONF", b"ACK", b"%d" % offset)

    # -- periodic work ---------------------------------------------------------------------------

    def tick(self) -> None:
        """Run the once-per-second work: timeouts, reconnects, keepalives and ACKs."""
        if self.master is None:
            return
        now = self.node.loop_time()
        if self.connected and now - self._connected_at > _BACK_OFF_RESET_SECONDS:
            self._failed_attempts = 0
        if self.link is not None:
            self._check_timeout(self.link, now)
        elif now > self._next_attempt_at:
            self.connect("Connecting to MASTER {}:{}")
        if self.link is not None and self.link.step is ReplState.TRANSFER and self.loading:
            self.link.write(b"\n")
        if self._sends_acks:
            self.acknowledge()

    def _check_timeout(self, link: MasterLink, now: float) -> None:
        """Close the link if it has been silent for longer than `repl-timeout`."""
        if now - link.last_io <= self.node.config.repl_timeout or self.loading_task is not None:
            return
        if link.step is ReplState.CONNECTED:
            self.node.log.warning("MASTER timeout: no data nor PING received...")
        elif link.step is ReplState.TRANSFER:
            self.node.log.warning(_TRANSFER_TIMEOUT_LOG)
        else:
            self.node.log.warning("Timeout connecting to the MASTER...")
        link.close(CloseReason.LOST)

    def stop(self) -> None:
        """Close the link and cancel any load at shutdown."""
        self.master = None
        if self.link is not None:
            self.link.close(CloseReason.LOST)
        self._end_load()
