"""Pack the students' files for Moodle's "Upload multiple feedback files in a zip".

Moodle splits a name at its first four underscores: a label that it ignores, the number from the
grading worksheet, two words that name a plugin, and the file name that the student sees. The label
here is a fixed word, because a student's name could have an underscore or a slash, and anonymous
marking hides it. There are no folders, which early versions of Moodle don't look into.
"""

import io
import re
import zipfile
from collections.abc import Iterable
from pathlib import Path

from redislab.sheets.roster.classlist import Roster, Student
from redislab.sheets.roster.platforms import Format, participant_number

_MEMBER = "Participant_{number}_assignfeedback_file_{name}"
_MEMBER_PATTERN = re.compile(_MEMBER.format(number=r"\d+", name="[^/]+"))
_COMMENT = b"Feedback files for Moodle, from redislab sheets"
_UNIX = 3  # the zip format's number for it


class MoodleZip:
    """A zip file that gives each student of one Moodle assignment their own files.

    Args:
        path: Where the zip file goes.
        roster: The assignment's grading worksheet.
        taken: The command's inputs and its other outputs.

    Raises:
        ValueError: The path can't be used, or the class list doesn't number every student.
    """

    def __init__(self, path: Path, roster: Roster | None, taken: Iterable[Path]) -> None:
        if path.suffix.lower() != ".zip":
            raise ValueError(f"--moodle-zip needs a file name that ends in .zip, not {path}")
        if any(each.resolve().is_relative_to(path.resolve()) for each in taken):
            raise ValueError(f"{path} is already an input or another output: choose a new name")
        self.path = path
        self._numbers = _participant_numbers(roster)

    def pack(self, files: Iterable[tuple[Student, str, bytes]]) -> bytes:
        """Return the zip file, given each file's student, name and content. It has no timestamp."""
        out = io.BytesIO()
        with zipfile.ZipFile(out, "w") as archive:
            archive.comment = _COMMENT
            for student, name, data in files:
                member = zipfile.ZipInfo(_MEMBER.format(number=self._numbers[student], name=name))
                member.create_system = _UNIX
                archive.writestr(member, data, zipfile.ZIP_DEFLATED)
        return out.getvalue()


def find_moodle_zips(source: Path) -> list[Path]:
    """Return the zip files from `MoodleZip` in a folder, or the file itself if it is one."""
    candidates = source.rglob("*.[zZ][iI][pP]") if source.is_dir() else [source]
    return [path for path in candidates if path.is_file() and _is_moodle_zip(path)]


def _is_moodle_zip(path: Path) -> bool:
    # By content, so that a copy is recognized too.
    try:
        with zipfile.ZipFile(path) as archive:
            names = archive.namelist()
            return archive.comment == _COMMENT and all(map(_MEMBER_PATTERN.fullmatch, names))
    except zipfile.BadZipFile, NotImplementedError, OSError, ValueError:
        return False


def _participant_numbers(roster: Roster | None) -> dict[Student, int]:
    if roster is None or roster.layout.format is not Format.MOODLE_WORKSHEET:
        found = f", not a {roster.layout.format.value}" if roster else ""
        raise ValueError(
            f"--moodle-zip needs --students with the assignment's grading worksheet{found}. Moodle"
            ' assigns the files by the numbers in its first column, such as "Participant 815".'
        )
    identifiers = {row.line: row.cell(0) for row in roster.layout.rows}
    students: dict[int, Student] = {}
    for student in roster.students:
        number = participant_number(identifiers[student.row])
        if not number:
            raise ValueError(
                f"row {student.row} of the grading worksheet has no identifier such as"
                ' "Participant 815", which --moodle-zip needs: download the worksheet again'
            )
        if (other := students.setdefault(int(number), student)) is not student:
            raise ValueError(
                f"rows {other.row} and {student.row} of the grading worksheet are both participant"
                f" {number}, who would get the files of both: download the worksheet again"
            )
    return {student: number for number, student in students.items()}
