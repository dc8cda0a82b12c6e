"""Tell a student's cells from the instructor's in a submitted sheet, and find their questions."""

import glob
import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase

from redislab.sheets.own.variables import tested_names
from redislab.sheets.own_sheet import PLACEHOLDER, OwnCell, OwnSheet, Role, is_answered
from redislab.sheets.submissions.submission import Submission, SubmittedCell


@dataclass(frozen=True)
class Written:
    """A cell in which a student writes, or has written.

    Attributes:
        place: The index of the instructor's cell that it is, or follows. -1 is above them all.
        text: Its text.
        is_code: Whether it runs.
        is_answer: Whether it is an answer cell of the sheet.
        is_unchanged: Whether it is empty, or as it was handed out.
    """

    place: int
    text: str
    is_code: bool = True
    is_answer: bool = False
    is_unchanged: bool = False


def written_cells(sheet: OwnSheet, work: Submission) -> list[Written]:
    """Return the student's cells. Their copies of the instructor's code aren't among them."""
    found, place = [], -1
    for cell in work.layout:
        index = _index_of(sheet, cell, place)
        if index is None:
            if cell.text.strip() and cell.role not in {Role.GIVEN, Role.TEST}:
                found.append(Written(place, cell.text, cell.is_code))
            continue
        place, original = index, sheet.cells[index]
        is_unchanged = not is_answered(cell.text, work.fingerprints) or (
            not work.fingerprints and _is_as_handed_out(original, cell.text)
        )
        if original.is_students:
            # One wrong key in Jupyter changes a cell's type.
            found.append(Written(place, cell.text, original.kind == "code", True, is_unchanged))
        elif original.kind != "code" and not is_unchanged:
            found.append(Written(place, cell.text, is_code=False))
    return found


def misplaced(sheet: OwnSheet, question: str, written: Sequence[Written]) -> list[Written]:
    """Return the added cells that set what a question's tests read, but not just above them."""
    cells = sheet.cells_of(question)
    tests = [each for each in cells if each.role is Role.TEST]
    names = tested_names(cells)
    if not names:
        return []
    name = f"(?:{'|'.join(sorted(names))})"
    setting = re.compile(rf"^(?:(?:async def|def|class) +{name}\b|{name} *=(?!=))", re.MULTILINE)
    above = range(sheet.cells.index(cells[0]), sheet.cells.index(tests[0]))
    return [
        x for x in written if not x.is_answer and x.place not in above and setting.search(x.text)
    ]


def without_tests(work: Submission) -> Submission:
    """Return a submission without the visible tests, for grading the included questions."""
    code = [each for each in work.layout if each.is_code]
    kept = [at for at, each in enumerate(code) if each.role != Role.TEST]
    cells = tuple(work.cells[at] for at in kept)
    answers = tuple(name for at in kept for name in work.answer_cells[at : at + 1])
    return replace(work, cells=cells, answer_cells=answers)


def _index_of(sheet: OwnSheet, cell: SubmittedCell, after: int) -> int | None:
    """Find a cell among the instructor's. Some editors drop metadata, so its text counts too."""
    if cell.id:
        return next((at for at, each in enumerate(sheet.cells) if each.id == cell.id), None)
    for at, each in enumerate(sheet.cells):
        # All stubs are alike, so only the next one can be meant.
        is_near = not any(x.is_handed_out for x in sheet.cells[after + 1 : at])
        if at > after and (is_near or not each.is_students) and _is_as_handed_out(each, cell.text):
            return at
    return None


def _is_as_handed_out(cell: OwnCell, text: str) -> bool:
    """Whether a text is the cell's, with any student's values."""
    template = " ".join(cell.visible.split())
    parts = PLACEHOLDER.split(template)[::3] if cell.kind == "markdown" else [template]
    return any(parts) and fnmatchcase(" ".join(text.split()), "*".join(map(glob.escape, parts)))
