"""The files of `redislab sheets grade`: what earlier runs left, and what this run writes."""

import argparse
from collections.abc import Iterable, Sequence
from pathlib import Path

from redislab.sheets.catalog import find_sheet
from redislab.sheets.cli.console import plural, print_line
from redislab.sheets.grader import feedback, gradebook, grades
from redislab.sheets.grader.record import RECORD_FILE, SheetRecord, dump_record, read_record
from redislab.sheets.grader.regrading import Action, SheetRun
from redislab.sheets.handout.moodle_zip import MoodleZip
from redislab.sheets.handout.outputs import Outputs
from redislab.sheets.handout.privacy import make_private_folder
from redislab.sheets.own_sheet import OwnSheet
from redislab.sheets.roster.classlist import ClassListError, Roster, Student
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.matching import full_name
from redislab.sheets.submissions.overrides import Overrides
from redislab.sheets.submissions.records import Grade, SubmissionBatch


class GradeFiles:
    """The tables, the gradebook, the feedback pages and the record that the options ask for.

    Attributes:
        tables: The paths of the tables and the gradebook.
        paths: These, the feedback folder and the record.
        records: What is on record for this course key, by sheet.
        moodle: The zip file for Moodle, if the caller sets one.
    """

    def __init__(
        self, options: argparse.Namespace, roster: Roster | None, key_id: str, own: OwnSheet | None
    ) -> None:
        self._options, self._roster, self._key_id, self._own = options, roster, key_id, own
        out: Path | None = options.out
        self._grade_tables = [out, out.parent / f"{out.stem}-questions.csv"] if out else []
        self.tables: list[Path] = [*self._grade_tables, *filter(None, [options.gradebook])]
        folder = self.tables[0].parent if self.tables else options.feedback
        folder = folder or (options.moodle_zip and options.moodle_zip.parent)
        self._feedback: Path | None = options.feedback or (folder and folder / "feedback")
        self._record_file: Path | None = folder and folder / RECORD_FILE
        self._record = read_record(self._record_file) if self._record_file else {}
        self.records = self._record.setdefault(key_id, {})
        self.paths = [*self.tables, *filter(None, [self._feedback, self._record_file])]
        self.moodle: MoodleZip | None = None
        self._outputs: dict[str, Outputs] = {}
        self._pages: dict[tuple[str, Student], Path] = {}
        self._table_sheets: list[str] = []

    def start(self, sheet: str, batch: SubmissionBatch, overrides: Overrides | None) -> SheetRun:
        """Return the run for a sheet, which knows the record, the export and the feedback pages."""
        if (self._options.gradebook or self.moodle) and len(batch.editions) > 1:
            option = "--gradebook" if self._options.gradebook else "--moodle-zip"
            raise ValueError(
                f"the hand-ins have sheets {', '.join(batch.editions)}, but {option} takes one:"
                " choose it with --sheet"
            )

        def has_page(student: Student) -> bool:
            path = self._page(sheet, student)
            return bool(path and path.is_file() and feedback.shows_a_grade(path.read_bytes()))

        return SheetRun(
            sheet,
            batch,
            self.records.setdefault(sheet, SheetRecord()),
            source=str(self._options.folder.resolve()),
            students=self._roster.students if self._roster else [],
            overrides=overrides,
            cells=self._exported_cells(sheet),
            has_page=has_page,
        )

    def check(self, runs: Sequence[SheetRun]) -> None:
        """Choose the files to write, and raise ValueError if one of them may not be written."""
        if not runs:
            return
        if self._grade_tables:
            self._check_tables([run.sheet for run in runs])
        if self._options.gradebook:
            self._export(runs[0])
            self._for(runs[0].sheet).check([self._options.gradebook])
        if self.moodle:
            self._for(runs[0].sheet).check([self.moodle.path])
        for run in runs:
            pages = {
                (run.sheet, student): path
                for student in run.actions
                if (path := self._page(run.sheet, student)) and self._gets_page(run, student, path)
            }
            self._for(run.sheet).check(pages.values())
            self._pages |= pages

    def write(self, runs: Sequence[SheetRun], settled: Sequence[Grade]) -> None:
        """Write the files that `check` chose. The record comes first, as it can restore them."""
        rows = self._table_rows(settled) if self._grade_tables else []
        if self._feedback:
            make_private_folder(self._feedback)
        if self._record_file:
            self._for().write(self._record_file, dump_record(self._record))
        if self._grade_tables:
            self._write_tables(rows)
        if self._options.gradebook:
            export = self._export(runs[0])
            self._for(runs[0].sheet).write(self._options.gradebook, export.data)
            print_line(f"Gradebook to import: {self._options.gradebook}")
            for note in export.notes:
                print_line(f"  {note}")
        for grade in settled:
            if path := self._pages.get((grade.sheet, grade.student)):
                self._for(grade.sheet).write(path, feedback.page(grade, self._own).encode())
        if self.moodle:
            self._write_moodle_zip(self.moodle, runs[0], settled)
        for outputs in self._outputs.values():
            outputs.close()
        if self._feedback:
            print_line(f"A feedback page for each student: {self._feedback}")
            print_line()

    def _write_moodle_zip(self, moodle: MoodleZip, run: SheetRun, settled: Iterable[Grade]) -> None:
        """Pack the pages of all final grades, also earlier ones, which may not be uploaded yet."""
        outputs, files, left_out = self._for(run.sheet), [], []
        for grade in settled:
            action, path = run.actions[grade.student], self._page(run.sheet, grade.student)
            assert path is not None
            if grade.held:  # the page may show solutions to a student who has to hand in again
                left_out.append(f"{full_name(grade.student)}, whose grade needs review")
            elif action is Action.LEAVE:
                left_out.append(f"{full_name(grade.student)}, who was graded elsewhere")
            elif action is Action.KEEP and path.is_file() and not outputs.is_own(path):
                files.append((grade.student, path.name, path.read_bytes()))  # with the edits
            else:
                files.append((grade.student, path.name, feedback.page(grade, self._own).encode()))
        outputs.write(moodle.path, moodle.pack(files))
        print_line(f"{plural(len(files), 'feedback page')} to upload to Moodle: {moodle.path}")
        for each in left_out:
            print_line(f"  Left out: {each}")

    def _for(self, *sheets: str) -> Outputs:
        about = f"{','.join(sorted(sheets))}/{self._key_id}"
        return self._outputs.setdefault(about, Outputs("grade", about, force=self._options.force))

    def _page(self, sheet: str, student: Student) -> Path | None:
        return self._feedback and self._feedback / grades.page_name(sheet, student.id)

    def _gets_page(self, run: SheetRun, student: Student, path: Path) -> bool:
        action = run.actions[student]
        if action is Action.LEAVE or not path.exists():
            return action is not Action.LEAVE
        if action is Action.OVERRIDE or run.has_notebook(student):
            return True
        # Without a notebook, a new page has less to say than one from anywhere else.
        if normalize_id(student.id) in run.record.entries:
            return action is Action.GRADE and self._for(run.sheet).is_own(path)
        return self._options.force and not feedback.shows_a_grade(path.read_bytes())

    def _exported_cells(self, sheet: str) -> dict[str, str]:
        if self._roster is None:
            return {}
        label, column = find_sheet(sheet, self._own).label, self._options.gradebook_column
        try:
            return gradebook.exported_cells(self._roster, label, column=column)
        except ClassListError:
            if self._options.gradebook:
                raise
            return {}  # no column is known to be this sheet's, and none is written

    def _export(self, run: SheetRun) -> gradebook.Export:
        assert self._roster is not None
        sheet, column = find_sheet(run.sheet, self._own), self._options.gradebook_column
        possible = sum(sheet.points(run.edition).values())
        return gradebook.export(
            self._roster, sheet.label, possible, run.points, column=column, edited=run.edited
        )

    def _check_tables(self, sheets: list[str]) -> None:
        """Check the tables. One that has a sheet of this run keeps the rows of its other sheets."""
        out = self._options.out
        earlier = [sheet for sheet, each in self.records.items() if out.name in each.tables]
        if not (set(earlier) & set(sheets) and out.exists()):
            earlier = []
        self._for(*(earlier or sheets)).check(self._grade_tables)
        self._table_sheets = sorted({*sheets, *earlier})
        for sheet in self.records.keys() - earlier:
            self.records[sheet].tables.pop(out.name, None)

    def _table_rows(self, settled: Iterable[Grade]) -> list[Grade]:
        """Return the table's grades, with those of students who have left the class list."""
        rows: list[Grade] = []
        for sheet in self._table_sheets:
            record, name = self.records[sheet], self._options.out.name
            own = {normalize_id(x.student.id): x for x in settled if x.sheet == sheet}
            for student in record.tables.get(name, ()):
                if student not in own and student in record.entries:
                    own[student] = record.entries[student].grade
            record.tables[name] = list(own)
            rows += own.values()
        return rows

    def _write_tables(self, rows: Sequence[Grade]) -> None:
        outputs, (out, questions) = self._for(*self._table_sheets), self._grade_tables
        separator = "," if self._roster is None else self._roster.separator
        table = grades.table(rows, separator=separator, plain=self._options.plain)
        outputs.write(out, table.encode("utf-8-sig"))
        print_line(f"Grades: {out}")
        table = grades.question_table(grades.by_question(rows), separator=separator)
        outputs.write(questions, table.encode("utf-8-sig"))
        print_line(f"Results per question: {questions}")
