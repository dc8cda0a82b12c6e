"""One sheet's grades, from its stored hand-ins and today's class list, overrides and questions."""

import argparse
from collections.abc import Iterable, Sequence
from dataclasses import replace

from redislab.sheets.cli.console import plural
from redislab.sheets.cli.report import Outcome
from redislab.sheets.course.outputs import handed_out_edition
from redislab.sheets.grader import gradebook
from redislab.sheets.grader.grades import GradedElsewhere
from redislab.sheets.grader.marks import Grade, Note
from redislab.sheets.grader.old_records import add_old_grades, still_standing
from redislab.sheets.grader.results import Version, finalize_grades, named_in, versions_of
from redislab.sheets.grader.words import WordsTable, rewritten_answers
from redislab.sheets.handout import stamps
from redislab.sheets.own_sheet import OwnSheet
from redislab.sheets.roster.classlist import ClassListError, Roster
from redislab.sheets.seeds import normalize_id
from redislab.sheets.submissions.matching import full_name, match_files, with_known_sheet
from redislab.sheets.submissions.overrides import DEFAULT_FILE, Overrides
from redislab.sheets.submissions.store import Shelf


class SheetRun:
    """Matches a sheet's hand-ins and checks the overrides, and then settles the grades.

    Attributes:
        batch: The matched hand-ins.
        students: Those who get a grade.
        outcome: After `settle`, the grades and what to say about them.
        versions: After `settle`, the graded notebooks.
        export: After `settle`, the gradebook, if the class list has one column for the sheet.

    Raises:
        ValueError: The hand-ins, the overrides or the gradebook can't be used.
    """

    def __init__(
        self,
        shelf: Shelf,
        options: argparse.Namespace,
        *,
        key: str,
        roster: Roster | None,
        overrides: Overrides | None,
        own: OwnSheet | None,
    ) -> None:
        self.shelf, self._options, self._roster, self._overrides = shelf, options, roster, overrides
        sheet, students = shelf.sheet, roster.students if roster else []
        if overrides is not None:
            overrides.earlier_files[sheet] = [x for old in shelf.old_records for x in old["files"]]
        elif shelf.has_overrides:
            raise ValueError(
                f"sheet {sheet} was last graded with overrides, but there is no {DEFAULT_FILE}"
                " here: name it with --overrides. To drop them, delete its rows"
            )
        recorded = next((old["edition"] for old in shelf.old_records), None)
        self.batch = batch = match_files(
            [with_known_sheet(file, options.edition, own) for file in shelf.files],
            key,
            students,
            sheet=sheet,
            platform=roster.platform if roster else "",
            edition=options.edition,
            class_edition=handed_out_edition(options.key, sheet) or recorded,
            overrides=overrides,
            own=own,
        )
        if batch.error:
            raise ValueError(batch.error)
        self._old = add_old_grades(batch, shelf, students, overrides)
        self.students = students or named_in(batch, (x.version.grade.student for x in self._old))
        if overrides is not None:
            stamped = {task.work.stamp for task in batch.tasks}
            moved = (stamps.first_moved(each, own, key) for each in stamped) if own else ()
            overrides.check(batch, self.students, min(filter(None, moved), default=None))
        shelf.note_owners(batch.tasks)
        shelf.has_overrides = bool(overrides and any(x.sheet == sheet for x in overrides.rows))
        self.export = self._export([])
        self.outcome = Outcome(batch)
        self.versions: list[Version] = []

    def settle(self, graded: Iterable[Grade], words: WordsTable | None) -> None:
        """Compute the class's grades, given one for each of the batch's notebooks."""
        batch, overrides = self.batch, self._overrides
        self.versions = versions_of(batch, graded)
        old = still_standing(self._old, self.versions, self.shelf)
        self.versions += old
        if words is not None:
            self.versions = [words.apply(each) for each in self.versions]
        rewritten = (
            rewritten_answers(batch.own, self.shelf.files, self.versions) if batch.own else {}
        )
        grades = finalize_grades(batch, self.versions, self.students, overrides, rewritten)
        self.export = self._export(grades)
        grades = [self._as_reported(each) for each in grades]
        self.outcome = Outcome(batch, grades, self.shelf.files, words.path if words else None)
        for grade in self.final_grades():
            if written := self.shelf.written.get(normalize_id(grade.student.id)):
                self.outcome.earlier[grade.student] = written[-1][0]
        self.outcome.warnings = [*self._about_overrides(rewritten), *self._about_edits()]
        if count := sum(not each.replaced for each in old):
            self.outcome.warnings.append(
                f"{plural(count, 'notebook')} of sheet {batch.sheet} kept the points of"
                " version 2.0, which stored no hand-ins. To grade them anew, name their files once."
            )

    def final_grades(self) -> list[Grade]:
        """Return the grades whose points the run writes."""
        return [x for x in self.outcome.grades if not (x.held or isinstance(x, GradedElsewhere))]

    def _export(self, grades: Sequence[Grade]) -> gradebook.Export | None:
        if self._roster is None:
            return None
        try:
            return gradebook.export(
                self._roster,
                self.batch.entry.label,
                sum(self.batch.questions.values()),
                {each.student.id: None if each.held else each.points for each in grades},
                column=self._options.gradebook_column,
                written=self.shelf.written,
            )
        except ClassListError:
            if self._options.gradebook:
                raise
            return None  # no column is known to be this sheet's, and none is written

    def _as_reported(self, grade: Grade) -> Grade:
        """Return a grade with its manual edit. A 0 for nothing gives way to that."""
        edits, excused = (self.export.edits, self.export.excused) if self.export else ({}, ())
        if grade.student not in edits and grade.student not in excused:
            return grade
        remarks = (Note(f"the gradebook has {edits.get(grade.student, 'them as excused')}"),)
        if grade.is_missing and not grade.marks and grade.override is None:
            return GradedElsewhere(grade.student, grade.sheet, grade.possible, remarks=remarks)
        return replace(grade, remarks=(*grade.remarks, *remarks))

    def _about_edits(self) -> Iterable[str]:
        if self.export and self.export.edits:
            edits = self.export.edits
            points = {x.student: f"{x.points:g} of {x.possible}" for x in self.outcome.grades}
            yield (
                f"These cells of sheet {self.batch.sheet} were set by hand, and stay. To replace"
                " one, empty it in the class list:"
            ) + "".join(
                f"\n      {full_name(student)} has {cell}, but earned {points[student]}"
                for student, cell in edits.items()
            )

        if self.export and self.export.reverted:
            names = ", ".join(map(full_name, self.export.reverted))
            yield (
                f"The class list has points of sheet {self.batch.sheet} that an earlier run has"
                f" replaced already, for {names}. If you set them by hand, add an override."
            )

    def _about_overrides(self, rewritten: dict[str, set[str]]) -> Iterable[str]:
        if self._overrides is None:
            return
        path, sheet = self._overrides.path, self.batch.sheet
        for row in self._overrides.unused_rows(sheet):
            yield f"Row {row.row} of {path} wasn't used: the class list has no {row.student!r}."
        for grade in self.outcome.grades:
            questions = rewritten.get(normalize_id(grade.student.id), ())
            for row in self._overrides.rows_for(grade, questions):
                yield (
                    f"Row {row.row} of {path} wasn't used, because {full_name(grade.student)} has"
                    f" handed in several texts: give the points in {self.outcome.words} instead."
                )
