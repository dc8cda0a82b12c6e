"""A server's access to the real file system: the `Disk` protocol of `environment.py`.

fsync runs in the event loop's executor, like the background thread of Redis (`bio.c`), and uses the
same system call per platform as `redis_fsync` in `config.h`.
"""

# The os functions are used on purpose, because they match the system call names.
# ruff: noqa: PTH102, PTH105, PTH108, PTH116, PTH120, PTH123, PTH208

import asyncio
import contextlib
import errno
import os
import stat
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Literal, TextIO

from redislab.server.environment import OpenMode
from redislab.server.system import lock_file

# Without this flag, Windows translates \n to \r\n.
_BINARY: int = getattr(os, "O_BINARY", 0)
OPEN_FLAGS: dict[OpenMode, int] = {
    "read": os.O_RDONLY | _BINARY,
    "append": os.O_WRONLY | os.O_CREAT | os.O_APPEND | _BINARY,
    "create": os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_TRUNC | _BINARY,
}
_REWRITE_IN_PLACE_FLAGS = os.O_WRONLY | os.O_CREAT | _BINARY
_FILE_PERMISSIONS = 0o644
# Windows cannot open directories; it journals directory entries itself.
_CAN_OPEN_DIRECTORIES = os.name != "nt"


def open_file(path: str, mode: OpenMode) -> int:
    """Open a file and return its descriptor."""
    return os.open(path, OPEN_FLAGS[mode], _FILE_PERMISSIONS)


def open_text(path: str | Path, mode: Literal["a", "w"]) -> TextIO:
    """Open a text file such as a log. A new file is writable only by its owner, for any umask."""
    return open(path, mode, encoding="utf-8", errors="backslashreplace", opener=_opener)


def _opener(path: str, flags: int) -> int:
    """Open a descriptor with `_FILE_PERMISSIONS`; the `opener` for the built-in `open`."""
    return os.open(path, flags, _FILE_PERMISSIONS)


class FileSystem:
    """The local file system.

    Args:
        prepare: Called before the first write, to create the node's directory.

    Attributes:
        free_bytes: Returns what is left of the node's quota, or None if it has none.
    """

    def __init__(self, prepare: Callable[[], object] | None = None) -> None:
        self.free_bytes: Callable[[], int | None] = lambda: None
        self._prepare = prepare
        self._is_detached = False

    def detach(self) -> None:
        """Fail all further I/O, so that leftover code of a dead node cannot write."""
        self._is_detached = True

    def open(self, path: str, mode: OpenMode) -> File:
        """Open a file."""
        if mode == "read":
            self.check()
        else:
            self._about_to_write()
        return self._open(path, mode)

    def rename(self, source: str, target: str) -> None:
        """Rename a file, replacing any existing target."""
        self._about_to_write()
        os.replace(source, target)

    def unlink(self, path: str) -> None:
        """Remove a file's directory entry."""
        self._about_to_write()
        os.unlink(path)

    def mkdir(self, path: str) -> None:
        """Create a directory; raise FileExistsError if it exists."""
        self._about_to_write()
        os.mkdir(path, 0o755)

    def listdir(self, path: str) -> list[str]:
        """Return the sorted names in a directory."""
        self._about_to_write()
        return sorted(os.listdir(path))

    def size(self, path: str) -> int | None:
        """Return a file's size in bytes, or None if it does not exist."""
        self.check()
        try:
            found = os.stat(path)
        except FileNotFoundError, NotADirectoryError:
            return None
        return found.st_size if stat.S_ISREG(found.st_mode) else None

    async def sync_directory(self, path: str) -> None:
        """Fsync a directory."""
        self._about_to_write()
        if _CAN_OPEN_DIRECTORIES:
            await _sync(os.open(path, os.O_RDONLY))

    def read(self, path: str) -> bytes:
        """Return the content of a file."""
        self.check()
        return Path(path).read_bytes()

    def overwrite(self, path: str, data: bytes) -> None:
        """Replace a file atomically, blocking until the new content is durable."""
        self._about_to_write()
        if self.writable_bytes(len(data)) < len(data):
            raise _no_space()
        temp_path = f"{path}.rewrite"
        try:
            with open(os.open(temp_path, OPEN_FLAGS["create"], _FILE_PERMISSIONS), "wb") as sink:
                sink.write(data)
                sink.flush()
                _sync_and_close(os.dup(sink.fileno()))
            os.replace(temp_path, path)
        except OSError:
            with contextlib.suppress(OSError):
                os.unlink(temp_path)
            raise
        if _CAN_OPEN_DIRECTORIES:
            _sync_and_close(os.open(os.path.dirname(path), os.O_RDONLY))

    def claim(self, path: str) -> LocalLockedFile:
        """Lock a file exclusively; raise BlockingIOError if another process holds the lock."""
        self._about_to_write()
        return LocalLockedFile(path, self)

    def check(self) -> None:
        """Raise OSError if the file system was detached."""
        if self._is_detached:
            raise OSError(errno.EBADF, os.strerror(errno.EBADF))

    def writable_bytes(self, wanted: int) -> int:
        """Return how many of the wanted bytes the quota allows; raise ENOSPC if it allows none."""
        free = self.free_bytes()
        if free is None or free >= wanted:
            return wanted
        if not free:
            raise _no_space()
        return free

    def _open(self, path: str, mode: OpenMode) -> File:
        return File(open_file(path, mode), self)

    def _about_to_write(self) -> None:
        """Raise OSError if detached, and run the `prepare` callback before the first write."""
        self.check()
        if self._prepare is not None:
            prepare, self._prepare = self._prepare, None
            prepare()


class File:
    """An open file on the local file system."""

    def __init__(self, descriptor: int, disk: FileSystem) -> None:
        self._descriptor = descriptor
        self._disk = disk

    @property
    def is_open(self) -> bool:
        """Whether the file is still open."""
        return self._descriptor >= 0

    def read(self, size: int) -> bytes:
        """Read up to `size` bytes from the current position; return b"" at end of file."""
        return os.read(self._checked_descriptor(), size)

    def write(self, data: bytes | bytearray | memoryview) -> int:
        """Append data and return the number of bytes written."""
        descriptor = self._checked_descriptor()
        count = self._disk.writable_bytes(len(data))
        return os.write(descriptor, data if count == len(data) else data[:count])

    def truncate(self, size: int) -> None:
        """Truncate the file to `size` bytes."""
        os.ftruncate(self._checked_descriptor(), size)

    def size(self) -> int:
        """Return the file size in bytes."""
        return os.fstat(self._checked_descriptor()).st_size

    async def sync(self) -> None:
        """Wait until the written data is on disk (fsync)."""
        # Sync a duplicate: the original may be closed, and its number reused, in the meantime.
        await _sync(os.dup(self._checked_descriptor()))

    def close(self) -> None:
        """Close the file. Idempotent."""
        if self._descriptor >= 0:
            descriptor, self._descriptor = self._descriptor, -1
            os.close(descriptor)

    def __del__(self) -> None:
        self.close()

    def _checked_descriptor(self) -> int:
        """Return the descriptor; raise OSError if the file is closed or the disk detached."""
        self._disk.check()
        if self._descriptor < 0:
            raise OSError(errno.EBADF, os.strerror(errno.EBADF))
        return self._descriptor


class LocalLockedFile:
    """A locked local file that is rewritten in place.

    Replacing it with a new file would lose the lock. Shorter content is padded with newlines before
    the file is truncated, so the file stays parsable if the process is killed at any point.
    """

    def __init__(self, path: str, disk: FileSystem) -> None:
        self._path = path
        self._disk = disk
        self._lock = os.open(path, _REWRITE_IN_PLACE_FLAGS, _FILE_PERMISSIONS)
        try:
            lock_file(self._lock)
        except OSError:
            self.close()
            raise

    def rewrite(self, data: bytes, *, sync: bool) -> None:
        """Replace the file's content."""
        self._disk.check()
        descriptor = os.open(self._path, _REWRITE_IN_PLACE_FLAGS, _FILE_PERMISSIONS)
        try:
            size = os.fstat(descriptor).st_size
            if os.write(descriptor, data.ljust(size, b"\n")) < max(size, len(data)):
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), self._path)
            if sync:
                _sync_and_close(os.dup(descriptor))
            if size > len(data):
                os.ftruncate(descriptor, len(data))
        finally:
            os.close(descriptor)

    def close(self) -> None:
        """Release the lock. Idempotent."""
        if self._lock >= 0:
            descriptor, self._lock = self._lock, -1
            os.close(descriptor)

    def __del__(self) -> None:
        if hasattr(self, "_lock"):
            self.close()


def _no_space() -> OSError:
    return OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))


async def _sync(descriptor: int) -> None:
    """Sync a descriptor in another thread, and close it there."""
    await asyncio.get_running_loop().run_in_executor(None, _sync_and_close, descriptor)


def _sync_and_close(descriptor: int) -> None:
    try:
        if sys.platform == "darwin":
            import fcntl

            # On macOS, fsync leaves the data in the drive's cache.
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
        elif hasattr(os, "fdatasync") and not stat.S_ISDIR(os.fstat(descriptor).st_mode):
            os.fdatasync(descriptor)
        else:
            os.fsync(descriptor)
    finally:
        os.close(descriptor)
