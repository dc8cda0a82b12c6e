"""Data classes for grading exercise sheets: grading tasks, scores, and issues to review."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import Literal

from redislab.i18n import ENGLISH, tr_noop, use_language
from redislab.sheets.catalog import CatalogEntry, find_sheet
from redislab.sheets.own_sheet import OwnSheet
from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions.submission import Submission
from redislab.sheets.submissions.uploaders import Attempt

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
        held: Whether the grade stays out of the gradebook until the instructor has reviewed it.
        override: A total set by the instructor, which replaces the sum of the marks.
        edition: The edition that was graded; None means the newest.
        language: The language of the marks and the feedback page. Notes and remarks are in English.
        translated_notes: The notes in that language, unless it is English.
        decisions: Those remarks for which the grade is held.
        open_questions: The names of the questions whose points are not final.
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
    language: str = ENGLISH
    translated_notes: tuple[str, ...] = ()
    decisions: tuple[str, ...] = ()
    open_questions: tuple[str, ...] = ()

    @property
    def points(self) -> float:
        """The total points."""
        if self.override is not None:
            return self.override
        return round(sum(mark.points for mark in self.marks), 2)

    @property
    def is_decided(self) -> bool:
        """Whether the instructor has set the total, or the points of every question."""
        return self.override is not None or {mark.overridden for mark in self.marks} == {True}

    @property
    def notes_for_student(self) -> tuple[str, ...]:
        """The notes in the language of the feedback page."""
        return self.notes if self.language == ENGLISH else self.translated_notes

    def held_for(self, *reasons: str) -> Grade:
        """Return the grade held for review, if there are any reasons.

        A hold on any version of a sheet lasts, whatever the points, until an override decides. If
        its reason starts with a label such as "Question 2 (name)", that question's points suffice.
        """
        remarks, decisions = (*self.remarks, *reasons), (*self.decisions, *reasons)
        return replace(self, remarks=remarks, decisions=decisions, held=self.held or bool(reasons))

    def with_note(self, write: Callable[[], str], *, first: bool = True) -> Grade:
        """Return the grade with another note, which `write` returns in the current language."""

        def added(notes: tuple[str, ...], language: str) -> tuple[str, ...]:
            with use_language(language):
                return (write(), *notes) if first else (*notes, write())

        translated = () if self.language == ENGLISH else added(self.translated_notes, self.language)
        return replace(self, notes=added(self.notes, ENGLISH), translated_notes=translated)


@dataclass(frozen=True)
class Task:
    """A notebook to grade for a student.

    Attributes:
        work: The submitted notebook.
        student: The student who gets the points.
        seed: The seed of that student's numbers.
        notes: Notes for the student's feedback page, in English; the grader translates them.
        name: The name of the file inside the download.
        assigned: Whether the instructor assigned the file to the student.
        replaced: Whether the platform's names say that a later version came in its place.
        attempt: Its place among the student's uploads, if the platform's name says so.
        own: The instructor's own sheet, if the notebook is one.
    """

    work: Submission
    student: Student
    seed: str
    notes: tuple[str, ...] = ()
    name: str = ""
    assigned: bool = False
    replaced: bool = False
    attempt: Attempt | None = None
    own: OwnSheet | None = None


Hold = Literal["never", "if missing", "if zero", "if not full", "always"]
"""The condition for holding a grade for review. "if missing" means no notebook was graded."""


@dataclass(frozen=True)
class Flag:
    """An issue with a student's submission, reported to the instructor.

    Attributes:
        student: The affected student; None if it could be anyone.
        sheet: The affected sheet; "" if it could be any.
        text: The message for the instructor. It may name other students.
        hold: The condition under which the grade stays out of the gradebook.
        quiet: Whether to report the issue only if it holds the grade.
    """

    student: Student | None
    sheet: str
    text: str
    hold: Hold = "never"
    quiet: bool = False


@dataclass
class SubmissionBatch:
    """The submissions of a class, matched to students.

    Attributes:
        tasks: The notebooks to grade, including every version that a student submitted.
        strays: The reason why each remaining file is not graded, by its name inside the download.
        flags: Issues with individual students.
        warnings: Issues with the class as a whole.
        unmatched: The files that the instructor must assign to a student.
        editions: The class's edition of each graded sheet.
        error: The reason why nothing should be graded, such as a wrong key, or "".
        encoding_notes: Which encoding was taken, for each sheet where it isn't certain.
        own: The instructor's own sheet, if that is graded.
    """

    tasks: list[Task] = field(default_factory=list)
    strays: dict[str, str] = field(default_factory=dict)
    flags: list[Flag] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    unmatched: list[str] = field(default_factory=list)
    editions: dict[str, int] = field(default_factory=dict)
    error: str = ""
    encoding_notes: dict[str, str] = field(default_factory=dict)
    own: OwnSheet | None = None

    def entry(self, sheet: str) -> CatalogEntry:
        """Return one of the graded sheets."""
        return find_sheet(sheet, self.own)
