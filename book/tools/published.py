"""Decide which of the project's files may reach the website.

These are allow-lists, because an instructor's clone also holds a course key, grades and students'
work, under any name and in any folder.
"""

import json
import re
from collections.abc import Iterable
from fnmatch import fnmatchcase
from pathlib import Path

from book.tools.lessons import pages

WEB_FILES = (
    *("*.js", "*.css", "*.woff", "*.woff2"),
    *("*.svg", "*.png", "*.jpg", "*.jpeg", "*.gif", "*.webp", "*.ico"),
)
"""The scripts, styles and images of the book and of the views."""

EXTENSION_FILES = ("*.py", "templates/*.html")
"""The files of our Sphinx extensions."""

PACKAGE_FILES = (
    *("*.py", "*.d.ts", "*.lua", "*.toml", "py.typed", "compat/old_names.json"),
    *("lessons/*.json", "lessons/*.jsonl"),
)
"""The files of redislab that Python in a page needs, besides its `WEB_FILES`."""

LESSON_FILES = (
    *(f"03-sentinel/ioredis/{name}" for name in ("*.cjs", "package.json", "package-lock.json")),
    "04-cluster/two-ways-to-move.json",
    *(f"06-choosing/stack/*.{kind}" for kind in ("conf", "env", "service", "sh", "timer", "yml")),
    "08-on-call/alerts/*.yml",
)
"""The files under `notebooks` that are published even if no lesson names them."""

_GENERATED_FOLDERS = {"__pycache__", "node_modules"}


def matching_files(folder: Path, patterns: Iterable[str]) -> list[Path]:
    """Return the files under a folder whose relative path matches a pattern. `*` matches `/`."""
    return [path for path in _files(folder) if _matches(path.relative_to(folder), patterns)]


def lesson_files(root: Path) -> list[Path]:
    """Return the data files of the chapters: `LESSON_FILES`, and those that a lesson names.

    A lesson names a file in its own folder or below it with a string or a link that has the whole
    relative path, or by importing it.
    """
    notebooks, found = root / "notebooks", []
    lessons = [path for page in pages(root) if (path := root / f"{page}.ipynb").exists()]
    for chapter in sorted(notebooks.glob("[0-9]*")):
        texts = {path: _text_of(path) for path in lessons if path.is_relative_to(chapter)}
        found += [
            path
            for path in _files(chapter)
            if _matches(path.relative_to(notebooks), LESSON_FILES)
            or any(_names(lesson, text, path) for lesson, text in texts.items())
        ]
    return found


def _names(lesson: Path, text: str, file: Path) -> bool:
    if file.suffix == ".ipynb" or not file.is_relative_to(lesson.parent):
        return False
    name = file.relative_to(lesson.parent).as_posix()
    if name.endswith(".py"):
        module = re.escape(name.removesuffix(".py").removesuffix("/__init__").replace("/", "."))
        if re.search(rf"(?m)^\s*(?:from|import) {module}\b", text):
            return True
    return any(form in text for form in (f'"{name}"', f"'{name}'", f"]({name})"))


def _text_of(lesson: Path) -> str:
    return "\n".join("".join(cell["source"]) for cell in json.loads(lesson.read_bytes())["cells"])


def _matches(path: Path, patterns: Iterable[str]) -> bool:
    return any(fnmatchcase(path.as_posix(), pattern) for pattern in patterns)


def _files(folder: Path) -> list[Path]:
    """Return the files under a folder, except hidden and generated ones."""
    found: list[Path] = []
    for path in sorted(folder.iterdir()) if folder.is_dir() else ():
        if not path.name.startswith(".") and path.name not in _GENERATED_FOLDERS:
            found += _files(path) if path.is_dir() else [path]
    return found
