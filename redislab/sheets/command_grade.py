"""`redislab sheets grade`: turn submissions into a grade table, feedback and a gradebook."""

from __future__ import annotations

import argparse
import sys
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from redislab.sheets import gradebook, grades, report
from redislab.sheets.catalog import entry
from redislab.sheets.classlist import Roster
from redislab.sheets.command_make import roster_of
from redislab.sheets.console import Progress, count, say
from redislab.sheets.grading import grade
from redislab.sheets.keys import key_files, key_of
from redislab.sheets.matching import sort_out
from redislab.sheets.overrides import DEFAULT_FILE, Overrides
from redislab.sheets.records import Grade, Pile
from redislab.sheets.results import settle
from redislab.sheets.sandbox import Limits


def grade_class(options: argparse.Namespace) -> int:
    """Grade the submissions. All possible validation happens before any notebook runs."""
    if not options.folder.exists():
        raise ValueError(f"there is no folder or zip file {options.folder}")
    if options.jobs < 1 or options.seconds <= 0:
        raise ValueError("--jobs and --seconds must be greater than zero")
    if options.gradebook and options.students is None:
        raise ValueError("--gradebook needs --students with the class list from your platform")
    if options.gradebook_column and options.gradebook is None:
        raise ValueError("--gradebook-column needs --gradebook")
    roster = roster_of(options)
    students = roster.students if roster else []
    key, _ = key_of(options.key, may_make=False)
    overrides_file = options.overrides or Path(DEFAULT_FILE)
    overrides = None
    if options.overrides or overrides_file.exists():
        overrides = Overrides(overrides_file, students)
        say(f"Overrides: {count(len(overrides.rows), 'row')} in {overrides_file}")

    if options.feedback is None and (table := options.out or options.gradebook):
        options.feedback = table.parent / "feedback"
    inputs = [*key_files(options.key), overrides_file, *filter(None, [options.students])]
    outputs = [*filter(None, (options.out, _questions_file(options), options.gradebook))]
    _check_outputs(outputs, [options.folder, *inputs])
    own_files = [*inputs, *outputs, *filter(None, [options.feedback])]

    pile = sort_out(
        options.folder,
        key,
        students,
        platform=roster.platform if roster else "",
        sheet=options.sheet,
        edition=options.edition,
        overrides=overrides,
        ignore=own_files,
    )
    if pile.error:
        raise ValueError(pile.error)
    if not pile.tasks and not pile.strays:
        raise ValueError(f"there is no notebook in {options.folder}")
    if overrides is not None:
        overrides.check(pile, has_class_list=roster is not None)
    if options.gradebook and roster and pile.editions:
        _export(options, roster, pile, [])

    graded = _run(options, pile, [*_without_python([options.folder, *own_files])])
    settled = settle(pile, graded, students, overrides)
    for line in (*report.details(settled, pile), ""):
        say(line)
    if settled:
        _write(options, roster, pile, settled)
    for line in report.summary(settled, pile, str(overrides_file)):
        say(line)
    return 0 if settled else 1


def _questions_file(options: argparse.Namespace) -> Path | None:
    table: Path | None = options.out
    return None if table is None else table.parent / f"{table.stem}-questions.csv"


def _check_outputs(outputs: Sequence[Path], inputs: Sequence[Path]) -> None:
    taken = {each.resolve() for each in inputs}
    for path in outputs:
        if path.is_dir():
            raise ValueError(f"{path} is a folder: give the name of a file to write")
        if path.resolve() in taken:
            raise ValueError(f"{path} is already an input or another output: choose a new name")
        taken.add(path.resolve())


def _without_python(paths: Iterable[Path]) -> Iterator[Path]:
    """Yield the paths to hide from notebooks, leaving out what Python needs to run them.

    `grade .` may well name the folder that holds the virtual environment.
    """
    package = Path(__file__).parent.parent
    folders = (sys.prefix, sys.base_prefix, package, tempfile.gettempdir())
    needed = {Path(each).resolve() for each in folders}
    for path in map(Path.resolve, paths):
        if path in needed:
            yield from (each for each in path.iterdir() if each.suffix in {".ipynb", ".zip"})
        elif any(each.is_relative_to(path) for each in needed):
            yield from _without_python(each for each in path.iterdir() if not each.is_symlink())
        else:
            yield path


def _run(options: argparse.Namespace, pile: Pile, private: list[Path]) -> list[Grade]:
    if not pile.tasks:
        return []
    say(f"Grading {count(len(pile.tasks), 'notebook')}")
    limits = Limits(seconds=4 * options.seconds, cpu_seconds=options.seconds)
    progress = Progress("graded", len(pile.tasks))
    graded = []
    for each in grade(pile.tasks, jobs=options.jobs, limits=limits, private=private):
        graded.append(each)
        progress.step()
    return graded


def _export(
    options: argparse.Namespace, roster: Roster, pile: Pile, settled: Sequence[Grade]
) -> gradebook.Export:
    if len(pile.editions) > 1:
        raise ValueError(
            f"the hand-ins have sheets {', '.join(pile.editions)}, but --gradebook takes one:"
            " choose it with --sheet"
        )
    ((sheet, edition),) = pile.editions.items()
    possible = sum(each.points for each in entry(sheet).questions(edition))
    points = {each.student.id: None if each.held else each.points for each in settled}
    label = entry(sheet).label
    return gradebook.export(roster, label, possible, points, column=options.gradebook_column)


def _write(
    options: argparse.Namespace, roster: Roster | None, pile: Pile, settled: Sequence[Grade]
) -> None:
    if questions_file := _questions_file(options):
        separator = "," if roster is None else roster.separator
        table = grades.table(settled, separator=separator, plain=options.plain)
        _save(options.out, table.encode("utf-8-sig"))
        say(f"Grades: {options.out}")
        table = grades.question_table(grades.by_question(settled), separator=separator)
        _save(questions_file, table.encode("utf-8-sig"))
        say(f"Results per question: {questions_file}")
    if options.gradebook and roster:
        export = _export(options, roster, pile, settled)
        _save(options.gradebook, export.data)
        say(f"Gradebook to import: {options.gradebook}")
        for note in export.notes:
            say(f"  {note}")
    if options.feedback:
        grades.write_pages(settled, options.feedback)
        say(f"A feedback page for each student: {options.feedback}")
        say()


def _save(path: Path, data: bytes) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(data)
