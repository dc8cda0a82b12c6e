"""The summary of graded exercise sheets that `redislab sheets grade` prints for the instructor."""

import csv
import io
from collections import Counter
from collections.abc import Iterator, Sequence

from redislab.sheets.cli.console import plural
from redislab.sheets.grader.grades import (
    GradedElsewhere,
    by_question,
    decisions,
    notes_for_instructor,
)
from redislab.sheets.grader.regrading import Outcome
from redislab.sheets.grader.results import NOTHING_SUBMITTED, VERSION_RULE_NOTE
from redislab.sheets.submissions.matching import full_name
from redislab.sheets.submissions.overrides import COLUMNS, NO_STUDENT
from redislab.sheets.submissions.records import Grade, SubmissionBatch


def details(grades: Sequence[Grade], batch: SubmissionBatch) -> Iterator[str]:
    """Yield the lines for each student, each question and each file that was not graded."""
    for each in grades:
        is_unknown = isinstance(each, GradedElsewhere) or (each.held and not each.marks)
        points = "?" if is_unknown else f"{each.points:g}"
        line = f"{full_name(each.student):<28} sheet {each.sheet:<6} {points:>5} of {each.possible}"
        yield line
        yield from (f"    {note}" for note in notes_for_instructor(each).splitlines())
    versions = Counter((task.student.id, task.work.sheet) for task in batch.tasks)
    if any(number > 1 for number in versions.values()):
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


def summary(outcome: Outcome, batch: SubmissionBatch, overrides_file: str) -> Iterator[str]:
    """Yield the closing lines: the counts, the remarks, and what the instructor must decide."""
    grades = [each for each in outcome.grades if not isinstance(each, GradedElsewhere)]
    held = [each for each in grades if each.held]
    final = [each for each in grades if not each.held]
    missing = [each for each in final if NOTHING_SUBMITTED in each.notes and not each.points]
    yield (
        f"{plural(len(final), 'final grade')} ({len(missing)} of them 0 because nothing was handed"
        f" in), {len(held)} to review, {plural(len(batch.strays), 'file')} not graded."
    )
    if outcome.kept or outcome.changes:
        yield f"{plural(outcome.kept, 'earlier grade')} kept, {len(outcome.changes)} changed."
    for old, new in outcome.changes:
        yield f"  {full_name(new.student)}, sheet {new.sheet}: {_result(old)} -> {_result(new)}"
    unmatched = list(dict.fromkeys([*batch.unmatched, *outcome.unmatched]))
    items, remarks = [*batch.warnings, *outcome.warnings], []
    if len(batch.editions) > 1:
        items.append(f"The hand-ins have sheets {', '.join(batch.editions)}. --sheet picks one.")
    for each in (*held, *final):
        student = full_name(each.student) + (
            f", sheet {each.sheet}" if len(batch.editions) > 1 else ""
        )
        others = [remark for remark in each.remarks if remark not in each.decisions]
        if each.held:
            items.append(_with_details(f"{student} has no grade yet:", decisions(each)))
        if each.override is not None:
            continue
        if others:
            points = "" if each.held else f" has {each.points:g} of {each.possible}"
            remarks.append(_with_details(f"{student}{points}:", others))
        elif each.marks and not each.points and not each.held:
            remarks.append(f"{student} handed in a notebook that earned 0 points: {each.file}")
    items += [f"{name} was not matched to a student." for name in batch.unmatched]
    items += [
        f"{name}, from an earlier run, was not matched to a student."
        for name in unmatched
        if name not in batch.unmatched
    ]
    if not outcome.grades:
        items.append("No sheet could be graded. The reasons are above.")
    if remarks:
        yield "Remarks, which hold no grade back:"
        yield from (f"  - {remark}" for remark in remarks)
    if not items:
        yield "Nothing needs your decision." if remarks else "Nothing needs your attention."
        return
    yield "Needs your attention:"
    yield from (f"  - {item}" for item in items)
    if held or unmatched:
        yield f"To decide these, put rows like the following in {overrides_file} and grade again."
        yield f'A file can also be assigned to "{NO_STUDENT}".'
        only = next(iter(batch.editions)) if len(batch.editions) == 1 else "SHEET"
        rows = [
            (x.student.id, x.sheet, _question_to_decide(x), "POINTS", "", "REASON")
            for x in held[:1]
        ]
        rows += [("STUDENT", only, "", "", name, "REASON") for name in unmatched]
        out = io.StringIO()
        csv.writer(out).writerows([COLUMNS, *rows])
        yield from (f"  {line}" for line in out.getvalue().splitlines())


def _result(grade: Grade) -> str:
    return "to review" if grade.held else f"{grade.points:g}"


def _with_details(heading: str, lines: Sequence[str]) -> str:
    return "\n      ".join([heading, *(" ".join(line.split()) for line in lines)])


def _question_to_decide(grade: Grade) -> str:
    """Return the number of a grade's first open question, or "" if all are open."""
    numbers = [n for n, mark in enumerate(grade.marks, 1) if mark.question in grade.open_questions]
    return str(numbers[0]) if 0 < len(numbers) < len(grade.marks) else ""
