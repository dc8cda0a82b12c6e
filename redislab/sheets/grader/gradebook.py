"""Write exercise sheet points as a gradebook file for an LMS (Canvas, Moodle or Blackboard).

The file has the columns that identify students, a single column of grades, and only the rows that
change. Importing any other cell, even an empty one, would undo a change made since the download.
"""

import csv
import re
import unicodedata
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from redislab.sheets.grader.grades import as_text, to_csv
from redislab.sheets.roster.classlist import ClassListError, Roster, Student
from redislab.sheets.roster.columns import Layout
from redislab.sheets.roster.headings import (
    ALL_EMAIL_HEADINGS,
    ALL_LOGIN_HEADINGS,
    heading_set,
    normalize_heading,
)
from redislab.sheets.roster.platforms import Format, export_time_column, is_points_row
from redislab.sheets.roster.table import Row
from redislab.sheets.seeds import without_float_suffix

_NO = heading_set(
    "no, nein, non, não, nee, nej, ne, nu, ez, hayır, нет, ні, όχι, لا, نہیں, 否, 아니오"  # noqa: RUF001
)
_NON_POINT_GRADE_TYPES = heading_set(
    "percentage, letter, feedback, prozent, prozentwert, note, pourcentage, lettre, porcentaje,"
    "letra, retroalimentación"
)
_COMPUTED_COLUMN_HEADING = re.compile(
    r"(Current|Final) (Score|Points|Grade)$|^Course total|^(Weighted )?Total \[|Total Pts: up to"
)
_EMPTY_CELLS = frozenset({"", "-"})
# Blackboard's. It adds the grade of an earlier attempt, if there is one: "Needs Grading(85.00)".
_PLACEHOLDER = re.compile(r"(?i)(?:needs grading|needs marking|in progress)\s*(?:\((.+)\))?")


@dataclass(frozen=True)
class Mismatch:
    """A value in an exported cell, and the student's points on the same scale."""

    cell: str
    points: str


@dataclass(frozen=True)
class Export:
    """A gradebook to import.

    Attributes:
        data: The CSV file.
        notes: What is in it, and how to import it.
        warnings: Which grades won't arrive on the platform.
        replaced: The grades that it replaces.
        kept: The cells that differ, but stay.
        is_replaceable: Whether `replace_grades` would change one of those.
    """

    data: bytes
    notes: Sequence[str]
    warnings: Sequence[str]
    replaced: Mapping[Student, Mismatch]
    kept: Mapping[Student, Mismatch]
    is_replaceable: bool


def export(
    roster: Roster,
    item: str,
    possible: float,
    points: Mapping[str, float | None],
    *,
    column: str | None = None,
    replace_grades: bool = False,
    missing: Collection[str] = (),
) -> Export:
    """Fill in one gradebook item. Points are scaled if the export shows another maximum.

    Args:
        roster: The class list, ideally a fresh export from the platform.
        item: The name of the gradebook item, such as "Sheet 3".
        possible: The sheet's maximum points.
        points: The points by `Student.id`. A student who has none keeps their cell.
        column: The column to fill, by heading or number, if it is not named like `item`.
        replace_grades: Whether points replace a number. Text, such as an excuse, always stays.
        missing: The IDs whose 0 only says that nothing was handed in. It fills only an empty cell.

    Raises:
        ClassListError: The column is missing, ambiguous, or cannot take points. This does not
            depend on `points`, so a call with no points detects it before any grading.
    """
    draft = _Draft(roster, item, possible, column, points, missing, replace_grades)
    write = {
        Format.CANVAS: _export_canvas,
        Format.MOODLE_GRADES: _export_moodle_grades,
        Format.MOODLE_WORKSHEET: _export_moodle_worksheet,
        Format.BLACKBOARD: _export_blackboard,
        Format.PLAIN: _export_plain,
    }[roster.layout.format]
    data = write(draft).encode()
    old = [_grade_in(kept.cell) for each, kept in draft.kept.items() if each.id not in missing]
    is_replaceable = any(each is not None for each in old)
    return Export(data, draft.notes, draft.warnings, draft.replaced, draft.kept, is_replaceable)


@dataclass
class _Draft:
    """The arguments of `export`, the column to fill, its new cells, and the notes so far."""

    roster: Roster
    item: str
    possible: float
    choice: str | None
    points: Mapping[str, float | None]
    missing: Collection[str]
    replace_grades: bool

    def __post_init__(self) -> None:
        self.layout, item = self.roster.layout, self.item
        self.kept: dict[Student, Mismatch] = {}
        self.replaced: dict[Student, Mismatch] = {}
        self.warnings: list[str] = []
        by_line = {row.line: row for row in self.layout.rows}
        self.rows = {each: by_line[each.row] for each in self.roster.students}
        self.column = _grade_column(self.layout, item, self.choice)
        self.heading = item
        self.notes: list[str] = []
        if self.column is not None:
            self.heading = self.layout.heading(self.column) or item
            self.notes.append(f"Filled in {self.layout.label(self.column)}.")
            return
        self.notes.append(f'Added the column "{item}", because the class list has none for it.')
        for at, heading in enumerate(self.layout.headings, 1):
            if _tokens(item) in _tokens(heading):
                self.notes.append(f'If "{heading}" is this sheet, pass --gradebook-column {at}.')

    def _may_replace(self, student: Student, cell: str) -> bool:
        if cell in _EMPTY_CELLS:
            return True
        if student.id in self.missing:
            return False  # the platform has a grade or a hand-in that the grader hasn't seen
        if _grade_in(cell) is not None:
            return self.replace_grades
        return _PLACEHOLDER.fullmatch(cell) is not None

    def grades(self, maximum: float | None = None) -> dict[Student, str]:
        """Return the cells that change, scaled to the platform's `maximum` if it has one."""
        factor = 1.0
        if maximum and self.possible and maximum != self.possible:
            factor = maximum / self.possible
            self.notes.append(
                f"The sheet has {self.possible:g} points and the gradebook's maximum is"
                f" {maximum:g}, so the points are scaled: {self.possible:g} becomes {maximum:g}."
            )
        cells = {}
        for student in self.rows:
            earned = self.points.get(student.id)
            if earned is None:
                continue
            old, new = self.exported(student), _format_points(earned * factor)
            if _grade_in(old) == float(new):
                continue
            if not self._may_replace(student, old):
                self.kept[student] = Mismatch(old, new)
                continue
            cells[student] = new
            if _grade_in(old) is not None:
                self.replaced[student] = Mismatch(old, new)
        self.notes.append(f"It changes {len(cells)} of {len(self.rows)} cells.")
        return cells

    def exported(self, student: Student) -> str:
        """Return the grade cell that the class list has for a student."""
        if self.column is None:
            return ""
        return self.rows[student].cell(self.column)

    def warn(self, text: str, students: Sequence[Student]) -> None:
        """Add a warning that lists students, if there are any."""
        if students:
            self.warnings.append(f"{text}: {', '.join(map(str, students))}.")

    def students_without(self, column: int) -> list[Student]:
        """Return the students whose cell in a column is blank."""
        return [student for student, row in self.rows.items() if not row.cell(column)]

    def cell(self, row: Row, column: int) -> str:
        """Return a cell of the class list. A platform doesn't find the user 4711 under 4711.0."""
        text = row.cell(column)
        if column in self.layout.identifiers:
            return without_float_suffix(text)
        return text

    def table(
        self, columns: Sequence[int | None], grades: Mapping[Student, str]
    ) -> list[list[str]]:
        """Return the headings and a row per grade. None in `columns` is the grade column."""
        keys = set(self.layout.identifiers) - set(self.layout.names)
        by_column = []
        for at in columns:
            if at is None:
                by_column.append([_escape_formula(self.heading), *grades.values()])
                continue
            cells = [_escape_formula(self.layout.heading(at))]
            for student in grades:
                text = self.cell(self.rows[student], at)
                # The platform matches identifiers exactly, and these characters call no function.
                if at not in keys or not re.fullmatch(r"[\w.@+-]+", text):
                    text = _escape_formula(text)
                cells.append(text)
            by_column.append(cells)
        return list(map(list, zip(*by_column, strict=True)))

    def identity_columns(self) -> list[int]:
        """Return the columns with names and identifiers."""
        return sorted({*self.layout.names, *self.layout.identifiers})


def _export_canvas(draft: _Draft) -> str:
    layout = draft.layout
    # Canvas recognizes its student columns by position, up to and including Section.
    identity = range(layout.columns_with(heading_set("section"))[0] + 1)
    maximum = None
    if draft.column is None:
        maximum = draft.possible
        draft.notes.append(
            f"Canvas will ask about the new column: make it an assignment with {maximum:g} points."
        )
    else:
        for row in layout.rows:
            if is_points_row(row, layout.headings):
                maximum = _number(row.cell(draft.column))
                break
    if not maximum:
        draft.notes.append(_unknown_maximum_note(draft))
    table = draft.table([*identity, None], draft.grades(maximum))
    if maximum is not None:  # importing this row sets the assignment's maximum
        table.insert(1, ["Points Possible", *[""] * (len(identity) - 1), _format_points(maximum)])
    draft.notes.append("In Canvas, open Grades, choose Import, and review the changes it lists.")
    return to_csv(table)


def _export_moodle_grades(draft: _Draft) -> str:
    layout = draft.layout
    emails = layout.columns_with(ALL_EMAIL_HEADINGS)
    # Moodle matches users by one field, and an ID number is optional.
    key = min(
        layout.identifiers, key=lambda at: (len(draft.students_without(at)), at not in emails)
    )
    # With this column, Moodle refuses to overwrite grades that changed after the export.
    exported = export_time_column(layout.headings, list(draft.rows.values()))
    columns = [*draft.identity_columns(), None]
    grades = draft.grades()
    unmatched = [student for student in draft.students_without(key) if student in grades]
    draft.warn(f'Moodle cannot match students without "{layout.heading(key)}"', unmatched)
    for student in unmatched:
        del grades[student]
        draft.replaced.pop(student, None)
    target = "a new grade item" if draft.column is None else "its grade item"
    draft.notes += [
        _unknown_maximum_note(draft),
        (
            "In Moodle, open Grades, Import, CSV file (UTF-8, comma). Identify users by"
            f' "{layout.heading(key)}" under both Map from and Map to, map "{draft.heading}" to'
            f" {target}, and ignore the other columns."
        ),
    ]
    if exported is not None:
        columns.append(exported)
        draft.notes.append(
            "Moodle refuses the file if one of these grades changed after the export, as it has"
            " when you regrade: export again, or check Force import."
        )
    return to_csv(draft.table(columns, grades))


def _export_moodle_worksheet(draft: _Draft) -> str:
    layout, first = draft.layout, draft.rows[draft.roster.students[0]]
    at_maximum, graded = layout.worksheet_column("maximum"), layout.worksheet_column("graded")
    maximum = None if at_maximum is None else _number(first.cell(at_maximum))
    if not maximum:
        draft.notes.append(_unknown_maximum_note(draft))
    # The later columns have the online text and the feedback, which would be imported too.
    editable = layout.worksheet_column("can_be_changed")
    assert draft.column is not None
    last = max(draft.column, at_maximum or 0, editable or 0)
    times = filter(None, [layout.worksheet_column("submitted"), graded])
    columns = [None if at == draft.column else at for at in sorted({*range(last + 1), *times})]
    grades = draft.grades(maximum)
    table = draft.table(columns, grades)
    # Moodle's importer tests the parsed number for truth, so no spelling of 0 gets through.
    zeros = [student for student, grade in grades.items() if float(grade) == 0]
    draft.warn("Recent versions of Moodle skip a grade of 0, so enter it by hand for", zeros)
    if editable is not None:
        no = _word_for_no([row.cell(editable) for row in draft.rows.values()])
        locked = [student for student in grades if draft.rows[student].cell(editable) == no]
        says = f'"{layout.heading(editable)}" says "{no}" for'
        draft.warn(f"Moodle skips grades that are locked or overridden, and {says}", locked)
    if graded is None:
        draft.warnings.append(
            'Moodle refuses a worksheet without "Last modified (grade)": download a complete one.'
        )
    elif graded in columns:  # Moodle looks for its own text, which in Lithuanian has a line break
        table[0][columns.index(graded)] = _escape_formula(layout.typed[graded].strip())
    draft.notes.append(
        "In Moodle, open the assignment that this worksheet came from, and choose Upload grading"
        " worksheet. Moodle skips the students whose grade or first feedback file is newer than the"
        " worksheet, so grade with one that you have just downloaded."
    )
    return to_csv(table)


def _word_for_no(cells: Sequence[str]) -> str | None:
    """Return the "No" of a column with yes or no. In an unknown language, it is the rarer word."""
    words = sorted(dict.fromkeys(cells), key=cells.count)
    known = [word for word in words if normalize_heading(word) in _NO]
    if known or len(words) == 2:
        return (known or words)[0]
    return None


def _export_blackboard(draft: _Draft) -> str:
    stated = re.search(r"\[[^\]\d]*(\d[\d.,]*)[^\]]*\] ?(\|\d+)?$", draft.heading)
    maximum = _number(stated[1]) if stated else None
    grades = draft.grades(maximum)
    table = draft.table([*draft.identity_columns(), None], grades)
    logins = draft.layout.columns_with(ALL_LOGIN_HEADINGS)
    unmatched = [x for x in grades if not logins or not draft.rows[x].cell(logins[0])]
    draft.warn("Blackboard cannot match students without a username", unmatched)
    draft.notes.append("In Blackboard's gradebook, choose Upload, with the comma as delimiter.")
    if draft.column is None:
        draft.notes.append(
            "Blackboard creates the new column as text with 0 points: edit it to show a score out"
            f" of {draft.possible:g}."
        )
    elif not maximum:
        draft.notes.append(_unknown_maximum_note(draft))
    return to_csv(table, quoting=csv.QUOTE_ALL)


def _export_plain(draft: _Draft) -> str:
    """Return the whole class for a spreadsheet, with the separator of the instructor's own list."""
    layout, separator = draft.layout, draft.roster.separator
    identity = draft.identity_columns()
    unnamed = {**dict.fromkeys(layout.names, "name"), layout.ids[0]: "student id"}
    headings = [layout.heading(at) or unnamed.get(at, "email") for at in identity]
    table = [[as_text(each) for each in (*headings, draft.heading)]]
    grades = draft.grades()
    for student, row in draft.rows.items():
        cell = grades.get(student, draft.exported(student))
        if re.fullmatch(r"-?\d+([.,]\d+)?", cell):
            cell = re.sub("[.,]", "," if separator == ";" else ".", cell)
        else:
            cell = as_text(cell)
        table.append([*(as_text(draft.cell(row, at)) for at in identity), cell])
    draft.notes.append(
        f"The class list is not a platform export, so this is a table of points out of"
        f" {draft.possible:g} for a spreadsheet."
    )
    return "\ufeff" + to_csv(table, separator)  # or Excel won't read it as UTF-8


def _grade_column(layout: Layout, item: str, choice: str | None) -> int | None:
    """Find an item's column by exact name, so "Sheet 3" does not match "Sheet 3 bonus"."""
    reserved = {*layout.identifiers, *layout.names}
    if layout.format is Format.CANVAS:
        reserved.update(range(layout.columns_with(heading_set("section"))[0] + 1))
    if layout.format is Format.MOODLE_WORKSHEET and not choice:
        if (column := layout.worksheet_column("grade")) is None:
            raise ClassListError(
                "the worksheet has no grade with a maximum beside it. If the assignment is graded"
                " with a scale, set its grade type to Point, and download the worksheet again"
            )
        return column
    by_name = not (choice or "").strip().isdecimal() and choice not in layout.headings
    target = _tokens(choice or item)
    found = []
    for at, heading in enumerate(layout.headings):
        if by_name and at not in reserved and target in _item_names(heading, layout.format):
            found.append(at)
    if len(found) > 1:
        listed = " and ".join(map(layout.label, found))
        raise ClassListError(f'{listed} could each be "{choice or item}": use --gradebook-column')
    if found:
        return found[0]
    if not choice:
        return None
    column = layout.find(choice)
    if column in reserved or _COMPUTED_COLUMN_HEADING.search(layout.heading(column)):
        raise ClassListError(f"{layout.label(column)} cannot take points: choose an assignment")
    return column


def _item_names(heading: str, kind: Format) -> set[str]:
    """Return the possible item names in a heading, without the platform's decorations."""
    text = unicodedata.normalize("NFKC", heading)
    names = [text]
    if kind is Format.CANVAS:
        names = [re.sub(r" \(\d+\)$", "", text)]
    elif kind is Format.BLACKBOARD:
        names = [re.sub(r"( ?\[[^\]]*\])? ?(\|\d+)?$", "", text)]
    elif kind is Format.MOODLE_GRADES:
        match = re.fullmatch(r"(.+?) ?\(([^()]+)\)", text)
        if match and normalize_heading(match[2]) in _NON_POINT_GRADE_TYPES:
            return set()
        name = match[1] if match else text
        names = [name, name.partition(":")[2]]
    return {_tokens(each) for each in names}


def _tokens(name: str) -> str:
    """Normalize a name so that "sheet03" equals "Sheet 3" and is not part of "Sheet 30"."""
    parts = re.findall(r"\d+|[^\W\d_]+", name.casefold())
    return f" {' '.join(part.lstrip('0') or '0' for part in parts)} "


def _unknown_maximum_note(draft: _Draft) -> str:
    return (
        f"The points are out of {draft.possible:g}, and the export shows no maximum to compare:"
        f" make sure that the gradebook item's maximum is {draft.possible:g}."
    )


def _grade_in(cell: str) -> float | None:
    """Return the number in an exported grade cell, or None if it has only text."""
    if placeholder := _PLACEHOLDER.fullmatch(cell):
        return _number(placeholder[1] or "")
    return _number(cell)


def _number(cell: str) -> float | None:
    """Parse 12, 12.50, 12,50 or 1,000.00: the last mark is the decimal one."""
    match = re.fullmatch(r"(-?\d[\d.,]{0,15}?)(?:[.,\u06d4](\d+))?", cell)  # U+06D4 in Urdu
    return float(f"{re.sub('[.,]', '', match[1])}.{match[2] or 0}") if match else None


def _format_points(number: float) -> str:
    return f"{number:.2f}".rstrip("0").rstrip(".")


def _escape_formula(cell: str) -> str:
    """Keep a spreadsheet from running a cell as a formula, if someone opens the file to look."""
    if cell.startswith(("=", "+", "-", "@")) and cell != "-" and _number(cell) is None:
        return f"'{cell}"
    return cell
