"""`redislab sheets grade` keeps the hand-ins, and computes all grades from them in every run."""

import csv
import json
import re
import shutil
import sys
import time
from contextlib import chdir
from dataclasses import replace
from pathlib import Path

import pytest

from redislab.sheets.catalog import SHEETS, find_sheet
from redislab.sheets.cli import command_grade
from redislab.sheets.cli.command import main
from redislab.sheets.grader.marks import Grade, Mark, Note
from redislab.sheets.seeds import seed_of
from redislab.sheets.sheet import Sheet
from redislab.sheets.submissions.store import STORE_FOLDER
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
    """Give a notebook with `worth N` N points without running it. Return each run's tasks."""
    batches = []

    def grade_notebooks(tasks, **_):
        batches.append(tasks)
        return map(judge, tasks)

    monkeypatch.setattr(command_grade, "grade", grade_notebooks)
    return batches


def judge(task):
    work, code = task.work, "".join(task.work.cells)
    worth = int(re.search(r"worth (\d+)", code)[1])
    questions = find_sheet(work.sheet).questions(work.edition)
    marks = tuple(Mark(q.name, 0 if at else worth, q.points) for at, q in enumerate(questions))
    notes = (Note("Unclear.", marks[1].question, is_doubt=True),) * ("unclear" in code)
    possible = sum(each.points for each in questions)
    return Grade(task.student, work.sheet, possible, marks, task.name, notes)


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
        returned = main(
            ["grade", *filter(None, [source]), "--students", "class.csv", *files, *more]
        )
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
    assert "1 grade as before, 1 changed." in output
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
        [
            ("", "", "2"),
            ("", "2.00", "2"),
            ("7", "7", "7"),
            ("", "9", "9"),
            ("7", "0", "0"),
            ("7", "", "2"),
        ],
    )
    def test_a_value_that_we_never_wrote_stays(self, grade, source, before, after, expected):
        export(before, "", "")
        grade("in")
        export(after, "", "")
        for _ in range(2):
            attention = grade(source).partition("Needs your attention")[2]
            assert (f"41 Ada Lund has {after}, but earned 2" in attention) == (expected != "2")
            assert (points()[0], column("grades5.csv", "points")[0]) == (expected, "2")

    def test_our_own_zero_gives_way_in_every_later_export(self, grade):
        grade("in")
        export("2", "0", "0")
        assert "Nothing needs your attention" in grade("late")
        for source in ("late", "in"):
            assert "for 42 Ben Roy. If you set them by hand" in grade(source)
            assert points() == ["2", "1", "0"]

    @pytest.mark.parametrize("source", ["mail", "mail/x.ipynb", "."])
    def test_an_override_may_name_the_folder_that_was_given(self, grade, source):
        write_files(Path("mail"), {"x.ipynb": notebook_json("43", "# worth 2")})
        shutil.rmtree("in")
        override("41,5,,,mail/x.ipynb,Sent by email")
        grade(source)
        grade("late")
        assert points()[:2] == ["2", "1"]

    def test_a_student_without_a_notebook_keeps_the_gradebooks_points(self, grade):
        export("", "", "6")
        assert "43 Cy Kay has 6" in grade("in")
        assert (points(), column("grades5.csv", "points")) == (["2", "0", "6"], ["2", "0", ""])
        assert not page("43").exists()

    def test_where_the_files_lie_and_the_results_go_makes_no_difference(self, grade, folder, runs):
        grade("in")
        grade("late", "--out", "results-late/grades.csv", "--gradebook", "results-late/import.csv")
        assert column("results-late/import.csv", "Sheet 5") == ["2", "1", "0"]
        Path("all").mkdir()
        Path("in").rename("all/in")
        shutil.rmtree("late")
        moved = shutil.copytree(folder, folder.with_name(f"{folder.name}-renamed"))
        with chdir(moved):
            shutil.copy("all/in/sheet-5-41.ipynb", "homework.ipynb")
            for source in ("all", "all/in/sheet-5-41.ipynb", "homework.ipynb", None):
                output = grade(source, "--sheet", "5")
                assert "Nothing needs your attention" in output
                assert "versions" not in output
                assert points() == ["2", "1", "0"]
        assert [len(tasks) for tasks in runs] == [1, 1]

    def test_a_notebook_that_a_time_limit_stopped_runs_again_when_it_is_given(
        self, grade, monkeypatch
    ):
        with monkeypatch.context() as slow:
            unlucky = lambda task: replace(judge(task), marks=(), is_repeatable=False)  # noqa: E731
            slow.setattr(command_grade, "grade", lambda tasks, **_: map(unlucky, tasks))
            grade("in")
        for source, expected in (("late", "0"), ("in", "2")):
            grade(source)
            assert points()[0] == expected

    def test_last_years_hand_in_is_held_whatever_last_years_overrides_say(self, grade):
        override("41,5,,9,,Oral exam")
        grade("in")
        export(names={"41": "LUND Áda", "42": "Ben Roy"})
        assert "Nothing needs your attention" in grade("late")
        export(names={"41": "Di Fox", "42": "Ben Roy"})
        for source in ("late", "in"):
            assert "it is from 41 Ada Lund, but 41 is now Di Fox" in grade(source)
            assert points() == ["", "1"]
            assert "<section><header>" not in page("41").read_text("utf-8")
        override("41,5,,,sheet-5-41.ipynb,A new name")
        grade("late")
        assert points() == ["2", "1"]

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
        override()
        grade("late")
        assert points() == ["", "1", "0"]

    def test_nobody_gets_a_zero_while_an_earlier_file_is_unassigned(self, grade):
        write_files(Path("in"), {"x.ipynb": b"damaged"})
        grade("in")
        assert "x.ipynb was not matched" in grade("late")
        assert points() == ["2", "1", ""]
        override("nobody,5,,,x.ipynb,Mine")
        assert "Nothing needs your attention" in grade("late")
        assert points() == ["2", "1", "0"]
        override("nobody,5,,,typo.ipynb,Mine")
        assert "have no file typo.ipynb" in grade("late", code=2)

    def test_the_hold_for_an_unreadable_file_lasts(self, grade):
        grade("in")
        write_files(Path("bad"), {f"{name}/x.ipynb": b"?" for name in ("Ada Lund", "Cy Kay")})
        shutil.copytree("late", "bad", dirs_exist_ok=True)
        assert "41 Ada Lund has no grade yet" in grade("bad")
        assert "43 Cy Kay has no grade yet" in grade("in")
        assert points() == ["", "1", ""]
        override("nobody,5,,,Ada Lund/x.ipynb,A failed upload")
        grade("in")
        assert points() == ["2", "1", ""]

    def test_a_corrected_override_takes_the_points_back(self, grade):
        override("42,5,,7,,Oral exam")
        grade("in")
        override("43,5,,7,,Oral exam")
        grade(shutil.copytree("in", "download (1)"))
        assert points() == ["2", "0", "7"]
        override("nobody,5,,,sheet-5-41.ipynb,My own test")
        grade("late")
        assert points() == ["0", "1", "0"]

    def test_the_table_keeps_other_sheets_and_students_without_a_class_list(self):
        hand_in("in", "41", "worth 3", sheet="6")
        override("41,5,,9,,Oral exam")
        for source in ("in", "late"):
            assert main(["grade", source, "--out", "all.csv"]) == 0
        assert column("all.csv", "points") == ["9", "1", "3"]

    def test_versions_of_unknown_order_are_held_until_one_is_left_out(self, grade, monkeypatch):
        with monkeypatch.context() as earlier:
            earlier.setattr(time, "strftime", lambda _: "2001-02-03 04:05:06")
            grade("in")
        hand_in("in", "41", "worth 1")
        output = grade("in")
        assert "unknown which is the last" in output
        assert points()[0] == ""
        override("nobody,5,,,sheet-5-41.ipynb,Which one?")
        assert "2 files are called sheet-5-41.ipynb" in grade("in", code=2)
        override(*re.findall("nobody,5.*An earlier version", output))
        assert "Nothing needs your attention" in grade("late")
        assert points()[0] == "1"

    @pytest.mark.parametrize("order", ["aba", "bab", "ba"])
    def test_the_platforms_last_upload_counts_in_any_order_of_runs(self, grade, order):
        uploads = {"a": "lundada_41_700_sheet.ipynb", "b": "lundada_41_800_sheet-1.ipynb"}
        for worth, name in zip("21", uploads.values(), strict=True):
            Path(name).write_bytes(notebook_json("41", f"# worth {worth}"))
        for each in order:
            grade(uploads[each])
        assert points()[0] == "1"

    def test_an_exact_copy_beside_its_original_is_held_until_it_is_left_out(self, grade):
        shutil.copy("in/sheet-5-41.ipynb", "in/homework.ipynb")
        for source in ("in", "in/sheet-5-41.ipynb"):
            assert "could be a classmate's copy" in grade(source)
        override("nobody,5,,,homework.ipynb,Twice")
        grade("in")
        assert points() == ["2", "0", "0"]

    def test_a_copy_of_a_stored_file_from_another_sender_is_held(self, grade):
        grade("in")
        shutil.copytree("in", "late/Cy Kay")
        Path("late/Cy Kay/sheet-5-41.ipynb").rename("late/Cy Kay/work.ipynb")
        assert "is the sheet of 41 Ada Lund" in grade("late")
        assert points() == ["2", "1", ""]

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
        shutil.copy("in/sheet-5-41.ipynb", "sheets")
        assert "Nothing needs your attention" in grade("sheets")

    def test_a_student_who_has_left_stops_nothing(self, grade):
        override("41,5,,9,,Oral exam", "41,6,,9,,Another sheet")
        grade("in")
        export(names={"42": "Ben Roy", "43": "Cy Kay"})
        output = grade("late")
        assert "41 Ada Lund is no longer in the class list" in output
        assert re.findall(r"Row (\d) of overrides.csv wasn't used", output) == ["2"]
        assert points() == column("grades5.csv", "points") == ["1", "0"]

    def test_a_student_whose_id_has_changed_gets_no_zero(self, grade):
        grade("in")
        export(names={"49": "Ada Lund", "42": "Ben Roy"})
        grade("late")
        assert points() == ["", "1"]


@pytest.mark.parametrize("file", ["grades5.csv", "grades5-questions.csv", "import5.csv", page(41)])
@pytest.mark.usefixtures("runs")
def test_an_edited_file_is_replaced_only_with_force(grade, file):
    hand_in("in", "41", "worth 2")
    grade("in")
    Path(file).write_bytes(Path(file).read_bytes() + b"my note")
    override("41,5,,9,,Oral exam")
    before = everything()
    assert "--force" in grade("in", code=2)
    assert all(STORE_FOLDER in x.parts for x, _ in everything().items() ^ before.items())
    grade("in", "--force")
    assert b"my note" not in Path(file).read_bytes()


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


@pytest.mark.parametrize(
    ("pattern", "content", "reason"),
    [
        ("sheet-5.json", "{", "damaged"),
        ("sheet-5.json", json.dumps({"format": 2}), "later release"),
        ("notebooks/*", "", "damaged"),
        ("marks/*", "[]", ""),
    ],
)
@pytest.mark.usefixtures("runs")
def test_a_damaged_store_is_refused_unless_it_is_only_the_cache(grade, pattern, content, reason):
    hand_in("in", "41", "worth 2")
    grade("in")
    (file,) = Path(STORE_FOLDER).glob(f"*/{pattern}")
    file.write_text(content, "utf-8")
    assert reason in grade("in", code=2 if reason else 0)
    assert points() == ["2", "0", "0"]


@pytest.mark.parametrize("package", ["lupa", "greenlet"])
def test_sheets_with_code_are_refused_without_a_package(grade, runs, monkeypatch, package):
    monkeypatch.setitem(sys.modules, package, None)
    for sheet in SHEETS:
        hand_in(f"in{sheet}", "41", "worth 1", sheet=sheet)
        has_code = sheet not in {"1", "5", "6"}
        output = grade(f"in{sheet}", sheet=sheet, code=2 * has_code)
        assert (f"pip install {package}" in output) == has_code
    assert len(runs) == 3
