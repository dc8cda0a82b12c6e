"""The options of `redislab sheets`, as one value. `command.py` has the help for each."""

from dataclasses import dataclass
from pathlib import Path

from redislab.i18n import ENGLISH


@dataclass(frozen=True)
class Options:
    """The options of any command. Those that it doesn't take have their defaults."""

    sheet: str | None = None
    folder: Path | None = None
    students: Path | None = None
    student: str = ""
    id_column: str | None = None
    name_column: str | None = None
    encoding: str | None = None
    key: str | None = None
    edition: int | None = None
    language: str = ENGLISH
    accept_changes: bool = False
    overrides: Path | None = None
    out: Path | None = None
    print: bool = False
    plain: bool = False
    gradebook: Path | None = None
    gradebook_column: str | None = None
    missing_zero: bool | None = None
    replace_grades: bool = False
    feedback: Path | None = None
    moodle_zip: Path | None = None
    jobs: int = 1
    seconds: float | None = None
    force: bool = False
