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
from tests.sheets.sample_submissions import (
    judge_all,
    moodle_path,
    notebook_json,
    write_files,
    zipped,
)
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


@pytest.mark.parametrize(
    "place",
    ["", "hand-ins/sheet-5/42", "sheet5/42", "sheet-05/42", "unassigned", "sheet-4", "sheet-4/42"],
)
def test_a_notebook_outside_its_sheets_folder_stops_the_run(grade, place):
    grade(hand_in("41", 2))
    path = Path(hand_in("42", 4, Path("hand-ins", place, "e.ipynb")))
    output = grade("--missing-zero", code=2)
    assert re.search(f"{path} .* in sheet-5,", output)
    assert cells() == ["2", "", ""]
    path.rename("hand-ins/sheet-5/e.ipynb")
    grade("--missing-zero")
    assert cells() == ["2", "4", "0"]


@pytest.mark.parametrize("place", ["hand-ins/sheet-5", "sheet-4", "sheet-5 copy"])
def test_an_assistants_folder_in_the_wrong_place_stops_the_run(grade, place):
    grade(hand_in("42", 4))
    Path("hand-ins/sheet-5").rename("theirs")
    grade(hand_in("41", 2))
    shutil.copytree("theirs", Path("hand-ins", place))
    assert f"hand-ins/{place}/42 Ben Roy/" in grade("--missing-zero", code=2)


@pytest.mark.parametrize("place", ["", "sheet-05/42"])
def test_a_scan_outside_every_sheets_folder_stops_the_run(grade, place):
    write_files(Path("hand-ins", place), {"scan.pdf": b"%PDF"})
    assert "scan.pdf would count for nobody" in grade(hand_in("41", 2), code=2)


def test_what_a_student_uploaded_for_another_sheet_stops_no_run(grade, capsys):
    hand_in("42", 4, "in/42.ipynb")
    write_files(Path("in"), {"41.ipynb": notebook_json("41", sheet="6")})
    assert main(["grade", "in", "--sheet", "6", "--students", "class.csv"], judge_all) == 0
    assert "it is sheet 5, not sheet 6" in capsys.readouterr().out
    assert "Nothing needs your attention" in grade(hand_in("41", 2))


def worksheet(ada, ben=None, first=7):
    """Write Moodle's worksheet, with the days of the last uploads."""
    headings = "Grade,Maximum Grade,Last modified (submission),Last modified (grade)"
    rows = [f"Identifier,Full name,ID number,{headings}"]
    for number, (who, day) in enumerate([("Ada Lund,41", ada), ("Ben Roy,42", ben)], first):
        time = f'"{day} May 2026, 9:30 AM"' if day else "-"
        rows.append(f"Participant {number},{who},,15,{time},-")
    Path("class.csv").write_text("\n".join(rows), "utf-8")


def moodle_zip(day, worth):
    files = {moodle_path("Ada Lund", 7): notebook_json("41", f"# worth {worth}")}
    Path("all.zip").write_bytes(zipped(files, day))
    return "all.zip"


def imported():
    with Path("i.csv").open(encoding="utf-8-sig") as lines:
        return [row["Grade"] for row in csv.DictReader(lines) if row["Grade"]]


@pytest.mark.parametrize("worth", [2, 4], ids=["the same file", "a new file"])
@pytest.mark.parametrize("old", [None, (2, 2), (1, 9)], ids=["no zip", "same zip", "older zip"])
def test_a_later_upload_in_moodles_worksheet_holds_until_it_is_downloaded(grade, old, worth):
    worksheet(2)
    grade(moodle_zip(2, 2))
    worksheet(3)
    output = grade(moodle_zip(*old)) if old else grade()
    assert ("later upload of 41 Ada Lund: download" in output, imported()) == (True, [])
    assert "Nothing needs your attention" in grade(moodle_zip(3, worth))
    assert imported() == [str(worth)]


def test_no_zero_and_no_override_hides_an_upload_that_only_moodle_has(grade):
    worksheet(1)
    grade(moodle_zip(1, 2))
    override("41,5,,9,,Oral exam")
    worksheet(2, ben=2)
    assert re.findall(r"later upload of (4\d)", grade("--missing-zero")) == ["41", "42"]
    assert imported() == ["9"]


def test_a_deleted_upload_and_another_assignments_worksheet_hold_nobody(grade):
    for day, worth in ((1, 2), (2, 4)):
        worksheet(day)
        grade(moodle_zip(day, worth))
    Path(rows_of("g.csv")[0][-2]).unlink()
    assert ("had 4 of 15, and now has 2 of 15" in grade(), imported()) == (True, ["2"])
    worksheet(9, ben=9, first=70)
    assert "later upload" not in grade()


@pytest.mark.parametrize("runs", [["in"], ["in/a", "in/b"], ["in/b", "in/a"]])
def test_canvas_files_of_two_names_may_be_one_attempt_so_no_row_guesses(grade, runs):
    hand_in("41", 9, "in/a/lundada_41_5001_sheet-5-41.ipynb")
    hand_in("41", 2, "in/b/lundada_41_5002_draft.ipynb")
    *_, output = map(grade, runs)
    assert "Move those that don't count" in output
    assert ("nobody," in output, cells()) == (False, ["", "", ""])


@pytest.mark.end_to_end
def test_ctrl_c_while_the_workers_start_prints_no_traceback():
    for student in ("41", "42"):
        hand_in(student, 2, f"in/{student}.ipynb")
    Path("run.py").write_text(
        "import os, signal, sys\n"
        "signal.signal(signal.SIGINT, signal.default_int_handler)\n"
        "if __name__ == '__main__':\n"
        "    from redislab.sheets.cli.command import main\n"
        "    sys.exit(main(sys.argv[1:]))\n"
        "if not os.path.exists('pressed'):  # a worker imports this file as it starts\n"
        "    os.makedirs('pressed', exist_ok=True)\n"
        "    os.killpg(0, signal.SIGINT)\n",
        "utf-8",
    )
    command = [sys.executable, "run.py", "grade", "in", "--jobs", "2", *OPTIONS]
    done = subprocess.run(command, capture_output=True, start_new_session=True, check=False)
    assert (done.returncode, done.stderr) == (130, b"")


@pytest.mark.parametrize(("ada", "more"), [("7", []), ("7", ["--replace-grades"]), ("EX", [])])
def test_a_cell_that_stays_is_listed_with_advice_only_if_that_helps(grade, ada, more):
    rows = ["ID,Name,Sheet 5", f"41,Ada Lund,{ada}", "42,Ben Roy,6"]
    Path("class.csv").write_text("\n".join(rows), "utf-8")
    attention = grade(hand_in("41", 4), "--missing-zero", *more).partition("your attention")[2]
    assert "42 Ben Roy has 6, but no hand-in" in attention
    assert ("--replace-grades replaces numbers" in attention) == ((ada, more) == ("7", []))
