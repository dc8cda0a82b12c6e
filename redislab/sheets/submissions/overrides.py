"""Read the instructor's manual corrections to exercise sheet grades from a CSV file.

student,sheet,question,points,file,reason,add
4711,3,,20,,Oral exam                     sets the total
4712,3,4,2.5,,Right idea                  sets one question, by number or name
4712,3,,,,Late,-2                         subtracts points, or adds them
4713,3,,,late/x.ipynb,Sent by email       assigns a file, or a folder, to a student
nobody,3,,,demo.ipynb,My own test         leaves a file out
"""

import re
import unicodedata
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from redislab.i18n import tr, tr_noop, use_language
from redislab.sheets.catalog import find_sheet, own_name
from redislab.sheets.grader.marks import Grade, Mark
from redislab.sheets.roster.classlist import Student
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.archives import VERSION_DIGITS, File, PathParts
from redislab.sheets.submissions.records import SubmissionBatch
from redislab.sheets.submissions.tables import Table, parse_points
from redislab.sheets.submissions.uploaders import Directory
from redislab.textfiles import TableEncoding

DEFAULT_FILE = "overrides.csv"
COLUMNS = ("student", "sheet", "question", "points", "file", "reason")
ADD_COLUMN = "add"
# The value of the `student` column that excludes a file from grading.
NO_STUDENT = "nobody"

_FILE_NOTE = tr_noop("The instructor assigned a file to this student: {reason}")
_TOTAL_NOTE = tr_noop("The instructor set the total to {points:g} (was {before:g}): {reason}")
_QUESTION_NOTE = tr_noop(
    "The instructor set the points for question {number} to {points:g} (was {before:g}): {reason}"
)
_QUESTION_WORDS = tr_noop("The instructor set the points to {points:g} (was {before:g}): {reason}")
_VERSION = re.compile(rf"(.*?)(?: #([\da-f]{{{VERSION_DIGITS}}}))?", re.DOTALL)


@dataclass(frozen=True)
class Override:
    """A row of the file. It has one of `points`, `add` and `file`, which may have a `version`."""

    row: int
    student: str
    sheet: str
    question: str
    points: float | None
    add: float | None
    file: PathParts
    version: str
    reason: str

    def names(self, file: str) -> bool:
        """Return whether the row is about this file of a download, or a folder around it."""
        return bool(self.file) and f"/{'/'.join(self.file)}/" in f"/{file}/"


class Overrides:
    """The rows of an overrides file.

    Args:
        path: The CSV file.
        students: The class; empty if there is no class list.
        encoding: The encoding of a file that isn't UTF-8, as for `decode_table`.
        is_own_sheet: Whether a name is that of one of the instructor's own sheets.

    Attributes:
        note: Which encoding was taken, or "" if it is certain.
        earlier_files: The names of the files that only version 2.0 has seen, by sheet.

    Raises:
        TableError: The file has bad rows.
    """

    def __init__(
        self,
        path: Path,
        students: Sequence[Student] = (),
        encoding: TableEncoding = None,
        is_own_sheet: Callable[[str], bool] = lambda _: False,
    ) -> None:
        self._table = table = Table(path, encoding)
        # A misspelled "question" would silently turn its rows into totals.
        unknown = set(table.headings) - {*COLUMNS, ADD_COLUMN, "name", ""}
        table.require_headings(("student", "sheet", "reason"), COLUMNS, is_right=not unknown)
        self.path = path
        self.note = table.note
        self.rows: list[Override] = []
        self.earlier_files: dict[str, list[str]] = {}
        self._directory = Directory(students) if students else None
        problems = []
        for number, cells in table.records():
            try:
                self.rows.append(_parse(number, cells, self._directory, is_own_sheet))
            except ValueError as problem:
                problems.append((number, str(problem)))
        table.reject(problems)
        self._by_student: dict[tuple[str, str], list[Override]] = {}
        for row in self.rows:
            self._by_student.setdefault((normalize_id(row.student), row.sheet), []).append(row)

    def rows_of(self, student: Student, sheet: str) -> list[Override]:
        """Return the rows about one student's sheet."""
        return self._by_student.get((normalize_id(student.id), sheet), [])

    def rows_for(self, grade: Grade, questions: Collection[str]) -> list[Override]:
        """Return the rows that set the points of one of these questions."""
        names = [mark.question for mark in grade.marks]
        return [
            row
            for row in self.rows_of(grade.student, grade.sheet)
            if row.points is not None and row.question and names
            if names[_question_index(row.question, names)] in questions
        ]

    def unused_rows(self, sheet: str) -> list[Override]:
        """Return a sheet's rows about somebody who isn't in the class list."""
        return [row for row in self.rows if row.sheet == sheet and self._is_outsider(row)]

    def _is_outsider(self, row: Override) -> bool:
        is_nobody = bool(row.file) and row.student == NO_STUDENT
        return not (is_nobody or self._directory is None or self._directory.by_id(row.student))

    def assignments(
        self, files: Sequence[File], sheet: str, directory: Directory
    ) -> dict[str, Student | None]:
        """Return the student for each assigned file by its name, or None to leave it out.

        Raises:
            TableError: A row names no file, several, or the same one as another row.
        """
        found: dict[str, Student | None] = {}
        problems = []
        for row in self.rows:
            if not row.file or row.sheet != sheet or self._is_outsider(row):
                continue
            versions = [file for file in files if row.version in {"", file.version}]
            candidates = [f for f in versions if f.work is None or f.work.sheet == sheet]
            if row.student == NO_STUDENT and not _matching_paths(row.file, candidates):
                candidates = versions
            if len(row.file) > 1 and not _matching_paths(row.file, candidates):
                # The path may begin with the folder that `grade` was given.
                candidates = [file for file in candidates if file.source in row.file[:-1]]
                starts = {row.file[row.file.index(file.source) + 1 :] for file in candidates}
                places = [x for x in starts if x in _matching_paths(x, candidates)]
            else:
                places = _matching_paths(row.file, candidates)
            name = "/".join(row.file) + (row.version and f" #{row.version}")
            if not places:
                if not any(map(row.names, self.earlier_files.get(sheet, ()))):
                    problems.append((row.row, f"the hand-ins of sheet {sheet} have no file {name}"))
                continue
            # A row must not take in a later upload of the same name.
            namesakes = [file for file in candidates if file.parts in places]
            if len({file.version for file in namesakes}) > 1:
                options = ", ".join(sorted(file.name for file in namesakes)[:5])
                many = f"{len(namesakes)} files are called {name}: write one of {options}"
                problems.append((row.row, many))
                continue
            if len(places) > 1 and len(places) > len({file.parts for file in namesakes}):
                many = f"{len(places)} folders are called {name}: write the whole path"
                problems.append((row.row, many))
                continue
            student = directory.by_id(row.student) or Student(row.student)
            for file in candidates:
                if any(file.parts[: len(place)] == place for place in places):
                    if file.name in found:
                        problems.append((row.row, f"an earlier row already assigns {file.name}"))
                    found[file.name] = None if row.student == NO_STUDENT else student
        self._table.reject(problems)
        return found

    def check(
        self, batch: SubmissionBatch, students: Iterable[Student], first_moved: int | None = None
    ) -> None:
        """Check the points of the students who get a grade, before any notebook runs.

        From the number `first_moved` on, the questions aren't those that the students had there.

        Raises:
            TableError: A row names no question, has too many points, or repeats another.
        """
        problems = []
        seen: dict[tuple[str, str], int] = {}
        graded = {normalize_id(each.id) for each in students}
        stated: dict[str, set[int]] = {}
        for task in batch.tasks:
            own = stated.setdefault(normalize_id(task.student.id), set())
            own.add(task.work.edition or batch.edition)
        for row in self.rows:
            if row.file or row.sheet != batch.sheet or self._is_outsider(row):
                continue
            student = normalize_id(row.student)
            try:
                for edition in sorted(stated.get(student, {batch.edition})):
                    question = _check_points(row, batch.entry.points(edition))
            except ValueError as problem:
                problems.append((row.row, str(problem)))
                continue
            first = row.row if row.points is None else seen.setdefault((student, question), row.row)
            if first != row.row:
                problems.append((row.row, f"row {first} already sets these points"))
            names = list(batch.questions)
            is_number = question and row.question.casefold() != question.casefold()
            if is_number and first_moved and names.index(question) + 1 >= first_moved:
                advice = f"write the question's name, one of {', '.join(names)}"
                problems.append((row.row, f"the numbers have changed since the handout: {advice}"))
            if student not in graded:
                problems.append((row.row, f"{row.student} handed in nothing: add --students"))
        self._table.reject(problems)

    def apply(
        self, grade: Grade, questions: Mapping[str, int], skip: Collection[str] = ()
    ) -> Grade:
        """Return the grade with the points that the rows set.

        Args:
            grade: The grade.
            questions: The questions' points, which serve if the grade has no marks.
            skip: The questions whose rows don't count.
        """
        skipped = self.rows_for(grade, skip)
        rows = [
            x
            for x in self.rows_of(grade.student, grade.sheet)
            if x.add is None and x not in skipped
        ]
        for row in sorted(rows, key=lambda row: not row.question):
            if row.points is None:
                grade = grade.with_note(partial(tr, _FILE_NOTE, reason=row.reason))
            elif not row.question:
                grade = replace(_with_total_note(grade, row, row.points), override=row.points)
            else:
                marks, at = _marks(grade, row, questions)
                marks[at] = replace(marks[at], overridden=True, is_pending=False)
                grade = _with_question(grade, row, marks, at, row.points)
        return grade

    def adjust(self, grade: Grade, questions: Mapping[str, int]) -> Grade:
        """Return the grade with the points that the rows add, which settle no hold.

        The points stay between 0 and the maximum. `questions` is as for `apply`.
        """
        rows = [row for row in self.rows_of(grade.student, grade.sheet) if row.add is not None]
        # With the additions first, no penalty is lost at 0.
        for row in sorted(rows, key=lambda row: (not row.question, -(row.add or 0))):
            if row.question:
                marks, at = _marks(grade, row, questions)
                points = _within(marks[at].points + (row.add or 0), marks[at].possible)
                grade = _with_question(grade, row, marks, at, points)
            else:
                points = _within(grade.points + (row.add or 0), grade.possible)
                if grade.is_missing and points == grade.points:
                    continue
                adjustment = grade.adjustment + points - grade.points
                grade = replace(_with_total_note(grade, row, points), adjustment=adjustment)
        return grade


def _within(points: float, possible: int) -> float:
    return round(max(0, min(points, possible)), 2)


def _with_total_note(grade: Grade, row: Override, points: float) -> Grade:
    note = partial(tr, _TOTAL_NOTE, points=points, before=grade.points, reason=row.reason)
    return grade.with_note(note)


def _marks(grade: Grade, row: Override, questions: Mapping[str, int]) -> tuple[list[Mark], int]:
    """Return a grade's marks, and the index of a row's question."""
    marks = [*grade.marks] or [Mark(q, 0, n, words="Not graded.") for q, n in questions.items()]
    return marks, _question_index(row.question, [mark.question for mark in marks])


def _with_question(grade: Grade, row: Override, marks: list[Mark], at: int, points: float) -> Grade:
    change = partial(tr, points=points, before=marks[at].points, reason=row.reason)
    with use_language(grade.language):
        marks[at] = replace(marks[at], points=points, words=change(_QUESTION_WORDS))
    noted = grade.with_note(partial(change, _QUESTION_NOTE, number=at + 1))
    return replace(noted, marks=tuple(marks))


def _parse(
    number: int,
    cells: dict[str, str],
    directory: Directory | None,
    is_own_sheet: Callable[[str], bool],
) -> Override:
    """Validate one CSV row and return it as an `Override`."""
    student, sheet, question, points, file, reason = (cells.get(each, "") for each in COLUMNS)
    add = cells.get(ADD_COLUMN, "")
    if cells[""]:
        raise ValueError("it has more cells than headings; put text with a comma in quotes")
    for name in ("student", "sheet", "reason"):
        if not cells.get(name):
            raise ValueError(f"the {name} is missing")
    if sum(map(bool, (points, add, file))) != 1 or (file and question):
        raise ValueError("a row needs either points, or points to add, or a file and no question")
    value = parse_points(points or add) if points or add else None
    if unicodedata.normalize("NFKC", points).startswith("+"):
        raise ValueError(
            f'a spreadsheet would drop the sign of {points}: put it in a column "{ADD_COLUMN}"'
        )
    is_change = bool(add) or (value or 0) < 0
    if file and student.casefold() == NO_STUDENT:
        student = NO_STUDENT
    elif directory and (known := directory.by_id(student) or directory.by_alias(student)):
        student = known.id
    named = _VERSION.fullmatch(unicodedata.normalize("NFC", file))
    assert named is not None, "it matches any text"
    parts = tuple(filter(None, re.split(r"[/\\]", named[1])))
    if file and not parts:
        raise ValueError(f"{file!r} is not the name of a file")
    name = own_name(sheet) if is_own_sheet(own_name(sheet)) else find_sheet(sheet).name
    new, change = (None, value) if is_change else (value, None)
    return Override(number, student, name, question, new, change, parts, named[2] or "", reason)


def _matching_paths(path: PathParts, files: Sequence[File]) -> list[PathParts]:
    """Return the files and folders with this path, or else those whose path ends with it."""
    paths = {file.parts[: end + 1] for file in files for end in range(len(file.parts))}
    return [path] if path in paths else [p for p in paths if p[-len(path) :] == path]


def _question_index(question: str, names: Sequence[str]) -> int:
    # An instructor may have called the third question "question1".
    for word in (question.casefold(), question.casefold().removeprefix("question").strip()):
        for at, name in enumerate(names):
            if word in {str(at + 1), name.casefold()}:
                return at
    raise ValueError(
        f"there is no question {question!r}: use 1 to {len(names)}, or one of {', '.join(names)}"
    )


def _check_points(row: Override, questions: Mapping[str, int]) -> str:
    """Return the name of the row's question, or "" for the total."""
    names = list(questions)
    name = names[_question_index(row.question, names)] if row.question else ""
    possible = questions[name] if name else sum(questions.values())
    if (points := abs(row.points or row.add or 0)) > possible:
        raise ValueError(f"{points:g} points exceed the maximum of {possible}")
    return name
