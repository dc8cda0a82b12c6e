"""The data that grading passes along: hand-ins to grade, and the marks and grades they get."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Literal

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
        overridden: whether the instructor has set the points.
    """

    question: str
    points: float
    possible: int
    answer: str = ""
    words: str = ""
    right: str = ""
    why: str = ""
    overridden: bool = False


@dataclass(frozen=True)
class Grade:
    """What one student gets for one sheet.

    Attributes:
        student: whose grade it is.
        sheet: the name of the sheet.
        marks: one for each question; none if nothing was handed in or could be read.
        possible: the points of the whole sheet.
        file: what was graded; "" for nothing.
        notes: shown to the student and the instructor, so they never name another student.
        remarks: shown to the instructor only.
        held: whether the grade stays out of the gradebook until the instructor has reviewed it.
        override: the total that the instructor has set, which replaces the sum of the marks.
        edition: of the sheet that was graded; None is the newest one.
    """

    student: Student
    sheet: str
    possible: int
    marks: tuple[Mark, ...] = ()
    file: str = ""
    notes: tuple[str, ...] = ()
    remarks: tuple[str, ...] = ()
    held: bool = False
    override: float | None = None
    edition: int | None = None

    @property
    def points(self) -> float:
        """The total."""
        if self.override is not None:
            return self.override
        return round(sum(mark.points for mark in self.marks), 2)

    @property
    def is_decided(self) -> bool:
        """Whether the instructor has set the total, or the points of every question."""
        return self.override is not None or {mark.overridden for mark in self.marks} == {True}


@dataclass(frozen=True)
class Task:
    """A notebook that is to be graded, and for whom.

    Attributes:
        work: the notebook.
        student: who gets the points.
        seed: of that student's numbers.
        notes: for the student's feedback page.
        name: of the file inside the hand-in.
        assigned: whether the instructor assigned the file to the student.
    """

    work: HandedIn
    student: Student
    seed: str
    notes: tuple[str, ...] = ()
    name: str = ""
    assigned: bool = False


Hold = Literal["never", "if missing", "if zero", "always"]
"""When a grade is held for review. "if missing" means that no notebook was graded."""


@dataclass(frozen=True)
class Flag:
    """Something that the instructor should know about a student's hand-in.

    Attributes:
        student: whom it concerns; None if it could be anyone.
        sheet: which sheet it concerns; "" if it could be any.
        text: for the instructor. It may name other students.
        hold: when it keeps the grade out of the gradebook.
        quiet: whether to report it only if it does that.
    """

    student: Student | None
    sheet: str
    text: str
    hold: Hold = "never"
    quiet: bool = False


@dataclass
class Pile:
    """What was handed in, sorted.

    Attributes:
        tasks: what is to be graded, with every version that a student handed in.
        strays: the reason for each file that is not graded, by its name inside the hand-in.
        flags: what to report about single students.
        warnings: what to report about the class.
        unmatched: the files that need the instructor to say whose they are.
        editions: the edition that most of the class has, for each sheet that is graded.
        error: why nothing should be graded, such as a wrong key; "" if all is well.
    """

    tasks: list[Task] = field(default_factory=list)
    strays: dict[str, str] = field(default_factory=dict)
    flags: list[Flag] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    unmatched: list[str] = field(default_factory=list)
    editions: dict[str, int] = field(default_factory=dict)
    error: str = ""
