"""Find the columns and rows of a table in which the instructor has typed decisions."""

import re
import unicodedata
from collections.abc import Collection, Iterable, Sequence
from pathlib import Path

from redislab.sheets.roster.files import read_table
from redislab.sheets.roster.headings import normalize_heading
from redislab.sheets.roster.table import Row, TableError


class DecisionTable:
    """A table with known headings, among which the instructor may have put columns of their own.

    Args:
        path: The file.
        encoding: Its encoding, if it isn't Unicode.
        columns: Our headings.
        needed: Those that it must have, unless it is empty.
        key: Those that tell a row from a title. Sorting can move rows above the headings.

    Attributes:
        headings: For each of its columns, one of ours or "".
        rows: All rows that aren't blank, by their number in a spreadsheet.
        records: The cells in all of `columns`, for the rows that aren't titles or headings.

    Raises:
        TableError: The file is not such a table.
    """

    def __init__(
        self,
        path: Path,
        encoding: str | None,
        columns: Sequence[str],
        *,
        needed: Collection[str],
        key: Collection[str],
    ) -> None:
        self._ours = {normalize_heading(each): each for each in columns}
        file = read_table(path, encoding, lambda cell: normalize_heading(cell) in self._ours)
        self.path, self.note, self.separator = path, file.note, file.separator
        self.headings: list[str] = []
        self.rows: dict[int, Row] = {}
        self.records: dict[int, dict[str, str]] = {}
        if not file.sheets:
            return
        title, top = self._find_headings(file.sheets, needed)
        self.headings = self._names(top)
        for name in columns:
            if self.headings.count(name) > 1:
                self.reject([(top.line, f'two columns are called "{name}": rename one')])
        for row in file.sheets[title]:
            self.rows[row.line] = row
            cells = dict.fromkeys(columns, "")
            for name, cell, typed in zip(self.headings, row.cells, row.typed, strict=False):
                if name in {"file", "reason"} and not typed.startswith('="'):
                    cells[name] = typed.strip()  # their spaces and apostrophes are meant
                elif name:
                    cells[name] = cell
            is_title = row.line < top.line and not all(map(cells.get, key))
            if is_title or row.cells == top.cells:
                continue
            if not title and any(row.cells[len(top.cells) :]):
                advice = "put text with a comma in quotes"
                self.reject([(row.line, f"it has more cells than headings; {advice}")])
            if any(cells.values()):
                self.records[row.line] = cells

    def reject(self, problems: Iterable[tuple[int, str]]) -> None:
        """Raise TableError listing the (row number, problem) pairs, if there are any."""
        if lines := "".join(f"\n  row {number}: {text}" for number, text in problems):
            lines += self.note and f"\n  {self.note}"
            raise TableError(f"nothing was graded, because {self.path} has bad rows:{lines}")

    def _names(self, row: Row) -> list[str]:
        return [self._ours.get(normalize_heading(cell), "") for cell in row.cells]

    def _find_headings(
        self, sheets: dict[str, list[Row]], needed: Collection[str]
    ) -> tuple[str, Row]:
        found = {}
        for title, rows in sheets.items():
            for row in rows:
                if set(needed) <= set(self._names(row)):
                    found[title] = row
                    break
        if not found:
            raise TableError(f"{self.path} needs a row with the headings {', '.join(needed)}")
        if len(found) > 1:
            raise TableError(f"{self.path} has the table in {' and '.join(found)}: keep only one")
        return found.popitem()


def parse_points(cell: str) -> float:
    """Return the number in a cell such as 2, 2,5 or -1.5, or raise ValueError."""
    text = re.sub("^[\u2212\u2013]", "-", unicodedata.normalize("NFKC", cell))
    if not re.fullmatch(r"[+-]?(\d*[.,])?\d+", text):
        raise ValueError(f"the points must be a number, not {cell!r}")
    return round(float(text.replace(",", ".")), 2) + 0  # the sum has no sign if it is zero
