"""Interpret the paths that users give, in options, arguments and environment variables.

A shell doesn't expand `~` in `--out=~/grades.csv`, and Python never does. A relative path starts at
the folder where it was given, so one that is used later, or by a process in another folder, is made
absolute at once. Links stay as they are, because Redis decides by its program's name what to be.
"""

import os
import shutil
from contextlib import suppress
from pathlib import Path

SERVER_ENV_VAR = "REDISLAB_SERVER"
"""The environment variable that names the server to run."""

_remembered: dict[str, str] = {}


def expand(path: str | os.PathLike[str]) -> Path:
    """Return a path with `~` expanded, for use in the current folder."""
    return Path(os.path.expanduser(path))  # noqa: PTH111 - Path's method raises for "~draft.csv"


def absolute(path: str | os.PathLike[str], folder: Path | None = None) -> Path:
    """Return a path that means the same everywhere. It starts at `folder`, or the current one."""
    return ((folder or Path()) / expand(path)).absolute()


def program(name: str | os.PathLike[str], folder: Path | None = None) -> str:
    """Return a program's absolute path, or a bare name as it is, to be looked up on the PATH.

    A `Path` always names a file, since it has lost the "./" that would say so.
    """
    if isinstance(name, str) and not os.path.dirname(name):  # noqa: PTH120 - likewise
        return name
    return str(absolute(name, folder))


def which(name: str, search_path: str | None = None) -> str | None:
    """Find a program. The result is absolute even if the PATH isn't: nodes run in other folders."""
    found = shutil.which(name, path=search_path)
    return found and str(Path(found).absolute())


def server_variable() -> dict[str, str]:
    """Return `REDISLAB_SERVER`, if it is set, in a form that means the same in every folder."""
    value = os.environ.get(SERVER_ENV_VAR)
    return {SERVER_ENV_VAR: _remembered.get(value) or program(value)} if value else {}


def remember_server() -> None:
    """Let the current value of `REDISLAB_SERVER` start at the current folder from now on."""
    value = os.environ[SERVER_ENV_VAR]
    with suppress(OSError):  # the folder has been deleted
        _remembered[value] = program(value)
