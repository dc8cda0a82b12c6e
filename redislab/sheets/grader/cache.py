"""Keep each notebook's marks, by everything that they depend on, so that it runs only once."""

import hashlib
import json
import sys
from contextlib import suppress
from dataclasses import asdict, replace
from functools import cache
from pathlib import Path
from typing import Any

import redislab
from redislab.sheets.course.privacy import replace_file
from redislab.sheets.grader.marks import FailedTest, Grade, Mark, Note
from redislab.sheets.handout import notebooks
from redislab.sheets.runner.sandbox import Limits
from redislab.sheets.submissions.records import Task


class MarksCache:
    """The grades of single notebooks, before anything that the instructor decides."""

    def __init__(self, folder: Path, limits: Limits) -> None:
        self._folder, self._limits = folder, limits

    def get(self, task: Task) -> Grade | None:
        """Return a notebook's grade, or None if it has to run."""
        with suppress(FileNotFoundError, ValueError, LookupError, TypeError):
            return _grade(json.loads(self._path(task).read_bytes()), task)
        return None

    def put(self, task: Task, grade: Grade) -> None:
        """Keep a notebook's grade."""
        stored = asdict(grade) | {"student": None, "file": ""}
        replace_file(self._path(task), json.dumps(stored).encode())

    def _path(self, task: Task) -> Path:
        work = task.work
        causes = (
            *(task.digest, work.encoding_note, work.sheet, work.edition),
            *(task.student.id, task.seed, task.notes),
            task.own and replace(task.own, path=Path()),
            *(self._limits, _graders_digest()),
        )
        return self._folder / f"{hashlib.sha256(ascii(causes).encode()).hexdigest()}.json"


@cache
def _graders_digest() -> str:
    """Return a checksum of the package and its sheets. A clone changes without a new version."""
    package, digest = Path(redislab.__file__).parent, hashlib.sha256(sys.version.encode())
    for folder in (package, notebooks.folder()):
        for path in sorted(folder.rglob("*")):
            if path.suffix in {".py", ".po", ".ipynb"}:
                digest.update(path.read_bytes())
    return digest.hexdigest()


def _grade(stored: dict[str, Any], task: Task) -> Grade:
    marks = (
        Mark(**each | {"failed_tests": tuple(FailedTest(**x) for x in each["failed_tests"])})
        for each in stored["marks"]
    )
    notes: dict[str, Any] = {
        x: tuple(Note(**each) for each in stored[x]) for x in ("notes", "remarks", "holds")
    }
    return replace(
        Grade(**stored | notes),
        student=task.student,
        file=task.name,
        marks=tuple(marks),
        open_questions=(),
    )
