"""A reader may run any cell twice and go on. Every cell then ends with a result or with advice.

Advice that names a cell to go back to is followed, and must cure the error.
"""

import re
from collections import Counter

import nbformat
import pytest

from book.tools.lessons import lessons
from tests.conventions.source_files import ROOT
from tests.notebooks.kernel import kernel_for
from tests.tiers import sweep

pytestmark = pytest.mark.notebook

LESSONS = {lesson.path.stem: lesson for lesson in lessons(ROOT)}
LAB_SECONDS_MAX = 600


def sources(lesson):
    """Return the code cells, with the parameters of a brief run in `sim`."""
    cells = nbformat.read(lesson.path, as_version=4).cells
    for cell in cells:
        if "parameters" in cell.metadata.get("tags", []):
            values = {"world": "sim", **lesson.brief}
            cell.source += "".join(f"\n{name} = {value!r}" for name, value in values.items())
    return [cell for cell in cells if cell.cell_type == "code"]


def cell_to_go_back_to(note, cells):
    """Return the position of the last of the cells that a note can mean, or None."""
    if "Run All Above" in note:
        return 0
    lines = re.findall(r"begins with “(.*?)…?”", note)
    found = [at for at, cell in enumerate(cells) if cell.source.strip().startswith(tuple(lines))]
    return max(found, default=None)


@pytest.mark.timeout(900)
@pytest.mark.parametrize("name", sweep(LESSONS, always=["failure-and-consistency"]))
def test_each_visible_cell_can_run_twice_in_a_row(name, tmp_path, record_property):
    cells = sources(LESSONS[name])
    counts, problems = Counter(), []
    with kernel_for(LESSONS[name], tmp_path) as kernel:
        for at, cell in enumerate(cells):
            is_visible = "hide-input" not in cell.metadata.get("tags", [])
            counts["visible cells"] += is_visible
            for attempt in range(1, 2 + is_visible):
                run = kernel.run(cell.source, cell.id)
                where = f"run {attempt} of {cell.id}, {cell.source[:60]!r}"
                counts["errors" if run.error else "results"] += 1
                counts["notes"] += bool(run.notes)
                if re.search("differs from the text|go as expected|a different result", run.text):
                    counts["differences"] += 1
                    record_property(where, run.text[-300:])
                if run.lab_seconds > LAB_SECONDS_MAX:
                    problems.append(f"{where} took {run.lab_seconds:.0f} s of lab time")
                if not run.error:
                    continue
                record_property(where, [run.error, *run.notes])
                start = cell_to_go_back_to(" ".join(run.notes), cells[: at + 1])
                if start is None:
                    problems.append(f"{where} gives no advice for {run.error[:300]}")
                again = [kernel.run(each.source, each.id) for each in cells[start : at + 1]]
                if errors := [each.error[:300] for each in again if each.error]:
                    problems.append(f"{where} still fails after going back: {errors}")
    record_property("counts", dict(counts))
    assert not problems, "\n".join(problems)
