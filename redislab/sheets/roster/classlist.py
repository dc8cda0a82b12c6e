"""Read the student roster for exercise sheets: a Canvas, Moodle or Blackboard export, or a list.

The file has a row for each student, with a unique ID and optionally a name. Everything else varies:
separators, encodings, the language of the headings, titles, totals and signatures. The `roster`
package has the steps; this module combines them.
"""

import re
from collections import Counter
from dataclasses import dataclass, field, replace
from pathlib import Path

from redislab.sheets.roster.columns import Layout, detect_layout
from redislab.sheets.roster.files import read_table
from redislab.sheets.roster.headings import id_rank, is_known, normalize_heading
from redislab.sheets.roster.platforms import Format, added_by_platform, participant_number
from redislab.sheets.roster.rows import ValuePattern, non_student_reason
from redislab.sheets.roster.table import ClassListError, Row
from redislab.sheets.roster.workbook import UNCALCULATED
from redislab.sheets.seeds import normalize_id, without_float_suffix

__all__ = ["ClassListError", "Roster", "Student", "read_roster"]

_EMPTY_CELL_MARKERS = frozenset({"", "-", "--", "\u2013", "\u2014", "?", "n/a"})
_CODE_FENCE = re.compile(r"(`{3,}|~{3,}) ?\w*")  # around a list that was copied from Markdown
_SPREADSHEET_ERROR = re.compile(r"#(N/A|NAME\?|[A-Z/0]+!)")
_LOST_CHARACTERS = (
    "Excel's plain CSV format writes ? for characters that it can't store, such as Chinese ones."
    ' Save the original list again as "CSV UTF-8" or .xlsx'
)


@dataclass(frozen=True)
class Student:
    """A student in the class.

    Attributes:
        id: The unique ID, as written in the list, but 4711 for 4711.0.
        name: The name, or "" if the list has none.
        row: The row's number in a spreadsheet.
        aliases: Other identifiers in the row: the platform's user ID, a login, an email address.
    """

    id: str
    name: str = ""
    row: int = 0
    aliases: tuple[str, ...] = field(default=(), compare=False)

    def __str__(self) -> str:
        return self.id


@dataclass(frozen=True)
class Roster:
    """A parsed class list and the details of how it was read.

    Attributes:
        students: The students, in list order.
        layout: The headings, the rows, and the columns that were chosen.
        remarks: Skipped rows and warnings, one line each.
        separator: The cell separator of the file; a comma for a workbook.
    """

    students: list[Student]
    layout: Layout = field(repr=False)
    remarks: tuple[str, ...] = ()
    separator: str = ","

    @property
    def platform(self) -> str:
        """The exporting platform: "canvas", "moodle", "blackboard", or "" if unknown."""
        return self.layout.format.platform

    def describe(self) -> str:
        """Report which columns hold the ID and the name, and which rows were skipped and why."""
        layout, first, count = self.layout, self.students[0], len(self.students)
        names = " and ".join(map(layout.label, layout.names))
        example = next((f", such as {each.name}" for each in self.students if each.name), "")
        lines = [
            f"Class list: {count} student{'s' * (count != 1)} ({layout.format.value})",
            f"ID: {layout.label(layout.ids[0])}, such as {first.id}",
            f"Name: {names}{example}" if names else "Name: none; choose one with --name-column",
            *self.remarks,
        ]
        # Students write their own names, and a terminal obeys control characters.
        return "\n  ".join(re.sub(r"[\x00-\x1f\x7f-\x9f]", "?", line) for line in lines)


def read_roster(
    path: Path,
    *,
    id_column: str | None = None,
    name_column: str | None = None,
    encoding: str | None = None,
) -> Roster:
    """Read a class list from delimited text or an .xlsx workbook.

    Args:
        path: The file to read.
        id_column: The heading of the ID column, or its number from 1.
        name_column: The same for the names; separate several columns with commas.
        encoding: The encoding of a file that isn't Unicode.

    Raises:
        TableError: The file is not a class list, or two rows have the same student.
    """
    file = read_table(path, encoding, is_known)
    if not file.sheets:
        raise ClassListError(f"{path} is empty")
    title, *others = file.sheets
    if others:
        title = min(file.sheets, key=lambda x: _rank(file.sheets[x], id_column, name_column))
    notes = [file.note] if file.note else []
    try:
        roster = _from_rows(file.sheets[title], id_column, name_column)
    except ClassListError as problem:  # a wrong encoding hides the headings
        where = title and f'worksheet "{title}": '
        raise ClassListError("\n  ".join([f"{path}: {where}{problem}", *notes])) from None
    if unread := ", ".join(f'"{each}"' for each in file.sheets if each != title):
        notes.append(f'Read worksheet "{title}" only, and not {unread}.')
    return replace(roster, remarks=(*notes, *roster.remarks), separator=file.separator)


def _rank(rows: list[Row], id_column: str | None, name_column: str | None) -> int:
    """Rank a worksheet: first one with a heading for IDs, then one with any known heading."""
    try:
        layout = detect_layout(rows, id_column, name_column)
    except ClassListError:
        return 3
    if id_rank(layout.heading(layout.ids[0])) is not None:
        return 0
    return 1 if layout.headings else 2


def _from_rows(rows: list[Row], id_column: str | None, name_column: str | None) -> Roster:
    """Build a roster from a table's rows, skipping those that are not students."""
    skipped = [(row, "a Markdown code fence") for row in rows if _is_fence(row)]
    rows = [row for row in rows if not _is_fence(row)]
    if not rows:
        raise ClassListError("it lists no students")
    layout = detect_layout(rows, id_column, name_column)
    patterns = {at: ValuePattern(layout.values(at)) for at in layout.ids}
    skipped += [(row, "a title or heading above the students") for row in layout.titles]
    found: list[tuple[Row, int]] = []
    for row in layout.rows:
        # Only the student with a blank ID falls back to another column. Switching columns for
        # the whole class would change every sheet as soon as one such student enrolls.
        column = next((at for at in layout.ids if _cell_value(row, at)), layout.ids[0])
        reason = _skip_reason(row, column, layout, patterns[column])
        if reason:
            skipped.append((row, reason))
        else:
            _check_id(row, column)
            found.append((row, column))
    if not found:
        raise ClassListError("it has headings but no students")
    used = {column for _, column in found}
    layout.ids = [at for at in dict.fromkeys(layout.ids) if at in used]
    students, remarks = [], []
    for row, column in found:
        identifier = _identifier(row, column)
        students.append(Student(identifier, _name(row, layout), row.line, _aliases(row, layout)))
        if column != layout.ids[0]:
            remarks.append(
                f"Row {row.line} has nothing in {layout.label(layout.ids[0])}, so its ID is"
                f" {identifier} from {layout.label(column)}."
            )
    _check_unique(students)
    remarks += [f"Skipped row {row.line} ({reason}): {row}" for row, reason in skipped]
    remarks += layout.warnings
    if damaged := [row for row in layout.rows if _has_lost_name(row, layout)]:
        more = f" and {len(damaged) - 1} more" if damaged[1:] else ""
        remarks.append(
            f"Warning: there are question marks in the name in row {damaged[0].line}{more}."
            f" {_LOST_CHARACTERS}."
        )
    return Roster(_with_unique_aliases(students), layout, tuple(remarks))


def _has_lost_name(row: Row, layout: Layout) -> bool:
    """Return whether a row has question marks in place of a name's characters."""
    if layout.names:
        return any("?" in row.cell(at) for at in layout.names)
    # The heading of the names may be lost too, so they could be in any column.
    return re.search(r"\? ?\?", " ".join(row.cells)) is not None


def _is_fence(row: Row) -> bool:
    return bool(_CODE_FENCE.fullmatch(row.cell(0))) and not any(row.cells[1:])


def _skip_reason(row: Row, column: int, layout: Layout, pattern: ValuePattern) -> str:
    filled = [(at, cell) for at, cell in enumerate(row.cells) if cell]
    if all(cell == layout.heading(at) for at, cell in filled):
        return "the headings again"
    name = _name(row, layout) if set(layout.names) - {column} else None
    return added_by_platform(row, layout.headings) or non_student_reason(
        row, _cell_value(row, column), name, pattern
    )


def _cell_value(row: Row, column: int) -> str:
    cell = row.cell(column)
    return "" if cell.casefold() in _EMPTY_CELL_MARKERS else cell


def _identifier(row: Row, column: int) -> str:
    return without_float_suffix(_cell_value(row, column))


def _check_id(row: Row, column: int) -> None:
    """Raise ClassListError if a row's student ID is missing or was mangled by a spreadsheet."""
    value = _cell_value(row, column)
    if not value:
        raise ClassListError(
            f"row {row.line} has no student number in column {column + 1}: {row}; fill it in, or"
            " delete the row if it is not a student"
        )
    if re.fullmatch(r"\d([.,]\d+)?[eE]\+\d+", value):
        raise ClassListError(
            f"row {row.line}: {value} is a long number mangled by a spreadsheet; format the"
            " column as text, and save the list again"
        )
    if value == UNCALCULATED:
        raise ClassListError(
            f"row {row.line}: the ID is a formula without a stored result; open the workbook in"
            " your spreadsheet program, and save it again"
        )
    if _SPREADSHEET_ERROR.fullmatch(value):
        raise ClassListError(f"row {row.line}: the ID is the spreadsheet error {value}")


def _name(row: Row, layout: Layout) -> str:
    """Return the student's name, joined from the row's name columns."""
    parts = (_cell_value(row, at) for at in layout.names)
    return " ".join(part for part in parts if part and not _SPREADSHEET_ERROR.fullmatch(part))


def _aliases(row: Row, layout: Layout) -> tuple[str, ...]:
    """Return all identifiers in a student's row, such as platform ID, login and email."""
    values = [_identifier(row, at) for at in layout.identifiers]
    if layout.format is Format.MOODLE_WORKSHEET:
        values[0] = participant_number(values[0])
    usable = (x for x in values if normalize_heading(x) and not _SPREADSHEET_ERROR.fullmatch(x))
    return tuple(dict.fromkeys(usable))


def _with_unique_aliases(students: list[Student]) -> list[Student]:
    """Drop the aliases that repeat a student's ID, or that several students share."""
    counts = Counter(alias for each in students for alias in {*map(normalize_id, each.aliases)})
    unique = []
    for each in students:
        aliases = tuple(a for a in each.aliases if a != each.id and counts[normalize_id(a)] == 1)
        unique.append(replace(each, aliases=aliases))
    return unique


def _check_unique(students: list[Student]) -> None:
    seen: dict[str, Student] = {}
    for each in students:
        other = seen.setdefault(normalize_id(each.id), each)
        if other is not each:
            cause = f". {_LOST_CHARACTERS}" if "?" in each.id else ""
            raise ClassListError(
                f"rows {other.row} and {each.row} are the same student, {each.id}; if they are"
                f" not, choose another column with --id-column{cause}"
            )
