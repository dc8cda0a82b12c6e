"""Read a CSV file in which the instructor has typed decisions, with any spreadsheet or editor."""

import csv
import io
import re
import unicodedata
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from redislab.sheets.roster.table import separator_in
from redislab.textfiles import EncodingError, TableEncoding, decode_table


class TableError(ValueError):
    """A table cannot be used; the message names each bad row."""


class Table:
    """A CSV file with headings.

    Args:
        path: The file.
        encoding: The encoding of a file that isn't UTF-8, as for `decode_table`.

    Attributes:
        note: Which encoding was taken, or "" if it is certain.
        separator: The separator of its cells.
        rows: The rows that aren't blank, as they are, by their number in a spreadsheet.
        headings: The first of them, in lowercase.

    Raises:
        TableError: The file is not such a table.
    """

    def __init__(self, path: Path, encoding: TableEncoding = None) -> None:
        try:
            decoded = decode_table(path.read_bytes(), encoding)
        except EncodingError as problem:
            raise TableError(f"{path}: {problem}") from None
        self.path, self.note = path, decoded.note
        text = re.sub(r'\A"?sep=.*\n', "", decoded.content)
        self._first_line = "".join(text.strip().splitlines()[:1])
        self.separator = separator_in(self._first_line)
        reader = csv.reader(io.StringIO(text, newline=""), delimiter=self.separator)
        try:
            self.rows = {n: row for n, row in enumerate(reader, 1) if "".join(row).strip()}
        except csv.Error as error:
            raise TableError(f"{path} is not a CSV file: {error}") from error
        self.headings = [_clean(cell).casefold() for cell in next(iter(self.rows.values()), ())]

    def require_headings(
        self, needed: Iterable[str], shown: Sequence[str], *, is_right: bool = True
    ) -> None:
        """Raise TableError, which lists `shown`, unless the file is empty or has these headings."""
        if self.rows and not (is_right and set(needed) <= set(self.headings)):
            raise TableError(
                f"{self.path} must be a CSV file with the headings {', '.join(shown)}, but its"
                f" first row is {self._first_line[:80]!r}"
            )

    def records(self) -> Iterator[tuple[int, dict[str, str]]]:
        """Yield each row's number, and its cells by heading. Surplus cells are under the key ""."""
        head = self.headings
        for number, row in list(self.rows.items())[1:]:
            cells = [*map(_clean, row)]
            surplus = [cell for at, cell in enumerate(cells) if at >= len(head) or not head[at]]
            yield number, dict(zip(head, cells, strict=False)) | {"": "".join(surplus)}

    def reject(self, problems: Iterable[tuple[int, str]]) -> None:
        """Raise TableError listing the (row number, problem) pairs, if there are any."""
        lines = "".join(f"\n  row {number}: {text}" for number, text in problems)
        if lines:
            lines += self.note and f"\n  {self.note}"
            raise TableError(f"nothing was graded, because {self.path} has bad rows:{lines}")


def parse_points(cell: str) -> float:
    """Return the number in a cell such as 2, 2,5 or -1.5, or raise ValueError."""
    text = re.sub("^[\u2212\u2013]", "-", unicodedata.normalize("NFKC", cell))
    if not re.fullmatch(r"[+-]?(\d*[.,])?\d+", text):
        raise ValueError(f"the points must be a number, not {cell!r}")
    return round(float(text.replace(",", ".")), 2) + 0  # the sum has no sign if it is zero


def _clean(cell: str) -> str:
    """Undo the quoting with which the grades table protects an ID."""
    return re.sub(r'^="(.*)"$', r"\1", cell.strip())
