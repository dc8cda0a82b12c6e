"""A run of `redislab sheets grade` changes only the students whose work it saw."""

import csv
import re
import shutil
import sys
from pathlib import Path

import pytest

from redislab.sheets.catalog import SHEETS, find_sheet
from redislab.sheets.cli import command_grade
from redislab.sheets.cli.command import main
from redislab.sheets.grader.grading import NEEDS_REVIEW
from redislab.sheets.grader.record import RECORD_FILE
from redislab.sheets.seeds import seed_of
from redislab.sheets.sheet import Sheet
from redislab.sheets.submissions.records import Grade, Mark
from tests.sheets.sample_submissions import notebook_json, write_files
from tests.sheets.students import COURSE_KEY

NAMES = {"41": "Ada Lund", "42": "Ben Roy", "43": "Cy Kay"}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("course.key").write_text(COURSE_KEY, "utf-8")
    export()
    return tmp_path


@pytest.fixture
def runs(monkeypatch):
    """Give a notebook with `worth N` N points without running it. Return the batches graded."""
    batches = []

    def grade_notebooks(_, batch):
        batches.append(batch)
        return [judge(task) for task in batch.tasks]

    monkeypatch.setattr(command_grade, "_grade_notebooks", grade_notebooks)
    return batches


def judge(task):
    work, code = task.work, "".join(task.work.cells)
    worth = int(re.search(r"worth (\d+)", code)[1])
    questions = find_sheet(work.sheet).questions(work.edition)
    marks = tuple(Mark(q.name, 0 if at else worth, q.points) for at, q in enumerate(questions))
    notes = (f"{NEEDS_REVIEW}: Question 2 ({marks[1].question}): Unclear.",) * ("unclear" in code)
    possible = sum(each.points for each in questions)
    return Grade(task.student, work.sheet, possible, marks, str(work.path), notes)


def export(*cells, names=NAMES):
    """Write the class list, with these cells in the column of sheet 5."""
    pairs = zip(names.items(), cells or [""] * len(names), strict=True)
    rows = [f"{student},{name},{cell}" for (student, name), cell in pairs]
    Path("class.csv").write_text("\n".join(["ID,Name,Sheet 5", *rows]), "utf-8")


def hand_in(place, student, code, sheet="5"):
    notebook = notebook_json(student, f"# {code}", sheet=sheet)
    write_files(Path(place), {f"sheet-{sheet}-{student}.ipynb": notebook})


def override(*rows):
    text = "\n".join(["student,sheet,question,points,file,reason", *rows])
    Path("overrides.csv").write_text(text, "utf-8")


def column(file, heading):
    with Path(file).open(encoding="utf-8-sig", newline="") as lines:
        return [row[heading] for row in csv.DictReader(lines)]


def page(student, sheet="5"):
    return Path(f"feedback/sheet-{sheet}-{student}.html")


def points(sheet="5"):
    return column(f"import{sheet}.csv", f"Sheet {sheet}")


def everything():
    return {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()}


@pytest.fixture
def grade(capsys):
    def run(source, *more, sheet="5", code=0):
        files = ["--out", f"grades{sheet}.csv", "--gradebook", f"import{sheet}.csv"]
        returned = main(["grade", source, "--students", "class.csv", *files, *more])
        output = "".join(capsys.readouterr())
        assert returned == code, output
        return output

    return run


@pytest.mark.end_to_end
def test_a_term_needs_no_extra_option(grade):
    def solve(sheet, student, place):
        own = Sheet(sheet, seed=seed_of(COURSE_KEY, sheet, student))
        cells = [f"{name} = {own.solved(name).answer!r}" for name in own.questions]
        notebook = notebook_json(student, *cells, sheet=sheet, edition=own.edition)
        write_files(Path(place), {f"{student}.ipynb": notebook})

    for sheet in ("5", "6"):
        assert main(["make", sheet, "--students", "class.csv", "--out", "sheets"]) == 0
        solve(sheet, "41", f"in{sheet}")
        grade(f"in{sheet}", sheet=sheet)
    full, other = column("grades5.csv", "of")[0], points("6")
    assert points() == [full, "0", "0"]
    assert other == [column("grades6.csv", "of")[0], "0", "0"]
    adas = page("41").read_bytes()

    export(full, "0", "4")  # imported, and Cy got points by hand
    solve("5", "42", "late")
    output = grade("late")
    assert "2 earlier grades kept, 1 changed." in output
    assert f"42 Ben Roy, sheet 5: 0 -> {full}" in output
    assert points() == [full, full, "4"]
    assert column("grades5.csv", "points")[:2] == [full, full]
    assert set(column("grades5-questions.csv", "full")) == {"2"}
    assert page("41").read_bytes() == adas

    export(full, full, "4")
    override("41,5,,9,,Copied a part")
    assert f"41 Ada Lund, sheet 5: {full} -> 9" in grade("in5")
    assert points() == ["9", full, "4"]
    assert f"{full} of {full} points" in page("42").read_text("utf-8")
    assert points("6") == other
    assert len(list(Path("feedback").glob("*.html"))) == 6


@pytest.mark.usefixtures("runs")
class TestLateRun:
    @pytest.fixture(autouse=True)
    def _hand_ins(self):
        hand_in("in", "41", "worth 2")
        hand_in("late", "42", "worth 1")

    @pytest.mark.parametrize("source", ["late", "in"])
    @pytest.mark.parametrize(
        ("before", "after", "expected"),
        [("", "", "2"), ("7", "7", "2"), ("", "2", "2"), ("", "9", "9"), ("7", "0", "0")],
    )
    def test_only_a_later_change_on_the_platform_stays(
        self, grade, source, before, after, expected
    ):
        export(before, "", "")
        grade("in")
        export(after, "", "")
        for _ in range(2):
            assert ("Changed in the gradebook" in grade(source)) == (expected != "2")
            assert (points()[0], column("grades5.csv", "points")[0]) == (expected, "2")

    @pytest.mark.parametrize(("cell", "has_page"), [("2", False), ("", True)])
    def test_a_grade_that_is_not_on_record_stays(self, grade, cell, has_page):
        export(cell, "", "")
        if has_page:
            write_files(Path(), {page("41"): b"<b>2 of 15 points</b>"})
        override("41,5,1,1,,Only one question")
        for _ in range(2):
            assert "needs their notebook" in grade("late", "--force")
            assert points() == [cell, "1", "0"]
            assert column("grades5.csv", "points") == ["", "1", "0"]
            assert (page("41").exists() and page("41").stat().st_size < 30) == has_page

    def test_a_recorded_zero_gives_way_to_a_page_from_another_run(self, grade):
        grade("in")
        assert main(["grade", "late", "--out", "other/late.csv", "--feedback", "feedback"]) == 0
        grade("in")
        assert points() == ["2", "", "0"]
        assert "1 of " in page("42").read_text("utf-8")

    def test_an_earlier_hold_stays_open_until_an_override_decides(self, grade):
        hand_in("in", "41", "worth 2, unclear")
        grade("in")
        assert "41 Ada Lund has no grade yet" in grade("late")
        assert points() == ["", "1", "0"]
        override("41,5,2,1,,Right idea")
        for _ in range(2):
            assert "Nothing needs your attention" in grade("late")
            assert points() == ["3", "1", "0"]
            assert not re.search("Needs review|provisional", page("41").read_text("utf-8"))
        Path("overrides.csv").unlink()
        grade("late")
        assert points() == ["3", "1", "0"]

    def test_nobody_gets_a_zero_while_an_earlier_file_is_unassigned(self, grade):
        write_files(Path("in"), {"x.ipynb": b"damaged"})
        grade("in")
        assert "x.ipynb, from an earlier run, was not matched" in grade("late")
        assert points() == ["2", "1", ""]
        override("nobody,5,,,x.ipynb,Mine")
        assert "Nothing needs your attention" in grade("late")
        assert points() == ["2", "1", "0"]
        override("nobody,5,,,typo.ipynb,Mine")
        assert "have no file typo.ipynb" in grade("late", code=2)

    def test_an_unreadable_file_replaces_no_grade_and_its_hold_lasts(self, grade):
        grade("in")
        write_files(Path("bad"), {f"{name}/x.ipynb": b"?" for name in ("Ada Lund", "Cy Kay")})
        shutil.copytree("late", "bad", dirs_exist_ok=True)
        assert "41 Ada Lund keeps their earlier grade" in grade("bad")
        assert "43 Cy Kay has no grade yet" in grade("in")
        assert points() == ["2", "1", ""]

    def test_a_corrected_override_takes_the_points_back(self, grade):
        override("42,5,,7,,Oral exam")
        grade("in")
        override("43,5,,7,,Oral exam")
        grade("in")
        assert points() == ["2", "0", "7"]
        override("nobody,5,,,sheet-5-41.ipynb,My own test")
        assert "Row 2 of the overrides takes effect when" in grade("late")
        assert points() == ["2", "1", "7"]
        hand_in("in", "43", "worth 1")
        grade("in")
        assert points() == ["0", "1", "1"]

    def test_the_table_keeps_other_sheets_and_students_without_a_class_list(self):
        hand_in("in", "41", "worth 3", sheet="6")
        override("41,5,,9,,Oral exam")
        for source in ("in", "late"):
            assert main(["grade", source, "--out", "all.csv"]) == 0
        assert column("all.csv", "points") == ["9", "1", "3"]

    def test_another_version_in_a_later_run_is_held_and_replaces_nothing(self, grade):
        grade("in")
        adas = page("41").read_bytes()
        hand_in("late", "41", "worth 1")
        for _ in range(2):
            assert "unknown which is the last" in grade("late")
            assert (points()[0], column("grades5.csv", "points")[0]) == ("", "2")
            assert page("41").read_bytes() == adas
        assert "Nothing needs your attention" in grade("in")
        assert points()[0] == "2"
        override("41,5,,1,,The later one")
        grade("late")
        assert points()[0] == "1"

    def test_a_later_upload_on_the_platform_replaces_the_grade_and_an_older_one_does_not(
        self, grade
    ):
        for place, number, name in (("first", 700, "sheet"), ("second", 800, "sheet-1")):
            notebook = notebook_json("41", f"# worth {number // 100 - 6}", sheet="5")
            write_files(Path(place), {f"lundada_41_{number}_{name}.ipynb": notebook})
            grade(place)
        assert points()[0] == "2"
        assert "unknown which is the last" in grade("first")

    def test_overrides_are_not_dropped_because_their_file_is_elsewhere(self, grade):
        override("41,5,,9,,Oral exam")
        grade("in")
        Path("overrides.csv").unlink()
        before = everything()
        assert "--overrides" in grade("in", code=2)
        assert everything() == before
        override()
        grade("in")
        assert points()[0] == "2"

    def test_the_folder_of_blank_sheets_is_not_graded(self, grade):
        assert main(["make", "5", "--students", "class.csv", "--out", "sheets"]) == 0
        assert "only the blank sheets" in grade("sheets", code=2)

    def test_a_student_who_left_the_class_list_keeps_their_row(self, grade):
        grade("in")
        export(names={"42": "Ben Roy"})
        grade("late")
        assert (points(), column("grades5.csv", "points")) == (["1"], ["1", "2", "0"])


@pytest.mark.parametrize("file", ["grades5.csv", "grades5-questions.csv", "import5.csv", page(41)])
def test_an_edited_file_is_replaced_only_with_force(grade, runs, file):
    hand_in("in", "41", "worth 2")
    grade("in")
    written = Path(file).read_bytes()
    Path(file).write_bytes(written + b"my note")
    before = everything()
    assert "--force" in grade("in", code=2)
    assert (len(runs), everything()) == (1, before)
    grade("in", "--force")
    assert Path(file).read_bytes() == written


def test_another_sheets_table_is_not_replaced(grade, runs):
    hand_in("in", "41", "worth 2")
    hand_in("next", "41", "worth 2", sheet="6")
    grade("in")
    assert "--force" in grade("next", code=2)
    assert len(runs) == 1


@pytest.mark.usefixtures("runs")
def test_own_files_are_private_and_no_hand_ins(grade):
    hand_in(".", "41", "worth 2")
    before = everything()
    assert all("0 files not graded" in grade(".") for _ in range(2))
    written = {path for path in everything().keys() - before if path.name != ".gitignore"}
    assert {path.stat().st_mode & 0o777 for path in written} == {0o600}


@pytest.mark.parametrize(("content", "reason"), [("{", "damaged"), ('{"format": 2}', "later")])
def test_an_unreadable_record_is_refused(grade, runs, content, reason):
    hand_in("in", "41", "worth 2")
    Path(RECORD_FILE).write_text(content, "utf-8")
    assert reason in grade("in", code=2)
    assert not runs


@pytest.mark.parametrize("package", ["lupa", "greenlet"])
def test_sheets_with_code_are_refused_without_a_package(grade, runs, monkeypatch, package):
    monkeypatch.setitem(sys.modules, package, None)
    for sheet in SHEETS:
        hand_in(f"in{sheet}", "41", "worth 1", sheet=sheet)
        has_code = sheet not in {"1", "5", "6"}
        output = grade(f"in{sheet}", sheet=sheet, code=2 * has_code)
        assert (f"pip install {package}" in output) == has_code
    assert len(runs) == 3
