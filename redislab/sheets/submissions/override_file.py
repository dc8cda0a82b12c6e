"""Find the instructor's tables of overrides, and read their cells for `overrides.py`.

A table that isn't beside the key is remembered by its path, and has a copy among the settings. The
copy counts if the table is gone, as it is after a backup was restored.
"""

import os
import re
import zlib
from collections.abc import Sequence
from pathlib import Path

from redislab.sheets.course import privacy
from redislab.sheets.course.settings import Settings
from redislab.sheets.roster.decisions import DecisionTable
from redislab.sheets.roster.files import saved_copies

DEFAULT_FILE = "overrides.csv"
COLUMNS = ("student", "sheet", "question", "points", "file", "reason", "add")
_NEEDED = ("student", "sheet", "reason")
# A name that starts with "~" or "." is a spreadsheet's lock file, or that of macOS's metadata.
_TABLE = re.compile(r"(?![~.]).*override.*\.([ct]sv|xls[xm]?|ods|numbers)", re.IGNORECASE)


def is_table_name(name: str) -> bool:
    """Return whether a file of this name is read as overrides if it is beside the key."""
    return bool(_TABLE.fullmatch(name))


def find_overrides(settings: Settings, given: Sequence[Path] = ()) -> tuple[list[Path], list[str]]:
    """Return the tables beside the key, the remembered and the given ones, and any warnings."""
    found = [x for x in sorted(settings.home.iterdir()) if is_table_name(x.name) and x.is_file()]
    warnings = [
        f"Both {one} and {other} count. If one is an older copy of the other, delete it."
        for one in found
        for other in saved_copies(one)
        if one < other
    ]
    originals = settings.read().get("overrides", {})
    for copy in sorted(settings.folder.glob("overrides-*")):
        original = settings.home / originals.get(copy.name, copy.name)
        found.append(original if original.is_file() else copy)
        if not original.is_file():
            warnings.append(
                f"{original} is gone, so its copy {copy} counts. Move that beside the key, or"
                " delete it to take its rows back."
            )
    return list({path.resolve(): path for path in [*found, *given]}.values()), warnings


def remember_overrides(settings: Settings, paths: Sequence[Path]) -> None:
    """Make sure that `find_overrides` finds these tables again, even in a backup."""
    home, originals = settings.home.resolve(), {}
    for path in (each.parent.resolve() / each.name for each in paths):
        is_beside_key = path.parent == home and is_table_name(path.name)
        if not is_beside_key and path.parent != settings.folder.resolve():
            original = str(path.relative_to(home) if path.is_relative_to(home) else path)
            name = f"overrides-{zlib.crc32(os.fsencode(original)):08x}{path.suffix or '.csv'}"
            privacy.replace_file(settings.folder / name, path.read_bytes())
            originals[name] = original
    if originals:
        settings.update(overrides=settings.read().get("overrides", {}) | originals)


def read_overrides(path: Path, encoding: str | None = None) -> DecisionTable:
    """Read the overrides, or raise TableError."""
    table = DecisionTable(path, encoding, (*COLUMNS, "name"), needed=_NEEDED, key=_NEEDED)
    for number, cells in table.records.items():
        # A misspelled "question" would silently turn its rows into totals.
        filled = sum(map(bool, table.rows[number].cells))
        if "question" not in table.headings and filled > sum(map(bool, cells.values())):
            table.reject([(number, 'add a column "question", or your own could be meant as that')])
        for name in ("student", "sheet", "question"):
            cells[name] = re.sub(r"^(\d+)[.,]0+$", r"\1", cells[name])
    return table
