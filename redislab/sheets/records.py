"""The data that grading passes along: hand-ins to grade, and the marks and grades they get."""

from __future__ import annotations

from dataclasses import dataclass, field

from redislab.sheets.classlist import Student
from redislab.sheets.handedin import HandedIn


@dataclass(frozen=True)
class Mark:
    """What one answer is worth.

    Attributes:
        question: its name.
        points: for the answer.
        possible: for a right one.
        answer: what was answered, in words.
        words: the reason.
        right: the right answer, in words.
        why: what a good answer says.
    """

    question: str
    points: float
    possible: int
    answer: str = ""
    words: str = ""
    right: str = ""
    why: str = ""


@dataclass(frozen=True)
class Grade:
    """What one student gets for one sheet.

    Attributes:
        student: whose grade it is.
        sheet: the name of the sheet.
        marks: one for each question; none if nothing was handed in or could be read.
        possible: the points of the whole sheet.
        file: what was graded; "" for nothing.
        notes: what an instructor should know.
    """

    student: Student
    sheet: str
    possible: int
    marks: tuple[Mark, ...] = ()
    file: str = ""
    notes: tuple[str, ...] = ()

    @property
    def points(self) -> float:
        """The sum."""
        return round(sum(mark.points for mark in self.marks), 2)


@dataclass(frozen=True)
class Task:
    """A notebook that is to be graded, and for whom."""

    work: HandedIn
    student: Student
    seed: str
    notes: tuple[str, ...] = ()


@dataclass
class Pile:
    """What was handed in, sorted.

    Attributes:
        tasks: what is to be graded.
        strays: files that are no sheet, or nobody's, and why.
    """

    tasks: list[Task] = field(default_factory=list)
    strays: dict[str, str] = field(default_factory=dict)
