"""Format the exercise sheet grades as tables for the instructor, and name the feedback pages."""

import csv
import io
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Literal

from redislab.sheets.grader.marks import Grade
from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions.file_names import safe_filename

NEEDS_REVIEW_MARKER = "NEEDS REVIEW"
"""Marks a grade that stays out of the gradebook."""

type _Row = list[str | float | None]


def table(
    grades: Sequence[Grade],
    late: Mapping[tuple[str, Student], str] | None = None,
    *,
    separator: str = ",",
    plain: bool = False,
) -> str:
    """Return the grades as CSV, with a row for each student and sheet.

    Args:
        grades: The grades, in row order.
        late: What the platform says about each late hand-in, by sheet and student.
        separator: The cell separator. With a semicolon, numbers use a decimal comma, because
            spreadsheets that expect one also expect the other.
        plain: Write text unchanged, for a learning platform, and omit the provisional points of a
            grade that needs review. Otherwise, text that a spreadsheet would evaluate or strip of
            leading zeros is escaped.
    """
    count = max((len(grade.marks) for grade in grades), default=0)
    questions = [f"question {number}" for number in range(1, count + 1)]
    # The number of questions varies, so scripts may count `file` and `notes` from the end.
    rows: list[_Row] = [
        ["student", "name", "sheet", "points", "of", *questions, "late", "file", "notes"]
    ]
    for grade in grades:
        total = None
        points: _Row = [None] * count
        if grade.is_final or (grade.marks and not plain):
            total = grade.points
            points[: len(grade.marks)] = [mark.points for mark in grade.marks]
        student, name, notes = grade.student.id, grade.student.name, notes_for_instructor(grade)
        lateness = (late or {}).get((grade.sheet, grade.student), "")
        if not plain:
            student, name, lateness = as_text(student), as_text(name), as_text(lateness)
            if as_text(notes).startswith("="):  # escaping costs the line breaks
                notes = as_text(notes)
        rows.append(
            [
                student,
                name,
                grade.sheet,
                total,
                grade.possible,
                *points,
                lateness,
                grade.file,
                notes,
            ]
        )
    return to_csv(rows, separator)


def notes_for_instructor(grade: Grade) -> str:
    """Return everything that is noted about a grade, an item per line, with the decisions first."""
    lines = {}
    for text in decisions(grade):
        lines[text] = f"{NEEDS_REVIEW_MARKER}: {text}"
    for note in (*grade.remarks, *grade.notes):
        text = " ".join(note.text.split())
        lines.setdefault(text, text)
    return "\n".join(lines.values())


def decisions(grade: Grade) -> list[str]:
    """Return what the instructor has to decide before a grade is final, each on one line."""
    return list(dict.fromkeys(" ".join(each.text.split()) for each in grade.holds))


@dataclass
class QuestionResult:
    """Class statistics for one question. Students whose answer isn't final are only in `review`."""

    sheet: str
    number: int
    question: str
    possible: int
    total: float = 0
    full: int = 0
    partial: int = 0
    zero: int = 0
    blank: int = 0
    review: int = 0

    @property
    def mean(self) -> float | None:
        """The mean of the final points, if there are any."""
        count = self.full + self.partial + self.zero + self.blank
        if not count:
            return None
        return round(self.total / count, 2)


def by_question(grades: Sequence[Grade]) -> list[QuestionResult]:
    """Summarize each question over the students whose answer to it is final."""
    results: dict[tuple[str, int, str, int], QuestionResult] = {}
    for grade in grades:
        for number, mark in enumerate(grade.marks, 1):
            key = (grade.sheet, number, mark.question, mark.possible)
            result = results.setdefault(key, QuestionResult(*key))
            if mark.question in grade.open_questions:
                result.review += 1
                continue
            result.total += mark.points
            if mark.points == mark.possible:
                result.full += 1
            elif mark.points:
                result.partial += 1
            elif mark.answer:
                result.zero += 1
            else:
                result.blank += 1
    return [results[key] for key in sorted(results)]


def question_table(results: Sequence[QuestionResult], *, separator: str = ",") -> str:
    """Return the results per question as CSV, with numbers as in `table`."""
    counted = ("full", "partial", "zero", "blank", "review")
    rows: list[_Row] = [["sheet", "question", "name", "mean", "of", *counted]]
    for each in results:
        counts = (each.full, each.partial, each.zero, each.blank, each.review)
        rows.append([each.sheet, each.number, each.question, each.mean, each.possible, *counts])
    return to_csv(rows, separator)


def failed_tests_table(grades: Sequence[Grade], *, separator: str = ",") -> str:
    """Return a CSV row for each of the instructor's tests that a student's answer didn't pass."""
    rows: list[_Row] = [["student", "name", "question", "test", "line", "message"]]
    for grade in grades:
        identity = (as_text(grade.student.id), as_text(grade.student.name))
        for number, mark in enumerate(grade.marks, 1):
            for test in mark.failed_tests:
                texts = map(as_prose, (test.cell, test.line, test.message))
                rows.append([*identity, number, *texts])
    return to_csv(rows, separator)


def to_csv(
    rows: Iterable[Iterable[object]], separator: str = ",", quoting: Literal[0, 1] = 0
) -> str:
    """Return rows as CSV. With a semicolon, numbers have a decimal comma."""
    out, point = io.StringIO(), "," if separator == ";" else "."
    for row in rows:
        cells = list(row)
        for at, cell in enumerate(cells):
            if isinstance(cell, float):
                cells[at] = f"{cell:g}".replace(".", point)
        csv.writer(out, delimiter=separator, quoting=quoting).writerow(cells)
    return out.getvalue()


def as_prose(text: str) -> str:
    """Escape a text of any length, so that it stays text even after a spreadsheet has saved it."""
    text = re.sub(r"[\0-\x08\x0b-\x1f\ud800-\udfff]", " ", text).strip()
    is_value = not text[:1].isalpha() or text.casefold() in {"true", "false"}
    if text and is_value:
        return f"'{text}"
    return text


def as_text(cell: str) -> str:
    """Escape a cell so that a spreadsheet neither evaluates it nor drops digits."""
    text = " ".join(cell.split())
    if re.fullmatch(r"[1-9]\d{0,10}", text):  # a spreadsheet shows such a number as it is
        return text
    if re.match(r"[=+\-@]", text) or re.fullmatch(r"\d+[eE]\d+|[\d./-]+", text):
        return '="' + text.replace('"', '""') + '"'
    return text


def from_text(cell: str) -> str:
    """Undo the escaping of `as_text`."""
    return cell[2:-1].replace('""', '"') if cell.startswith('="') else cell


def page_name(sheet: str, student: str) -> str:
    """Return the file name of the feedback page for a student ID."""
    return f"sheet-{sheet}-{safe_filename(student)}.html"
