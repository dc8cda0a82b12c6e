"""The arguments and help of `redislab sheets`, which makes and grades exercise sheets."""

import argparse
import os
import sys
from pathlib import Path

from redislab import paths
from redislab.i18n import ENGLISH, languages
from redislab.sheets.cli.command_grade import grade_class
from redislab.sheets.cli.command_make import answers, list_sheets, make
from redislab.sheets.grader.results import VERSION_RULE_NOTE
from redislab.sheets.handout.printing import PrintingError
from redislab.sheets.runner.sandbox import Limits
from redislab.sheets.submissions.archives import DEPTH_MAX, DOWNLOAD_MAX, UPLOAD_MAX
from redislab.sheets.submissions.matching import VERSIONS_MAX
from redislab.sheets.submissions.overrides import ADD_COLUMN, COLUMNS, DEFAULT_FILE, NO_STUDENT
from redislab.sheets.submissions.store import STORE_FOLDER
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
late hand-ins and regrading:
  The hand-ins are added to {STORE_FOLDER}, beside the course key. Each run grades all that it has
  for the sheet, by today's class list, overrides and questions. Start a new term in a new folder.

how files are matched to students:
  A file belongs to the uploader that Moodle, Canvas or Blackboard put in its name. Other files are
  matched by a student's ID or folder in the path, and then by the ID on the sheet.
  {VERSION_RULE_NOTE}
  A student who handed in nothing gets 0, unless a file is unassigned.
  A student with only an unreadable file or someone else's sheet is marked NEEDS REVIEW, and gets no
  grade in the gradebook until you decide.

overrides:
  Write your decisions in {DEFAULT_FILE}, which is read on every run. Students see the reasons.
    {",".join(COLUMNS)},{ADD_COLUMN}
    4711,3,,20,,Oral exam                     sets the total
    4712,3,4,2.5,,Right idea                  sets question 4
    4712,3,,,,Late,-2                         subtracts points, or adds them
    4713,3,,,late/x.ipynb,Sent by email       assigns a file or folder to a student
    {NO_STUDENT},3,,,demo.ipynb,My own test         leaves a file out

limits:
  a notebook: {BYTES_MAX // 1_000_000} MB, and {VERSIONS_MAX} versions per student
  a student's zip file: {UPLOAD_MAX.files:,} files and {UPLOAD_MAX.megabytes:,} MB unpacked
  the whole download: {DOWNLOAD_MAX.files:,} files and {DOWNLOAD_MAX.megabytes:,} MB unpacked
  nested zip files: {DEPTH_MAX} levels
"""


def main(argv: list[str]) -> int:
    """Run the command. The exit code is 1 for a problem with files, and 2 for bad input."""
    parser = _parser()
    options = parser.parse_args(argv)
    if options.action is None:
        parser.print_help()
        return 0
    try:
        code: int = options.action(options)
    except (PrintingError, ValueError) as problem:
        sys.stderr.write(f"redislab sheets: {problem}\n")
        return 2
    except OSError as problem:
        named = f"{problem.filename}: " if problem.filename else ""
        sys.stderr.write(f"redislab sheets: {named}{problem.strerror or problem}\n")
        return 1
    except KeyboardInterrupt:
        return 130
    return code


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="redislab sheets",
        description=_DESCRIPTION,
        epilog=_EXAMPLES,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.set_defaults(action=None)
    commands = parser.add_subparsers(title="commands", metavar="COMMAND")
    commands.add_parser("list", help="list the sheets").set_defaults(action=list_sheets)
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
    parser.set_defaults(action=make)
    add = parser.add_argument
    add("sheet", help="the sheet to make, such as 3, or a notebook with your own questions")
    recipients = parser.add_mutually_exclusive_group(required=True)
    recipients.add_argument("--students", type=paths.expand, metavar="FILE", help="the class list")
    recipients.add_argument("--student", metavar="ID", help="a single student")
    _add_column_arguments(parser)
    _add_encoding_argument(parser)
    add("--key", metavar="FILE", help="the file with your course key (default: course.key)")
    add("--edition", type=int, metavar="N", help="the sheet's edition (default: the newest)")
    _add_language_argument(parser)
    add(
        "--out",
        type=paths.expand,
        default=Path(),
        metavar="DIR",
        help="the output folder (default: .)",
    )
    add("--print", action="store_true", help="also write HTML to print, and PDF with Chromium")
    _add_moodle_argument(parser, "notebook and PDF")
    _add_force_argument(parser)


def _add_grade_arguments(parser: argparse.ArgumentParser) -> None:
    parser.set_defaults(action=grade_class)
    add = parser.add_argument
    add(
        "folder",
        type=paths.expand,
        nargs="?",
        metavar="HAND-INS",
        help="a folder, a zip file or a single notebook to add to the stored ones",
    )
    add("--students", type=paths.expand, metavar="FILE", help="the class list")
    _add_column_arguments(parser)
    _add_encoding_argument(parser)
    _add_key_argument(parser)
    add(
        "--sheet",
        help="grade only this sheet, such as 3, or the notebook with your own questions (default:"
        " all of our sheets that were handed in)",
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
    add(
        "--overrides",
        type=paths.expand,
        metavar="CSV",
        help=f"manual overrides, see below (default: {DEFAULT_FILE}, if it exists)",
    )
    add("--out", type=paths.expand, metavar="CSV", help="write the table of grades to this file")
    add("--plain", action="store_true", help="format that table for scripts, not spreadsheets")
    add(
        "--gradebook",
        type=paths.expand,
        metavar="FILE",
        help="write a file to import into the platform that the class list came from",
    )
    add(
        "--gradebook-column",
        metavar="HEADING",
        help="the gradebook column to fill in (default: the one named after the sheet)",
    )
    add(
        "--feedback",
        type=paths.expand,
        metavar="DIR",
        help="the folder for the students' feedback pages (default: 'feedback' beside the table)",
    )
    _add_moodle_argument(parser, "feedback page, unless it needs review,")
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
        default=Limits.cpu_seconds,
        help="the CPU time that one notebook may use (default: %(default)g)",
    )
    _add_force_argument(parser)


def _add_answers_arguments(parser: argparse.ArgumentParser) -> None:
    parser.set_defaults(action=answers)
    add = parser.add_argument
    add("sheet", help="the sheet, such as 3, or a notebook with your own questions")
    add("--student", metavar="ID", required=True, help="the student whose numbers to use")
    _add_key_argument(parser)
    add("--edition", type=int, metavar="N", help="the sheet's edition (default: the newest)")
    _add_language_argument(parser)
    add(
        "--out",
        type=paths.expand,
        metavar="FILE",
        help="write the sheet with its solutions, as .ipynb, .html or .pdf",
    )
    _add_force_argument(parser)


def _add_column_arguments(parser: argparse.ArgumentParser) -> None:
    for option, content in (("--id-column", "student IDs"), ("--name-column", "names")):
        parser.add_argument(
            option,
            metavar="COLUMN",
            help=f"the heading or number of the column with the {content} (default: detected)",
        )


def _add_encoding_argument(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--encoding",
        type=encoding_name,
        metavar="NAME",
        help="the encoding of the files that aren't UTF-8, such as gbk; the course remembers it"
        " for its tables",
    )


def _add_moodle_argument(parser: argparse.ArgumentParser, content: str) -> None:
    parser.add_argument(
        "--moodle-zip",
        type=paths.expand,
        metavar="FILE",
        help=f"also pack each student's {content} into a zip of feedback files for Moodle"
        " (--students must be the assignment's grading worksheet)",
    )


def _add_force_argument(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--force",
        action="store_true",
        help="replace files even if they were edited, or made for another sheet, key or edition",
    )


def _add_language_argument(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--language",
        default=ENGLISH,
        metavar="CODE",
        help=f"the sheet's language: {', '.join(languages())} (default: %(default)s)",
    )


def _add_key_argument(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--key", help="the file with your course key, or the key itself (default: course.key)"
    )
