"""Format the exercise sheet grades as tables for the instructor, and name the feedback pages."""

import csv
import io
import re
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from redislab.sheets.grader.marks import Grade, Mark, Note
from redislab.sheets.submissions.file_names import safe_filename

NEEDS_REVIEW_MARKER = "NEEDS REVIEW"
"""Marks a grade that stays out of the gradebook."""


def table(grades: Sequence[Grade], *, separator: str = ",", plain: bool = False) -> str:
    """Return the grades as CSV, with a row for each student and sheet.

    Args:
        grades: The grades, in row order.
        separator: The cell separator. With a semicolon, numbers use a decimal comma, because
            spreadsheets that expect one also expect the other.
        plain: Write text unchanged, for a learning platform, and omit the provisional points of a
            grade that needs review. Otherwise, text that a spreadsheet would evaluate or strip of
            leading zeros is escaped.
    """
    max_questions = max((len(grade.marks) for grade in grades), default=0)
    point = "," if separator == ";" else "."
    escape = str if plain else as_text
    out = io.StringIO()
    writer = csv.writer(out, delimiter=separator, lineterminator="\r\n")
    question_headings = [f"question {number}" for number in range(1, max_questions + 1)]
    writer.writerow(
        ["student", "name", "sheet", "points", "of", *question_headings, "file", "notes"]
    )
    for grade in grades:
        numbers = [grade.points, grade.possible, *(mark.points for mark in grade.marks)]
        shown = [f"{number:g}".replace(".", point) for number in numbers]
        if not grade.is_final and (plain or not grade.marks):
            shown = ["", shown[1]]
        blank = [""] * (max_questions + 2 - len(shown))
        identity = (escape(grade.student.id), escape(grade.student.name), grade.sheet)
        notes = notes_for_instructor(grade)
        if not plain and as_text(notes).startswith("="):  # escaping costs the line breaks
            notes = as_text(notes)
        writer.writerow([*identity, *shown, *blank, grade.file, notes])
    return out.getvalue()


def notes_for_instructor(grade: Grade) -> str:
    """Return everything that is noted about a grade, an item per line, with the decisions first."""
    marked = [f"{NEEDS_REVIEW_MARKER}: {each}" for each in decisions(grade)]
    others = _items((*grade.remarks, *grade.notes))
    return "\n".join([*marked, *(each for each in others if each not in decisions(grade))])


def decisions(grade: Grade) -> list[str]:
    """Return what the instructor has to decide before a grade is final, each on one line."""
    return _items(grade.holds)


def _items(notes: Iterable[Note]) -> list[str]:
    return list(dict.fromkeys(" ".join(each.text.split()) for each in notes))


@dataclass(frozen=True)
class QuestionResult:
    """Class statistics for one question. The last five fields count students.

    Those whose answer is not final are only in `review`. Without any others, `mean` is None.
    """

    sheet: str
    number: int
    question: str
    possible: int
    mean: float | None
    full: int
    partial: int
    zero: int
    blank: int
    review: int


def by_question(grades: Sequence[Grade]) -> list[QuestionResult]:
    """Summarize each question over the students whose answer to it is final."""
    groups: dict[tuple[str, int, str, int], list[Mark]] = {}
    to_review: Counter[tuple[str, int, str, int]] = Counter()
    for grade in grades:
        for number, mark in enumerate(grade.marks, 1):
            question = (grade.sheet, number, mark.question, mark.possible)
            final = groups.setdefault(question, [])
            if mark.question in grade.open_questions:
                to_review[question] += 1
            else:
                final.append(mark)
    return [
        QuestionResult(
            *question,
            mean=round(sum(mark.points for mark in marks) / len(marks), 2) if marks else None,
            full=sum(mark.points == mark.possible for mark in marks),
            partial=sum(0 < mark.points < mark.possible for mark in marks),
            zero=sum(not mark.points and bool(mark.answer) for mark in marks),
            blank=sum(not mark.points and not mark.answer for mark in marks),
            review=to_review[question],
        )
        for question, marks in sorted(groups.items())
    ]


def question_table(results: Sequence[QuestionResult], *, separator: str = ",") -> str:
    """Return the results per question as CSV, with numbers as in `table`."""
    out = io.StringIO()
    writer = csv.writer(out, delimiter=separator, lineterminator="\r\n")
    counted = ("full", "partial", "zero", "blank", "review")
    writer.writerow(["sheet", "question", "name", "mean", "of", *counted])
    point = "," if separator == ";" else "."
    for each in results:
        mean = "" if each.mean is None else f"{each.mean:g}".replace(".", point)
        counts = (getattr(each, name) for name in counted)
        writer.writerow([each.sheet, each.number, each.question, mean, each.possible, *counts])
    return out.getvalue()


def failed_tests_table(grades: Sequence[Grade], *, separator: str = ",") -> str:
    """Return a CSV row for each of the instructor's tests that a student's answer didn't pass."""
    out = io.StringIO()
    writer = csv.writer(out, delimiter=separator, lineterminator="\r\n")
    writer.writerow(["student", "name", "question", "test", "line", "message"])
    for grade in grades:
        identity = (as_text(grade.student.id), as_text(grade.student.name))
        for number, mark in enumerate(grade.marks, 1):
            for test in mark.failed_tests:
                texts = map(as_prose, (test.cell, test.line, test.message))
                writer.writerow([*identity, number, *texts])
    return out.getvalue()


def as_prose(text: str) -> str:
    """Escape a text of any length, so that it stays text even after a spreadsheet has saved it."""
    text = re.sub(r"[\0-\x08\x0b-\x1f\ud800-\udfff]", " ", text).strip()
    is_value = not text[:1].isalpha() or text.casefold() in {"true", "false"}
    return f"'{text}" if text and is_value else text


def as_text(cell: str) -> str:
    """Escape a cell so that a spreadsheet neither evaluates it nor drops digits."""
    text = " ".join(cell.split())
    if re.match(r"[=+\-@]", text) or re.fullmatch(r"0\d+|\d{12,}|\d+[eE]\d+|[\d./-]+", text):
        quoted = text.replace('"', '""')
        return text if re.fullmatch(r"[1-9]\d{0,10}", text) else f'="{quoted}"'
    return text


def page_name(sheet: str, student: str) -> str:
    """Return the file name of the feedback page for a student ID."""
    return f"sheet-{sheet}-{safe_filename(student)}.html"
