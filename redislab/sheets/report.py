"""The summary of graded exercise sheets that `redislab sheets grade` prints for the instructor."""

from __future__ import annotations

import csv
import io
from collections import Counter
from collections.abc import Iterator, Sequence

from redislab.sheets.console import plural
from redislab.sheets.grades import by_question, notes_for_instructor
from redislab.sheets.matching import full_name
from redislab.sheets.overrides import COLUMNS, NO_STUDENT
from redislab.sheets.records import Grade, SubmissionBatch
from redislab.sheets.results import NOTHING_SUBMITTED, VERSION_RULE_NOTE


def details(grades: Sequence[Grade], batch: SubmissionBatch) -> Iterator[str]:
    """Yield the lines for each student, each question and each file that was not graded."""
    for each in grades:
        points = "?" if each.held and not each.marks else f"{each.points:g}"
        line = f"{full_name(each.student):<28} sheet {each.sheet:<6} {points:>5} of {each.possible}"
        yield f"{line}  {notes_for_instructor(each)}".rstrip()
    versions = Counter((task.student.id, task.work.sheet) for task in batch.tasks)
    if any(number > 1 for number in versions.values()):
        yield VERSION_RULE_NOTE
    results = by_question(grades)
    for sheet in dict.fromkeys(each.sheet for each in results):
        yield ""
        yield f"{f'Sheet {sheet} by question':<26}{'mean':>12}   full  partial   zero  blank"
        for row in (each for each in results if each.sheet == sheet):
            mean = f"{row.mean:.2f} of {row.possible}"
            counts = f"{row.full:>7}{row.partial:>9}{row.zero:>7}{row.blank:>7}"
            yield f"{row.number:>3} {row.question:<22}{mean:>12}{counts}"
    if batch.strays:
        yield ""
    for name, reason in batch.strays.items():
        yield f"not graded: {name}: {reason}"


def summary(grades: Sequence[Grade], batch: SubmissionBatch, overrides_file: str) -> Iterator[str]:
    """Yield the closing lines: the counts, and what needs the instructor's attention."""
    held = [each for each in grades if each.held]
    final = [each for each in grades if not each.held]
    missing = [each for each in final if NOTHING_SUBMITTED in each.notes and not each.points]
    yield (
        f"{plural(len(final), 'final grade')} ({len(missing)} of them 0 because nothing was handed"
        f" in), {len(held)} to review, {plural(len(batch.strays), 'file')} not graded."
    )
    items = list(batch.warnings)
    if len(batch.editions) > 1:
        items.append(f"The hand-ins have sheets {', '.join(batch.editions)}. --sheet picks one.")
    for each in (*held, *final):
        student = full_name(each.student) + (
            f", sheet {each.sheet}" if len(batch.editions) > 1 else ""
        )
        remarks = "; ".join(each.remarks)
        if each.held:
            items.append(f"{student} has no grade yet: {remarks}")
        elif remarks and each.override is None:
            items.append(f"{student} has {each.points:g} of {each.possible}; {remarks}")
        elif each.marks and not each.points and each.override is None:
            items.append(f"{student} handed in a notebook that earned 0 points: {each.file}")
    items += [f"{name} was not matched to a student." for name in batch.unmatched]
    if not grades:
        items.append("No sheet could be graded. The reasons are above.")
    if not items:
        yield "Nothing needs your attention."
        return
    yield "Needs your attention:"
    yield from (f"  - {item}" for item in items)
    if held or batch.unmatched:
        yield f"To decide these, put rows like the following in {overrides_file} and grade again."
        yield f'A file can also be assigned to "{NO_STUDENT}".'
        only = next(iter(batch.editions)) if len(batch.editions) == 1 else "SHEET"
        rows = [(each.student.id, each.sheet, "", "POINTS", "", "REASON") for each in held[:1]]
        rows += [("STUDENT", only, "", "", name, "REASON") for name in batch.unmatched]
        out = io.StringIO()
        csv.writer(out).writerows([COLUMNS, *rows])
        yield from (f"  {line}" for line in out.getvalue().splitlines())
