"""The files that `redislab sheets grade` writes: tables, a gradebook and feedback pages."""

import argparse
from collections.abc import Collection, Sequence
from pathlib import Path

from redislab.sheets.cli.console import plural, print_line
from redislab.sheets.cli.sheet_run import SheetRun
from redislab.sheets.course import privacy
from redislab.sheets.course.outputs import Outputs, recorded_purpose
from redislab.sheets.grader import feedback, grades
from redislab.sheets.grader.marks import Grade
from redislab.sheets.handout.moodle_zip import MoodleZip
from redislab.sheets.own_sheet import OwnSheet
from redislab.sheets.roster.classlist import Roster, Student
from redislab.sheets.submissions.matching import full_name


class GradeFiles:
    """The tables, the gradebook and the feedback pages that the options ask for.

    Attributes:
        tables: The paths of the tables and the gradebook.
        folder: The folder of the results, or None if there are none.
        paths: The tables, the gradebook and the feedback folder.
        separator: The cell separator that the instructor's spreadsheet expects.
        moodle: The zip file for Moodle, if the caller sets one.
    """

    def __init__(
        self, options: argparse.Namespace, roster: Roster | None, key_id: str, own: OwnSheet | None
    ) -> None:
        self._options, self._key_id, self._own = options, key_id, own
        out: Path | None = options.out
        endings = ["questions", *(["tests"] if own and own.has_tests else [])]
        self._grade_tables = (
            [out, *(out.parent / f"{out.stem}-{x}.csv" for x in endings)] if out else []
        )
        self.tables: list[Path] = [*self._grade_tables, *filter(None, [options.gradebook])]
        folder = self.tables[0].parent if self.tables else options.feedback
        self.folder: Path | None = folder or (options.moodle_zip and options.moodle_zip.parent)
        self._feedback: Path | None = options.feedback or (self.folder and self.folder / "feedback")
        self.paths = [*self.tables, *filter(None, [self._feedback])]
        self.separator = roster.separator if roster else ","
        self.moodle: MoodleZip | None = None
        self._outputs: dict[str, Outputs] = {}

    def table_sheets(self, sheets: Collection[str]) -> list[str]:
        """Return the sheets that the table has now, if one of these is among them."""
        purpose = recorded_purpose(self._options.out) if self._options.out else ""
        names, _, key_id = purpose.rpartition("/")
        earlier = names.split(",") if key_id == self._key_id else []
        return earlier if set(earlier) & set(sheets) else []

    def check(self, runs: Sequence[SheetRun]) -> None:
        """Raise ValueError if a table may not be written. The gradebook is the first run's."""
        sheets = [run.batch.sheet for run in runs]
        self._for(*(self.table_sheets(sheets) or sheets)).check(self._grade_tables)
        others = (self._options.gradebook, self.moodle.path if self.moodle else None)
        self._for(sheets[0]).check(filter(None, others))
        pages = (self._page(run.batch.sheet, each) for run in runs for each in run.students)
        privacy.require_ignored(filter(None, pages))

    def pages(self, runs: Sequence[SheetRun]) -> dict[Path, tuple[Grade, bytes]]:
        """Return the pages that change, or raise ValueError if one of them may not be replaced.

        A page that the instructor has edited stays as long as the grader has nothing new to say.
        """
        changed: dict[Path, tuple[Grade, bytes]] = {}
        for run in runs:
            outputs, own = self._for(run.batch.sheet), {}
            for grade in run.outcome.grades:
                path = self._page(grade.sheet, grade.student)
                if path and not isinstance(grade, grades.GradedElsewhere):
                    data = feedback.page(grade, self._own).encode()
                    if self._options.force or not outputs.has_written(path, data):
                        own[path] = grade, data
            outputs.check(own)
            changed |= own
        return changed

    def write(self, runs: Sequence[SheetRun], pages: dict[Path, tuple[Grade, bytes]]) -> None:
        """Write the tables and these pages."""
        first = runs[0]
        if self._feedback:
            privacy.make_private_folder(self._feedback)
        if self._grade_tables:
            self._write_tables(sorted(runs, key=lambda run: run.batch.sheet))
        if self._options.gradebook and first.export:
            self._for(first.batch.sheet).write(self._options.gradebook, first.export.data)
            print_line(f"Gradebook to import: {self._options.gradebook}")
            for note in first.export.notes:
                print_line(f"  {note}")
        for path, (grade, data) in pages.items():
            self._for(grade.sheet).write(path, data)
        if self.moodle:
            self._write_moodle_zip(self.moodle, first)
        for outputs in self._outputs.values():
            outputs.close()
        if self._feedback:
            print_line(f"A feedback page for each student: {self._feedback}")

    def _write_moodle_zip(self, moodle: MoodleZip, run: SheetRun) -> None:
        """Pack the pages of all final grades, with the instructor's edits."""
        files, left_out = [], []
        for grade in run.outcome.grades:
            path = self._page(grade.sheet, grade.student)
            assert path is not None
            if grade.held:  # the page may show solutions to a student who has to hand in again
                left_out.append(f"{full_name(grade.student)}, whose grade needs review")
            elif isinstance(grade, grades.GradedElsewhere):
                left_out.append(f"{full_name(grade.student)}, who was graded elsewhere")
            else:
                files.append((grade.student, path.name, path.read_bytes()))
        self._for(run.batch.sheet).write(moodle.path, moodle.pack(files))
        print_line(f"{plural(len(files), 'feedback page')} to upload to Moodle: {moodle.path}")
        for each in left_out:
            print_line(f"  Left out: {each}")

    def _for(self, *sheets: str) -> Outputs:
        about = f"{','.join(sorted(sheets))}/{self._key_id}"
        return self._outputs.setdefault(about, Outputs("grade", about, force=self._options.force))

    def _page(self, sheet: str, student: Student) -> Path | None:
        return self._feedback and self._feedback / grades.page_name(sheet, student.id)

    def _write_tables(self, runs: Sequence[SheetRun]) -> None:
        rows, separator = [x for run in runs for x in run.outcome.grades], self.separator
        tables = {
            "Grades": grades.table(rows, separator=separator, plain=self._options.plain),
            "Results per question": grades.question_table(
                grades.by_question(rows), separator=separator
            ),
            "Failed tests, for you only": grades.failed_tests_table(rows, separator=separator),
        }
        outputs = self._for(*(run.batch.sheet for run in runs))
        for path, (label, table) in zip(self._grade_tables, tables.items(), strict=False):
            outputs.write(path, table.encode("utf-8-sig", "replace"))
            print_line(f"{label}: {path}")
