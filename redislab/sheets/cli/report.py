"""The summary of graded exercise sheets that `redislab sheets grade` prints for the instructor."""

import csv
import io
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from redislab.sheets.cli.console import plural
from redislab.sheets.grader.grades import (
    GradedElsewhere,
    by_question,
    decisions,
    notes_for_instructor,
)
from redislab.sheets.grader.marks import Grade
from redislab.sheets.grader.results import VERSION_RULE_NOTE
from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions.archives import File
from redislab.sheets.submissions.matching import full_name
from redislab.sheets.submissions.overrides import COLUMNS, NO_STUDENT
from redislab.sheets.submissions.records import SubmissionBatch


@dataclass
class Outcome:
    """The grades of a whole class for one sheet.

    Attributes:
        batch: The matched hand-ins.
        grades: A grade for each student.
        files: The stored files.
        words: The table for answers in words, if the sheet has such questions.
        earlier: The points that were last written for each student who has final ones now.
        warnings: What the instructor has to look at, apart from the holds.
    """

    batch: SubmissionBatch
    grades: list[Grade] = field(default_factory=list)
    files: Sequence[File] = ()
    words: Path | None = None
    earlier: dict[Student, float] = field(default_factory=dict)
    warnings: list[str] = field(default_factory=list)


def details(outcome: Outcome) -> Iterator[str]:
    """Yield the lines for each student, each question and each file that was not graded."""
    grades, batch = outcome.grades, outcome.batch
    for each in grades:
        is_unknown = isinstance(each, GradedElsewhere) or (each.held and not each.marks)
        points = "?" if is_unknown else f"{each.points:g}"
        line = f"{full_name(each.student):<28} sheet {each.sheet:<6} {points:>5} of {each.possible}"
        yield line
        yield from (f"    {note}" for note in notes_for_instructor(each).splitlines())
    if any(number > 1 for number in Counter(task.student for task in batch.tasks).values()):
        yield VERSION_RULE_NOTE
    results = by_question(grades)
    for sheet in dict.fromkeys(each.sheet for each in results):
        yield ""
        columns = f"{'mean':>12}   full  partial   zero  blank  review"
        yield f"{f'Sheet {sheet} by question':<26}{columns}"
        for row in (each for each in results if each.sheet == sheet):
            mean = ("?" if row.mean is None else f"{row.mean:.2f}") + f" of {row.possible}"
            counts = f"{row.full:>7}{row.partial:>9}{row.zero:>7}{row.blank:>7}{row.review:>8}"
            yield f"{row.number:>3} {row.question:<22}{mean:>12}{counts}"
    if batch.strays:
        yield ""
    for name, reason in batch.strays.items():
        yield f"not graded: {name}: {reason}"


def summary(outcomes: Sequence[Outcome], overrides_file: str) -> Iterator[str]:
    """Yield the closing lines: the counts, the remarks, and what the instructor must decide."""
    grades = [x for each in outcomes for x in each.grades if not isinstance(x, GradedElsewhere)]
    final = [each for each in grades if not each.held]
    missing = [each for each in final if each.is_missing and not each.points]
    strays = {name for each in outcomes for name in each.batch.strays}
    yield (
        f"{plural(len(final), 'final grade')} ({len(missing)} of them 0 because nothing was handed"
        f" in), {len(grades) - len(final)} to review, {plural(len(strays), 'file')} not graded."
    )
    pairs = [
        (x, o.earlier[x.student]) for o in outcomes for x in o.grades if x.student in o.earlier
    ]
    changes = [(grade, before) for grade, before in pairs if grade.points != before]
    if pairs:
        yield f"{plural(len(pairs) - len(changes), 'grade')} as before, {len(changes)} changed."
    for grade, before in changes:
        yield f"  {full_name(grade.student)}, sheet {grade.sheet}: {before:g} -> {grade.points:g}"
    items: list[str] = []
    remarks: list[str] = []
    if len(outcomes) > 1:
        sheets = ", ".join(each.batch.sheet for each in outcomes)
        items.append(f"The hand-ins have sheets {sheets}. --sheet picks one.")
    for outcome in outcomes:
        label = f", sheet {outcome.batch.sheet}" if len(outcomes) > 1 else ""
        items += _items(outcome, label)
        remarks += _remarks(outcome, label)
    if not any(each.grades for each in outcomes):
        items.append("No sheet could be graded. The reasons are above.")
    if remarks:
        yield "Remarks, which hold no grade back:"
        yield from (f"  - {remark}" for remark in remarks)
    if not items:
        yield "Nothing needs your decision." if remarks else "Nothing needs your attention."
        return
    yield "Needs your attention:"
    yield from (f"  - {item}" for item in items)
    if rows := [row for each in outcomes for row in _example_rows(each)]:
        yield f"To decide these, put rows like the following in {overrides_file} and grade again."
        yield f'A file can also be assigned to "{NO_STUDENT}".'
        out = io.StringIO()
        csv.writer(out).writerows([COLUMNS, *rows])
        yield from (f"  {line}" for line in out.getvalue().splitlines())


def _items(outcome: Outcome, label: str) -> Iterator[str]:
    yield from (*outcome.batch.warnings, *outcome.warnings)
    if waiting := [x for x in outcome.grades if any(_is_for_words(x, h.question) for h in x.holds)]:
        yield (
            f"The answers in words of {plural(len(waiting), 'student')} have no points yet: enter"
            f" them in {outcome.words}, and grade again."
        )
    for grade in _to_decide(outcome):
        arrivals = [f"{x.name} first came at {x.arrival}" for x in _rivals(outcome, grade)]
        heading = f"{full_name(grade.student)}{label} has no grade yet:"
        yield _with_details(heading, [*decisions(grade), *arrivals])
    yield from (f"{name} was not matched to a student." for name in outcome.batch.unmatched)


def _remarks(outcome: Outcome, label: str) -> Iterator[str]:
    for each in outcome.grades:
        student = full_name(each.student) + label
        if each.override is not None or isinstance(each, GradedElsewhere):
            continue
        if each.remarks:
            points = "" if each.held else f" has {each.points:g} of {each.possible}"
            yield _with_details(f"{student}{points}:", [note.text for note in each.remarks])
        elif each.marks and not each.points and not each.held:
            yield f"{student} handed in a notebook that earned 0 points: {each.file}"


def _is_for_words(grade: Grade, question: str) -> bool:
    return any(mark.question == question and mark.in_words for mark in grade.marks)


def _to_decide(outcome: Outcome) -> list[Grade]:
    """Return the grades that need more than points in the table of words."""
    return [x for x in outcome.grades if not all(_is_for_words(x, h.question) for h in x.holds)]


def _rivals(outcome: Outcome, grade: Grade) -> list[File]:
    """Return a student's versions in the order of their arrival, if several may be the last."""
    names = {x.name for x in outcome.batch.tasks if x.student == grade.student and not x.replaced}
    files = sorted((x for x in outcome.files if x.name in names), key=lambda each: each.arrival)
    return files if len({each.arrival for each in files}) > 1 else []


def _example_rows(outcome: Outcome) -> Iterator[tuple[str, ...]]:
    sheet, held = outcome.batch.sheet, _to_decide(outcome)
    for grade in held[:1]:
        yield grade.student.id, sheet, _question_to_decide(grade), "POINTS", "", "REASON"
    for file in (each for grade in held for each in _rivals(outcome, grade)[:-1]):
        yield NO_STUDENT, sheet, "", "", file.name, "An earlier version"
    for name in outcome.batch.unmatched:
        yield "STUDENT", sheet, "", "", name, "REASON"


def _with_details(heading: str, lines: Sequence[str]) -> str:
    return "\n      ".join([heading, *(" ".join(line.split()) for line in lines)])


def _question_to_decide(grade: Grade) -> str:
    """Return the number of a question whose points would settle a hold, or "" for the total."""
    held = {each.question for each in grade.holds if not _is_for_words(grade, each.question)}
    numbers = [n for n, mark in enumerate(grade.marks, 1) if mark.question in held]
    return str(numbers[0]) if numbers and "" not in held else ""
