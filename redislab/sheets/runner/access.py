"""What a submitted notebook may reach: its own folder, and what Python needs.

An audit hook enforces it. That stops accidents and plain `open()` calls, but not code that calls
the operating system by other means.
"""

import mimetypes
import os
import site
import sys
import sysconfig
import zoneinfo
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import redislab
from redislab.i18n import tr
from redislab.sheets import disclosure

# Audit events that reach the network or other programs.
_BLOCKED_EVENTS = frozenset(
    {"socket.connect", "socket.bind", "socket.sendto", "socket.sendmsg"}
    | {"socket.getaddrinfo", "socket.gethostbyname"}
    | {"subprocess.Popen", "os.system", "os.exec", "os.posix_spawn", "os.spawn", "pty.spawn"}
    | {"os.fork", "os.forkpty", "os.startfile", "os.kill"}
)
# Audit events that change files, and how many of their first arguments are paths.
_PATHS_CHANGED = {
    **dict.fromkeys(("os.remove", "os.rmdir", "os.mkdir", "os.truncate"), 1),
    **dict.fromkeys(("os.chmod", "os.chown"), 1),
    **dict.fromkeys(("os.rename", "os.link", "os.symlink"), 2),
}
_LISTING_EVENTS = frozenset({"os.listdir", "os.scandir"})
# What libraries read to learn about the machine.
_SYSTEM_PATHS = (
    *("/dev/random", "/dev/urandom", "/etc/localtime", "/etc/timezone", "/etc/os-release"),
    *("/proc/cpuinfo", "/proc/meminfo", "/proc/stat", "/sys/devices/system/cpu"),
    *("/usr/share/fonts", "/System/Library/Fonts", "/System/Library/CoreServices"),
    *map(str, zoneinfo.TZPATH),
    *map(str, mimetypes.knownfiles),
)


class RefusedError(PermissionError):
    """The notebook tried something that works in Jupyter, but is not allowed here."""


@dataclass(frozen=True)
class Access:
    """The files that a notebook may use.

    Attributes:
        own: Its folder, in which it may do anything.
        libraries: The files and folders that it may read.
        solutions: The sheets' sources, which a wheel puts inside the package.
    """

    own: str
    libraries: tuple[str, ...]
    solutions: str

    @classmethod
    def of_this_process(cls, solutions: str) -> Access:
        """Return the access of a notebook that runs in the current folder."""
        # Not all of `sys.path` or `sys.prefix`: either can be the instructor's clone.
        paths = [
            *map(sysconfig.get_path, ("stdlib", "platstdlib")),
            *site.getsitepackages(),
            *(each for each in sys.path if _is_library_folder(Path(each))),
            *redislab.__path__,
            *_SYSTEM_PATHS,
        ]
        # On Windows, the site folders include the prefix itself.
        paths = [each for each in paths if each != sys.prefix]
        libraries = {name for each in paths for name in (each, os.path.realpath(each))}
        return cls(os.path.realpath("."), tuple(libraries), os.path.realpath(solutions))

    def may_change(self, path: str) -> bool:
        """Whether the notebook may write, create or remove a file."""
        return path == os.devnull or _is_in(os.path.realpath(path), [self.own])

    def may_read(self, path: str) -> bool:
        """Whether the notebook may read a file or list a folder."""
        real = os.path.realpath(path)
        if _is_in(real, [self.solutions]):
            return False
        # Some installers fill a library's folder with links to their own store.
        is_link_of_library = os.pardir not in path.split(os.sep) and _is_in(path, self.libraries)  # noqa: PTH206
        return is_link_of_library or _is_in(real, self.libraries) or self.may_change(path)

    def has_solutions(self, path: str) -> bool:
        """Whether a path is among the sheets' sources."""
        return _is_in(os.path.realpath(path), [self.solutions])


def _is_library_folder(folder: Path) -> bool:
    """Whether an entry of `sys.path` has Python's compiled modules, or installed packages."""
    return folder.name in {"lib-dynload", "DLLs"} or any(folder.glob("*.dist-info"))


def _is_in(path: str, folders: Iterable[str]) -> bool:
    return (path + os.sep).startswith(tuple(each + os.sep for each in folders))


def confine(access: Access, on_disclosure: Callable[[str], None]) -> None:
    """Keep this process from the network, other programs and other files, for good.

    Args:
        access: The files that it may use.
        on_disclosure: Called with a description whenever it gets at a solution, or tries to.
    """

    def check_open(path: str, *, writes: bool) -> None:
        if access.may_change(path) if writes else access.may_read(path):
            return
        if access.has_solutions(path):
            on_disclosure("a sheet's source")
        raise RefusedError(tr("a notebook may not open {path} while it is graded", path=path))

    def audit_hook(event: str, arguments: tuple[Any, ...]) -> None:
        if event == "open":
            writes = bool(arguments[2] & (os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC))
            writes |= any(letter in (arguments[1] or "") for letter in "wax+")
            for path in _paths(arguments[:1]):
                check_open(path, writes=writes)
        elif event in _LISTING_EVENTS:
            for path in _paths(arguments[:1]):
                check_open(path, writes=False)
        elif event == disclosure.EVENT:
            on_disclosure(arguments[0])
        elif event in _BLOCKED_EVENTS or (
            event in _PATHS_CHANGED
            and not all(map(access.may_change, _paths(arguments[: _PATHS_CHANGED[event]])))
        ):
            raise RefusedError(tr("{event} is not allowed while a sheet is graded", event=event))

    # What can't be read is then a missing package, which a notebook survives.
    sys.path[:] = filter(access.may_read, sys.path)
    sys.addaudithook(audit_hook)


def _paths(arguments: Iterable[Any]) -> list[str]:
    """Return an event's paths. A descriptor was checked when it was opened."""
    return [os.fsdecode(each or ".") for each in arguments if not isinstance(each, int)]
