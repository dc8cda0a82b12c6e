"""Read an instructor's notebook, and refuse what couldn't be handed out safely or graded."""

from __future__ import annotations

import ast
import math
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from redislab.sheets.handout.source_check import has_solution_label
from redislab.sheets.own import markers
from redislab.sheets.own.variables import check_variables, usage_of
from redislab.sheets.own_sheet import (
    PLACEHOLDER,
    POINTS,
    CellError,
    OwnCell,
    OwnQuestion,
    OwnSheet,
    Role,
)
from redislab.sheets.runner.cellcode import parse
from redislab.sheets.selection import Selection, select
from redislab.sheets.submissions.submission import UnreadableError, read_cells

CELLS_MAX = 300
"""The most cells in a notebook. With our questions, it stays within the limit of the website."""

_SHEET_LINE = 'sheet = Sheet("week-5", include="5.1 to 5.4, 7.5")'
# By nbgrader's flags `solution` and `grade`.
_ROLES = {
    (False, False): Role.GIVEN,
    (True, False): Role.ANSWER,
    (True, True): Role.WORDS,
    (False, True): Role.TEST,
}
_CODE_OR_HEADING = re.compile(r"(?s:```.*?```)|^(#{1,4}) +(.+?)[ #]*$", re.MULTILINE)
_IN_BRACES = re.compile(r"\{\{( *(\w+)[^{}\n]*)\}\}")
_OWN_NUMBER = re.compile(r"^(?:(?:Question|Exercise|Problem|Task|Q) *\d+[.:)]?|\d+[.:)])(?: +|$)")


def read_own_sheet(path: Path, encoding: str | None = None) -> OwnSheet:
    """Read an instructor's notebook, without running it.

    Raises:
        ValueError: The notebook has a mistake. The message names its cell.
    """
    try:
        stored = read_cells(path, encoding)
    except UnreadableError as problem:
        raise ValueError(f"{path}: {problem}") from None
    if len(stored) > CELLS_MAX:
        raise ValueError(f"{path} has {len(stored)} cells, and the limit is {CELLS_MAX}")
    cells = [_read_cell(path, number, each) for number, each in enumerate(stored, 1)]
    _check_ids(path, cells)
    variables = {name for x in cells if x.kind == "code" for name in usage_of(x.text).bound}
    cells = [_with_placeholders(path, x, variables) if x.kind == "markdown" else x for x in cells]
    selection, intro, body = _split_at_sheet(path, cells)
    own: list[OwnQuestion] = []
    grouped: list[OwnCell] = []
    for group in _groups(path, body):
        if any(each.is_students for each in group):
            question, group = _question(path, group, selection, len(own))  # noqa: PLW2901
            own.append(question)
        elif headings := _headings(group):
            raise _unanswered_heading(path, group[headings[0][1]], headings[0][2])
        grouped += group
    if not own and not selection.references:
        raise ValueError(
            f"{path} has no questions: it includes none of ours, and no cell has the nbgrader type"
            ' "Autograded answer" or "Manually graded answer"'
        )
    titles = (
        x[2] for cell in intro for x in _CODE_OR_HEADING.finditer(cell.visible) if x[1] == "#"
    )
    fields = vars(selection) | {"title": _plain(next(titles, selection.title))}
    sheet = OwnSheet(**fields, path=path, intro=intro, cells=tuple(grouped), own=tuple(own))
    check_variables(sheet)
    return sheet


def _read_cell(path: Path, number: int, stored: Mapping[str, Any]) -> OwnCell:
    kind, metadata = stored["cell_type"], stored["metadata"]
    try:
        role, name, points = _role_of(kind, metadata)
        text, visible = markers.split(stored["source"], kind, role)
        if kind == "code" and (error := parse(text).error):
            raise ValueError(f"is not valid Python: {error}")  # noqa: TRY301
        if role is Role.TEST and (idle := next(_idle_checks(text), None)):
            raise ValueError(  # noqa: TRY301
                f'has `{idle[:60]}`, which never fails: write `assert CONDITION, "message"`'
            )
    except ValueError as problem:
        raise CellError(path, number, stored["source"], str(problem)) from None
    images = stored["attachments"]
    shown = {each: images[each] for each in images if _is_shown(each, visible)}
    return OwnCell(number, name or f"given {number}", kind, role, text, visible, points, "", shown)


def _idle_checks(code: str) -> Iterator[str]:
    """Yield the statements that look like a check, and pass whatever the answer is."""
    for statement in parse(code).statements:
        for node in ast.walk(statement.node):
            match node:
                case ast.Expr(ast.Compare() | ast.UnaryOp(ast.Not())) | ast.Assert(ast.Tuple()):
                    yield ast.unparse(node)
                case ast.Expr(ast.BoolOp(values=[*_, ast.Compare()])):
                    yield ast.unparse(node)


def _with_placeholders(path: Path, cell: OwnCell, variables: set[str]) -> OwnCell:
    """Take `{{keys}}` for `{{ keys }}` if that is a variable. It could also be LaTeX."""

    def spaced(found: re.Match[str]) -> str:
        if found[2] not in variables:
            return found[0]
        if not PLACEHOLDER.fullmatch(placeholder := f"{{{{ {found[1].strip()} }}}}"):
            problem = f"has {found[0]}, but only a variable can be shown: compute it in a cell"
            raise CellError(path, cell.number, cell.text, problem)
        return placeholder

    text, visible = (_IN_BRACES.sub(spaced, each) for each in (cell.text, cell.visible))
    return replace(cell, text=text, visible=visible)


def _is_shown(attachment: str, text: str) -> bool:
    return f"attachment:{attachment}" in unquote(text)


def _role_of(kind: str, metadata: Mapping[str, Any]) -> tuple[Role, str, float]:
    """Return the role, ID and points that a cell's metadata give it."""
    about = metadata.get("nbgrader", {})
    if "redislab" in metadata:
        raise ValueError("comes from a sheet that was handed out: name your own notebook instead")
    if not isinstance(about, dict) or about.get("task"):
        raise ValueError('has an nbgrader type that can\'t be graded: use "Manually graded answer"')
    role = _ROLES[bool(about.get("solution")), bool(about.get("grade"))]
    if role is Role.GIVEN:
        if has_solution_label(metadata):
            raise ValueError("is tagged as a solution, but students would see it: remove the cell")
        return role, "", 0
    if role is not Role.WORDS and kind != "code":
        raise ValueError('is not code: for words, use the nbgrader type "Manually graded answer"')
    name = str(about.get("grade_id", ""))
    if not re.fullmatch(r"[\w-]{1,50}", name) or name.isdecimal():
        raise ValueError(f'needs a name as its ID (`grade_id`), such as "moved", not {name!r}')
    points = 0 if role is Role.ANSWER else about.get("points")
    if not re.fullmatch(r"\d{1,4}(\.\d+)?", str(points)):
        raise ValueError(f"needs a number of `points`, not {points!r}")
    return role, name, float(str(points))


def _check_ids(path: Path, cells: Sequence[OwnCell]) -> None:
    first: dict[str, int] = {}
    for cell in cells:
        if (other := first.setdefault(cell.id.casefold(), cell.number)) != cell.number:
            problem = f'has the same ID (`grade_id`) as cell {other}, "{cell.id}": change one'
            raise CellError(path, cell.number, cell.text, problem)


def _split_at_sheet(
    path: Path, cells: Sequence[OwnCell]
) -> tuple[Selection, tuple[OwnCell, ...], list[OwnCell]]:
    """Return what the notebook includes, the text above that, and the other cells.

    Each student gets a line of their own for the one that makes the `Sheet`.
    """
    found = [
        (cell, statement)
        for cell in cells
        if cell.kind == "code"
        for statement in parse(cell.text).statements
        if re.match(r"sheet *= *Sheet\(", statement.text)
    ]
    if not found:
        raise ValueError(f"{path} needs a code cell with a line like: {_SHEET_LINE}")
    cell, statement = found[-1]
    above, below = cells[: cell.number - 1], cells[cell.number :]
    try:
        if len(found) > 1 or any(each.role is not Role.GIVEN for each in (*above, cell)):
            raise ValueError("it must come once, in a cell above all questions")  # noqa: TRY301
        selection = _selection(statement.node)
    except ValueError as problem:
        raise CellError(
            path, cell.number, statement.text, f"makes the sheet, but {problem}"
        ) from None
    rest = cell.text.replace(statement.text, "")
    rest = re.sub(r"(?m)^(?:from redislab\.sheets import Sheet|sheet) *$", "", rest).strip("\n")
    code = [*(x for x in above if x.kind == "code"), replace(cell, text=rest, visible=rest)]
    intro = tuple(x for x in above if x.kind != "code")
    return selection, intro, [x for x in (*code, *below) if x.text.strip() or x.role != Role.GIVEN]


def _selection(statement: ast.stmt) -> Selection:
    match statement:
        case ast.Assign(value=ast.Call(args=[ast.Constant(str(name))], keywords=keywords)):
            for each in keywords:
                if each.arg == "include" and not any(
                    isinstance(node, ast.Name) for node in ast.walk(each.value)
                ):
                    include = ast.literal_eval(each.value)
                    return select(name, include if isinstance(include, list) else str(include))
    raise ValueError(f'it must look like {_SHEET_LINE}, or have include="" for none of ours')


def _groups(path: Path, cells: Sequence[OwnCell]) -> Iterator[list[OwnCell]]:
    """Yield the cells of each question, and then those after the last one.

    A question ends with its answer in words, or with the last test before the next answer.
    """
    group: list[OwnCell] = []
    for at, cell in enumerate(cells):
        group.append(cell)
        following = next((x.role for x in cells[at + 1 :] if x.role is not Role.GIVEN), None)
        problem = ""
        if cell.role is Role.TEST and not any(each.role is Role.ANSWER for each in group):
            problem = 'has tests, but no "Autograded answer" cell is above it'
        elif cell.role is Role.ANSWER and following not in {Role.ANSWER, Role.TEST}:
            problem = 'is an answer, but no "Autograder tests" cell follows it'
        if problem:
            raise CellError(path, cell.number, cell.text, problem)
        if cell.role is Role.WORDS or (cell.role is Role.TEST and following is not Role.TEST):
            yield group
            group = []
    yield group


def _question(
    path: Path, cells: Sequence[OwnCell], selection: Selection, index: int
) -> tuple[OwnQuestion, list[OwnCell]]:
    """Return a question, and its cells with a heading like those of ours."""
    answer = next(each for each in cells if each.is_students)
    if answer.id.casefold() in selection.editions[0]:
        problem = f'has the ID "{answer.id}", as an included question does: change it'
        raise CellError(path, answer.number, answer.text, problem)
    total = math.fsum(each.points for each in cells)
    if total < 1 or not math.isclose(total, round(total)):
        problem = f"ends a question of {total:g} points: make that a whole number, at least 1"
        raise CellError(path, cells[-1].number, cells[-1].text, problem)
    points, number = round(total), len(selection.references) + index + 1
    title, headed = _with_heading(path, cells, answer, number)
    question = OwnQuestion(answer.id, title, points, answer.role is Role.WORDS)
    return question, [replace(each, question=answer.id) for each in headed]


def _with_heading(
    path: Path, cells: Sequence[OwnCell], answer: OwnCell, number: int
) -> tuple[str, list[OwnCell]]:
    """Number the highest heading above an answer, or add one. Return its title, and the cells."""
    headings = _headings(cells[: cells.index(answer)])
    if not headings:
        text = f"## {number}. {answer.id}\n\n{POINTS}"
        heading = OwnCell(answer.number, f"heading {answer.id}", "markdown", Role.GIVEN, text, text)
        return answer.id, [heading, *cells]
    level, at, found = min(reversed(headings), key=lambda each: each[0])
    for other_level, other_at, other in headings:
        if other_level == level and other is not found:
            raise _unanswered_heading(path, cells[other_at], other)
    title = _OWN_NUMBER.sub("", found[2]) or answer.id
    before, after = found.string[: found.start()], found.string[found.end() :].lstrip("\n")
    text = f"{before}## {number}. {title}\n\n{POINTS}\n\n{after}".rstrip()
    return _plain(title), [
        *cells[:at],
        replace(cells[at], text=text, visible=text),
        *cells[at + 1 :],
    ]


def _headings(cells: Sequence[OwnCell]) -> list[tuple[int, int, re.Match[str]]]:
    """Return each heading with its level and the index of its cell."""
    return [
        (len(found[1]), at, found)
        for at, cell in enumerate(cells)
        if cell.kind == "markdown"
        for found in _CODE_OR_HEADING.finditer(cell.visible)
        if found[1]
    ]


def _unanswered_heading(path: Path, cell: OwnCell, heading: re.Match[str]) -> CellError:
    """Return the error for a section whose model answer may only lack its metadata."""
    problem = (
        f'has the heading "{heading[2]}", but no answer cell, so students would get all of that'
        " section. Give its answer an nbgrader type. If it isn't a question, use bold text in place"
        " of the heading"
    )
    return CellError(path, cell.number, cell.text, problem)


def _plain(heading: str) -> str:
    """Return a heading for places without Markdown, and without a student's values."""
    return PLACEHOLDER.sub("...", heading).replace("`", "")
