"""The grader adds rows to the table of words, and loses nothing that the instructor wrote."""

import csv
from pathlib import Path

import openpyxl
import pytest

from redislab.sheets.grader.marks import Grade, Mark
from redislab.sheets.grader.results import Version
from redislab.sheets.grader.words import WordsTable
from redislab.sheets.roster.classlist import Student
from redislab.sheets.roster.table import TableError

CSV, WORKBOOK = Path("quiz-words.csv"), Path("quiz-words.xlsx")


@pytest.fixture(autouse=True)
def in_course(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def version(text, *, replaced=False):
    mark = Mark("why", 0, 2, in_words=text, is_pending=True)
    return Version(Grade(Student("0041", "Ada"), "quiz", 2, (mark,)), replaced=replaced)


def update(*versions, separator=","):
    if data := WordsTable(CSV).updated(versions, ","):
        CSV.write_bytes(data)
    with CSV.open(encoding="utf-8-sig", newline="") as lines:
        return list(csv.reader(lines, delimiter=separator))


def save(rows, encoding="utf-8", separator=","):
    with CSV.open("w", encoding=encoding, newline="") as lines:
        csv.writer(lines, delimiter=separator).writerows(rows)


def save_as_workbook(rows):
    book = openpyxl.Workbook()
    for row in rows:
        book.active.append(row)
    book.save(WORKBOOK)


def points(text):
    return WordsTable(CSV).apply(version(text)).grade.points


@pytest.mark.parametrize(("encoding", "separator"), [("utf-8", ","), ("utf-16", ";")])
def test_titles_columns_and_notes_survive_a_new_row(encoding, separator):
    first = "One,\nname, student, id, user, email"
    headings, row = update(version(first))
    row[5:7] = "1,5", "Très  bien"
    edited = [
        ["Week 5", "2026"],
        ["Mine", *headings, ""],
        ["=1+1", *row, "two\nlines"],
        ["", "Total", "", "", "", "", "1,5"],
    ]
    save(edited, encoding, separator)
    *old, new = update(version(first, replaced=True), version("Two"), separator=separator)
    assert old == edited
    assert new[:6] == ["", '="0041"', "Ada", "1", "2", "Two"]
    assert points(first) == 1.5


def test_a_replaced_text_loses_its_row_only_if_no_cell_was_edited():
    headings, row = update(version("One"))
    later = version("One", replaced=True), version("Two")
    assert [each[4] for each in update(*later)] == ["answer", "Two"]
    for column in range(len(row) + 1):
        edited = [*row, ""]
        edited[column] += "1"
        save([[*headings, "mine"], edited])
        assert update(*later)[1] == edited


def test_a_workbook_counts_and_is_never_written():
    headings, row = update(version("One"))
    save_as_workbook([["Week 5"], [*headings, "mine"], [*row[1:2] * 5, 2, "", row[7], "=1+1"]])
    before = WORKBOOK.read_bytes()
    _, new = update(version("One"), version("Two"))
    save([headings, [*new[:5], "1", *new[6:]]])
    assert (points("One"), points("Two"), WORKBOOK.read_bytes()) == (2, 1, before)
    assert "New texts go only into quiz-words.csv" in WordsTable(CSV).describe()[-1]


@pytest.mark.parametrize("other", [("2", "Close"), ("1", "Right")])
def test_files_that_disagree_are_refused(other):
    headings, row = update(version("One"))
    save([headings, [*row[:5], "1", "Close", row[7]]])
    save_as_workbook([headings, [*row[:5], *other, row[7]]])
    with pytest.raises(TableError, match=r"row 2 of quiz-words\.csv gives the same text other"):
        WordsTable(CSV)
