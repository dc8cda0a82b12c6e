"""Read the worksheets of an .xlsx file as rows of text, as a spreadsheet would show them."""

import io
import re
import warnings
import zipfile
from collections import Counter
from collections.abc import Iterator
from contextlib import closing
from typing import Any

from redislab.sheets.roster.table import CELLS_MAX, Row, TableError, collect

UNPACKED_BYTES_MAX = 20_000_000
WORKSHEETS_MAX = 50
_GAPS_MAX = 2**20  # a worksheet's height: formatting its last row leaves that many empty ones
UNCALCULATED = "#UNCALCULATED!"
"""The placeholder for a formula whose result is not stored in the file."""

_RESAVE_ADVICE = "open it in your spreadsheet program and save it as CSV or as a new .xlsx"


def worksheets(data: bytes) -> dict[str, list[Row]]:
    """Return the rows of each visible, nonempty worksheet, by title."""
    try:
        with warnings.catch_warnings(action="ignore"):  # about styles and extensions
            return _read_worksheets(data)
    except TableError:
        raise
    except Exception as failure:  # zipfile, the XML parser and openpyxl each raise their own
        raise TableError(f"it is not a readable .xlsx workbook: {_RESAVE_ADVICE}") from failure


def _read_worksheets(data: bytes) -> dict[str, list[Row]]:
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        members = archive.infolist()
    # zipfile stops at a member's declared size, so an archive gains nothing by understating it.
    if sum(each.file_size for each in members) > UNPACKED_BYTES_MAX:
        limit = UNPACKED_BYTES_MAX // 10**6
        raise TableError(f"it unpacks to more than {limit} MB, the limit for a table")
    if not any(each.filename.startswith("xl/") for each in members):
        raise TableError(f"it is an archive or a document, not an .xlsx workbook: {_RESAVE_ADVICE}")
    try:
        from openpyxl import load_workbook
    except ImportError:
        raise TableError(
            "reading .xlsx needs openpyxl: run `pip install openpyxl`, or save it as CSV"
        ) from None
    # openpyxl gives either the stored results or the formulas, and only both together tell an
    # empty cell from a formula that was never calculated.
    with (
        closing(load_workbook(io.BytesIO(data), read_only=True, data_only=True)) as results,
        closing(load_workbook(io.BytesIO(data), read_only=True)) as formulas,
    ):
        visible = [each for each in results.worksheets if each.sheet_state == "visible"]
        if len(visible) > WORKSHEETS_MAX:
            raise TableError(f"it has more than {WORKSHEETS_MAX} worksheets: {_RESAVE_ADVICE}")
        seen: Counter[str] = Counter()
        found = {each.title: collect(_lines(each, formulas[each.title], seen)) for each in visible}
    return {title: rows for title, rows in found.items() if rows}


def _lines(results: Any, formulas: Any, seen: Counter[str]) -> Iterator[tuple[int, list[str]]]:
    """The lines of a worksheet. `seen` counts the cells and gaps of the whole workbook."""
    # Some programs declare a worksheet smaller than it is, which would cut rows off.
    results.reset_dimensions()
    formulas.reset_dimensions()
    for line, rows in enumerate(zip(results.rows, formulas.rows, strict=True), 1):
        seen["cells" if rows[0] else "gaps"] += len(rows[0]) or 1
        if seen["cells"] > CELLS_MAX or seen["gaps"] > _GAPS_MAX:
            raise TableError(f"it has more than {CELLS_MAX:,} cells, the limit for a table")
        if rows[0]:
            yield line, [_cell_text(*cells) for cells in zip(*rows, strict=True)]


def _cell_text(result: Any, formula: Any) -> str:
    value = result.value
    if value is None:
        return UNCALCULATED if formula.data_type == "f" and result.data_type == "n" else ""
    if isinstance(value, bool) or not isinstance(value, int | float):
        return str(value)
    if abs(value) >= 10**15:  # a spreadsheet keeps 15 digits, so the last ones are lost
        return f"{value:.5E}"
    if value != int(value):
        return str(value)
    return _formatted(int(value), result.number_format or "")


def _formatted(number: int, number_format: str) -> str:
    """Apply a format that pads with zeros or adds fixed text, such as 0000000 or "S"00-000."""
    parts = re.findall(r'"[^"]*"|\\.|.', number_format.partition(";")[0])
    if number < 0 or "0" not in parts or any(len(p) == 1 and p not in "0- " for p in parts):
        return str(number)
    places = parts.count("0")
    padded = str(number).zfill(places)
    surplus = len(padded) - places + 1
    digits = iter([padded[:surplus], *padded[surplus:]])
    return "".join(next(digits) if part == "0" else part.strip('"\\') for part in parts)
