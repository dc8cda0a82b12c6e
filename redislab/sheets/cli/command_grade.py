"""`redislab sheets grade`: grade submitted exercise sheets; write grades, feedback, a gradebook."""

import argparse
import tempfile
from collections.abc import Callable, Iterable, Sequence
from functools import cache
from importlib.util import find_spec
from pathlib import Path

from redislab.i18n import join_list
from redislab.sheets.catalog import SHEETS, find_sheet
from redislab.sheets.cli import report
from redislab.sheets.cli.command_make import roster_of
from redislab.sheets.cli.console import Progress, plural, print_line
from redislab.sheets.cli.encodings import remember_encoding, table_encoding
from redislab.sheets.cli.grade_files import GradeFiles
from redislab.sheets.cli.sheet_run import SheetRun
from redislab.sheets.cli.student_sheets import own_sheet_of
from redislab.sheets.course import privacy
from redislab.sheets.course.course_key import key_file, key_files, key_fingerprint, load_key
from redislab.sheets.course.outputs import (
    JOURNAL_FILE,
    LEDGER_FILE,
    blank_handouts,
    handed_out_edition,
)
from redislab.sheets.grader import old_records
from redislab.sheets.grader.cache import MarksCache
from redislab.sheets.grader.grading import grade
from redislab.sheets.grader.marks import Grade
from redislab.sheets.grader.words import WordsTable
from redislab.sheets.handout import notebooks, stamps
from redislab.sheets.handout.moodle_zip import MoodleZip, find_moodle_zips
from redislab.sheets.own.proof import prove
from redislab.sheets.own_sheet import OwnSheet
from redislab.sheets.parsing.forms import Program
from redislab.sheets.roster.classlist import Roster
from redislab.sheets.runner.sandbox import Limits
from redislab.sheets.submissions.archives import File, collect
from redislab.sheets.submissions.matching import with_known_sheet
from redislab.sheets.submissions.overrides import DEFAULT_FILE, Overrides
from redislab.sheets.submissions.records import Task
from redislab.sheets.submissions.store import Store
from redislab.sheets.submissions.uploaders import Directory

# The extra `scripts`, which every sheet tells its student to install.
_STUDENTS_PACKAGES = ("lupa", "greenlet")


def grade_class(options: argparse.Namespace) -> int:
    """Add the hand-ins to the store, and grade all that it has for their sheets.

    All possible validation happens before a file is stored or a notebook runs.
    """
    _check_options(options)
    course = _Course(options)
    with tempfile.TemporaryDirectory(prefix="redislab-copies-") as copies:
        given = course.collect(Path(copies))
        runs = course.start(given)
        if not runs:
            for file in given:
                reason = with_known_sheet(file, options.edition, course.own).reason
                print_line(f"not graded: {file.name}: {reason}")
            print_line("No sheet could be graded. To store such files, name theirs with --sheet.")
            return 1
        course.store.add_notebooks(given, Path(copies))
    for run in runs:
        course.store.write(run.shelf)
    remember_encoding(options, *filter(None, [course.words]))
    course.finish(runs, [course.graded(run) for run in runs])
    return 0 if any(run.outcome.grades for run in runs) else 1


def _check_options(options: argparse.Namespace) -> None:
    if options.folder is None and options.sheet is None:
        raise ValueError("name the hand-ins, or add --sheet to grade the stored ones again")
    if options.folder and not options.folder.exists():
        raise ValueError(f"no such folder or zip file: {options.folder}")
    if options.jobs < 1 or options.seconds <= 0:
        raise ValueError("--jobs and --seconds must be greater than zero")
    if options.gradebook and options.students is None:
        raise ValueError("--gradebook needs --students with the class list from your platform")
    if options.gradebook_column and options.gradebook is None:
        raise ValueError("--gradebook-column needs --gradebook")


class _Course:
    """The inputs and outputs that the options name, and the steps of a run."""

    def __init__(self, options: argparse.Namespace) -> None:
        self.options, self.own = options, own_sheet_of(options)
        if options.accept_changes and self.own is None:
            raise ValueError(
                "--accept-changes needs --sheet with the notebook of your own questions"
            )
        self.roster = roster_of(options)
        self.key, _ = load_key(options.key, may_create=False)
        key_id, home = key_fingerprint(self.key), (key_file(options.key) or Path()).parent
        self.store, self.files = (
            Store(home, key_id),
            GradeFiles(options, self.roster, key_id, self.own),
        )
        folders = [home, *filter(None, [self.files.folder])]
        # Version 2.0 left its record beside the table, which this run may write elsewhere.
        nearby = (each.parent for each in home.glob(f"*/{old_records.RECORD_FILE}"))
        self.old_records = old_records.find_records([*folders, *nearby], key_id)
        self.overrides_file: Path = options.overrides or Path(DEFAULT_FILE)
        self.overrides = None
        if options.overrides or self.overrides_file.exists():
            self.overrides = _read_overrides(
                self.overrides_file, self.roster, options, self._is_own
            )
        has_words = self.own and any(each.is_in_words for each in self.own.own)
        self.words = home / f"{self.own.name}-words.csv" if self.own and has_words else None
        self._read_words()
        self.limits = Limits(seconds=4 * options.seconds, cpu_seconds=options.seconds)

    def _is_own(self, name: str) -> bool:
        is_known = name in self.old_records or (self.own and name == self.own.name)
        return name not in SHEETS and bool(
            is_known or self.store.has(name) or handed_out_edition(self.options.key, name)
        )

    def _read_words(self) -> WordsTable | None:
        return WordsTable(self.words, table_encoding(self.options)) if self.words else None

    def collect(self, copies: Path) -> list[File]:
        """Return the files that the command was given, without the instructor's own."""
        options, files, source = self.options, self.files, self.options.folder
        inputs = [*key_files(options.key), self.overrides_file, self.store.root]
        inputs += filter(None, [options.students, self.own.path if self.own else None, self.words])
        taken = [*filter(None, [source]), *inputs]
        _check_outputs(files.tables, taken)
        if options.moodle_zip:
            files.moodle = MoodleZip(options.moodle_zip, self.roster, [*taken, *files.paths])
        if source is None:
            return []
        moodle_zips = find_moodle_zips(source)
        if not source.is_dir() and moodle_zips:
            raise ValueError(f"{source} has the files for the students: name the hand-ins")
        ours = [*inputs, *files.paths, *moodle_zips, *filter(None, [options.moodle_zip])]
        hidden = (LEDGER_FILE, JOURNAL_FILE, privacy.IGNORE_FILE, old_records.RECORD_FILE)
        ours += [x / name for x in {source, *(path.parent for path in ours)} for name in hidden]
        students, platform = (
            (self.roster.students, self.roster.platform) if self.roster else ([], "")
        )
        directory = Directory(students, platform, self.own.name if self.own else "")
        given = collect(source, directory.names_student, ours, options.encoding, copies)
        sheets = {file.name: file.work for file in given if file.work}
        for name, work in sheets.items():
            if work.encoding_note:
                print_line(f"{name}: {work.encoding_note}")
        privacy.keep_submissions_private(source, sheets)
        if not given:
            raise ValueError(f"no notebooks found in {source}")
        blank = blank_handouts({name: source / name for name in sheets})
        if sheets and blank == sheets.keys():
            raise ValueError(
                f"{source} has only the blank sheets that `make` wrote: name the hand-ins"
            )
        return [file for file in given if file.name not in blank]

    def start(self, given: Sequence[File]) -> list[SheetRun]:
        """Return a checked run for each sheet that was given, and for the table's other sheets."""
        options, own = self.options, self.own
        known = [with_known_sheet(file, options.edition, own).work for file in given]
        only = own.name if own else options.sheet and find_sheet(options.sheet).name
        sheets = [only] if only else sorted({work.sheet for work in known if work})
        if len(sheets) > 1 and (options.gradebook or options.moodle_zip):
            option = "--gradebook" if options.gradebook else "--moodle-zip"
            raise ValueError(
                f"the hand-ins have sheets {', '.join(sheets)}, but {option} takes one: choose it"
                " with --sheet"
            )
        runs = []
        for sheet in dict.fromkeys([*sheets, *self.files.table_sheets(sheets)]):
            shelf = self.store.read(sheet)
            old_records.adopt(shelf, self.old_records.get(sheet, ()))
            if sheet in sheets:
                pairs = zip(given, known, strict=True)
                shelf.add(x for x, work in pairs if only or not work or work.sheet == sheet)
            if not (shelf.files or shelf.old_records):
                raise ValueError(f"{self.store.root} has no hand-ins of sheet {sheet}: name them")
            run = SheetRun(
                shelf, options, key=self.key, roster=self.roster, overrides=self.overrides, own=own
            )
            notebooks.source(run.batch.entry, run.batch.edition)  # refuses ungradable questions
            if own is not None:
                _check_own_sheet(own, self.key, run.batch.tasks, accept=options.accept_changes)
            _require_packages(run.batch.tasks)
            runs.append(run)
        if runs:
            self.files.check(runs)
            privacy.require_ignored(filter(None, [self.words]))
        return runs

    def graded(self, run: SheetRun) -> list[Grade]:
        """Return a grade for each of a run's notebooks, and run those that the cache lacks."""
        marks, tasks = (
            MarksCache(self.store.marks, self.limits),
            {x.name: x for x in run.batch.tasks},
        )
        given = {file.digest for file in run.shelf.files if file.is_given}
        done = {
            name: cached
            for name, task in tasks.items()
            if (cached := marks.get(task)) and (cached.is_repeatable or task.digest not in given)
        }
        if left := [task for name, task in tasks.items() if name not in done]:
            more = f" ({len(done)} more have their points already)" if done else ""
            print_line(f"Grading {plural(len(left), 'notebook')}{more}")
            progress = Progress("graded", len(left))
            for each in grade(left, jobs=self.options.jobs, limits=self.limits):
                marks.put(tasks[each.file], each)
                done[each.file] = each
                progress.step()
        return list(done.values())

    def finish(self, runs: Sequence[SheetRun], graded: Sequence[Sequence[Grade]]) -> None:
        """Settle the grades, write them, and report."""
        words = self._read_words()  # again, since the instructor may have saved it meanwhile
        for run, grades in zip(runs, graded, strict=True):
            run.settle(grades, words)
        pages = self.files.pages(runs)
        for run in runs:
            for line in (*report.details(run.outcome), ""):
                print_line(line)
            if self.files.tables:  # before the gradebook, or its values could pass for manual edits
                run.shelf.note_written(run.final_grades())
            self.store.write(run.shelf)
        if any(run.outcome.grades for run in runs):
            self.files.write(runs, pages)
        if words and (data := words.updated(runs[0].versions, self.files.separator)):
            privacy.write_private(words.path, data)
        if words and words.path.exists():
            print_line(f"Answers in words: {words.path}")
        print_line(f"The hand-ins are stored in {self.store.root}\n")
        for line in report.summary([run.outcome for run in runs], str(self.overrides_file)):
            print_line(line)


def _read_overrides(
    path: Path, roster: Roster | None, options: argparse.Namespace, is_own: Callable[[str], bool]
) -> Overrides:
    privacy.keep_private([path])
    students = roster.students if roster else []
    overrides = Overrides(path, students, table_encoding(options), cache(is_own))
    print_line(f"Overrides: {plural(len(overrides.rows), 'row')} in {path}")
    if overrides.note:
        print_line(f"  {overrides.note}")
    return overrides


def _check_own_sheet(own: OwnSheet, key: str, tasks: Sequence[Task], *, accept: bool) -> None:
    """Raise ValueError if a question has changed since the handout, or its tests don't work."""
    by_stamp = {x.work.stamp: x.name for x in tasks if stamps.is_genuine(x.work.stamp, own, key)}
    for stamp, file in by_stamp.items():
        changes, has_same_numbers = stamps.changes(stamp, own, key)
        change = f"{own.path} is not what {file} was made from: {'; '.join(changes)}."
        if changes and not (accept and has_same_numbers):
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
