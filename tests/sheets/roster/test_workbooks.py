"""Reading student rosters for exercise sheets from .xlsx workbooks."""

import sys
import zipfile
from itertools import combinations

import openpyxl
import pytest

from redislab.sheets.grader.gradebook import export
from redislab.sheets.roster.classlist import read_roster
from redislab.sheets.roster.table import TableError


def make_workbook(*rows):
    book = openpyxl.Workbook()
    for row in rows:
        book.active.append(row)
    return book


def saved(tmp_path, book, *replacements):
    """Save a workbook, and edit its first worksheet's XML as other programs would write it."""
    book.save(tmp_path / "original.xlsx")
    path = tmp_path / "class.xlsx"
    with (
        zipfile.ZipFile(tmp_path / "original.xlsx") as source,
        zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as target,
    ):
        for name in source.namelist():
            data = source.read(name)
            for old, new in replacements if name.endswith("sheet1.xml") else ():
                assert old in data
                data = data.replace(old, new)
            target.writestr(name, data)
    return path


@pytest.mark.parametrize(
    ("value", "number_format", "expected"),
    [
        (70001, "0000000", "0070001"),
        (70001.0, "General", "70001"),
        (70001, "0.00", "70001"),
        (70001, '"S"000\\-000', "S070-001"),
        (202600000001, "0", "202600000001"),
        ("0070001", "@", "0070001"),
    ],
)
def test_ids_read_as_the_spreadsheet_shows_them(tmp_path, value, number_format, expected):
    book = make_workbook(["Databases 101"], [], ["No.", "ID", "Name"], ["=ROW()-3", value, "Ida"])
    book.active.merge_cells("A1:C1")
    book.active["B4"].number_format = number_format
    [student] = read_roster(saved(tmp_path, book)).students
    assert (student.id, student.name, student.row) == (expected, "Ida", 4)


def test_the_worksheet_with_ids_is_read_and_the_others_are_named(tmp_path):
    book = make_workbook(["Read me first"])
    for title, number in (("Old", 1), ("Group A", 2), ("Group B", 3)):
        book.create_sheet(title).append(["ID"])
        book[title].append([number])
    book["Old"].sheet_state = "hidden"
    roster = read_roster(saved(tmp_path, book))
    assert [each.id for each in roster.students] == ["2"]
    assert 'Read worksheet "Group A" only, and not "Sheet", "Group B".' in roster.describe()


WORKSHEETS_BEST_FIRST = {
    "IDs": [["ID", "Name"], [70001, "Ida"]],
    "Names": [["First name", "Last name"], ["Max", "Roy"]],
    "No headings": [[70003, "Jo"], [70004, "Al"]],
    "No students": [["ID", "Name"]],
}


def workbook_of(titles):
    book = openpyxl.Workbook()
    for title in titles:
        sheet = book.create_sheet(title)
        for row in WORKSHEETS_BEST_FIRST[title]:
            sheet.append(row)
    return book


@pytest.mark.parametrize(("better", "worse"), list(combinations(WORKSHEETS_BEST_FIRST, 2)))
def test_the_better_worksheet_is_read_wherever_it_is(tmp_path, better, worse):
    for titles in ((better, worse), (worse, better)):
        roster = read_roster(saved(tmp_path, workbook_of(titles)))
        assert roster.remarks[0] == f'Read worksheet "{better}" only, and not "{worse}".'


def test_a_chosen_column_decides_which_worksheet_is_read(tmp_path):
    path = saved(tmp_path, workbook_of(["IDs", "Names"]))
    assert [each.id for each in read_roster(path, id_column="First name").students] == ["Max"]


def test_a_single_worksheet_is_named_only_in_an_error(tmp_path):
    assert read_roster(saved(tmp_path, workbook_of(["IDs"]))).remarks == ()
    with pytest.raises(TableError, match='worksheet "No students": it has headings but no'):
        read_roster(saved(tmp_path, workbook_of(["No students"])))
    with pytest.raises(TableError, match="is empty"):
        read_roster(saved(tmp_path, workbook_of([])))


def test_a_formula_gives_its_stored_result_and_is_refused_without_one(tmp_path):
    book = make_workbook(["ID", "Email"], ["=70000+1", "ida@example.edu"])
    with pytest.raises(TableError, match="row 2: the ID is a formula without a stored result"):
        read_roster(saved(tmp_path, book))
    path = saved(tmp_path, book, (b"</f><v />", b"</f><v>70001</v>"))
    assert read_roster(path).students[0].id == "70001"


def test_a_wrong_declared_size_loses_no_student(tmp_path):
    path = saved(tmp_path, make_workbook(["ID"], [7], [8]), (b'ref="A1:A3"', b'ref="A1:A2"'))
    assert [each.id for each in read_roster(path).students] == ["7", "8"]


@pytest.mark.parametrize(
    ("old", "new", "reason"),
    [
        (b"<v>7</v>", b"<v>2026000000000000000</v>", "long number mangled"),
        (b"</sheetData>", b"", "not a readable .xlsx"),
        (b"</sheetData>", b" " * 20_000_000, "unpacks to more than 20 MB"),
        (b'<row r="2"', b'<row r="2000000000"', "the limit for a table"),
    ],
    ids=["digits", "broken", "bomb", "gap"],
)
def test_unusable_workbooks_are_refused(tmp_path, old, new, reason):
    with pytest.raises(TableError, match=reason):
        read_roster(saved(tmp_path, make_workbook(["ID"], [7]), (old, new)))


def test_missing_openpyxl_error_suggests_installing_it(tmp_path, monkeypatch):
    path = saved(tmp_path, make_workbook(["ID"], [7]))
    monkeypatch.setitem(sys.modules, "openpyxl", None)
    with pytest.raises(TableError, match="pip install openpyxl"):
        read_roster(path)


def test_a_moodle_workbook_is_exported_as_csv(tmp_path):
    headings = ["First name", "Last name", "Email address", "Assignment: Sheet 3 (Real)"]
    path = saved(tmp_path, make_workbook(headings, ["Ida", "Lund", "ida@example.edu", "-"]))
    data = export(read_roster(path), "Sheet 3", 25, {"ida@example.edu": 20}).data
    assert data.decode().splitlines() == [",".join(headings), "Ida,Lund,ida@example.edu,20"]
    assert read_roster(path).separator == ","
