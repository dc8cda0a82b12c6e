"""Combine a run's grades for one sheet with the earlier ones.

A run changes only the students whose work it saw, or whom the overrides name. What happens to each
student is decided before any notebook runs, so that the files to replace can be checked first.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum, auto

from redislab.sheets.grader.gradebook import has_grade
from redislab.sheets.grader.grades import GradedElsewhere
from redislab.sheets.grader.record import Entry, SheetRecord, Unmatched
from redislab.sheets.grader.results import PROVISIONAL_NOTE, finalize_grades
from redislab.sheets.roster.classlist import Student
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.matching import full_name
from redislab.sheets.submissions.overrides import DEFAULT_FILE, NO_STUDENT, Override, Overrides
from redislab.sheets.submissions.records import Flag, Grade, SubmissionBatch, Task
from redislab.sheets.submissions.uploaders import is_replaced


class Action(Enum):
    """What a run does about one student."""

    GRADE = auto()  # by this run alone, which gives 0 to a student who handed in nothing
    KEEP = auto()  # the recorded grade
    OVERRIDE = auto()  # the recorded grade, with the new overrides
    LEAVE = auto()  # the grade that is only in the export or on a feedback page


@dataclass(frozen=True)
class Known:
    """What is known about one student before any notebook runs.

    Attributes:
        handed_in: This run has a notebook of theirs.
        recorded: The record has a notebook of theirs, or a hold for a file of theirs.
        overridden: The recorded grade includes overrides.
        new_overrides: The overrides name them, in other rows than the recorded ones.
        has_total: The overrides set their total.
        elsewhere: The export or a feedback page shows a grade that isn't from the record.
    """

    handed_in: bool = False
    recorded: bool = False
    overridden: bool = False
    new_overrides: bool = False
    has_total: bool = False
    elsewhere: bool = False


def decide(known: Known) -> Action:
    """Return what a run does about a student."""
    if known.handed_in:
        return Action.GRADE
    if known.recorded or known.overridden:
        return Action.OVERRIDE if known.new_overrides else Action.KEEP
    # The points for one question would make all the others count as 0.
    return Action.LEAVE if known.elsewhere and not known.has_total else Action.GRADE


@dataclass
class Outcome:
    """The grades of a whole class after a run.

    Attributes:
        grades: A grade for each student and sheet.
        kept: How many of them this run left as they were.
        changes: The earlier and the new grade of each student whose result changed.
        warnings: What the instructor has to look at, apart from the holds.
        unmatched: The files of earlier runs that are still to be assigned.
    """

    grades: list[Grade] = field(default_factory=list)
    kept: int = 0
    changes: list[tuple[Grade, Grade]] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    unmatched: list[str] = field(default_factory=list)


class SheetRun:
    """One run's work on one sheet.

    Args:
        sheet: The name of the sheet.
        batch: The run's hand-ins.
        record: The earlier runs' record, which `settle` updates.
        source: The path of the hand-ins.
        students: The class. By default, everyone in the batch or the record.
        overrides: The instructor's decisions.
        cells: The sheet's column in the platform's export, by `Student.id`.
        has_page: Returns whether a student has a feedback page with a grade.

    Attributes:
        actions: What the run does about each student.
        points: After `settle`, the points for the gradebook. None keeps the exported cell.
        edited: After `settle`, the IDs whose cell was set on the platform after these points.
    """

    def __init__(
        self,
        sheet: str,
        batch: SubmissionBatch,
        record: SheetRecord,
        *,
        source: str,
        students: Sequence[Student],
        overrides: Overrides | None,
        cells: Mapping[str, str],
        has_page: Callable[[Student], bool],
    ) -> None:
        self.sheet, self.edition, self.record = sheet, batch.editions[sheet], record
        self._source, self._overrides, self._cells = source, overrides, cells
        self._names = {*batch.strays, *(task.name for task in batch.tasks)}
        self._rows = [row for row in overrides.rows if row.sheet == sheet] if overrides else []
        self._batch = replace(
            batch,
            tasks=[task for task in batch.tasks if task.work.sheet == sheet],
            flags=[flag for flag in batch.flags if flag.sheet in {"", sheet}],
            editions={sheet: self.edition},
        )
        self._tasks: dict[Student, list[Task]] = defaultdict(list)
        for task in self._batch.tasks:
            self._tasks[task.student].append(task)
        self._is_anyones = any(flag.student is None for flag in self._batch.flags)
        self._seen = {_key(task.student) for task in self._batch.tasks}
        self._is_repeat = self._seen >= {key for key, x in record.entries.items() if x.files}
        self._open = [each for each in record.unmatched if not self._is_settled(each)]
        if any(each.is_anyones for each in self._open):
            text = "an unmatched file may be theirs"
            self._batch.flags.append(Flag(None, sheet, text, "if missing", quiet=True))
        self.actions = {
            student: decide(self._known(student, has_page=has_page(student)))
            for student in students or self._everyone_named()
        }
        if overrides is None and any(
            entry.overrides for key, entry in record.entries.items() if key in self._seen
        ):
            raise ValueError(
                f"the earlier grades of sheet {sheet} include overrides, but there is no"
                f" {DEFAULT_FILE} here: name it with --overrides. To drop them, delete its rows"
            )
        self.points: dict[str, float | None] = {}
        self.edited: set[str] = set()

    def has_notebook(self, student: Student) -> bool:
        """Return whether this run grades a notebook of a student."""
        return _key(student) in self._seen

    def settle(self, graded: Sequence[Grade], outcome: Outcome) -> None:
        """Add the class's grades to `outcome` and to the record, given the notebooks' grades."""
        students = list(self.actions)
        plain = finalize_grades(self._batch, graded, students)
        final = finalize_grades(self._batch, graded, students, self._overrides)
        for student, before, grade in zip(students, plain, final, strict=True):
            old, action = self.record.entries.get(_key(student)), self.actions[student]
            if action is not Action.GRADE:
                outcome.warnings += self._unused_work(student, before)
            if action is Action.LEAVE:
                outcome.kept += 1
                outcome.grades.append(self._graded_elsewhere(grade))
                self.points[student.id] = None
                continue
            new = self._entry(action, before, grade)
            if old and self._is_rival(old, new):
                new = replace(old, grade=old.grade.held_for(_rival_reason(old, new)))
            is_same = old is not None and _result(old.grade) == _result(new.grade)
            outcome.kept += is_same and not self.has_notebook(student)
            if old and not is_same:
                outcome.changes.append((old.grade, new.grade))
            # Another value than the one that these points replaced was entered or imported later.
            cell = self._cells.get(student.id, "")
            exported = old.exported if old and is_same else cell
            is_later = has_grade(cell, zero_counts=True) and cell != exported
            self.record.entries[_key(student)] = replace(
                new, exported=None if is_later else exported
            )
            self.points[student.id] = _result(new.grade)
            if is_later:
                self.edited.add(student.id)
            outcome.grades.append(new.grade)
        outcome.warnings += self._waiting_assignments()
        outcome.unmatched += [each.name for each in self._open]
        self.record.edition = self.edition
        self.record.files = sorted({*self.record.files, *self._names})
        self.record.unmatched = self._open + [
            Unmatched(name, self._source, self._is_anyones) for name in self._batch.unmatched
        ]

    def _everyone_named(self) -> list[Student]:
        named = [each.grade.student for each in self.record.entries.values()]
        named += [task.student for task in self._batch.tasks]
        named += [flag.student for flag in self._batch.flags if flag.student]
        return sorted({_key(each): each for each in named}.values(), key=_key)

    def _is_rival(self, old: Entry, new: Entry) -> bool:
        """Return whether a notebook from another place disputes a grade, and may be older."""
        earlier = old.before_overrides
        if not (old.files and new.files) or earlier.held or self._is_withdrawn(old):
            return False
        return not (
            new.source == old.source
            or new.before_overrides.points == earlier.points
            or new.grade.is_decided
            or set(new.files) > set(old.files)  # this run has compared them itself
            or is_replaced(old.attempt, [new.attempt])
        )

    def _rows_of(self, student: Student) -> list[Override]:
        return self._overrides.rows_of(student, self.sheet) if self._overrides else []

    def _is_settled(self, file: Unmatched) -> bool:
        """Return whether this run has an earlier file again, or shows that it is gone."""
        if file.name in self._names or (file.source == self._source and self._is_repeat):
            return True
        return any(row.student == NO_STUDENT and row.names(file.name) for row in self._rows)

    def _stands(self, entry: Entry) -> bool:
        """Return whether an entry rests on a file that is still the student's."""
        grade = entry.before_overrides
        if not entry.files:
            # A hold for a file that couldn't be graded lasts until a run has that file again.
            absent = set(self.record.files) - self._names
            absent -= {name for name in absent if self._is_given_away(name, grade.student)}
            return any(name in reason for reason in grade.decisions for name in absent)
        return any(
            name not in self._names
            or not (name in entry.assigned or self._is_given_away(name, grade.student))
            for name in entry.files
        )

    def _is_withdrawn(self, entry: Entry) -> bool:
        """Return whether the instructor has taken back all that an entry rests on."""
        if entry.files:
            return not self._stands(entry)
        has_rows = bool(_texts(self._rows_of(entry.grade.student)))
        return bool(entry.overrides) and not has_rows and entry.source == self._source

    def _is_given_away(self, name: str, student: Student) -> bool:
        others = (row for row in self._rows if normalize_id(row.student) != _key(student))
        return any(row.names(name) for row in others)

    def _known(self, student: Student, *, has_page: bool) -> Known:
        entry, rows = self.record.entries.get(_key(student)), self._rows_of(student)
        cell = self._cells.get(student.id, "")
        is_lost = entry is not None and self._is_withdrawn(entry)
        explains_page = entry is not None and entry.grade.held
        return Known(
            handed_in=self.has_notebook(student),
            recorded=entry is not None and not is_lost and self._stands(entry),
            overridden=entry is not None and bool(entry.overrides) and not is_lost,
            new_overrides=bool(_texts(rows)) and (not entry or _texts(rows) != entry.overrides),
            has_total=any(row.points is not None and not row.question for row in rows),
            elsewhere=not is_lost and (has_grade(cell) or (has_page and not explains_page)),
        )

    def _entry(self, action: Action, before: Grade, grade: Grade) -> Entry:
        student = grade.student
        rows = _texts(self._rows_of(student))
        if action is Action.GRADE:
            tasks = self._tasks[student]
            assigned = tuple(task.name for task in tasks if task.assigned)
            files = tuple(task.name for task in tasks)
            attempt = next((task.attempt for task in tasks if task.name == grade.file), None)
            return Entry(grade, before, self._source, rows, files, assigned, attempt=attempt)
        old = self.record.entries[_key(student)]
        if action is Action.OVERRIDE:
            assert self._overrides is not None
            earlier = old.before_overrides
            questions = self._batch.entry(self.sheet).points(self.edition)
            changed = _without_settled_holds(self._overrides.apply(earlier, questions))
            old = replace(old, grade=changed, source=self._source, overrides=rows)
        return replace(old, grade=replace(old.grade, student=student))

    def _graded_elsewhere(self, grade: Grade) -> Grade:
        cell = self._cells.get(grade.student.id, "")
        place = f"the gradebook has {cell}" if has_grade(cell) else "see their feedback page"
        remark = f"not graded in this run: {place}"
        return GradedElsewhere(grade.student, self.sheet, grade.possible, remarks=(remark,))

    def _unused_work(self, student: Student, plain: Grade) -> Iterable[str]:
        """Yield what this run has about a student who keeps their grade, and can't use."""
        start = f"{full_name(student)} keeps their earlier grade for sheet {self.sheet}, but"
        own = {flag.text for flag in self._batch.flags if flag.student == student}
        entry = self.record.entries.get(_key(student))
        reported = entry.before_overrides.decisions if entry else ()
        yield from (f"{start} {x}" for x in plain.decisions if x in own and x not in reported)
        if self.actions[student] is Action.LEAVE and _texts(self._rows_of(student)):
            yield f"{start} an override of one question needs their notebook: grade it again."

    def _waiting_assignments(self) -> Iterable[str]:
        """Yield a line for each file of an earlier run that the overrides have reassigned since."""
        for row in self._rows:
            if not row.file or any(map(row.names, self._names)):
                continue
            owners = {k for k, x in self.record.entries.items() if any(map(row.names, x.files))}
            if owners - {normalize_id(row.student)}:
                yield (
                    f"Row {row.row} of the overrides takes effect when you grade the hand-ins that"
                    f" have {'/'.join(row.file)} again."
                )


def _rival_reason(old: Entry, new: Entry) -> str:
    first, second = (
        f"{each.grade.file} in {each.source} ({each.before_overrides.points:g})"
        for each in (old, new)
    )
    return (
        f"their versions earn different points, and it is unknown which is the last: {first} and"
        f" {second}. Set the total, or grade the first one again to keep it"
    )


def _without_settled_holds(grade: Grade) -> Grade:
    """Drop what a recorded grade says about the questions that the instructor has now decided."""
    labels = [f"Question {n} (" for n, mark in enumerate(grade.marks, 1) if mark.overridden]

    def still_open(texts: Iterable[str]) -> tuple[str, ...]:
        return tuple(text for text in texts if not any(label in text for label in labels))

    decided = {mark.question for mark in grade.marks if mark.overridden}
    is_settled = bool(grade.open_questions) and decided >= set(grade.open_questions)
    decisions = () if is_settled else still_open(grade.decisions)
    grade = replace(
        grade,
        held=bool(decisions),
        decisions=decisions,
        remarks=still_open(grade.remarks),
        open_questions=tuple(each for each in grade.open_questions if each not in decided),
    )
    if grade.held or grade.notes[-1:] != (PROVISIONAL_NOTE,):
        return grade
    return replace(grade, notes=grade.notes[:-1], translated_notes=grade.translated_notes[:-1])


def _key(student: Student) -> str:
    return normalize_id(student.id)


def _texts(rows: Iterable[Override]) -> tuple[str, ...]:
    return tuple(f"{x.question},{x.points},{x.reason}" for x in rows if x.points is not None)


def _result(grade: Grade) -> float | None:
    return None if grade.held else grade.points
