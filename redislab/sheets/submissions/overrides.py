"""Read the instructor's manual corrections to exercise sheet grades from a CSV file.

student,sheet,question,points,file,reason
4711,3,,20,,Oral exam                     sets the total
4712,3,4,2.5,,Right idea                  sets one question, by number or name
4713,3,,,late/x.ipynb,Sent by email       assigns a file, or a folder, to a student
nobody,3,,,demo.ipynb,My own test         leaves a file out
"""

import csv
import io
import re
import unicodedata
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from redislab.i18n import tr, tr_noop, use_language
from redislab.sheets.catalog import find_sheet, own_name
from redislab.sheets.roster.classlist import Student
from redislab.sheets.roster.table import separator_in
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.archives import File, PathParts
from redislab.sheets.submissions.records import Grade, Mark, SubmissionBatch
from redislab.sheets.submissions.uploaders import Directory
from redislab.textfiles import EncodingError, decode

DEFAULT_FILE = "overrides.csv"
COLUMNS = ("student", "sheet", "question", "points", "file", "reason")
# The value of the `student` column that excludes a file from grading.
NO_STUDENT = "nobody"

_FILE_NOTE = tr_noop("The instructor assigned a file to this student: {reason}")
_TOTAL_NOTE = tr_noop("The instructor set the total to {points:g} (was {before:g}): {reason}")
_QUESTION_NOTE = tr_noop(
    "The instructor set the points for question {number} to {points:g} (was {before:g}): {reason}"
)
_QUESTION_WORDS = tr_noop("The instructor set the points to {points:g} (was {before:g}): {reason}")


class OverridesError(ValueError):
    """The overrides cannot be used; the message names each bad row."""


@dataclass(frozen=True)
class Override:
    """A row of the file. It has either `points` or `file`."""

    row: int
    student: str
    sheet: str
    question: str
    points: float | None
    file: PathParts
    reason: str

    def names(self, file: str) -> bool:
        """Return whether the row is about this file of a download, or a folder around it."""
        return bool(self.file) and f"/{'/'.join(self.file)}/" in f"/{file}/"


class Overrides:
    """The rows of an overrides file.

    Args:
        path: The CSV file.
        students: The class; empty if there is no class list.
        encoding: The encoding of a file that isn't UTF-8; None guesses it.
        is_own_sheet: Whether a name is that of one of the instructor's own sheets.

    Attributes:
        note: Which encoding was taken, or "" if it is certain.
        earlier_files: The names of the files that earlier runs saw, by sheet. A row may name one.

    Raises:
        OverridesError: The file has bad rows.
    """

    def __init__(
        self,
        path: Path,
        students: Sequence[Student] = (),
        encoding: str | None = None,
        is_own_sheet: Callable[[str], bool] = lambda _: False,
    ) -> None:
        try:
            text = decode(path.read_bytes(), encoding, is_table=True)
        except EncodingError as problem:
            raise OverridesError(f"{path}: {problem}") from None
        self.path = path
        self.note = text.note
        self.rows: list[Override] = []
        self.earlier_files: dict[str, list[str]] = {}
        directory = Directory(students) if students else None
        problems = []
        for number, cells in _rows(path, text.content):
            try:
                self.rows.append(_parse(number, cells, directory, is_own_sheet))
            except ValueError as problem:
                problems.append((number, str(problem)))
        self._reject(problems)
        self._by_student: dict[tuple[str, str], list[Override]] = {}
        for row in self.rows:
            self._by_student.setdefault((normalize_id(row.student), row.sheet), []).append(row)

    def rows_of(self, student: Student, sheet: str) -> list[Override]:
        """Return the rows about one student's sheet."""
        return self._by_student.get((normalize_id(student.id), sheet), [])

    def assignments(
        self, files: Sequence[File], sheets: Collection[str], directory: Directory
    ) -> dict[str, Student | None]:
        """Return the student for each assigned file by its name, or None to leave it out.

        Raises:
            OverridesError: A row names no file, several, or the same one as another row.
        """
        found: dict[str, Student | None] = {}
        problems = []
        for row in self.rows:
            if not row.file or row.sheet not in sheets:
                continue
            candidates = [f for f in files if f.work is None or f.work.sheet == row.sheet]
            if row.student == NO_STUDENT and not _matching_paths(row.file, candidates):
                candidates = [f for f in files if f.work and f.work.sheet not in sheets]
            places = _matching_paths(row.file, candidates)
            name = "/".join(row.file)
            if not places and any(map(row.names, self.earlier_files.get(row.sheet, ()))):
                continue
            if len(places) != 1:
                many = f"{len(places)} files are called {name}: write the whole path"
                none = f"the hand-ins of sheet {row.sheet} have no file {name}"
                problems.append((row.row, many if places else none))
                continue
            student = directory.by_id(row.student) or Student(row.student)
            for file in candidates:
                if file.parts[: len(places[0])] == places[0]:
                    if file.name in found:
                        problems.append((row.row, f"an earlier row already assigns {file.name}"))
                    found[file.name] = None if row.student == NO_STUDENT else student
        self._reject(problems)
        return found

    def check(
        self, batch: SubmissionBatch, *, has_class_list: bool, earlier: Iterable[Student] = ()
    ) -> None:
        """Check the points against each student's edition, before any notebook runs.

        Without a class list, a row may name only a student of the batch or of `earlier` runs.

        Raises:
            OverridesError: A row names no question, has too many points, or repeats another.
        """
        problems = []
        seen: dict[tuple[str, str, str], int] = {}
        students = (*earlier, *(t.student for t in batch.tasks), *(f.student for f in batch.flags))
        involved = {normalize_id(each.id) for each in students if each}
        stated: dict[tuple[str, str], set[int]] = {}
        for task in batch.tasks:
            own = stated.setdefault((normalize_id(task.student.id), task.work.sheet), set())
            own.add(task.work.edition or batch.editions[task.work.sheet])
        for row in self.rows:
            if row.points is None or row.sheet not in batch.editions:
                continue
            student = normalize_id(row.student)
            try:
                for edition in sorted(
                    stated.get((student, row.sheet), {batch.editions[row.sheet]})
                ):
                    question = _check_points(row, batch.entry(row.sheet).points(edition))
            except ValueError as problem:
                problems.append((row.row, str(problem)))
                continue
            first = seen.setdefault((student, row.sheet, question), row.row)
            if first != row.row:
                problems.append((row.row, f"row {first} already sets these points"))
            if not has_class_list and student not in involved:
                problems.append((row.row, f"{row.student} handed in nothing: add --students"))
        self._reject(problems)

    def apply(self, grade: Grade, questions: Mapping[str, int]) -> Grade:
        """Return the grade with its overrides. The questions' points serve if it has no marks."""
        notes: list[Callable[[], str]] = []
        total = None
        marks = list(grade.marks)
        for row in self.rows_of(grade.student, grade.sheet):
            if row.points is None:
                notes.append(partial(tr, _FILE_NOTE, reason=row.reason))
                continue
            change = partial(tr, points=row.points, reason=row.reason)
            if row.question:
                marks = marks or [Mark(q, 0, n, words="Not graded.") for q, n in questions.items()]
                at = _question_index(row.question, [mark.question for mark in marks])
                notes.append(
                    partial(change, _QUESTION_NOTE, number=at + 1, before=marks[at].points)
                )
                with use_language(grade.language):
                    words = change(_QUESTION_WORDS, before=marks[at].points)
                marks[at] = replace(marks[at], points=row.points, words=words, overridden=True)
            else:
                total = row.points
                notes.append(partial(change, _TOTAL_NOTE, before=grade.points))
        for note in reversed(notes):
            grade = grade.with_note(note)
        grade = replace(grade, marks=tuple(marks), override=total)
        return replace(grade, held=False, decisions=()) if grade.is_decided else grade

    def _reject(self, problems: Iterable[tuple[int, str]]) -> None:
        """Raise OverridesError listing the (row number, problem) pairs, if there are any."""
        lines = "".join(f"\n  row {number}: {text}" for number, text in problems)
        if lines:
            lines += self.note and f"\n  {self.note}"
            raise OverridesError(f"nothing was graded, because {self.path} has bad rows:{lines}")


def _rows(path: Path, text: str) -> list[tuple[int, dict[str, str]]]:
    """Return each row with its number in a spreadsheet. Surplus cells are under the key ""."""
    if not text.strip():
        return []
    text = re.sub(r'\A"?sep=.*\n', "", text)
    heading = text.strip().splitlines()[0] if text.strip() else ""
    reader = csv.reader(io.StringIO(text, newline=""), delimiter=separator_in(heading))
    try:
        rows = [(n, [*map(_clean, row)]) for n, row in enumerate(reader, 1) if "".join(row).strip()]
    except csv.Error as error:
        raise OverridesError(f"{path} is not a CSV file: {error}") from error
    head = [cell.casefold() for cell in rows[0][1]] if rows else []
    # A misspelled "question" would silently turn its rows into totals.
    unknown = set(head) - {*COLUMNS, "name", ""}
    if unknown or not {"student", "sheet", "reason"} <= set(head):
        raise OverridesError(
            f"{path} must be a CSV file with the headings {', '.join(COLUMNS)}, but its first row"
            f" is {heading[:80]!r}"
        )
    found = []
    for number, cells in rows[1:]:
        surplus = [cell for at, cell in enumerate(cells) if at >= len(head) or not head[at]]
        found.append((number, dict(zip(head, cells, strict=False)) | {"": "".join(surplus)}))
    return found


def _clean(cell: str) -> str:
    """Undo the quoting with which the grades table protects an ID."""
    return re.sub(r'^="(.*)"$', r"\1", cell.strip())


def _parse(
    number: int,
    cells: dict[str, str],
    directory: Directory | None,
    is_own_sheet: Callable[[str], bool],
) -> Override:
    """Validate one CSV row and return it as an `Override`."""
    student, sheet, question, points, file, reason = (cells.get(each, "") for each in COLUMNS)
    if cells[""]:
        raise ValueError("it has more cells than headings; put text with a comma in quotes")
    for name in ("student", "sheet", "reason"):
        if not cells.get(name):
            raise ValueError(f"the {name} is missing")
    if bool(points) == bool(file) or (file and question):
        raise ValueError("a row needs either points, or a file and no question")
    if points and not re.fullmatch(r"\d+([.,]\d+)?", points):
        raise ValueError(f"the points must be a non-negative number, not {points!r}")
    if file and student.casefold() == NO_STUDENT:
        student = NO_STUDENT
    elif directory is not None:
        known = directory.by_id(student) or directory.by_alias(student)
        if known is None:
            raise ValueError(f"the class list has no student {student!r}")
        student = known.id
    value = round(float(points.replace(",", ".")), 2) if points else None
    parts = tuple(filter(None, re.split(r"[/\\]", unicodedata.normalize("NFC", file))))
    if file and not parts:
        raise ValueError(f"{file!r} is not the name of a file")
    name = own_name(sheet) if is_own_sheet(own_name(sheet)) else find_sheet(sheet).name
    return Override(number, student, name, question, value, parts, reason)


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
    if (row.points or 0) > possible:
        raise ValueError(f"{row.points:g} points exceed the maximum of {possible}")
    return name
