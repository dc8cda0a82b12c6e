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
    """The grades of single notebooks, before anything that the instructor decides.

    Args:
        folder: Where they are kept.
        limits: The limits that the notebooks run with.
        sources: The folders with the grader's code and questions, if not the installed ones.
    """

    def __init__(self, folder: Path, limits: Limits, *sources: Path) -> None:
        self._folder, self._limits = folder, limits
        self._grader = _digest(sources or (Path(redislab.__file__).parent, notebooks.folder()))

    def get(self, task: Task) -> Grade | None:
        """Return a notebook's grade, or None if it has to run."""
        with suppress(FileNotFoundError, ValueError, LookupError, TypeError):
            return from_json(json.loads(self._path(task).read_bytes()), task)
        return None

    def put(self, task: Task, grade: Grade) -> None:
        """Keep a notebook's grade, unless another run might give another, as after a timeout."""
        if grade.is_repeatable:
            replace_file(self._path(task), json.dumps(asdict(grade)).encode())

    def _path(self, task: Task) -> Path:
        work = task.work
        causes = (
            *(task.digest, work.encoding_note, work.sheet, work.edition),
            *(task.student.id, task.seed, task.notes),
            task.own and replace(task.own, path=Path()),
            *(self._limits, self._grader),
        )
        return self._folder / f"{hashlib.sha256(ascii(causes).encode()).hexdigest()}.json"


def from_json(stored: dict[str, Any], task: Task) -> Grade:
    """Return a notebook's grade from the cache, or from a hand-in's `old_grade`."""
    marks = []
    for each in stored["marks"]:
        failed = tuple(FailedTest(**test) for test in each.get("failed_tests", ()))
        marks.append(Mark(**each | {"failed_tests": failed}))
    fields = {name: stored[name] for name in ("edition", "language")}
    for name in ("notes", "remarks", "holds"):
        fields[name] = tuple(Note(**each) for each in stored[name])
    possible = stored["possible"]
    return Grade(task.student, task.work.sheet, possible, tuple(marks), task.name, **fields)


@cache
def _digest(folders: tuple[Path, ...]) -> str:
    """Return a checksum of the grader's sources. A clone changes without a new version."""
    digest = hashlib.sha256(sys.version.encode())
    for folder in folders:
        for path in sorted(folder.rglob("*")):
            if path.suffix in {".py", ".po", ".ipynb"}:
                digest.update(path.read_bytes())
    return digest.hexdigest()
