"""Fingerprint what a lesson's run depends on besides its own code, to validate cached runs.

The inputs are the same for all lessons, so a change anywhere in the package reruns every lesson.
"""

import hashlib
import os
import platform
import shutil
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path

from book.tools.editions import Edition
from book.tools.node import installed_files, program_folders
from redislab.worlds.base import ProgramMissingError
from redislab.worlds.programs import real_proxy, server_here

_SKIPPED_FOLDERS = {"__pycache__", "node_modules", "locale"}


def run_inputs(folder: Path) -> dict[str, str]:
    """Return a fingerprint of each input, by a name that can follow the words "changes to".

    `folder` is the project's, or that of a translated edition.
    """
    edition = Edition.in_folder(folder)
    root = edition.root
    package = root / "redislab"
    # Pages load the views' scripts from the site, not from a run.
    scripts = package / "views" / "static"
    sources = [path for path in _files(package) if not path.is_relative_to(scripts)]
    sources.append(package / "locale" / edition.language / "python.po")
    data = [path for path in _files(root / "notebooks") if path.suffix != ".ipynb"]
    data += [path for each in program_folders(folder) for path in installed_files(each)]
    server = server_here()
    return {
        "the package": _digest_files(root, sources),
        "the lessons' files": _digest_files(root, data),
        "Python or its packages": python_environment(),
        "the real server": _program_fingerprint(server.path if server else None),
        "nutcracker": _program_fingerprint(_proxy_path()),
        "Node.js": _program_fingerprint(shutil.which("node")),
        "the REDISLAB_* variables": _digest(
            f"{name}={value}".encode()
            for name, value in sorted(os.environ.items())
            if name.startswith("REDISLAB_")
        ),
    }


def python_environment() -> str:
    """Return a digest of Python's version and the versions of all installed packages."""
    # A folder's name has the package's version, and listing names is much faster than parsing.
    packages = {path.name for folder in sys.path for path in Path(folder).glob("*.dist-info")}
    names = [platform.python_version(), sys.platform, *sorted(packages)]
    return _digest(name.encode() for name in names)


def _files(folder: Path) -> Iterator[Path]:
    """Yield the files under a folder, except generated and hidden ones, and catalogs."""
    for parent, folders, names in os.walk(folder):
        folders[:] = [name for name in folders if name not in _SKIPPED_FOLDERS and name[0] != "."]
        yield from (Path(parent, name) for name in names if name[0] != ".")


def _digest_files(root: Path, files: Iterable[Path]) -> str:
    return _digest(
        path.relative_to(root).as_posix().encode() + b"\0" + path.read_bytes()
        for path in sorted(files, key=str)
        if path.is_file()
    )


def _digest(parts: Iterable[bytes]) -> str:
    digest = hashlib.sha256()
    for part in parts:
        digest.update(hashlib.sha256(part).digest())
    return digest.hexdigest()[:32]


def _proxy_path() -> str | None:
    try:
        return real_proxy()
    except ProgramMissingError:
        return None


def _program_fingerprint(program: str | None) -> str:
    if program is None:
        return "missing"
    path = Path(program).resolve()
    stat = path.stat()
    return f"{path} {stat.st_size} {stat.st_mtime_ns}"
