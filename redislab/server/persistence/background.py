"""Incremental writing of a dataset snapshot to a file, in place of Redis's fork.

Redis forks, and the child writes the data as of that moment. Here a point-in-time view of the data
(an `Image`, built on `redislab.engine.snapshot`) is written between client commands: two
milliseconds of writing, then an equally long pause. So a client normally waits for one such slice
at most, and a save takes at most half of the node's time. In a simulation, where code takes no
time, the rate is 256 KB per millisecond.

A foreground save such as SAVE runs at full speed. The node serves no clients in the meantime
(`exclusive.py`), but its event loop keeps running.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Protocol

from redislab import unmocked
from redislab.server.persistence.disk import write_all

if TYPE_CHECKING:
    from redislab.server.environment import DiskFile
    from redislab.server.node import Node

# The kinds of background job, named like Redis's child process types; one runs at a time.
RDB, AOF = "RDB", "AOF"

# A slice of writing ends after this many seconds or SLICE_BYTES bytes, so clients get served.
SLICE_S = 0.002
SLICE_BYTES = 1 << 18
_MIN_PAUSE_S = 0.001
# The bytes between incremental fsyncs (`REDIS_AUTOSYNC_BYTES`). One large fsync at the end would
# monopolize the disk.
_INCREMENTAL_FSYNC_BYTES = 4 << 20
_DELAY_STEP_S = 0.1  # how often to check whether the delay is still configured


class Image(Protocol):
    """A point-in-time snapshot of the dataset, serialized as the bytes of a file."""

    @property
    def keys_total(self) -> int:
        """The number of keys in the snapshot."""
        ...

    @property
    def keys_done(self) -> int:
        """The number of keys written so far."""
        ...

    @property
    def copied_bytes(self) -> int:
        """The size of the values copied because they changed after the snapshot."""
        ...

    def __iter__(self) -> Iterator[bytes]:
        """Yield the file content in chunks."""
        ...

    def close(self) -> None:
        """Release the snapshot. Idempotent."""
        ...


class ImageWriter:
    """A writer that saves an image in time slices.

    Args:
        node: The node that owns the image.
        throttled: Whether to pause for half of the time, leaving the loop to clients.
        incremental_fsync: True to fsync periodically, False only at the end, None never.
    """

    def __init__(self, node: Node, *, throttled: bool, incremental_fsync: bool | None) -> None:
        self.node = node
        self.throttled = throttled
        self.incremental_fsync = incremental_fsync

    async def write(self, image: Image, file: DiskFile) -> int:
        """Write an image to a file and fsync it.

        Returns:
            The number of bytes written.

        Raises:
            OSError: A write or fsync failed.
        """
        clock = self.node.clock
        total = unsynced = 0
        began, in_slice, keys = clock(), 0, image.keys_done
        for piece in image:
            write_all(file, piece)
            total += len(piece)
            unsynced += len(piece)
            in_slice += len(piece)
            spent = clock() - began
            delay = self.node.config.rdb_key_save_delay
            if delay:
                await delay_keys(self.node, image.keys_done - keys)
            elif spent >= SLICE_S or in_slice >= SLICE_BYTES:
                await self._pause(spent)
            else:
                continue
            if self.incremental_fsync and unsynced >= _INCREMENTAL_FSYNC_BYTES:
                await file.sync()
                unsynced = 0
            began, in_slice, keys = clock(), 0, image.keys_done
        if self.incremental_fsync is not None:
            await file.sync()
        return total

    async def _pause(self, spent: float) -> None:
        """Yield to clients between slices; if throttled, for at least `spent` seconds."""
        await unmocked.asyncio_sleep(max(spent, _MIN_PAUSE_S) if self.throttled else 0)


async def delay_keys(node: Node, keys: int, is_needed: Callable[[], bool] = lambda: True) -> None:
    """Sleep for `rdb-key-save-delay` per written key, for tests.

    The setting is in microseconds per key; a negative value -n means one microsecond per n keys.
    The sleep ends early once `is_needed` says that nobody waits for the snapshot.
    """
    microseconds = node.config.rdb_key_save_delay
    each_us = 1 / -microseconds if microseconds < 0 else microseconds
    left = keys * each_us / 1e6
    while left > 0 and node.config.rdb_key_save_delay and is_needed():
        step = min(left, _DELAY_STEP_S)
        await unmocked.asyncio_sleep(step)
        left -= step
