"""A final grade needs the last thing that the student handed in, on every platform."""

import csv
import json
import os
import re
import shutil
from contextlib import chdir
from datetime import datetime
from pathlib import Path

import pytest

from redislab.sheets.cli import report
from redislab.sheets.cli.command import main
from tests.sheets.sample_submissions import (
    judge_all,
    moodle_path,
    notebook_json,
    write_files,
    zipped,
)
from tests.sheets.students import COURSE_KEY

PEOPLE = {"41": ("Ada Lund", "lundada"), "42": ("Ben Roy", "royben"), "43": ("Cy Kay", "kaycy")}
PLATFORMS = ["Moodle", "Canvas", "Blackboard"]
DRAFT, FINAL = ({"x.ipynb": notebook_json("41", f"# worth {each}")} for each in (2, 9))
UNGRADABLE = {
    "PDF": {"x.pdf": b"%PDF"},
    "HTML": {"x.html": b"<html>"},
    "another sheet": {"x.ipynb": notebook_json("41", sheet="6")},
    "a classmate's sheet": {"x.ipynb": notebook_json("42")},
    "damaged": {"x.ipynb": b"{"},
}
SUBMITTED = "Submitted for grading"


@pytest.fixture(autouse=True)
def _course(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("course.key").write_text(COURSE_KEY, "utf-8")
    plain_list()


def plain_list():
    rows = [f"{student},{name}" for student, (name, _) in PEOPLE.items()]
    Path("class.csv").write_text("\n".join(["ID,Name", *rows]), "utf-8")


@pytest.fixture
def grade(capsys, monkeypatch):
    """Return a function that runs the command, and returns Ada's final points and the output."""
    outcomes, details = [], report.details

    def record(outcome, *more, **options):
        outcomes.append(outcome)
        return details(outcome, *more, **options)

    def run(*words, sheet=("--sheet", "5")):
        options = [*sheet, "--students", "class.csv", "--out", "g.csv"]
        returned = main(["grade", *words, *options], grader=judge_all)
        output = "".join(capsys.readouterr())
        assert returned == 0, output
        outcome = next(each for each in reversed(outcomes) if each.batch.sheet == "5")
        run.late = {student.id: words for student, words in outcome.batch.late.items()}
        return outcome.grades[0].points if outcome.grades[0].is_final else None, output

    monkeypatch.setattr(report, "details", record)
    return run


def attempt(platform, student, day, files, late=""):
    """Return the files of an attempt under the platform's names."""
    name, login = PEOPLE[student]
    if platform == "Moodle":
        return {moodle_path(name, f"7{student}", x): data for x, data in files.items()}
    if platform == "Canvas":
        start = f"{login}_{late}9{student}_{day}{student}0"
        return {f"{start}{at}_{x}": data for at, (x, data) in enumerate(files.items())}
    start = f"Sheet 5_{student}_attempt_2026-05-{day:02}-09-30-00"
    named = {f"{start}_{x}": data for x, data in files.items()}
    return named | {f"{start}.txt": "\n".join([f"Name: {name}", "Files:", *named]).encode()}


def download(platform, day, adas, *, uploaded=None, late="", unpacked=False):
    """Write the download of a day. Ben and Cy handed in on the first."""
    files = attempt(platform, "41", uploaded or day, adas, late) if adas is not None else {}
    for student in ("42", "43"):
        files |= attempt(platform, student, 1, {"x.ipynb": notebook_json(student, "# worth 1")})
    if not unpacked:
        Path("all.zip").write_bytes(zipped(files, day))
        return "all.zip"
    folder, written = write_files(Path(f"day-{day}/all"), files), datetime(2026, 5, day, 12)  # noqa: DTZ001
    for name in files:
        os.utime(folder / name, (written.timestamp(), written.timestamp()))
    return str(folder)


def worksheet(day, status=SUBMITTED, month="May"):
    headings = "Status,Grade,Maximum Grade,Grade can be changed,Last modified (submission)"
    rows = [f"Identifier,Full name,ID number,{headings},Last modified (grade),Feedback comments"]
    for student, (name, _) in PEOPLE.items():
        own_day, own_status = (day, status) if student == "41" else (1, SUBMITTED)
        time = f'"{own_day} {month} 2026, 9:30 AM"' if own_day else "-"
        rows.append(f"Participant 7{student},{name},{student},{own_status},,15,Yes,{time},-,")
    Path("class.csv").write_text("\n".join(rows), "utf-8")


def accept_offered_row(output, points=""):
    (row,) = re.findall(r"^ *((?:nobody|41),5,.*)", output, re.MULTILINE)
    with Path("overrides.csv").open("w", encoding="utf-8", newline="") as table:
        cells = next(csv.reader([row.replace("POINTS", points)]))[:6]
        headings = ["student", "sheet", "question", "points", "file", "reason"]
        csv.writer(table).writerows([headings, cells])


def stored(worth):
    paths = Path("hand-ins").rglob("*.ipynb")
    return next(each for each in paths if f"worth {worth}" in each.read_text("utf-8"))


@pytest.mark.parametrize("platform", PLATFORMS)
@pytest.mark.parametrize("files", UNGRADABLE.values(), ids=UNGRADABLE)
def test_a_later_attempt_that_cannot_be_graded_holds_until_it_is_left_out(grade, platform, files):
    assert grade(download(platform, 1, DRAFT))[0] == 2
    points, output = grade(download(platform, 2, files))
    assert (points, f"is from a later attempt on {platform}" in output) == (None, True)
    accept_offered_row(output)
    assert grade()[0] == 2


@pytest.mark.parametrize("platform", PLATFORMS)
@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize(
    ("attempts", "expected"),
    [
        ([DRAFT, UNGRADABLE["PDF"]], None),
        ([DRAFT | UNGRADABLE["PDF"], UNGRADABLE["PDF"]], None),
        ([UNGRADABLE["PDF"], FINAL], 9),
        ([DRAFT, FINAL | UNGRADABLE["PDF"]], 9),
        ([FINAL, FINAL | UNGRADABLE["PDF"]], 9),
        ([DRAFT, UNGRADABLE["PDF"], FINAL], 9),
    ],
)
def test_only_the_last_attempt_needs_a_notebook(grade, platform, order, attempts, expected):
    for day, files in [*enumerate(attempts, 1)][::order]:
        points, _ = grade(download(platform, day, files))
    assert points == expected


@pytest.mark.parametrize("platform", PLATFORMS)
@pytest.mark.parametrize(("later", "expected"), [({}, 2), (UNGRADABLE["HTML"], None)])
def test_unpacked_downloads_show_a_later_attempt_too(grade, platform, later, expected):
    assert grade(download(platform, 1, DRAFT | UNGRADABLE["PDF"], unpacked=True))[0] == 2
    assert grade(download(platform, 2, later or None, unpacked=True))[0] == expected


@pytest.mark.parametrize("platform", PLATFORMS)
def test_another_sheet_holds_the_grade_without_the_sheet_option(grade, platform):
    grade(download(platform, 1, DRAFT))
    assert grade(download(platform, 2, UNGRADABLE["another sheet"]), sheet=())[0] is None


@pytest.mark.parametrize("platform", PLATFORMS)
def test_a_total_for_the_earlier_file_does_not_hide_a_later_attempt(grade, platform):
    grade(download(platform, 1, DRAFT))
    (file,) = Path("hand-ins/sheet-5/41 Ada Lund").glob("*.ipynb")
    accept_offered_row(f"41,5,,5,{file},Right idea")
    assert grade()[0] == 5
    assert grade(download(platform, 2, UNGRADABLE["PDF"]))[0] is None


def test_an_attempt_with_only_text_holds_the_grade(grade):
    grade(download("Blackboard", 1, DRAFT))
    points, output = grade(download("Blackboard", 2, {}))
    assert (points, "its attempt has no file" in output) == (None, True)


def test_a_text_entry_on_canvas_may_be_later(grade):
    grade(download("Canvas", 1, DRAFT))
    write_files(Path("in"), {"lundada_941_text.html": b"<p>"})
    points, output = grade("in")
    assert (points, "may be from a later attempt on Canvas" in output) == (None, True)


def test_blackboards_receipts_are_not_reported_even_without_their_notebook(grade):
    grade(download("Blackboard", 1, DRAFT))
    assert ".txt" not in grade(download("Blackboard", 2, FINAL))[1]
    stored(9).unlink()
    points, output = grade()
    assert (points, ".txt" in output) == (2, False)


@pytest.mark.parametrize("unpacked", [False, True])
def test_a_download_cannot_have_an_upload_from_after_it(grade, unpacked):
    worksheet(3)
    points, output = grade(download("Moodle", 2, DRAFT, unpacked=unpacked))
    assert (points, "Moodle has a later upload or change, of 3 May" in output) == (None, True)
    stored(2).unlink()
    assert grade(download("Moodle", 4, FINAL))[0] == 9


def test_a_time_that_version_3_gave_to_an_older_file_is_not_believed(grade):
    worksheet(3)
    grade(download("Moodle", 2, DRAFT))
    for path in Path("hand-ins/sheet-5/41 Ada Lund").glob("*.about"):
        about = json.loads(path.read_bytes()) | {"uploaded": "2026-05-03 09:30"}
        path.write_text(json.dumps(about), "utf-8")
    assert grade()[0] is None
    assert grade(download("Moodle", 4, FINAL))[0] == 9


def test_an_old_worksheet_does_not_put_a_new_file_first(grade):
    worksheet(2)
    grade(download("Moodle", 2, DRAFT))
    worksheet(1)
    assert grade(download("Moodle", 4, FINAL))[0] == 9


def test_a_file_added_on_moodle_counts_in_every_later_download(grade):
    grade(download("Moodle", 1, DRAFT))
    for day in (2, 3):
        assert grade(download("Moodle", day, DRAFT | {"y.ipynb": FINAL["x.ipynb"]}))[0] == 9


@pytest.mark.parametrize(
    ("day", "status", "reason"),
    [
        (None, "No submission", "it was removed"),
        (None, "没有作业", "it was removed"),
        (1, "Draft (not submitted)", "only a draft"),
        (1, "草稿\uff08未提交\uff09", "only a draft"),
        (3, "Reopened", "later upload or change"),
    ],
)
def test_moodles_status_holds_the_grade_until_points_are_entered(grade, day, status, reason):
    worksheet(day, status)
    points, output = grade(download("Moodle", 2, DRAFT))
    assert (points, reason in output, status in output) == (None, True, True)
    plain_list()
    points, output = grade()
    assert (points, reason in output, status in output) == (None, True, True)
    accept_offered_row(output, "2")
    assert grade()[0] == 2


@pytest.mark.parametrize("how", ["merge", "cp -R"])
@pytest.mark.parametrize("row", [(None, "No submission"), (1, "Draft (not submitted)"), (5,)])
def test_an_older_worksheet_does_not_settle_the_assistants_hold(grade, how, row):
    worksheet(1)
    assert grade(download("Moodle", 2, DRAFT))[0] == 2
    with chdir(write_files(Path("ta"), {"course.key": COURSE_KEY.encode()})):
        worksheet(*row)
        grade(download("Moodle", 4, DRAFT if row[0] else None))
    if how == "cp -R":
        shutil.copytree("ta/hand-ins", "hand-ins", dirs_exist_ok=True)
    assert grade(*["ta"] * (how == "merge"))[0] is None
    worksheet(5)
    assert grade(download("Moodle", 6, FINAL))[0] == 9


@pytest.mark.parametrize("adas", [None, DRAFT])
def test_a_newer_download_settles_a_worksheet_without_the_submission(grade, adas):
    worksheet(None, "No submission")
    grade(download("Moodle", 2, adas))
    plain_list()
    assert grade(download("Moodle", 3, DRAFT))[0] == 2


def test_the_worksheet_from_the_handout_holds_grades_only_while_it_is_given(grade):
    worksheet(None)
    table = Path("class.csv")
    table.write_text(re.sub(r'".*"', "-", table.read_text("utf-8")), "utf-8")
    assert grade(download("Moodle", 2, DRAFT))[0] is None
    worksheet(1)
    assert grade()[0] == 2


def test_a_worksheet_is_not_kept_for_a_sheet_that_came_by_mistake(grade):
    worksheet(1)
    grade(download("Moodle", 2, UNGRADABLE["another sheet"]), sheet=())
    (path,) = Path("hand-ins/settings").glob("moodle-*")
    assert (path.name.partition(".")[0], path.stat().st_mode & 0o077) == ("moodle-5", 0)


def test_a_kept_worksheet_of_format_1_is_read(grade):
    grade(download("Moodle", 2, DRAFT))
    row = ["741", "41", f"{SUBMITTED} - 1 day late", "1 May 2026, 9:30 AM", "2026-05-02 12:00"]
    text = json.dumps({"format": 1, "rows": [row]})
    write_files(Path("hand-ins/settings"), {"moodle-5.0123456789ab.json": text.encode()})
    assert (grade()[0], grade.late) == (2, {"41": "1 day late"})


@pytest.mark.parametrize("platform", ["Moodle", "Canvas"])
@pytest.mark.parametrize(("again", "late"), [(DRAFT, []), (FINAL, ["41"])])
def test_work_that_came_on_time_is_not_late_when_it_comes_again(grade, platform, again, late):
    if platform == "Moodle":
        worksheet(1)
    grade(download(platform, 2, DRAFT))
    if platform == "Moodle":
        worksheet(3, f"{SUBMITTED} - 1 day late")
    grade(download(platform, 4, again, late="LATE_"))
    assert [*grade.late] == late


@pytest.mark.parametrize(
    ("month", "unpacked", "advice"),
    [("toukokuuta", False, "in English"), ("May", True, "zip file itself")],
)
def test_what_cannot_be_checked_on_moodle_is_said(grade, month, unpacked, advice):
    worksheet(1, month=month)
    points, output = grade(download("Moodle", 2, DRAFT, unpacked=unpacked))
    assert points == 2
    assert re.search(f"unknown whether Moodle has newer files of 41, 42, 43.*{advice}", output)


@pytest.mark.parametrize(("platform", "words"), [("Moodle", "1 day late"), ("Canvas", "late")])
def test_lateness_is_that_of_the_hand_in_that_counts(grade, platform, words):
    grade(download(platform, 1, DRAFT))
    assert grade.late == {}
    if platform == "Moodle":
        worksheet(2, f"{SUBMITTED} - {words}")
    assert (grade(download(platform, 2, FINAL, late="LATE_"))[0], grade.late) == (9, {"41": words})
    stored(9).unlink()
    assert (grade()[0], grade.late) == (2, {})


@pytest.mark.parametrize("platform", PLATFORMS)
def test_a_pdf_beside_a_dropped_notebook_holds_nothing(grade, platform):
    grade(download(platform, 1, DRAFT))
    grade(download(platform, 2, FINAL | UNGRADABLE["PDF"]))
    late = stored(9)
    late.rename(Path("hand-ins/sheet-5/dropped", late.name))
    assert grade()[0] == 2
    assert grade(download(platform, 3, FINAL | UNGRADABLE["PDF"], uploaded=2))[0] == 2


def test_another_sheet_that_is_all_that_is_left_stops_no_run(grade):
    for day, files in enumerate([DRAFT, UNGRADABLE["another sheet"]], 1):
        Path("all.zip").write_bytes(zipped(attempt("Canvas", "41", day, files), day))
        grade("all.zip")
    stored(2).unlink()
    assert grade()[0] is None
