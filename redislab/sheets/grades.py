"""Write the exercise sheet grades: a table for the instructor and a feedback page per student."""

from __future__ import annotations

import csv
import io
import re
import zlib
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from redislab.sheets.feedback import page
from redislab.sheets.privacy import make_private_folder, writing_private
from redislab.sheets.records import Grade, Mark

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
    writer.writerow(["student", "name", "sheet", "points", "of", *question_headings, "notes"])
    for grade in grades:
        numbers = [grade.points, grade.possible, *(mark.points for mark in grade.marks)]
        shown = [f"{number:g}".replace(".", point) for number in numbers]
        if grade.held and (plain or not grade.marks):
            shown = ["", shown[1]]
        blank = [""] * (max_questions + 2 - len(shown))
        identity = (escape(grade.student.id), escape(grade.student.name), grade.sheet)
        writer.writerow([*identity, *shown, *blank, escape(notes_for_instructor(grade))])
    return out.getvalue()


def notes_for_instructor(grade: Grade) -> str:
    """Return everything that is noted about a grade, on one line."""
    notes = dict.fromkeys((*grade.remarks, *grade.notes))
    text = "; ".join(" ".join(each.split()).rstrip(".") for each in notes)
    return f"{NEEDS_REVIEW_MARKER}: {text}" if grade.held else text


@dataclass(frozen=True)
class QuestionResult:
    """Class statistics for one question. The last four fields count students."""

    sheet: str
    number: int
    question: str
    possible: int
    mean: float
    full: int
    partial: int
    zero: int
    blank: int


def by_question(grades: Sequence[Grade]) -> list[QuestionResult]:
    """Summarize each question over the graded notebooks that do not need review."""
    groups: dict[tuple[str, int, str, int], list[Mark]] = defaultdict(list)
    for grade in grades:
        for number, mark in enumerate(() if grade.held else grade.marks, 1):
            groups[grade.sheet, number, mark.question, mark.possible].append(mark)
    return [
        QuestionResult(
            *question,
            mean=round(sum(mark.points for mark in marks) / len(marks), 2),
            full=sum(mark.points == mark.possible for mark in marks),
            partial=sum(0 < mark.points < mark.possible for mark in marks),
            zero=sum(not mark.points and bool(mark.answer) for mark in marks),
            blank=sum(not mark.points and not mark.answer for mark in marks),
        )
        for question, marks in sorted(groups.items())
    ]


def question_table(results: Sequence[QuestionResult], *, separator: str = ",") -> str:
    """Return the results per question as CSV, with numbers as in `table`."""
    out = io.StringIO()
    writer = csv.writer(out, delimiter=separator, lineterminator="\r\n")
    writer.writerow(["sheet", "question", "name", "mean", "of", "full", "partial", "zero", "blank"])
    for each in results:
        mean = f"{each.mean:g}".replace(".", "," if separator == ";" else ".")
        counts = (each.full, each.partial, each.zero, each.blank)
        writer.writerow([each.sheet, each.number, each.question, mean, each.possible, *counts])
    return out.getvalue()


def as_text(cell: str) -> str:
    """Escape a cell so that a spreadsheet neither evaluates it nor drops digits."""
    text = " ".join(cell.split())
    if re.match(r"[=+\-@]", text) or re.fullmatch(r"0\d+|\d{12,}|\d+[eE]\d+|[\d./-]+", text):
        quoted = text.replace('"', '""')
        return text if re.fullmatch(r"[1-9]\d{0,10}", text) else f'="{quoted}"'
    return text


def write_pages(grades: Sequence[Grade], folder: Path) -> None:
    """Write a feedback page for each student with a graded notebook or an override.

    For any other student in `grades`, delete the page that an earlier run may have left.
    """
    make_private_folder(folder)
    paths = [folder / f"sheet-{x.sheet}-{safe_filename(x.student.id)}.html" for x in grades]
    with writing_private(paths):
        for grade, path in zip(grades, paths, strict=True):
            if grade.marks or grade.override is not None:
                path.write_text(page(grade), encoding="utf-8")
            else:
                path.unlink(missing_ok=True)  # a page from an earlier run would show a wrong grade


def safe_filename(student: str) -> str:
    """Convert a student ID into a file name component that is valid on any system."""
    part = re.sub(r"[^\w@.+-]+", "-", student).strip(".-")
    # The checksum keeps IDs apart that differ only in the replaced characters.
    return part if part == student else f"{part}-{zlib.crc32(student.encode()):08x}".lstrip("-")
