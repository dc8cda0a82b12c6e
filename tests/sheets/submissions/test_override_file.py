"""The overrides' file gives the same cells however it was saved, or a message with the cause."""

import csv
from pathlib import Path

import openpyxl
import pytest

from redislab.sheets.course.settings import Settings
from redislab.sheets.roster.table import TableError
from redislab.sheets.submissions.override_file import find_overrides, read_overrides

HEADINGS = "student,sheet,question,points,file,reason"
ROW = "41,5,2,1.5,,Close"


@pytest.fixture(autouse=True)
def in_course(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def save(name, *lines):
    if name.endswith(".csv"):
        Path(name).write_text("\n".join(lines), "utf-8")
    else:
        book = openpyxl.Workbook()
        for row in csv.reader(lines):
            book.active.append([float(x) if x[:1].isdigit() else x for x in row])
        book.save(name)
    return Path(name)


def cells_in(path):
    records = read_overrides(path).records.values()
    return [",".join(cells[name] for name in HEADINGS.split(",")) for cells in records]


@pytest.mark.parametrize("name", ["overrides.csv", "overrides.xlsx", "Overrides.csv.xlsx"])
@pytest.mark.parametrize(
    "lines",
    [
        [HEADINGS, ROW],
        ["Overrides of Redis 101", "Term:,2026", "", HEADINGS, ROW],
        [f"checked by,{HEADINGS},", f"Kay,{ROW},ask her", "Only a note"],
        [HEADINGS.upper(), "41.0,5.0,2.0,1.5,,Close"],
        [HEADINGS, ROW, HEADINGS],
        [ROW, HEADINGS],
    ],
    ids=["plain", "title", "own columns", "floats", "headings again", "sorted"],
)
def test_the_file_is_found_and_read_in_any_form(name, lines):
    save(name, *lines)
    (path,), warnings = find_overrides(Settings(Path(), ""))
    assert (cells_in(path), warnings) == ([ROW], [])


def test_a_file_and_a_reason_stay_as_typed():
    row = "41,5,,,'my  sheet.ipynb,'Tis  late"
    assert cells_in(save("o.csv", HEADINGS, row)) == [row]


@pytest.mark.parametrize(
    ("lines", "problem"),
    [
        ([HEADINGS, '41,6,,5,,"late, by a day'], "row 2 opens a quotation mark"),
        ([HEADINGS, '41,6,,5,,"late, by a day', ROW], "row 2 opens a quotation mark"),
        ([HEADINGS, '41,6,,5,,"late', '42,6,,5,,"late, too"'], "row 2 opens a quotation mark"),
        ([HEADINGS, '41,6,,5,,"two', 'lines"', f"{ROW}, but"], "row 3: it has more cells"),
        ([HEADINGS.replace("question", "task"), ROW], 'row 2: add a column "question"'),
        ([f"{HEADINGS},Points", f"{ROW},2"], 'two columns are called "points"'),
        ([ROW], "needs a row with the headings student, sheet, reason"),
    ],
)
def test_what_could_be_misread_is_refused(lines, problem):
    with pytest.raises(TableError, match=problem):
        read_overrides(save("o.csv", *lines))


def test_rival_worksheets_are_not_chosen_between():
    book = openpyxl.load_workbook(path := save("o.xlsx", HEADINGS, ROW))
    book.create_sheet("Notes", 0).append(["Ask Kay"])
    book.save(path)
    assert cells_in(path) == [ROW]
    book.copy_worksheet(book["Sheet"])
    book.save(path)
    with pytest.raises(TableError, match="has the table in Sheet and Sheet Copy"):
        read_overrides(path)
