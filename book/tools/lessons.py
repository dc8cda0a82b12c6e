"""Read the book's table of contents and each lesson's metadata.

`_toc.yml` is the only list of the book's pages. A notebook describes itself to the build in its
metadata, under `redislab`:

    "redislab": {"worlds": ["sim", "live", "redis"], "alone": true, "minutes": 30}

`worlds` lists the worlds that the lesson can run in (all three by default). `alone` means that the
lesson measures performance, so nothing else may run at the same time. Readers see the world that is
set in the cell tagged `parameters`. Parameters named `seconds`, `requests` and `trials` set the
length and the number of the lesson's measurements.

`minutes` is the reading time, which the lesson also states in its first lines. `optional` marks a
lesson that the welcome page's routes skip. `split_from` names the lesson that this one's sections
came from, so that old links and a reader's stored work follow them.

An instructor's lesson needs none of this. One that sets no `world` runs once, as it is written.
"""

import ast
import posixpath
import zlib
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any
from urllib.parse import quote

import nbformat
import yaml

from redislab.i18n.myst import headings
from redislab.worlds.programs import server_here

WORLDS = ("sim", "live", "redis")
PAGE_SUFFIXES = (".md", ".ipynb")
MEASUREMENT_PARAMETERS = ("seconds", "requests", "trials")
"""The parameters that set the length and the number of a lesson's measurements."""

BRIEF_FACTOR = 0.3
"""The factor by which a brief run scales the measurement parameters."""

SEED_COUNT = 10
"""The number of different seeds that brief runs choose from."""

REVIEWS = {
    "book/review-measure": "notebooks/01-measure",
    "book/review-replicate": "notebooks/02-replication",
    "book/review-sentinel": "notebooks/03-sentinel",
    "book/review-cluster": "notebooks/04-cluster",
    "book/review-shard": "notebooks/05-sharding",
    "book/review-choose": "notebooks/06-choosing",
    "book/review-cache": "notebooks/07-caching",
    "book/review-on-call": "notebooks/08-on-call",
}
"""Each review page, with the folder of its chapter. A book without those lessons drops the page."""


class LessonError(Exception):
    """A notebook or the table of contents is invalid; the message gives the reason."""


@dataclass(frozen=True)
class Lesson:
    """One notebook of the book.

    Attributes:
        name: The path without its extension, as in `_toc.yml`.
        world: The default world, which readers see.
        worlds: All worlds that the lesson can run in.
        alone: Whether the lesson measures performance and needs the machine to itself.
        brief: The parameters that shorten its measurements, for runs whose figures don't matter.
        minutes: The reading time, or None if the lesson does not state it.
        cells: The number of code cells.
        exercises: The number of exercises.
        optional: Whether the welcome page's routes skip the lesson.
        split_from: The name of the lesson that this one was split from, if any.
    """

    name: str
    path: Path
    title: str
    world: str
    worlds: tuple[str, ...]
    alone: bool
    brief: dict[str, float]
    minutes: int | None = None
    cells: int = 1
    exercises: int = 0
    optional: bool = False
    split_from: str | None = None

    @property
    def link(self) -> str:
        """A Markdown link to the lesson, which works on any page and in a table."""
        title = self.title.replace("|", "\\|")
        return f"[{title}](/{quote(self.name)})"

    def brief_parameters(self, world: str) -> dict[str, float]:
        """Return the parameters of a brief run in a world.

        In its default world, the lesson keeps its own seed. In other worlds it gets one of ten
        seeds, chosen deterministically, so its answers are tested with other seeds at no extra
        cost.
        """
        if world == self.world:
            return self.brief
        return {**self.brief, "seed": 1 + zlib.crc32(f"{self.name} {world}".encode()) % SEED_COUNT}


def pages(root: Path) -> list[str]:
    """Return every page of `_toc.yml` in reading order, without file extensions."""
    return list(_listed_pages((root / "_toc.yml").read_text(encoding="utf-8")))


def read_contents(root: Path) -> dict[str, Any]:
    """Return `_toc.yml` without the parts whose pages have all been dropped."""
    contents = _parse_contents((root / "_toc.yml").read_text(encoding="utf-8"))
    parts = [part for part in contents.pop("parts", None) or [] if part.get("chapters")]
    return contents | ({"parts": parts} if parts else {})


def page_name(path: str) -> str:
    """Return a page's path without its extension, if it has one."""
    return next((path.removesuffix(each) for each in PAGE_SUFFIXES if path.endswith(each)), path)


def lessons(root: Path) -> list[Lesson]:
    """Return the notebooks of the table of contents in reading order.

    Raises LessonError if a listed page does not exist or a notebook has no usable parameters.
    """
    found = []
    for page in pages(root):
        notebook = root / f"{page}.ipynb"
        if notebook.exists():
            found.append(read_lesson(root, page))
        elif not (root / f"{page}.md").exists() and page not in GENERATED_PAGES:
            raise LessonError(f"_toc.yml lists {page}, which has no .md or .ipynb file")
    return found


GENERATED_PAGES = (
    "book/api-labs",
    "book/api-results",
    "book/api-views",
    "book/api-caching",
    "book/api-testing",
    "book/api-incidents",
    "book/api-experiments",
    "book/api-ring",
    "book/api-benchmark",
    "book/api-choosing",
    "book/command-line",
    "book/runbook-functions",
    "book/credits",
    "book/status",
)
"""Pages that the build writes itself."""


def read_lesson(root: Path, name: str) -> Lesson:
    """Read one lesson's metadata from its notebook. Raises LessonError if it is invalid."""
    path = root / f"{name}.ipynb"
    return _parse_lesson(path, name, path.read_text(encoding="utf-8"))


@cache
def _parse_lesson(path: Path, name: str, text: str) -> Lesson:
    """Parse a notebook's text into a `Lesson`. Cached, because lessons are read many times."""
    try:
        notebook = nbformat.reads(text, as_version=4)  # type: ignore[no-untyped-call]
    except (ValueError, nbformat.ValidationError) as problem:
        raise LessonError(f"{name}.ipynb is not a valid notebook: {problem}") from None
    metadata = notebook.metadata.get("redislab", {})
    worlds = tuple(metadata.get("worlds", WORLDS))
    unknown = [world for world in worlds if world not in WORLDS]
    if unknown:
        raise LessonError(f"{name}.ipynb: unknown world {unknown[0]!r} in its metadata")
    settings = parameters(notebook, name)
    if "world" not in settings:  # so no run could choose another one
        worlds = WORLDS[:1]
    world = settings.get("world", WORLDS[0])
    if world not in worlds:
        raise LessonError(
            f"{name}.ipynb: its parameters choose world {world!r}, not one of {worlds}"
        )
    return Lesson(
        name=name,
        path=path,
        title=_title(notebook, name),
        world=str(world),
        worlds=worlds,
        alone=bool(metadata.get("alone", False)),
        brief={key: _shorten(settings[key]) for key in MEASUREMENT_PARAMETERS if key in settings},
        minutes=metadata.get("minutes"),
        cells=sum(cell.cell_type == "code" for cell in notebook.cells),
        exercises=sum("exercise" in cell.metadata.get("tags", []) for cell in notebook.cells),
        optional=bool(metadata.get("optional", False)),
        split_from=metadata.get("split_from"),
    )


def parameters(notebook: Any, name: str) -> dict[str, Any]:
    """Return the constants that the cell tagged `parameters` assigns.

    Raises LessonError if there are several such cells, or if the cell isn't plain Python.
    """
    cells = [cell for cell in notebook.cells if "parameters" in cell.metadata.get("tags", [])]
    if len(cells) > 1:
        raise LessonError(f"{name}.ipynb: {len(cells)} cells are tagged parameters, expected 1")
    try:
        statements = ast.parse(cells[0].source if cells else "").body
    except SyntaxError as problem:
        raise LessonError(
            f"{name}.ipynb: the cell tagged parameters must be plain Python: {problem}"
        ) from None
    values = {}
    for statement in statements:
        match statement:
            case ast.Assign(targets=[ast.Name(id=key)], value=ast.Constant(value=value)):
                values[key] = value
            case _:
                continue
    return values


def available_worlds(lesson: Lesson) -> list[str]:
    """Return the lesson's worlds that can run with the programs installed on this machine."""
    return [world for world in lesson.worlds if world != "redis" or server_here() is not None]


@cache
def _listed_pages(text: str) -> tuple[str, ...]:
    """Return the pages of a table of contents. Cached, because every step of a build asks."""
    names = tuple(_toc_pages(_parse_contents(text)))
    for name in names:
        if set(name) & set("#?%"):
            raise LessonError(f"_toc.yml lists {name}. Rename it: links can't have #, ? or %.")
    return names


def _parse_contents(text: str) -> dict[str, Any]:
    try:
        contents = dict(yaml.safe_load(text))
    except (yaml.YAMLError, TypeError, ValueError) as problem:
        raise LessonError(f"_toc.yml is not a valid table of contents: {problem}") from None
    folders = {posixpath.dirname(page) for page in _toc_pages(contents)}
    _drop_pages(contents, {page for page, folder in REVIEWS.items() if folder not in folders})
    return contents


def _drop_pages(node: Any, names: set[str]) -> None:
    """Remove these pages from a table of contents, in place."""
    for key in ("parts", "chapters", "sections"):
        if isinstance(node, dict) and isinstance(entries := node.get(key), list):
            for entry in entries:
                _drop_pages(entry, names)
            entries[:] = [
                entry
                for entry in entries
                if not (isinstance(entry, dict) and page_name(str(entry.get("file"))) in names)
            ]


def _toc_pages(node: Any) -> Iterator[str]:
    if isinstance(node, dict):
        if "glob" in node:
            raise LessonError("_toc.yml has a `glob`. List each page with `file` instead.")
        for key in ("root", "file"):
            if key in node:
                yield page_name(posixpath.normpath(str(node[key])))
        for key in ("parts", "chapters", "sections"):
            yield from _toc_pages(node.get(key, []))
    elif isinstance(node, list):
        for entry in node:
            yield from _toc_pages(entry)


def _shorten(length: float) -> float:
    """Scale a duration or a count down for a brief run. An integer stays a positive integer."""
    shorter = length * BRIEF_FACTOR
    return max(1, round(shorter)) if isinstance(length, int) else round(shorter, 2)


def _title(notebook: Any, name: str) -> str:
    for cell in notebook.cells:
        if cell.cell_type == "markdown":
            for heading in headings(cell.source):
                if heading.level == 1:
                    return heading.title
    raise LessonError(f"{name}.ipynb: no title (a '# ...' line in a Markdown cell)")
