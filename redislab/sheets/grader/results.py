"""Turn graded notebooks into one grade per student, as a function of the arguments alone."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import permutations
from pathlib import Path

from redislab.i18n import join_list, tr
from redislab.sheets.grader.gradebook import Export
from redislab.sheets.grader.marks import Grade, Note, without_questions
from redislab.sheets.grader.overriding import (
    DROP_ADVICE,
    add_points,
    judge_row,
    reconcile,
    set_points,
)
from redislab.sheets.roster.classlist import Student
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.overrides import Override, Overrides
from redislab.sheets.submissions.records import Flag, SubmissionBatch


@dataclass(frozen=True)
class Version:
    """A graded notebook.

    Attributes:
        grade: What it earned.
        replaced: Whether the platform says that a later version came in its place.
        assigned: Whether the instructor assigned the file to the student.
    """

    grade: Grade
    replaced: bool = False
    assigned: bool = False

    def rank(self) -> tuple[bool, float, str]:
        """Sort replaced versions last, and the others by their share of the points."""
        return self.replaced, -self.grade.points / self.grade.possible, self.grade.file


@dataclass(frozen=True)
class Outcome:
    """A sheet's hand-ins and grades, with its gradebook and its table of words, if it has them."""

    batch: SubmissionBatch
    grades: list[Grade]
    export: Export | None = None
    words: Path | None = None


def versions_of(batch: SubmissionBatch, graded: Iterable[Grade]) -> list[Version]:
    """Return the batch's versions, given a grade for each of its tasks, in any order."""
    by_file = {(each.student, each.file): each for each in graded}
    return [Version(by_file[x.student, x.name], x.replaced, x.assigned) for x in batch.tasks]


def finalize_grades(
    batch: SubmissionBatch,
    versions: Iterable[Version],
    overrides: Overrides | None = None,
    rewritten: Mapping[str, Collection[str]] | None = None,
    *,
    missing_zero: bool = False,
) -> list[Grade]:
    """Return a grade for each of the batch's students.

    Args:
        batch: The matched submissions.
        versions: The graded notebooks.
        overrides: The instructor's decisions.
        rewritten: The questions that a student has answered in several texts, by normalized ID.
        missing_zero: Whether a student who handed in nothing gets 0.
    """
    by_student: dict[Student, list[Version]] = defaultdict(list)
    for version in versions:
        by_student[version.grade.student].append(version)
    flags_of: dict[Student, list[Flag]] = defaultdict(list)
    for flag in batch.flags:
        flags_of[flag.student].append(flag)
    questions, final = batch.questions, []
    for student in batch.students:
        own, flags = by_student[student], flags_of[student]
        if missing_zero and batch.unmatched:
            flags.append(Flag(student, f"{batch.unmatched[0]} may be theirs", "if missing", True))
        grade = _before_overrides(Grade(student, batch.sheet, sum(questions.values())), own, flags)
        grade = replace(grade, candidates=_candidates(own, flags))
        rows: list[Override] = []
        if overrides is not None:
            texts = (rewritten or {}).get(normalize_id(student.id), ())
            grade, rows = _with_warnings(grade, overrides, batch, own, texts)
        rows, lasting = reconcile(rows, [mark.question for mark in grade.marks] or [*questions])
        lasting += [flag.text for flag in flags if flag.hold == "even if decided"]
        if not set_points(grade, [x for x in rows if not x.is_for_class], questions).is_decided:
            lasting += [hold.text for hold in grade.holds]  # a row for the class settles no flag
        grade = replace(grade, overrides=tuple(rows))
        grade = _with_open_holds(set_points(grade, rows, questions), own)
        for text in lasting:
            if Note(text) not in grade.holds:
                grade = grade.held_for(text)
        added = add_points(grade, rows, questions)
        has_hand_in = grade.marks or grade.held
        if has_hand_in or grade.override is not None or (missing_zero and added.points):
            final.append(added)
        else:
            final.append(replace(grade, is_missing=True, has_points=missing_zero))
    return final


def _before_overrides(blank: Grade, versions: list[Version], flags: Sequence[Flag]) -> Grade:
    """Return the best of the versions that may be the last, with the flags' holds and remarks."""
    grade = blank
    if versions:
        ranked = sorted(versions, key=Version.rank)
        grade = replace(ranked[0].grade, holds=())  # `_with_open_holds` gathers those of all
        if len(ranked) > 1:
            grade = grade.with_note(partial(_versions_note, ranked))
    holds = {
        "never": False,
        "if missing": not grade.marks,
        "if zero": not grade.points,
        "if not full": grade.points < grade.possible,
        "always": True,
        "even if decided": True,
    }
    for flag in flags:
        if holds[flag.hold]:
            grade = grade.held_for(flag.text)
        elif not flag.quiet and Note(flag.text) not in grade.remarks:
            grade = replace(grade, remarks=(*grade.remarks, Note(flag.text)))
    if grade.possible != blank.possible:
        text = f"its edition has {grade.possible} points, but the class's has {blank.possible}"
        grade = grade.held_for(text)
    if not versions and not grade.held:
        grade = replace(grade, notes=(Note("nothing was handed in"),))
    return grade


def _candidates(versions: list[Version], flags: Sequence[Flag]) -> tuple[str, ...]:
    """Return a student's files that may be the last: the damaged ones, and then the readable."""
    files: dict[object, str] = {}
    for flag in flags:
        if flag.file and flag.hold in {"if not full", "always"}:
            files[flag.file] = flag.file
    for version in versions:
        if not version.replaced:
            files[version.grade.marks] = version.grade.file
    for flag in flags:
        if flag.file and not files:  # with nothing else, a row may name a file such as a PDF
            return (flag.file,)
    return tuple(files.values())


def _with_warnings(
    grade: Grade,
    overrides: Overrides,
    batch: SubmissionBatch,
    versions: list[Version],
    rewritten: Collection[str],
) -> tuple[Grade, list[Override]]:
    """Return the grade with the warnings about its student's rows, and the rows that count."""
    rows = []
    for row in overrides.rows_of(grade.student, grade.sheet):
        named = set(batch.named.get(row.label, ()))
        if row.is_for_class and not (grade.marks and grade.edition in {None, batch.edition}):
            continue  # they don't have the class's questions
        if row.file and not named:
            continue  # the batch has a warning
        for one, other in permutations(versions, 2):
            if one.grade.file in named and one.grade.marks == other.grade.marks:
                named.add(other.grade.file)
        counts, warning = judge_row(row, grade, named, rewritten)
        if row.file and not row.is_assignment and grade.student in batch.outdated:
            counts, warning = False, "wasn't used: it is for one file, but there is a later upload"
        if counts:
            rows.append(row)
        if warning:
            grade = replace(grade, warnings=(*grade.warnings, row.about(warning)))
    return grade, rows


def _versions_note(ranked: list[Version]) -> str:
    shown = []
    for each in ranked:
        grade, name = each.grade, each.grade.file.rpartition("/")[2]
        if each.assigned:  # its name may be another student's
            name = tr("an assigned file")
        shown.append(
            tr(
                "{file} ({points:g} of {possible})",
                file=name,
                points=grade.points,
                possible=grade.possible,
            )
        )
    count, versions = len(ranked), join_list(shown, conjunction=False)
    if ranked[1].replaced:
        return tr(
            "{count} versions were graded, and the last upload counts: {versions}",
            count=count,
            versions=versions,
        )
    return tr("{count} versions were graded: {versions}", count=count, versions=versions)


def _with_open_holds(grade: Grade, versions: list[Version]) -> Grade:
    """Hold a grade for what its versions leave open, unless an override settles it."""
    settled = grade.settled
    holds, remarks = list(grade.holds), list(grade.remarks)
    if grade.is_decided:
        holds, remarks = [], remarks + holds
    # A hold says that the points may be too high, and a doubt that they may be too low.
    may_be_higher = grade.override is not None or grade.points < grade.possible
    current = []
    for version in versions:
        own = version.grade
        prefix = ""
        if own.file != grade.file:
            prefix = f"{own.file}: "
        for note in (*own.holds, *own.notes):
            is_open_doubt = note.is_doubt and may_be_higher and not version.replaced
            if (note in own.holds or is_open_doubt) and note.question not in settled:
                holds.append(Note(prefix + note.text, note.question))
        if not version.replaced:
            current.append(own)
    disputed = _disputed_questions(current, settled)
    # A hold without a question, such as whose file it is, concerns them all.
    held, open_questions = disputed | {each.question for each in holds}, []
    for mark in grade.marks:
        is_held_with_all = "" in held and not mark.overridden
        if mark.question in held or is_held_with_all:
            open_questions.append(mark.question)
    if disputed:
        files = ", ".join(f"{each.file} ({each.points:g})" for each in current)
        text = "their versions earn different points, and it is unknown which is the last"
        holds.append(Note(f"{text}: {files}. {DROP_ADVICE}"))
    if grade.is_decided:
        holds = []
    return replace(
        grade,
        holds=tuple(dict.fromkeys(holds)),
        remarks=without_questions(remarks, settled),
        open_questions=tuple(open_questions),
    )


def _disputed_questions(versions: Sequence[Grade], settled: set[str]) -> set[str]:
    """Return the unsettled questions on which versions differ, if the choice changes the total."""
    scores: dict[str, list[float]] = defaultdict(list)
    totals, disputed = set(), set()
    for version in versions:
        total = 0.0
        for mark in version.marks:
            if mark.question not in settled:
                scores[mark.question].append(mark.points)
                total += mark.points
        totals.add(round(total, 2))
    for question, points in scores.items():
        if len(totals) > 1 and points != [points[0]] * len(versions):
            disputed.add(question)
    return disputed
