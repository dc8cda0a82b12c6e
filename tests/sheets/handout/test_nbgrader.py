"""The real nbgrader makes an assignment of each exercise sheet and grades it like our grader."""

import pytest

from redislab.sheets import Sheet
from redislab.sheets.catalog import SHEETS
from redislab.sheets.handout import notebooks
from redislab.sheets.parsing.forms import Program
from tests.sheets.nbgrader_course import Course
from tests.tiers import sweep

pytestmark = pytest.mark.end_to_end

# With these numbers, a lab of sheet 3 warns about its own settings.
SEED = "1d438c07cb56635d4eef48cae68a3c4d"

STUDENTS = ["nothing", "everything", "own", "solved", "chinese"]
CASES = [("1", ["solved"]), *((name, STUDENTS) for name in SHEETS)]

STDERR_NOISE_CODE = """
import logging, sys, warnings
logging.basicConfig()
quiet = {name}
def {name}(*arguments):
    warnings.warn("a warning")
    logging.error("a log line")
    print("a print", file=sys.stderr)
    return quiet(*arguments)
"""


def solved_noisily(entry, language="en"):
    """A student's solved sheet, whose function also writes to stderr in three ways."""
    sheet = Sheet(entry.name, student="8", seed=SEED, language=language)
    notebook = notebooks.for_instructor(entry, sheet)
    for cell in notebook["cells"]:
        name = notebooks.question_of(cell)
        if name and isinstance(sheet.question(name).form, Program):
            notebooks.set_text(cell, notebooks.text_of(cell) + STDERR_NOISE_CODE.format(name=name))
    return notebook


@pytest.mark.timeout(900)
@pytest.mark.parametrize(("name", "students"), sweep(CASES, always=CASES[:1]), ids=str)
def test_nbgrader_generates_and_grades_each_source(name, students, tmp_path):
    entry = SHEETS[name]
    course = Course(tmp_path, "sheet")
    source = notebooks.dumps(notebooks.source(entry))
    course.write_notebook(source, "source")
    course.run("generate_assignment")
    released = (tmp_path / "release" / "sheet" / "sheet.ipynb").read_text(encoding="utf-8")
    assert "BEGIN" not in released
    assert "sheet.grade" not in released

    # A student with different numbers: nbgrader keeps the submitted cell that sets the seed.
    own = notebooks.dumps(notebooks.for_student(entry, Sheet(name, student="7", seed="7")))
    points = float(sum(each.points for each in entry.questions()))
    submissions = {
        "nothing": (released, 0.0),
        "everything": (source, points),
        "own": (own, 0.0),
        "solved": (notebooks.dumps(solved_noisily(entry)), points),
        "chinese": (notebooks.dumps(solved_noisily(entry, "zh")), points),
    }
    for student in students:
        course.write_notebook(submissions[student][0], "submitted", student)
    course.run("autograde")
    assert course.scores() == {each: (submissions[each][1], points) for each in students}
