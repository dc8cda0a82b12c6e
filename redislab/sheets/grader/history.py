"""Record each run's final grades, and tell which of them the next run changes, and why.

No grade depends on a record. Each has a name of its own in `hand-ins`, so copying one such folder
over another loses none, and the next run compares its grades with the last run of both copies.

A run writes its record before its first table, and removes the earlier ones after its report. So
if it fails in between, the next run compares with both.
"""

import csv
import io
import json
import secrets
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from datetime import UTC, datetime
from pathlib import Path

from redislab.sheets.course.privacy import replace_file
from redislab.sheets.grader.grades import NEEDS_REVIEW_MARKER, decisions, from_text
from redislab.sheets.grader.marks import Grade
from redislab.sheets.grader.results import Outcome
from redislab.sheets.roster.decisions import parse_points
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.hand_ins import HandIns
from redislab.sheets.submissions.matching import full_name
from redislab.sheets.submissions.overrides import Override, question_index

FORMAT_VERSION = 1
"""The format version of a record."""


@dataclass(frozen=True)
class Changes:
    """What the instructor must know about one earlier run: a heading, and a line per student."""

    heading: str
    lines: Sequence[str] = ()


@dataclass(frozen=True)
class _Entry:
    """A student's grade, and what it came from.

    Attributes:
        student: The ID and the name.
        points: The total.
        possible: The maximum.
        file: The file that counted, or "".
        digest: Its checksum, or "" if that is unknown.
        overrides: What the overrides said, or None if that is unknown.
        earned: The grader's points for each question that has no override.
        words: The same for the answers in words.
    """

    student: str
    points: float
    possible: float
    file: str
    digest: str = ""
    overrides: list[str] | None = None
    earned: dict[str, float] = field(default_factory=dict)
    words: dict[str, float] = field(default_factory=dict)


@dataclass(frozen=True)
class _Run:
    """The record of one run for one sheet.

    Attributes:
        label: What a message calls the run.
        grades: The final grades, by normalized ID.
        folder: The inode of the `hand-ins` that it ran in, which tells the copies apart.
        replaces: The names of all earlier records, since an old copy may bring one back.
    """

    label: str
    grades: dict[str, _Entry]
    folder: int = 0
    replaces: list[str] = field(default_factory=list)


class History:
    """The earlier runs of a course. Create it before the run stores a hand-in.

    Args:
        hand_ins: The folder with the records.
        has_class_list: Whether this run has one.
    """

    def __init__(self, hand_ins: HandIns, *, has_class_list: bool) -> None:
        self._root, self._has_class_list = hand_ins.root, has_class_list
        folders = hand_ins.folders()
        self._graded_before = {sheet for sheet in folders if any(folders[sheet].rglob("*.about"))}
        self._open: list[tuple[Path, _Run, list[Path]]] = []

    def record(self, outcome: Outcome, table: Path | None) -> list[Changes]:
        """Record a sheet's grades, and return how they differ from the earlier final ones.

        Args:
            outcome: The grades.
            table: An unedited table of grades, which stands in for a missing record.
        """
        sheet, here = outcome.batch.sheet, self._root.stat().st_ino
        paths = sorted(self._root.glob(f".redislab-sheet-{sheet}.*.json"))
        runs = {path.name: run for path in paths if (run := _read_record(path))}
        earlier = _latest(runs, here)
        if not runs and table and (from_table := _read_table(table, sheet)):
            earlier = [from_table]
        changes = list(self._compare(earlier, outcome))
        if len(runs) < len(paths) or (not earlier and sheet in self._graded_before):
            text = f"An earlier run for sheet {sheet} left no readable record. If it gave grades,"
            changes.append(Changes(f"{text} compare them with these."))

        final = [each for each in outcome.grades if each.is_final]
        entries = {normalize_id(each.student.id): _entry(each, outcome) for each in final}
        run = _Run(f"the run of {datetime.now(UTC).astimezone():%Y-%m-%d %H:%M}", entries, here)
        path = self._root / f".redislab-sheet-{sheet}.{secrets.token_hex(6)}.json"
        _write_record(path, run)
        replaced = {*runs, *(name for each in runs.values() for name in each.replaces)}
        self._open.append((path, replace(run, replaces=sorted(replaced)), paths))
        return changes

    def close(self) -> None:
        """Remove the earlier records. Call it once the instructor has seen the changes."""
        for path, run, earlier in self._open:
            _write_record(path, run)
            for each in earlier:
                each.unlink()

    def _compare(self, runs: Sequence[_Run], outcome: Outcome) -> Iterator[Changes]:
        grades = {normalize_id(each.student.id): each for each in outcome.grades}
        told = set()
        for run in runs:
            lines = []
            for student, old in run.grades.items():
                had = (student, old.points, old.possible)
                if had not in told and (line := self._change(old, grades.get(student), outcome)):
                    told.add(had)
                    lines.append(line)
            if lines:
                heading = f"These final grades of sheet {outcome.batch.sheet} have changed since"
                yield Changes(f"{heading} {run.label}:", lines)

    def _change(self, old: _Entry, grade: Grade | None, outcome: Outcome) -> str:
        """Return the line about a student's grade, or "" if it is the same."""
        had = f"had {old.points:g} of {old.possible:g}, and now has"
        if grade is None:
            cause = "they are no longer in the class list"
            if not self._has_class_list:
                cause = "no file is theirs, and this run has no class list"
            return f"{old.student} {had} no grade: {cause}"
        if grade.is_final and (grade.points, grade.possible) == (old.points, old.possible):
            return ""
        new = _entry(grade, outcome)
        causes = [*_file_causes(old, new), *_override_causes(old, new)]
        if grade.held:  # so no file counts yet
            now = "a grade that needs review"
            causes = [*_override_causes(old, new), decisions(grade)[0]]
        elif grade.is_final:
            now = f"{new.points:g} of {new.possible:g}"
        else:
            now = "no grade"
            causes = causes or ["they have no hand-in, and this run doesn't give 0 for that"]
        unknown = "an override, the questions or the points for words changed"
        return f"{new.student} {had} {now}: {'; '.join(causes) or unknown}"


def _latest(runs: dict[str, _Run], here: int) -> list[_Run]:
    """Return the last run of each copy of the folder, and any that failed, with ours first.

    A run in another copy doesn't replace ours, because its report went to somebody else.
    """
    ours, theirs = [], []
    for name, run in runs.items():
        if any(
            name in each.replaces and each.folder in {here, run.folder} for each in runs.values()
        ):
            continue
        if run.folder == here:
            ours.append(run)
        else:
            theirs.append(replace(run, label=f"{run.label}, in another copy of hand-ins"))
    return [*ours, *theirs]


def _file_causes(old: _Entry, new: _Entry) -> Iterator[str]:
    """Yield how the files of two grades differ, or the points that the same file earns."""
    is_same_file = old.digest == new.digest if old.digest else old.file == new.file
    if is_same_file:
        if any(new.words.get(name, points) != points for name, points in old.words.items()):
            yield "the points for words changed"
        if any(new.earned.get(name, points) != points for name, points in old.earned.items()):
            yield "the same file earns other points, so the questions or the grader changed"
    elif not new.file:
        yield f"{old.file} no longer counts"
    elif not old.file:
        yield f"a file came, {new.file}"
    elif old.file == new.file:
        yield f"{old.file} was edited"
    else:
        yield f"another file counts, {new.file} in place of {old.file}"
    if old.possible != new.possible:
        yield "the questions changed"


def _override_causes(old: _Entry, new: _Entry) -> Iterator[str]:
    if old.overrides is not None:
        before, now = Counter(old.overrides), Counter(new.overrides)
        yield from (f"an override went ({text})" for text in before - now)
        yield from (f"an override came ({text})" for text in now - before)


def _entry(grade: Grade, outcome: Outcome) -> _Entry:
    marks = {mark.question: mark for mark in grade.marks}
    names = list(marks)
    for row in grade.overrides:
        if row.question and marks:
            marks.pop(names[question_index(row.question, names)], None)
    return _Entry(
        full_name(grade.student),
        grade.points,
        grade.possible,
        grade.file,
        outcome.batch.files[grade.file].digest if grade.file else "",
        [_describe(row) for row in grade.overrides],
        {name: mark.points for name, mark in marks.items() if not mark.in_words},
        {name: mark.points for name, mark in marks.items() if mark.in_words},
    )


def _describe(row: Override) -> str:
    """Return what a row says, without its place, which changes when a table is sorted."""
    effect = "the file is theirs"
    if row.points is not None:
        effect = f"set to {row.points:g}"
    elif row.add is not None:
        effect = f"add {row.add:g}"
    question = f"question {row.question}" if row.question else ""
    return ", ".join(filter(None, [question, effect, row.reason]))


def _write_record(path: Path, run: _Run) -> None:
    replace_file(path, json.dumps({"format": FORMAT_VERSION, **asdict(run)}).encode() + b"\n")


def _read_record(path: Path) -> _Run | None:
    """Return a record, or None if it is damaged or from a later release."""
    with suppress(ValueError, LookupError, TypeError, AttributeError):
        stored = json.loads(path.read_bytes())
        if stored.pop("format") <= FORMAT_VERSION:
            grades = {student: _Entry(**each) for student, each in stored["grades"].items()}
            return _Run(**stored | {"grades": grades})
    return None


def _read_table(path: Path, sheet: str) -> _Run | None:
    """Return what a table says about a sheet, if anything. Version 3.0 left no other record."""
    text = path.read_text("utf-8-sig")
    rows = csv.DictReader(io.StringIO(text), delimiter=text.removeprefix("student")[0])
    ours, grades = [row for row in rows if row.get("sheet") == sheet and "file" in row], {}
    for row in ours:
        if row["points"] and NEEDS_REVIEW_MARKER not in row["notes"]:
            student = from_text(row["student"])
            name = f"{student} {from_text(row['name'])}".strip()
            points, possible = parse_points(row["points"]), parse_points(row["of"])
            grades[normalize_id(student)] = _Entry(name, points, possible, row["file"])
    return _Run(f"the run that wrote {path}", grades) if ours else None
