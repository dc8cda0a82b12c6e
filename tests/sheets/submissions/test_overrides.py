"""The instructor's overrides of exercise sheet grades: points, assigned files, and bad rows."""

from dataclasses import replace

import pytest

from redislab.sheets import Sheet
from redislab.sheets.grader.marks import Grade, Mark, Note
from redislab.sheets.grader.results import finalize_grades, versions_of
from redislab.sheets.roster.classlist import Student
from redislab.sheets.roster.table import TableError
from redislab.sheets.submissions.override_file import COLUMNS
from redislab.sheets.submissions.overrides import Overrides
from tests.sheets.sample_submissions import (
    gradebook,
    match_and_grade,
    match_submissions,
    moodle_path,
    notebook_json,
    write_files,
)
from tests.sheets.students import COURSE_KEY

ROSTER = [Student("0041", "Ada"), Student("42", "Bo"), Student("43", "Cy")]
SUBMITTED_FILES = {
    moodle_path("Ada", 1): notebook_json("41", "worth 2"),
    moodle_path("Bo", 2): notebook_json("41", "worth 1"),
    moodle_path("Cyril", 3): notebook_json("43", "worth 2"),
}


def overrides_of(folder, *rows):
    """Write these rows to `overrides.csv` and return the parsed overrides."""
    path = folder / "overrides.csv"
    path.write_text("\n".join([",".join(COLUMNS), *rows]), encoding="utf-8")
    return Overrides(path, students=ROSTER)


@pytest.mark.parametrize(
    ("rows", "expected"),
    [
        ([], [2, None, None]),
        (["42,5,,0,,Copied", "41,5,joined,1.5,,Close"], [3.5, 0, None]),
        (["41,5,,9,,Oral exam", "41,5,1,0,,Guessed"], [9, None, None]),
        (["41,5,,-1,,Late", "41,5,,,,Bonus,+0.5", "42,5,,,,Settles nothing,1"], [1.5, None, None]),
        (["41,5,,\u22125,,Very late", "42,5,,14,,Oral", "42,5,,,,Bonus,3"], [0, 15, None]),
        (["41,5,2,,,Half right,1", "41,5,1,,,Not above the maximum,1"], [3, None, None]),
        ([f"nobody,5,,,{moodle_path('Cyril', 3)},A test", "43,5,,,,Bonus,1"], [2, None, 1]),
        (["99,5,,1,,Has left", "99,5,,,gone.ipynb,Has left"], [2, None, None]),
        (["42,5,2,1,,One question does not settle a conflict"], [2, None, None]),
        (["41,3,,9,,Another sheet", "43,3,,,gone.ipynb,Another sheet"], [2, None, None]),
        ([f"43,5,,,{moodle_path('Cyril', 3)},Full name"], [2, None, 2]),
        (["42,5,,,Bo_2_assignsubmission_file,Worked in a pair"], [2, 1, None]),
        ([f"Nobody,5,,,{moodle_path('Cyril', 3)},Not enrolled"], [2, None, 0]),
    ],
)
def test_overrides_decide_grades(tmp_path, rows, expected):
    overrides = overrides_of(tmp_path, *rows)
    _, grades = match_and_grade(
        write_files(tmp_path / "in", SUBMITTED_FILES), ROSTER, overrides=overrides
    )
    assert list(gradebook(grades).values()) == expected


@pytest.mark.parametrize(
    ("row", "problem"),
    [
        ("42,,,1,,Why", "the sheet is missing"),
        ("42,9,,1,,Why", "unknown sheet '9'"),
        ("42,5,,1,,", "the reason is missing"),
        ("42,5,,,,Why", "a row needs either points"),
        ("42,5,,nan,,Why", "the points must be a number"),
        ("42,5,,+1,,Why", "a spreadsheet would drop the sign"),
        ("42,5,,1,,Why,1", "a row needs either points"),
        ("42,5,1,,,Why,-3", "3 points exceed"),
        ("42,5,,1,,Why,,more", "it has more cells than headings"),
        ("42,5,,99,,Why", "99 points exceed"),
        ("42,5,1,9,,Why", "9 points exceed"),
        ("42,5,77,1,,Why", "there is no question '77'"),
        ("42,5,,,x.ipynb,Why", "3 files are called x.ipynb"),
    ],
)
def test_bad_override_row_is_reported_with_its_number(tmp_path, row, problem):
    def load_and_check_overrides():
        overrides = overrides_of(tmp_path, "41,5,1,1,,Fine", ",,,,,", row)
        batch = match_submissions(
            write_files(tmp_path / "in", SUBMITTED_FILES), COURSE_KEY, ROSTER, overrides=overrides
        )
        overrides.check(batch)

    with pytest.raises(TableError, match=f"bad rows:\n  row 4: {problem}"):
        load_and_check_overrides()


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
@pytest.mark.parametrize("separator", [";", "\t"])
def test_overrides_are_read_in_spreadsheet_encodings_and_separators(tmp_path, encoding, separator):
    text = 'Reason;Points;Sheet;Student\r\nMündlich;7,5;Sheet 5;"=""0041"""\r\n'
    path = tmp_path / "o.csv"
    path.write_bytes(text.replace(";", separator).encode(encoding))
    (row,) = Overrides(path, students=ROSTER).rows
    assert (row.student, row.sheet, row.points, row.reason) == ("0041", "5", 7.5, "Mündlich")


def test_each_note_says_what_the_points_were_just_before(tmp_path):
    overrides = overrides_of(tmp_path, "41,5,,-1,,Late", "41,5,,14,,Oral", "41,5,2,1,,Close")
    grades = match_and_grade(
        write_files(tmp_path / "in", SUBMITTED_FILES), ROSTER, overrides=overrides
    )[1]
    assert [note.text for note in grades["0041"].notes] == [
        "The instructor set the total to 13 (was 14): Late",
        "The instructor set the total to 14 (was 3): Oral",
        "The instructor set the points for question 2 to 1 (was 0): Close",
    ]


def test_a_misspelled_heading_is_refused(tmp_path):
    path = tmp_path / "o.csv"
    path.write_text("student,sheet,qestion,points,reason\n42,5,1,2,Why\n", encoding="utf-8")
    with pytest.raises(TableError, match='column "question"'):
        Overrides(path, students=ROSTER)


@pytest.mark.parametrize(
    ("rows", "held"),
    [([], True), (["41,5,2,1,,Why"], True), (["41,5,1,0,,Why"], False), (["41,5,,0,,Why"], False)],
)
def test_review_flag_holds_the_grade_until_it_is_overridden(tmp_path, rows, held):
    batch = match_submissions(
        write_files(tmp_path / "in", {"x.ipynb": notebook_json("41")}), COURSE_KEY, ROSTER
    )
    marks = (Mark("remapped", 0, 2), Mark("joined", 0, 2))
    note = Note("The grader failed.", "remapped", is_doubt=True)
    possible = finalize_grades(replace(batch, tasks=[]), [])[0].possible
    graded = Grade(ROSTER[0], "5", possible, marks, "x.ipynb", (note,))
    versions = versions_of(batch, [graded])
    assert finalize_grades(batch, versions, overrides_of(tmp_path, *rows))[0].held is held


@pytest.mark.parametrize(
    ("rows", "expected"),
    [
        ([], None),
        (["41,5,2,0,,Another question"], None),
        (["41,5,1,1,,The question in dispute"], 1),
        (["41,5,,1.5,,The total"], 1.5),
        (["nobody,5,,,a.ipynb,A draft"], 1),
    ],
)
def test_an_override_settles_versions_that_differ(tmp_path, rows, expected):
    files = {f"0041/{x}.ipynb": notebook_json("41", f"worth {n}") for x, n in (("a", 2), ("b", 1))}
    overrides = overrides_of(tmp_path, *rows)
    grades = match_and_grade(write_files(tmp_path / "in", files), ROSTER, overrides=overrides)[1]
    assert gradebook(grades)["0041"] == expected


@pytest.mark.parametrize("held_version", [0, 1])
@pytest.mark.parametrize(
    ("question", "rows", "held"),
    [
        ("", [], True),
        ("", ["41,5,1,2,,Checked"], True),
        ("", ["41,5,,4,,Checked"], False),
        ("remapped", ["41,5,2,2,,Checked"], True),
        ("remapped", ["41,5,1,2,,Checked"], False),
    ],
)
def test_a_hold_on_any_version_outlasts_full_points(tmp_path, held_version, question, rows, held):
    files = {f"ada_31001_990010{n}_x.ipynb": notebook_json("41", f"# {n}") for n in (1, 2)}
    batch = match_submissions(write_files(tmp_path / "in", files), COURSE_KEY, ROSTER)
    assert [each.replaced for each in batch.tasks] == [True, False]
    marks = tuple(Mark(q.name, q.points, q.points) for q in Sheet("5").questions.values())
    possible = sum(each.possible for each in marks)
    graded = [Grade(ROSTER[0], "5", possible, marks, each.name) for each in batch.tasks]
    graded[held_version] = replace(
        graded[held_version], holds=(Note("it asks for solutions", question),)
    )
    grade = finalize_grades(batch, versions_of(batch, graded), overrides_of(tmp_path, *rows))[0]
    assert (grade.held, len(grade.holds), grade.remarks) == (held, held, ())


def test_an_unassigned_file_of_another_sheet_holds_zeros_until_it_is_left_out(tmp_path):
    files = {"0041.ipynb": notebook_json("41"), "x.ipynb": notebook_json("99", sheet="1")}
    folder = write_files(tmp_path / "in", files)
    for rows, expected in ([], None), (["nobody,5,,,x.ipynb,Left the class"], 0):
        overrides = overrides_of(tmp_path, *rows)
        grades = match_and_grade(folder, ROSTER, sheet="5", overrides=overrides)[1]
        assert gradebook(grades)["42"] == expected
