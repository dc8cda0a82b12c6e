"""The table in which an instructor grades answers in words.

Its last column names a student's text by a checksum. So points belong to the text that they were
given for, however a spreadsheet sorts the rows or changes the other cells.

Saving a workbook would lose its charts and its formulas' results. So only the CSV file is ever
written, and a workbook of the same name counts together with it.
"""

import hashlib
import json
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from redislab.sheets.grader.grades import as_prose, as_text, to_csv
from redislab.sheets.grader.marks import Grade, Mark, without_questions
from redislab.sheets.grader.own_marks import answers_in_words
from redislab.sheets.grader.results import Version
from redislab.sheets.own_sheet import OwnSheet
from redislab.sheets.roster.decisions import DecisionTable, parse_points
from redislab.sheets.roster.files import saved_copies
from redislab.sheets.roster.table import clean
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.archives import File

COLUMNS = ("student", "name", "question", "of", "answer", "points", "reason", "text id")
_NEEDED = ("points", "reason", "text id")
_CELL_MAX = 30_000  # Excel takes 32,767 characters


def file_name(sheet: str) -> str:
    """Return the name of a sheet's table."""
    return f"{sheet}-words.csv"


class Given(NamedTuple):
    """The points for a text, and the row that gives them."""

    points: float
    reason: str
    table: DecisionTable
    row: int


class WordsTable:
    """The table of one sheet, in the files `paths`, of which there may be none yet.

    Attributes:
        given: The points, by text id.

    Raises:
        TableError: A file has bad rows.
    """

    def __init__(self, path: Path, encoding: str | None = None) -> None:
        self.path, self.paths = path, saved_copies(path)
        self._tables: list[DecisionTable] = []
        self.given: dict[str, Given] = {}
        for each in self.paths:
            table = DecisionTable(each, encoding, COLUMNS, needed=_NEEDED, key=["text id"])
            self._tables.append(table)
            problems = []
            for number in table.records:
                try:
                    self._read(table, number)
                except ValueError as problem:
                    problems.append((number, str(problem)))
            table.reject(problems)

    def _read(self, table: DecisionTable, number: int) -> None:
        cells = table.records[number]
        if not cells["points"] or not (cells["text id"] or cells["answer"]):
            return
        if not cells["text id"]:
            raise ValueError("its text id is missing, which says what the points are for")
        new = Given(parse_points(cells["points"]), cells["reason"], table, number)
        old = self.given.setdefault(cells["text id"], new)
        if (old.points, old.reason) != (new.points, new.reason):
            where = f"row {old.row} of {old.table.path}"
            raise ValueError(f"{where} gives the same text other points, or another reason")

    def describe(self) -> list[str]:
        """Return a line about each file, once the `updated` one is written."""
        lines = [f"Answers in words: {each}" for each in saved_copies(self.path)]
        if len(lines) > 1:
            lines.append(f"  Both count. New texts go only into {self.path}.")
        return lines + [f"  {each.note}" for each in self._tables if each.note]

    def apply(self, version: Version) -> Version:
        """Return a version with the points for its texts.

        Raises:
            TableError: A row has more points than its question, or negative ones.
        """
        grade, marks, settled = version.grade, [], set()
        for mark in grade.marks:
            given = self.given.get(_text_id(grade, mark))
            if given is None or not mark.in_words:
                marks.append(mark)
                continue
            if not 0 <= given.points <= mark.possible:
                given.table.reject([(given.row, f"the points must be from 0 to {mark.possible}")])
            marks.append(replace(mark, points=given.points, words=given.reason, is_pending=False))
            settled.add(mark.question)
        notes = without_questions(grade.notes, settled)
        holds = without_questions(grade.holds, settled)
        return replace(version, grade=replace(grade, marks=tuple(marks), notes=notes, holds=holds))

    def updated(self, versions: Sequence[Version], separator: str) -> bytes | None:
        """Return the CSV file with a row for each new text, or None if it needs no change.

        A row that isn't needed any more is removed only if it is still as the grader wrote it.
        """
        ours = _rows(versions)
        wanted = _rows(each for each in versions if not each.replaced)
        target = self._target()
        for table in self._tables:
            for cells in table.records.values() if table is not target else ():
                wanted.pop(cells["text id"], None)
        headings: Sequence[str] = COLUMNS
        rows: dict[int, Sequence[str]] = {1: COLUMNS}
        unneeded = []
        if target:
            headings, separator = target.headings, target.separator
            rows = {number: row.typed for number, row in target.rows.items()}
            for number, cells in target.records.items():
                if wanted.pop(cells["text id"], None) or cells["text id"] not in ours:
                    continue
                written = [clean(ours[cells["text id"]].get(name, "")) for name in headings]
                if [*filter(None, written)] == [*filter(None, target.rows[number].cells)]:
                    unneeded.append(rows.pop(number))
        if not wanted and not unneeded:
            return None
        new = sorted(wanted.values(), key=lambda row: int(row["question"]))
        lines = [*rows.values(), *([row.get(name, "") for name in headings] for row in new)]
        return to_csv(lines, separator).encode("utf-8-sig")

    def with_points(self, new: Mapping[str, Given], separator: str) -> bytes:
        """Return the CSV file with another table's points for texts that have none here."""
        headings: Sequence[str] = COLUMNS
        rows: dict[object, Sequence[object]] = {1: COLUMNS}
        places = {}
        if target := self._target():
            headings, separator = target.headings, target.separator
            rows = {number: row.typed for number, row in target.rows.items()}
            places = {cells["text id"]: number for number, cells in target.records.items()}
        for text_id, given in new.items():
            cells = given.table.records[given.row]
            theirs = [
                as_prose(cells[x]) if x == "answer" else as_text(cells.get(x, "")) for x in headings
            ]
            place = places.get(text_id, text_id)
            row = [*rows.get(place, theirs)]
            row += [""] * (len(headings) - len(row))
            row[headings.index("points")] = given.points
            row[headings.index("reason")] = as_text(given.reason) or row[headings.index("reason")]
            rows[place] = row
        return to_csv(rows.values(), separator).encode("utf-8-sig")

    def _target(self) -> DecisionTable | None:
        """Return the table in the CSV file, unless that is missing or empty."""
        tables = [each for each in self._tables if each.rows and self.path.exists()]
        return next((each for each in tables if each.path.samefile(self.path)), None)


def rewritten_answers(
    own: OwnSheet, files: Iterable[File], versions: Iterable[Version]
) -> dict[str, set[str]]:
    """Return the questions that each student has answered in several texts, by normalized ID.

    A version that was left out counts too, since an override may have been written for it.
    """
    texts: dict[tuple[str, str], set[str]] = defaultdict(set)
    for file in files:
        if file.work and file.work.sheet == own.name:
            for question, text in answers_in_words(own, file.work).items():
                texts[normalize_id(file.work.student), question].add(_normalized(text))
    for version in versions:
        grade = version.grade
        for mark in grade.marks:
            texts[normalize_id(grade.student.id), mark.question].add(_normalized(mark.in_words))
    found: dict[str, set[str]] = {}
    for (student, question), each in texts.items():
        if len(each - {""}) > 1:
            found.setdefault(student, set()).add(question)
    return found


def _rows(versions: Iterable[Version]) -> dict[str, dict[str, str]]:
    """Return the row that the grader writes for each text, by its text id."""
    rows = {}
    for version in versions:
        grade = version.grade
        student, name = as_text(grade.student.id), as_prose(grade.student.name)
        for number, mark in enumerate(grade.marks, 1):
            if mark.in_words:
                answer = mark.in_words[:_CELL_MAX] + " ..." * (len(mark.in_words) > _CELL_MAX)
                text_id = _text_id(grade, mark)
                values = (student, name, number, mark.possible, as_prose(answer), "", "", text_id)
                rows[text_id] = dict(zip(COLUMNS, map(str, values), strict=True))
    return rows


def _text_id(grade: Grade, mark: Mark) -> str:
    about = [normalize_id(grade.student.id), mark.question, _normalized(mark.in_words)]
    return f"text-{hashlib.sha256(json.dumps(about).encode()).hexdigest()[:12]}"


def _normalized(text: str) -> str:
    return " ".join(text.split())
