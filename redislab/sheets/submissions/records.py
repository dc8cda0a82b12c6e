"""What the grader gets: the notebooks to grade, and the issues to review."""

from dataclasses import dataclass, field
from typing import Literal

from redislab.sheets.catalog import CatalogEntry, find_sheet
from redislab.sheets.own_sheet import OwnSheet
from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions.archives import File
from redislab.sheets.submissions.submission import Submission


@dataclass(frozen=True)
class Task:
    """A notebook to grade for a student.

    Attributes:
        work: The submitted notebook.
        student: The student who gets the points.
        seed: The seed of that student's numbers.
        notes: Notes for the student's feedback page, in English; the grader translates them.
        name: The file's `File.name`.
        assigned: Whether the instructor assigned the file to the student.
        replaced: Whether the platform says that a later version came in its place.
        own: The instructor's own sheet, if the notebook is one.
        digest: The checksum of the file's content.
    """

    work: Submission
    student: Student
    seed: str
    notes: tuple[str, ...] = ()
    name: str = ""
    assigned: bool = False
    replaced: bool = False
    own: OwnSheet | None = None
    digest: str = ""


Hold = Literal["never", "if missing", "if zero", "if not full", "always", "even if decided"]
"""The condition for holding a grade for review. "if missing" means no notebook was graded."""


@dataclass(frozen=True)
class Flag:
    """An issue with a student's submission, reported to the instructor.

    Attributes:
        student: The affected student.
        text: The message for the instructor. It may name other students.
        hold: The condition under which the grade stays out of the gradebook.
        quiet: Whether to report the issue only if it holds the grade.
        file: The name of the file, if the issue is that it wasn't graded.
    """

    student: Student
    text: str
    hold: Hold = "never"
    quiet: bool = False
    file: str = ""


@dataclass
class SubmissionBatch:
    """The submissions of a class for one sheet, matched to students.

    Attributes:
        sheet: The name of the sheet.
        edition: The class's edition.
        own: The instructor's own sheet, if that is graded.
        students: Those who get a row.
        files: All files, by name.
        filing: The student whose folder a new file goes into, by `File.key`.
        named: The names of the files that each row of the overrides names, by its label.
        outdated: The students of whom the platform has a later upload than all of these files.
        tasks: The notebooks to grade, including every version that a student submitted.
        strays: The reason why each remaining file is not graded, by its name.
        flags: Issues with individual students.
        late: Who handed in late: the platform's own words for the hand-in that counts, or "late".
        warnings: Issues with the class as a whole.
        unmatched: The files that the instructor must assign to a student.
        error: The reason why nothing should be graded, such as a wrong key, or "".
    """

    sheet: str
    edition: int
    own: OwnSheet | None = None
    students: list[Student] = field(default_factory=list)
    files: dict[str, File] = field(default_factory=dict)
    filing: dict[object, Student] = field(default_factory=dict)
    named: dict[str, list[str]] = field(default_factory=dict)
    outdated: set[Student] = field(default_factory=set)
    tasks: list[Task] = field(default_factory=list)
    strays: dict[str, str] = field(default_factory=dict)
    flags: list[Flag] = field(default_factory=list)
    late: dict[Student, str] = field(default_factory=dict)
    warnings: list[str] = field(default_factory=list)
    unmatched: list[str] = field(default_factory=list)
    error: str = ""

    @property
    def entry(self) -> CatalogEntry:
        """The sheet."""
        return find_sheet(self.sheet, self.own)

    @property
    def questions(self) -> dict[str, int]:
        """The points of each question in the class's edition."""
        return self.entry.points(self.edition)
