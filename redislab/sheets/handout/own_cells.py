"""Put together the notebook of an instructor's own sheet, from our questions and their cells."""

import re
from collections.abc import Callable, Iterator
from typing import Any

from redislab.i18n import ENGLISH, tr, use_language
from redislab.sheets.catalog import SHEETS, CatalogEntry
from redislab.sheets.own_sheet import POINTS, OwnCell, OwnSheet
from redislab.sheets.seeds import SAMPLE

Cell = dict[str, Any]
Loader = Callable[[CatalogEntry, int], dict[str, Any]]
"""Returns the source notebook of one of our sheets in an edition."""

_HEADING = re.compile(r"\A## \d+\. ")


def source_of(sheet: OwnSheet, language: str, load: Loader) -> dict[str, Any]:
    """Return a source notebook like ours, with the included questions and none of their own."""
    model = load(SHEETS["1"], SHEETS["1"].edition)
    screen, paper = model["cells"][1:3]
    with use_language(language):
        advice = tr(
            "The numbers on this sheet are yours alone. Run the cells from top to bottom, and put"
            " each answer in the cell below its question. The grader uses its own copy of the cells"
            " that came with the sheet, and may have more tests than you see."
        )
    screen["source"] = advice + "\n\n" + "".join(screen["source"]).partition("\n\n")[2]
    cells = [screen, paper, *_setup(sheet, language), *_included(sheet, load)]
    for number, cell in enumerate(cells):
        cell["id"] = f"cell-{number}"
    return model | {"cells": cells}


def with_own_cells(notebook: dict[str, Any], sheet: OwnSheet, *, solutions: bool) -> dict[str, Any]:
    """Add the instructor's cells to a personalized `source_of`. Hidden tests are never added."""
    intro = [_handed_out(sheet, each, solutions) for each in sheet.intro if each.is_handed_out]
    if not (intro and "".join(intro[0]["source"]).startswith("# ")):
        intro.insert(0, new_cell("markdown", "title", f"# {sheet.title}", {}))
    own = [_handed_out(sheet, each, solutions) for each in sheet.cells if each.is_handed_out]
    return notebook | {"cells": [*intro, *notebook["cells"], *own]}


def _setup(sheet: OwnSheet, language: str) -> list[Cell]:
    parameters = (
        f'student = "{SAMPLE}"\nseed = "{SAMPLE}"  # your numbers come from it\n'
        f'handout = "{sheet.stamp}"  # the version of the questions'
    )
    include = ", ".join(map(str, sheet.references))
    call = f'sheet = Sheet("{sheet.name}", student=student, seed=seed, edition=1'
    call += f', include="{include}"'
    code = f"from redislab.sheets import Sheet\n\n{call})"
    if language != ENGLISH:
        code = (
            f'import redislab\n{code[:-1]}, language="{language}")\n'
            "redislab.set_language(sheet.language)"
        )
    return [
        new_cell("code", "", parameters, {"tags": ["parameters"]}),
        new_cell("code", "", code, {}),
    ]


def _included(sheet: OwnSheet, load: Loader) -> Iterator[Cell]:
    """Yield the included questions, after the texts between questions that are above them."""
    seen: set[tuple[str, int, int]] = set()
    for number, reference in enumerate(sheet.references, 1):
        cells = load(SHEETS[reference.sheet], reference.edition)["cells"]
        start = next(at for at, x in enumerate(cells) if "sheet = Sheet(" in "".join(x["source"]))
        count, is_inside = 0, False
        for at, cell in enumerate(cells[start + 1 :]):
            text, key = "".join(cell["source"]), (reference.sheet, reference.edition, at)
            if cell["cell_type"] == "markdown" and _HEADING.match(text):
                count, is_inside = count + 1, True
                text = _HEADING.sub(f"## {number}. ", text)
            if key not in seen and (count == reference.number or not is_inside):
                seen.add(key)
                yield cell | {"source": text}
            if cell["metadata"].get("nbgrader", {}).get("grade"):
                if count == reference.number:
                    break
                is_inside = False


def _handed_out(sheet: OwnSheet, cell: OwnCell, solutions: bool) -> Cell:
    """Return a new cell, so that no output or metadata of the instructor's comes along."""
    metadata: dict[str, Any] = {
        "redislab": {"cell": cell.id, "question": cell.question, "role": str(cell.role)},
        "deletable": False,
    }
    if not cell.is_students:
        metadata["editable"] = False
    if cell.open_names:  # the website has no solution to find them in
        metadata["redislab"]["open_names"] = list(cell.open_names)
    text = cell.text if solutions and cell.is_students else cell.visible
    if POINTS in text:
        points = next(each.points for each in sheet.own if each.name == cell.question)
        size = tr("*1 point*") if points == 1 else tr("*{points} points*", points=points)
        text = text.replace(POINTS, size)
    is_heading = cell.id.startswith("heading ")  # it has the number of its answer
    made = new_cell(
        cell.kind, f"{'heading' if is_heading else 'own'}-{cell.number}", text, metadata
    )
    return made | ({"attachments": dict(cell.attachments)} if cell.attachments else {})


def new_cell(kind: str, name: str, text: str, metadata: dict[str, Any]) -> Cell:
    """Return a cell that has never run."""
    outputs: Cell = {"execution_count": None, "outputs": []} if kind == "code" else {}
    source = text.splitlines(keepends=True)
    return {"cell_type": kind, "id": name, "metadata": metadata, **outputs, "source": source}
