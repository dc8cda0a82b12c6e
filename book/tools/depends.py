"""Track the files, packages and programs that a lesson's run depends on, to validate its cache.

`recorder/sitecustomize.py` logs them in the kernel and in every Python process that the kernel
starts. This module turns the logs into `Dependencies`: each project file with a digest, each
package with its version, and each program with its size and modification time. Failed lookups count
too, because they may succeed next time. A run is reused as long as none of this has changed.
"""

import hashlib
import os
import platform
import shutil
import sys
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import cache, lru_cache
from importlib import metadata
from importlib.util import find_spec, source_from_cache
from pathlib import Path

from book.tools.node import installed_files

RECORDER = Path(__file__).parent / "recorder"
MISSING = "missing"

NO_PART = (".venv/", "_build/", "redislab/views/static/")
"""Project paths that never count as dependencies.

Packages are tracked by version, `_build` is output, and pages load the views' scripts from the site
rather than from a run.
"""


ORDINARY = {"uname"}
"""Programs that the standard library runs to get information about the machine."""


@dataclass(frozen=True)
class Needs:
    """The files, packages and programs that a run used, with a fingerprint of each.

    Attributes:
        files: Digests of project files, by relative path.
        packages: Distributions and their versions, by top-level module name.
        programs: Resolved path, size and modification time, by program name or path.
        surroundings: The Python version, the platform, and the REDISLAB_* environment variables.
    """

    files: Mapping[str, str]
    packages: Mapping[str, str]
    programs: Mapping[str, str]
    surroundings: str

    def changes(self, root: Path) -> list[str]:
        """Return the names of the dependencies that have changed; empty if the run is valid."""
        then, now = self, needs(root, self.files, self.packages, self.programs)
        changed = [
            name
            for before, after in (
                (then.files, now.files),
                (then.packages, now.packages),
                (then.programs, now.programs),
            )
            for name in before
            if before[name] != after.get(name)
        ]
        return changed + ([now.surroundings] if then.surroundings != now.surroundings else [])


def recording(root: Path, notes: Path) -> dict[str, str]:
    """Return the environment variables that make a kernel log its dependencies to a folder."""
    behind = os.environ.get("PYTHONPATH")
    return {
        "PYTHONPATH": os.pathsep.join([str(RECORDER), *([behind] if behind else [])]),
        "LESSON_ROOT": str(root),
        "LESSON_NOTES": str(notes),
    }


def noted(root: Path, notes: Path, started: float) -> Needs:
    """Read the dependency logs of a run that began at `started` (a `time.time` value).

    A file that was modified during the run is recorded as missing, because it is unknown which
    version the run saw.
    """
    told: dict[str, set[str]] = {"read": set(), "wrote": set(), "import": set(), "program": set()}
    for file in notes.iterdir():
        for line in file.read_text(encoding="utf-8", errors="surrogateescape").splitlines():
            word, _, value = line.partition(" ")
            told[word].add(value)
    files = {_source(path) for path in told["read"] - told["wrote"]}
    inside = sorted(
        Path(path).relative_to(root).as_posix() for path in files if Path(path).is_relative_to(root)
    )
    mine = [path for path in inside if not path.startswith(NO_PART)]
    for script in [path for path in mine if path.endswith((".cjs", ".mjs"))]:
        mine += [path.relative_to(root).as_posix() for path in installed_files(root / script)]
    packages = told["import"] - set(sys.stdlib_module_names)
    python = Path(sys.executable).resolve()
    programs = [name for name in told["program"] - ORDINARY if _found(name) != python]
    found = needs(root, mine, sorted(packages), sorted(programs))
    files_then = {
        path: MISSING if _changed_since(root / path, started) else digest
        for path, digest in found.files.items()
    }
    return Needs(files_then, found.packages, found.programs, found.surroundings)


def needs(
    root: Path, files: Iterable[str], packages: Iterable[str], programs: Iterable[str]
) -> Needs:
    """Return the current fingerprints of these files, packages and programs."""
    mine = sorted(name for name in os.environ if name.startswith("REDISLAB_"))
    settings = [f"{name}={os.environ[name]}" for name in mine]
    return Needs(
        files={path: _digest(root / path) for path in files},
        packages={name: _package(name) for name in packages},
        programs={name: _program(name) for name in programs},
        surroundings=" ".join([f"Python {platform.python_version()}", sys.platform, *settings]),
    )


def _source(path: str) -> str:
    """Return the source path for a .pyc file, and any other path unchanged."""
    return source_from_cache(path) if path.endswith(".pyc") else path


def _digest(path: Path) -> str:
    try:
        return _digest_of(path, path.stat().st_mtime_ns)
    except OSError:
        return MISSING


@cache
def _digest_of(path: Path, changed: int) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()[:32]


def _changed_since(path: Path, moment: float) -> bool:
    return path.exists() and path.stat().st_mtime > moment


@cache
def _package(name: str) -> str:
    """Return the distributions that provide a module, with their versions."""
    homes = sorted(set(_homes().get(name, [])))
    if homes:
        return " ".join(f"{home}=={metadata.version(home)}" for home in homes)
    try:
        return MISSING if find_spec(name) is None else "present"
    except (ImportError, ValueError):
        return MISSING


@lru_cache(maxsize=1)
def _homes() -> Mapping[str, list[str]]:
    return metadata.packages_distributions()


def _found(program: str) -> Path | None:
    path = shutil.which(program)
    return Path(path).resolve() if path else None


def _program(name: str) -> str:
    path = _found(name)
    if path is None:
        return MISSING
    about = path.stat()
    return f"{path} {about.st_size} {about.st_mtime_ns}"
