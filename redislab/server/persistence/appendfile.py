"""The AOF write path: buffer commands, write them, and fsync according to `appendfsync`.

Propagated commands (`propagation.py`) collect in a buffer, which is written once per event loop
iteration, before the replies are sent (`outbox.py`). `appendfsync` decides when data moves from the
page cache to disk:

- `no`: whenever the kernel flushes it;
- `everysec`: once a second, in the background. Writes are postponed during the fsync, because the
  kernel would block them; after two seconds they go ahead anyway and are counted as delayed;
- `always`: before any reply is sent. A failure is unrecoverable, so the node exits.

Follows `feedAppendOnlyFile` and `flushAppendOnlyFile` in `src/aof.c` of Redis 7.0. `rewriting.py`
manages the set of files.
"""

from __future__ import annotations

import asyncio
import errno
from collections.abc import Sequence
from enum import Enum
from typing import TYPE_CHECKING

from redislab import unmocked
from redislab.server.persistence.disk import error_text, in_background
from redislab.server.persistence.records import timestamp
from redislab.server.propagation import TARGET_AOF
from redislab.server.replication.stream import Encoder

if TYPE_CHECKING:
    from redislab.server.environment import DiskFile
    from redislab.server.node import Node

_LOG_EVERY_S = 30  # rate limit for repeated errors
_MAX_WRITE_POSTPONE_S = 2

_SLOW_FSYNC_NOTICE = (
    "Asynchronous AOF fsync is taking too long (disk is busy?). Writing the AOF buffer without "
    "waiting for fsync to complete, this may slow down Redis."
)
_TRUNCATE_FAILED_WARNING = (
    "Could not remove short write from the append-only file.  Redis may refuse to load the AOF the "
    "next time it starts.  ftruncate: {}"
)
_FATAL_WRITE_ERROR = (
    "Can't recover from AOF write error when the AOF fsync policy is 'always'. Exiting..."
)
_FATAL_FSYNC_ERROR = (
    "Can't persist AOF for fsync error when the AOF fsync policy is 'always': {}. Exiting..."
)


class State(Enum):
    """The state of the append-only file."""

    OFF = "off"
    ON = "on"
    # Enabled, but the AOF exists only once the first rewrite has written its base.
    WAITS_FOR_REWRITE = "waits for rewrite"


class AppendOnlyFile:
    """The AOF writer of one node.

    Attributes:
        state: Whether the AOF is off, on, or waiting for its first rewrite.
        file: The incremental file being appended to.
        size: The total bytes in all files, excluding the buffer.
        increment_size: The bytes in `file`.
        base_size: `size` after the last rewrite, or the size of the base at startup.
        delayed_fsyncs: How often a write stopped waiting for an fsync after two seconds.
        write_error: The errno of the last failed write; 0 if it succeeded.
        sync_error: The errno of the last failed background fsync; 0 if it succeeded.
        flush_sleep_s: A delay before each write, for tests.
        accepting: Whether commands are buffered; False until the first rewrite starts.
        frozen: Whether writes are suspended, because new commands belong in the next file.
    """

    def __init__(self, node: Node) -> None:
        self.node = node
        self.state = State.OFF
        self.file: DiskFile | None = None
        self.size = self.increment_size = self.base_size = 0
        self.delayed_fsyncs = 0
        self.write_error = self.sync_error = 0
        self.flush_sleep_s = 0.0
        self.accepting = True
        self.frozen = False
        self._encoder = Encoder()
        self._buffer: list[bytes] = []
        self._last_timestamp = 0  # Unix seconds
        self._synced_size = 0  # the file size at the last requested fsync
        self._synced_at = 0  # whole seconds on the loop's clock
        self._postponed_at: int | None = None
        self._syncing: asyncio.Task[None] | None = None
        self._error_logged_at = float("-inf")
        self._retried_at = float("-inf")
        # Cached, because `feed` runs for every command.
        self._config, self._outbox = node.config, node.outbox
        node.outbox.flush = self.flush_before_replies

    # -- input ------ ----------------------------------------------------------------------------

    def feed(self, unit: Sequence[tuple[int, Sequence[bytes]]]) -> None:
        """Buffer an atomic unit of commands; this is the AOF's propagation sink."""
        if not self.accepting:
            return
        if self._config.aof_timestamp_enabled:
            now = int(self.node.environment.unix_time())
            if now > self._last_timestamp:
                self._last_timestamp = now
                self._buffer.append(timestamp(now))
        self._buffer.append(self._encoder.encode(unit))
        if not self._outbox.holding:
            self._outbox.begin()

    def set_last_timestamp(self, unix_seconds: int) -> None:
        """Record a timestamp annotation that a rewrite has written."""
        self._last_timestamp = unix_seconds

    @property
    def buffered(self) -> int:
        """The number of buffered bytes not yet written."""
        return sum(map(len, self._buffer))

    @property
    def syncing(self) -> bool:
        """Whether a background fsync is in progress."""
        return self._syncing is not None

    @property
    def last_error(self) -> int:
        """The errno of the current write or fsync error; 0 if there is none."""
        return self.write_error or self.sync_error

    def reset_statistics(self) -> None:
        """Reset the statistics, for CONFIG RESETSTAT."""
        self.delayed_fsyncs = 0

    # -- opening and closing -----------------------------------------------------------------------

    def open(self, file: DiskFile, size: int) -> None:
        """Start appending to a file that already holds `size` bytes."""
        self.file = file
        self.increment_size = self._synced_size = size
        self._begin(State.ON)

    def await_rewrite(self) -> None:
        """Enable the AOF, but drop commands until the first rewrite starts."""
        self._begin(State.WAITS_FOR_REWRITE)
        self.accepting = False

    def _begin(self, state: State) -> None:
        """Enter a state in which propagated commands are buffered for the AOF."""
        self.state = state
        self.accepting = True
        self._synced_at = int(self.node.loop_time())
        self.force_select()
        self.node.propagation.add(self.feed, TARGET_AOF)

    def switch(self, file: DiskFile) -> None:
        """Switch to a new, empty file, which also receives the buffered commands."""
        old, self.file = self.file, file
        self.increment_size = self._synced_size = 0
        self.accepting = True
        if old is not None:
            self._synced_at = int(self.node.loop_time())
            old.close()

    def force_select(self) -> None:
        """Make the next command start with a SELECT."""
        self._encoder.database = -1

    def drop_buffer(self) -> None:
        """Discard the unwritten commands."""
        self._buffer.clear()

    def close(self) -> DiskFile | None:
        """Turn the AOF off and return its file, which the caller must close."""
        file, self.file = self.file, None
        if self.state is not State.OFF:
            self.node.propagation.remove(self.feed)
        self.state = State.OFF
        self.increment_size = self._synced_size = 0
        self.drop_buffer()
        self.force_select()
        self.node.refresh()
        return file

    def clear_errors(self) -> None:
        """Clear the errors of the previous file when a new one is opened."""
        if self.sync_error:
            self.node.log.warning("AOF reopen, just ignore the AOF fsync error in bio job")
        if self.write_error:
            self.node.log.warning("AOF reopen, just ignore the last error.")
        self.write_error = self.sync_error = 0
        self.node.refresh()

    # -- writing -----------------------------------------------------------------------------------

    def flush_before_replies(self) -> asyncio.Future[None] | None:
        """Write the buffer; return a future if the replies must wait for it."""
        if self.flush_sleep_s and self._buffer:
            return in_background(self.node, self._flush_late())
        return self.flush()

    async def _flush_late(self) -> None:
        """Flush after the delay set by DEBUG AOF-FLUSH-SLEEP."""
        await unmocked.asyncio_sleep(self.flush_sleep_s)
        barrier = self.flush()
        if barrier is not None:
            await barrier

    def flush(self, *, force: bool = False) -> asyncio.Future[None] | None:
        """Write the buffer and fsync as the policy requires.

        Args:
            force: Whether to write even while an fsync is in progress.

        Returns:
            With `appendfsync always`, a future that completes after the fsync.
        """
        policy = self.node.config.appendfsync
        if self.state is State.OFF or self.file is None or self.frozen:
            return None
        if self._buffer:
            if policy == "everysec" and not force and self._is_postponed():
                return None
            self._postponed_at = None
            if not self._write():
                return None
        elif self._synced_size == self.increment_size or policy == "no":
            return None
        if (
            self.node.config.no_appendfsync_on_rewrite
            and self.node.persistence.active_job is not None
        ):
            return None
        if policy == "always":
            return self._sync_always(self.file)
        if policy == "everysec" and int(self.node.loop_time()) > self._synced_at:
            if self._syncing is None:
                self._synced_size = self.increment_size
                self._syncing = in_background(self.node, self._sync_in_background(self.file))
            self._synced_at = int(self.node.loop_time())
        return None

    def cron(self) -> None:
        """Run overdue fsyncs and retry failed writes."""
        if self.state is State.OFF:
            return
        if self.write_error:
            now = self.node.loop_time()
            if now - self._retried_at < 1.0 - 1e-9:
                return
            self._retried_at = now
        barrier = None if self.node.outbox.holding else self.flush()
        if barrier is not None:  # the policy has just become `always`
            self.node.outbox.wait_for(barrier)

    def _is_postponed(self) -> bool:
        """Return whether a write must wait for the fsync in progress."""
        if self._syncing is None:
            return False
        now = int(self.node.loop_time())
        if self._postponed_at is None:
            self._postponed_at = now
            return True
        if now - self._postponed_at < _MAX_WRITE_POSTPONE_S:
            return True
        self.delayed_fsyncs += 1
        self.node.log.notice(_SLOW_FSYNC_NOTICE)
        return False

    def _write(self) -> bool:
        """Write the buffer; return whether all of it was written."""
        assert self.file is not None, "there is a file while the state is not OFF"
        data = self._buffer[0] if len(self._buffer) == 1 else b"".join(self._buffer)
        started = self.node.clock()
        written, failure = _write_some(self.file, data)
        self._note_latency(self.node.clock() - started)
        if failure is not None:
            return self._handle_write_error(data, written, failure)
        self._buffer.clear()
        self.size += written
        self.increment_size += written
        if self.write_error:
            self.write_error = 0
            self.node.log.warning("AOF write error looks solved, Redis can write again.")
            self.node.refresh()
        return True

    def _handle_write_error(self, data: bytes, written: int, failure: OSError) -> bool:
        node = self.node
        now = node.loop_time()
        should_log = now - self._error_logged_at > _LOG_EVERY_S
        if should_log:
            self._error_logged_at = now
        if written:
            self.write_error = errno.ENOSPC
            if should_log:
                node.log.warning(
                    f"Short write while writing to the AOF file: (nwritten={written}, "
                    f"expected={len(data)})"
                )
            written = self._undo_short_write(written, should_log=should_log)
        else:
            self.write_error = failure.errno or errno.EIO
            if should_log:
                node.log.warning(f"Error writing to the AOF file: {error_text(failure)}")
        if node.config.appendfsync == "always":
            # The replies for these writes already exist and cannot be taken back.
            node.log.warning(_FATAL_WRITE_ERROR)
            node.die(1)
            return False
        self.size += written
        self.increment_size += written
        self._buffer = [data[written:]]
        node.refresh()
        return False

    def _undo_short_write(self, written: int, *, should_log: bool) -> int:
        """Truncate a partial write; return the number of its bytes that remain in the file."""
        assert self.file is not None, "a short write implies an open file"
        try:
            self.file.truncate(self.increment_size)
        except OSError as failure:
            if should_log:
                self.node.log.warning(_TRUNCATE_FAILED_WARNING.format(error_text(failure)))
            return written
        return 0

    # -- fsync ------- -----------------------------------------------------------------------------

    def _sync_always(self, file: DiskFile) -> asyncio.Future[None]:
        """Start the fsync of `appendfsync always`, and return its future."""
        self._synced_size = self.increment_size
        self._synced_at = int(self.node.loop_time())
        return in_background(self.node, self._sync_or_die(file))

    async def _sync_or_die(self, file: DiskFile) -> None:
        """Fsync the file and record the latency; exit the node if the fsync fails."""
        started = self.node.clock()
        try:
            await file.sync()
        except OSError as failure:
            self._exit_on_fsync_error(failure)
        self.node.latency.add("aof-fsync-always", self.node.clock() - started)

    def _exit_on_fsync_error(self, failure: OSError) -> None:
        if not self.node.stopping:
            self.node.log.warning(_FATAL_FSYNC_ERROR.format(error_text(failure)))
            self.node.die(1)

    async def sync_now(self) -> bool:
        """Fsync the file; return whether that succeeded."""
        if self.file is None:
            return True
        self._synced_size = self.increment_size
        try:
            await self.file.sync()
        except OSError as failure:
            if self.node.config.appendfsync == "always":
                self._exit_on_fsync_error(failure)
            else:
                self._note_sync_failure(failure)
            return False
        return True

    def _note_sync_failure(self, failure: OSError) -> None:
        if not self.sync_error:
            self.node.log.warning(f"Fail to fsync the AOF file: {error_text(failure)}")
        self.sync_error = failure.errno or errno.EIO
        self.node.refresh()

    async def _sync_in_background(self, file: DiskFile) -> None:
        try:
            await file.sync()
        except OSError as failure:
            # The file was closed in the meantime
            if failure.errno not in {errno.EBADF, errno.EINVAL}:
                self._note_sync_failure(failure)
        else:
            if self.sync_error:
                self.sync_error = 0
                self.node.refresh()
        finally:
            self._syncing = None
        if self._postponed_at is not None and not self.node.outbox.holding:
            self.flush()

    def _note_latency(self, seconds: float) -> None:
        """Report the duration of an AOF write to the latency monitor."""
        latency = self.node.latency
        if self._syncing is not None:
            latency.add("aof-write-pending-fsync", seconds)
        elif self.node.persistence.active_job is not None:
            latency.add("aof-write-active-child", seconds)
        else:
            latency.add("aof-write-alone", seconds)
        latency.add("aof-write", seconds)


def _write_some(file: DiskFile, data: bytes) -> tuple[int, OSError | None]:
    """Write as much as possible; return the byte count and the error, if any."""
    written, rest = 0, memoryview(data)
    try:
        while rest:
            taken = file.write(rest)
            written += taken
            rest = rest[taken:]
    except OSError as failure:
        return written, failure
    return written, None
