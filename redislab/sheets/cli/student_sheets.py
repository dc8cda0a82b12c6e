"""The sheet that a command's argument names, and each student's version of it."""

import os
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from redislab import paths
from redislab.sheets.catalog import CatalogEntry, find_sheet
from redislab.sheets.cli.console import Progress, plural, print_line
from redislab.sheets.cli.options import Options
from redislab.sheets.course.course_key import key_fingerprint
from redislab.sheets.course.privacy import keep_private
from redislab.sheets.handout.stamps import stamped
from redislab.sheets.own.proof import values_of
from redislab.sheets.own.reading import read_own_sheet
from redislab.sheets.own_sheet import OwnSheet, Values
from redislab.sheets.seeds import seed_of
from redislab.sheets.sheet import Sheet, sheet_for


def own_sheet_of(options: Options) -> OwnSheet | None:
    """Read the instructor's notebook, if the options name one in place of one of our sheets."""
    if options.sheet is None:
        return None
    if not options.sheet.lower().endswith(".ipynb"):
        try:
            find_sheet(options.sheet)
        except ValueError as problem:
            raise ValueError(f"{problem}. For a sheet of your own, name its .ipynb file") from None
        return None
    path = paths.expand(options.sheet)
    keep_private([path])
    return read_own_sheet(path, options.encoding)


class StudentSheets:
    """The sheets of a course's students, in the edition and language that the options ask for.

    Attributes:
        about: What they are, for the ledger of outputs.
    """

    def __init__(self, chosen: CatalogEntry, key: str, options: Options) -> None:
        self._key, self._options = key, options
        self._entry = stamped(chosen, key) if isinstance(chosen, OwnSheet) else chosen
        self._values: dict[str, Values] = {}
        edition = options.edition or chosen.edition
        version = self._entry.stamp if isinstance(self._entry, OwnSheet) else edition
        self.about = f"sheet {chosen.name}, edition {version}, key {key_fingerprint(key)}"

    def of(self, student: str) -> Sheet:
        """Return a student's sheet.

        Raises:
            ValueError: An instructor's solution fails with this student's numbers.
        """
        entry, options = self._entry, self._options
        seed = seed_of(self._key, entry.name, student)
        if isinstance(entry, OwnSheet):
            if student not in self._values:
                self._values[student] = values_of(entry, student, seed)
            entry = entry.filled(self._values[student])
        return sheet_for(
            entry, student=student, seed=seed, edition=options.edition, language=options.language
        )

    def prepare(self, students: Sequence[str]) -> None:
        """Try an instructor's solutions with every student's numbers, before any is made."""
        entry = self._entry
        if not isinstance(entry, OwnSheet):
            return

        def find(student: str) -> Values:
            return values_of(entry, student, seed_of(self._key, entry.name, student))

        left = [each for each in students if each not in self._values]
        progress = Progress("tested", len(left))
        with ThreadPoolExecutor(os.process_cpu_count()) as pool:  # each waits for a process
            for student, values in zip(left, pool.map(find, left), strict=True):
                self._values[student] = values
                progress.step()
        if entry.has_tests:
            print_line(f"Your solutions pass your tests for {plural(len(students), 'student')}.")
