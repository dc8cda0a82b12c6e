"""Keep a course's hand-ins in a private folder beside its key. It has no grades.

    course-store/KEY/sheet-3.json      the files of sheet 3, and the points that were written
    course-store/KEY/notebooks/DIGEST  each notebook, as it was handed in
    course-store/KEY/marks/            a cache (`grader/cache.py`), which may be deleted

KEY is the course key's fingerprint, so a key finds its hand-ins even after it was renamed.
"""

import json
import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from redislab.sheets.course import privacy
from redislab.sheets.grader.marks import Grade
from redislab.sheets.roster.classlist import Student
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.archives import File, with_unique_names
from redislab.sheets.submissions.records import Task
from redislab.sheets.submissions.submission import read
from redislab.sheets.submissions.uploaders import has_name

STORE_FOLDER = "course-store"
FORMAT_VERSION = 1
"""The format version of a sheet's file in the store."""


@dataclass
class Shelf:
    """What the store has for one sheet.

    Attributes:
        sheet: The name of the sheet.
        files: The hand-ins, with unique names.
        written: The points that runs have written, and what they were out of, by normalized ID.
            The latest are last.
        has_overrides: Whether the last run had overrides for this sheet.
        old_records: What version 2.0 recorded about the sheet (`grader/old_records.py`).
        superseded: The parts of that which stored hand-ins have replaced.
    """

    sheet: str
    files: list[File] = field(default_factory=list)
    written: dict[str, list[tuple[float, float]]] = field(default_factory=dict)
    has_overrides: bool = False
    old_records: list[Any] = field(default_factory=list)
    superseded: set[str] = field(default_factory=set)

    def add(self, files: Iterable[File]) -> None:
        """Add hand-ins. One that is there already keeps its student and its source."""
        known = {(each.parts, each.version): each for each in self.files}
        arrivals = {each.version: each.arrival for each in self.files}
        run = 1 + max((max(each.runs) for each in self.files), default=0)
        new, now = [], time.strftime("%Y-%m-%d %H:%M:%S")
        for file in files:
            old = known.get((file.parts, file.version)) or replace(file, runs=())
            kept = replace(file, owner=old.owner, source=old.source, runs=(*old.runs, run))
            new.append(replace(kept, arrival=arrivals.get(file.version, now)))
        self.files = with_unique_names([*self.files, *new])

    def note_owners(self, tasks: Iterable[Task]) -> None:
        """Note whose each graded notebook is, unless that is known. An override may be mistaken."""
        matched = {task.name: task.student for task in tasks if not task.assigned}
        for at, file in enumerate(self.files):
            student = matched.get(file.name)
            if student and not (file.owner and has_name(file.owner)):
                self.files[at] = replace(file, owner=Student(student.id, student.name))

    def note_written(self, grades: Iterable[Grade]) -> None:
        """Note the points that a run writes, by which later runs tell them from a manual edit."""
        for grade in grades:
            student, value = normalize_id(grade.student.id), (grade.points, grade.possible)
            others = [each for each in self.written.get(student, ()) if each != value]
            self.written[student] = [*others, value]


class Store:
    """The store of one course key.

    Args:
        home: The folder of the key.
        key_id: The key's fingerprint.

    Attributes:
        root: The folder with the stores of all keys in `home`.
        marks: The folder for cached marks.
    """

    def __init__(self, home: Path, key_id: str) -> None:
        self.root = home / STORE_FOLDER
        self._folder = self.root / key_id
        self._notebooks = self._folder / "notebooks"
        self.marks = self._folder / "marks"

    def has(self, sheet: str) -> bool:
        """Return whether a sheet has been graded."""
        return self._index(sheet).is_file()

    def read(self, sheet: str) -> Shelf:
        """Return what is stored for a sheet.

        Raises:
            ValueError: The store is damaged, or from a later release.
        """
        if not self.has(sheet):
            return Shelf(sheet)
        try:
            stored = json.loads(self._index(sheet).read_bytes())
            if stored["format"] <= FORMAT_VERSION:
                files = with_unique_names(map(self._file, stored["files"]))
                written = {x: [(a, b) for a, b in y] for x, y in stored["written"].items()}
                old = stored["old_records"], set(stored["superseded"])
                return Shelf(sheet, files, written, stored["has_overrides"], *old)
        except ValueError, LookupError, TypeError, AttributeError:
            raise ValueError(
                f"the stored hand-ins of sheet {sheet} are damaged: restore {self.root} from a"
                f" backup, or delete {self._index(sheet)} and grade all its hand-ins again"
            ) from None
        raise ValueError(f"{self._index(sheet)} is from a later release: upgrade redislab")

    def add_notebooks(self, files: Sequence[File], copies: Path) -> None:
        """Store the content of those files that `collect` has copied to a folder."""
        self._prepare()
        for file in files:
            if file.digest and (copy := copies / file.digest).is_file():
                data, target = copy.read_bytes(), self._notebooks / file.digest
                if not (target.is_file() and target.read_bytes() == data):
                    privacy.replace_file(target, data)

    def write(self, shelf: Shelf) -> None:
        """Store a sheet's shelf. Call `add_notebooks` first."""
        self._prepare()
        stored = {
            "format": FORMAT_VERSION,
            "files": [self._entry(file) for file in shelf.files],
            "written": shelf.written,
            "has_overrides": shelf.has_overrides,
            "old_records": shelf.old_records,
            "superseded": sorted(shelf.superseded),
        }
        privacy.replace_file(self._index(shelf.sheet), json.dumps(stored).encode() + b"\n")

    def _prepare(self) -> None:
        privacy.make_private_folder(self.root)
        privacy.make_private_folder(self._folder)  # in case somebody else made the outer one

    def _index(self, sheet: str) -> Path:
        return self._folder / f"sheet-{sheet}.json"

    def _entry(self, file: File) -> dict[str, Any]:
        return {
            "path": file.parts,
            "digest": file.digest,
            "is_sheet": file.work is not None,
            "reason": file.reason,
            "lost": file.lost,
            "solutions": file.solutions,
            "source": file.source,
            "shared": file.shared,
            "encoding": file.encoding,
            "owner": file.owner and [file.owner.id, file.owner.name],
            "runs": file.runs,
            "arrival": file.arrival,
        }

    def _file(self, entry: dict[str, Any]) -> File:
        path, encoding = self._notebooks / entry["digest"], entry["encoding"]
        return File(
            tuple(entry["path"]),
            read(path, encoding) if entry["is_sheet"] else None,
            entry["reason"],
            entry["lost"],
            entry["solutions"],
            entry["digest"],
            entry["source"],
            tuple(entry["shared"]),
            encoding,
            is_given=False,
            owner=entry["owner"] and Student(*entry["owner"]),
            runs=tuple(entry["runs"]),
            arrival=entry["arrival"],
        )
