"""`--moodle-zip` packs each student's files under names that Moodle gives to that student."""

import shutil
import time
import zipfile
from pathlib import Path

import pytest

from redislab.sheets.cli.command import main
from redislab.sheets.handout import printing
from redislab.sheets.handout.moodle_zip import MoodleZip, find_moodle_zips
from redislab.sheets.roster.classlist import read_roster
from redislab.sheets.roster.worksheet import _PARTICIPANT_WORDS
from tests.sheets.cli.test_regrading import everything, hand_in, override, page
from tests.sheets.sample_submissions import judge_all, write_files
from tests.sheets.students import COURSE_KEY

HEADINGS = "Identifier,Full name,ID number,Status,Grade,Maximum Grade"
ROWS = ("Participant 815,Ada Lund,41", "Participant 816,Ben Roy,42", "Participant 9,Cy Kay,43")
OPTIONS = ("--students", "class.csv", "--moodle-zip", "up.zip")


def worksheet(*rows, headings=HEADINGS):
    lines = [f"{row}{',' * (headings.count(',') - row.count(','))}" for row in rows]
    Path("class.csv").write_text("\n".join([headings, *lines]), "utf-8")


@pytest.fixture(autouse=True)
def _course(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("course.key").write_text(COURSE_KEY, "utf-8")
    worksheet(*ROWS)


@pytest.fixture
def run(capsys):
    def run_command(*words, code=0):
        returned, output = main(list(words), judge_all), "".join(capsys.readouterr())
        assert returned == code, output
        return output

    return run_command


def recipient(member):
    """Return the participant and the file name that every version of Moodle reads from a name.

    The rules are those of mod/assign/feedback/file/importziplib.php. Its versions split the file's
    name, its whole path, or each part of the path, so they agree if there is no folder.
    """
    assert not {"/", "\\"} & set(member)
    assert not member.startswith((".", "~"))
    _, number, plugin_type, plugin, name = member.split("_", 4)
    assert number.isascii()
    assert plugin_type in {"assignsubmission", "assignfeedback"}
    assert plugin == "file"
    return int(number), name


def uploaded():
    with zipfile.ZipFile("up.zip") as archive:
        return {recipient(name): archive.read(name) for name in archive.namelist()}


def test_each_student_gets_their_own_sheet_whatever_their_name(run, monkeypatch):
    monkeypatch.setattr(printing, "find_browser", lambda: "chromium")
    monkeypatch.setattr(printing, "to_pdf", lambda path: path.name.encode())
    worksheet(
        "Participant 1,Eve_2_assignsubmission_file_,a_2_b_c_d",
        "Participant 2,.Ann/Marie,2021/007",
        "Participant 30,王芳,学号3001",
    )
    run("make", "5", *OPTIONS, "--print", "--out", "sheets")
    numbers = {1: "a_2_b_c_d", 2: "2021-007", 30: "学号3001"}
    assert uploaded() == {
        (number, path.name): path.read_bytes()
        for number, student in numbers.items()
        for suffix in ("ipynb", "pdf")
        for path in Path("sheets").glob(f"sheet-5-{student}*.{suffix}")
    }
    assert len(uploaded()) == 6
    assert Path("up.zip").stat().st_mode & 0o777 == 0o600
    assert "/up.zip" in Path(".gitignore").read_text("utf-8").splitlines()


def test_anonymous_worksheets_in_every_language_give_the_same_bytes(monkeypatch):
    packed = set()
    for at, word in enumerate(x + space for x in _PARTICIPANT_WORDS for space in ("", " ")):
        monkeypatch.setattr(time, "time", lambda at=at: 1e9 + at * 1e6)
        worksheet(f"{word}815", f"{word}816", headings="Identifier,Status,Grade")
        roster = read_roster(Path("class.csv"))
        files = [(student, "a.html", b"page") for student in roster.students]
        packed.add(MoodleZip(Path("up.zip"), roster, []).pack(files))
    (data,) = packed
    Path("up.zip").write_bytes(data)
    assert list(uploaded()) == [(815, "a.html"), (816, "a.html")]


@pytest.mark.parametrize("command", [("make", "5"), ("grade", "in")])
@pytest.mark.parametrize(
    ("rows", "more", "cause"),
    [
        (("1,Ada Lund,41",), (), "grading worksheet, not a plain list"),
        ((*ROWS, ",Di Fox,44"), (), "row 5 of the grading worksheet has no identifier"),
        ((*ROWS, "Participant 9,Di Fox,44"), (), "rows 4 and 5"),
        (ROWS, ("--moodle-zip", "class.csv", "--force"), "ends in .zip"),
        (ROWS, ("--out", "up.zip", "--force"), "already an input or another output"),
        (ROWS, ("--key", "mine.zip", "--moodle-zip", "mine.zip", "--force"), "already an input"),
        (ROWS, ("--moodle-zip", "mine.zip"), "would replace mine.zip"),
    ],
)
def test_a_refusal_names_its_cause_and_comes_first(run, command, rows, more, cause):
    worksheet(*rows)
    hand_in("in", "41", "worth 1")
    shutil.copy("course.key", "mine.zip")
    before = everything()
    assert cause in run(*command, *OPTIONS, *more, code=2)
    assert everything() == before


def test_a_zip_is_for_one_sheet_and_a_class(run):
    for sheet in "56":
        hand_in("in", "41", "worth 1", sheet)
    assert "--moodle-zip takes one" in run("grade", "in", *OPTIONS, code=2)
    assert "needs --students" in run("make", "5", "--student", "41", *OPTIONS[2:], code=2)


def test_the_zip_has_the_pages_of_all_final_grades(run):
    def pages(**students):
        return {(n, page(x[1:]).name): page(x[1:]).read_bytes() for x, n in students.items()}

    hand_in("in", "41", "worth 1")
    hand_in("in", "42", "worth 1, unclear")
    assert "42 Ben Roy, whose grade needs review" in run("grade", "in", *OPTIONS, "--missing-zero")
    assert uploaded() == pages(s41=815, s43=9)

    page("41").write_bytes(page("41").read_bytes() + b"Well done!")
    hand_in("late", "43", "worth 2")
    override("42,5,,7,,Oral exam")
    assert "Left out" not in run("grade", "late", *OPTIONS)
    assert uploaded() == pages(s41=815, s42=816, s43=9)
    assert b"Well done!" in page("41").read_bytes()
    assert b"2 of 15" in page("43").read_bytes()


def test_a_student_who_was_graded_elsewhere_gets_no_page(run):
    worksheet(*(f"{row},,{cell},15" for row, cell in zip(ROWS, ("", "12", ""), strict=True)))
    hand_in("in", "41", "worth 1")
    assert "42 Ben Roy, who handed in nothing" in run("grade", "in", *OPTIONS, "--missing-zero")
    assert [number for number, _ in uploaded()] == [815, 9]


def test_the_zip_is_never_a_hand_in(run):
    run("make", "5", *OPTIONS, "--out", "sheets")
    assert "name the hand-ins" in run("grade", "up.zip", code=2)
    hand_in("in", "41", "worth 1")
    shutil.copy("up.zip", "in/copy.ZIP")
    for more in (("--moodle-zip", "in/pages.zip"), ()):
        output = run("grade", "in", "--students", "class.csv", "--out", "grades.csv", *more)
        assert "copy.ZIP" not in output
    assert "pages.zip" not in output
    write_files(Path("in"), {"work.zip": {"a.ipynb": b"{}"}, "empty.zip": {}, "bad.zip": b"PK"})
    assert {path.name for path in find_moodle_zips(Path("in"))} == {"copy.ZIP", "pages.zip"}


def test_a_chinese_worksheet_takes_sheets_and_scaled_grades(run):
    headings = "编码,全名,邮箱,状态,得分,满分,可修改,修改于\uff08提交\uff09,修改于\uff08评分\uff09"
    worksheet(
        "参与人815,王芳,wf@example.edu,已提交,,30.00,是,2026年3月2日 21:30,-", headings=headings
    )
    run("make", "5", *OPTIONS, "--out", "sheets")
    assert [number for number, _ in uploaded()] == [815]
    hand_in("in", "wf@example.edu", "worth 2")
    run("grade", "in", "--students", "class.csv", "--gradebook", "import.csv")
    lines = Path("import.csv").read_text("utf-8").splitlines()
    assert lines == [
        headings,
        "参与人815,王芳,wf@example.edu,已提交,4,30.00,是,2026年3月2日 21:30,-",
    ]
