"""A size limit for a node's directory in the `live` and `redis` worlds, which needs no root.

An in-process node counts its files before each write, and gets ENOSPC as on a full disk. A process
gets RLIMIT_FSIZE instead, which needs Linux. That limit follows the free space, and differs from a
full disk in these ways:

- The error is EFBIG, "File too large".
- It limits each file by itself, so an append-only file fails once it is larger than the free space.
- The log can always grow, and so a file that is smaller than the log can always be written.
- It notices the node's own writes and deletions up to half a second late.
"""

import os
import sys
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

from redislab.worlds.base import WorldError

UPDATE_SECONDS = 0.5
LOG_GROWTH_BYTES = 16 * 1024
"""How much a log can grow between two updates of the limit."""


def used_bytes(directory: Path, exclude: Collection[str]) -> int:
    """Return the size of the files under a directory, except those with the given names."""
    paths = [Path(folder, name) for folder, _, names in os.walk(directory) for name in names]
    return sum(size_of(path) for path in paths if path.name not in exclude)


def size_of(path: Path) -> int:
    """Return a file's size, or 0 if there is none."""
    try:
        return path.stat().st_size
    except FileNotFoundError:
        return 0


def limit_file_size(process_id: int, size: int) -> None:
    """Keep a process and its future children from writing beyond `size` bytes of any file.

    Raises:
        WorldError: This is not Linux.
    """
    if sys.platform != "linux":
        raise WorldError("only Linux can limit the disk of a process; use the world sim or live")
    import resource

    with suppress(ProcessLookupError):
        _, hard = resource.prlimit(process_id, resource.RLIMIT_FSIZE)
        soft = size if hard == resource.RLIM_INFINITY else min(size, hard)
        resource.prlimit(process_id, resource.RLIMIT_FSIZE, (soft, hard))
