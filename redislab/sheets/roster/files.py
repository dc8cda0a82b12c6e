"""Read a table's file into rows, whichever way a spreadsheet or an editor has saved it."""

import re
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from redislab.sheets.roster.table import Row, TableError, split_text
from redislab.sheets.roster.workbook import worksheets
from redislab.textfiles import EncodingError, decode_table

FILE_BYTES_MAX = 10_000_000
_NOT_A_TABLE = "it is not a table: export it as CSV or .xlsx"


@dataclass(frozen=True)
class TableFile:
    """The rows of a file by worksheet, whose title is "" for text, and the note on its encoding."""

    sheets: dict[str, list[Row]]
    separator: str = ","
    note: str = ""


def read_table(path: Path, encoding: str | None, is_heading: Callable[[str], bool]) -> TableFile:
    """Read delimited text or an .xlsx workbook, or raise TableError."""
    try:
        with path.open("rb") as file:
            return _parse(file.read(FILE_BYTES_MAX + 1), encoding, is_heading)
    except OSError as failure:
        raise TableError(f"{path}: {failure.strerror}") from failure
    except (TableError, EncodingError) as problem:
        raise TableError(f"{path}: {problem}") from None


def saved_copies(path: Path) -> list[Path]:
    """Return those that exist of a CSV file and the workbooks that "Save As" makes of it."""
    name = re.compile(rf"{re.escape(path.stem)}(\.csv)?\.(csv|xls[xm]?|ods|numbers)", re.IGNORECASE)
    return sorted(each for each in path.parent.iterdir() if name.fullmatch(each.name))


def _parse(data: bytes, encoding: str | None, is_heading: Callable[[str], bool]) -> TableFile:
    if len(data) > FILE_BYTES_MAX:
        raise TableError(f"it is larger than {FILE_BYTES_MAX // 10**6} MB, the limit for a table")
    if data.startswith(b"PK\x03\x04"):
        return TableFile(worksheets(data))
    if data.startswith(b"\xd0\xcf\x11\xe0"):
        raise TableError("it is a binary .xls workbook, or has a password: save it as CSV")
    if data.startswith((b"%PDF", b"{\\rtf")):
        raise TableError(_NOT_A_TABLE)
    text = decode_table(data, encoding)
    if re.match(r"\s*<(\?xml|!doctype|html|table|meta|head)", text.content[:1000], re.IGNORECASE):
        raise TableError("it is a web page or XML: open it in a spreadsheet, and save it as CSV")
    if len(re.findall(r"[\x01-\x08]", text.content[:2000])) > 3:
        raise TableError(_NOT_A_TABLE)
    rows, separator = split_text(text.content, is_heading)
    return TableFile({"": rows} if rows else {}, separator, text.note)
