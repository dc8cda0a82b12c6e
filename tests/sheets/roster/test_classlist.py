"""Parsing student rosters in various formats, and deriving each student's exercise sheet seed."""

import pytest

from redislab.sheets.roster.classlist import read_roster
from redislab.sheets.roster.table import TableError
from redislab.sheets.seeds import normalize_id, seed_of

GERMAN_LIST = (
    "Kurs Verteilte Systeme;;\n;;\nMatrikelnr.;Nachname;Vorname\n00123;Müller;Jörg\n\n00124;Li;Bo\n"
)


@pytest.mark.parametrize(
    ("text", "encoding", "expected"),
    [
        ("id\n7\n8\n", "utf-8", [("7", ""), ("8", "")]),
        ("0042\n0043\n", "utf-8-sig", [("0042", ""), ("0043", "")]),
        (GERMAN_LIST, "cp1252", [("00123", "Jörg Müller"), ("00124", "Bo Li")]),
        ("学号,姓名\n0071,王伟\n0072,李娜\n", "gbk", [("0071", "王伟"), ("0072", "李娜")]),
        ("學號,姓名\n0071,王偉\n", "big5", [("0071", "王偉")]),
        ("sep=;\r\nName;ID-Nr\r\nAnn;1\r\n", "utf-8", [("1", "Ann")]),
        ("Name\tStudent ID\nAnn\t5\n", "utf-16", [("5", "Ann")]),
        ('name,number\n"Lee, Ann","=""007"""\n', "utf-8", [("007", "Lee, Ann")]),
        ("Ann,4711\nBo,4712\n", "utf-8", [("4711", ""), ("4712", "")]),
    ],
)
def test_class_lists_are_parsed_in_any_encoding_and_dialect(tmp_path, text, encoding, expected):
    path = tmp_path / "class.csv"
    path.write_bytes(text.encode(encoding))
    students = read_roster(path, encoding=encoding).students
    assert [(each.id, each.name) for each in students] == expected


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("", "is empty"),
        ("id,name\n", "no student"),
        ("id,name\n1,Ann\n\n,Bo\n", "row 4 has no student number in column 1:  | Bo"),
        ("id,name\n7,Ann\n8,Bo\n007,Cy\n", "rows 2 and 4 are the same student"),
        ("id\n1.23E+11\n", "row 2: 1.23E+11 is a long number mangled by a spreadsheet"),
        ("Ann,red\nBo,blue\n", "no column identifies students"),
        ("PK\x03\x04", "save it as CSV"),
    ],
)
def test_invalid_class_list_error_names_the_row_and_the_cause(tmp_path, text, reason):
    path = tmp_path / "class.csv"
    path.write_text(text, encoding="utf-8")
    with pytest.raises(TableError) as refusal:
        read_roster(path)
    assert reason in str(refusal.value)


def test_class_list_separator_is_detected(tmp_path):
    path = tmp_path / "class.csv"
    path.write_text(GERMAN_LIST, encoding="cp1252")
    assert read_roster(path, encoding="cp1252").separator == ";"


def test_seed_depends_on_student_sheet_and_key():
    seeds = {seed_of(key, sheet, student) for key in "ab" for sheet in "12" for student in "78"}
    assert len(seeds) == 8
    assert normalize_id(" 00\uff14\uff12 ") == normalize_id("42")
    assert normalize_id("Ann.Lee") == normalize_id("ann.lee ")
    assert (
        seed_of("a", "1", "0042") == seed_of("a", "1", "42") == "52c65d8ef25aaf9e2939185e474fb164"
    )
