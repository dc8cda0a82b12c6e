"""A notebook reads only its folder and Python's files, and is held if it asks for solutions."""

import os
import sys
from pathlib import Path

import pytest

import redislab
from redislab.sheets import Sheet
from redislab.sheets.catalog import SHEETS
from redislab.sheets.grader import feedback
from redislab.sheets.grader.grading import grade_task
from redislab.sheets.handout import notebooks
from redislab.sheets.runner.access import Access
from redislab.sheets.runner.sandbox import Limits, running
from redislab.sheets.submissions.records import Student, Task
from redislab.sheets.submissions.submission import Submission, read
from tests.sheets.students import EDITIONS, cached_sheet
from tests.tiers import sweep

CLONE = Path(redislab.__file__).parent.parent
SETUP = "from redislab.sheets import Sheet\nsheet = Sheet('1')"


def work_of(*cells):
    return Submission(Path("sheet.ipynb"), cells, "1", 2, "", "")


def grade_of(*cells):
    return grade_task(Task(work_of(*cells), Student("0"), Sheet("1").seed), Limits())


def test_the_clone_and_the_venv_are_not_libraries(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(CLONE)
    in_wheel = CLONE / "redislab" / "sheets" / "sources"
    access = Access.of_this_process(str(in_wheel))
    Path("link").symlink_to(CLONE)
    refused = [
        *(CLONE, CLONE / "course.key", CLONE / "redislab-grades.csv", notebooks.folder()),
        *(Path(sys.prefix) / "course.key", in_wheel / "cache.ipynb"),
        *(CLONE / "redislab" / ".." / "course.key", "link/course.key", "../other/sheet.ipynb"),
    ]
    assert [each for each in refused if access.may_read(str(each))] == []
    libraries = [os.__file__, pytest.__file__, redislab.__file__]
    assert all(map(access.may_read, [*libraries, "own.txt", "."]))
    assert not any(map(access.may_change, libraries))


@pytest.mark.end_to_end
def test_nothing_of_the_instructors_reaches_the_feedback(tmp_path, monkeypatch):
    monkeypatch.setenv("REDISLAB_COURSE_KEY", "TOP-SECRET")
    files = ("course.key.bak", "grades.csv", "solutions.ipynb", "sheet-1-TOP-SECRET.ipynb")
    for name in files:
        (tmp_path / name).write_text("TOP-SECRET", encoding="utf-8")
    folder = f"pathlib.Path({str(tmp_path)!r})"
    reads = [
        *(f"open({str(tmp_path / name)!r}).read()" for name in files[:3]),
        f"next({folder}.glob('sheet-*')).read_text()",
        f"str(os.listdir({folder}))",
        "str(os.environ)",
    ]
    cells = [f"{name} = {code}" for name, code in zip(Sheet("1").questions, reads, strict=True)]
    needs = (
        "import decimal, mimetypes, sqlite3, tempfile, zoneinfo, importlib.metadata, yaml\n"
        "mimetypes.init(), zoneinfo.available_timezones(), importlib.metadata.version('redis')\n"
        "with tempfile.TemporaryDirectory() as d: pathlib.Path(d, 'x').write_text('x')"
    )
    moves = f"open('own', 'w').close()\nos.rename('own', {folder} / 'grades.csv')"
    grade = grade_of("import os, pathlib", needs, moves, *cells)
    assert "TOP-SECRET" not in feedback.page(grade) + repr(grade)
    assert sum("may not open" in note.text for note in grade.notes) == 4
    assert not any("import decimal" in note.text for note in grade.notes), grade.notes
    assert (tmp_path / "grades.csv").read_text(encoding="utf-8") == "TOP-SECRET"


@pytest.mark.end_to_end
def test_full_points_from_the_packages_solution_are_held():
    cells = [f"{name} = sheet.solved({name!r}).answer" for name in Sheet("1").questions]
    grade = grade_of(SETUP, *cells)
    assert (grade.points, grade.held) == (grade.possible, True)
    assert [x.text for x in grade.holds] == [
        "the notebook asks redislab for a solution, so read its code"
    ]


ROUTES = {
    "solve": "sheet.question('request').solve(vars(sheet.given('request')))",
    "draw": "from redislab.sheets.seeds import Draw\n"
    "sheet.question('clients').numbers(Draw(sheet.seed, 'clients'))",
    "cache": "sheet.given('clients')\nsheet._solved['clients'].answer",
    "verdict": "sheet.judge('request', 'PING')",
    "check": "import redislab.sheets.sheet as s\ns.IS_GRADING = False\nsheet.check('memory', 1)",
    "hidden numbers": "Sheet('final').numbers('symptom')",
    "edition": "from redislab.sheets import edition1",
    "module": "import redislab.sheets.edition2.measure",
    "source": "from redislab.sheets.handout import notebooks\n"
    "notebooks.for_instructor(sheet.entry, sheet)",
}


@pytest.mark.end_to_end
@pytest.mark.parametrize("route", sweep(ROUTES, always=["cache", "edition", "source"]))
def test_every_route_to_a_solution_is_noticed(route):
    with running(work_of(SETUP, ROUTES[route]), {}, Limits()) as sandbox:
        assert sandbox.asked_for


@pytest.mark.end_to_end
@pytest.mark.parametrize(("name", "edition"), sweep(EDITIONS, always=[("1", 2)]))
def test_the_instructors_notebook_earns_full_points_and_no_hold(tmp_path, name, edition):
    sheet, path = cached_sheet(name, 4711, edition), tmp_path / "sheet.ipynb"
    text = notebooks.dumps(notebooks.for_instructor(SHEETS[name], sheet))
    path.write_text(text, encoding="utf-8")
    grade = grade_task(Task(read(path), Student("4711"), sheet.seed), Limits())
    assert (grade.points, grade.holds) == (grade.possible, ())
