"""Follow the global names in an instructor's notebook: whose they are, and where they clash."""

import ast
import builtins
import re
from collections.abc import Sequence
from dataclasses import replace
from functools import lru_cache

from redislab.labs.cells.names import NameUsage, name_usage
from redislab.sheets.own_sheet import CellError, OwnCell, OwnSheet, Role
from redislab.sheets.runner.cellcode import parse


@lru_cache(maxsize=1024)
def usage_of(code: str) -> NameUsage:
    """Return the global names that a cell reads and binds."""
    return name_usage(ast.Module([each.node for each in parse(code).statements], []))


def open_names(sheet: OwnSheet, place: int) -> set[str]:
    """Return the names that the answers above the cell with this index may have changed.

    They are those that a solution or its starter code changes, until the instructor sets them anew.
    """
    names: set[str] = set()
    by_functions: set[str] = set()
    for cell in sheet.cells[:place]:
        if cell.kind != "code":
            continue
        usage = usage_of(cell.text)
        by_functions |= usage.assigned_by_functions
        if cell.is_students:
            names |= usage.bound | usage_of(cell.visible).bound
        else:
            names -= usage.replaced - hidden_names(cell)
    return names | by_functions


def with_open_names(sheet: OwnSheet) -> OwnSheet:
    """Note in each cell the `open_names` that would otherwise be restored.

    Students get these, so a solution's other names are left out.
    """
    given = {*vars(builtins), "Sheet", "student", "seed"}
    cells = list(sheet.cells)
    for at, cell in enumerate(sheet.cells):
        if cell.kind == "code" and not cell.is_students:
            cells[at] = replace(cell, open_names=tuple(sorted(open_names(sheet, at) & given)))
            given |= usage_of(cell.visible).bound
    return replace(sheet, cells=tuple(cells))


def tested_names(cells: Sequence[OwnCell]) -> set[str]:
    """Return the names that a question's solutions set and its tests read."""
    names = {name for x in cells if x.role is Role.ANSWER for name in usage_of(x.text).bound}
    return names & {name for x in cells if x.role is Role.TEST for name in usage_of(x.text).read}


def hidden_names(cell: OwnCell) -> set[str]:
    """Return the names that only a cell's hidden tests set. They end with that cell."""
    if cell.role is not Role.TEST:
        return set()
    return usage_of(cell.text).bound - usage_of(cell.visible).bound


def check_variables(sheet: OwnSheet) -> None:
    """Raise CellError if a cell would work with the solutions, but not with a student's answers."""
    reserved = {
        each.name: f"the answer to the included question {each}" for each in sheet.references
    }
    reserved["sheet"] = "the sheet itself"
    visible = "\n".join(each.visible for each in (*sheet.intro, *sheet.cells))
    mentioned = set(re.findall(r"\w+", visible)) | set(re.findall(r"\w+", visible, re.ASCII))
    given: set[str] = set()
    only_in_solutions: set[str] = set()
    only_in_hidden_tests: set[str] = set()
    lasting = set(vars(builtins)) | {"student", "seed"}
    for cell in sheet.cells:
        if cell.kind != "code":
            continue
        usage, problem = usage_of(cell.text), ""
        if taken := sorted((usage.bound | usage_of(cell.visible).bound) & reserved.keys()):
            problem = f"sets `{taken[0]}`, which is {reserved[taken[0]]}: use another name"
        elif files := [x for x in _modules(cell.text) if (sheet.path.parent / f"{x}.py").exists()]:
            problem = f"imports {files[0]}.py, which students don't get: put its code into a cell"
        elif unknown := sorted(usage.read & only_in_hidden_tests):
            problem = f"uses `{unknown[0]}`, which only another cell's hidden tests set"
        elif cell.is_students:
            # A name that a solution imports or defines for itself is in no student's answer.
            private = _imported(cell.text) - _imported(cell.visible) | (usage.bound - mentioned)
            only_in_solutions |= private - given
        elif unknown := sorted((usage.read - usage.bound) & only_in_solutions):
            problem = (
                f"uses `{unknown[0]}`, which only a solution sets, so a student's right answer"
                " would fail. Define it in this cell, or name it in the question"
            )
        else:
            given |= usage_of(cell.visible).bound
            only_in_solutions -= usage_of(cell.visible).bound
        if problem:
            raise CellError(sheet.path, cell.number, cell.text, problem)
        lasting |= usage.bound - hidden_names(cell)
        only_in_hidden_tests = (only_in_hidden_tests | hidden_names(cell)) - lasting


def _modules(code: str) -> list[str]:
    return re.findall(r"^\s*(?:from|import) +(\w+)", code, re.MULTILINE)


def _imported(code: str) -> set[str]:
    imports = (x.node for x in parse(code).statements)
    nodes: list[ast.stmt] = [x for x in imports if isinstance(x, ast.Import | ast.ImportFrom)]
    return name_usage(ast.Module(nodes, [])).bound
