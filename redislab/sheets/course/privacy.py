"""Keep a course's key, grades, solutions and students' work from other users and out of Git.

In a repository, a file is listed in `.git/info/exclude`. That list is never committed, which
matters because a file's name may be a student's. Elsewhere, a `.gitignore` beside the file covers
a later `git init`.
"""

import os
import re
import stat
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Sequence
from pathlib import Path

IGNORE_FILE = ".gitignore"

_HEADING = b"# Private files of `redislab sheets`"
_NAMES_SHOWN = 3


def make_private_folder(folder: Path) -> None:
    """Create a folder that Git ignores wherever it is moved. An existing one stays as it is."""
    if not folder.is_dir():
        _make_folders(folder)
        _add_rules(folder / IGNORE_FILE, ["*"])


def require_ignored(paths: Iterable[Path]) -> None:
    """Make Git ignore files that are about to be written.

    Raises:
        ValueError: Git tracks one of them already, or a `!` rule takes it back.
    """
    visible = [
        folder / name
        for folder, names in _by_folder(paths).items()
        if _exclude(folder, names)
        for name in _not_ignored(folder, names)
    ]
    if visible:
        raise ValueError(
            f"Git tracks or would add {list_paths(visible)}, which must stay private. Work in a"
            " folder outside the repository, or run `git rm --cached` on a tracked file and remove"
            ' any "!" rule for it from .gitignore.'
        )


class PrivateWriter:
    """Writes files that only their owner can read. Call `require_ignored` on them first.

    It creates missing folders, and asks Git about each folder only once.
    """

    def __init__(self) -> None:
        self._in_repository: dict[Path, bool] = {}

    def write(self, path: Path, data: bytes) -> None:
        """Replace a file atomically."""
        replace_file(self._prepare(path), data)

    def append(self, path: Path, data: bytes) -> None:
        """Add to the end of a file, which may be new."""
        path = self._prepare(path)
        path.touch(mode=0o600)
        with path.open("ab") as file:
            file.write(data)

    def _prepare(self, path: Path) -> Path:
        path = path.resolve()
        if path.parent not in self._in_repository:
            _make_folders(path.parent)
            self._in_repository[path.parent] = run_git(path.parent, "rev-parse") is not None
        if not self._in_repository[path.parent]:
            # Outside a repository the list may get committed, so it has no student's ID.
            rule = re.sub(r"^(sheet-\w+-).*(\.\w+)$", r"\1*\2", _escape(path.name))
            _add_rules(path.parent / IGNORE_FILE, [f"/{rule}"])
        return path


def replace_file(path: Path, data: bytes) -> None:
    """Write a file atomically and for its owner only, in a folder that Git ignores already."""
    _make_folders(path.parent)
    with tempfile.TemporaryDirectory(prefix=".redislab-", dir=path.parent) as scratch:
        new = Path(scratch) / path.name
        new.write_bytes(data)
        new.chmod(0o600)
        new.replace(path)


def write_private(path: Path, data: bytes) -> None:
    """Write a single file with a `PrivateWriter`."""
    PrivateWriter().write(path, data)


def restrict_to_owner(path: Path) -> None:
    """Take away all access that other users have to a file."""
    mode = stat.S_IMODE(path.stat().st_mode)
    if mode & 0o077:
        try:
            path.chmod(mode & 0o700)
        except OSError as problem:  # another user's file, or a read-only disk
            _warn(f"other users can read {path}, and changing that failed: {problem.strerror}")


def list_paths(paths: Sequence[Path]) -> str:
    """Return the first few paths, and how many more there are."""
    more = f" and {len(paths) - _NAMES_SHOWN} more" if len(paths) > _NAMES_SHOWN else ""
    return ", ".join(map(str, paths[:_NAMES_SHOWN])) + more


def keep_private(paths: Iterable[Path]) -> None:
    """Make Git ignore those of these files that are in a repository, and warn if it doesn't."""
    for folder, names in _by_folder(filter(Path.is_file, paths)).items():
        if _exclude(folder, names):
            _warn_if_visible(folder, names)


def keep_submissions_private(source: Path, sheets: Iterable[str]) -> None:
    """Make Git ignore a download or a folder of submissions.

    Args:
        source: The file or the folder.
        sheets: The paths of the recognized sheets in it. Only these are ignored if the folder also
            has the repository's own files, as a chapter's does.
    """
    source = source.resolve()
    if not source.is_dir():
        keep_private([source])
    elif (prefix := run_git(source, "rev-parse", "--show-prefix")) is None:
        return
    elif prefix.strip() and not run_git(source, "ls-files"):
        _exclude(source.parent, [source.name])
        _warn_if_visible(source.parent, [source.name])
    else:
        # A sheet's path may lead through a zip file.
        keep_private(source / part for path in map(Path, sheets) for part in (path, *path.parents))
        _warn(
            f"{source} has files that belong to a Git repository. Git ignores only the sheets that"
            " were graded, so move the submissions into a folder of their own."
        )


def _make_folders(folder: Path) -> None:
    """Create a folder and its missing parents, for their owner only."""
    for each in reversed((folder, *folder.parents)):
        if not each.is_dir():
            each.mkdir(mode=0o700, exist_ok=True)


def _by_folder(paths: Iterable[Path]) -> dict[Path, list[str]]:
    """Group paths by the nearest folder that exists, and make them relative to it."""
    folders: dict[Path, list[str]] = {}
    for path in map(Path.resolve, paths):
        folder = next(filter(Path.is_dir, path.parents))
        folders.setdefault(folder, []).append(path.relative_to(folder).as_posix())
    return folders


def _not_ignored(folder: Path, names: list[str]) -> list[str]:
    """Return the files that Git tracks, or would add once they exist."""
    asked = "".join(f"./{name}\0" for name in names)  # a leading ":" would be pathspec magic
    ignored = set((run_git(folder, "check-ignore", "-z", "--stdin", stdin=asked) or "").split("\0"))
    return [name for name in names if f"./{name}" not in ignored]


def _exclude(folder: Path, names: list[str]) -> bool:
    """List these entries of a folder in its repository's excludes. Return False without one."""
    found = run_git(folder, "rev-parse", "--show-prefix", "--git-path", "info/exclude")
    if found is None:
        return False
    prefix, _, file = found.removesuffix("\n").rpartition("\n")
    _add_rules(folder / file, [f"/{_escape(prefix + name)}" for name in names])
    return True


def _escape(path: str) -> str:
    """Return the gitignore pattern for exactly this path, which can't contain a line break."""
    return re.sub(r"[\r\n]", "?", re.sub(r"[\\*?\[ ]", r"\\\g<0>", path))


def _add_rules(file: Path, rules: list[str]) -> None:
    try:
        old = file.read_bytes() if file.exists() else b""
        known = set(old.splitlines())
        lines = dict.fromkeys([_HEADING, *map(os.fsencode, rules)])
        if new := [line + b"\n" for line in lines if line not in known]:
            file.parent.mkdir(exist_ok=True)
            with file.open("ab") as out:
                out.writelines([b"\n", *new] if old and not old.endswith(b"\n") else new)
    except OSError as problem:
        _warn(f"could not tell Git to ignore private files in {file}: {problem.strerror}")


def _warn_if_visible(folder: Path, names: list[str]) -> None:
    """Warn of files that are tracked already, or that a `!` rule takes back."""
    listed = run_git(folder, "ls-files", "-z", "--cached", "--others", "--exclude-standard") or ""
    visible = sorted({path.partition("/")[0] for path in listed.split("\0")}.intersection(names))
    if visible:
        _warn(
            f"Git tracks or would add {list_paths([folder / name for name in visible])}. Don't"
            ' push; see "Keep the course private" on the book\'s page for instructors.'
        )


def run_git(folder: Path, *arguments: str, stdin: str = "") -> str | None:
    """Return the output of a Git command, or None without Git or outside a repository."""
    # A folder that a student uploaded may have a Git configuration, and this setting runs programs.
    command = ["git", "-c", "core.fsmonitor=false", *arguments]
    try:
        done = subprocess.run(
            command, cwd=folder, input=os.fsencode(stdin), capture_output=True, check=False
        )
    except OSError:
        return None
    return None if done.returncode else os.fsdecode(done.stdout)


def _warn(text: str) -> None:
    sys.stderr.write(f"redislab sheets: warning: {text}\n")
