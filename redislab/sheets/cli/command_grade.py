"""`redislab sheets grade`: grade submitted exercise sheets; write grades, feedback, a gradebook."""

import argparse
from collections.abc import Iterable, Sequence
from functools import cache
from importlib.util import find_spec
from pathlib import Path

from redislab.i18n import join_list
from redislab.sheets.catalog import SHEETS, find_sheet
from redislab.sheets.cli import report
from redislab.sheets.cli.command_make import roster_of
from redislab.sheets.cli.console import Progress, plural, print_line
from redislab.sheets.cli.grade_files import GradeFiles
from redislab.sheets.cli.student_sheets import own_sheet_of
from redislab.sheets.grader.grading import grade
from redislab.sheets.grader.regrading import Outcome
from redislab.sheets.handout import notebooks, privacy, stamps
from redislab.sheets.handout.course_key import key_files, key_fingerprint, load_key
from redislab.sheets.handout.moodle_zip import MoodleZip, find_moodle_zips
from redislab.sheets.handout.outputs import (
    JOURNAL_FILE,
    LEDGER_FILE,
    are_blank_handouts,
    handed_out_edition,
)
from redislab.sheets.own.proof import prove
from redislab.sheets.own_sheet import OwnSheet
from redislab.sheets.parsing.forms import Program
from redislab.sheets.runner.sandbox import Limits
from redislab.sheets.submissions.matching import match_submissions
from redislab.sheets.submissions.overrides import DEFAULT_FILE, Overrides
from redislab.sheets.submissions.records import Grade, SubmissionBatch, Task

# The extra `scripts`, which every sheet tells its student to install.
_STUDENTS_PACKAGES = ("lupa", "greenlet")


def grade_class(options: argparse.Namespace) -> int:
    """Grade the submissions. All possible validation happens before any notebook runs."""
    if not options.folder.exists():
        raise ValueError(f"no such folder or zip file: {options.folder}")
    if options.jobs < 1 or options.seconds <= 0:
        raise ValueError("--jobs and --seconds must be greater than zero")
    if options.gradebook and options.students is None:
        raise ValueError("--gradebook needs --students with the class list from your platform")
    if options.gradebook_column and options.gradebook is None:
        raise ValueError("--gradebook-column needs --gradebook")
    own = own_sheet_of(options)
    if options.accept_changes and own is None:
        raise ValueError("--accept-changes needs --sheet with the notebook of your own questions")
    roster = roster_of(options)
    students = roster.students if roster else []
    key, _ = load_key(options.key, may_create=False)
    files = GradeFiles(options, roster, key_fingerprint(key), own)

    def is_own_sheet(name: str) -> bool:
        known = [*files.records, *([own.name] if own else [])]
        return name not in SHEETS and bool(name in known or handed_out_edition(options.key, name))

    overrides_file = options.overrides or Path(DEFAULT_FILE)
    overrides = None
    if options.overrides or overrides_file.exists():
        privacy.keep_private([overrides_file])
        overrides = Overrides(overrides_file, students, options.encoding, cache(is_own_sheet))
        print_line(f"Overrides: {plural(len(overrides.rows), 'row')} in {overrides_file}")
        if overrides.note:
            print_line(f"  {overrides.note}")

    inputs = [*key_files(options.key), overrides_file, *filter(None, [options.students])]
    inputs += [own.path] if own else []
    _check_outputs(files.tables, [options.folder, *inputs])
    moodle_zips = find_moodle_zips(options.folder)
    own_files = [*inputs, *files.paths, *moodle_zips]
    if not options.folder.is_dir() and moodle_zips:
        raise ValueError(f"{options.folder} has the files for the students: name the hand-ins")
    if options.moodle_zip:
        taken = [options.folder, *inputs, *files.paths]
        files.moodle = MoodleZip(options.moodle_zip, roster, taken)
        own_files.append(options.moodle_zip)
    folders = {options.folder, *(path.parent for path in own_files)}
    hidden = (LEDGER_FILE, JOURNAL_FILE, privacy.IGNORE_FILE)
    own_files += [each / name for each in folders for name in hidden]
    if overrides is not None:
        overrides.earlier_files = {sheet: each.files for sheet, each in files.records.items()}

    def class_edition(sheet: str) -> int | None:
        recorded = files.records[sheet].edition if sheet in files.records else None
        return options.edition or handed_out_edition(options.key, sheet) or recorded

    batch = match_submissions(
        options.folder,
        key,
        students,
        platform=roster.platform if roster else "",
        sheet=own.name if own else options.sheet,
        edition=options.edition,
        overrides=overrides,
        class_edition=class_edition,
        ignore=own_files,
        encoding=options.encoding,
        own=own,
    )
    for name, note in batch.encoding_notes.items():
        print_line(f"{name}: {note}")
    privacy.keep_submissions_private(options.folder, [task.name for task in batch.tasks])
    if batch.error:
        raise ValueError(batch.error)
    if not batch.tasks and not batch.strays:
        raise ValueError(f"no notebooks found in {options.folder}")
    paths = [options.folder / task.name for task in batch.tasks]
    if paths and are_blank_handouts(paths):
        raise ValueError(
            f"{options.folder} has only the blank sheets that `make` wrote: name the hand-ins"
        )
    for sheet, edition in batch.editions.items():
        notebooks.source(batch.entry(sheet), edition)  # refuses questions that can't be graded
    if own is not None:
        _check_own_sheet(own, key, batch.tasks, accept_changes=options.accept_changes)
    _require_packages(batch.tasks)
    runs = [files.start(sheet, batch, overrides) for sheet in batch.editions]
    if overrides is not None:
        earlier = [student for run in runs for student in run.actions]
        overrides.check(batch, has_class_list=roster is not None, earlier=earlier)
    files.check(runs)

    graded = _grade_notebooks(options, batch)
    outcome = Outcome()
    for run in runs:
        run.settle(graded, outcome)
    for line in (*report.details(outcome.grades, batch), ""):
        print_line(line)
    if outcome.grades:
        files.write(runs, outcome.grades)
    for line in report.summary(outcome, batch, str(overrides_file)):
        print_line(line)
    return 0 if outcome.grades else 1


def _check_own_sheet(
    own: OwnSheet, key: str, tasks: Sequence[Task], *, accept_changes: bool
) -> None:
    """Raise ValueError if a question has changed since the handout, or its tests don't work."""
    by_stamp = {x.work.stamp: x.name for x in tasks if stamps.is_genuine(x.work.stamp, own, key)}
    for stamp, file in by_stamp.items():
        changes, has_same_numbers = stamps.changes(stamp, own, key)
        change = f"{own.path} is not what {file} was made from: {'; '.join(changes)}."
        if changes and not (accept_changes and has_same_numbers):
            advice = "If you have corrected a test, a solution or the text, add --accept-changes."
            raise ValueError(
                f"nothing was graded, because {change} Restore the notebook that you handed out. "
                + (advice if has_same_numbers else "The students' numbers may depend on that.")
            )
        if changes:
            print_line(f"Accepted: {change}")
    prove(own)  # or a package that is missing here would cost everyone the points


def _require_packages(tasks: Iterable[Task]) -> None:
    """Raise ValueError if a student's code may work for them, and fail here for a package."""
    missing = [name for name in _STUDENTS_PACKAGES if find_spec(name) is None]
    for task in tasks if missing else ():
        questions = find_sheet(task.work.sheet, task.own).questions(task.work.edition)
        is_tested = task.own is not None and task.own.has_tests
        if is_tested or any(isinstance(each.form, Program) for each in questions):
            raise ValueError(
                f"nothing was graded, because answers on sheet {task.work.sheet} may use Lua, which"
                f" needs {join_list(missing)}: run `pip install {' '.join(missing)}`"
            )


def _check_outputs(outputs: Sequence[Path], inputs: Sequence[Path]) -> None:
    """Raise ValueError if an output path is a folder, an input or another output."""
    taken = {each.resolve() for each in inputs}
    for path in outputs:
        if path.is_dir():
            raise ValueError(f"{path} is a folder: give the name of a file to write")
        if path.resolve() in taken:
            raise ValueError(f"{path} is already an input or another output: choose a new name")
        taken.add(path.resolve())


def _grade_notebooks(options: argparse.Namespace, batch: SubmissionBatch) -> list[Grade]:
    if not batch.tasks:
        return []
    print_line(f"Grading {plural(len(batch.tasks), 'notebook')}")
    limits = Limits(seconds=4 * options.seconds, cpu_seconds=options.seconds)
    progress = Progress("graded", len(batch.tasks))
    graded = []
    for each in grade(batch.tasks, jobs=options.jobs, limits=limits):
        graded.append(each)
        progress.step()
    return graded
