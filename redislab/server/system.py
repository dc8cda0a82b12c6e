"""Portable wrappers for operating system calls: resource usage, limits, locks and signals.

Each platform-specific call sits next to its fallback. Windows has no `resource`, no `/proc`, few
signals, and no signal handlers in asyncio.
"""

from __future__ import annotations

import asyncio
import contextlib
import errno
import os
import platform
import signal
import socket
import sys
from collections.abc import Callable, Coroutine, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from redislab.server.log import Log

resource: Any
try:
    import resource
except ImportError:
    resource = None

# The socket limit of `select` on Windows; exceeding it crashes the event loop.
_SELECT_MAX = 512
_RESERVED_FDS = 32  # descriptors that a server needs besides its clients
# On Windows, SIGTERM kills a process immediately, but SIGBREAK can be handled.
_WINDOWS_STOP_SIGNAL = "SIGBREAK"
# The offset of the byte that is locked on Windows, far past the end of the file.
_LOCK_OFFSET = 1 << 30
_PAGE_BYTES: int = 4096 if resource is None else resource.getpagesize()


def describe() -> tuple[str, int]:
    """Return the OS description for INFO and the total memory in bytes (0 if unknown)."""
    system = platform.uname()
    return f"{system.system} {system.release} {system.machine}", _total_memory()


def cpu_time() -> tuple[float, float]:
    """Return the (system, user) CPU seconds used by this process."""
    if resource is not None:
        usage = resource.getrusage(resource.RUSAGE_SELF)
        return usage.ru_stime, usage.ru_utime
    times = os.times()
    return times.system, times.user


def rss() -> int:
    """Return the resident set size in bytes, falling back to the peak and then to 0."""
    try:
        with open("/proc/self/statm", "rb") as file:  # noqa: PTH123 - read ten times a second
            return int(file.read().split()[1]) * _PAGE_BYTES
    except OSError, IndexError:
        pass
    try:
        import psutil
    except ImportError:
        return _peak_rss()
    resident: int = psutil.Process().memory_info().rss
    return resident


def open_files_max() -> int:
    """Return this process's limit on open files and sockets; 0 means unlimited."""
    if resource is None:
        return _SELECT_MAX
    soft: int = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
    return max(soft, 0)


def adjust_open_files_limit(clients: int, log: Log) -> int:
    """Raise the open files limit to fit all clients (`adjustOpenFilesLimit` in `server.c`).

    Args:
        clients: The requested `maxclients`.
        log: The log that reports the outcome.

    Returns:
        The number of clients that fit within the limit.
    """
    before, required = open_files_max(), clients + _RESERVED_FDS
    if not before or before >= required:
        return clients
    failure = _raise_open_files(required)
    files = open_files_max()
    if not files or files >= required:
        log.notice(
            f"Increased maximum number of open files to {required} (it was originally set to "
            f"{before})."
        )
        return clients
    room = max(files - _RESERVED_FDS, 1)
    log.warning(
        f"You requested maxclients of {clients} requiring at least {required} max file descriptors."
    )
    log.warning(
        f"Server can't set maximum open files to {required} because of OS error: {failure}."
    )
    log.warning(
        f"Current maximum open files is {files}. maxclients has been reduced to {room} to "
        "compensate for low ulimit. If you need higher maxclients increase 'ulimit -n'."
    )
    return room


def lock_file(descriptor: int) -> None:
    """Lock an open file until it is closed; raise BlockingIOError if it is already locked.

    Uses flock(2), as real Redis does.
    """
    try:
        import fcntl
    except ImportError:
        _lock_on_windows(descriptor)
    else:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)


def _lock_on_windows(descriptor: int) -> None:
    """Lock one byte far past the end of the file, because others cannot read locked bytes."""
    import msvcrt

    calls: Any = msvcrt
    os.lseek(descriptor, _LOCK_OFFSET, os.SEEK_SET)
    try:
        calls.locking(descriptor, calls.LK_NBLCK, 1)
    except OSError as failure:
        raise BlockingIOError(errno.EWOULDBLOCK, os.strerror(errno.EWOULDBLOCK)) from failure
    os.lseek(descriptor, 0, os.SEEK_SET)


def ignore_signals(*names: str) -> None:
    """Ignore the named signals, skipping any that this platform lacks."""
    for name in names:
        if hasattr(signal, name):
            signal.signal(getattr(signal, name), signal.SIG_IGN)


def on_signals(loop: asyncio.AbstractEventLoop, calls: Mapping[str, Callable[[], object]]) -> None:
    """Install signal handlers on an event loop, skipping signals that this platform lacks.

    Args:
        loop: The event loop, running in the main thread.
        calls: Handlers by signal name, such as "SIGTERM".
    """
    present = {name: call for name, call in calls.items() if hasattr(signal, name)}
    try:
        for name, call in present.items():
            loop.add_signal_handler(getattr(signal, name), call)
    except NotImplementedError:
        _install_fallback_handlers(loop, present)


async def create_unix_server(
    loop: asyncio.AbstractEventLoop,
    protocol: Callable[[], asyncio.BaseProtocol],
    path: str,
    backlog: int = 100,
) -> asyncio.AbstractServer:
    """Listen on a Unix socket; raise OSError on failure or if the platform lacks them."""
    try:
        return await loop.create_unix_server(protocol, path, backlog=backlog)
    except NotImplementedError:
        raise _unix_sockets_unsupported_error() from None


async def connect_unix(
    loop: asyncio.AbstractEventLoop, protocol: Callable[[], asyncio.BaseProtocol], path: str
) -> None:
    """Connect to a Unix socket; raise OSError on failure or if the platform lacks them."""
    try:
        await loop.create_unix_connection(protocol, path)
    except NotImplementedError:
        raise _unix_sockets_unsupported_error() from None


def _unix_sockets_unsupported_error() -> OSError:
    return OSError(errno.EAFNOSUPPORT, os.strerror(errno.EAFNOSUPPORT))


def run(coroutine: Coroutine[Any, Any, int]) -> int:
    """Run a main coroutine to completion, on uvloop if it is installed."""
    try:
        import uvloop
    except ImportError:
        # Avoid asyncio's default loop on Windows, which stops listening permanently when a client
        # disconnects before it is accepted.
        with asyncio.Runner(loop_factory=asyncio.SelectorEventLoop) as runner:
            return runner.run(coroutine)
    return int(uvloop.run(coroutine))


def _install_fallback_handlers(
    loop: asyncio.AbstractEventLoop, calls: Mapping[str, Callable[[], object]]
) -> None:
    """Install handlers with `signal.signal`, plus a socket that wakes the loop to run them."""
    reader, writer = socket.socketpair()
    for end in (reader, writer):
        end.setblocking(False)
    signal.set_wakeup_fd(writer.fileno(), warn_on_full_buffer=False)
    # The arguments keep both ends open for as long as the loop lives.
    loop.add_reader(reader, lambda reader, _writer: reader.recv(4096), reader, writer)
    if "SIGTERM" in calls and hasattr(signal, _WINDOWS_STOP_SIGNAL):
        calls = {**calls, _WINDOWS_STOP_SIGNAL: calls["SIGTERM"]}
    for name, call in calls.items():
        signal.signal(getattr(signal, name), partial(_schedule_handler, loop, call))


def _schedule_handler(
    loop: asyncio.AbstractEventLoop, call: Callable[[], object], _number: int, _frame: object
) -> None:
    loop.call_soon_threadsafe(call)


def _raise_open_files(required: int) -> str:
    """Raise the limit to `required` or as far as allowed; return an error text, empty if none."""
    if resource is None:
        return f"select takes no more than {_SELECT_MAX} sockets on Windows"
    kind = resource.RLIMIT_NOFILE
    soft, hard = resource.getrlimit(kind)
    try:
        resource.setrlimit(kind, (required, max(required, hard) if hard >= 0 else hard))
    except OSError, ValueError:
        with contextlib.suppress(OSError, ValueError):
            resource.setrlimit(kind, (max(soft, hard), hard))
        return os.strerror(errno.EPERM)
    return ""


def _total_memory() -> int:
    try:
        return os.sysconf("SC_PHYS_PAGES") * _PAGE_BYTES
    except AttributeError, ValueError, OSError:
        pass
    try:
        import psutil
    except ImportError:
        return 0
    total: int = psutil.virtual_memory().total
    return total


def _peak_rss() -> int:
    if resource is None:
        return 0
    unit = 1 if sys.platform == "darwin" else 1024
    peak: int = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * unit
    return peak
