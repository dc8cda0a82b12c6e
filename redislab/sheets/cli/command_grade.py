"""`redislab sheets grade`: grade submitted exercise sheets; write grades, feedback, a gradebook."""

import tempfile
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import cache, partial
from importlib.util import find_spec
from pathlib import Path

from redislab.i18n import join_list
from redislab.sheets.catalog import SHEETS, find_sheet
from redislab.sheets.cli import report
from redislab.sheets.cli.command_make import remember_encoding, roster_of, table_encoding
from redislab.sheets.cli.console import Progress, plural, print_line
from redislab.sheets.cli.grade_files import GradeFiles
from redislab.sheets.cli.options import Options
from redislab.sheets.cli.student_sheets import own_sheet_of
from redislab.sheets.course import privacy
from redislab.sheets.course.course_key import key_file, key_files, key_fingerprint, load_key
from redislab.sheets.course.outputs import blank_handouts, handed_out_edition
from redislab.sheets.grader import gradebook, upgrade
from redislab.sheets.grader.cache import MarksCache
from redislab.sheets.grader.marks import Grade
from redislab.sheets.grader.results import Outcome, Version, finalize_grades, versions_of
from redislab.sheets.grader.words import WordsTable, rewritten_answers
from redislab.sheets.handout import notebooks, stamps
from redislab.sheets.handout.moodle_zip import MoodleZip, find_moodle_zips
from redislab.sheets.own.proof import prove
from redislab.sheets.own_sheet import OwnSheet
from redislab.sheets.parsing.forms import Program
from redislab.sheets.roster.classlist import ClassListError
from redislab.sheets.runner.sandbox import Limits
from redislab.sheets.submissions.archives import File, collect
from redislab.sheets.submissions.hand_ins import HandIns, without_known
from redislab.sheets.submissions.matching import full_name, match_files, with_known_sheet
from redislab.sheets.submissions.override_file import DEFAULT_FILE, find_overrides
from redislab.sheets.submissions.overrides import Overrides
from redislab.sheets.submissions.records import Flag, SubmissionBatch, Task
from redislab.sheets.submissions.upload_times import not_downloaded, upload_times, with_time
from redislab.sheets.submissions.uploaders import Directory

type Grader = Callable[..., Iterable[Grade]]
"""A function like `grading.grade`."""

# The extra `scripts`, which every sheet tells its student to install.
_STUDENTS_PACKAGES = ("lupa", "greenlet")


def grade_class(options: Options, grader: Grader) -> int:
    """Copy the given files into `hand-ins`, and grade all that it has for their sheets."""
    _check_options(options)
    course = _Course(options)
    with course.hand_ins.locked(partial(print_line, "Waiting for another run to finish")):
        for path in upgrade.convert(course.hand_ins, course.key_id, course.files.folder):
            print_line(f"Converted {path} into {course.hand_ins.root}. It isn't read again.")
        course.read_tables()
        with tempfile.TemporaryDirectory(prefix="redislab-copies-") as copies:
            given = course.collect(Path(copies))
            batches = course.store(given, Path(copies))
        if not batches:
            for file in given:
                print_line(f"not graded: {file.name}: {course.known(file).reason}")
            print_line("No sheet could be graded. To keep such files, name theirs with --sheet.")
            return 1
        remember_encoding(options)
        course.finish(batches, [course.graded(batch, grader) for batch in batches])
    return 0 if any(batch.students for batch in batches) else 1


def _check_options(options: Options) -> None:
    if options.folder is None and options.sheet is None:
        raise ValueError("name the hand-ins, or add --sheet to grade the stored ones again")
    if options.folder and not options.folder.exists():
        raise ValueError(f"no such folder or zip file: {options.folder}")
    if options.jobs < 1 or options.seconds <= 0:
        raise ValueError("--jobs and --seconds must be greater than zero")
    if options.gradebook and options.students is None:
        raise ValueError("--gradebook needs --students with the class list from your platform")
    if (options.gradebook_column or options.replace_grades) and options.gradebook is None:
        raise ValueError("--gradebook-column and --replace-grades need --gradebook")
    if options.accept_changes and not (options.sheet or "").lower().endswith(".ipynb"):
        raise ValueError("--accept-changes needs --sheet with the notebook of your own questions")


class _Course:
    """The inputs and outputs that the options name, and the steps of a run."""

    def __init__(self, options: Options) -> None:
        self.options, self.own, self.roster = options, own_sheet_of(options), roster_of(options)
        self.students = self.roster.students if self.roster else []
        self.platform = self.roster.platform if self.roster else ""
        self.key, _ = load_key(options.key, may_create=False)
        self.key_id, self.home = key_fingerprint(self.key), (key_file(options.key) or Path()).parent
        self.hand_ins = HandIns(self.home)
        self.files = GradeFiles(options, self.roster, self.key_id, self.own)
        self.inputs = [*key_files(options.key), self.home / upgrade.OLD_STORE]
        self.inputs += filter(None, [options.students, self.own.path if self.own else None])
        self.overrides: Overrides | None = None

    def read_tables(self) -> None:
        """Read the overrides, and check the table of words."""
        if path := find_overrides(self.options.overrides, self.home):
            privacy.keep_private([path])
            encoding = table_encoding(self.options)
            self.overrides = Overrides(path, self.students, encoding, cache(self._is_own))
            print_line(f"Overrides: {plural(len(self.overrides.rows), 'row')} in {path}")
            if self.overrides.note:
                print_line(f"  {self.overrides.note}")
        self.inputs.append(path or Path(DEFAULT_FILE))
        if words := self._read_words():
            privacy.require_ignored([words.path])
            privacy.keep_private(words.paths)
            self.inputs += [words.path, *words.paths]

    def _is_own(self, name: str) -> bool:
        is_known = name in self.hand_ins.folders() or (self.own and name == self.own.name)
        return name not in SHEETS and bool(is_known or handed_out_edition(self.options.key, name))

    def _read_words(self) -> WordsTable | None:
        if self.own is None or not self.own.in_words:
            return None
        return WordsTable(self.home / f"{self.own.name}-words.csv", table_encoding(self.options))

    def collect(self, copies: Path) -> list[File]:
        """Return the files that the command was given, without the instructor's own."""
        options, files, source = self.options, self.files, self.options.folder
        taken = [*filter(None, [source]), *self.inputs]
        _check_outputs(files.tables, taken)
        if options.moodle_zip:
            files.moodle = MoodleZip(options.moodle_zip, self.roster, [*taken, *files.paths])
        folders = self.hand_ins.folders().values()
        if source is None or any(source.resolve().is_relative_to(x.resolve()) for x in folders):
            return []
        moodle_zips = find_moodle_zips(source)
        if not source.is_dir() and moodle_zips:
            raise ValueError(f"{source} has the files for the students: name the hand-ins")
        ours = [*self.inputs, *files.paths, *moodle_zips, *filter(None, [options.moodle_zip])]
        ours += folders
        names_student = Directory(self.students, self.platform).names_student
        found = collect(source, names_student, ours, options.encoding, copies, self.hand_ins.parsed)
        sheets = [file.name for file in found if file.work]
        privacy.keep_submissions_private(source, sheets)
        blank = blank_handouts({name: source / name for name in sheets})
        if sheets and blank == set(sheets):
            raise ValueError(
                f"{source} has only the blank sheets that `make` wrote: name the hand-ins"
            )
        for file in found:
            if file.work and file.work.encoding_note:
                print_line(f"{file.name}: {file.work.encoding_note}")
        times = upload_times(self.roster)
        return [with_time(file, times) for file in found if file.name not in blank]

    def known(self, file: File) -> File:
        """Return a file with the canonical name of its sheet."""
        return with_known_sheet(file, self.options.edition, self.own)

    def _sheets(self, given: Sequence[File]) -> list[str]:
        """Return the sheets to grade: the named one, the given ones, or the folders named."""
        options, source = self.options, (self.options.folder or Path()).resolve()
        named = []
        for sheet, folder in self.hand_ins.folders().items():
            path = folder.resolve()
            if path.is_relative_to(source) or source.is_relative_to(path):
                named.append(sheet)
        if options.folder and not given and not named:
            raise ValueError(f"no notebooks found in {options.folder}")
        if options.sheet:
            return [self.own.name if self.own else find_sheet(options.sheet).name]
        sheets = sorted({file.work.sheet for file in map(self.known, given) if file.work})
        if not given:
            sheets = [each for each in named if each in SHEETS]
        if len(sheets) > 1 and (options.gradebook or options.moodle_zip):
            option = "--gradebook" if options.gradebook else "--moodle-zip"
            raise ValueError(
                f"the hand-ins have sheets {', '.join(sheets)}, but {option} takes one: choose it"
                " with --sheet"
            )
        return sheets

    def store(self, given: Sequence[File], copies: Path) -> list[SubmissionBatch]:
        """Store the given files once every check has passed, and return each sheet's batch."""
        plans, sheets = [], self._sheets(given)
        self._check_places(sheets)
        for sheet in sheets:
            own = []
            for file in given:
                work = self.known(file).work
                if self.options.sheet or work is None or work.sheet == sheet:
                    own.append(file)
            stored = self.hand_ins.read(sheet)
            new = without_known(own, stored)
            if not stored and not new and sheet not in self.hand_ins.folders():
                raise ValueError(
                    f"{self.hand_ins.root} has nothing of sheet {sheet}: name the files"
                )
            plans.append((self._checked(self._match(sheet, [*stored, *new])), stored, new))
        batches = [batch for batch, _, _ in plans]
        if batches:
            self.files.check(batches)
        for at, (batch, stored, new) in enumerate(plans):
            if new:
                filed = [(file, batch.filing.get(file.key)) for file in new]
                self.hand_ins.add(batch.sheet, stored, filed, copies)
                batches[at] = self._match(batch.sheet, self.hand_ins.read(batch.sheet))
        return batches

    def _check_places(self, sheets: Sequence[str]) -> None:
        """Raise ValueError if `hand-ins` has a file where the run for its sheet doesn't look."""
        root, source, folders = self.hand_ins.root, self.options.folder, self.hand_ins.folders()
        ignore = [*self.inputs, *self.files.paths, *(folders[x] for x in sheets if x in folders)]
        for path, place in self.hand_ins.misplaced(ignore):
            is_given = source and path.resolve().is_relative_to(source.resolve())
            if not is_given or any(map(path.is_relative_to, folders.values())):
                raise ValueError(
                    f"{path} would count for nobody: move it to its student's folder in {place}, or"
                    f" out of {root}. To merge two copies, run `cp -R OTHER/hand-ins/. {root}`"
                )

    def _match(self, sheet: str, files: Sequence[File]) -> SubmissionBatch:
        batch = match_files(
            [self.known(file) for file in files],
            self.key,
            self.students,
            sheet=sheet,
            platform=self.platform,
            edition=self.options.edition,
            class_edition=handed_out_edition(self.options.key, sheet),
            overrides=self.overrides,
            own=self.own,
        )
        origins = self.hand_ins.origins(sheet).values()
        for student in not_downloaded(self.roster, origins) if self.roster else []:
            batch.flags.append(Flag(student, "Moodle has a later upload", "always"))
            batch.warnings.append(  # an override would hide the flag
                f"Moodle has a later upload of {full_name(student)}: download the files again."
            )
        return batch

    def _checked(self, batch: SubmissionBatch) -> SubmissionBatch:
        """Return a batch, or raise ValueError if anything is wrong that needs no notebook run."""
        if batch.error:
            raise ValueError(batch.error)
        notebooks.source(batch.entry, batch.edition)  # refuses ungradable questions
        moved = []
        if self.own is not None:
            _check_own_sheet(self.own, self.key, batch.tasks, accept=self.options.accept_changes)
            stamped = {task.work.stamp for task in batch.tasks}
            moved = [stamps.first_moved(each, self.own, self.key) for each in stamped]
        if self.overrides is not None:
            self.overrides.check(batch, min(filter(None, moved), default=None))
        self._export(batch, [])
        _require_packages(batch.tasks)
        return batch

    def graded(self, batch: SubmissionBatch, grader: Grader) -> list[Version]:
        """Return a batch's graded notebooks, and run those that the cache lacks."""
        limits = Limits(seconds=4 * self.options.seconds, cpu_seconds=self.options.seconds)
        marks = MarksCache(self.hand_ins.cache, limits)
        done, left = [], {}
        for task in batch.tasks:
            if old_grade := batch.files[task.name].old_grade:
                done.append(upgrade.grade_of(old_grade, task))
            elif cached := marks.get(task):
                done.append(cached)
            else:
                left[task.student, task.name] = task
        if left:
            if self.own is not None:
                prove(self.own)  # or a package that is missing here would cost everyone the points
            more = f" ({len(done)} more have their points already)" if done else ""
            print_line(f"Grading {plural(len(left), 'notebook')}{more}")
            progress = Progress("graded", len(left))
            for each in grader(list(left.values()), jobs=self.options.jobs, limits=limits):
                marks.put(left[each.student, each.file], each)
                done.append(each)
                progress.step()
        return versions_of(batch, done)

    def finish(self, batches: Sequence[SubmissionBatch], graded: Sequence[list[Version]]) -> None:
        """Settle the grades, write them, and report."""
        words = self._read_words()  # again, since the instructor may have saved it meanwhile
        if words is not None:
            graded = [[words.apply(each) for each in graded[0]]]
        outcomes = []
        for batch, versions in zip(batches, graded, strict=True):
            outcomes.append(self._settle(batch, versions, words.path if words else None))
            for line in (*report.details(outcomes[-1]), ""):
                print_line(line)
        self.files.write(outcomes)
        if words is not None:
            if data := words.updated(graded[0], self.files.separator):
                privacy.write_private(words.path, data)
            for line in words.describe():
                print_line(line)
        print_line(f"The hand-ins are in {self.hand_ins.root}\n")
        table = self.overrides.path if self.overrides else DEFAULT_FILE
        for line in report.summary(outcomes, str(table)):
            print_line(line)

    def _settle(
        self, batch: SubmissionBatch, versions: list[Version], words: Path | None
    ) -> Outcome:
        rewritten = rewritten_answers(self.own, batch.files.values(), versions) if self.own else {}
        grades = finalize_grades(
            batch, versions, self.overrides, rewritten, missing_zero=self.options.missing_zero
        )
        export = self._export(batch, grades)
        for at, grade in enumerate(grades):
            if export and grade.is_missing and grade.student in export.kept:
                grades[at] = replace(grade, has_points=False)  # they were graded elsewhere
        return Outcome(batch, grades, export if self.options.gradebook else None, words)

    def _export(self, batch: SubmissionBatch, grades: Sequence[Grade]) -> gradebook.Export | None:
        if self.roster is None:
            return None
        try:
            return gradebook.export(
                self.roster,
                batch.entry.label,
                sum(batch.questions.values()),
                {each.student.id: each.points for each in grades if each.is_final},
                column=self.options.gradebook_column,
                replace_grades=self.options.replace_grades,
                missing={each.student.id for each in grades if each.is_missing},
            )
        except ClassListError:
            if self.options.gradebook:
                raise
            return None  # no column is known to be this sheet's, and none is written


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
