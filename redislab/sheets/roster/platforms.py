"""Recognize student rosters from an LMS (Canvas, Moodle, Blackboard), and their extra rows."""

import re
from collections.abc import Sequence
from enum import Enum

from redislab.sheets.roster.headings import (
    ALL_EMAIL_HEADINGS,
    FIRST_NAME_HEADINGS,
    LAST_NAME_HEADINGS,
    heading_set,
    normalize_heading,
)
from redislab.sheets.roster.table import Row

_MOODLE_ONLY_HEADINGS = heading_set("course total (real), last downloaded from this course")
_INSTITUTION_HEADINGS = heading_set(
    "institution, institución, istituzione, instituição, instituut, 机构"
)


class Format(Enum):
    """A kind of class list. The value is its name in messages."""

    PLAIN = "plain list"
    CANVAS = "Canvas gradebook"
    MOODLE_GRADES = "Moodle grade export"
    MOODLE_WORKSHEET = "Moodle grading worksheet"
    BLACKBOARD = "Blackboard gradebook"

    @property
    def platform(self) -> str:
        """The platform's name in lower case; "" for a plain list."""
        return "" if self is Format.PLAIN else self.value.split()[0].lower()


def detect(headings: Sequence[str], rows: Sequence[Row]) -> Format:
    """Detect the format of a list that isn't Moodle's worksheet, which `worksheet.py` knows."""
    plain = [normalize_heading(each) for each in headings]
    if not plain or not rows:
        return Format.PLAIN
    starts = plain[:2] == ["student", "id"] or plain[:3] == ["lastname", "firstname", "id"]
    if starts and "section" in plain:
        return Format.CANVAS
    if any(re.search(r"\[Total Pts:|[\] ]\|\d+$", each) for each in headings) or (
        "username" in plain and {"lastaccess", "availability"} & {*plain}
    ):
        return Format.BLACKBOARD
    if _MOODLE_ONLY_HEADINGS & {*plain} or any(each.endswith(" (Real)") for each in headings):
        return Format.MOODLE_GRADES
    # In other languages the shape gives it away: names, an address, and "Type: Item (Display)".
    if (FIRST_NAME_HEADINGS | LAST_NAME_HEADINGS) & {*plain[:2]} and ALL_EMAIL_HEADINGS & {*plain}:
        has_item = any(re.fullmatch(r"[^:]+: .+ \(\D+\)", each) for each in headings)
        if (
            has_item
            or _INSTITUTION_HEADINGS & {*plain}
            or export_time_column(headings, rows) is not None
        ):
            return Format.MOODLE_GRADES
    return Format.PLAIN


def participant_number(identifier: str) -> str:
    """The number in a Moodle worksheet's "Participant 501", which is also in folder names."""
    match = re.fullmatch(r"\D+(\d+)", identifier)
    return match[1] if match else ""


def export_time_column(headings: Sequence[str], rows: Sequence[Row]) -> int | None:
    """The last column of a Moodle grade export, if it holds the Unix time of the download."""
    last = len(headings) - 1
    times = {row.cell(last) for row in rows} - {""}
    alike = len({each[:7] for each in times}) == 1
    return last if alike and all(re.fullmatch(r"[12]\d{9}", each) for each in times) else None


def is_points_row(row: Row, headings: Sequence[str]) -> bool:
    """Whether this is the row in which Canvas gives each assignment's maximum."""
    untranslated = any(
        normalize_heading(cell) == "pointspossible"
        for cell in row.cells
        if "ossible" in cell.lower()
    )
    # In any language it is the one row with a label and numbers, but no ID, login or section.
    has_numbers = any(re.fullmatch(r"\d+[.,]\d\d", cell) for cell in row.cells[3:])
    is_canvas = [normalize_heading(each) for each in headings[:2]] == ["student", "id"]
    return untranslated or (is_canvas and row.line <= 3 and has_numbers and not any(row.cells[1:3]))


def added_by_platform(row: Row, headings: Sequence[str]) -> str:
    """Describe a row that the platform added to the class, or return ""."""
    if is_points_row(row, headings):
        return "Canvas's Points Possible row"
    if all(re.fullmatch(r"|Muted|(Manual|Automatic) Posting.*", cell) for cell in row.cells):
        return "Canvas's posting policy row"
    if any(cell.endswith("_previewuser") for cell in row.cells):
        return "Blackboard's preview user"
    if {normalize_heading(row.cell(0)), normalize_heading(row.cell(0) + row.cell(1))} & {
        "studenttest",
        "teststudent",
    } or any(len(cell) == 40 and re.fullmatch("[0-9a-f]+", cell) for cell in row.cells[:5]):
        # Its name is translated, but its login is a hash, and the registrar gave it no number.
        cells = {normalize_heading(heading): row.cell(at) for at, heading in enumerate(headings)}
        if {"sisloginid", "sisuserid", "section"} & {*cells} and not cells.get("sisuserid"):
            named = "test" in normalize_heading(row.cell(0) + row.cell(1))
            if named or ("sisuserid" in cells and len(cells.get("sisloginid", "")) == 40):
                return "Canvas's Test Student"
    return ""
