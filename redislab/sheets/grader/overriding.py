"""Apply the points in the instructor's overrides to a student's grade."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import combinations

from redislab.i18n import tr, tr_noop, use_language
from redislab.sheets.grader.marks import Grade, Mark
from redislab.sheets.submissions.file_names import DROPPED
from redislab.sheets.submissions.overrides import Override, question_index

DROP_ADVICE = f"Move those that don't count to the sheet's folder `{DROPPED}`"

_FILE_NOTE = tr_noop("The instructor assigned a file to this student: {reason}")
_TOTAL_NOTE = tr_noop("The instructor set the total to {points:g} (was {before:g}): {reason}")
_QUESTION_NOTE = tr_noop(
    "The instructor set the points for question {number} to {points:g} (was {before:g}): {reason}"
)
_QUESTION_WORDS = tr_noop("The instructor set the points to {points:g} (was {before:g}): {reason}")


def judge_row(
    row: Override, grade: Grade, named: Collection[str], rewritten: Collection[str]
) -> tuple[bool, str]:
    """Return whether a row counts, and what the instructor must know about it, or "".

    Args:
        row: A row about the grade's student.
        grade: The grade before any override.
        named: The files that the row names, and those with the same answers.
        rewritten: The questions that the student has answered in several texts.
    """
    if row.is_assignment or row.is_for_class:
        return True, ""
    earned, files = grade.points, ", ".join(grade.candidates)
    if row.question and grade.marks:
        mark = grade.marks[question_index(row.question, [x.question for x in grade.marks])]
        earned = mark.points
        if row.points is not None and mark.question in rewritten:
            return False, "wasn't used: there are several texts, so use the table of words"
    if row.file:
        if grade.candidates and set(grade.candidates) <= set(named):
            return True, ""
        return False, f"wasn't used: it is for one file, but the student has {files or 'none'}"
    if row.points is not None and len(grade.candidates) > 1:
        return True, f"sets the points in place of {files}. {DROP_ADVICE}"
    if row.points is not None and row.points < earned:
        advice = "If it was written for that file, name the file in the row"
        return True, f"lowers the {earned:g} points of {files} to {row.points:g}. {advice}"
    return True, ""


def reconcile(
    rows: Sequence[Override], questions: Sequence[str]
) -> tuple[list[Override], list[str]]:
    """Return a student's rows without those that only repeat another, and their conflicts."""
    targets = {x: question_index(x.question, questions) if x.question else None for x in rows}
    has_total = any(row.points is not None and not row.question for row in rows)
    repeats, conflicts = set(), []
    for one, other in combinations((row for row in rows if not row.is_assignment), 2):
        if targets[one] != targets[other] or (has_total and one.question):
            continue
        both = f"{one.label} and {other.label}"
        is_alike = one.add == other.add or one.reason.casefold() == other.reason.casefold()
        if one.add is None and other.add is None and one.points == other.points:
            repeats.add(other)
        elif one.add is None and other.add is None:
            conflicts.append(f"{both} contradict each other: remove one")
        elif one.path != other.path and is_alike:
            advice = "remove one, or put both in one table if both count"
            conflicts.append(f"{both} may be the same penalty or bonus: {advice}")
    return [row for row in rows if row not in repeats], conflicts


def set_points(grade: Grade, rows: Sequence[Override], questions: Mapping[str, int]) -> Grade:
    """Return the grade with the points that the rows set. `questions` serve if it has no marks."""
    for row in sorted(rows, key=lambda row: not row.question):
        if row.is_assignment:
            grade = grade.with_note(partial(tr, _FILE_NOTE, reason=row.reason))
        elif row.points is not None and row.question:
            marks, at = _marks(grade, row, questions)
            marks[at] = replace(marks[at], overridden=True, is_pending=False)
            grade = _with_question(grade, row, marks, at, row.points)
        elif row.points is not None:
            grade = replace(_with_total_note(grade, row, row.points), override=row.points)
    return grade


def add_points(grade: Grade, rows: Sequence[Override], questions: Mapping[str, int]) -> Grade:
    """Return the grade with the points that the rows add, within 0 and the maximum."""
    # With the additions first, no penalty is lost at 0.
    for row in sorted(rows, key=lambda row: (not row.question, -(row.add or 0))):
        if row.add is not None and row.question:
            marks, at = _marks(grade, row, questions)
            points = _within(marks[at].points + row.add, marks[at].possible)
            grade = _with_question(grade, row, marks, at, points)
        elif row.add is not None:
            points = _within(grade.points + row.add, grade.possible)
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
    return marks, question_index(row.question, [mark.question for mark in marks])


def _with_question(grade: Grade, row: Override, marks: list[Mark], at: int, points: float) -> Grade:
    change = partial(tr, points=points, before=marks[at].points, reason=row.reason)
    with use_language(grade.language):
        marks[at] = replace(marks[at], points=points, words=change(_QUESTION_WORDS))
    noted = grade.with_note(partial(change, _QUESTION_NOTE, number=at + 1))
    return replace(noted, marks=tuple(marks))
