"""`redislab sheets list`, `make` and `answers`: the commands for handing out exercise sheets."""

from __future__ import annotations

import argparse
import json
import re
from collections.abc import Callable
from pathlib import Path

from redislab.i18n import ENGLISH, tr, use_language
from redislab.i18n.messages import language_code
from redislab.sheets.catalog import SHEETS, CatalogEntry, find_sheet
from redislab.sheets.cli.console import Progress, plural, print_line
from redislab.sheets.grader.grades import safe_filename
from redislab.sheets.handout import notebooks, printing
from redislab.sheets.handout.course_key import load_key
from redislab.sheets.handout.privacy import keep_private, make_private_folder, writing_private
from redislab.sheets.roster.classlist import Roster, Student, read_roster
from redislab.sheets.seeds import SAMPLE, normalize_id, seed_of
from redislab.sheets.sheet import Sheet

_PAGE_SUFFIXES = (".html", ".pdf")
_INSTALL_STEPS = re.compile(r"\n\*\*.* pip install .*?(?=\n\*\*)", re.DOTALL)


def list_sheets(_: argparse.Namespace) -> int:
    """Print a line for each sheet."""
    for each in SHEETS.values():
        questions = each.questions()
        points, minutes = (sum(getattr(q, of) for q in questions) for of in ("points", "minutes"))
        about = f"{len(questions)} questions, {points} points, about {minutes} minutes"
        print_line(f"{each.name:<6} {each.title:<22} {about}, edition {each.edition}")
    return 0


def roster_of(options: argparse.Namespace) -> Roster | None:
    """Read the class list, if one is given, and print how it was read."""
    if options.students is None:
        if options.id_column or options.name_column:
            raise ValueError("--id-column and --name-column need a class list: add --students")
        return None
    keep_private([options.students])
    roster = read_roster(
        options.students,
        id_column=options.id_column,
        name_column=options.name_column,
        encoding=options.encoding,
    )
    print_line(roster.describe())
    return roster


def make(options: argparse.Namespace) -> int:
    """Write a notebook for each student. Return 1 if an edited notebook was not overwritten."""
    chosen = find_sheet(options.sheet)
    chosen.questions(options.edition)
    _check_language(chosen, options)
    roster = roster_of(options)
    students = [Student(_student_id(options))] if roster is None else roster.students
    key = _load_course_key(options, may_create=True)
    make_private_folder(options.out)
    progress = Progress("made", len(students))
    written, not_replaced = [], []
    paths = [options.out / f"sheet-{chosen.name}-{safe_filename(x.id)}.ipynb" for x in students]
    suffixes = (".ipynb", *_PAGE_SUFFIXES) if options.print else (".ipynb",)
    with writing_private(path.with_suffix(suffix) for path in paths for suffix in suffixes):
        for student, path in zip(students, paths, strict=True):
            sheet = _student_sheet(chosen, key, student.id, options)
            notebook = notebooks.with_owner(notebooks.for_student(chosen, sheet), student.name)
            if options.force or _can_replace(path, notebook, notebooks.for_student):
                path.write_text(notebooks.dumps(notebook), encoding="utf-8")
                written.append(path)
            else:
                not_replaced.append(path)
            if options.print:
                _write_page(
                    path,
                    printing.page(chosen, sheet, notebook),
                    printing.find_browser() is not None,
                )
            progress.step()
    if written:
        where = written[0] if len(students) == 1 else options.out
        about = f"sheet {chosen.name} ({chosen.title}, edition {sheet.edition})"
        print_line(f"Made {plural(len(written), 'notebook')} of {about}: {where}")
    if options.print and printing.find_browser() is None:
        print_line("Chromium is not installed, so there are no PDFs. Print the HTML pages instead.")
    for path in not_replaced:
        print_line(_not_replaced_message(path))
    return 1 if not_replaced else 0


def answers(options: argparse.Namespace) -> int:
    """Print a student's answers, or write the instructor's edition of their sheet."""
    chosen = find_sheet(options.sheet)
    _check_language(chosen, options)
    student = _student_id(options)
    key = _load_course_key(options, may_create=normalize_id(student) == SAMPLE)
    sheet = _student_sheet(chosen, key, student, options)
    if options.out is None:
        _print_answers(sheet)
        return 0
    notebook = notebooks.for_instructor(chosen, sheet)
    suffix = options.out.suffix.lower()
    if suffix in _PAGE_SUFFIXES:
        pdf = suffix == ".pdf" or printing.find_browser() is not None
        with writing_private(map(options.out.with_suffix, _PAGE_SUFFIXES)):
            _write_page(options.out, printing.page(chosen, sheet, notebook), pdf)
    elif options.force or _can_replace(options.out, notebook, notebooks.for_instructor):
        with writing_private([options.out]):
            options.out.write_text(notebooks.dumps(notebook), encoding="utf-8")
    else:
        print_line(_not_replaced_message(options.out))
        return 1
    print_line(f"The instructor's edition: {options.out}")
    return 0


def _check_language(chosen: CatalogEntry, options: argparse.Namespace) -> None:
    """Raise ValueError unless the sheet exists in the requested language."""
    if language_code(options.language) != ENGLISH and options.edition not in {None, chosen.edition}:
        raise ValueError(
            f"only edition {chosen.edition} of sheet {chosen.name} is translated: leave out"
            " --edition or --language"
        )


def _student_id(options: argparse.Namespace) -> str:
    student: str = options.student.strip()
    if not student:
        raise ValueError("--student is empty")
    return student


def _load_course_key(options: argparse.Namespace, *, may_create: bool) -> str:
    key, message = load_key(options.key, may_create=may_create)
    if message:
        print_line(message)
    return key


def _student_sheet(
    chosen: CatalogEntry, key: str, student: str, options: argparse.Namespace
) -> Sheet:
    seed = seed_of(key, chosen.name, student)
    return Sheet(
        chosen.name, student=student, seed=seed, edition=options.edition, language=options.language
    )


def _print_answers(sheet: Sheet) -> None:
    titles = notebooks.headings(sheet.entry, sheet.edition, language=sheet.language)
    for name, question in sheet.questions.items():
        solved = sheet.solved(name)
        with use_language(sheet.language):
            title = titles.get(name, name)
            print_line(tr("{question} ({points} points)", question=title, points=question.points))
        for line in sheet.show(name, solved.answer).strip().splitlines():
            print_line(f"   {line}")
        print_line(f"   {solved.why}")
        print_line()


def _write_page(path: Path, page: str, pdf: bool) -> None:
    path.with_suffix(".html").write_text(page, encoding="utf-8")
    if pdf:
        printing.to_pdf(path.with_suffix(".html"), path.with_suffix(".pdf"))


def _can_replace(
    path: Path, new: notebooks.Notebook, render: Callable[[CatalogEntry, Sheet], notebooks.Notebook]
) -> bool:
    """Return whether the file is missing, or has only the text that it was made with."""
    if not path.exists() or not path.stat().st_size:
        return True
    try:
        old = json.loads(path.read_bytes())
        if _cell_texts(old) == _cell_texts(new):
            return True
        about = old["metadata"]["redislab"]
        # A student's blank sheet may be from before its translation was revised.
        if render is notebooks.for_student and about.get("fingerprints") == notebooks.fingerprints(
            old
        ):
            return True
        identity = {key: about[key] for key in ("student", "seed", "edition")}
        sheet = Sheet(about["sheet"], **identity, language=about.get("language", ENGLISH))
        blank = render(sheet.entry, sheet)
        if "name" in about:
            blank = notebooks.with_owner(blank, about["name"])
        return _cell_texts(old) == _cell_texts(blank)
    except (ValueError, LookupError, TypeError, AttributeError):
        return False


def _cell_texts(notebook: notebooks.Notebook) -> list[str]:
    """Return the cells' texts without the ways to open a sheet, which differ between releases."""
    texts = (notebooks.text_of(cell).strip() for cell in notebook["cells"])
    return [_INSTALL_STEPS.sub("", text) for text in texts if text]


def _not_replaced_message(path: Path) -> str:
    return (
        f"Did not overwrite {path}, because it has answers or other changes. Choose another --out,"
        " or add --force."
    )
