"""A student's grade for a sheet, with its marks and notes."""

from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, replace

from redislab.i18n import ENGLISH, tr_noop, use_language
from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions.overrides import Override

NEEDS_REVIEW = tr_noop("Needs review by the instructor: {note}")
NOT_GRADED = tr_noop(
    "This answer could not be graded automatically. Your instructor has to review it."
)
BY_HAND = tr_noop("Your instructor will grade this answer.")


@dataclass(frozen=True)
class FailedTest:
    """One of an instructor's tests that gave less than its points. Only the instructor sees it.

    Attributes:
        cell: The `grade_id` of the test's cell.
        line: The line that failed, or "".
        message: The error, or the points that the test gave.
    """

    cell: str
    line: str
    message: str


@dataclass(frozen=True)
class Mark:
    """The score for one question.

    Attributes:
        question: The name of the question.
        points: The points earned.
        possible: The points for a correct answer.
        answer: The student's answer, formatted for display.
        words: The feedback text.
        right: The correct answer, formatted for display.
        why: The explanation of the correct answer.
        overridden: Whether the instructor has set the points.
        failed_tests: Why one of the instructor's own questions lost points.
        in_words: The whole text of an answer that the instructor grades by hand, or "".
        is_pending: Whether it has no points yet, because only the instructor can give them.
    """

    question: str
    points: float
    possible: int
    answer: str = ""
    words: str = ""
    right: str = ""
    why: str = ""
    overridden: bool = False
    failed_tests: tuple[FailedTest, ...] = ()
    in_words: str = ""
    is_pending: bool = False


@dataclass(frozen=True)
class Note:
    """Something to say about a grade.

    Attributes:
        text: The English text. It starts with its question's number, if it has one.
        question: The name of the question that it is about, or "".
        is_doubt: Whether it says that the points may be too low, through no fault of the student.
        translated: The text in the language of the student's sheet, or "" if that is English.
    """

    text: str
    question: str = ""
    is_doubt: bool = False
    translated: str = ""


def without_questions(notes: Iterable[Note], questions: Collection[str]) -> tuple[Note, ...]:
    """Return the notes that aren't about these questions."""
    return tuple(note for note in notes if note.question not in questions)


@dataclass(frozen=True)
class Grade:
    """One student's grade for one sheet.

    Attributes:
        student: The graded student.
        sheet: The name of the sheet.
        marks: One mark per question; empty if nothing readable was submitted.
        possible: The maximum points of the sheet.
        file: The graded file, or "".
        notes: Notes for the student and the instructor, which never name another student.
        remarks: Notes for the instructor only.
        holds: Why the grade stays out of the gradebook, for the instructor only. The points of a
            hold's question settle it, and so does a total.
        override: A total set by the instructor, which replaces the sum of the marks.
        adjustment: The points that the instructor has added to the total, or subtracted.
        overrides: The rows of the overrides that count.
        edition: The edition that was graded; None means the newest.
        language: The language of the marks and the feedback page.
        open_questions: The names of the questions whose points are not final.
        is_missing: Whether the student handed in nothing, and no override gives them points.
        has_points: False if they therefore get no grade.
        candidates: The student's files that may be the last, one for each set of answers.
        warnings: What the instructor must know about the student's overrides.
        is_repeatable: Whether another run would give the same. It may not after a time limit.
    """

    student: Student
    sheet: str
    possible: int
    marks: tuple[Mark, ...] = ()
    file: str = ""
    notes: tuple[Note, ...] = ()
    remarks: tuple[Note, ...] = ()
    holds: tuple[Note, ...] = ()
    override: float | None = None
    adjustment: float = 0
    overrides: tuple[Override, ...] = ()
    edition: int | None = None
    language: str = ENGLISH
    open_questions: tuple[str, ...] = ()
    is_missing: bool = False
    has_points: bool = True
    candidates: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()
    is_repeatable: bool = True

    @property
    def points(self) -> float:
        """The total points."""
        if self.override is not None:
            return round(self.override + self.adjustment, 2)
        return round(sum(mark.points for mark in self.marks) + self.adjustment, 2)

    @property
    def settled(self) -> set[str]:
        """The questions whose points the instructor has set."""
        return {mark.question for mark in self.marks if mark.overridden}

    @property
    def held(self) -> bool:
        """Whether the grade stays out of the gradebook until the instructor has reviewed it."""
        return bool(self.holds)

    @property
    def is_final(self) -> bool:
        """Whether the points go into the gradebook."""
        return self.has_points and not self.held

    @property
    def is_decided(self) -> bool:
        """Whether the instructor has set the total, or the points of every question."""
        return self.override is not None or 0 < len(self.marks) == len(self.settled)

    def held_for(self, reason: str) -> Grade:
        """Return the grade held for review."""
        return replace(self, holds=(*self.holds, Note(reason)))

    def with_note(self, write: Callable[[], str]) -> Grade:
        """Return the grade with a new first note, which `write` returns in the current language."""
        with use_language(ENGLISH):
            note = Note(write())
        if self.language != ENGLISH:
            with use_language(self.language):
                note = replace(note, translated=write())
        return replace(self, notes=(note, *self.notes))
