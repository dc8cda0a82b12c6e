"""The result of grading a class."""

from dataclasses import dataclass
from pathlib import Path

from redislab.sheets.grader.gradebook import Export
from redislab.sheets.grader.marks import Grade
from redislab.sheets.submissions.records import SubmissionBatch


@dataclass(frozen=True)
class Outcome:
    """A sheet's hand-ins and grades, with its gradebook and its table of words, if it has them."""

    batch: SubmissionBatch
    grades: list[Grade]
    export: Export | None = None
    words: Path | None = None
