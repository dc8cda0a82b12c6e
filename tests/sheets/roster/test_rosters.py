"""Student rosters: LMS exports (Canvas, Moodle, Blackboard), titles, footers and column choice."""

import csv
import io

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from redislab.sheets.roster.classlist import read_roster
from redislab.sheets.roster.table import TableError
from tests.sheets.roster.class_lists import students_in

CANVAS_EXPORT = """\
Student,ID,SIS User ID,SIS Login ID,Section,Sheet 1 (70),Current Score
,,,,,Manual Posting,
    Points Possible,,,,,20.00,(read only)
"Lund, Ida",501,0070001,ilund,A,11.00,55
"Roy, Max",502,,mroy,A,,
"Student, Test",599,,0a1b2c3d,A,,
"""
MOODLE_WORKSHEET = """\
Identifier,Full name,Email address,Status,Grade,Maximum Grade,Online text
Participant 501,Ida Lund,ida@example.edu,Submitted,,100.00,"a; b; c
d; e; f
g; h; i
j; k; l"
"""
TWO_STUDENTS = [("0070001", "Ida Lund"), ("0070002", "Max Roy")]


def read_roster_text(tmp_path, text, encoding="utf-8", **options):
    path = tmp_path / "class.csv"
    path.write_bytes(text if isinstance(text, bytes) else text.encode(encoding))
    return read_roster(path, **options)


def ids_and_names(students):
    return [(each.id, each.name) for each in students]


@pytest.mark.parametrize(
    ("text", "encoding", "platform", "expected"),
    [
        (
            CANVAS_EXPORT,
            "utf-8-sig",
            "canvas",
            [("501", "Lund, Ida", ("0070001", "ilund")), ("502", "Roy, Max", ("mroy",))],
        ),
        (
            (
                "LastName,FirstName,ID,SIS User ID,SIS Login ID,Section\nLund,Ida,501,71,il,A\n"
                f"Teststudent,,599,,{'a1' * 20},A\n"
            ),
            "utf-8",
            "canvas",
            [("501", "Ida Lund", ("71", "il"))],
        ),
        (MOODLE_WORKSHEET, "utf-8-sig", "moodle", [("ida@example.edu", "Ida Lund", ("501",))]),
        (
            "Identifier,Status,Grade\nParticipant 501,Submitted,\n",
            "utf-8",
            "moodle",
            [("Participant 501", "", ("501",))],
        ),
        (
            (
                "First name,Last name,ID number,Email address,Quiz: Week 1 (Real)\n"
                "Ida,Lund,0070001,ida@example.edu,-\nMax,Roy,,max@example.edu,-\n"
            ),
            "utf-8",
            "moodle",
            [("0070001", "Ida Lund", ("ida@example.edu",)), ("max@example.edu", "Max Roy", ())],
        ),
        (
            (
                "Prénom;Nom de famille;Numéro d'identification;Adresse de courriel;"
                "Devoir: TP 1 (Brut)"
                "\nZoé;Roy;0070001;zoe@example.edu;3,5\n"
            ),
            "cp1252",
            "moodle",
            [("0070001", "Zoé Roy", ("zoe@example.edu",))],
        ),
        (
            (
                "Nombre,Apellido(s),Número de ID,Institución,Dirección de correo\n"
                "Inés,Paz,,,ines@example.edu\n"
            ),
            "utf-8",
            "moodle",
            [("ines@example.edu", "Inés Paz", ())],
        ),
        (
            (
                "Last Name\tFirst Name\tUsername\tStudent ID\tQuiz 1 [Total Pts: 5 Score] |41\n"
                "Lund\tIda\tilund\t0070001\t\nKay_PreviewUser\tJo\tjkay_previewuser\t\t\n"
            ),
            "utf-16",
            "blackboard",
            [("0070001", "Ida Lund", ("ilund",))],
        ),
        ("No.,ID\n1.0,501.0\n", "utf-8", "", [("501", "", ())]),
        (
            "Student,ID,Section,Blatt 1 (70)\nMögliche Punkte,,,20.00\nIda,501,A,\n",
            "utf-8",
            "canvas",
            [("501", "Ida", ())],
        ),
        ("학번,이름\n70001,김민수\n", "euc_kr", "", [("70001", "김민수", ())]),
        ("序号,学生学号,姓名,第3周\n1,70001,赵云,\n", "gbk", "", [("70001", "赵云", ())]),
        ("Nr;Matr.-Nr.;Name;Vorname\n1;70001;Roy;Jö\n", "cp1252", "", [("70001", "Jö Roy", ())]),
    ],
)
def test_exports_give_students_and_aliases(tmp_path, text, encoding, platform, expected):
    path = tmp_path / "class.csv"
    path.write_bytes(text.encode(encoding))
    roster = read_roster(path, encoding=None if "utf" in encoding else encoding)
    assert [(each.id, each.name, each.aliases) for each in roster.students] == expected
    assert roster.platform == platform


TITLE_ROWS = ["", "Databases 101\n", "Name:,Databases\nTerm,2026\n\n", "Student\n", "ID,CS101\n"]
STUDENT_TABLES = [
    "student id,name,Sheet 2\n0070001,Ida Lund,12\n0070002,Max Roy,9\n",
    "No.,ID,Name\n1,0070001,Ida Lund\n3,0070002,Max Roy\n",
    "Nr,Kod,Name\n1.,0070001,Ida Lund\n2.,0070002,Max Roy\n",
    "Name,ID,1,2,2026-10-01\nIda Lund,0070001,x,,\nMax Roy,0070002,,x,\n",
    "ID,Name,Late\n0070001,Ida Lund,No\nID,Name,Late\n0070002,Max Roy,No\n",
]
FOOTER_ROWS = [
    "",
    "Total,2\n",
    ",Total,21\n",
    ",,,21\n",
    "Average,,10.5\n",
    "2 students\n",
    "Signature: ______,Date: ______\n",
    "Approved by,J. Smith\n",
    "Instructor:,Dr. Kay\n",
    "Printed on 2026-10-01\nPage 1 of 1\n",
    "教师签名,日期\n",
]


@pytest.mark.parametrize(
    ("opening", "closing"), [("```", "```"), ("```csv", "```"), ("~~~", "~~~")]
)
@pytest.mark.parametrize(
    "text", [*STUDENT_TABLES, "0070001\n0070002\n", "ilund\nmroy\n", "Name\nIda Lund\nMax Roy\n"]
)
def test_a_markdown_fence_is_skipped_and_reported(tmp_path, text, opening, closing):
    roster = read_roster_text(tmp_path, f"{opening}\n{text}{closing}\n", "utf-8")
    assert ids_and_names(roster.students) == ids_and_names(students_in(text))
    assert roster.describe().count("(a Markdown code fence)") == 2


def test_every_combination_of_title_table_and_footer_gives_the_same_students():
    wrong = {}
    for text in (a + b + c for a in TITLE_ROWS for b in STUDENT_TABLES for c in FOOTER_ROWS):
        try:
            found = ids_and_names(students_in(text))
        except TableError as refusal:
            found = str(refusal)
        if found != TWO_STUDENTS:
            wrong[text] = found
    assert wrong == {}


@pytest.mark.parametrize(
    "text",
    [
        "1,0070001,Ida\n2,0070002,Max\n",
        "Kurs 12\nKod,Elev,Blad 2\n0070001,Ida,3\n0070002,Max,4\nSumme,,7\n",
        "Kod\n0070001\n0070002\nSignature\n",
        "Ida,0070001,Student\nMax,0070002,Student\n",
    ],
)
def test_ids_are_found_by_their_values_without_known_headings(text):
    assert [each.id for each in students_in(text)] == ["0070001", "0070002"]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("Student,ID,SIS User ID,Section\nIda,501,70001,A\n", ["501"]),
        ("ID,Name,Email\n1,Ida,i@example.edu\n2,Max,m@example.edu\n", ["1", "2"]),
        ("Nr,Name\n1,Ida\n2,Max\n", ["1", "2"]),
        ("Number,Email\n70001,i@example.edu\n", ["70001"]),
        ("Name,Roll No,Email\nIda,70001,i@example.edu\n", ["i@example.edu"]),
        ("Name,Kod\nIda,70001\nMax,70002\n", ["Ida", "Max"]),
        ("First name,Last name\nIda,Lund\n", ["Lund"]),
        ("ID,Vollständiger Name,E-Mail-Adresse\nTeilnehmer/in5,Ida,i@x.de\n", ["Teilnehmer/in5"]),
        ("First name\nIda\n", ["Ida"]),
        ("No,70001\nNo,70002\n", ["70001", "70002"]),
        ("70001,Ida,\n70002,Max,Name\n70003,Jo,\n", ["70001", "70002", "70003"]),
        ("Group,Name\nA: early,Ida\nB,Max\n", ["Ida", "Max"]),
        ("1,Ida,12\n2,Max,9\n", ["1", "2"]),
        ("Ida\nMax\nJ. de la Cruz\n", ["Ida", "Max", "J. de la Cruz"]),
        ("login,name\nsum,Su Um\npage,Al Page\n", ["sum", "page"]),
        ("id,name\n70001,Total\n70002,\nguest,Jo Kay\n", ["70001", "70002", "guest"]),
        ("id,name\n70001,Test Student\n", ["70001"]),
    ],
)
def test_id_column_choice_is_stable_for_sheets_already_handed_out(text, expected):
    assert [each.id for each in students_in(text)] == expected


def test_the_description_names_the_columns_and_every_skipped_row(tmp_path):
    lines = [
        line.strip() for line in read_roster_text(tmp_path, CANVAS_EXPORT).describe().splitlines()
    ]
    assert lines[:3] == [
        "Class list: 2 students (Canvas gradebook)",
        'ID: column 2 "ID", such as 501',
        'Name: column 1 "Student", such as Lund, Ida',
    ]
    assert [line.partition(":")[0] for line in lines[3:]] == [
        "Skipped row 2 (Canvas's posting policy row)",
        "Skipped row 3 (Canvas's Points Possible row)",
        "Skipped row 6 (Canvas's Test Student)",
    ]


@pytest.mark.parametrize(
    ("text", "remark"),
    [
        ("Nr,Name\n1,Ida\n2,Max\n", "look like row numbers"),
        ("Name,Kod\nIda,70001\n", "pass --id-column 2"),
        (
            "id,name,login\n7,Ida,il\n,Max,mr\n",
            'Row 3 has nothing in column 1 "id", so its ID is mr',
        ),
    ],
)
def test_questionable_id_columns_produce_a_warning(tmp_path, text, remark):
    assert remark in read_roster_text(tmp_path, text).describe()


@pytest.mark.parametrize(("id_column", "name_column"), [("kod", "Etu, Suku"), ("4", "3,2")])
def test_columns_are_chosen_by_heading_or_number(tmp_path, id_column, name_column):
    text = "Kurssi 1\nRyhmä,Suku,Etu,Kod\n9001,Lund,Ida,0070001\n9002,Roy,Max,0070002\n"
    roster = read_roster_text(tmp_path, text, id_column=id_column, name_column=name_column)
    assert ids_and_names(roster.students) == TWO_STUDENTS


@pytest.mark.parametrize(
    ("content", "options", "reason"),
    [
        (
            CANVAS_EXPORT,
            {"id_column": "Kod"},
            'no column "Kod"; the columns are 1 "Student", 2 "ID"',
        ),
        (CANVAS_EXPORT, {"name_column": "0"}, 'no column "0"'),
        (CANVAS_EXPORT, {"id_column": "SIS User ID"}, "row 5 has no student number in column 3"),
        ("id,name,Sheet 2\n", {}, "headings but no students"),
        ("id,id\n1,2\n", {"id_column": "id"}, "columns 1 and 2"),
        ("id,name\n,Ida\n,Max\n", {}, 'column 1 "id" is empty'),
        ("id,name\n70001,Ida\n,Max Page\n", {}, "row 3 has no student number"),
        ("id,name\n70001,Ida\n#N/A,Max\n", {}, "row 3: the ID is the spreadsheet error #N/A"),
        ('id,name\n1,"Ida\n2,Max\n', {}, "row 2 opens a quotation mark"),
        ('id,name\n1,"Ida\n2,Max\n3,"Kay, Jo"\n', {}, "row 2 opens a quotation mark"),
        (b"\xd0\xcf\x11\xe0\xa1\xb1", {}, "binary .xls"),
        ("<html><table><tr><td>1", {}, "web page"),
        ("%PDF-1.7\n", {}, "not a table"),
        pytest.param(b"1" * 10_000_001, {}, "larger than 10 MB", id="bytes"),
        pytest.param(b"1\n" * 20_001, {}, "more than 20,000 rows", id="rows"),
        pytest.param(b"," * 1_000_001, {}, "more than 1,000,000 cells", id="cells"),
    ],
)
def test_unusable_lists_are_refused_with_the_cause(tmp_path, content, options, reason):
    with pytest.raises(TableError) as refusal:
        read_roster_text(tmp_path, content, **options)
    assert reason in str(refusal.value)


@settings(max_examples=40)
@given(
    people=st.dictionaries(
        st.integers(10_000, 9_999_999).map("{:07}".format),
        st.text('abé王,;"|', max_size=6).map("X{}".format),
        min_size=1,
        max_size=5,
    ),
    order=st.permutations(range(4)),
    separator=st.sampled_from(",;\t|"),
    newline=st.sampled_from(["\n", "\r\n", "\r"]),
)
def test_students_survive_any_column_order_and_dialect(people, order, separator, newline):
    rows = [("No.", "ID", "Name", "Sheet 2")]
    rows += [(at, *person, 12) for at, person in enumerate(people.items(), 1)]
    out = io.StringIO()
    writer = csv.writer(out, delimiter=separator, lineterminator=newline)
    writer.writerows([row[at] for at in order] for row in rows)
    assert ids_and_names(students_in(out.getvalue())) == list(people.items())


SAMPLE_CELLS = [
    "",
    "ID",
    "No",
    "Name",
    "Student",
    "Section",
    "Total",
    "1",
    "70001",
    "²",
    '"',
    "a@b",
]


@settings(max_examples=100)
@given(st.lists(st.lists(st.sampled_from(SAMPLE_CELLS), max_size=4).map(",".join), max_size=5))
def test_any_table_gives_distinct_students_or_a_class_list_error(lines):
    try:
        ids = [each.id for each in students_in("\n".join(lines))]
    except TableError:
        return
    assert ids
    assert all(ids)
    assert len(set(ids)) == len(ids)
