"""The summary of graded exercise sheets that `redislab sheets grade` prints for the instructor."""

from collections.abc import Iterator, Sequence

from redislab.sheets.cli.console import plural
from redislab.sheets.grader.gradebook import Export
from redislab.sheets.grader.grades import (
    NEEDS_REVIEW_MARKER,
    by_question,
    decisions,
    notes_for_instructor,
    to_csv,
)
from redislab.sheets.grader.history import Changes
from redislab.sheets.grader.marks import Grade
from redislab.sheets.grader.results import Outcome
from redislab.sheets.submissions.matching import full_name
from redislab.sheets.submissions.override_file import COLUMNS
from redislab.sheets.submissions.overrides import NO_STUDENT


def details(outcome: Outcome) -> Iterator[str]:
    """Yield the lines for each student, each question and each file that was not graded."""
    grades, batch = outcome.grades, outcome.batch
    for each in grades:
        points = f"{each.points:g}" if each.marks or each.is_final else "?"
        line = f"{full_name(each.student):<28} sheet {each.sheet:<6} {points:>5} of {each.possible}"
        if each.held:  # the summary has the reasons
            yield f"{line}  {NEEDS_REVIEW_MARKER}"
        else:
            yield line
            yield from (f"    {note}" for note in notes_for_instructor(each).splitlines())
    if results := by_question(grades):
        yield ""
        columns = f"{'mean':>12}   full  partial   zero  blank  review"
        yield f"{f'Sheet {batch.sheet} by question':<26}{columns}"
    for row in results:
        mean = ("?" if row.mean is None else f"{row.mean:.2f}") + f" of {row.possible}"
        counts = f"{row.full:>7}{row.partial:>9}{row.zero:>7}{row.blank:>7}{row.review:>8}"
        yield f"{row.number:>3} {row.question:<22}{mean:>12}{counts}"
    if batch.strays:
        yield ""
    for name, reason in batch.strays.items():
        yield f"not graded: {name}: {reason}"


def summary(
    outcomes: Sequence[Outcome], overrides_file: str, changes: Sequence[Changes] = ()
) -> Iterator[str]:
    """Yield the closing lines: the counts, the remarks, the changes, and what is left to decide."""
    items = [_with_details(each.heading, each.lines) for each in changes]
    remarks: list[str] = []
    rows: list[tuple[str, ...]] = []
    for outcome in outcomes:
        label = f", sheet {outcome.batch.sheet}" if len(outcomes) > 1 else ""
        yield from _counts(outcome, label)
        items += _items(outcome, label)
        remarks += _remarks(outcome, label)
        rows += _example_rows(outcome)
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
    if rows:
        sheet = outcomes[0].batch.sheet if len(outcomes) == 1 else "N"
        yield (
            f"Move files to their students' folders or to hand-ins/sheet-{sheet}/dropped, or put"
            f" rows like these in {overrides_file}, and grade again."
        )
        yield from (f"  {line}" for line in to_csv([COLUMNS, *rows]).splitlines())


def _counts(outcome: Outcome, label: str) -> Iterator[str]:
    final = [each for each in outcome.grades if each.is_final]
    counted = plural(len(final), "final grade") + label
    if zeros := sum(each.is_missing for each in final):
        counted += f" ({zeros} of them 0 because nothing was handed in)"
    held, strays = sum(each.held for each in outcome.grades), len(outcome.batch.strays)
    yield f"{counted}, {held} to review, {plural(strays, 'file')} not graded."
    if missing := [full_name(each.student) for each in outcome.grades if not each.has_points]:
        yield f"No hand-in, so no grade: {', '.join(missing)}."
        yield "  In the last run, --missing-zero gives 0 to those whose cell is empty."
    if late := [full_name(x.student) for x in outcome.grades if x.student in outcome.batch.late]:
        yield f"{plural(len(late), 'student')} handed in late: {', '.join(late)}."
        yield "  Lateness costs no points, unless you subtract them with an override."


def _items(outcome: Outcome, label: str) -> Iterator[str]:
    yield from outcome.batch.warnings
    for grade in outcome.grades:
        yield from grade.warnings
    if outcome.export:
        yield from _gradebook_items(outcome.export, outcome.grades)
    if waiting := [x for x in outcome.grades if len(_undecided(x)) < len(x.holds)]:
        yield (
            f"The answers in words of {plural(len(waiting), 'student')} have no points yet: enter"
            f" them in {outcome.words}, and grade again."
        )
    for grade in filter(_undecided, outcome.grades):
        heading = f"{full_name(grade.student)}{label} has no grade yet:"
        yield _with_details(heading, decisions(grade))
    for name in outcome.batch.unmatched:
        if name in outcome.batch.strays:  # any other is among the reasons above
            yield f"{name} was not matched to a student."


def _gradebook_items(export: Export, grades: Sequence[Grade]) -> Iterator[str]:
    if export.replaced:
        lines = []
        for student, each in export.replaced.items():
            lines.append(f"{full_name(student)} had {each.cell}, and now has {each.points}")
        yield _with_details("--replace-grades replaces these cells of the gradebook:", lines)
    if export.kept:
        lines, missing = [], {each.student for each in grades if each.is_missing}
        for student, each in export.kept.items():
            ours = "no hand-in" if student in missing else f"earned {each.points}"
            lines.append(f"{full_name(student)} has {each.cell}, but {ours}")
        advice = ". --replace-grades replaces numbers" if export.is_replaceable else ""
        yield _with_details(f"These cells of the gradebook stay{advice}:", lines)
    yield from export.warnings


def _remarks(outcome: Outcome, label: str) -> Iterator[str]:
    for each in outcome.grades:
        student = full_name(each.student) + label
        if each.override is not None:
            continue
        if each.remarks:
            points = f" has {each.points:g} of {each.possible}" if each.is_final else ""
            yield _with_details(f"{student}{points}:", [note.text for note in each.remarks])
        elif each.marks and not each.points and not each.held:
            yield f"{student} handed in a notebook that earned 0 points: {each.file}"


def _undecided(grade: Grade) -> list[str]:
    """Return the question of each hold that needs more than points in the table of words."""
    in_words = {mark.question for mark in grade.marks if mark.in_words}
    return [hold.question for hold in grade.holds if hold.question not in in_words]


def _example_rows(outcome: Outcome) -> Iterator[tuple[str, ...]]:
    batch, versions = outcome.batch, set[str]()
    for grade in filter(_undecided, outcome.grades):
        if len(grade.candidates) > 1:
            versions.update(grade.candidates)
            for name in [each for each in grade.candidates if each in batch.strays]:
                yield NO_STUDENT, batch.sheet, "", "", name, "No notebook to grade"
        elif grade.candidates:
            questions, number = _undecided(grade), ""
            if "" not in questions:
                number = str([mark.question for mark in grade.marks].index(questions[0]) + 1)
            file = "" if grade.student in batch.outdated else grade.candidates[0]
            yield grade.student.id, batch.sheet, number, "POINTS", file, "REASON"
    for name in batch.unmatched:
        if name not in versions:
            yield "STUDENT", batch.sheet, "", "", name, "REASON"


def _with_details(heading: str, lines: Sequence[str]) -> str:
    return "\n      ".join([heading, *(" ".join(line.split()) for line in lines)])
