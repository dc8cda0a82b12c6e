"""Read an instructor's notebook, and refuse what couldn't be handed out safely or graded."""

import ast
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from redislab.sheets import markers
from redislab.sheets.own.grouping import questions_of, title_of
from redislab.sheets.own.variables import check_variables, usage_of, with_open_names
from redislab.sheets.own_sheet import (
    CODE_STUB,
    PLACEHOLDER,
    TEXT_STUB,
    CellError,
    OwnCell,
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
_ROLES_WITH = {
    markers.SOLUTION: (
        {Role.ANSWER, Role.WORDS},
        '"Autograded answer" or "Manually graded answer"',
    ),
    markers.HIDDEN_TESTS: ({Role.TEST}, '"Autograder tests"'),
}
_CODE_OR_COMMENT = re.compile(r"(```.*?```|`[^`\n]*`)|<!--.*?(?:-->|\Z)", re.DOTALL)
_IN_BRACES = re.compile(r"\{\{( *(\w+)[^{}\n]*)\}\}")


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
    own, grouped = questions_of(path, body, selection)
    if not own and not selection.references:
        raise ValueError(
            f"{path} has no questions: it includes none of ours, and no cell has the nbgrader type"
            ' "Autograded answer" or "Manually graded answer"'
        )
    fields: dict[str, Any] = vars(selection) | {"title": title_of(intro) or selection.title}
    sheet = OwnSheet(**fields, path=path, intro=intro, cells=tuple(grouped), own=tuple(own))
    check_variables(sheet)
    return with_open_names(sheet)


def _read_cell(path: Path, number: int, stored: Mapping[str, Any]) -> OwnCell:
    kind, metadata = stored["cell_type"], stored["metadata"]
    try:
        role, name, points = _role_of(kind, metadata)
        text, visible = _split(stored["source"], kind, role)
        markers.check_nothing_is_hidden(visible, kind, metadata)
        if kind == "code" and (error := parse(text).error):
            raise ValueError(f"is not valid Python: {error}")  # noqa: TRY301
        if role is Role.TEST and (idle := next(_idle_checks(text), None)):
            raise ValueError(  # noqa: TRY301
                f'has `{idle[:60]}`, which never fails: write `assert CONDITION, "message"`'
            )
    except ValueError as problem:
        raise CellError(path, number, stored["source"], str(problem)) from None
    images = stored["attachments"]
    shown = {each: images[each] for each in images if f"attachment:{each}" in unquote(visible)}
    return OwnCell(number, name or f"given {number}", kind, role, text, visible, points, "", shown)


def _split(source: str, kind: str, role: Role) -> tuple[str, str]:
    """Return a cell's text without its markers, and the text for students.

    As in nbgrader, a stub replaces each solution, and an answer without markers is all solution.
    """
    regions = markers.regions_of(source)
    for region, (roles, types) in _ROLES_WITH.items():
        if region in regions and role not in roles:
            raise ValueError(f"has a marker of {region}, so its nbgrader type must be {types}")
    stub = CODE_STUB if kind == "code" else TEXT_STUB
    text, visible = markers.without(source), markers.without(source, *regions, stub=stub)
    if role in {Role.ANSWER, Role.WORDS} and not regions:
        visible = stub
    if kind != "code":
        # Jupyter doesn't show HTML comments, so their author takes them as hidden.
        text, visible = _CODE_OR_COMMENT.sub(r"\1", text), _CODE_OR_COMMENT.sub(r"\1", visible)
    return text.strip("\n"), visible.strip("\n")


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

    text, visible = _IN_BRACES.sub(spaced, cell.text), _IN_BRACES.sub(spaced, cell.visible)
    return replace(cell, text=text, visible=visible)


def _role_of(kind: str, metadata: Mapping[str, Any]) -> tuple[Role, str, float]:
    """Return the role, ID and points that a cell's metadata give it."""
    about = metadata.get("nbgrader", {})
    if "redislab" in metadata:
        raise ValueError("comes from a sheet that was handed out: name your own notebook instead")
    if not isinstance(about, dict) or about.get("task"):
        raise ValueError('has an nbgrader type that can\'t be graded: use "Manually graded answer"')
    role = _ROLES[bool(about.get("solution")), bool(about.get("grade"))]
    if role is Role.GIVEN:
        if markers.has_solution_label(metadata):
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
