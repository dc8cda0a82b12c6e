"""Find the cells of a sheet's source that could hand students a model answer.

Only the sheet's own answer and check cells have their solutions removed and are graded. So any
other cell that is marked as a question or a solution is refused. Plain text and code are allowed.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from redislab.sheets import markers
from redislab.sheets.markers import HIDDEN_TESTS, SOLUTION

_DAMAGED = (
    "has missing or damaged markers, so students would see its solution. Restore its"
    ' "### BEGIN" and "### END" lines'
)
_UNKNOWN = (
    "is marked as a question or a solution, but isn't one of this sheet's. It can't be"
    " graded, and students could see its answer. Move it into a notebook of your own"
)


def strip_solutions(text: str) -> str:
    """Remove the solutions and hidden tests from the text of a cell."""
    return markers.without(text, SOLUTION, HIDDEN_TESTS)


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
        is_known = bool(roles) and roles <= unseen and cell["cell_type"] == "code"
        unseen -= roles
        try:
            visible = _visible(text, metadata, is_known=is_known, has_role=bool(roles))
            markers.check_nothing_is_hidden(visible, cell["cell_type"], metadata)
        except ValueError as problem:
            label = name or text.strip().partition("\n")[0][:40]
            raise ValueError(f'{file}: cell {number} ("{label}") {problem}.') from None


def _visible(text: str, metadata: Mapping[str, Any], *, is_known: bool, has_role: bool) -> str:
    """Return what students get of a cell, or raise ValueError if that could be a solution."""
    try:
        visible = strip_solutions(text)
    except ValueError:
        raise ValueError(_DAMAGED if is_known else _UNKNOWN) from None
    if not is_known and (has_role or visible != text or markers.has_solution_label(metadata)):
        raise ValueError(_UNKNOWN)
    if (
        is_known
        and metadata["nbgrader"].get("solution")
        and SOLUTION not in markers.regions_of(text)
    ):
        raise ValueError(_DAMAGED)
    return visible
