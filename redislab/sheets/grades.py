"""What an instructor gets back: grades for a spreadsheet, and a page for each student."""

from __future__ import annotations

import csv
import io
import re
import zlib
from collections.abc import Sequence
from pathlib import Path

from redislab.sheets.feedback import page
from redislab.sheets.records import Grade


def table(grades: Sequence[Grade], *, separator: str = ",", plain: bool = False) -> str:
    """The grades as CSV, a row for each student and sheet.

    Args:
        grades: in the order of the rows.
        separator: between the cells. With a semicolon, numbers have a decimal comma: a spreadsheet
            that wants the one also wants the other.
        plain: Writes all text as it is, for a learning platform. Otherwise text that a spreadsheet
            would calculate with, or strip of its zeros, is written so that it stays text.
    """
    most = max((len(grade.marks) for grade in grades), default=0)
    point = "," if separator == ";" else "."
    said = str if plain else as_text
    out = io.StringIO()
    writer = csv.writer(out, delimiter=separator, lineterminator="\r\n")
    asked = [f"question {number}" for number in range(1, most + 1)]
    writer.writerow(["student", "name", "sheet", "points", "of", *asked, "notes"])
    for grade in grades:
        numbers = [grade.points, grade.possible, *(mark.points for mark in grade.marks)]
        shown = [f"{number:g}".replace(".", point) for number in numbers]
        blank = [""] * (most - len(grade.marks))
        who = (said(grade.student.id), said(grade.student.name), grade.sheet)
        writer.writerow([*who, *shown, *blank, said("; ".join(grade.notes))])
    return out.getvalue()


def as_text(cell: str) -> str:
    """A cell that a spreadsheet shows as it is, and neither calculates with nor shortens."""
    text = " ".join(cell.split())
    if re.match(r"[=+\-@]", text) or re.fullmatch(r"0\d+|\d{12,}|\d+[eE]\d+|[\d./-]+", text):
        quoted = text.replace('"', '""')
        return text if re.fullmatch(r"[1-9]\d{0,10}", text) else f'="{quoted}"'
    return text


def write_pages(grades: Sequence[Grade], folder: Path) -> None:
    """Write a page of feedback for each student who handed something in."""
    folder.mkdir(parents=True, exist_ok=True)
    for grade in grades:
        if grade.marks:
            name = f"sheet-{grade.sheet}-{file_part(grade.student.id)}.html"
            (folder / name).write_text(page(grade), encoding="utf-8")


def file_part(student: str) -> str:
    """A student's number as a part of a file's name, on any system."""
    part = re.sub(r"[^\w@.+-]+", "-", student).strip(".-")
    # Two names that differ in other characters only are two files.
    return part if part == student else f"{part}-{zlib.crc32(student.encode()):08x}".lstrip("-")
