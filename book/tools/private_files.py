"""Recognize the files that must never be published: keys, and whatever Git ignores."""

import os
import re
import subprocess
from collections.abc import Collection, Iterator
from functools import lru_cache
from pathlib import Path

from pathspec import GitIgnoreSpec

_KEY_NAME = re.compile(r"(?i)\.key(?![a-z0-9_])")  # also course.key.bak and course.key~
_GENERATED_KEY = re.compile(rb"[0-9a-f]{32}\s*")
_KEY_BYTES_MAX = 40


def private_files(top: Path, files: Collection[Path]) -> set[Path]:
    """Return those of the files under a folder that are private, or that link to a private one."""
    if not files:
        return set()
    real = top.resolve()
    forms = {file: {file.parent.resolve() / file.name, file.resolve()} for file in files}
    paths = set().union(*forms.values())
    private = _ignored(real, paths) | set(filter(_is_key, paths))
    return {file for file in files if forms[file] & private}


def _is_key(path: Path) -> bool:
    """Return whether a file is named like a key, or holds one that `redislab sheets` made."""
    if _KEY_NAME.search(path.name):
        return True
    is_small = path.is_file() and path.stat().st_size <= _KEY_BYTES_MAX
    return is_small and bool(_GENERATED_KEY.fullmatch(path.read_bytes()))


def _ignored(top: Path, paths: set[Path]) -> set[Path]:
    """Return the files that Git ignores, or would ignore if the folder were in a repository.

    Rules that ignore all of `top`, such as those for a virtual environment or a translated
    edition's folder, say nothing about the files in it.
    """
    inside = {path for path in paths if path.is_relative_to(top)}
    answer = _ask_git(top, {top, *inside})
    if answer is None or top in answer:
        answer, inside = set(), set()
    return answer | {path for path in paths - inside if _is_listed(top, path)}


def _ask_git(top: Path, paths: set[Path]) -> set[Path] | None:
    """Return the paths that Git ignores, or None without Git or outside a repository."""
    command = ["git", "check-ignore", "-z", "--stdin"]
    names = b"\0".join(map(os.fsencode, paths))
    try:
        done = subprocess.run(command, cwd=top, input=names, capture_output=True, check=False)
    except OSError:
        return None
    if done.returncode not in {0, 1}:  # 1 means that none is ignored
        return None
    return {Path(os.fsdecode(name)) for name in done.stdout.split(b"\0") if name}


def _is_listed(top: Path, path: Path) -> bool:
    """Return whether the nearest list with a rule for a file says to ignore it."""
    for folder, rules in _rules_around(path):
        if folder in top.parents and rules.match_file(f"{top.relative_to(folder).as_posix()}/"):
            break
        ignored = rules.check_file(path.relative_to(folder).as_posix()).include
        if ignored is not None:
            return ignored
    return False


def _rules_around(path: Path) -> Iterator[tuple[Path, GitIgnoreSpec]]:
    """Yield each folder around a file with its lists of ignored files, from the inside out."""
    for folder in path.parents:
        for file in (folder / ".gitignore", folder / ".git/info/exclude"):
            if file.is_file():
                yield folder, _parse(file.read_bytes())


@lru_cache
def _parse(rules: bytes) -> GitIgnoreSpec:
    return GitIgnoreSpec.from_lines(os.fsdecode(rules).splitlines())
