"""Gradebook files of exercise sheet points, for import into Canvas, Moodle and Blackboard."""

import csv

import pytest

from redislab.sheets.grader.gradebook import Mismatch, export
from redislab.sheets.roster.classlist import ClassListError, read_roster

CANVAS_EXPORT = """\
Student,ID,SIS User ID,SIS Login ID,Section,Notes,Sheet 30 (7),Sheet 3 (8),Final Score
    Points Possible,,,,,,10.00,50.00,(read only)
"Lund, Ida",501,0070001,ilund,A,late,1.00,,10
"Roy, Max",502,0070002,mroy,A,,2.00,7.00,20
"Kay, Jo",503,0070003,jkay,A,,3.00,EX,30
"Student, Test",599,,0a1b2c3d,A,,,,
"""
MOODLE_EXPORT = """\
First name,Last name,ID number,Email address,Quiz: Sheet 30 (Real),\
Assignment: Sheet 3 (Percentage),Assignment: Sheet 3 (Real),Last downloaded from this course
Ida,Lund,0070001,ida@example.edu,1.00,-,-,1790000000
Max,Roy,,max@example.edu,2.00,-,-,1790000000
"""
MOODLE_WORKSHEET = """\
Identifier,Full name,Email address,Status,Grade,Maximum Grade,Grade can be changed,\
Last modified (submission),Online text,Last modified (grade),Feedback comments
Participant 5,Ida Lund,ida@example.edu,Submitted,,100.00,No,1 May 2026 9:30,hello,-,old remark
Participant 6,Max Roy,max@example.edu,No submission,,100.00,Yes,-,,-,
"""


def exported(tmp_path, text, points, item="Sheet 3", **options):
    """Export a 25-point sheet; return the lines of the file and the notes and warnings."""
    path = tmp_path / "class.csv"
    path.write_text(text, encoding="utf-8")
    result = export(read_roster(path), item, 25, points, **options)
    return result.data.decode().splitlines(), " ".join([*result.notes, *result.warnings])


def test_canvas_gets_one_assignment_scaled_to_its_points_possible(tmp_path):
    lines, notes = exported(tmp_path, CANVAS_EXPORT, {"501": 18.5, "502": None, "503": 0})
    assert lines == [
        "Student,ID,SIS User ID,SIS Login ID,Section,Sheet 3 (8)",
        "Points Possible,,,,,50",
        '"Lund, Ida",501,0070001,ilund,A,37',
    ]
    assert "25 becomes 50" in notes
    assert "changes 1 of 3 cells" in notes


# What 2 points do to a cell by default and with `replace_grades`, and what a 0 for nothing does.
CELLS = {
    ("filled", "filled", "filled"): ["", "-"],
    ("filled", "filled", "listed"): ["Needs Grading", "needs marking", "In Progress"],
    ("listed", "filled", "listed"): ["7", "7,50", "-1", "Needs Grading(7.00)", "In Progress (7)"],
    ("listed", "listed", "listed"): [
        "EX",
        "Exempt",
        "entschuldigt",
        "免修",
        "N/A",
        "B+",
        "7 (oral)",
    ],
    ("same", "same", "listed"): ["2", "2.00", "2,00", "Needs Marking(2.00)"],
    ("listed", "filled", "same"): ["0", "0.00"],
}
HEADS = {
    "canvas": "Student,ID,Section,Sheet 3 (8)\nIda,501,A,",
    "moodle": "First name,Last name,Email address,Assignment: Sheet 3 (Real)\nI,L,i@x.edu,",
    "worksheet": "Identifier,Status,Grade,Maximum,Last modified (grade)\nParticipant 5,Draft,",
    "blackboard": "Last Name,Username,Sheet 3 [Total Pts: 25 Score] |41\nLund,ilund,",
}


@pytest.mark.parametrize("platform", HEADS)
@pytest.mark.parametrize("outcomes", CELLS, ids="-".join)
def test_which_cells_change(tmp_path, platform, outcomes):
    path = tmp_path / "class.csv"
    for cell in CELLS[outcomes]:
        rest, at = (",25,-", 2) if platform == "worksheet" else ("", -1)
        path.write_text(f'{HEADS[platform]}"{cell}"{rest}\n', encoding="utf-8")
        roster = read_roster(path)
        (ida,) = roster.students
        runs = [
            (2, {}),
            (2, {"replace_grades": True}),
            (0, {"replace_grades": True, "missing": [ida.id]}),
            (None, {"replace_grades": True}),
        ]
        for (points, options), outcome in zip(runs, [*outcomes, "same"], strict=True):
            result = export(roster, "Sheet 3", 25, {ida.id: points}, **options)
            rows = list(csv.reader(result.data.decode().splitlines()))[1:]
            assert [row[at] for row in rows] == [str(points)] * (outcome == "filled"), cell
            mismatch = {ida: Mismatch(cell, str(points))}
            assert result.kept == (mismatch if outcome == "listed" else {})
            is_replaced = outcome == "filled" and outcomes[0] != "filled"
            assert result.replaced == (mismatch if is_replaced else {})


def test_a_cell_is_compared_and_listed_on_the_gradebooks_scale(tmp_path):
    (path := tmp_path / "class.csv").write_text(CANVAS_EXPORT, encoding="utf-8")
    kept = [export(read_roster(path), "Sheet 3", 25, {"502": x}).kept for x in (3.5, 7)]
    assert [list(each.values()) for each in kept] == [[], [Mismatch("7.00", "14")]]
    result = export(read_roster(path), "Sheet 3", 25, {"502": 7}, replace_grades=True)
    assert list(result.replaced.values()) == [Mismatch("7.00", "14")]


def test_a_plain_table_repeats_the_cells_that_stay(tmp_path):
    text = "ID;Name;Sheet 3\n41;Ida;7,5\n42;Max;EX\n43;Jo;\n44;Di;3\n"
    lines, _ = exported(tmp_path, text, {"41": 2, "42": 2})
    assert lines[1:] == text.splitlines()[1:]


def test_a_new_canvas_assignment_gets_the_sheets_maximum(tmp_path):
    lines, _ = exported(tmp_path, CANVAS_EXPORT, {"501": 0, "502": 20}, "Sheet 4")
    assert [line.rpartition(",")[2] for line in lines] == ["Sheet 4", "25", "0", "20"]


def test_an_unknown_canvas_maximum_is_not_overwritten(tmp_path):
    lines, notes = exported(tmp_path, "Student,ID,Section,Sheet 3 (8)\nIda,501,A,\n", {"501": 9})
    assert lines[1:] == ["Ida,501,A,9"]
    assert "maximum is 25" in notes


def test_moodle_gets_the_points_column_and_a_field_that_every_student_has(tmp_path):
    lines, notes = exported(tmp_path, MOODLE_EXPORT, {"max@example.edu": 18.5})
    assert lines == [
        (
            "First name,Last name,ID number,Email address,Assignment: Sheet 3 (Real),"
            "Last downloaded from this course"
        ),
        "Max,Roy,,max@example.edu,18.5,1790000000",
    ]
    assert 'Identify users by "Email address"' in notes


def test_a_moodle_worksheet_is_scaled_and_carries_no_old_feedback(tmp_path):
    lines, notes = exported(tmp_path, MOODLE_WORKSHEET, {"ida@example.edu": 18.5})
    assert lines == [
        (
            "Identifier,Full name,Email address,Status,Grade,Maximum Grade,Grade can be changed,"
            "Last modified (submission),Last modified (grade)"
        ),
        "Participant 5,Ida Lund,ida@example.edu,Submitted,74,100.00,No,1 May 2026 9:30,-",
    ]
    assert '"Grade can be changed" says "No" for: ida@example.edu.' in notes


@pytest.mark.parametrize(
    ("cells", "locked"),
    [
        (["否", "是的", "是的"], "a@x.cn"),
        (["否", "否", "是的"], "a@x.cn, b@x.cn"),
        (["否", "否", "否"], "a@x.cn, b@x.cn, c@x.cn"),
        (["是的", "是的", "是的"], ""),
        (["Kyllä", "Ei", "Kyllä"], "b@x.cn"),
    ],
)
def test_a_worksheet_in_any_language_is_scaled_and_names_the_locked_grades(tmp_path, cells, locked):
    rows = ["标识符,全名,Email,状态,分,满分,可改,修改(提交),文本,修改(评分),评语"]
    for number, (name, cell) in enumerate(zip("abc", cells, strict=True), 501):
        rows.append(f"参与人{number},王{name},{name}@x.cn,已提交,,100.00,{cell},-,你好,-,很好")
    (path := tmp_path / "class.csv").write_text("\n".join(rows), encoding="utf-8")
    roster = read_roster(path)
    result = export(roster, "Sheet 3", 25, {each.id: 18.5 for each in roster.students})
    first = result.data.decode().splitlines()[1]
    assert first == f"参与人501,王a,a@x.cn,已提交,74,100.00,{cells[0]},-,-"
    listed = [each.partition(" for: ")[2] for each in result.warnings]
    assert listed == [f"{locked}."] * bool(locked)


@pytest.mark.parametrize(
    ("exported_grade", "points", "is_listed"),
    [("", 0, True), ("40.00", 0, True), ("0.00", 0, False), ("", 0.5, False), ("", None, False)],
)
def test_a_zero_that_moodle_would_skip_is_listed(tmp_path, exported_grade, points, is_listed):
    text = MOODLE_WORKSHEET.replace("No submission,", f"No submission,{exported_grade}")
    earned = {"ida@example.edu": 20, "max@example.edu": points}
    _, notes = exported(tmp_path, text, earned, replace_grades=True)
    assert ("enter it by hand for: max@example.edu." in notes) == is_listed


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("Student,ID,SIS User ID,Section\nIda,4711.0,70001.0,1.0\n", "Ida,4711,70001,1.0,9"),
        ("ID,Name\n4711.0,Ida\n", "4711,Ida,9"),
    ],
    ids=["canvas", "plain"],
)
def test_ids_that_were_saved_as_floats_are_exported_as_whole_numbers(tmp_path, text, expected):
    assert exported(tmp_path, text, {"4711": 9})[0][-1] == expected


def test_a_german_worksheet_with_decimal_commas_is_filled(tmp_path):
    text = "ID;Bewertung;Bestwertung;Zuletzt geändert (Bewertung)\nTeilnehmer/in5;;10,00;-\n"
    lines, _ = exported(tmp_path, text, {"Teilnehmer/in5": 12.5})
    assert lines[1] == 'Teilnehmer/in5,5,"10,00",-'


def test_a_worksheet_keeps_a_line_break_in_a_heading_and_may_have_urdus_decimal_mark(tmp_path):
    text = 'Identifier,Grade,Maximum,"Last modified \n(grade)"\nParticipant 5,,10\u06d400,-\n'
    lines, _ = exported(tmp_path, text, {"Participant 5": 12.5})
    assert lines == [*text.splitlines()[:2], "Participant 5,5,10\u06d400,-"]


def test_blackboard_keeps_the_column_id_and_quotes_every_cell(tmp_path):
    text = (
        "Last Name\tUsername\tQuiz [Total Pts: 5 Score] |40\tSheet 3 [Total Pts: 10 Score] |41\n"
        "Lund\tilund\t4\t\n"
    )
    assert exported(tmp_path, text, {"ilund": 20})[0] == [
        '"Last Name","Username","Sheet 3 [Total Pts: 10 Score] |41"',
        '"Lund","ilund","8"',
    ]


def test_a_plain_list_gives_a_table_for_the_instructors_spreadsheet(tmp_path):
    lines, _ = exported(tmp_path, "Nr;ID;Name\n1;0070001;Ida\n", {"0070001": 18.5})
    assert lines == ["\ufeffID;Name;Sheet 3", '"=""0070001""";Ida;18,5']


@pytest.mark.parametrize("other", ["Sheet 3 bonus", "Sheet 3.1", "Sheet 13", "Worksheet 3"])
def test_a_similar_assignment_is_filled_only_when_chosen(tmp_path, other):
    text = CANVAS_EXPORT.replace("Sheet 3 (8)", f"{other} (8)")
    assert exported(tmp_path, text, {})[0][0].endswith("Section,Sheet 3")
    for choice in (other, f"{other} (8)", "8"):
        assert exported(tmp_path, text, {}, column=choice)[0][0].endswith(f"Section,{other} (8)")


@pytest.mark.parametrize(
    "text", [CANVAS_EXPORT, MOODLE_EXPORT, MOODLE_WORKSHEET], ids=["canvas", "moodle", "worksheet"]
)
def test_a_name_never_becomes_a_formula(tmp_path, text):
    text = text.replace("Ida Lund", "=1+1").replace("Ida,", "=1+1,").replace("Lund, Ida", "=1+1")
    points = dict.fromkeys(("501", "0070001", "ida@example.edu"), 1)
    cells = ",".join(exported(tmp_path, text, points)[0]).split(",")
    assert [cell for cell in cells if "1+1" in cell] == ["'=1+1"]


@pytest.mark.parametrize(
    ("text", "column", "reason"),
    [
        (CANVAS_EXPORT.replace("Sheet 30", "sheet 03"), None, "could each be"),
        (CANVAS_EXPORT, "Sheet 9", 'no column "Sheet 9"'),
        (CANVAS_EXPORT, "ID", "cannot take points"),
        (CANVAS_EXPORT, "Final Score", "cannot take points"),
        (MOODLE_WORKSHEET.replace("100.00", '"Fail\nPass"'), None, "graded with a scale"),
    ],
    ids=["ambiguous", "missing", "identity", "computed", "scale"],
)
def test_a_column_that_cannot_be_filled_is_refused(tmp_path, text, column, reason):
    with pytest.raises(ClassListError, match=reason):
        exported(tmp_path, text, {}, column=column)
