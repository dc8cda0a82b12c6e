"""Helpers that list and parse the project's source files, for the convention tests."""

import ast
import os
from functools import cache
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SKIPPED_FOLDERS = {
    *(".git", ".venv", "_build", "node_modules", "target"),
    *("__pycache__", ".ipynb_checkpoints"),
}


def project_files(*suffixes: str, under: str = ".") -> list[Path]:
    """Return the project's files with one of these suffixes under a folder, in a fixed order."""
    found = []
    for top, folders, names in os.walk(ROOT / under):
        folders[:] = sorted(name for name in folders if name not in SKIPPED_FOLDERS)
        found += [Path(top) / name for name in sorted(names) if Path(name).suffix in suffixes]
    return found


@cache
def syntax_tree(path: Path) -> ast.Module:
    """Return the syntax tree of a Python file."""
    return ast.parse(path.read_text(encoding="utf-8"), filename=str(path))


def relative_name(path: Path) -> str:
    """Return a path relative to the project's root, with forward slashes."""
    return path.relative_to(ROOT).as_posix()
