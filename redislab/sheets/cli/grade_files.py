"""The files that `redislab sheets grade` writes: tables, a gradebook and feedback pages."""

from collections.abc import Sequence
from pathlib import Path

from redislab.sheets.cli.console import plural, print_line
from redislab.sheets.cli.options import Options
from redislab.sheets.course import privacy
from redislab.sheets.course.outputs import Outputs
from redislab.sheets.grader import feedback, grades
from redislab.sheets.grader.history import Changes, History
from redislab.sheets.grader.results import Outcome
from redislab.sheets.handout.moodle_zip import MoodleZip
from redislab.sheets.own_sheet import OwnSheet
from redislab.sheets.roster.classlist import Roster, Student
from redislab.sheets.submissions.matching import full_name
from redislab.sheets.submissions.records import SubmissionBatch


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
        self, options: Options, roster: Roster | None, key_id: str, own: OwnSheet | None
    ) -> None:
        self._options, self._key_id, self._own = options, key_id, own
        self._grade_tables: list[Path] = []
        if out := options.out:
            self._grade_tables = [out, out.parent / f"{out.stem}-questions.csv"]
            if own and own.has_tests:
                self._grade_tables.append(out.parent / f"{out.stem}-tests.csv")
        self.tables = [*self._grade_tables, *filter(None, [options.gradebook])]
        folder = self.tables[0].parent if self.tables else options.feedback
        self.folder = folder or (options.moodle_zip and options.moodle_zip.parent)
        self._feedback = options.feedback or (self.folder and self.folder / "feedback")
        self.paths = [*self.tables, *filter(None, [self._feedback])]
        self.separator = roster.separator if roster else ","
        self.moodle: MoodleZip | None = None
        self._outputs: dict[str, Outputs] = {}

    def check(self, batches: Sequence[SubmissionBatch]) -> None:
        """Raise ValueError if a table may not be written. The gradebook is the first sheet's."""
        sheets = [batch.sheet for batch in batches]
        self._for(*sheets).check(self._grade_tables)
        others = (self._options.gradebook, self._options.moodle_zip)
        self._for(sheets[0]).check(filter(None, others))
        pages = (self._page(batch.sheet, each) for batch in batches for each in batch.students)
        privacy.require_ignored(filter(None, pages))

    def write(self, outcomes: Sequence[Outcome], history: History) -> list[Changes]:
        """Write all files, and return which final grades they change.

        Raises:
            ValueError: A page may not be replaced. Nothing was written.
        """
        first = outcomes[0]
        pages = [self._changed_pages(each) for each in outcomes]
        outputs = self._for(*(outcome.batch.sheet for outcome in outcomes))
        old_table = next(filter(outputs.is_own, self._grade_tables[:1]), None)
        changes = [x for outcome in outcomes for x in history.record(outcome, old_table)]
        if self._feedback:
            privacy.make_private_folder(self._feedback)
        self._write_tables(outcomes, outputs)
        if self._options.gradebook and first.export:
            self._for(first.batch.sheet).write(self._options.gradebook, first.export.data)
            print_line(f"Gradebook to import: {self._options.gradebook}")
            for note in first.export.notes:
                print_line(f"  {note}")
        for outcome, changed in zip(outcomes, pages, strict=True):
            for path, data in changed.items():
                if data:
                    self._for(outcome.batch.sheet).write(path, data)
                else:
                    path.unlink()
        if self.moodle:
            self._write_moodle_zip(self.moodle, first)
        for outputs in self._outputs.values():
            outputs.close()
        if self._feedback:
            print_line(f"Feedback pages: {self._feedback}")
        return changes

    def _changed_pages(self, outcome: Outcome) -> dict[Path, bytes]:
        """Return the new content of pages, which is empty if a student's hand-in is gone.

        A page that the instructor has edited stays as long as the grader has nothing new to say.
        """
        outputs, changed = self._for(outcome.batch.sheet), {}
        for grade in outcome.grades:
            path = self._page(grade.sheet, grade.student)
            if path and grade.has_points:
                data = feedback.page(grade, self._own).encode()
                if self._options.force or not outputs.has_written(path, data):
                    changed[path] = data
            elif path and outputs.is_own(path):
                changed[path] = b""
        outputs.check(x for x in changed if not x.is_file() or x.read_bytes() != changed[x])
        return changed

    def _write_moodle_zip(self, moodle: MoodleZip, outcome: Outcome) -> None:
        """Pack the pages of all final grades, with the instructor's edits."""
        files, left_out = [], []
        for grade in outcome.grades:
            path = self._page(grade.sheet, grade.student)
            assert path is not None
            if grade.held:  # the page may show solutions to a student who has to hand in again
                left_out.append(f"{full_name(grade.student)}, whose grade needs review")
            elif not grade.has_points:
                left_out.append(f"{full_name(grade.student)}, who handed in nothing")
            else:
                files.append((grade.student, path.name, path.read_bytes()))
        self._for(outcome.batch.sheet).write(moodle.path, moodle.pack(files))
        print_line(f"{plural(len(files), 'feedback page')} to upload to Moodle: {moodle.path}")
        for each in left_out:
            print_line(f"  Left out: {each}")

    def _for(self, *sheets: str) -> Outputs:
        about = f"{','.join(sorted(sheets))}/{self._key_id}"
        return self._outputs.setdefault(about, Outputs("grade", about, force=self._options.force))

    def _page(self, sheet: str, student: Student) -> Path | None:
        return self._feedback and self._feedback / grades.page_name(sheet, student.id)

    def _write_tables(self, outcomes: Sequence[Outcome], outputs: Outputs) -> None:
        rows, separator = [x for outcome in outcomes for x in outcome.grades], self.separator
        late: dict[tuple[str, Student], str] = {}
        for batch in (outcome.batch for outcome in outcomes):
            late |= {(batch.sheet, student): text for student, text in batch.late.items()}
        tables = {
            "Grades": grades.table(rows, late, separator=separator, plain=self._options.plain),
            "Results per question": grades.question_table(
                grades.by_question(rows), separator=separator
            ),
            "Failed tests, for you only": grades.failed_tests_table(rows, separator=separator),
        }
        for path, (label, table) in zip(self._grade_tables, tables.items(), strict=False):
            outputs.write(path, table.encode("utf-8-sig", "replace"))
            print_line(f"{label}: {path}")
