"""Split a student roster's CSV text into rows of cells, whatever its separator.

Every cell stays text, so student numbers keep their leading zeros.
"""

import csv
import io
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import islice

from redislab.sheets.roster.headings import is_known

FILE_BYTES_MAX = 10_000_000
ROWS_MAX = 20_000
CELLS_MAX = 1_000_000
_SNIFF_CHARACTERS = 200_000
_END_OF_TEXT_MARKER = "\x03"


class ClassListError(ValueError):
    """The class list cannot be used; the message names the row and the cause."""


@dataclass(frozen=True)
class Row:
    """A row that is not empty: its line in the file, from 1, and its cells."""

    line: int
    cells: tuple[str, ...]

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
            raise ClassListError(
                f"it has more than {CELLS_MAX:,} cells, the limit for a class list"
            )
        cells = tuple(map(_clean, raw)) if any(raw) else ()
        if any(cells):
            rows.append(Row(line, cells))
        if len(rows) > ROWS_MAX:
            raise ClassListError(f"it has more than {ROWS_MAX:,} rows, the limit for a class list")
    return rows


def text_rows(text: str) -> list[Row]:
    """Split delimited text into rows."""
    return collect(_parse_csv_lines(text.replace("\0", "")))


def separator_in(text: str) -> str:
    """Return the declared separator, or else the one that yields known headings or even rows."""
    declared = _sep_declaration(text)
    if declared:
        return declared[1]

    def delimiter_score(mark: str) -> tuple[int, int, int]:
        rows: list[list[str]] = []
        with suppress(csv.Error):
            sample = io.StringIO(text[:_SNIFF_CHARACTERS], newline="")
            reader = csv.reader(sample, delimiter=mark, skipinitialspace=True)
            rows.extend(row for row in islice(filter(None, reader), 50) if len(row) > 1)
        if not rows:
            return 0, 0, 0
        width, count = Counter(map(len, rows)).most_common(1)[0]
        return max(sum(map(is_known, row[:50])) for row in rows), count, width

    return max(",;\t|", key=delimiter_score)


def _sep_declaration(text: str) -> re.Match[str] | None:
    """Match the `sep=` line with which a file declares its separator to Excel."""
    return re.match(r'"?sep=([^"\r\n])"?[ \t]*(?:\r\n?|\n|$)', text)


def _parse_csv_lines(text: str) -> Iterator[tuple[int, list[str]]]:
    declared = _sep_declaration(text)
    first = 2 if declared else 1
    # An unclosed quote swallows the students below it. Then it also swallows this end mark.
    body = (
        text[declared.end() if declared else 0 :].replace(_END_OF_TEXT_MARKER, "")
        + "\n"
        + _END_OF_TEXT_MARKER
    )
    separator = separator_in(text)
    reader = csv.reader(
        io.StringIO(body, newline=""), delimiter=separator, skipinitialspace=separator != " "
    )
    line = first
    try:
        for cells in reader:
            if cells == [_END_OF_TEXT_MARKER]:
                return
            if cells and cells[-1].endswith(_END_OF_TEXT_MARKER):
                raise ClassListError(f"row {line} opens a quotation mark and never closes it")
            yield line, cells
            line = first + reader.line_num
    except csv.Error as failure:
        raise ClassListError(f"row {line}: {failure}") from failure


def _clean(cell: str) -> str:
    """Remove extra spaces, and the guards that keep a spreadsheet from calculating with a cell."""
    text = " ".join(cell.replace("\ufeff", "").split())
    guarded = re.fullmatch(r'="(.*)"', text)
    return guarded[1] if guarded else text.removeprefix("'")
