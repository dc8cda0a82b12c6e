"""Make the notebooks that readers open in Jupyter: the index, and their copies of the lessons."""

from collections.abc import Sequence
from itertools import groupby
from pathlib import Path
from typing import Any
from urllib.parse import quote

import nbformat
import yaml
from nbformat.v4 import new_markdown_cell, new_notebook

from book.tools.lessons import Lesson, page_name, read_contents
from book.tools.solutions import fold_solutions
from redislab.i18n import tr, tr_label

INDEX_FILE = "index.ipynb"


def write_index(folder: Path, root: Path, lessons: Sequence[Lesson]) -> None:
    """Write the index into a folder, unless a reader has made that notebook their own."""
    path = folder / INDEX_FILE
    if path.exists():
        cells = nbformat.read(path, as_version=4).cells  # type: ignore[no-untyped-call]
        if [cell.get("id") for cell in cells if cell.source] != ["index"]:
            return
    path.write_bytes(_index_notebook(root, lessons))


def insert_after_title(notebook: Any, *cells: Any) -> None:
    """Insert new cells before all of a lesson's code, in place."""
    first = notebook.cells[0]
    if "id" not in first:  # an older version of the format
        for cell in cells:
            del cell["id"]
    at = int(first.cell_type == "markdown")
    notebook.cells[at:at] = cells


def reader_copy(notebook: Any) -> bytes:
    """Return the file of a notebook that the build has read, with its solutions folded again."""
    fold_solutions(notebook)
    for cell in notebook.cells:
        cell.metadata.pop("redislab", None)  # only the website needs the English source
        if "hide-input" in cell.metadata.get("tags", []):  # Jupyter ignores the tag
            cell.metadata.setdefault("jupyter", {})["source_hidden"] = True
    return _serialize(notebook)


def how_to_run() -> str:
    """Return a Markdown list of tips for a reader who is new to Jupyter."""
    tips = (
        tr("Press **Shift+Enter** to run a cell and move to the next one. Go from top to bottom."),
        tr(
            "Run the collapsed cells too, which show only a gray comment. They start labs, ask "
            "questions and draw figures. Click one to see its code."
        ),
        tr("Answer each question before you run the cells below it."),
        tr("If you get stuck on an exercise, click *Solution* below it."),
    )
    return "\n".join(f"- {tip}" for tip in tips)


def _index_notebook(root: Path, lessons: Sequence[Lesson]) -> bytes:
    """Return a notebook that says how to run a cell, and links to the lessons in order."""
    captions = {
        page_name(chapter.get("file", "")): part.get("caption", "")
        for part in read_contents(root).get("parts", [])
        for chapter in part["chapters"]
    }
    title = yaml.safe_load((root / "_config.yml").read_text(encoding="utf-8"))["title"]
    sections = [f"# {tr_label(title)}", how_to_run()]
    for caption, chapter in groupby(lessons, lambda lesson: captions.get(lesson.name, "")):
        links = [f"- [{each.title}]({quote(each.name)}.ipynb)" for each in chapter]
        sections += [f"## {tr_label(caption) or tr('Lessons')}", "\n".join(links)]
    cell = new_markdown_cell("\n\n".join(sections), id="index")  # type: ignore[no-untyped-call]
    # Without a kernel's name, JupyterLab opens with a dialog that asks for one.
    kernel = {"name": "python3", "display_name": "Python 3", "language": "python"}
    return _serialize(new_notebook(cells=[cell], metadata={"kernelspec": kernel}))  # type: ignore[no-untyped-call]


def _serialize(notebook: Any) -> bytes:
    return f"{nbformat.writes(notebook)}\n".encode()  # type: ignore[no-untyped-call]
