"""Moodle's grading worksheet is recognized by its shape, here in a language that nobody speaks."""

import csv
import io
from typing import get_args

import pytest

from redislab.sheets.roster.platforms import Format
from redislab.sheets.roster.worksheet import ColumnName
from tests.sheets.roster.test_rosters import ids_and_names, read_roster_text

TIME = "Zor, 2 Mip 2026, 21:30"
# Each column's heading, and the cells of two students, in Moodle's order.
COLUMNS = {
    "identifier": ("Kod", "Żak501", "Żak502"),
    "name": ("Nomo", "Ida Lund", "Max Roy"),
    "email": ("Posto", "ida@example.edu", "max@example.edu"),
    "department": ("Fako", "Physics", "Physics"),
    "status": ("Fazo", "Sendita - 2 horoj", "Nenio"),
    "opens": ("Ekde", "", TIME),
    "due": ("Limo", TIME, TIME),
    "cut_off": ("Fino (sendo)", TIME, TIME),
    "group": ("Aro", "Red", "Blue"),
    "marker": ("Juro", "Tom Tutor", ""),
    "grade": ("Noto", "20,00", "20,00"),
    "maximum": ("Plej", "20,00", "20,00"),
    "scale": ("Skalo", "10\n20", "10\n20"),
    "workflow": ("Fluo", "Preta", "Preta"),
    "can_be_changed": ("Libera", "Jes", "No"),
    "submitted": ("Lasta (sendo)", TIME, "-"),
    "text": ("Teksto", TIME, "-"),
    "graded": ("Lasta (noto)", "-", TIME),
    "feedback": ("Rimarko (juro)", "Good", ""),
}
USUAL = {"identifier", "name", "email", "feedback", *get_args(ColumnName.__value__)}


def read(tmp_path, names, headings=None, separator=","):
    columns = [
        ((headings or {}).get(name, heading), *cells)
        for name, (heading, *cells) in COLUMNS.items()
        if name in names
    ]
    text = io.StringIO()
    csv.writer(text, delimiter=separator).writerows(zip(*columns, strict=True))
    return read_roster_text(tmp_path, text.getvalue())


@pytest.mark.parametrize("separator", ",;")
@pytest.mark.parametrize(
    ("added", "removed"),
    [
        ("", ""),
        ("", "name email"),
        ("", "feedback"),
        ("opens due cut_off", "submitted"),
        ("group", "name email"),
        ("marker workflow", ""),
        ("department", ""),
        ("department opens due cut_off group marker workflow text", ""),
        ("scale", "maximum"),
        ("scale workflow", "maximum"),
    ],
)
def test_columns_are_found_with_any_settings(tmp_path, added, removed, separator):
    names = [x for x in COLUMNS if x in {*USUAL, *added.split()} - {*removed.split()}]
    roster = read(tmp_path, names, separator=separator)
    assert roster.layout.format is Format.MOODLE_WORKSHEET
    for name in get_args(ColumnName.__value__):
        is_there = name in names and not (name == "grade" and "scale" in names)
        assert roster.layout.worksheet_column(name) == (names.index(name) if is_there else None)
    assert [x.name for x in roster.students] == (
        ["Ida Lund", "Max Roy"] if "name" in names else ["", ""]
    )
    assert [x.aliases[0] for x in roster.students] == ["501", "502"]


@pytest.mark.parametrize(
    ("removed", "headings", "expected"),
    [
        ("", {}, "ida@example.edu"),
        ("", {"name": "全名"}, "ida@example.edu"),
        ("", {"name": "Nombre completo"}, "Ida Lund"),
        ("", {"identifier": "ID"}, "Żak501"),
        ("email", {"name": "全名"}, "Ida Lund"),
        ("email", {"name": "Full name", "maximum": "Maximum grade"}, "Żak501"),
        ("email", {}, "Żak501"),  # which that version refused
    ],
)
def test_ids_are_those_of_version_3_0(tmp_path, removed, headings, expected):
    roster = read(tmp_path, USUAL - {removed}, headings)
    assert roster.layout.format is Format.MOODLE_WORKSHEET
    assert ids_and_names(roster.students)[0] == (expected, "Ida Lund")


@pytest.mark.parametrize(
    "text",
    [
        "ID,Name,Status,Points,Out of,Passed,Handed in (date)\ns1001,Ida,Done,12,15,Yes,-",
        "ID,Name,Status,Points,Out of,Passed,Handed in (date)\nMAT1001,Ida,Done,12,15,Yes,-",
        "ID,Name,Status,Points,Out of,Passed\nStudent 1,Ida,Done,12,15,Yes",
        "ID,Name,Status,Paid,Quiz (points),Quiz (percent)\nStudent 1,Ida,Active,Yes,8.50,85.00",
        "ID,Name,Status,Paid,Quiz 1 (points),Quiz 2 (points)\nStudent 1,Ida,Active,Yes,-,-",
        "ID,Name,Status,Paid,Homework (points),Exam (points)\nStudent 1,Ida,Active,Yes,-,-",
        "ID,Status,Name,Year,Paid,Exam (pts)\nSeat 1,New,Ida,2026,Yes,-\nSeat 2,New,Max,2026,No,-",
    ],
)
def test_an_instructors_own_list_is_not_a_worksheet(tmp_path, text):
    layout = read_roster_text(tmp_path, text).layout
    assert layout.format is Format.PLAIN
    assert layout.worksheet_column("status") is None
