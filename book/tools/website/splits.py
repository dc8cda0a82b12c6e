"""List what has moved to each lesson whose metadata has `split_from`.

An anchor, a prediction or a cell has moved if the new lesson has it and the old one doesn't. Every
page gets the lists, from which `book/static/moves.js` forwards old links and moves stored work.
"""

import json
import posixpath
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from docutils.nodes import make_id  # type: ignore[import-untyped]

from book.tools.lessons import REVIEWS, Lesson, LessonError, lessons
from book.tools.notebooks.questions import released_wordings
from book.tools.solutions import read_notebook
from book.tools.website.dropped import is_dropped
from redislab.i18n.myst import headings

_ANCHOR = re.compile(r'<a id="([^"]+)"')


def splits_script(root: Path) -> bytes:
    """Return the statement that gives a page the lists. All editions have the same ones."""
    return f"window.redislabSplits = {json.dumps(splits(root))};\n".encode()


def splits(root: Path) -> list[dict[str, Any]]:
    """Return a `Split` of `moves.js` for each new lesson. Raises LessonError if invalid."""
    listed = lessons(root)
    found = []
    for lesson in listed:
        if not (origin := lesson.split_from):
            continue
        if origin not in {each.name for each in listed} and not is_dropped(root, origin):
            raise LessonError(f"{lesson.name}.ipynb: split_from names {origin}, which is no lesson")
        found.append(_split(root, lesson, origin))
    return found


def _split(root: Path, lesson: Lesson, origin: str) -> dict[str, Any]:
    old = root / f"{origin}.ipynb"
    stayed = {*_anchors(old), *stored_keys(old)} if old.exists() else set()
    moved = [
        each for each in (*_anchors(lesson.path), *stored_keys(lesson.path)) if each not in stayed
    ]
    wordings = released_wordings(root, origin)
    predictions = [key for kind, key in moved if kind == "prediction"]
    folder = posixpath.dirname(origin)
    return {
        "from": origin,
        "to": lesson.name,
        "review": next((page for page in REVIEWS if REVIEWS[page] == folder), ""),
        "anchors": [key for kind, key in moved if kind == "anchor"],
        "questions": predictions
        + [each["question"] for name in predictions for each in wordings.get(name, [])],
        "places": [f"answer {key}" for kind, key in moved if kind == "answer"]
        + [key for kind, key in moved if kind == "edit"],
    }


def stored_keys(path: Path) -> Iterator[tuple[str, str]]:
    """Yield the kind and the key of everything that a reader can store for a notebook's cells.

    A "prediction" is stored under its variable (`progress.js`), an exercise's "answer" under any
    anchor of its section, and an "edit" under the cell's released code (`cells.js`).
    """
    section: list[str] = []
    for cell in read_notebook(path).cells:
        tags = set(cell.metadata.get("tags", []))
        if cell.cell_type == "markdown":
            start = 0
            for heading in headings(cell.source):
                section, start = [make_id(heading.title)], heading.start
            section += _ANCHOR.findall(cell.source[start:])
        elif "exercise" in tags:
            yield from (("answer", anchor) for anchor in section)
        elif tags & {"hide-input", "parameters"}:
            for name in re.findall(r"(?m)^(\w+) = predict\(", cell.source):
                yield "prediction", name
        else:
            code = cell.metadata.get("redislab", {}).get("released_source", cell.source)
            yield "edit", code.removesuffix("\n")


def _anchors(path: Path) -> Iterator[tuple[str, str]]:
    for cell in read_notebook(path).cells:
        if cell.cell_type == "markdown":
            yield from (("anchor", make_id(heading.title)) for heading in headings(cell.source))
            yield from (("anchor", anchor) for anchor in _ANCHOR.findall(cell.source))
