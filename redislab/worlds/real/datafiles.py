"""Read and wipe the data files of a possibly running server in the `live` and `redis` worlds."""

import os
import shutil
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

from redislab.worlds.base import WorldError

# A node may delete a file while others are being read. All are then reread to get a consistent set,
# because one file may refer to another.
READ_ATTEMPTS_MAX = 100


def read_files(directory: Path, exclude: Collection[str]) -> dict[str, bytes]:
    """Return the contents of all files under a directory, by relative path.

    Args:
        directory: The directory, which need not exist.
        exclude: File names to skip.

    Raises:
        WorldError: If the files keep changing.
    """
    for _ in range(READ_ATTEMPTS_MAX):
        with suppress(FileNotFoundError):
            return _read_files_once(directory, exclude)
    raise WorldError(f"the files in {directory} change faster than they can be read")


def _read_files_once(directory: Path, exclude: Collection[str]) -> dict[str, bytes]:
    """Read the files once; raise FileNotFoundError if one is deleted before it is read."""
    # Unlike `rglob`, `walk` tolerates a directory that disappears.
    paths = [Path(folder, name) for folder, _, names in os.walk(directory) for name in names]
    found = {}
    for path in sorted(paths):
        if path.name not in exclude:
            path.lstat()  # raises if it was deleted, where `is_file` would return False
            if path.is_file():
                found[path.relative_to(directory).as_posix()] = path.read_bytes()
    return found


def clear_directory(directory: Path, keep: Collection[str]) -> None:
    """Delete everything in a directory except the files named in `keep`."""
    if directory.is_dir():
        for path in directory.iterdir():
            if path.is_dir():
                shutil.rmtree(path, ignore_errors=True)
            elif path.name not in keep:
                path.unlink(missing_ok=True)
