"""Choose the columns of a student roster that hold IDs, names and other identifiers."""

import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from itertools import dropwhile

from redislab.sheets.roster import headings as known
from redislab.sheets.roster.headings import id_rank, normalize_heading
from redislab.sheets.roster.platforms import Format, detect
from redislab.sheets.roster.rows import ID_KINDS, ValuePattern, is_label, kind_of, starts_with_label
from redislab.sheets.roster.table import ClassListError, Row
from redislab.sheets.roster.workbook import UNCALCULATED
from redislab.sheets.roster.worksheet import ColumnName, find_columns, has_known_words, has_shape

COLUMNS_SEARCHED_MAX = 50
"""The maximum number of columns whose values are searched for IDs."""

_NON_ID_HEADING = re.compile(
    r"phone|mobil|^tel|handy|电话|手机|date|datum|birth|year|zip|postal|plz|room|score|point|total"
    r"|grade|sheet|download"
)


@dataclass
class Layout:
    """The structure of a class list. Columns count from 0.

    Attributes:
        titles: The rows above the headings.
        headings: The column headings; empty if the list has none.
        rows: The rows below the headings.
        ids: The ID column, followed by the fallback columns for rows where it is blank.
        names: The columns that make up a name, in order.
        identifiers: Every column that identifies a student.
        warnings: Notes for the instructor about these choices.
        typed: The headings before they were cleaned.
    """

    titles: list[Row]
    headings: tuple[str, ...]
    rows: list[Row]
    format: Format = Format.PLAIN
    ids: list[int] = field(default_factory=list)
    names: list[int] = field(default_factory=list)
    identifiers: list[int] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    typed: tuple[str, ...] = ()

    @property
    def width(self) -> int:
        """The number of columns."""
        return max([len(self.headings), *(len(row.cells) for row in self.rows)])

    def heading(self, column: int) -> str:
        """Return a column's heading, or "" if it has none."""
        return self.headings[column] if column < len(self.headings) else ""

    def label(self, column: int) -> str:
        """Describe a column for use in messages."""
        heading = self.heading(column)
        return f'column {column + 1} "{heading}"' if heading else f"column {column + 1}"

    def columns_with(self, headings: frozenset[str]) -> list[int]:
        """Return the columns that have one of these headings."""
        return [at for at, each in enumerate(self.headings) if normalize_heading(each) in headings]

    def worksheet_column(self, name: ColumnName) -> int | None:
        """Return a column of Moodle's grading worksheet; None if it lacks it, or isn't one.

        "submitted" and "graded" are the times of the last change. An assignment that isn't graded
        in points has neither "maximum" nor "grade".
        """
        return self._worksheet_columns.get(name)

    @cached_property
    def _worksheet_columns(self) -> dict[ColumnName, int]:
        if self.format is not Format.MOODLE_WORKSHEET:
            return {}
        return find_columns(self.headings, self.rows)

    def find(self, choice: str) -> int:
        """Return the column that the instructor chose by heading or by number."""
        choice = choice.strip()
        if re.fullmatch(r"[0-9]{1,6}", choice) and 1 <= int(choice) <= self.width:
            return int(choice) - 1
        found = [at for at, each in enumerate(self.headings) if each == choice]
        found = found or self.columns_with(frozenset({normalize_heading(choice)} - {""}))
        if len(found) == 1:
            return found[0]
        if found:
            numbers = " and ".join(str(at + 1) for at in found)
            raise ClassListError(f'columns {numbers} are all "{choice}": choose one by its number')
        listed = ", ".join(f'{at} "{each}"' for at, each in enumerate(self.headings[:30], 1))
        listed = listed or f"numbered 1 to {self.width}"
        raise ClassListError(f'there is no column "{choice}"; the columns are {listed}')

    def values(self, column: int) -> list[str]:
        """Return the nonblank cells of a column, excluding obvious footers."""
        return [row.cell(column) for row in self._above_footers if row.cell(column)]

    @cached_property
    def _above_footers(self) -> list[Row]:
        """Return the rows without trailing footers, such as totals and signatures."""
        return list(dropwhile(starts_with_label, reversed(self.rows)))[::-1] or self.rows


def detect_layout(rows: list[Row], id_column: str | None, name_column: str | None) -> Layout:
    """Find the headings, and choose the columns that the instructor did not choose."""
    chosen = [id_column or "", name_column or "", *(name_column or "").split(",")]
    top = [row.cells for row in rows[: known.TITLE_ROWS_MAX + 1]]
    at = known.heading_row(top, [each for each in chosen if not each.strip().isdecimal()])
    if at != 0 and has_shape(rows[0].cells, rows[1:]):
        layout = Layout([], rows[0].cells, rows[1:], ids=[0], typed=rows[0].typed)
        with suppress(ClassListError):  # the same IDs as in any list without a known heading
            layout.ids.insert(0, _unnamed_id_column(Layout([], (), rows)))
    elif at is None:
        layout = _without_known_headings(rows, id_column)
    else:
        layout = Layout(rows[:at], rows[at].cells, rows[at + 1 :], typed=rows[at].typed)
        if not layout.rows:
            raise ClassListError("it has headings but no students")
    table = layout.headings, layout.rows
    is_worksheet = has_shape(*table) or has_known_words(*table)
    layout.format = Format.MOODLE_WORKSHEET if is_worksheet else detect(*table)
    by_heading = _ids_by_heading(layout)
    if id_column:
        layout.ids = [layout.find(id_column)]
    elif not layout.ids and layout.format is Format.MOODLE_WORKSHEET:
        layout.ids = [*(by_heading or _other_worksheet_ids(layout)), 0]
    elif not layout.ids:
        layout.ids = by_heading or _ids_without_heading(layout)
    layout.names = _chosen_names(layout, name_column) if name_column else _default_names(layout)
    searched = range(min(layout.width, COLUMNS_SEARCHED_MAX))
    emails = [at for at in searched if _is_email_column(layout, at)]
    worksheet = [0] if layout.format is Format.MOODLE_WORKSHEET else []
    layout.identifiers = sorted({*layout.ids, *by_heading, *emails, *worksheet})
    if not id_column:
        _add_warnings(layout)
    return layout


def _ids_by_heading(layout: Layout) -> list[int]:
    """Return the columns with ID headings, best first, excluding row numbers."""
    ranks = {
        at: rank for at, each in enumerate(layout.headings) if (rank := id_rank(each)) is not None
    }
    filled = [at for at in sorted(ranks, key=ranks.__getitem__) if layout.values(at)]
    return [at for at in filled if not _holds_row_numbers(layout, at)]


def _other_worksheet_ids(layout: Layout) -> list[int]:
    """Return the IDs that rank above the participants: those that version 3.0 made sheets with."""
    with suppress(ClassListError):
        if not has_known_words(layout.headings, layout.rows):
            return _ids_without_heading(layout)
    return []


def _ids_without_heading(layout: Layout) -> list[int]:
    """Choose the student ID columns when no ID heading has values below it."""
    counters = [at for at in layout.columns_with(known.NUMBER_HEADINGS) if layout.values(at)]
    names = [at for at in layout.columns_with(known.NAME_AS_ID_HEADINGS) if layout.values(at)][:1]
    has_blank_ids = any(id_rank(each) is not None for each in layout.headings) and not counters
    by_values = _ids_by_values(layout)[:1]
    if counters:
        return by_values or counters[:1]
    if has_blank_ids and not by_values:
        blank = next(at for at, each in enumerate(layout.headings) if id_rank(each) is not None)
        raise ClassListError(
            f"{layout.label(blank)} is empty: fill it in, or choose another with --id-column"
        )
    if names and not has_blank_ids and (_is_unique(layout.values(names[0])) or not by_values):
        return names
    any_name = known.NAME_HEADINGS | known.LAST_NAME_HEADINGS | known.FIRST_NAME_HEADINGS
    found = by_values or layout.columns_with(any_name)[:1]
    if not found:
        raise _no_id_column_error(layout.headings)
    return found


def _ids_by_values(layout: Layout) -> list[int]:
    """Return the columns whose values look like student numbers or email addresses."""
    found = []
    for at in range(min(layout.width, COLUMNS_SEARCHED_MAX)):
        values = layout.values(at)
        pattern = ValuePattern(values)
        if (
            pattern.kind in ID_KINDS
            and pattern.length >= 4
            and 2 * len(values) >= len(layout.rows)
            and _is_unique(values)
            and not _NON_ID_HEADING.search(normalize_heading(layout.heading(at)))
            and not _holds_row_numbers(layout, at)
        ):
            found.append(at)
    return found


def _without_known_headings(rows: list[Row], id_column: str | None) -> Layout:
    """Find the IDs by their values. Rows above the first ID are titles and headings."""
    whole = Layout([], (), rows)
    column = whole.find(id_column) if id_column else _unnamed_id_column(whole)
    pattern = ValuePattern(whole.values(column))
    start = 0
    if pattern.kind in ID_KINDS:
        # A login among student numbers is a student, if it has a digit as they do.
        cells = (row.cell(column) for row in rows)
        is_id = (pattern.fits(each) or bool(re.fullmatch(r"[a-z]*\d+", each)) for each in cells)
        start = next((at for at, found in enumerate(is_id) if found), 0)
    return Layout(rows[:start], (), rows[start:], ids=[column])


def _unnamed_id_column(layout: Layout) -> int:
    """Guess the student ID column from its values, when no heading identifies it."""
    searched = range(min(layout.width, COLUMNS_SEARCHED_MAX))
    by_values = _ids_by_values(layout)
    for at in searched:
        cells = [row.cell(at) for row in layout.rows]
        if all(re.search(r"\d", cell) for cell in cells) and _is_unique(cells):
            is_other = _holds_row_numbers(layout, at) or kind_of(cells[-1]) in {"date", "decimal"}
            return by_values[0] if is_other and by_values else at
    if by_values:
        return by_values[0]
    if min(len(row.cells) for row in layout.rows) == 1:
        return 0
    raise _no_id_column_error(layout.rows[0].cells)


def _no_id_column_error(first_row: Sequence[str]) -> ClassListError:
    return ClassListError(
        "no column identifies students: give one the heading 'student id', or choose it with"
        f" --id-column; the first row is {' | '.join(first_row)[:80]}"
    )


def _holds_row_numbers(layout: Layout, column: int) -> bool:
    """Whether a column holds 1, 2, 3 and so on, perhaps reordered or with a few rows deleted."""
    heading = normalize_heading(layout.heading(column))
    if heading not in known.NUMBER_HEADINGS and id_rank(layout.heading(column)) is not None:
        return False
    values = layout.values(column)
    if set(values) == {UNCALCULATED}:  # such as =ROW()-1
        return heading in known.NUMBER_HEADINGS
    numbers = [int(float(each)) for each in values if re.fullmatch(r"\d{1,5}(\.0?)?", each)]
    if not numbers or 2 * len(numbers) < len(values):
        return False
    if heading in known.ROW_NUMBER_HEADINGS:
        return True
    if any(len(each) > 3 and each.startswith("0") for each in values):
        return False
    return max(numbers) <= 2 * len(numbers) + 3 or (
        min(numbers) < 100 and numbers == list(range(numbers[0], numbers[0] + len(numbers)))
    )


def _is_unique(values: Sequence[str]) -> bool:
    return len(set(values)) == len(values)


def _is_email_column(layout: Layout, column: int) -> bool:
    values = [cell for row in layout.rows[:50] if (cell := row.cell(column))]
    return 2 * sum(kind_of(each) == "email" for each in values) > len(values)


def _chosen_names(layout: Layout, choice: str) -> list[int]:
    """Return the name columns that the instructor listed, separated by commas."""
    if "," in choice and choice.strip() in layout.headings:  # a heading such as "Last, First"
        return [layout.find(choice)]
    return [layout.find(each) for each in choice.split(",")]


def _default_names(layout: Layout) -> list[int]:
    """Choose the student name columns by their headings."""

    def first_of(headings: frozenset[str]) -> list[int]:
        columns = [
            at
            for at in layout.columns_with(headings)
            if ValuePattern(layout.values(at)).kind not in ID_KINDS
        ]
        filled = [at for at in columns if layout.values(at)]
        return sorted(filled or columns, key=lambda at: at == layout.ids[0])[:1]

    whole, first, last = map(
        first_of, (known.NAME_HEADINGS, known.FIRST_NAME_HEADINGS, known.LAST_NAME_HEADINGS)
    )
    if not whole and (layout.worksheet_column("status") or 0) > 1:  # it isn't anonymous
        return first + last or [1]
    if not whole or not (first or last):
        return whole or first + last
    if first and last:
        return whole
    # Beside "Vorname", "Name" is the last name; beside "Apellidos", "Nombre" is the first.
    rows = [row for row in layout.rows if not is_label(row.cell(whole[0]))]
    if all(row.cell((first + last)[0]) in row.cell(whole[0]) for row in rows):
        return whole
    return first + whole + last


def _add_warnings(layout: Layout) -> None:
    """Point out IDs that may change with the next export."""
    column = layout.ids[0]
    label = layout.label(column)
    if _holds_row_numbers(layout, column):
        layout.warnings.append(
            f"The IDs in {label} look like row numbers. Each student must keep the same number"
            " from hand-out to grading."
        )
    elif layout.format is Format.MOODLE_WORKSHEET and column == 0:
        layout.warnings.append(
            "Moodle renumbers the participants for each assignment, so make and grade a sheet"
            " with the same assignment's worksheet, or choose other IDs with --id-column."
        )
    elif column in layout.columns_with(known.NAME_AS_ID_HEADINGS):
        better = _ids_by_values(layout)
        if better and column not in better:
            layout.warnings.append(
                f"Names serve as IDs. To use {layout.label(better[0])} instead, pass"
                f" --id-column {better[0] + 1} both when you make sheets and when you grade them."
            )
