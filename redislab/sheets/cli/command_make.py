"""`redislab sheets list`, `make` and `answers`: the commands for handing out exercise sheets."""

import textwrap
from pathlib import Path

from redislab.i18n import ENGLISH, tr, use_language
from redislab.i18n.messages import language_code
from redislab.sheets.catalog import SHEETS, CatalogEntry, find_sheet
from redislab.sheets.cli.console import Progress, plural, print_line
from redislab.sheets.cli.options import Options
from redislab.sheets.cli.remembered import COLUMN_OPTIONS, decisions_in, roster_of
from redislab.sheets.cli.student_sheets import StudentSheets, own_sheet_of
from redislab.sheets.course import privacy
from redislab.sheets.course.course_key import KEY_FILE, key_file, load_key
from redislab.sheets.course.outputs import Outputs
from redislab.sheets.course.settings import HAND_INS, Settings
from redislab.sheets.handout import notebooks, printing
from redislab.sheets.handout.moodle_zip import MoodleZip
from redislab.sheets.handout.unedited import is_unedited
from redislab.sheets.own.proof import prove
from redislab.sheets.own_sheet import POINTS, OwnSheet
from redislab.sheets.roster.classlist import Roster, Student
from redislab.sheets.seeds import SAMPLE, normalize_id
from redislab.sheets.sheet import Sheet
from redislab.sheets.submissions.file_names import safe_filename

_PAGE_SUFFIXES = (".html", ".pdf")


def list_sheets(_: Options) -> int:
    """Print a line for each sheet."""
    for each in SHEETS.values():
        questions = each.questions()
        points, minutes = (sum(getattr(q, of) for q in questions) for of in ("points", "minutes"))
        about = f"{len(questions)} questions, {points} points, about {minutes} minutes"
        print_line(f"{each.name:<6} {each.title:<22} {about}, edition {each.edition}")
    return 0


def make(options: Options) -> int:
    """Write a notebook for each student. All checks come before the first file, even the key."""
    chosen, out = _chosen_sheet(options), options.out or Path()
    roster = roster_of(options, Settings.of(options.key))
    students = [Student(_student_id(options))] if roster is None else roster.students
    stems = {f"sheet-{chosen.name}-{safe_filename(each.id)}": each for each in students}
    suffixes = [".ipynb"]
    if options.print:
        suffixes += _PAGE_SUFFIXES if printing.find_browser() else [".html"]
    paths = [out / f"{stem}{suffix}" for stem in stems for suffix in suffixes]
    moodle = None
    if options.moodle_zip:
        taken = filter(None, [options.students, key_file(options.key), out])
        moodle = MoodleZip(options.moodle_zip, roster, taken)
        paths.append(moodle.path)
    key = _key_for_make(options, out, paths)
    edition = options.edition or chosen.edition
    sheets = StudentSheets(chosen, key, options)

    def is_blank(path: Path) -> bool:
        student = stems.get(path.stem)
        return student is not None and is_unedited(path, sheets.of(student.id), name=student.name)

    outputs = Outputs("make", sheets.about, force=options.force, recognize=is_blank)
    pages = [out / f"{stem}{x}" for stem in stems for x in _PAGE_SUFFIXES]
    unwritten = [path for path in pages if path.suffix not in suffixes and path.is_file()]
    outputs.check([*paths, *filter(outputs.is_outdated, unwritten)])
    sheets.prepare([each.id for each in students])
    privacy.make_private_folder(out)
    if options.force:
        _remove_outdated_pages(outputs, unwritten)
    progress = Progress("made", len(students))
    for stem, student in stems.items():
        sheet = sheets.of(student.id)
        notebook = notebooks.with_owner(notebooks.for_student(sheet.entry, sheet), student.name)
        _write(outputs, [out / f"{stem}{each}" for each in suffixes], sheet, notebook)
        progress.step()
    if moodle:
        sent = [
            (x, f"{stem}{end}") for stem, x in stems.items() for end in suffixes if end != ".html"
        ]
        files = ((student, name, (out / name).read_bytes()) for student, name in sent)
        outputs.write(moodle.path, moodle.pack(files))
    outputs.close()
    where = paths[0] if len(students) == 1 else out
    size = f"edition {edition}"
    if isinstance(chosen, OwnSheet):
        points = chosen.points()
        size = f"{plural(len(points), 'question')}, {plural(sum(points.values()), 'point')}"
    what = f"sheet {chosen.name} ({chosen.title}, {size})"
    print_line(f"Made {plural(len(students), 'notebook')} of {what}: {where}")
    if isinstance(chosen, OwnSheet):
        print_line(f"Back up {chosen.path} with the key. Grading needs both, and Git ignores both.")
    if moodle:
        print_line(f"Feedback files to upload to Moodle: {moodle.path}")
    if options.print and ".pdf" not in suffixes:
        print_line("Chromium is not installed, so there are no PDFs. Print the HTML pages instead.")
    _remember(options, chosen, roster)
    return 0


def _remember(options: Options, chosen: CatalogEntry, roster: Roster | None) -> None:
    """Note how a sheet was handed out to a class, and the encoding of the course's tables."""
    settings, edition = Settings.of(options.key), options.edition or chosen.edition
    try:
        if options.encoding:
            settings.update(encoding=options.encoding)
        if roster is not None or isinstance(chosen, OwnSheet):
            settings.note_seen(())  # so that it inherits none from a folder that is copied in
            columns = dict.fromkeys(COLUMN_OPTIONS if roster else ())
            settings.update(
                chosen.name, **columns | decisions_in(options, roster) | {"edition": edition}
            )
    except OSError as problem:  # the key may be in a read-only folder
        print_line(
            f"Could not write to {settings.folder} ({problem.strerror}). When you grade, add"
            f" --edition {edition}, and this run's options for the class list."
        )


def answers(options: Options) -> int:
    """Print a student's answers, or write the instructor's edition of their sheet."""
    chosen = _chosen_sheet(options)
    student = _student_id(options)
    # The sample student's numbers are the same in every course.
    key = "" if normalize_id(student) == SAMPLE else _load_course_key(options, may_create=False)
    sheets = StudentSheets(chosen, key, options)
    sheet = sheets.of(student)
    if options.out is None:
        _print_answers(sheet)
        return 0
    paths, suffix = [options.out], options.out.suffix.lower()
    if suffix in _PAGE_SUFFIXES:
        has_pdf = suffix == ".pdf" or printing.find_browser() is not None
        paths = [options.out.with_suffix(x) for x in (_PAGE_SUFFIXES if has_pdf else [".html"])]
    if (file := key_file(options.key)) and file.resolve() in map(Path.resolve, paths):
        raise ValueError(f"{file} is the course key: choose another --out")
    if isinstance(chosen, OwnSheet) and chosen.path.resolve() == options.out.resolve():
        raise ValueError(f"{chosen.path} is the notebook with your questions: choose another --out")
    outputs = Outputs(
        "answers",
        f"{sheets.about}, student {normalize_id(student)}",
        force=options.force,
        recognize=lambda path: is_unedited(path, sheet, solutions=True),
    )
    outputs.check(paths)
    _write(outputs, paths, sheet, notebooks.for_instructor(sheet.entry, sheet))
    outputs.close()
    print_line(f"The instructor's edition: {options.out}")
    return 0


def _key_for_make(options: Options, out: Path, paths: list[Path]) -> str:
    """Return the key from its file, or create one if this is a new course that `make` can write."""
    if file := key_file(options.key):
        privacy.require_ignored([file, file.with_name(HAND_INS)])
    elif options.key is not None:
        raise ValueError(
            f"course key file not found: {options.key}. Leave out --key to use or create"
            f" {KEY_FILE}. If you made earlier sheets with this text as the key, save it in a file,"
            " and name that file."
        )
    elif not options.force and any(out.glob("sheet-*-*.ipynb")):
        raise ValueError(
            f"there is no {KEY_FILE} here, but the folder {out.resolve()} has sheets"
            " already. Name their key's file with --key. To start over with a new key and other"
            " numbers, choose another --out, or add --force."
        )
    else:
        # No file can have been made with a key that doesn't exist yet.
        Outputs("make", "no key", force=options.force).check(paths)
        privacy.require_ignored([Path(HAND_INS)])
    return _load_course_key(options, may_create=True)


def _remove_outdated_pages(outputs: Outputs, pages: list[Path]) -> None:
    """Delete the printable pages for another key or edition, so that nobody hands them out."""
    if outdated := list(filter(outputs.is_outdated, pages)):
        for path in outdated:
            path.unlink()
        print_line(f"Deleted the pages for another key or edition: {privacy.list_paths(outdated)}")
    if unknown := [path for path in pages if path.exists() and not outputs.is_own(path)]:
        print_line(
            f"Kept {privacy.list_paths(unknown)}: edited, or made by something else. Don't hand"
            " these out, because their numbers may differ from the new notebooks'."
        )


def _write(outputs: Outputs, paths: list[Path], sheet: Sheet, notebook: notebooks.Notebook) -> None:
    """Write a sheet in the formats that the suffixes name. A PDF comes after its HTML page."""
    for path in paths:
        if path.suffix == ".pdf":
            data = printing.to_pdf(path.with_suffix(".html"))
        elif path.suffix == ".html":
            data = printing.page(sheet.entry, sheet, notebook).encode()
        else:
            data = notebooks.dumps(notebook).encode()
        outputs.write(path, data)


def _chosen_sheet(options: Options) -> CatalogEntry:
    """Return the sheet, or raise ValueError if it can't be handed out as the options say."""
    chosen = own_sheet_of(options) or find_sheet(options.sheet or "")
    chosen.questions(options.edition)
    notebooks.source(chosen, options.edition)
    if language_code(options.language) != ENGLISH and options.edition not in {None, chosen.edition}:
        raise ValueError(
            f"only edition {chosen.edition} of sheet {chosen.name} is translated: leave out"
            " --edition or --language"
        )
    if isinstance(chosen, OwnSheet):
        prove(chosen)
    return chosen


def _student_id(options: Options) -> str:
    student = options.student.strip()
    if not student:
        raise ValueError("--student is empty")
    return student


def _load_course_key(options: Options, *, may_create: bool) -> str:
    key, message = load_key(options.key, may_create=may_create)
    if message:
        print_line(message)
    return key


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
    if isinstance(sheet.entry, OwnSheet):
        _print_own_answers(sheet.entry, titles)


def _print_own_answers(own: OwnSheet, titles: dict[str, str]) -> None:
    """Print each solution after its question's text, which has the student's numbers."""
    for question in own.own:
        print_line(f"{titles[question.name]} ({plural(question.points, 'point')})")
        for cell in own.cells_of(question.name):
            text = cell.text.rpartition(POINTS)[2].strip("\n")
            if text and (cell.is_students or cell.kind == "markdown"):
                print_line(textwrap.indent(text, "   " if cell.is_students else "   > "))
        print_line()
