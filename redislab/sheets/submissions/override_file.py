"""Find the instructor's file of overrides, and read its cells. `overrides.py` interprets them."""

import re
from pathlib import Path

from redislab.sheets.roster.decisions import DecisionTable
from redislab.sheets.roster.files import saved_copies
from redislab.sheets.roster.table import TableError

DEFAULT_FILE = "overrides.csv"
COLUMNS = ("student", "sheet", "question", "points", "file", "reason")
ADD_COLUMN = "add"
_NEEDED = ("student", "sheet", "reason")


def find_overrides(named: Path | None, *also: Path) -> Path | None:
    """Return the named file, or else the only one here or in the folders `also`, if any."""
    if named:
        return named
    found: list[Path] = []
    for folder in (Path(), *also):
        found += [x for x in saved_copies(folder / DEFAULT_FILE) if not any(map(x.samefile, found))]
    if len(found) > 1:
        raise TableError(
            f"nothing was graded, because both {found[0]} and {found[1]} exist: keep only one,"
            " or name it with --overrides"
        )
    return next(iter(found), None)


def read_overrides(path: Path, encoding: str | None = None) -> DecisionTable:
    """Read the overrides, or raise TableError."""
    columns = (*COLUMNS, ADD_COLUMN, "name")
    table = DecisionTable(path, encoding, columns, needed=_NEEDED, key=_NEEDED)
    for number, cells in table.records.items():
        # A misspelled "question" would silently turn its rows into totals.
        filled = sum(map(bool, table.rows[number].cells))
        if "question" not in table.headings and filled > sum(map(bool, cells.values())):
            table.reject([(number, 'add a column "question", or your own could be meant as that')])
        for name in ("student", "sheet", "question"):
            cells[name] = re.sub(r"^(\d+)[.,]0+$", r"\1", cells[name])
    return table
