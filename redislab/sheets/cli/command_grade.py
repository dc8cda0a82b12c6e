"""`redislab sheets grade`: grade submitted exercise sheets; write grades, feedback, a gradebook."""

from __future__ import annotations

import argparse
import sys
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from importlib.util import find_spec
from pathlib import Path

from redislab.sheets.catalog import find_sheet
from redislab.sheets.cli import report
from redislab.sheets.cli.command_make import roster_of
from redislab.sheets.cli.console import Progress, plural, print_line
from redislab.sheets.grader import gradebook, grades
from redislab.sheets.grader.grading import grade
from redislab.sheets.grader.results import finalize_grades
from redislab.sheets.handout import privacy
from redislab.sheets.handout.course_key import key_files, load_key
from redislab.sheets.roster.classlist import Roster
from redislab.sheets.runner.sandbox import Limits
from redislab.sheets.submissions.matching import match_submissions
from redislab.sheets.submissions.overrides import DEFAULT_FILE, Overrides
from redislab.sheets.submissions.records import Grade, SubmissionBatch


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
    roster = roster_of(options)
    students = roster.students if roster else []
    key, _ = load_key(options.key, may_create=False)
    overrides_file = options.overrides or Path(DEFAULT_FILE)
    overrides = None
    if options.overrides or overrides_file.exists():
        privacy.keep_private([overrides_file])
        overrides = Overrides(overrides_file, students, options.encoding)
        print_line(f"Overrides: {plural(len(overrides.rows), 'row')} in {overrides_file}")
        if overrides.note:
            print_line(f"  {overrides.note}")

    if options.feedback is None and (table := options.out or options.gradebook):
        options.feedback = table.parent / "feedback"
    inputs = [*key_files(options.key), overrides_file, *filter(None, [options.students])]
    outputs = [*filter(None, (options.out, _questions_file(options), options.gradebook))]
    _check_outputs(outputs, [options.folder, *inputs])
    own_files = [*inputs, *outputs, *filter(None, [options.feedback])]

    batch = match_submissions(
        options.folder,
        key,
        students,
        platform=roster.platform if roster else "",
        sheet=options.sheet,
        edition=options.edition,
        overrides=overrides,
        ignore=[*own_files, options.folder / privacy.IGNORE_FILE],
        encoding=options.encoding,
    )
    for name, note in batch.encoding_notes.items():
        print_line(f"{name}: {note}")
    privacy.keep_submissions_private(options.folder, [task.name for task in batch.tasks])
    if batch.error:
        raise ValueError(batch.error)
    if not batch.tasks and not batch.strays:
        raise ValueError(f"no notebooks found in {options.folder}")
    if overrides is not None:
        overrides.check(batch, has_class_list=roster is not None)
    if options.gradebook and roster and batch.editions:
        _export_gradebook(options, roster, batch, [])

    graded = _grade_notebooks(options, batch, [*_paths_to_hide([options.folder, *own_files])])
    settled = finalize_grades(batch, graded, students, overrides)
    for line in (*report.details(settled, batch), ""):
        print_line(line)
    if settled:
        _write_outputs(options, roster, batch, settled)
    for line in report.summary(settled, batch, str(overrides_file)):
        print_line(line)
    if "7" in batch.editions and find_spec("lupa") is None:
        print_line(
            "Warning: answers on sheet 7 that use Lua lost their points, because lupa is not"
            " installed. Run `pip install lupa`, and grade again."
        )
    return 0 if settled else 1


def _questions_file(options: argparse.Namespace) -> Path | None:
    """Return the path of the per-question statistics CSV, or None without `--out`."""
    table: Path | None = options.out
    return None if table is None else table.parent / f"{table.stem}-questions.csv"


def _check_outputs(outputs: Sequence[Path], inputs: Sequence[Path]) -> None:
    """Raise ValueError if an output path is a folder, an input or another output."""
    taken = {each.resolve() for each in inputs}
    for path in outputs:
        if path.is_dir():
            raise ValueError(f"{path} is a folder: give the name of a file to write")
        if path.resolve() in taken:
            raise ValueError(f"{path} is already an input or another output: choose a new name")
        taken.add(path.resolve())


def _paths_to_hide(paths: Iterable[Path]) -> Iterator[Path]:
    """Yield the paths to hide from notebooks, leaving out what Python needs to run them.

    `grade .` may well name the folder that holds the virtual environment.
    """
    package = Path(__file__).parents[2]
    folders = (sys.prefix, sys.base_prefix, package, tempfile.gettempdir())
    needed = {Path(each).resolve() for each in folders}
    for path in map(Path.resolve, paths):
        if path in needed:
            yield from (each for each in path.iterdir() if each.suffix in {".ipynb", ".zip"})
        elif any(each.is_relative_to(path) for each in needed):
            yield from _paths_to_hide(each for each in path.iterdir() if not each.is_symlink())
        else:
            yield path


def _grade_notebooks(
    options: argparse.Namespace, batch: SubmissionBatch, private: list[Path]
) -> list[Grade]:
    if not batch.tasks:
        return []
    print_line(f"Grading {plural(len(batch.tasks), 'notebook')}")
    limits = Limits(seconds=4 * options.seconds, cpu_seconds=options.seconds)
    progress = Progress("graded", len(batch.tasks))
    graded = []
    for each in grade(batch.tasks, jobs=options.jobs, limits=limits, private=private):
        graded.append(each)
        progress.step()
    return graded


def _export_gradebook(
    options: argparse.Namespace, roster: Roster, batch: SubmissionBatch, settled: Sequence[Grade]
) -> gradebook.Export:
    if len(batch.editions) > 1:
        raise ValueError(
            f"the hand-ins have sheets {', '.join(batch.editions)}, but --gradebook takes one:"
            " choose it with --sheet"
        )
    ((sheet, edition),) = batch.editions.items()
    possible = sum(each.points for each in find_sheet(sheet).questions(edition))
    points = {each.student.id: None if each.held else each.points for each in settled}
    label = find_sheet(sheet).label
    return gradebook.export(roster, label, possible, points, column=options.gradebook_column)


def _write_outputs(
    options: argparse.Namespace,
    roster: Roster | None,
    batch: SubmissionBatch,
    settled: Sequence[Grade],
) -> None:
    if questions_file := _questions_file(options):
        separator = "," if roster is None else roster.separator
        table = grades.table(settled, separator=separator, plain=options.plain)
        _save(options.out, table.encode("utf-8-sig"))
        print_line(f"Grades: {options.out}")
        table = grades.question_table(grades.by_question(settled), separator=separator)
        _save(questions_file, table.encode("utf-8-sig"))
        print_line(f"Results per question: {questions_file}")
    if options.gradebook and roster:
        export = _export_gradebook(options, roster, batch, settled)
        _save(options.gradebook, export.data)
        print_line(f"Gradebook to import: {options.gradebook}")
        for note in export.notes:
            print_line(f"  {note}")
    if options.feedback:
        grades.write_pages(settled, options.feedback)
        print_line(f"A feedback page for each student: {options.feedback}")
        print_line()


def _save(path: Path, data: bytes) -> None:
    """Write a file that Git ignores, creating its parent folders."""
    with privacy.writing_private([path]):
        path.write_bytes(data)
