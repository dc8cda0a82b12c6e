"""The arguments and help of `redislab sheets`, which makes and grades exercise sheets."""

import argparse
import os
import sys
from functools import partial

from redislab import paths
from redislab.i18n import ENGLISH, languages
from redislab.sheets.cli.command_grade import Grader, grade_class
from redislab.sheets.cli.command_make import answers, list_sheets, make
from redislab.sheets.cli.options import Options
from redislab.sheets.grader.grading import grade
from redislab.sheets.handout.printing import PrintingError
from redislab.sheets.runner.sandbox import Limits
from redislab.sheets.submissions.archives import DEPTH_MAX, DOWNLOAD_MAX, UPLOAD_MAX
from redislab.sheets.submissions.matching import VERSIONS_MAX
from redislab.sheets.submissions.override_file import COLUMNS, DEFAULT_FILE
from redislab.sheets.submissions.overrides import EVERYONE, NO_STUDENT
from redislab.sheets.submissions.submission import BYTES_MAX
from redislab.textfiles import encoding_name

_DESCRIPTION = """\
Make exercise sheets with different numbers for every student, and grade them.

The numbers depend on the student, the sheet and your course key. The grader gets the correct
answers by running a simulation with the same numbers.
"""

_EXAMPLES = """\
examples:
  redislab sheets list
  redislab sheets make 3 --student 4711             make one sheet in this folder
  redislab sheets make 3 --students class.csv --out sheets/
  redislab sheets make 3 --student 4711 --language zh    the same sheet in Chinese
  redislab sheets make week-5.ipynb --students class.csv --out sheets/    your own questions
  redislab sheets answers 3 --student 4711          show that student's answers
  redislab sheets grade download.zip --students class.csv --out grades.csv --gradebook import.csv

class.csv has a row for each student, and can be your learning platform's export. The first `make`
writes a secret key to course.key. Keep that file, and either run the other commands in the same
folder or name it with --key.
"""

_GRADING_HELP = f"""\
hand-ins:
  The files are copied into hand-ins/, beside the course key, with a folder per sheet and student.
  Each run grades what is there, so you can move a file to another student, or drop it by moving it
  to the sheet's folder `dropped`. To merge an assistant's work, name their course's folder.
  A file belongs to the uploader that Moodle, Canvas or Blackboard put in its name. Other files are
  matched by a student's ID or folder in the path, and then by the ID on the sheet.
  The last version counts if the platform says which that is. Whatever the grader is unsure of is
  marked NEEDS REVIEW, and stays out of the gradebook until you decide.

overrides:
  Write your decisions in {DEFAULT_FILE}. Every run reads all tables beside the key that have
  "overrides" in their name. Students see the reasons.
    {",".join(COLUMNS)}
    4711,3,,20,,Oral exam                     sets the total
    4712,3,4,2.5,x.ipynb,Right idea           sets question 4, as long as that file counts
    4712,3,,,,Late,-2                         subtracts points, or adds them
    {EVERYONE},3,4,3,,Canceled                       sets question 4 for all who handed in
    4713,3,,,late/x.ipynb,Sent by email       assigns a file or folder to a student
    {NO_STUDENT},3,,,demo.ipynb,My own test         leaves a file out

remembered options:
  These count in later runs too, until you give them another value: --overrides, --encoding, and
  for each sheet --edition, --id-column, --name-column, --gradebook-column, --missing-zero,
  --seconds and --accept-changes. They are kept in hand-ins/settings/.

limits:
  a single file: {BYTES_MAX // 1_000_000} MB, and {VERSIONS_MAX} versions per student
  a student's zip file: {UPLOAD_MAX.files:,} files and {UPLOAD_MAX.megabytes:,} MB unpacked
  the whole download: {DOWNLOAD_MAX.files:,} files and {DOWNLOAD_MAX.megabytes:,} MB unpacked
  nested zip files: {DEPTH_MAX} levels
"""
_KEY_HELP = "the file with your course key, or the key itself (default: course.key)"
_FORCE_HELP = "replace files even if they were edited, or made for another sheet, key or edition"


def main(argv: list[str], grader: Grader = grade) -> int:
    """Run the command. The exit code is 1 for a problem with files, and 2 for bad input."""
    parser = _parser()
    arguments = vars(parser.parse_args(argv))
    command = arguments.pop("command")
    if command is None:
        parser.print_help()
        return 0
    actions = {"list": list_sheets, "make": make, "answers": answers}
    options = Options(**arguments)
    try:
        return grade_class(options, grader) if command == "grade" else actions[command](options)
    except (PrintingError, ValueError) as problem:
        sys.stderr.write(f"redislab sheets: {problem}\n")
        return 2
    except OSError as problem:
        named = f"{problem.filename}: " if problem.filename else ""
        sys.stderr.write(f"redislab sheets: {named}{problem.strerror or problem}\n")
        return 1
    except KeyboardInterrupt:
        return 130


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="redislab sheets",
        description=_DESCRIPTION,
        epilog=_EXAMPLES,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    commands = parser.add_subparsers(title="commands", metavar="COMMAND", dest="command")
    commands.add_parser("list", help="list the sheets")
    _add_make_arguments(commands.add_parser("make", help="make a notebook for each student"))
    _add_grade_arguments(
        commands.add_parser(
            "grade",
            help="grade the notebooks that students handed in",
            epilog=_GRADING_HELP,
            formatter_class=argparse.RawDescriptionHelpFormatter,
        )
    )
    _add_answers_arguments(
        commands.add_parser("answers", help="show the answers to one student's sheet")
    )
    return parser


def _add_make_arguments(parser: argparse.ArgumentParser) -> None:
    add, add_path = parser.add_argument, partial(_add_path, parser)
    recipients = parser.add_mutually_exclusive_group(required=True)
    recipients.add_argument("--students", type=paths.expand, metavar="FILE", help="the class list")
    recipients.add_argument("--student", metavar="ID", help="a single student")
    _add_sheet_arguments(parser)
    _add_class_arguments(parser, "notebook and PDF")
    add("--key", metavar="FILE", help="the file with your course key (default: course.key)")
    add_path("--out", "the output folder (default: .)", "DIR")
    add("--print", action="store_true", help="also write HTML to print, and PDF with Chromium")
    add("--force", action="store_true", help=_FORCE_HELP)


def _add_grade_arguments(parser: argparse.ArgumentParser) -> None:
    add, add_path = parser.add_argument, partial(_add_path, parser)
    add(
        "folder",
        type=paths.expand,
        nargs="?",
        metavar="HAND-INS",
        help="a folder, a zip file or a single notebook to copy into hand-ins/, or an assistant's"
        " course to merge",
    )
    add_path("--students", "the class list")
    _add_class_arguments(parser, "feedback page, unless it needs review,")
    add("--key", help=_KEY_HELP)
    add(
        "--sheet",
        help="grade only this sheet, such as 3, or the notebook with your own questions (default:"
        " those of our sheets that are in HAND-INS)",
    )
    add(
        "--accept-changes",
        action="store_true",
        help="grade even though you have corrected the tests, solutions or text of your questions",
    )
    add(
        "--edition",
        type=int,
        metavar="N",
        help="the edition that you handed out (default: the one that `make` recorded,"
        " or else that of most students)",
    )
    add_path("--overrides", "one more table of overrides, see below")
    add_path("--out", "write the table of grades to this file", "CSV")
    add("--plain", action="store_true", help="format that table for scripts, not spreadsheets")
    add_path("--gradebook", "write a file to import into the class list's platform")
    add(
        "--gradebook-column",
        metavar="HEADING",
        help="the gradebook column to fill in (default: the one named after the sheet)",
    )
    add(
        "--missing-zero",
        action=argparse.BooleanOptionalAction,
        help="give 0 to those who handed in nothing",
    )
    add("--replace-grades", action="store_true", help="also replace the gradebook's numbers")
    add_path("--feedback", "the folder for feedback pages (default: beside the table)", "DIR")
    add(
        "--jobs",
        type=int,
        default=os.process_cpu_count() or 1,
        metavar="N",
        help="how many notebooks to grade at once (default: one per core)",
    )
    add(
        "--seconds",
        type=float,
        help=f"the CPU time that one notebook may use (default: {Limits.cpu_seconds:g})",
    )
    add("--force", action="store_true", help=_FORCE_HELP)


def _add_answers_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("--student", metavar="ID", required=True, help="the student whose numbers to use")
    _add_sheet_arguments(parser)
    add("--key", help=_KEY_HELP)
    _add_path(parser, "--out", "write the sheet with its solutions, as .ipynb, .html or .pdf")
    add("--force", action="store_true", help=_FORCE_HELP)


def _add_sheet_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("sheet", help="the sheet, such as 3, or a notebook with your own questions")
    add("--edition", type=int, metavar="N", help="the sheet's edition (default: the newest)")
    about = f"the sheet's language: {', '.join(languages())} (default: %(default)s)"
    add("--language", default=ENGLISH, metavar="CODE", help=about)


def _add_class_arguments(parser: argparse.ArgumentParser, packed: str) -> None:
    for option, content in (("--id-column", "student IDs"), ("--name-column", "names")):
        about = f"the heading or number of the column with the {content} (default: detected)"
        parser.add_argument(option, metavar="COLUMN", help=about)
    parser.add_argument(
        "--encoding",
        type=encoding_name,
        metavar="NAME",
        help="the encoding of the files that aren't UTF-8, such as gbk; the course remembers it"
        " for its tables",
    )
    _add_path(
        parser,
        "--moodle-zip",
        f"also pack each student's {packed} into a zip of feedback files for Moodle"
        " (--students must be the assignment's grading worksheet)",
    )


def _add_path(parser: argparse.ArgumentParser, option: str, about: str, kind: str = "FILE") -> None:
    parser.add_argument(option, type=paths.expand, metavar=kind, help=about)
