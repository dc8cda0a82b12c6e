"""Store the grades of earlier runs of `redislab sheets grade`, in a private file by the table."""

import json
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any

from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions.records import Grade, Mark
from redislab.sheets.submissions.uploaders import Attempt

RECORD_FILE = ".redislab-grades.json"
FORMAT_VERSION = 1
"""The format version of a record."""


@dataclass(frozen=True)
class Entry:
    """What is on record about one student and sheet.

    Attributes:
        grade: The grade as it was reported.
        before_overrides: The grade to which later overrides apply.
        source: The path of the hand-ins in the run that last changed the entry.
        overrides: The rows of the overrides that `grade` includes, as text.
        files: The names of the student's graded notebooks.
        assigned: Those of them that the instructor assigned.
        exported: The student's cell in the platform's export when the points were given, or None
            if an export has shown another value since.
        attempt: The place of the notebook that counts among the student's uploads, if it is known.
    """

    grade: Grade
    before_overrides: Grade
    source: str
    overrides: tuple[str, ...] = ()
    files: tuple[str, ...] = ()
    assigned: tuple[str, ...] = ()
    exported: str | None = ""
    attempt: Attempt | None = None


@dataclass(frozen=True)
class Unmatched:
    """A file that the instructor has yet to assign.

    Attributes:
        name: Its name inside the download.
        source: The path of the download.
        is_anyones: Whether it may belong to any student who has no grade.
    """

    name: str
    source: str
    is_anyones: bool


@dataclass
class SheetRecord:
    """What is on record about one sheet.

    Attributes:
        edition: The class's edition.
        entries: The students' entries, by normalized ID.
        files: The name of every file that a run has seen.
        unmatched: The files that are still to be assigned.
        tables: The normalized IDs in each table of grades, by its file name.
    """

    edition: int | None = None
    entries: dict[str, Entry] = field(default_factory=dict)
    files: list[str] = field(default_factory=list)
    unmatched: list[Unmatched] = field(default_factory=list)
    tables: dict[str, list[str]] = field(default_factory=dict)


Record = dict[str, dict[str, SheetRecord]]
"""The sheets' records, by the course key's fingerprint and then by the sheet's name."""


def read_record(path: Path) -> Record:
    """Read a record. A missing file is an empty one.

    Raises:
        ValueError: The file is damaged, or from a later release.
    """
    if not path.exists():
        return {}
    try:
        stored = json.loads(path.read_bytes())
        if stored["format"] <= FORMAT_VERSION:
            return {
                key: {name: _sheet(each) for name, each in sheets.items()}
                for key, sheets in stored["keys"].items()
            }
    except ValueError, LookupError, TypeError, AttributeError:
        raise ValueError(
            f"{path}, which has the earlier grades, is damaged: restore it from a backup, or delete"
            " it and grade all hand-ins again"
        ) from None
    raise ValueError(f"{path} is from a later release: upgrade redislab")


def dump_record(record: Record) -> bytes:
    """Return the content of a record's file."""
    return json.dumps({"format": FORMAT_VERSION, "keys": record}, default=asdict).encode() + b"\n"


def _sheet(stored: dict[str, Any]) -> SheetRecord:
    entries = {student: _entry(each) for student, each in stored["entries"].items()}
    unmatched = [Unmatched(**each) for each in stored["unmatched"]]
    return replace(SheetRecord(**stored), entries=entries, unmatched=unmatched)


def _entry(stored: dict[str, Any]) -> Entry:
    grade, before = _grade(stored["grade"]), _grade(stored["before_overrides"])
    attempt = stored["attempt"] and Attempt(**_with_tuples(stored["attempt"]))
    entry = Entry(**_with_tuples(stored))
    return replace(entry, grade=grade, before_overrides=before, attempt=attempt)


def _grade(stored: dict[str, Any]) -> Grade:
    student = Student(**_with_tuples(stored["student"]))
    marks = tuple(Mark(**each) for each in stored["marks"])
    return replace(Grade(**_with_tuples(stored)), student=student, marks=marks)


def _with_tuples(stored: dict[str, Any]) -> dict[str, Any]:
    return {name: tuple(each) if isinstance(each, list) else each for name, each in stored.items()}
