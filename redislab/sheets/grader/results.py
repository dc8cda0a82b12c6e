"""Turn graded notebooks into one grade per student, as a function of the arguments alone."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

from redislab.i18n import join_list, tr
from redislab.sheets.grader.marks import Grade, Note
from redislab.sheets.roster.classlist import Student
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.overrides import NO_STUDENT, Overrides
from redislab.sheets.submissions.records import Flag, SubmissionBatch

VERSION_RULE_NOTE = (
    "All versions of a sheet are graded. The last one counts if the platform's names say which it"
    " is. Otherwise, versions that earn different points are held for review."
)


@dataclass(frozen=True)
class Version:
    """A graded notebook.

    Attributes:
        grade: What it earned.
        replaced: Whether the platform's names say that a later version came in its place.
        assigned: Whether the instructor assigned the file to the student.
    """

    grade: Grade
    replaced: bool = False
    assigned: bool = False


def versions_of(batch: SubmissionBatch, graded: Iterable[Grade]) -> list[Version]:
    """Return the batch's versions, given a grade for each of its tasks, in any order."""
    by_file = {each.file: each for each in graded}
    return [Version(by_file[task.name], task.replaced, task.assigned) for task in batch.tasks]


def named_in(batch: SubmissionBatch, others: Iterable[Student] = ()) -> list[Student]:
    """Return the students of a batch and these others, for a run without a class list."""
    named = (*others, *(x.student for x in batch.tasks), *(x.student for x in batch.flags))
    return [each for _, each in sorted({normalize_id(x.id): x for x in named if x}.items())]


def finalize_grades(
    batch: SubmissionBatch,
    versions: Iterable[Version],
    students: Sequence[Student] = (),
    overrides: Overrides | None = None,
    rewritten: Mapping[str, Collection[str]] | None = None,
) -> list[Grade]:
    """Return the final grades, in the order of the class list.

    Args:
        batch: The matched submissions.
        versions: The graded notebooks.
        students: The class. By default, everyone who is named in the batch.
        overrides: The instructor's decisions.
        rewritten: The questions that a student has answered in several texts, by normalized ID.
            An override doesn't say which text it is for, so it doesn't count there.
    """
    by_student: dict[str, list[Version]] = defaultdict(list)
    for version in versions:
        by_student[normalize_id(version.grade.student.id)].append(version)
    questions, final = batch.questions, []
    possible = sum(questions.values())
    for student in students or named_in(batch):
        own = by_student[normalize_id(student.id)]
        flags = [each for each in batch.flags if each.student in {None, student}]
        grade = _shown_version(own) if own else Grade(student, batch.sheet, possible)
        grade = _hold_if_total_differs(
            _apply_flags(replace(grade, student=student), flags), possible
        )
        if not own and not grade.held:
            grade = replace(grade, notes=(Note("nothing was handed in"),), is_missing=True)
        if overrides is not None:
            skip = (rewritten or {}).get(normalize_id(student.id), ())
            grade = overrides.apply(grade, questions, skip)
        grade = _with_open_holds(grade, own)
        grade = grade.held_for(*(x.text for x in flags if x.hold == "even if decided"))
        final.append(overrides.adjust(grade, questions) if overrides else grade)
    return final


def _shown_version(versions: list[Version]) -> Grade:
    """Pick the best of the versions that may be the last, breaking ties by file name.

    Its holds are left to `_with_open_holds`, which gathers those of all versions.
    """
    ranked = sorted(
        versions, key=lambda x: (x.replaced, -x.grade.points / x.grade.possible, x.grade.file)
    )
    grade = replace(ranked[0].grade, holds=())
    return grade if len(ranked) == 1 else grade.with_note(partial(_versions_note, ranked))


def _versions_note(ranked: list[Version]) -> str:
    shown = (
        tr(
            "{file} ({points:g} of {possible})",
            # The name of an assigned file may be another student's.
            file=tr("an assigned file") if each.assigned else _short_name(each, ranked),
            points=each.grade.points,
            possible=each.grade.possible,
        )
        for each in ranked
    )
    count, versions = len(ranked), join_list(shown, conjunction=False)
    if ranked[1].replaced:
        return tr(
            "{count} versions were graded, and the last upload counts: {versions}",
            count=count,
            versions=versions,
        )
    return tr("{count} versions were graded: {versions}", count=count, versions=versions)


def _short_name(version: Version, versions: list[Version]) -> str:
    """Return the file's name, with its folders only if another version has the same name."""
    name, *names = (each.grade.file.rpartition("/")[2] for each in (version, *versions))
    return version.grade.file if names.count(name) > 1 else name


def _apply_flags(grade: Grade, flags: Sequence[Flag]) -> Grade:
    """Add the flags' remarks to a grade, and hold it for review if a flag requires that."""
    holds = {
        "never": False,
        "if missing": not grade.marks,
        "if zero": not grade.points,
        "if not full": grade.points < grade.possible,
        "always": True,
        "even if decided": True,
    }
    reasons = dict.fromkeys(each.text for each in flags if holds[each.hold])
    remarks = dict.fromkeys(x.text for x in flags if not x.quiet and x.text not in reasons)
    return replace(grade, remarks=(*grade.remarks, *map(Note, remarks))).held_for(*reasons)


def _hold_if_total_differs(grade: Grade, possible: int) -> Grade:
    """Hold a grade whose edition has another total than the gradebook's column."""
    if grade.possible == possible:
        return grade
    remark = f"its edition has {grade.possible} points, but the class's edition has {possible}"
    return grade.held_for(remark)


def _with_open_holds(grade: Grade, versions: list[Version]) -> Grade:
    """Hold a grade for what its versions leave open, unless an override settles it.

    A hold that names no question, such as whose file it is, leaves all questions open.
    """
    settled = {mark.question for mark in grade.marks if mark.overridden}
    current = [each.grade for each in versions if not each.replaced]
    # A hold says that the points may be too high, and a doubt that they may be too low.
    reasons = [(x.grade.file, hold) for x in versions for hold in x.grade.holds]
    if grade.override is not None or grade.points < grade.possible:
        reasons += [(x.file, note) for x in current for note in x.notes if note.is_doubt]
    holds = [*(() if grade.is_decided else grade.holds)] + [
        Note(note.text if file == grade.file else f"{file}: {note.text}", note.question)
        for file, note in dict.fromkeys(reasons)
        if note.question not in settled
    ]
    disputed = _disputed_questions(current, settled)
    named = disputed | {each.question for each in holds}
    grade = replace(
        grade,
        holds=() if grade.is_decided else tuple(holds),
        remarks=tuple(
            each
            for each in (*grade.remarks, *(grade.holds if grade.is_decided else ()))
            if each.question not in settled
        ),
        open_questions=tuple(
            x.question for x in grade.marks if not x.overridden and named & {"", x.question}
        ),
    )
    if grade.is_decided or not disputed:
        return grade
    files = ", ".join(f"{each.file} ({each.points:g})" for each in current)
    return grade.held_for(
        f"their versions earn different points, and it is unknown which is the last: {files}."
        f' Set the points, or assign the other versions to "{NO_STUDENT}"'
    )


def _disputed_questions(versions: Sequence[Grade], settled: set[str]) -> set[str]:
    """Return the unsettled questions on which versions differ, if the choice changes the total."""
    scores = [
        {(mark.question, mark.points) for mark in each.marks if mark.question not in settled}
        for each in versions
    ]
    if len({round(sum(points for _, points in each), 2) for each in scores}) <= 1:
        return set()
    return {question for each in scores for question, _ in each ^ scores[0]}
