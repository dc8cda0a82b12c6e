"""Turn graded notebooks into one grade per student and exercise sheet."""

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial

from redislab.i18n import join_list, tr, tr_noop
from redislab.sheets.grader.grading import NEEDS_REVIEW
from redislab.sheets.roster.classlist import Student
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.overrides import NO_STUDENT, Overrides
from redislab.sheets.submissions.records import Flag, Grade, SubmissionBatch, Task

VERSION_RULE_NOTE = (
    "All versions of a sheet are graded. The last one counts if the platform's names say which it"
    " is. Otherwise, versions that earn different points are held for review."
)
NOTHING_SUBMITTED = "nothing was handed in"
PROVISIONAL_NOTE = tr_noop("This grade is provisional until the instructor has reviewed it.")

_QUESTION_IN_DOUBT = re.compile(rf"(?:{NEEDS_REVIEW}: )?Question \d+ \(([\w-]+)\)")


def finalize_grades(
    batch: SubmissionBatch,
    graded: Iterable[Grade],
    students: Sequence[Student] = (),
    overrides: Overrides | None = None,
) -> list[Grade]:
    """Return the final grades, by sheet and then in the order of the class list.

    Args:
        batch: The matched submissions.
        graded: A grade for each task of the batch, in any order.
        students: The class. By default, everyone who is named in the batch.
        overrides: The instructor's decisions.
    """
    by_file = {each.file: each for each in graded}
    versions: dict[tuple[str, str], list[tuple[Task, Grade]]] = defaultdict(list)
    for task in batch.tasks:
        versions[task.work.sheet, task.student.id].append((task, by_file[str(task.work.path)]))
    final = []
    for sheet, edition in batch.editions.items():
        questions = batch.entry(sheet).points(edition)
        possible = sum(questions.values())
        flags = [each for each in batch.flags if each.sheet in {"", sheet}]
        named = {t.student for t in batch.tasks if t.work.sheet == sheet}
        named |= {each.student for each in flags if each.student}
        for student in students or sorted(named, key=lambda each: normalize_id(each.id)):
            own = versions[sheet, student.id]
            grade = _shown_version(own) if own else Grade(student, sheet, possible)
            grade = _apply_flags(grade, [each for each in flags if each.student in {None, student}])
            grade = _hold_if_total_differs(grade, possible)
            if not own and not grade.held:
                grade = replace(grade, notes=(NOTHING_SUBMITTED,))
            if overrides is not None:
                grade = overrides.apply(grade, questions)
            grade = _hold_if_review_needed(grade, own)
            if grade.held and grade.marks:
                grade = grade.with_note(partial(tr, PROVISIONAL_NOTE), first=False)
            final.append(grade)
    return final


def _shown_version(versions: list[tuple[Task, Grade]]) -> Grade:
    """Pick the best of the versions that may be the last, breaking ties by file name.

    Its holds are left to `_hold_if_review_needed`, which gathers those of all versions.
    """
    ranked = sorted(
        versions,
        key=lambda each: (each[0].replaced, -each[1].points / each[1].possible, each[0].name),
    )
    task, grade = ranked[0]
    remarks = tuple(each for each in grade.remarks if each not in grade.decisions)
    grade = replace(grade, file=task.name, remarks=remarks, decisions=(), held=False)
    return grade if len(ranked) == 1 else grade.with_note(partial(_versions_note, ranked))


def _versions_note(ranked: list[tuple[Task, Grade]]) -> str:
    shown = (
        tr(
            "{file} ({points:g} of {possible})",
            # The name of an assigned file may be another student's.
            file=tr("an assigned file") if task.assigned else _short_name(task, ranked),
            points=grade.points,
            possible=grade.possible,
        )
        for task, grade in ranked
    )
    count, versions = len(ranked), join_list(shown, conjunction=False)
    if ranked[1][0].replaced:
        return tr(
            "{count} versions were graded, and the last upload counts: {versions}",
            count=count,
            versions=versions,
        )
    return tr("{count} versions were graded: {versions}", count=count, versions=versions)


def _short_name(task: Task, versions: list[tuple[Task, Grade]]) -> str:
    """Return the file's name, with its folders only if another version has the same name."""
    names = [each.work.path.name for each, _ in versions]
    return task.name if names.count(task.work.path.name) > 1 else task.work.path.name


def _apply_flags(grade: Grade, flags: Sequence[Flag]) -> Grade:
    """Add the flags' remarks to a grade, and hold it for review if a flag requires that."""
    holds = {
        "never": False,
        "if missing": not grade.marks,
        "if zero": not grade.points,
        "if not full": grade.points < grade.possible,
        "always": True,
    }
    reasons = dict.fromkeys(each.text for each in flags if holds[each.hold])
    remarks = dict.fromkeys(x.text for x in flags if not x.quiet and x.text not in reasons)
    return replace(grade, remarks=(*grade.remarks, *remarks)).held_for(*reasons)


def _hold_if_total_differs(grade: Grade, possible: int) -> Grade:
    """Hold a grade whose edition has another total than the gradebook's column."""
    if grade.possible == possible:
        return grade
    remark = f"its edition has {grade.possible} points, but the class's edition has {possible}"
    return grade.held_for(remark)


def _hold_if_review_needed(grade: Grade, versions: list[tuple[Task, Grade]]) -> Grade:
    """Hold a grade for what its versions leave open, unless an override resolves the issue.

    A doubt that names no question, such as whose file it is, leaves all questions open.
    """
    decided = [f"Question {n} (" for n, mark in enumerate(grade.marks, 1) if mark.overridden]
    remarks = tuple(each for each in grade.remarks if not each.startswith(tuple(decided)))
    grade = replace(grade, remarks=remarks)
    settled = {mark.question for mark in grade.marks if mark.overridden}
    current = [(task, each) for task, each in versions if not task.replaced]
    # A hold says that the points may be too high, and a note that they may be too low.
    doubts = [(task.name, reason) for task, each in versions for reason in each.decisions]
    if grade.override is not None or grade.points < grade.possible:
        doubts += [
            (task.name, note)
            for task, each in current
            for note in each.notes
            if note.startswith(NEEDS_REVIEW)
        ]
    doubts = [each for each in dict.fromkeys(doubts) if _question_of(each[1]) not in settled]
    disputed = _disputed_questions([each for _, each in current], settled)
    named = disputed | {_question_of(text) for _, text in doubts}
    open_questions = tuple(
        mark.question
        for mark in grade.marks
        if not mark.overridden and (grade.held or named & {"", mark.question})
    )
    grade = replace(grade, open_questions=open_questions)
    if grade.is_decided:
        return grade
    reasons = [text if file == grade.file else f"{file}: {text}" for file, text in doubts]
    if disputed:
        files = ", ".join(f"{task.name} ({each.points:g})" for task, each in current)
        reasons.append(
            f"their versions earn different points, and it is unknown which is the last: {files}."
            f' Set the points, or assign the other versions to "{NO_STUDENT}"'
        )
    return grade.held_for(*reasons)


def _question_of(doubt: str) -> str:
    """Return the name of the question that a doubt is about, or ""."""
    return found[1] if (found := _QUESTION_IN_DOUBT.match(doubt)) else ""


def _disputed_questions(versions: Sequence[Grade], settled: set[str]) -> set[str]:
    """Return the unsettled questions on which versions differ, if the choice changes the total."""
    scores = [
        {(mark.question, mark.points) for mark in each.marks if mark.question not in settled}
        for each in versions
    ]
    if len({round(sum(points for _, points in each), 2) for each in scores}) <= 1:
        return set()
    return {question for each in scores for question, _ in each ^ scores[0]}
