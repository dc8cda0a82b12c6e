"""The interface between a server and its real or simulated host: clocks, randomness, log, disk.

A node never accesses a clock, random source or file directly, so the same code runs in virtual and
in real time. Apart from asyncio, `Environment` is its only link to the outside.

`Disk` is the part of a file system that Redis persistence uses. Calls that do not wait for the
device in a real kernel are synchronous: a write goes to the page cache. fsync is awaited, so the
event loop never blocks on the disk; only configuration files are rewritten with a blocking sync, as
in Redis. Paths are absolute `str` values with forward slashes. Every call raises the OSError that
the kernel would.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from random import Random
from typing import TYPE_CHECKING, Literal, Protocol

from redislab.wire.rdb.strings import Compress

if TYPE_CHECKING:
    from redislab.server.tls import MakeContexts

# "read" starts at the beginning; "append" writes at the end and creates a missing file; "create" is
# like "append" but truncates first.
OpenMode = Literal["read", "append", "create"]


class DiskFile(Protocol):
    """An open file."""

    def read(self, size: int) -> bytes:
        """Read up to `size` bytes from the current position; return b"" at end of file."""
        ...

    def write(self, data: bytes | bytearray | memoryview) -> int:
        """Append data to the file, in the page cache.

        Returns:
            The number of bytes written. As with write(2), it is short when the disk fills up.
        """
        ...

    def truncate(self, size: int) -> None:
        """Truncate the file to `size` bytes."""
        ...

    def size(self) -> int:
        """Return the file size in bytes."""
        ...

    async def sync(self) -> None:
        """Wait until everything written before the call is on disk (fsync).

        After an error the data may be lost, even if a later sync succeeds.
        """
        ...

    def close(self) -> None:
        """Close the file without syncing it."""
        ...


class LockedFile(Protocol):
    """A file that one process holds an exclusive lock on while it runs."""

    def rewrite(self, data: bytes, *, sync: bool) -> None:
        """Replace the file's content; with `sync`, block until it is on disk."""
        ...

    def close(self) -> None:
        """Release the lock. Idempotent."""
        ...


class Disk(Protocol):
    """A file system."""

    def open(self, path: str, mode: OpenMode) -> DiskFile:
        """Open a file."""
        ...

    def rename(self, source: str, target: str) -> None:
        """Rename a file, replacing any existing target."""
        ...

    def unlink(self, path: str) -> None:
        """Remove a file's directory entry."""
        ...

    def mkdir(self, path: str) -> None:
        """Create a directory; raise FileExistsError if it exists."""
        ...

    def listdir(self, path: str) -> list[str]:
        """Return the sorted names in a directory."""
        ...

    def size(self, path: str) -> int | None:
        """Return a file's size in bytes, or None if it does not exist."""
        ...

    async def sync_directory(self, path: str) -> None:
        """Fsync a directory, so that its current entries survive a power failure."""
        ...

    def read(self, path: str) -> bytes:
        """Return the content of a file."""
        ...

    def overwrite(self, path: str, data: bytes) -> None:
        """Replace a file atomically, blocking until the new content is durable.

        Readers see either the old file or the new one. On failure the old file is unchanged.
        """
        ...

    def claim(self, path: str) -> LockedFile:
        """Lock a file exclusively, creating it empty if it is missing.

        Raises:
            BlockingIOError: Another process holds the lock.
        """
        ...


class ChildProcess(Protocol):
    """A child process started by a node (a subset of `subprocess.Popen`)."""

    @property
    def pid(self) -> int:
        """The process ID."""
        ...

    def poll(self) -> int | None:
        """Return the exit code, the negated signal number, or None while it is running."""
        ...

    def kill(self) -> None:
        """Kill the process."""
        ...


# Starts a child process from an absolute path, an argv (starting with the program name) and a
# working directory. Raises OSError if the program cannot be executed.
StartProgram = Callable[[str, Sequence[str], str], ChildProcess]


@dataclass(slots=True)
class Environment:
    """The services that the outside world provides to a node.

    Attributes:
        name: The node's name in its lab, such as `redis-6379`.
        random: The node's own random source.
        unix_time: Returns seconds since the epoch.
        clock: A monotonic clock in seconds, precise enough to time one command. In a simulation it
            is the virtual clock, so commands take no time apart from what they `spend`.
        log: Writes one complete log line, given without a newline.
        process_id: The PID shown in INFO and the log.
        cpu_time: Returns the (system, user) CPU seconds used so far.
        rss: Returns the resident memory in bytes.
        disk: The file system for the node's files.
        directory: The default for `dir`. It may not exist until `disk` creates it on the first
            write.
        utc_offset: The offset of log timestamps from UTC, in seconds.
        machine: The `os` field of INFO, and the machine's memory in bytes.
        start_program: Starts a child process; None if that is not supported.
        programs: Paths of extra programs that `start_program` knows besides the machine's.
        compress: Compresses RDB strings, like `redislab.wire.rdb.lzf.compress`. None disables
            compression, as in a simulation, because the output is not always the same.
        make_tls: Loads certificates (see `tls.py`); None if TLS is not supported.
        spend: Keeps a simulated node busy for some seconds, which advances `clock`. None if
            commands are not charged for their work (see `costs/`).
        element_scale: With `spend`, the number of real elements that each one stands for.
        on_later_command: Called with the name of a refused command that a later Redis has.
        loopback: The address that 127.0.0.1 stands for: in a simulation, the simulated host's.
    """

    name: str
    random: Random
    unix_time: Callable[[], float]
    clock: Callable[[], float]
    log: Callable[[str], None]
    process_id: int
    cpu_time: Callable[[], tuple[float, float]]
    rss: Callable[[], int]
    disk: Disk
    directory: str
    utc_offset: float = 0.0
    machine: tuple[str, int] = ("Simulated 1.0 virtual", 8 * 1024**3)
    start_program: StartProgram | None = None
    programs: Collection[str] = ()
    compress: Compress | None = None
    make_tls: MakeContexts | None = None
    spend: Callable[[float], None] | None = None
    element_scale: float = 1.0
    on_later_command: Callable[[str], None] = lambda _name: None
    loopback: str = "127.0.0.1"

    def canonical_host(self, host: str) -> str:
        """Return the host to store, compare and give out for one that an operator typed."""
        return self.loopback if host == "127.0.0.1" else host
