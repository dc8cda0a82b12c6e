"""Ordinary mishaps of a term, each of which once ended in a wrong final grade."""

import csv
import re
import shutil
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import openpyxl
import pytest

from redislab.sheets.cli.command import main
from tests.sheets.sample_submissions import judge_all, notebook_json, write_files, zipped
from tests.sheets.students import COURSE_KEY, sheet_of

OPTIONS = ["--sheet", "5", "--students", "class.csv", "--out", "g.csv", "--gradebook", "i.csv"]
CLASS = "ID,Name\n41,Ada Lund\n42,Ben Roy\n43,Cy Kay\n"
HEADINGS = "student,sheet,question,points,file,reason"


@pytest.fixture(autouse=True)
def _course(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("course.key").write_text(COURSE_KEY, "utf-8")
    Path("class.csv").write_text(CLASS, "utf-8")


@pytest.fixture
def grade(capsys):
    def run(*words, code=0, grader=judge_all):
        returned = main(["grade", *words, *OPTIONS], grader=grader)
        output = "".join(capsys.readouterr())
        assert returned == code, output
        return output

    return run


def hand_in(student, worth, name=None):
    name = name or f"sheet-5-{student}.ipynb"
    write_files(Path(), {name: notebook_json(student, f"# worth {worth}")})
    return name


def rows_of(path):
    return list(csv.reader(Path(path).read_text("utf-8-sig").splitlines()))[1:]


def cells():
    return [row[-1] for row in rows_of("i.csv")]


def override(*rows):
    Path("overrides.csv").write_text("\n".join([HEADINGS, *rows]), "utf-8")


def test_a_new_laptop_without_the_hand_ins_touches_nobody_else(grade):
    rows = ["Ada Lund,41,A,", "Ben Roy,42,A,", "Cy Kay,43,A,7"]
    Path("class.csv").write_text("\n".join(["Student,ID,Section,Sheet 5 (8)", *rows]), "utf-8")
    output = grade(hand_in("42", 4))
    assert rows_of("i.csv") == [["Ben Roy", "42", "A", "4"]]
    assert re.search("No hand-in.*41 Ada Lund.*43 Cy Kay", output)
    assert [each.name for each in Path("feedback").glob("*.html")] == ["sheet-5-42.html"]


def test_an_older_copy_of_the_folder_does_not_undo_a_late_file(grade, tmp_path_factory):
    grade(hand_in("41", 2))
    older = shutil.copytree(".", tmp_path_factory.mktemp("assistant") / "course")
    grade(hand_in("42", 4))
    shutil.copytree(older, ".", dirs_exist_ok=True)
    grade()
    assert cells() == ["2", "4", ""]


@pytest.mark.end_to_end
def test_two_runs_at_once_both_count(grade):
    sheet = sheet_of("5", "42")
    name, question = next(iter(sheet.questions.items()))
    Path("42.ipynb").write_bytes(notebook_json("42", f"{name} = {sheet.solved(name).answer!r}"))
    command = [sys.executable, "-m", "redislab", "sheets", "grade", "42.ipynb", *OPTIONS]
    started = []

    def start_second_run(tasks, **options):
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        started.append(subprocess.Popen(command, **pipes))
        assert any("Waiting" in line for line in started[0].stdout)
        return judge_all(tasks, **options)

    try:
        grade(hand_in("41", 2), grader=start_second_run)
    finally:
        output, _ = started[0].communicate()
    assert started[0].returncode == 0, output
    assert cells() == ["2", str(question.points), ""]


def test_a_deleted_trial_leaves_no_grade(grade):
    grade(hand_in("41", 2))
    grade(hand_in("42", 15))
    (trial,) = Path("hand-ins/sheet-5/42 Ben Roy").glob("*.ipynb")
    trial.unlink()
    grade()
    assert cells() == ["2", "", ""]
    assert not Path("feedback/sheet-5-42.html").exists()


def test_the_offered_zero_for_a_damaged_upload_does_not_hide_a_good_one(grade):
    grade(hand_in("42", 2))
    Path("lundada_41_700_sheet.ipynb").write_bytes(notebook_json("41")[:40])
    (offered,) = re.findall("41,5,.*POINTS.*", grade("lundada_41_700_sheet.ipynb"))
    override(offered.replace("POINTS", "0"))
    grade()
    assert cells() == ["0", "2", ""]
    output = grade(hand_in("41", 9, "lundada_41_800_sheet-1.ipynb"))
    assert cells() == ["9", "2", ""]
    assert "Row 2 of overrides.csv" in output.partition("Needs your attention")[2]


@pytest.mark.parametrize("remedy", ["override", "rename"])
def test_a_changed_email_keeps_the_numbers_on_the_sheet(grade, remedy):
    def by_numbers(tasks, **options):
        for task in tasks:
            is_right = task.seed == task.work.seed
            work = task.work if is_right else replace(task.work, cells=("# worth 2",))
            yield from judge_all([replace(task, work=work)], **options)

    Path("class.csv").write_text("Email,Name\nlund@x.edu,Ada Lund\nroy@x.edu,Ben Roy\n", "utf-8")
    grade(hand_in("roy@x.edu", 1), grader=by_numbers)
    grade(hand_in("lund@x.edu", 4, "work.ipynb"), grader=by_numbers)
    Path("class.csv").write_text("Email,Name\nfox@x.edu,Ada Fox\nroy@x.edu,Ben Roy\n", "utf-8")
    if remedy == "override":
        override("fox@x.edu,5,,,work.ipynb,A new address")
    else:
        Path("hand-ins/sheet-5/lund@x.edu Ada Lund").rename("hand-ins/sheet-5/fox@x.edu")
    grade(grader=by_numbers)
    assert cells() == ["4", "1"]


def test_overrides_that_excel_saved_as_a_workbook_count(grade):
    workbook = openpyxl.Workbook()
    workbook.active.append(HEADINGS.split(","))
    workbook.active.append([41, 5, None, 12, None, "Oral exam"])
    workbook.save("overrides.xlsx")
    assert "overrides.xlsx" in grade(hand_in("41", 4))
    assert cells() == ["12", "", ""]


def test_an_unclosed_quote_in_the_overrides_is_refused(grade):
    override('41,5,,5,,"late, by a day', "42,5,,7,,Oral exam")
    assert "quot" in grade(hand_in("41", 4), code=2)
    assert not Path("i.csv").exists()


def test_blackboards_placeholder_is_filled_and_a_grade_only_on_request(grade):
    rows = ["Last Name,Username,Sheet 5 |7", "Lund,41,Needs Grading", "Roy,42,7", "Kay,43,Exempt"]
    Path("class.csv").write_text("\n".join(rows), "utf-8")
    for student in ("41", "42", "43"):
        hand_in(student, 4, f"in/{student}.ipynb")
    attention = grade("in").partition("Needs your attention")[2]
    assert rows_of("i.csv") == [["Lund", "41", "4"]]
    assert re.findall(r"(4\d) .*has (\w+), but earned 4", attention) == [
        ("42", "7"),
        ("43", "Exempt"),
    ]
    grade("--replace-grades")
    assert rows_of("i.csv") == [["Lund", "41", "4"], ["Roy", "42", "4"]]


@pytest.mark.parametrize(
    "runs",
    [[["sheet-5-41", "homework"]], [["sheet-5-41"], ["homework"]], [["homework"], ["sheet-5-41"]]],
    ids=["one run", "two runs", "reversed"],
)
def test_an_identical_copy_gives_the_same_result_in_one_run_or_two(grade, runs):
    for names in runs:
        files = {f"{name}.ipynb": notebook_json("41", "# worth 4") for name in names}
        Path("download.zip").write_bytes(zipped(files))
        grade("download.zip")
    assert cells() == ["4", "", ""]
