"""Check the instructor's corrections to the grades, and find the files that they name."""

import re
import unicodedata
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from redislab.sheets.catalog import find_sheet, own_name
from redislab.sheets.roster.classlist import Student
from redislab.sheets.roster.decisions import parse_points
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.archives import VERSION_DIGITS, File, PathParts
from redislab.sheets.submissions.override_file import COLUMNS, read_overrides
from redislab.sheets.submissions.records import Flag, SubmissionBatch
from redislab.sheets.submissions.uploaders import Directory

# The value of the `student` column that excludes a file from grading.
NO_STUDENT = "nobody"
# The value for a row about everyone who has handed in, which "*" means too.
EVERYONE = "all"

_VERSION = re.compile(rf"(.*?)(?: #([\da-f]{{{VERSION_DIGITS}}}))?", re.DOTALL)


@dataclass(frozen=True)
class Override:
    """A row of a table. It has `points` or `add`, or else assigns its `file`."""

    path: Path
    row: int
    student: str
    sheet: str
    question: str
    points: float | None
    add: float | None
    file: PathParts
    version: str
    reason: str
    is_for_class: bool

    @property
    def label(self) -> str:
        """Where it is, for messages."""
        return f"row {self.row} of {self.path}"

    def about(self, text: str) -> str:
        """Return a sentence about it."""
        return f"Row {self.row} of {self.path} {text}."

    @property
    def is_assignment(self) -> bool:
        """Whether it says whose a file is."""
        return self.points is None and self.add is None


class Overrides:
    """The rows of all tables of overrides.

    Args:
        paths: The tables.
        students: The class; empty if there is no class list.
        encoding: The encoding of a file that isn't Unicode.
        is_own_sheet: Whether a name is that of one of the instructor's own sheets.

    Attributes:
        tables: The tables, by their paths.

    Raises:
        TableError: A table has bad rows.
    """

    def __init__(
        self,
        *paths: Path,
        students: Sequence[Student] = (),
        encoding: str | None = None,
        is_own_sheet: Callable[[str], bool] = lambda _: False,
    ) -> None:
        self.tables = {path: read_overrides(path, encoding) for path in paths}
        self.rows: list[Override] = []
        self._directory = Directory(students) if students else None
        for path, table in self.tables.items():
            problems = []
            for number, cells in table.records.items():
                try:
                    self.rows.append(_parse(path, number, cells, self._directory, is_own_sheet))
                except ValueError as problem:
                    problems.append((number, str(problem)))
            table.reject(problems)
        self._by_student: dict[tuple[str | None, str], list[Override]] = defaultdict(list)
        for row in self.rows:
            student = None if row.is_for_class else normalize_id(row.student)
            self._by_student[student, row.sheet].append(row)

    def rows_of(self, student: Student, sheet: str) -> list[Override]:
        """Return the rows about one student's sheet, and those for the whole class."""
        return self._by_student[None, sheet] + self._by_student[normalize_id(student.id), sheet]

    def _is_outsider(self, row: Override) -> bool:
        if row.is_for_class or (row.is_assignment and row.student == NO_STUDENT):
            return False
        return self._directory is not None and not self._directory.by_id(row.student)

    def _reject(self, problems: Sequence[tuple[Override, str]]) -> None:
        for path, table in self.tables.items():
            table.reject((row.row, text) for row, text in problems if row.path == path)

    def assignments(
        self, files: Sequence[File], batch: SubmissionBatch, dropped: Sequence[File]
    ) -> dict[object, str]:
        """Return the student's ID or NO_STUDENT by `File.key`, and note what each row names.

        Raises:
            TableError: A row names several files.
        """
        found: dict[object, Override] = {}
        problems = []
        for row in sorted(self.rows, key=lambda row: not row.is_assignment):
            if row.sheet != batch.sheet:
                continue
            if self._is_outsider(row):
                text = f"wasn't used: the class list has no {row.student!r}"
                batch.warnings.append(row.about(text))
            elif row.file:
                try:
                    named = files_of(row, files)
                except ValueError as problem:
                    problems.append((row, str(problem)))
                    continue
                batch.named[row.label] = [file.name for file in named]
                if warning := _warning(row, named, dropped):
                    batch.warnings.append(row.about(warning))
                for file in named:
                    first = found.get(file.key, row)
                    if row.is_assignment:
                        found[file.key] = first
                    # Points for a file say whose it is too, and another table may not undo that.
                    if row.is_assignment or first.path != row.path:
                        batch.flags += _disputes(first, row, batch.students)
        self._reject(problems)
        return {key: row.student for key, row in found.items()}

    def check(self, batch: SubmissionBatch, first_moved: int | None = None) -> None:
        """Check the points of the students who get a grade, before any notebook runs.

        From the number `first_moved` on, the questions aren't those that the students had there.

        Raises:
            TableError: A row names no question, or has too many points.
        """
        problems = []
        graded = {normalize_id(each.id) for each in batch.students}
        stated: dict[str, set[int]] = defaultdict(set)
        for task in batch.tasks:
            stated[normalize_id(task.student.id)].add(task.work.edition or batch.edition)
        for row in self.rows:
            if row.is_assignment or row.sheet != batch.sheet or self._is_outsider(row):
                continue
            student = normalize_id(row.student)
            try:
                for edition in sorted(stated[student] or {batch.edition}):
                    question = _check_points(row, batch.entry.points(edition))
            except ValueError as problem:
                problems.append((row, str(problem)))
                continue
            names = list(batch.questions)
            is_number = question and row.question.casefold() != question.casefold()
            if is_number and first_moved and names.index(question) + 1 >= first_moved:
                advice = f"write the question's name, one of {', '.join(names)}"
                problems.append((row, f"the numbers have changed since the handout: {advice}"))
            if student not in graded and not row.file and not row.is_for_class:
                problems.append((row, f"{row.student} handed in nothing: add --students"))
        self._reject(problems)


def _disputes(first: Override, row: Override, students: Sequence[Student]) -> list[Flag]:
    """Return the holds for two rows that assign the same file, if they disagree."""
    ids = {normalize_id(first.student), normalize_id(row.student)}
    text = f"{first.label} and {row.label} assign the same file differently: remove one"
    rivals = [each for each in students if len(ids) > 1 and normalize_id(each.id) in ids]
    return [Flag(each, text, "even if decided") for each in rivals]


def _parse(
    path: Path,
    number: int,
    cells: Mapping[str, str],
    directory: Directory | None,
    is_own_sheet: Callable[[str], bool],
) -> Override:
    """Validate one row and return it as an `Override`."""
    student, sheet, question, points, file, reason, add = (cells[each] for each in COLUMNS)
    for name in ("student", "sheet", "reason"):
        if not cells[name]:
            raise ValueError(f"the {name} is missing")
    if (points and add) or not (points or add or (file and not question)):
        raise ValueError("a row needs either points, or points to add, or a file and no question")
    value = parse_points(points or add) if points or add else None
    if unicodedata.normalize("NFKC", points).startswith("+"):
        raise ValueError(f'a spreadsheet would drop the sign of {points}: put it in a column "add"')
    is_change = bool(add) or (value or 0) < 0
    is_for_class = False
    if file and student.casefold() == NO_STUDENT:
        student = NO_STUDENT
    elif directory and (known := directory.by_id(student) or directory.by_alias(student)):
        student = known.id
    elif unicodedata.normalize("NFKC", student).casefold() in {EVERYONE, "*"}:
        student, is_for_class = "*", True
        if file or not (question or is_change):
            raise ValueError("a row for the class needs a question or points to add, and no file")
    named = _VERSION.fullmatch(unicodedata.normalize("NFC", file))
    assert named is not None, "it matches any text"
    parts = tuple(filter(None, re.split(r"[/\\]", named[1])))
    if file and not parts:
        raise ValueError(f"{file!r} is not the name of a file")
    name = own_name(sheet) if is_own_sheet(own_name(sheet)) else find_sheet(sheet).name
    new, change = (None, value) if is_change else (value, None)
    return Override(
        path,
        number,
        student,
        name,
        question,
        new,
        change,
        parts,
        named[2] or "",
        reason,
        is_for_class,
    )


def files_of(row: Override, files: Sequence[File]) -> list[File]:
    """Return the files at a row's path in a download, or else at that in `hand-ins`.

    Raises:
        ValueError: Several files or folders are called so.
    """
    given: dict[PathParts, list[File]] = defaultdict(list)
    stored: dict[PathParts, list[File]] = defaultdict(list)
    for file in files:
        if row.version in {"", file.version}:
            for place in _places(row.file, (file.source, *file.parts), 2):
                given[place[1:]].append(file)
            for place in _places(row.file, tuple(file.stored.split("/")), 3):
                stored[place].append(file)
    places = given or stored
    if row.file in given:
        places = {row.file: given[row.file]}
    found = [file for each in places.values() for file in each]
    name = "/".join(row.file)
    if all(row.file[-1] in {x.parts[-1], x.name.rpartition("/")[2]} for x in found):
        # A row must not take in a later upload of the same name.
        if len({file.version for file in found}) > 1:
            options = sorted({file.stored or file.origin for file in found})
            raise ValueError(
                f"{len(options)} files are called {name}: write one of {', '.join(options[:5])}"
            )
    elif len(places) > 1:
        raise ValueError(f"{len(places)} folders are called {name}: write the whole path")
    return found


def _places(named: PathParts, path: PathParts, shortest: int) -> list[PathParts]:
    """Return the file or its folders that a row names, by their path's end or a longer path."""
    starts = (path[:end] for end in range(shortest, len(path) + 1))
    return [each for each in starts if each[-len(named) :] == named[-len(each) :]]


def _warning(row: Override, files: Sequence[File], dropped: Sequence[File]) -> str:
    """Say why a row may not do what it was written for, or return ""."""
    if not files:
        for file in dropped:
            # The row may have the file's former folder, but a stored name ends with the checksum.
            is_named = _places(row.file, (file.source, *file.parts), 2)
            if is_named or f"-{file.copy[:6] or file.version}." in row.file[-1]:
                return f"wasn't used: its file is dropped, as {file.name}"
        return f"wasn't used: the hand-ins of sheet {row.sheet} have no file {'/'.join(row.file)}"
    sheets = sorted({file.name for file in files if file.work})
    has_checksum = row.version or files[0].version in row.file[-1]
    if row.student == NO_STUDENT and sheets and not (has_checksum and len(sheets) == 1):
        return f"leaves out {', '.join(sheets)}. If it was written for that, name it so in the row"
    return ""


def question_index(question: str, names: Sequence[str]) -> int:
    """Return the index of the question that a row names, or raise ValueError."""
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
    name = names[question_index(row.question, names)] if row.question else ""
    possible = questions[name] if name else sum(questions.values())
    if (points := abs(row.points or row.add or 0)) > possible:
        raise ValueError(f"{points:g} points exceed the maximum of {possible}")
    return name
