"""The lessons and exercise sheets of release c9c7d44 run unchanged against today's package.

The archive holds that release's `notebooks/` folder. Never edit it. It was made with:

    git archive --format=tar c9c7d44 notebooks | xz -9 > tests/compat/notebooks-c9c7d44.tar.xz
"""

import tarfile
from pathlib import Path

import nbformat
import pytest

from book.tools.lessons import read_lesson
from book.tools.running.execute import executed_path, run_notebook
from redislab.sheets import Sheet
from tests.tiers import sweep

with tarfile.open(Path(__file__).with_name("notebooks-c9c7d44.tar.xz")) as archive:
    FILES = {each.name: archive.extractfile(each).read() for each in archive if each.isfile()}

NOTEBOOKS = [name.removesuffix(".ipynb") for name in FILES if name.endswith(".ipynb")]
SHEETS = [name for name in NOTEBOOKS if name.startswith("notebooks/sheets/")]
LESSONS = [name for name in NOTEBOOKS if name not in SHEETS]


def run_released(root, name):
    """Unpack the release into `root`, run one notebook briefly in `sim`, and return the result."""
    for file, data in FILES.items():
        (root / file).parent.mkdir(parents=True, exist_ok=True)
        (root / file).write_bytes(data)
    lesson = read_lesson(root, name)
    assert run_notebook(root, lesson, "sim", lesson.brief_parameters("sim")).error is None
    return nbformat.read(executed_path(root, name, "sim"), as_version=4)


def test_archive_has_every_lesson_and_sheet():
    assert (len(LESSONS), len(SHEETS)) == (20, 7)


@pytest.mark.notebook
@pytest.mark.timeout(900)
@pytest.mark.parametrize("name", sweep(LESSONS, always=LESSONS[:1]))
def test_released_lesson_runs_without_errors(name, tmp_path):
    notebook = run_released(tmp_path, name)
    outputs = [output for cell in notebook.cells for output in cell.get("outputs", ())]
    assert outputs
    # IPython reports an exception in a display method as an output, and the cell still succeeds.
    assert [output for output in outputs if output.output_type == "error"] == []


@pytest.mark.notebook
@pytest.mark.timeout(900)
@pytest.mark.parametrize("name", sweep(SHEETS, always=SHEETS[:1]))
def test_solutions_of_released_sheet_earn_full_points(name, tmp_path):
    notebook = run_released(tmp_path, name)
    earned, possible = {}, {}
    for cell in notebook.cells:
        grading = cell.metadata.get("nbgrader", {})
        if grading.get("grade"):
            question = grading.grade_id.removesuffix("-check")
            earned[question] = float(cell.outputs[-1].data["text/plain"])
            possible[question] = grading.points
    assert earned == possible
    assert list(earned) == list(Sheet(notebook.metadata.redislab.sheet, edition=1).questions)
