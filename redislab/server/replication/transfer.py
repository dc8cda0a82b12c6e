"""Full resynchronization on the master side: create an RDB snapshot and send it to replicas.

Replicas that ask within `repl-diskless-sync-delay` of each other share one snapshot. It is
serialized in slices on the event loop and written straight to the sockets as `$EOF:<mark>`, the
data, and the mark again. Without `repl-diskless-sync` it is saved to the RDB file first and sent
with its length. Writes during the transfer are buffered and sent afterward. A `Snapshot` stands in
for the forked child of Redis, and canceling the task stands in for killing that child.

Follows `syncCommand`, `startBgsaveForReplication`, `updateSlavesWaitingBgsave` and
`sendBulkToSlave` in `src/replication.c`, and `rdbSaveToSlavesSockets` and `killRDBChild` in
`src/rdb.c` of Redis 7.0.
"""

from __future__ import annotations

import asyncio
import os
import socket
from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING

from redislab import unmocked
from redislab.server.persistence.background import delay_keys
from redislab.server.persistence.saving import KILL_SIGNAL
from redislab.server.replication.image import take_image
from redislab.server.replication.replica import Replica, State
from redislab.wire.resp import error, simple

if TYPE_CHECKING:
    from redislab.engine.rdbsave import RdbImage
    from redislab.server.replication.masterside import MasterSide

# Limits of one slice of the snapshot: how long it may block the event loop, and its size.
_SLICE_SECONDS = 0.002
_SLICE_BYTES = 256 * 1024
# Serialization pauses while a replica has more than this many bytes unread.
_UNREAD_BYTES_MAX = 1024 * 1024
_POLL_SECONDS = 0.005
_EOF_MARK_RANDOM_BYTES = 20
_FILE_READ_BYTES = 64 * 1024
_CANNOT_ATTACH_LOG = (
    "Can't attach the replica to the current BGSAVE. Waiting for next BGSAVE for SYNC"
)
_OTHER_JOB_ACTIVE_LOG = (
    "No BGSAVE in progress, but another BG operation is active. BGSAVE for replication delayed"
)
_SYNC_FAILED_LOG = "SYNC failed. BGSAVE child returned an error"
_DONE_READING_LOG = "Diskless rdb transfer, done reading from pipe, {} replicas still up."
_STREAMED_LOG = (
    "Streamed RDB transfer with replica {} succeeded (socket). Waiting for REPLCONF ACK from slave "
    "to enable streaming"
)


class Transfers:
    """A node's full syncs to its replicas, with at most one snapshot in progress.

    Attributes:
        target: "socket" or "disk" while a snapshot is being written, otherwise "".
    """

    def __init__(self, side: MasterSide) -> None:
        self.side = side
        self.node = side.node
        self.target = ""
        self._batch: list[Replica] = []
        self._task: asyncio.Task[None] | None = None
        self._image: RdbImage | None = None
        self._senders: dict[Replica, asyncio.Task[None]] = {}
        self._made_file = False

    # -- waiting replicas ------------------------------------------------------------------------

    def admit(self, replica: Replica) -> None:
        """Start, join or schedule a snapshot for a replica that needs a full sync."""
        log, config = self.node.log, self.node.config
        if config.repl_disable_tcp_nodelay:
            _disable_tcp_nodelay(replica)
        if self.target == "socket":
            log.notice("Current BGSAVE has socket target. Waiting for next BGSAVE for SYNC")
        elif self.target == "disk":
            log.notice(
                "Waiting for end of BGSAVE for SYNC"
                if self._attach(replica)
                else _CANNOT_ATTACH_LOG
            )
        elif self.node.persistence.active_job == "RDB":
            log.notice(_CANNOT_ATTACH_LOG)
        elif config.repl_diskless_sync and replica.supports_eof and config.repl_diskless_sync_delay:
            log.notice("Delay next BGSAVE for diskless SYNC")
        elif self._is_busy:
            log.notice(_OTHER_JOB_ACTIVE_LOG)
        else:
            # Start after the PSYNC or SYNC command has returned.
            self.node.loop.call_soon(self._start, replica.excluded)

    def _attach(self, replica: Replica) -> bool:
        """Attach a replica to the running disk snapshot, and return whether that was possible."""
        first = next(
            (
                each
                for each in self._batch
                if each.state is State.WAIT_END and (not each.only_rdb or replica.only_rdb)
            ),
            None,
        )
        if first is None or first.excluded != replica.excluded:
            return False
        if (
            first.supports_eof > replica.supports_eof
            or first.supports_psync2 > replica.supports_psync2
        ):
            return False
        if not replica.only_rdb:
            replica.copy_buffer_from(first)
        self._setup_full_resync(replica, first.first_offset)
        return True

    def tick(self) -> None:
        """Start a delayed snapshot once it is due (`shouldStartChildReplication`)."""
        self._remove_file()
        waiting = self._waiting()
        if not waiting or self.target or self._is_busy:
            return
        config, now = self.node.config, self.node.loop_time()
        max_replicas = config.repl_diskless_sync_max_replicas
        longest_wait = max(now - each.sync_requested_at for each in waiting)
        if (
            not config.repl_diskless_sync
            or (max_replicas and len(waiting) >= max_replicas)
            or longest_wait >= config.repl_diskless_sync_delay
        ):
            self._start(waiting[0].excluded)

    def forget(self, replica: Replica) -> None:
        """Remove a disconnected replica from its transfer."""
        if replica in self._batch:
            self._batch.remove(replica)
            self.node.call_later(0.0, self._abort_if_unneeded)
        sender = self._senders.pop(replica, None)
        if sender is not None:
            sender.cancel()

    def _abort_if_unneeded(self) -> None:
        """Abort a disk snapshot that no replica waits for, unless `save` is configured."""
        if self.target == "disk" and not self._batch and not self.node.config.save:
            self.abort_snapshot()

    def abort_snapshot(self) -> None:
        """Abort the running snapshot, like killing the fork child, and disconnect its replicas.

        Transfers of an already finished RDB file continue.
        """
        task, image, log = self._task, self._image, self.node.log
        if task is None or image is None:
            return
        task.cancel()
        batch, self._batch = self._batch, []
        if self.target == "disk":
            self.node.persistence.saving.clean_up_killed()
        else:
            log.warning(_DONE_READING_LOG.format(len(batch)))
            log.warning(f"Background transfer terminated by signal {KILL_SIGNAL}")
        self._release_image(image)
        for replica in batch:
            log.warning(_SYNC_FAILED_LOG)
            self.node.close(replica.client)
        self.node.call_later(0.0, self.tick)

    def stop(self) -> None:
        """Cancel the snapshot and all transfers."""
        for task in (self._task, *self._senders.values()):
            if task is not None:
                task.cancel()
        self._senders.clear()
        self._batch.clear()
        if self._image is not None:
            self._release_image(self._image)

    def _release_image(self, image: RdbImage) -> None:
        """Clean up after a finished or aborted snapshot; idempotent."""
        image.close()
        if image is self._image:
            self._task, self._image, self.target = None, None, ""

    def _waiting(self) -> list[Replica]:
        """Return the replicas waiting for a snapshot that use the same filter as the first one."""
        replicas = self.side.replicas.values()
        waiting = [each for each in replicas if each.state is State.WAIT_START]
        return [each for each in waiting if each.excluded == waiting[0].excluded]

    @property
    def _is_busy(self) -> bool:
        """Whether a background save or rewrite is active, or a slow script is still running."""
        return (
            self.node.persistence.active_job is not None
            or self.node.scripts.slow.client is not None
        )

    # -- creating the snapshot -------------------------------------------------------------------

    def _start(self, excluded: frozenset[str]) -> None:
        """Start a snapshot for all waiting replicas with this filter."""
        batch = [each for each in self._waiting() if each.excluded == excluded]
        if not batch or self.target or self.node.stopping:
            return
        diskless = self.node.config.repl_diskless_sync or bool(excluded)
        self.target = "socket" if diskless and all(each.supports_eof for each in batch) else "disk"
        name = "replicas sockets" if self.target == "socket" else "disk"
        self.node.log.notice(f"Starting BGSAVE for SYNC with target: {name}")
        self.side.flush()
        aux_fields = self.node.replication.rdb_aux_fields()
        if not aux_fields:
            self.node.log.warning(
                "BGSAVE for replication: replication information not available, can't generate the "
                "RDB file right now. Try later."
            )
            self._fail_waiting_replicas(batch)
            return
        image = self._image = take_image(self.node, aux_fields, excluded)
        for replica in batch:
            self._setup_full_resync(replica, self.side.history.offset)
        if self.target == "socket":
            self.node.log.notice(
                f"Background RDB transfer started by pid {self.node.environment.process_id}"
            )
            work = self._stream_to_sockets(image)
        else:
            work = self._save_to_disk(image, self.node.engine.dirty)
        self._task = self.node.loop.create_task(work, name="full resynchronization")

    def _fail_waiting_replicas(self, batch: list[Replica]) -> None:
        self.target = ""
        self.node.log.warning("BGSAVE for replication failed")
        for replica in batch:
            replica.session.write(error("ERR BGSAVE failed, replication can't continue"))
            replica.session.transport.close()

    def _setup_full_resync(self, replica: Replica, offset: int) -> None:
        """Add a replica to the batch and send it +FULLRESYNC with the snapshot's offset."""
        replica.state = State.WAIT_END
        replica.first_offset = offset
        replica.stuck_since = None
        # Force the stream after the snapshot to start with a SELECT.
        self.side.encoder.database = -1
        self._batch.append(replica)
        if replica.psync:
            greeting = f"FULLRESYNC {self.side.history.id} {offset}"
            replica.session.write(simple(greeting.encode()))

    async def _stream_to_sockets(self, image: RdbImage) -> None:
        log = self.node.log
        mark = b"%040x" % self.node.random.getrandbits(8 * _EOF_MARK_RANDOM_BYTES)
        self._send(b"$EOF:" + mark + b"\r\n")
        try:
            keys = 0
            for piece in self._slices(iter(image)):
                if self.node.config.rdb_key_save_delay:
                    await delay_keys(self.node, image.keys_done - keys, lambda: bool(self._batch))
                    keys = image.keys_done
                self._send(piece)
                await self._wait_for_drain(self._batch)
                if not self._batch:
                    log.warning("Diskless rdb transfer, last replica dropped, killing fork child.")
                    break
            else:
                self._send(mark)
                log.warning(_DONE_READING_LOG.format(len(self._batch)))
        finally:
            self._release_image(image)
        batch, self._batch = self._batch, []
        if batch:
            log.notice("Background RDB transfer terminated with success")
        for replica in batch:
            log.notice(_STREAMED_LOG.format(replica.address))
            self._put_online(replica)
        self.tick()

    async def _save_to_disk(self, image: RdbImage, dirty: int) -> None:
        self._made_file = self.node.config.rdb_del_sync_files
        path = None
        try:
            with suppress(OSError):  # already logged
                path = await self.node.persistence.saving.save_for_replicas(image, dirty)
        finally:
            self._release_image(image)
        batch, self._batch = self._batch, []
        for replica in batch:
            if path is None:
                self.node.log.warning(_SYNC_FAILED_LOG)
                self.node.close(replica.client)
                continue
            replica.state = State.SENDING
            work = self._send_file(replica, path)
            self._senders[replica] = self.node.loop.create_task(work, name=f"bulk to {replica}")
        self.tick()

    async def _send_file(self, replica: Replica, path: str) -> None:
        """Send the RDB file to a replica, its length first."""
        log = self.node.log
        try:
            file = self.node.environment.disk.open(path, "read")
        except OSError as failure:
            reason = os.strerror(failure.errno or 0)
            log.warning(f"SYNC failed. Can't open/stat DB after BGSAVE: {reason}")
            self.node.close(replica.client)
            return
        try:
            missing = file.size()
            self._write(replica, b"$%d\r\n" % missing)
            while missing:
                piece = file.read(min(missing, _FILE_READ_BYTES))
                if not piece:
                    log.warning("Read error sending DB to replica: premature EOF")
                    self.node.close(replica.client)
                    return
                missing -= len(piece)
                self._write(replica, piece)
                await self._wait_for_drain([replica])
        finally:
            file.close()
            self._senders.pop(replica, None)
        if self._put_online(replica):
            self.side.start_streaming(replica)

    def _slices(self, chunks: Iterator[bytes]) -> Iterator[bytes]:
        """Yield the snapshot in slices, each small enough not to block the event loop."""
        clock = self.node.clock
        while True:
            deadline = clock() + _SLICE_SECONDS
            parts: list[bytes] = []
            size = 0
            for chunk in chunks:
                parts.append(chunk)
                size += len(chunk)
                if size >= _SLICE_BYTES or clock() >= deadline:
                    break
            else:
                if parts:
                    yield b"".join(parts)
                return
            yield b"".join(parts)

    async def _wait_for_drain(self, replicas: list[Replica]) -> None:
        """Yield to the event loop, then wait until no replica has too many unread bytes."""
        await unmocked.asyncio_sleep(0)
        before: dict[Replica, int] = {}
        while True:
            full = {
                each: unread for each in replicas if (unread := _unread(each)) > _UNREAD_BYTES_MAX
            }
            now = self.node.loop_time()
            for replica in replicas:
                if replica not in full:
                    replica.stuck_since = None
                elif full[replica] != before.get(replica):
                    replica.stuck_since = now
            if not full:
                return
            before = full
            # Poll, because there is no event for several write buffers falling below a limit.
            await unmocked.asyncio_sleep(_POLL_SECONDS)

    def _send(self, data: bytes) -> None:
        """Send bytes to every replica of the current full sync."""
        for replica in list(self._batch):
            self._write(replica, data)

    def _write(self, replica: Replica, data: bytes) -> None:
        """Send bytes to one replica, and count them as replication output."""
        replica.session.write(data)
        self.side.bytes_out += len(data)

    def _put_online(self, replica: Replica) -> bool:
        """Put a synced replica online and return True; close an RDB-only one and return False."""
        if replica.only_rdb:
            self.node.log.notice(
                f"RDB transfer completed, rdb only replica ({replica.address}) should be "
                "disconnected asap"
            )
            replica.state = State.TRANSMITTED
            replica.session.transport.close()
            return False
        replica.state = State.ONLINE
        replica.acked_at = self.node.loop_time()
        self.side.count_good_replicas()
        self.node.log.notice(f"Synchronization with replica {replica.address} succeeded")
        return True

    def _remove_file(self) -> None:
        """Delete the sync's RDB file on a node without persistence (`rdb-del-sync-files`)."""
        config, disk = self.node.config, self.node.environment.disk
        if not config.rdb_del_sync_files:
            self._made_file = False
        if not self._made_file or config.save or config.appendonly:
            return
        if any(each.state is not State.ONLINE for each in self.side.replicas.values()):
            return
        self._made_file = False
        path = config.absolute(config.dbfilename)
        if disk.size(path) is not None:
            self.node.log.notice(
                "Removing the RDB file used to feed replicas in a persistence-less instance"
            )
            disk.unlink(path)


def _disable_tcp_nodelay(replica: Replica) -> None:
    """Let the kernel coalesce small packets to a replica (`repl-disable-tcp-nodelay`)."""
    connection = replica.session.transport.get_extra_info("socket")
    if connection is not None:
        with suppress(OSError):
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 0)


def _unread(replica: Replica) -> int:
    """Return the size of the replica's transport write buffer."""
    return replica.session.transport.get_write_buffer_size()
