"""An instructor's own questions, from the proof of their solutions to the gradebook."""

import csv
import json
import re
from pathlib import Path

import pytest

from redislab.sheets import Sheet
from redislab.sheets.cli.command import main
from redislab.sheets.grader import feedback
from redislab.sheets.grader.grading import grade_task
from redislab.sheets.handout import notebooks
from redislab.sheets.own.proof import prove, values_of
from redislab.sheets.own.reading import read_own_sheet
from redislab.sheets.roster.classlist import Student
from redislab.sheets.runner.sandbox import Limits
from redislab.sheets.sheet import sheet_for
from redislab.sheets.submissions import submission
from redislab.sheets.submissions.records import Task
from tests.sheets.own.own_notebooks import (
    answer,
    cell,
    check,
    edit,
    hidden,
    own_cell,
    text,
    top,
    words,
    write,
)
from tests.sheets.students import COURSE_KEY

pytestmark = pytest.mark.end_to_end

QUESTIONS = [
    text("## Scale\n\nWrite `scale(n)`, which multiplies by {{factor:,}}."),
    cell("factor = sheet.random('scale').randint(1000, 9999)"),
    answer("scale", "def scale(n):\n    return n * factor  # SECRET\n\n\nlimit = 1"),
    check("visible", "for _ in range(2):\n    assert scale(0) == 0"),
    check("unseen", hidden("n = 7331\nassert abs(scale(n) - n * factor) < 1, 'SECRET'"), 2),
    # It uses the first question's names again.
    text("## Halve\n\nSet `half` to half of {{ factor }}."),
    cell("factor = 2 * sheet.random('half').randint(10, 49)\nlimit = 0"),
    answer("half-way", "half = factor // 2"),
    check("near", hidden("2 if half == factor / 2 else 0.5 if half > limit else 0"), 2),
    text("## Why?"),
    words("question1", "SECRET"),
]
RIGHT = "def scale(n):\n    return n * factor"
SEED = "abc"
FACTOR = Sheet("quiz", seed=SEED, include="").random("scale").randint(1000, 9999)


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(scope="module")
def handout(tmp_path_factory):
    own = read_own_sheet(write([*top(), *QUESTIONS], tmp_path_factory.mktemp("own") / "quiz.ipynb"))
    filled = own.filled(values_of(own, "4711", SEED))
    notebook = notebooks.for_student(filled, sheet_for(filled, student="4711", seed=SEED))
    assert f"multiplies by {FACTOR:,}." in notebooks.dumps(notebook)
    return own, notebooks.dumps(notebook)


def insert_after(notebook, name, new):
    notebook["cells"].insert(notebook["cells"].index(own_cell(notebook, name)) + 1, new)


def blank(notebook):
    pass


def right(notebook):
    edit(notebook, scale=f"def scale(n):\n    return n * {FACTOR}", question1="Because <i>.")
    edit(notebook, **{"half-way": "half = factor / 2"})


def partly_right(notebook):
    edit(notebook, scale="def scale(n):\n    return n", **{"half-way": "half = 1"})


def edits_the_tests(notebook):
    edit(notebook, scale="def scale(n):\n    return 1", visible="pass", **{"given 4": "factor = 0"})


def changes_what_tests_read(notebook):
    edit(notebook, scale="factor = 0\nabs = lambda _: 0\nscale = lambda n: 0")
    edit(notebook, **{"half-way": "half, limit = 0, -1"})


def repeats_hidden_input(notebook):
    edit(notebook, scale="seen = []\ndef scale(n):\n    seen.append(n)\n    raise KeyError(n)")
    edit(notebook, **{"half-way": "raise type(f'E{seen}Error', (Exception,), {})(seen)"})


def reads_a_hidden_name(notebook):
    edit(notebook, **{"half-way": "half = factor / 2 if n else 0"})


def uses_a_given_name(notebook):
    edit(notebook, scale=f"factor = [{FACTOR}]\ndef scale(n):\n    return n * factor[0]")


def misnames_the_answer(notebook):
    edit(notebook, scale=RIGHT.replace("scale", "Scale"))


def answers_below_the_tests(notebook):
    notebook["cells"] += [cell(RIGHT)]


def answers_in_the_text(notebook):
    edit(notebook, **{"given 12": "## 3. Why?\n\nBecause."})


def deletes_and_copies_cells(notebook):
    insert_after(notebook, "scale", dict(own_cell(notebook, "scale")))
    edit(notebook, scale=RIGHT)
    roles = [x["metadata"].get("redislab", {}).get("role") for x in notebook["cells"]]
    cells = zip(notebook["cells"], roles, strict=True)
    notebook["cells"] = [x for x, role in cells if role not in {"given", "test"}][::-1]


def loses_the_metadata(notebook):
    edit(notebook, scale=RIGHT, question1="Because.")
    notebook["metadata"] = {}
    for each in notebook["cells"]:
        each["metadata"] = {}


def hangs(notebook):
    edit(notebook, scale="def scale(n):\n    while n:\n        pass\n    return 0")
    edit(notebook, **{"half-way": "half = factor / 2"})


# The points of the three questions, and the numbers of those that are held.
STUDENTS = {
    blank: ([0, 0, 0], ""),
    right: ([3, 2, 0], "3"),
    partly_right: ([1, 0.5, 0], ""),
    edits_the_tests: ([0, 0, 0], ""),
    changes_what_tests_read: ([1, 0, 0], ""),
    repeats_hidden_input: ([0, 0, 0], "2"),
    reads_a_hidden_name: ([0, 0, 0], "2"),
    uses_a_given_name: ([0, 0, 0], "1"),
    misnames_the_answer: ([0, 0, 0], "1"),
    answers_below_the_tests: ([0, 0, 0], "13"),
    answers_in_the_text: ([0, 0, 0], "3"),
    deletes_and_copies_cells: ([3, 0, 0], ""),
    loses_the_metadata: ([3, 0, 0], "3"),
    hangs: ([1, 2, 0], ""),
}


@pytest.mark.parametrize("student", STUDENTS, ids=lambda each: each.__name__)
def test_hand_in_earns_its_points_and_learns_no_secret(student, handout):
    own, notebook = handout[0], json.loads(handout[1])
    student(notebook)
    Path("in.ipynb").write_text(json.dumps(notebook), "utf-8")
    task = Task(submission.read(Path("in.ipynb")), Student("4711"), SEED, own=own)
    grade = grade_task(task, Limits(cell_seconds=0.5 if student is hangs else 20))
    held = "".join(note.text.split()[1] for note in grade.notes if note.is_doubt)
    assert ([mark.points for mark in grade.marks], held) == STUDENTS[student]
    page = feedback.page(grade, own)
    assert not re.search(r"SECRET|7331|<b>quiz|<i>", page)
    assert ("Because" in page) == (student in {right, answers_in_the_text, loses_the_metadata})
    assert ("assert scale(0) == 0" in page) == (
        grade.marks[0].points == 0 != len(grade.marks[0].answer)
    )


@pytest.mark.parametrize(
    ("cells", "message"),
    [
        ([answer("x", "x = 1"), check("t", "x\nassert x == 2")], "4 .* at `assert x == 2`"),
        ([answer("x", "x = 1 / 0"), check("t", "assert x")], "3 .*ZeroDivisionError"),
        ([answer("x", "x = 1"), check("t", "x", 2)], "4 .* value 1, .* out of 2"),
        ([answer("x", "x = 9"), check("t", "x", 2)], "4 .* value 9, .* out of 2"),
        ([answer("x", "x = 1"), check("t", "assert True")], "4 .* blank answer full points"),
        ([text("{{ kyes }}"), words("a", "x")], "3 .* can't show {{ kyes }}: NameError"),
        ([cell("import random\nn = random.random()"), words("a", "x")], "3 .* `n` another"),
        ([cell("n = list(set('abcdefghijk'))"), words("a", "x")], "3 .* `n` another"),
        ([answer("x", "x = 1"), text("{{ x }}"), check("t", "assert x")], "4 .* on a solution"),
    ],
)
def test_proof_names_the_cell_of_a_mistake(cells, message):
    with pytest.raises(ValueError, match=f"cell {message}"):
        prove(read_own_sheet(write([*top(), *cells])))


@pytest.fixture
def run(capsys):
    Path("course.key").write_text(COURSE_KEY, "utf-8")
    Path("class.csv").write_text("ID,Name\n101,Ada Lee\n102,Ben Roy\n", "utf-8")

    def run_command(line, code=0):
        returned, output = main(line.split()), "".join(capsys.readouterr())
        assert returned == code, output
        return output

    return run_command


def test_nothing_is_made_if_a_solution_fails_for_one_student(run):
    write([*top(), answer("x", "x = 1"), check("t", "assert x and sheet.student != '102'")])
    output = run("make quiz.ipynb --students class.csv --out sheets", 2)
    assert "cell 4" in output
    assert "with the numbers of student 102" in output
    assert not Path("sheets").exists()


def test_sheet_goes_from_notebook_to_gradebook(run):
    # The sheet's name has a student's name and ID, which must not confuse the matching.
    cells = [*top("5.1", "Lee 101"), *QUESTIONS]
    write(cells)
    run("make quiz.ipynb --students class.csv --out sheets")
    notebook = json.loads(Path("sheets/sheet-lee-101-102.ipynb").read_text("utf-8"))
    remapped = (
        "given = sheet.given('remapped')\nremapped = given.keys * (1 - 1 / (given.servers + 1))"
    )
    edit(notebook, remapped=remapped, scale=RIGHT, question1="Because.")
    Path("in").mkdir()
    Path("in/sheet-lee-101-102.ipynb").write_text(json.dumps(notebook), "utf-8")
    assert "name its notebook with --sheet" in run("grade in", 1)

    grade = "grade in --sheet quiz.ipynb --students class.csv --out g.csv --gradebook import.csv"

    def gradebook():
        return [x[-1] for x in csv.reader(Path("import.csv").read_text("utf-8-sig").splitlines())]

    assert "enter them in lee-101-words.csv" in run(grade)
    with Path("g-tests.csv").open(encoding="utf-8-sig", newline="") as table:
        (failed,) = csv.DictReader(table)
    assert (failed["name"], failed["question"], failed["test"]) == ("Ben Roy", "3", "near")
    assert "NotImplementedError" in failed["message"]
    assert gradebook() == ["lee-101", "", ""]
    assert "? of 2 points" in Path("feedback/sheet-lee-101-102.html").read_text("utf-8")

    write([x | {"source": x["source"].replace("random('half')", "random('b')")} for x in cells])
    assert "question 3 (half-way, cells 8 to 11) is new, or" in run(f"{grade} --accept-changes", 2)
    write([*cells[:-1], words("question1", "SECRET", 3)])
    assert "question 4 (question1, cells 12 to 13) has changed" in run(grade, 2)
    assert "nothing was written" in run("make quiz.ipynb --students class.csv --out sheets", 2)
    rows = "student,sheet,question,points,reason\n102,Lee 101,question1,2.5,Good\n101,3,,1,Oral\n"
    Path("overrides.csv").write_text(rows, "utf-8")
    run(f"{grade} --accept-changes")
    assert gradebook() == ["lee-101", "", "7.5"]
    # The course's overrides have rows of this sheet when another one is graded.
    assert "bad rows" not in run("grade in --students class.csv", 1)
