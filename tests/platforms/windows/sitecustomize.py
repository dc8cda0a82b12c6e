"""Emulate Windows for this project's code, while running on Linux.

Python imports this file at startup when its folder is on PYTHONPATH (`test_windows.py` sets that),
and so do child processes. The standard library and third-party packages support Windows themselves
and need the real Linux APIs here, so features that Windows lacks are hidden only when the caller is
a project module. Operations that would fail on Windows raise errors: renaming an open file,
selecting on a pipe, and treating a socket as a file.
"""

# This module wraps the `os` functions, so it calls them instead of their pathlib equivalents.
# ruff: noqa: PTH112, PTH115, PTH208

from __future__ import annotations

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

OURS = ("redislab", "book", "__main__")
NO_MODULES = {"fcntl", "grp", "posix", "pty", "pwd", "resource", "syslog", "termios", "tty"}
TEXT_TO_BYTES = 1 << 30  # without O_BINARY, Windows writes \n as \r\n

HIDDEN = {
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
SIGNALS = {signal.SIGINT, signal.SIGTERM, signal.SIGABRT, signal.SIGFPE, signal.SIGILL}
frame_of = sys._getframe
BREAK = signal.SIGQUIT  # stands in for Ctrl-Break on Windows


def is_ours(depth: int = 2) -> bool:
    """Return whether the caller's caller is project code."""
    try:
        name = frame_of(depth).f_globals.get("__name__", "")
    except ValueError:  # the interpreter itself
        return False
    return name.partition(".")[0] in OURS


def is_socket(descriptor: object) -> bool:
    number = descriptor if isinstance(descriptor, int) else descriptor.fileno()
    return stat.S_ISSOCK(os.fstat(number).st_mode)


def is_open(path: object) -> bool:
    """Return whether this process has a file open, which on Windows blocks moves and deletes."""
    if isinstance(path, int):
        return False
    wanted = os.path.realpath(os.fsdecode(path))
    for descriptor in os.listdir("/proc/self/fd"):
        try:
            if os.readlink(f"/proc/self/fd/{descriptor}") == wanted:
                return True
        except OSError:
            continue
    return False


def unmoved(call, files):
    """Wrap a function so that it fails if one of its first `path_count` arguments is open."""

    def changed(*arguments, **options):
        for path in arguments[:files]:
            if is_open(path):
                raise PermissionError(13, "Windows: file is in use by another process", str(path))
        return call(*arguments, **options)

    return changed


def for_files_only(call):
    def changed(descriptor, *arguments):
        if is_socket(descriptor):
            raise OSError(9, "a socket is not a file on Windows")
        return call(descriptor, *arguments)

    return changed


def open_file(path, flags, mode=0o777, **options):
    if os.path.isdir(path):
        raise PermissionError(13, "Windows cannot open directories", str(path))
    assert flags & (TEXT_TO_BYTES | os.O_CLOEXEC), f"{path} is opened as text, without O_BINARY"
    return os.open(path, flags & ~TEXT_TO_BYTES, mode, **options)


def select_sockets(*arguments):
    for each in [*arguments[0], *arguments[1]]:
        if not is_socket(each):
            raise OSError(10038, "select accepts only sockets on Windows")
    return select.select(*arguments)


def handle_signal(number, handler):
    if number not in SIGNALS | {BREAK}:
        raise ValueError("invalid signal value")
    return signal.signal(number, handler)


class Selector(selectors.SelectSelector):
    """The only selector on Windows, which accepts only sockets."""

    def register(self, fileobj, events, data=None):
        if is_ours() and not is_socket(fileobj):
            raise OSError(10038, "select accepts only sockets on Windows")
        return super().register(fileobj, events, data)


CHANGED = {
    os: {
        "name": "nt",
        "O_BINARY": TEXT_TO_BYTES,
        "open": open_file,
        "replace": unmoved(os.replace, 2),
        "rename": unmoved(os.rename, 2),
        "unlink": unmoved(os.unlink, 1),
        "remove": unmoved(os.remove, 1),
        "close": for_files_only(os.close),
        "dup": for_files_only(os.dup),
        "read": for_files_only(os.read),
        "write": for_files_only(os.write),
    },
    select: {"select": select_sockets},
    selectors: {"DefaultSelector": Selector},
    signal: {"SIGBREAK": BREAK, "signal": handle_signal},
    subprocess: {"CREATE_NEW_PROCESS_GROUP": 0, "CREATE_NO_WINDOW": 0},
    sys: {"platform": "win32"},
}


class Module(ModuleType):
    """A module type that hides or replaces attributes when project code accesses them."""

    def __getattribute__(self, name):
        if is_ours():
            if name in HIDDEN_NAMES.get(id(self), ()):
                raise AttributeError(f"there is no {name} on Windows")
            changed = CHANGED_NAMES.get(id(self), {})
            if name in changed:
                return changed[name]
        return super().__getattribute__(name)


HIDDEN_NAMES = {id(module): frozenset(names.split()) for module, names in HIDDEN.items()}
CHANGED_NAMES = {id(module): names for module, names in CHANGED.items()}
for module in HIDDEN | CHANGED:
    module.__class__ = Module

plain_import = builtins.__import__


def import_module(name, globals=None, locals=None, fromlist=(), level=0):  # noqa: A002
    asks = (globals or {}).get("__name__", "").partition(".")[0]
    if name in NO_MODULES and asks in OURS:
        raise ModuleNotFoundError(f"No module named {name!r} on Windows", name=name)
    return plain_import(name, globals, locals, fromlist, level)


builtins.__import__ = import_module
sys.modules["uvloop"] = None

# -- event loops: unsupported methods raise NotImplementedError, as in AbstractEventLoop ---------


def not_there(self, *_arguments, **_options):
    raise NotImplementedError


def add_reader(self, descriptor, callback, *arguments):
    if is_ours() and not is_socket(descriptor):
        raise OSError(10038, "select accepts only sockets on Windows")
    return plain_add_reader(self, descriptor, callback, *arguments)


async def create_unix(self, *_arguments, **_options):
    raise NotImplementedError


plain_add_reader = asyncio.selector_events.BaseSelectorEventLoop.add_reader
asyncio.SelectorEventLoop.add_reader = add_reader
asyncio.SelectorEventLoop.add_signal_handler = not_there
asyncio.SelectorEventLoop.remove_signal_handler = not_there
asyncio.SelectorEventLoop.create_unix_server = create_unix
asyncio.SelectorEventLoop.create_unix_connection = create_unix


class ProactorEventLoop(asyncio.SelectorEventLoop):
    """A stand-in for the default event loop on Windows, which does not support `add_reader`."""

    def add_reader(self, descriptor, callback, *arguments):
        if is_ours():
            raise NotImplementedError
        return plain_add_reader(self, descriptor, callback, *arguments)


asyncio.DefaultEventLoopPolicy._loop_factory = ProactorEventLoop

# -- files that only Linux has ---------------------------------------------------------------------


def no_proc(event, arguments):
    if event == "open" and isinstance(arguments[0], str) and arguments[0].startswith("/proc/"):
        frame = frame_of(1)
        while frame is not None and frame.f_globals.get("__name__") in {"pathlib", "io"}:
            frame = frame.f_back
        if frame is not None and frame.f_globals.get("__name__", "").partition(".")[0] in OURS:
            raise FileNotFoundError(2, "there is no /proc on Windows", arguments[0])


sys.addaudithook(no_proc)
