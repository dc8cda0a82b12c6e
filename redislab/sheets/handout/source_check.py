"""Find the cells of a sheet's source that could hand students a model answer.

Only the sheet's own answer and check cells have their solutions removed and are graded. So any
other cell that is marked as a question or a solution is refused. Plain text and code are allowed.
"""

import re
from collections.abc import Iterable, Mapping
from typing import Any

_SOLUTION_BLOCK = re.compile(
    r"^[ \t]*### BEGIN SOLUTION\n.*?^[ \t]*### END SOLUTION\n?", re.MULTILINE | re.DOTALL
)
HIDDEN_TESTS_BLOCK = re.compile(
    r"^### BEGIN HIDDEN TESTS\n.*?^### END HIDDEN TESTS\n?", re.MULTILINE | re.DOTALL
)
# The markers of nbgrader and Otter, also when they are mistyped.
ANY_MARKER = re.compile(
    r"(?i:(?:^|[#=!-])[ \t]*(?:BEGIN|END)[ _-]*(?:SOLUTION|HIDDEN[ _-]*TEST|MARK[ _-]*SCHEME))"
    r"|(?:#[ \t]*|\*\*)SOLUTION\b",
    re.MULTILINE,
)
_SOLUTION_LABEL = re.compile(r"solution|answer", re.IGNORECASE)


def strip_solutions(text: str) -> str:
    """Remove the solutions and hidden tests from the text of a cell."""
    return HIDDEN_TESTS_BLOCK.sub("", _SOLUTION_BLOCK.sub("", text))


def check_cells(cells: Iterable[Mapping[str, Any]], questions: Iterable[str], file: str) -> None:
    """Raise ValueError, naming the first cell that the sheet can't hand out.

    Args:
        cells: The cells of the source notebook.
        questions: The names of the sheet's questions.
        file: The source's path, for the message.
    """
    unseen = {
        role for name in questions for role in (("solution", name), ("grade", f"{name}-check"))
    }
    for number, cell in enumerate(cells, 1):
        text, metadata = "".join(cell.get("source", "")), cell.get("metadata", {})
        nbgrader = metadata.get("nbgrader", {})
        name = nbgrader.get("grade_id", "")
        roles = {(flag, name) for flag in ("solution", "grade", "task") if nbgrader.get(flag)}
        if roles and roles <= unseen and cell["cell_type"] == "code":
            unseen -= roles
            is_exposed = nbgrader.get("solution") and not _SOLUTION_BLOCK.search(text)
            if not is_exposed and not ANY_MARKER.search(strip_solutions(text)):
                continue
            problem = (
                "has missing or damaged markers, so students would see its solution. Restore its"
                ' "### BEGIN" and "### END" lines'
            )
        elif roles or ANY_MARKER.search(text) or has_solution_label(metadata):
            problem = (
                "is marked as a question or a solution, but isn't one of this sheet's. It can't be"
                " graded, and students could see its answer. Move it into a notebook of your own"
            )
        else:
            continue
        label = name or text.strip().partition("\n")[0][:40]
        raise ValueError(f'{file}: cell {number} ("{label}") {problem}.')


def has_solution_label(metadata: Mapping[str, Any]) -> bool:
    """Return whether a cell's metadata or tags call it a solution or an answer."""
    return any(map(_SOLUTION_LABEL.search, (*metadata, *metadata.get("tags", []))))
