"""Emulate Windows for this project's code, while running on Linux.

Python imports this file at startup when its folder is on PYTHONPATH (`test_windows.py` sets that),
and so do child processes. The standard library and third-party packages support Windows themselves
and need the real Linux APIs here, so features that Windows lacks are hidden only when the caller is
a project module. Operations that would fail on Windows raise errors: renaming an open file,
selecting on a pipe, and treating a socket as a file.
"""

# This module wraps the `os` functions, so it calls them instead of their pathlib equivalents.
# ruff: noqa: PTH112, PTH115, PTH208

import asyncio
import asyncio.selector_events
import builtins
import os
import select
import selectors
import signal
import socket
import stat
import subprocess
import sys
from types import ModuleType

PROJECT_PACKAGES = ("redislab", "book", "__main__")
UNAVAILABLE_MODULES = {
    "fcntl",
    "grp",
    "posix",
    "pty",
    "pwd",
    "resource",
    "syslog",
    "termios",
    "tty",
}
FAKE_O_BINARY = 1 << 30  # without O_BINARY, Windows writes \n as \r\n

HIDDEN_ATTRIBUTES = {
    os: """
        O_CLOEXEC O_DIRECTORY O_DSYNC O_NOCTTY O_NOFOLLOW O_NONBLOCK O_SYNC chown chroot environb
        fchmod fchown fdatasync fork forkpty getegid geteuid getgid getgroups getloadavg getpgid
        getpgrp getpriority getsid getuid killpg lchown mkfifo nice openpty pread pwrite
        register_at_fork sched_getaffinity sched_setaffinity sched_yield sendfile set_blocking
        setpgid setsid statvfs sync sysconf sysconf_names uname wait wait3 wait4 WNOHANG
    """,
    select: "epoll poll EPOLLIN EPOLLOUT POLLIN POLLOUT",
    selectors: "EpollSelector PollSelector",
    signal: """
        SIGALRM SIGCHLD SIGCONT SIGHUP SIGKILL SIGPIPE SIGQUIT SIGSTOP SIGTSTP SIGTTIN SIGTTOU
        SIGUSR1 SIGUSR2 SIGWINCH alarm pause pthread_kill pthread_sigmask setitimer siginterrupt
        sigwait
    """,
    socket: "AF_UNIX MSG_DONTWAIT MSG_NOSIGNAL SO_REUSEPORT recv_fds send_fds",
    asyncio: "create_unix_server DefaultChildWatcher open_unix_connection start_unix_server",
    sys: "abiflags",
}
WINDOWS_SIGNALS = {signal.SIGINT, signal.SIGTERM, signal.SIGABRT, signal.SIGFPE, signal.SIGILL}
get_frame = sys._getframe
CTRL_BREAK_SIGNAL = signal.SIGQUIT  # stands in for Ctrl-Break on Windows


def called_from_project(depth: int = 2) -> bool:
    """Return whether the caller's caller is project code."""
    try:
        name = get_frame(depth).f_globals.get("__name__", "")
    except ValueError:  # the interpreter itself
        return False
    return name.partition(".")[0] in PROJECT_PACKAGES


def is_socket(descriptor: object) -> bool:
    number = descriptor if isinstance(descriptor, int) else descriptor.fileno()
    return stat.S_ISSOCK(os.fstat(number).st_mode)


def is_open(path: object) -> bool:
    """Return whether this process has a file open, which on Windows blocks moves and deletes."""
    if isinstance(path, int):
        return False
    real_path = os.path.realpath(os.fsdecode(path))
    for descriptor in os.listdir("/proc/self/fd"):
        try:
            if os.readlink(f"/proc/self/fd/{descriptor}") == real_path:
                return True
        except OSError:
            continue
    return False


def reject_open_files(call, path_count):
    """Wrap a function so that it fails if one of its first `path_count` arguments is open."""

    def wrapper(*arguments, **options):
        for path in arguments[:path_count]:
            if is_open(path):
                raise PermissionError(13, "Windows: file is in use by another process", str(path))
        return call(*arguments, **options)

    return wrapper


def reject_sockets(call):
    """Wrap a file descriptor function so that it fails on sockets, as on Windows."""

    def wrapper(descriptor, *arguments):
        if is_socket(descriptor):
            raise OSError(9, "a socket is not a file on Windows")
        return call(descriptor, *arguments)

    return wrapper


def open_file(path, flags, mode=0o777, **options):
    """Emulate `os.open` on Windows: reject directories, and require O_BINARY."""
    if os.path.isdir(path):
        raise PermissionError(13, "Windows cannot open directories", str(path))
    assert flags & (FAKE_O_BINARY | os.O_CLOEXEC), f"{path} is opened as text, without O_BINARY"
    return os.open(path, flags & ~FAKE_O_BINARY, mode, **options)


def select_sockets(*arguments):
    """Emulate `select.select` on Windows, which accepts only sockets."""
    for each in [*arguments[0], *arguments[1]]:
        if not is_socket(each):
            raise OSError(10038, "select accepts only sockets on Windows")
    return select.select(*arguments)


def handle_signal(number, handler):
    """Emulate `signal.signal` on Windows, which supports only a few signals."""
    if number not in WINDOWS_SIGNALS | {CTRL_BREAK_SIGNAL}:
        raise ValueError("invalid signal value")
    return signal.signal(number, handler)


class WindowsSelector(selectors.SelectSelector):
    """The only selector on Windows, which accepts only sockets."""

    def register(self, fileobj, events, data=None):
        if called_from_project() and not is_socket(fileobj):
            raise OSError(10038, "select accepts only sockets on Windows")
        return super().register(fileobj, events, data)


REPLACED_ATTRIBUTES = {
    os: {
        "name": "nt",
        "O_BINARY": FAKE_O_BINARY,
        "open": open_file,
        "replace": reject_open_files(os.replace, 2),
        "rename": reject_open_files(os.rename, 2),
        "unlink": reject_open_files(os.unlink, 1),
        "remove": reject_open_files(os.remove, 1),
        "close": reject_sockets(os.close),
        "dup": reject_sockets(os.dup),
        "read": reject_sockets(os.read),
        "write": reject_sockets(os.write),
    },
    select: {"select": select_sockets},
    selectors: {"DefaultSelector": WindowsSelector},
    signal: {"SIGBREAK": CTRL_BREAK_SIGNAL, "signal": handle_signal},
    subprocess: {"CREATE_NEW_PROCESS_GROUP": 0, "CREATE_NO_WINDOW": 0},
    sys: {"platform": "win32"},
}


class WindowsModule(ModuleType):
    """A module type that hides or replaces attributes when project code accesses them."""

    def __getattribute__(self, name):
        if called_from_project():
            if name in HIDDEN_BY_MODULE_ID.get(id(self), ()):
                raise AttributeError(f"there is no {name} on Windows")
            replacements = REPLACED_BY_MODULE_ID.get(id(self), {})
            if name in replacements:
                return replacements[name]
        return super().__getattribute__(name)


HIDDEN_BY_MODULE_ID = {
    id(module): frozenset(names.split()) for module, names in HIDDEN_ATTRIBUTES.items()
}
REPLACED_BY_MODULE_ID = {id(module): names for module, names in REPLACED_ATTRIBUTES.items()}
for module in HIDDEN_ATTRIBUTES | REPLACED_ATTRIBUTES:
    module.__class__ = WindowsModule

original_import = builtins.__import__


def import_module(name, globals=None, locals=None, fromlist=(), level=0):  # noqa: A002
    """Replace `__import__` so that project code cannot import Unix-only modules."""
    importer = (globals or {}).get("__name__", "").partition(".")[0]
    if name in UNAVAILABLE_MODULES and importer in PROJECT_PACKAGES:
        raise ModuleNotFoundError(f"No module named {name!r} on Windows", name=name)
    return original_import(name, globals, locals, fromlist, level)


builtins.__import__ = import_module
sys.modules["uvloop"] = None

# -- event loops: unsupported methods raise NotImplementedError, as in AbstractEventLoop ---------


def not_implemented(self, *_arguments, **_options):
    """Stand in for an event loop method that Windows lacks."""
    raise NotImplementedError


def add_reader(self, descriptor, callback, *arguments):
    """Emulate the selector loop's `add_reader` on Windows, which accepts only sockets."""
    if called_from_project() and not is_socket(descriptor):
        raise OSError(10038, "select accepts only sockets on Windows")
    return original_add_reader(self, descriptor, callback, *arguments)


async def reject_unix_socket(self, *_arguments, **_options):
    raise NotImplementedError


original_add_reader = asyncio.selector_events.BaseSelectorEventLoop.add_reader
asyncio.SelectorEventLoop.add_reader = add_reader
asyncio.SelectorEventLoop.add_signal_handler = not_implemented
asyncio.SelectorEventLoop.remove_signal_handler = not_implemented
asyncio.SelectorEventLoop.create_unix_server = reject_unix_socket
asyncio.SelectorEventLoop.create_unix_connection = reject_unix_socket


class ProactorEventLoop(asyncio.SelectorEventLoop):
    """A stand-in for the default event loop on Windows, which does not support `add_reader`."""

    def add_reader(self, descriptor, callback, *arguments):
        if called_from_project():
            raise NotImplementedError
        return original_add_reader(self, descriptor, callback, *arguments)


asyncio.DefaultEventLoopPolicy._loop_factory = ProactorEventLoop

# -- files that only Linux has ---------------------------------------------------------------------


def block_proc_files(event, arguments):
    """An audit hook that makes opening files under /proc fail in project code."""
    if event == "open" and isinstance(arguments[0], str) and arguments[0].startswith("/proc/"):
        frame = get_frame(1)
        while frame is not None and frame.f_globals.get("__name__") in {"pathlib", "io"}:
            frame = frame.f_back
        if (
            frame is not None
            and frame.f_globals.get("__name__", "").partition(".")[0] in PROJECT_PACKAGES
        ):
            raise FileNotFoundError(2, "there is no /proc on Windows", arguments[0])


sys.addaudithook(block_proc_files)
