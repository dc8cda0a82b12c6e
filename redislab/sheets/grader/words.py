"""The table in which an instructor grades answers in words.

Its last column names a student's text by a checksum. So points belong to the text that they were
given for, however a spreadsheet sorts the rows or changes the other cells.
"""

import csv
import hashlib
import io
import json
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path

from redislab.sheets.grader.grades import as_prose, as_text
from redislab.sheets.grader.marks import Grade, Mark
from redislab.sheets.grader.own_marks import answers_in_words
from redislab.sheets.grader.results import Version
from redislab.sheets.own_sheet import OwnSheet
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.archives import File
from redislab.sheets.submissions.tables import Table, parse_points
from redislab.textfiles import TableEncoding

COLUMNS = ("student", "name", "question", "of", "answer", "points", "reason", "text id")
_CELL_MAX = 30_000  # Excel takes 32,767 characters


class WordsTable:
    """The table of one sheet, which may not exist yet.

    Raises:
        TableError: The file has bad rows.
    """

    def __init__(self, path: Path, encoding: TableEncoding = None) -> None:
        self.path = path
        self._table = Table(path, encoding) if path.exists() else None
        self._given: dict[str, tuple[int, float, str]] = {}
        if self._table is None:
            return
        self._table.require_headings(("points", "reason", "text id"), COLUMNS)
        problems = []
        for number, cells in self._table.records():
            try:
                self._read(number, defaultdict(str, cells))
            except ValueError as problem:
                problems.append((number, str(problem)))
        self._table.reject(problems)

    def _read(self, number: int, cells: dict[str, str]) -> None:
        if cells[""]:
            raise ValueError("it has more cells than headings; put text with a comma in quotes")
        if not cells["points"]:
            return
        if not cells["text id"]:
            raise ValueError("its text id is missing, which says what the points are for")
        new = (number, parse_points(cells["points"]), cells["reason"])
        if (old := self._given.setdefault(cells["text id"], new))[1] != new[1]:
            raise ValueError(f"row {old[0]} gives the same text other points")

    def apply(self, version: Version) -> Version:
        """Return a version with the points for its texts.

        Raises:
            TableError: A row has more points than its question, or negative ones.
        """
        grade, marks, settled = version.grade, [], set()
        for mark in grade.marks:
            given = self._given.get(_text_id(grade, mark)) if mark.in_words else None
            if given is None or self._table is None:
                marks.append(mark)
                continue
            number, points, reason = given
            if not 0 <= points <= mark.possible:
                self._table.reject([(number, f"the points must be from 0 to {mark.possible}")])
            marks.append(replace(mark, points=points, words=reason, is_pending=False))
            settled.add(mark.question)
        notes, holds = (
            tuple(x for x in each if x.question not in settled)
            for each in (grade.notes, grade.holds)
        )
        return replace(version, grade=replace(grade, marks=tuple(marks), notes=notes, holds=holds))

    def updated(self, versions: Sequence[Version], separator: str) -> bytes | None:
        """Return the file with a row for each text that counts, or None if it is that already.

        A row in which the instructor has written always stays.
        """
        texts = {
            _text_id(grade, mark): (number, grade, mark)
            for grade in (each.grade for each in versions if not each.replaced)
            for number, mark in enumerate(grade.marks, 1)
            if mark.in_words
        }
        old, headings = [list(COLUMNS)], list(COLUMNS)
        kept = [*old]
        if self._table and self._table.rows:
            old, headings = list(self._table.rows.values()), self._table.headings
            separator, kept = self._table.separator, old[:1]
            ours = set(COLUMNS) - {"points", "reason"}
            for number, cells in self._table.records():
                is_edited = any(cell for heading, cell in cells.items() if heading not in ours)
                if texts.pop(cells.get("text id", ""), None) or is_edited:
                    kept.append(self._table.rows[number])
        for text_id, (number, grade, mark) in sorted(texts.items(), key=lambda x: x[1][0]):
            answer = mark.in_words[:_CELL_MAX] + " ..." * (len(mark.in_words) > _CELL_MAX)
            student, name = as_text(grade.student.id), as_prose(grade.student.name)
            values = (student, name, number, mark.possible, as_prose(answer), "", "", text_id)
            row = dict(zip(COLUMNS, map(str, values), strict=True))
            kept.append([row.get(heading, "") for heading in headings])
        if kept == old:
            return None
        out = io.StringIO()
        csv.writer(out, delimiter=separator).writerows(kept)
        return out.getvalue().encode("utf-8-sig")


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
    for grade in (each.grade for each in versions):
        for mark in grade.marks:
            texts[normalize_id(grade.student.id), mark.question].add(_normalized(mark.in_words))
    found: dict[str, set[str]] = {}
    for (student, question), each in texts.items():
        if len(each - {""}) > 1:
            found.setdefault(student, set()).add(question)
    return found


def _text_id(grade: Grade, mark: Mark) -> str:
    about = [normalize_id(grade.student.id), mark.question, _normalized(mark.in_words)]
    return f"text-{hashlib.sha256(json.dumps(about).encode()).hexdigest()[:12]}"


def _normalized(text: str) -> str:
    return " ".join(text.split())
