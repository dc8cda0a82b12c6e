"""File I/O helpers for persistence, on top of the `Disk` protocol in `environment.py`."""

from __future__ import annotations

import errno
import os
from asyncio import Task
from collections.abc import Coroutine, Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from redislab.server.environment import Disk, DiskFile
    from redislab.server.node import Node


def error_text(failure: OSError) -> str:
    """Return the `strerror` text of an error, as Redis logs it."""
    return os.strerror(failure.errno or errno.EIO)


def is_directory(disk: Disk, path: str) -> bool:
    """Return whether a directory exists."""
    try:
        disk.listdir(path)
    except OSError:
        return False
    return True


def make_directory(disk: Disk, path: str) -> None:
    """Create a directory unless it exists; raise OSError on failure."""
    try:
        disk.mkdir(path)
    except FileExistsError:
        if not is_directory(disk, path):
            raise NotADirectoryError(errno.ENOTDIR, os.strerror(errno.ENOTDIR), path) from None


def write_all(file: DiskFile, data: bytes) -> None:
    """Write all data, retrying short writes; raise OSError on failure."""
    taken = file.write(data)
    if taken < len(data):
        rest = memoryview(data)[taken:]
        while rest:
            taken = file.write(rest)
            if not taken:
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
            rest = rest[taken:]


def read_chunks(file: DiskFile, size: int = 1 << 16) -> Iterator[bytes]:
    """Yield the rest of a file in chunks."""
    while piece := file.read(size):
        yield piece


def read_file(disk: Disk, path: str) -> bytes:
    """Return the whole content of a small file; raise OSError on failure."""
    file = disk.open(path, "read")
    try:
        return b"".join(read_chunks(file))
    finally:
        file.close()


def remove(disk: Disk, path: str) -> None:
    """Remove a file, ignoring errors."""
    with suppress(OSError):
        disk.unlink(path)


def in_background[T](node: Node, work: Coroutine[Any, Any, T]) -> Task[T]:
    """Run a coroutine as a task that is canceled when the node stops."""
    task = node.loop.create_task(work)
    tasks = node.persistence.tasks
    tasks[task] = None
    task.add_done_callback(lambda _: tasks.pop(task, None))
    return task
