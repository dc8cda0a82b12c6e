"""`redislab sheets grade`: grade submitted exercise sheets; write grades, feedback, a gradebook."""

import re
import tempfile
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import cache, partial
from importlib.util import find_spec
from pathlib import Path

from redislab.i18n import join_list
from redislab.sheets.catalog import SHEETS, find_sheet
from redislab.sheets.cli import remembered, report
from redislab.sheets.cli.console import Progress, plural, print_line
from redislab.sheets.cli.grade_files import GradeFiles
from redislab.sheets.cli.options import Options
from redislab.sheets.cli.student_sheets import own_sheet_of
from redislab.sheets.course import privacy
from redislab.sheets.course.course_key import key_files, load_key
from redislab.sheets.course.outputs import blank_handouts
from redislab.sheets.course.settings import HAND_INS, Settings
from redislab.sheets.grader import gradebook, merging, upgrade
from redislab.sheets.grader.cache import MarksCache
from redislab.sheets.grader.history import History
from redislab.sheets.grader.marks import Grade
from redislab.sheets.grader.results import Outcome, Version, finalize_grades, versions_of
from redislab.sheets.grader.words import WordsTable, file_name, rewritten_answers
from redislab.sheets.handout import notebooks, stamps
from redislab.sheets.handout.moodle_zip import MoodleZip, find_moodle_zips
from redislab.sheets.own.proof import prove
from redislab.sheets.own_sheet import OwnSheet
from redislab.sheets.parsing.forms import Program
from redislab.sheets.roster.classlist import ClassListError
from redislab.sheets.roster.files import saved_copies
from redislab.sheets.runner.sandbox import Limits
from redislab.sheets.submissions.archives import File, collect
from redislab.sheets.submissions.attempts import handed_in_for
from redislab.sheets.submissions.hand_ins import HandIns, is_dropped, unclear_drops, without_known
from redislab.sheets.submissions.matching import match_files, with_known_sheet
from redislab.sheets.submissions.override_file import (
    DEFAULT_FILE,
    find_overrides,
    is_table_name,
    remember_overrides,
)
from redislab.sheets.submissions.overrides import Overrides
from redislab.sheets.submissions.records import Flag, SubmissionBatch, Task
from redislab.sheets.submissions.upload_times import (
    check_worksheets,
    rows_to_keep,
    with_time,
    worksheet_entries,
    worksheet_rows,
)
from redislab.sheets.submissions.uploaders import Directory, uploader_in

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
        course.merge()
        course.read_tables()
        with tempfile.TemporaryDirectory(prefix="redislab-copies-") as copies:
            given = course.collect(Path(copies))
            batches = course.store(given, Path(copies))
        if not batches:
            for file in given:
                print_line(f"not graded: {file.name}: {course.known(file).reason}")
            print_line("No sheet could be graded. To keep such files, name theirs with --sheet.")
            return 1
        course.remember(batches)
        course.finish(batches, [course.graded(batch, grader) for batch in batches])
    return 0 if any(batch.students for batch in batches) else 1


def _check_options(options: Options) -> None:
    if options.folder is None and options.sheet is None:
        raise ValueError("name the hand-ins, or add --sheet to grade the stored ones again")
    if options.folder and not options.folder.exists():
        raise ValueError(f"no such folder or zip file: {options.folder}")
    if options.jobs < 1 or (options.seconds is not None and options.seconds <= 0):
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
        self.options, self.own = options, own_sheet_of(options)
        self.settings = settings = Settings.of(options.key)
        self.sheet = (self.own or find_sheet(options.sheet)).name if options.sheet else ""
        sheets = [self.sheet] if self.sheet else settings.sheets()
        self.roster = remembered.roster_of(options, settings, sheets)
        self.students = self.roster.students if self.roster else []
        self.platform = self.roster.platform if self.roster else ""
        self.key, _ = load_key(options.key, may_create=False)
        self.key_id, self.home = settings.key_id, settings.home
        self.encoding = remembered.table_encoding(options, settings)
        self.hand_ins = HandIns(self.home)
        self.history = History(self.hand_ins, has_class_list=self.roster is not None)
        self.theirs = merging.other_course(options.folder, self.home) if options.folder else None
        self.files = GradeFiles(options, self.roster, self.key_id, self.own)
        self.inputs = [*key_files(options.key), self.home / upgrade.OLD_STORE, settings.folder]
        self.inputs += filter(None, [options.students, self.own.path if self.own else None])
        self.overrides = Overrides()
        self.warnings: list[str] = []
        self.stored: dict[str, list[File]] = {}
        self.options_of = cache(partial(remembered.for_sheet, options, settings))

    def merge(self) -> None:
        """Bring in the files and decisions of the other course, if the command was given one."""
        if self.theirs is None:
            return
        merge = merging.Merge(self.hand_ins, self.settings, self.theirs, self.files.separator)
        # The folder around a renamed copy of `hand-ins` may be anything.
        paths = find_overrides(merge.settings)[0] if self.theirs.root.name == HAND_INS else []
        encoding = merge.settings.read().get("encoding") or self.encoding
        own = [*merge.settings.sheets(), *self.theirs.folders()]
        rows = self._read_overrides(paths, encoding, own).rows
        ours = self._read_overrides(self._find_overrides()[0], self.encoding).rows
        lines = list(merge.run(ours, rows, self.encoding))
        if worksheets := self.settings.copy_worksheets(self.theirs.root):
            lines.append(f"Moodle's worksheets: {worksheets} new")
        print_line("\n  ".join([f"Merged {self.options.folder}:", *(lines or ["nothing was new"])]))
        self.warnings += merge.warnings

    def read_tables(self) -> None:
        """Read the overrides, and check the table of words."""
        paths, warnings = self._find_overrides()
        privacy.keep_private(paths)
        self.overrides = self._read_overrides(paths, self.encoding)
        for path, table in self.overrides.tables.items():
            print_line(f"Overrides: {plural(len(table.records), 'row')} in {path}")
            if table.note:
                print_line(f"  {table.note}")
        self.warnings += warnings
        self.inputs += paths
        if words := self._read_words():
            privacy.require_ignored([words.path])
            privacy.keep_private(words.paths)
            self.inputs += [words.path, *words.paths]

    def _find_overrides(self) -> tuple[list[Path], list[str]]:
        named = self.options.overrides
        return find_overrides(self.settings, [named] if named else saved_copies(Path(DEFAULT_FILE)))

    def _read_overrides(
        self, paths: Sequence[Path], encoding: str | None, sheets: Sequence[str] = ()
    ) -> Overrides:
        own = {*sheets, *self.settings.sheets(), *self.hand_ins.folders(), self.sheet} - {*SHEETS}
        return Overrides(
            *paths, students=self.students, encoding=encoding, is_own_sheet=own.__contains__
        )

    def remember(self, batches: Sequence[SubmissionBatch]) -> None:
        """Note the options that are decisions, and the worksheet, once every check has passed."""
        settings, decisions = self.settings, remembered.decisions_in(self.options, self.roster)
        if self.own and self.options.accept_changes:
            decisions["accepted"] = stamps.stamped(self.own, self.key).stamp
        settings.update(encoding=self.encoding)
        remember_overrides(settings, [*self.overrides.tables])
        downloaded = {x: self.hand_ins.origins(x).values() for x in self.hand_ins.folders()}
        worksheets = rows_to_keep(self.roster, downloaded)
        for batch in batches:
            settings.update(batch.sheet, **decisions)
            if batch.sheet in worksheets:
                settings.note_worksheet(batch.sheet, worksheets[batch.sheet])

    def _read_words(self) -> WordsTable | None:
        if self.own is None or not self.own.in_words:
            return None
        return WordsTable(self.home / file_name(self.own.name), self.encoding)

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
        if self.theirs:
            return []
        moodle_zips = find_moodle_zips(source)
        if not source.is_dir() and moodle_zips:
            raise ValueError(f"{source} has the files for the students: name the hand-ins")
        ours = [*self.inputs, *files.paths, *moodle_zips, *filter(None, [options.moodle_zip])]
        ours += folders
        names_student = Directory(self.students, self.platform).names_student
        found = collect(source, names_student, ours, options.encoding, copies, self.hand_ins.parsed)
        _check_no_course(source, found)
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
        entries = worksheet_entries(self.roster)
        return [with_time(file, entries, source) for file in found if file.name not in blank]

    def known(self, file: File) -> File:
        """Return a file with the canonical name of its sheet."""
        return with_known_sheet(file, self.options.edition, self.own)

    def _sheets(self, given: Sequence[File]) -> list[str]:
        """Return the sheets to grade: the named one, the given ones, or the folders named."""
        options, source = self.options, (self.options.folder or Path()).resolve()
        named = [*self.theirs.folders()] if self.theirs else []
        for sheet, folder in self.hand_ins.folders().items():
            path = folder.resolve()
            if path.is_relative_to(source) or source.is_relative_to(path):
                named.append(sheet)
        if self.theirs and not named:
            named = [*self.hand_ins.folders()]
        if options.folder and not given and not named:
            raise ValueError(f"no notebooks found in {options.folder}")
        if self.sheet:
            return [self.sheet]
        sheets = sorted({file.work.sheet for file in map(self.known, given) if file.work})
        if not given:
            sheets = sorted({*named} & {*SHEETS})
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
            for file, concerns in zip(given, handed_in_for([*map(self.known, given)]), strict=True):
                if self.options.sheet or concerns is None or sheet in concerns:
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
            self.hand_ins.make_folders(batch.sheet)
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
                    f" out of {root}. To merge an assistant's work, pass their course's folder"
                )

    def _match(self, sheet: str, files: Sequence[File]) -> SubmissionBatch:
        self.stored[sheet] = [file for file in files if file.stored]
        batch = match_files(
            [self.known(file) for file in files if not is_dropped(file)],
            self.key,
            self.students,
            sheet=sheet,
            platform=self.platform,
            edition=self.options.edition,
            class_edition=self.settings.read(sheet).get("edition"),
            overrides=self.overrides,
            own=self.own,
            dropped=[*filter(is_dropped, files)],
        )
        unclear = unclear_drops(self.stored[sheet])
        for task in (each for each in batch.tasks if each.name in unclear):
            text = f"{task.name} is the same as {unclear[task.name]}: drop both, or delete that one"
            batch.flags.append(Flag(task.student, text, "always"))
        gone = self.hand_ins.origins(sheet).values()
        rows = [*worksheet_rows(self.roster, [*files, *gone]), *self.settings.worksheet_rows(sheet)]
        check_worksheets(batch, rows, files, gone)
        return batch

    def _checked(self, batch: SubmissionBatch) -> SubmissionBatch:
        """Return a batch, or raise ValueError if anything is wrong that needs no notebook run."""
        if batch.error:
            raise ValueError(batch.error)
        notebooks.source(batch.entry, batch.edition)  # refuses ungradable questions
        moved = []
        if self.own is not None:
            accepted = self.settings.read(batch.sheet).get("accepted")
            accept = (
                self.options.accept_changes or accepted == stamps.stamped(self.own, self.key).stamp
            )
            _check_own_sheet(self.own, self.key, batch.tasks, accept=accept)
            stamped = {task.work.stamp for task in batch.tasks}
            moved = [stamps.first_moved(each, self.own, self.key) for each in stamped]
        self.overrides.check(batch, min(filter(None, moved), default=None))
        self._export(batch, [])
        _require_packages(batch.tasks)
        return batch

    def graded(self, batch: SubmissionBatch, grader: Grader) -> list[Version]:
        """Return a batch's graded notebooks, and run those that the cache lacks."""
        seconds = self.options_of(batch.sheet).seconds or Limits.cpu_seconds
        limits = Limits(seconds=4 * seconds, cpu_seconds=seconds)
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
        batches[0].warnings += dict.fromkeys(self.warnings)
        outcomes = []
        for batch, versions in zip(batches, graded, strict=True):
            outcomes.append(self._settle(batch, versions, words.path if words else None))
            for line in (*report.details(outcomes[-1]), ""):
                print_line(line)
        changes = self.files.write(outcomes, self.history)
        if words is not None:
            if data := words.updated(graded[0], self.files.separator):
                privacy.write_private(words.path, data)
            for line in words.describe():
                print_line(line)
        stored = [file for files in self.stored.values() for file in files]
        merging.note_decisions(self.settings, self.overrides.rows, stored)
        for name in sorted({file.name for file in stored if is_dropped(file)}):
            print_line(f"Dropped: {name}")
        print_line(f"The hand-ins are in {self.hand_ins.root}\n")
        usual = saved_copies(self.home / DEFAULT_FILE) or [self.home / DEFAULT_FILE]
        table = self.options.overrides or usual[0]
        for line in report.summary(outcomes, str(table), changes):
            print_line(line)
        self.history.close()

    def _settle(
        self, batch: SubmissionBatch, versions: list[Version], words: Path | None
    ) -> Outcome:
        files = [*batch.files.values(), *filter(is_dropped, self.stored[batch.sheet])]
        rewritten = rewritten_answers(self.own, files, versions) if self.own else {}
        missing_zero = bool(self.options_of(batch.sheet).missing_zero)
        grades = finalize_grades(
            batch, versions, self.overrides, rewritten, missing_zero=missing_zero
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
                column=self.options_of(batch.sheet).gradebook_column,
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


def _check_no_course(source: Path, files: Iterable[File]) -> None:
    """Raise ValueError for another course's files, which would come without its decisions."""
    start = (
        source.resolve().parts[-2:] if source.name.startswith("sheet-") and source.is_dir() else ()
    )
    for file in files:
        path = "/".join(("", *start, *file.parts))
        if re.search(rf"/{HAND_INS}/sheet-[^/]+/[^/]+/", path) and not uploader_in(file.parts[:1]):
            raise ValueError(
                f"{source} has files of a course's `{HAND_INS}`, such as {file.path}. To merge them"
                " with their decisions, name that course's own folder, unpacked"
            )


def _check_outputs(outputs: Sequence[Path], inputs: Sequence[Path]) -> None:
    """Raise ValueError if an output path is a folder, an input or another output."""
    taken = {each.resolve() for each in inputs}
    for path in outputs:
        if path.is_dir():
            raise ValueError(f"{path} is a folder: give the name of a file to write")
        if path.resolve() in taken:
            raise ValueError(f"{path} is already an input or another output: choose a new name")
        if is_table_name(path.name):
            raise ValueError(f"{path} would be read as overrides: choose another name")
        taken.add(path.resolve())
