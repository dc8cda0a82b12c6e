"""Check for Node.js, and install the npm packages that a folder's lock file names.

    python -m book.tools.node COMMAND [ARGUMENT ...]    # install the lessons' packages, and run it

The website's labs, the JavaScript checks and two lessons need Node.js.

A lesson's Node.js program lives in a folder next to its notebook, with a `package.json` that pins
the versions and a `package-lock.json` that has a checksum for every file. npm installs into
`node_modules` there, which is not tracked in Git.
"""

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
INSTALL_SECONDS_MAX = 120
MAJOR_VERSION_MIN = 26


class NodeError(Exception):
    """Node.js or a package is missing; the message says why and what to do."""


def node_problem() -> str:
    """Return a line that says why the Node.js on the PATH can't be used, or "" if it can."""
    reason = _unusable_reason()
    return reason and f"redislab needs Node.js {MAJOR_VERSION_MIN} or newer with npm, but {reason}."


def prepare_lessons(root: Path, report: Callable[[str], None] = print) -> None:
    """Install the npm packages of every lesson's program, and report those that fail."""
    for folder in program_folders(root):
        if problem := install(folder):
            report(f"Cannot install the packages of {folder.relative_to(root)}: {problem}")


def program_folders(root: Path) -> Iterator[Path]:
    """Yield the folders of the lessons' Node.js programs."""
    yield from (lock.parent for lock in sorted(root.glob("notebooks/*/*/package-lock.json")))


def install(folder: Path) -> str:
    """Install a folder's npm packages if necessary. Return an error message, or "" on success."""
    if all(
        _installed_version(folder, name) == version
        for name, version in _declared_versions(folder).items()
    ):
        return ""
    if problem := node_problem():
        return problem
    npm = str(shutil.which("npm"))  # the full path, because on Windows it is npm.cmd
    command = [npm, "ci", "--no-audit", "--no-fund", "--loglevel=error"]
    try:
        done = subprocess.run(
            command,
            cwd=folder,
            capture_output=True,
            text=True,
            check=False,
            timeout=INSTALL_SECONDS_MAX,
        )
    except subprocess.TimeoutExpired:
        return f"npm timed out after {INSTALL_SECONDS_MAX} s"
    return " ".join(done.stderr.split())[:300] if done.returncode else ""


def installed_files(folder: Path) -> list[Path]:
    """Return the `package.json` paths of a folder's dependencies, whether they exist or not."""
    return [folder / "node_modules" / name / "package.json" for name in _declared_versions(folder)]


def _declared_versions(folder: Path) -> dict[str, str]:
    """Return the version of each direct dependency in a folder's `package.json`."""
    manifest = json.loads((folder / "package.json").read_text(encoding="utf-8"))
    return dict(manifest["dependencies"])


def _installed_version(folder: Path, name: str) -> str:
    """Return the version of a package that is installed in a folder, or "" if there is none."""
    manifest = folder / "node_modules" / name / "package.json"
    if not manifest.exists():
        return ""
    return str(json.loads(manifest.read_text(encoding="utf-8"))["version"])


def _unusable_reason() -> str:
    node = shutil.which("node")
    if node is None:
        return "it is not installed"
    try:
        done = subprocess.run(
            [node, "--version"], capture_output=True, text=True, check=False, timeout=60
        )
    except OSError, subprocess.TimeoutExpired:
        return f"{node} does not run"
    found = re.match(r"v(\d+)\S*", done.stdout)
    if found is None:
        return f"{node} does not run"
    if int(found[1]) < MAJOR_VERSION_MIN:
        return f"{node} is {found[0]}"
    return "" if shutil.which("npm") else "npm is not installed"


def main(command: Sequence[str]) -> int:
    """Run a command with the lessons' npm packages, or without them if Node.js is missing."""
    if not command:
        print(__doc__, file=sys.stderr)
        return 2
    report = partial(print, file=sys.stderr)  # the standard output is the command's
    if problem := node_problem():
        report(problem)
    else:
        prepare_lessons(ROOT, report)
    return os.execvp(command[0], list(command))  # noqa: S606 - so it gets the signals


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
