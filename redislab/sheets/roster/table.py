"""Split a table's CSV text into rows of cells, whatever its separator.

Every cell stays text, so student numbers keep their leading zeros.
"""

import csv
import io
import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from itertools import islice

ROWS_MAX = 20_000
CELLS_MAX = 1_000_000
_SNIFF_CHARACTERS = 200_000
_SEP_DECLARATION = re.compile(r'"?sep=([^"\r\n])"?[ \t]*(?:\r\n?|\n|$)')  # as Excel takes it


class TableError(ValueError):
    """A table cannot be used; the message names the row and the cause."""


class ClassListError(TableError):
    """A table cannot be used as the class list."""


@dataclass(frozen=True)
class Row:
    """A row that is not empty: its number in a spreadsheet, and its cells, clean and as typed."""

    line: int
    cells: tuple[str, ...]
    typed: tuple[str, ...]

    def cell(self, column: int) -> str:
        """Return the text in a column, or "" beyond the end of the row."""
        return self.cells[column] if column < len(self.cells) else ""

    def __str__(self) -> str:
        return " | ".join(self.cells).rstrip(" |")[:80]


def collect(lines: Iterable[tuple[int, Sequence[str]]]) -> list[Row]:
    """Clean the cells of numbered lines, drop empty lines, and enforce the size limits."""
    rows = []
    count = 0
    for line, raw in lines:
        count += len(raw) or 1
        if count > CELLS_MAX:
            raise TableError(f"it has more than {CELLS_MAX:,} cells, the limit for a table")
        if any(raw) and any(cells := tuple(map(clean, raw))):
            rows.append(Row(line, cells, tuple(raw)))
        if len(rows) > ROWS_MAX:
            raise TableError(f"it has more than {ROWS_MAX:,} rows, the limit for a table")
    return rows


def split_text(text: str, is_heading: Callable[[str], bool]) -> tuple[list[Row], str]:
    """Return the rows, and the separator: the declared one, or one that yields headings."""
    text = text.replace("\0", "")

    def delimiter_score(mark: str) -> tuple[int, int, int]:
        rows: list[list[str]] = []
        with suppress(csv.Error):
            sample = io.StringIO(text[:_SNIFF_CHARACTERS], newline="")
            reader = csv.reader(sample, delimiter=mark, skipinitialspace=True)
            rows.extend(row for row in islice(filter(None, reader), 50) if len(row) > 1)
        if not rows:
            return 0, 0, 0
        width, count = Counter(map(len, rows)).most_common(1)[0]
        return max(sum(map(is_heading, row[:50])) for row in rows), count, width

    if declared := _SEP_DECLARATION.match(text):
        return collect(_csv_lines(text[declared.end() :], declared[1])), declared[1]
    separator = max(",;\t|", key=delimiter_score)
    return collect(_csv_lines(text, separator)), separator


def clean(cell: str) -> str:
    """Remove extra spaces, and the guards that keep a spreadsheet from calculating with a cell."""
    text = " ".join(cell.replace("\ufeff", "").split())
    guarded = re.fullmatch(r'="(.*)"', text)
    return guarded[1] if guarded else text.removeprefix("'")


def _csv_lines(text: str, separator: str) -> Iterator[tuple[int, list[str]]]:
    lines = [*io.StringIO(text, newline=""), "\n"]
    parse = partial(csv.reader, delimiter=separator, skipinitialspace=separator != " ")
    reader, number, start = parse(lines), 1, 0
    try:
        for cells in reader:
            # An open quote swallows the lines below it, up to the end or the next quoted cell.
            if reader.line_num > start + 1:
                next(parse(lines[start : reader.line_num], strict=True))
            yield number, cells
            number, start = number + 1, reader.line_num
    except csv.Error as failure:
        raise TableError(
            f"row {number} opens a quotation mark and never closes it, or is too long ({failure})"
        ) from None
