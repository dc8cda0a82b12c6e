"""Score the questions that an instructor wrote: by their tests, or not at all if they are in words.

Feedback quotes only what the student has seen already. Even an error's text could have come from
a hidden test (`own/running.py`), so it goes only into `Mark.failed_tests`, for the instructor.
"""

import builtins
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from redislab.i18n import join_list, join_sentences, tr, trc
from redislab.sheets.grader.marks import BY_HAND, FailedTest, Mark
from redislab.sheets.own.running import Probe, Result, lines_of, run_cells, solutions
from redislab.sheets.own.variables import tested_names, usage_of
from redislab.sheets.own.written import Written, misplaced, written_cells
from redislab.sheets.own_sheet import OwnCell, OwnQuestion, OwnSheet, Role
from redislab.sheets.parsing.forms import TEXT_MAX
from redislab.sheets.runner.sandbox import CellFailure, Limits
from redislab.sheets.submissions.records import Task
from redislab.sheets.submissions.submission import Submission

_QUOTE_MAX = 300
# Python reads 5,616,971 as a tuple. An instructor may use a builtin's name, so these need none.
_IS_TEXT = "{}.__class__.__name__ in ('str', 'tuple')"
_IS_NUMBER = "'__float__' in {}.__dir__()"


class OwnMark(NamedTuple):
    """A mark, why the instructor has to review it or "", and whether another run would agree."""

    mark: Mark
    doubt: str
    is_repeatable: bool


def mark_own(sheet: OwnSheet, task: Task, limits: Limits) -> Iterator[OwnMark]:
    """Yield each question's mark.

    Raises:
        GraderError: The notebook could not be run.
    """
    written = written_cells(sheet, task.work)
    run = partial(run_cells, sheet, student=task.student.id, seed=task.seed, limits=limits)
    probes: list[Probe] = []
    for question in sheet.own:
        probes += _probes(sheet, question, _IS_TEXT)
    results = run(written, probes=probes) if sheet.has_tests else []
    for question in sheet.own:
        cells = sheet.cells_of(question.name)
        own = _written_for(sheet, question, written)
        own_results = [each for each in results if each.source in (*own, *cells)]
        mark, doubt = _mark(question, own, own_results, misplaced(sheet, question.name, written))
        texts = _true_for(_probes(sheet, question, _IS_TEXT), results)
        if texts and mark.answer and mark.points < mark.possible and not doubt:
            # Only the instructor knows the question's unit, so "144.67 MB" can't be converted.
            is_number = _probes(sheet, question, _IS_NUMBER)
            if texts & _true_for(is_number, run(solutions(sheet), probes=list(is_number))):
                doubt = tr("Its tests expect a plain number, but the answer has quotes or commas.")
        is_disturbed = any(x.failure and x.failure.may_differ for x in own_results)
        yield OwnMark(mark, doubt, is_repeatable=not is_disturbed)


def answers_in_words(sheet: OwnSheet, work: Submission) -> dict[str, str]:
    """Return the text for each question that is graded by hand, without running anything."""
    written = written_cells(sheet, work)
    return {x.name: _text(_written_for(sheet, x, written)) for x in sheet.own if x.is_in_words}


def _written_for(sheet: OwnSheet, question: OwnQuestion, cells: Sequence[Written]) -> list[Written]:
    return [x for x in cells if x.place >= 0 and sheet.cells[x.place].question == question.name]


def _text(written: Sequence[Written]) -> str:
    return "\n\n".join(x.text.strip("\n") for x in dict.fromkeys(written) if not x.is_unchanged)


def _probes(sheet: OwnSheet, question: OwnQuestion, condition: str) -> dict[Probe, str]:
    """Return a probe of a condition, and its name, for each answer that a question's tests read."""
    cells = sheet.cells_of(question.name)
    probes = {}
    for test in cells:
        if test.role is Role.TEST:
            for name in sorted(tested_names(cells) & usage_of(test.text).read):
                probes[Probe(sheet.cells.index(test), condition.format(name))] = name
    return probes


def _true_for(probes: Mapping[Probe, str], results: Sequence[Result]) -> set[str]:
    names = set()
    for result in results:
        if isinstance(result.source, Probe) and result.source in probes and result.value is True:
            names.add(probes[result.source])
    return names


def _mark(
    question: OwnQuestion,
    written: Sequence[Written],
    results: Sequence[Result],
    elsewhere: Sequence[Written],
) -> tuple[Mark, str]:
    answer = _text([*written, *elsewhere])
    mark = Mark(question.name, 0, question.points, answer)
    if len(answer) > TEXT_MAX:
        mark = replace(mark, answer=f"{answer[:TEXT_MAX]} ...")
    if question.is_in_words:
        mark = replace(mark, in_words=answer)
    earned, losses = [], []
    for result in results:
        if isinstance(test := result.source, OwnCell) and test.role is Role.TEST:
            earned.append(result.points)
            if result.failure or result.points < test.points:
                losses.append(_loss(test, result))
    points = round(sum(earned), 2)
    if points >= question.points:
        return replace(mark, points=question.points, words=trc("verdict", "Right.")), ""
    mark = replace(mark, failed_tests=tuple(_failed_tests(results)))
    if not answer and any(each.is_answer for each in written):
        return replace(mark, words=tr("Not answered.")), ""
    if question.is_in_words and answer:
        return replace(mark, words=tr(BY_HAND), is_pending=True), tr("It is graded by hand.")
    words = join_sentences(list(dict.fromkeys(losses)))
    doubt = _doubt(written, results)
    if elsewhere and not doubt:
        doubt = tr("Another cell has an answer too, which its tests may not have seen.")
    return replace(mark, points=points, words=words), doubt


def _failed_tests(results: Sequence[Result]) -> Iterator[FailedTest]:
    """Yield a question's tests that lost points, each with the first error of a cell above it."""
    cause = ""
    for result in results:
        cell, failure = result.source, result.failure
        error = failure.text[:_QUOTE_MAX] if failure else ""
        if isinstance(cell, OwnCell) and cell.role is Role.TEST:
            if failure or result.points < cell.points:
                loss = error or f"It gave {round(result.points, 2):g} of {cell.points:g} points"
                yield FailedTest(cell.id, result.line[:_QUOTE_MAX], loss + cause)
        elif failure and not cause and isinstance(cell, OwnCell):
            cause = f" (after your cell {cell.number} failed with {error})"
        elif failure and not cause:
            cause = f" (after the student's cell failed with {error})"


def _loss(test: OwnCell, result: Result) -> str:
    """Say why a test gave less than its points."""
    if result.failure is None:
        return tr(
            "A test gave {points:g} of {possible:g} points.",
            points=round(result.points, 2),
            possible=test.points,
        )
    if result.line in map(str.strip, lines_of(test.visible)):
        return tr("This test failed: {test}.", test=f"`{result.line[:200]}`")
    return tr("A hidden test failed.")


def _doubt(written: Sequence[Written], results: Sequence[Result]) -> str:
    """Explain why an answer may deserve more points than its tests gave, or return ""."""
    answers = [each for each in written if each.is_answer]
    if not answers:
        return tr("Its answer cell is missing.")
    if all(each.is_unchanged for each in answers):
        return tr("Its answer cell is blank, but the student wrote somewhere else.")
    for result in results:
        source, failure = result.source, result.failure
        if result.clashes:
            return tr(
                "The answer uses {names} for something else than the question does, and was tested"
                " with the question's values.",
                names=join_list([f"`{each}`" for each in result.clashes]),
            )
        if failure is None:
            continue
        if isinstance(source, Written):
            if not source.is_unchanged:
                return tr("Its cell failed: {error}", error=_kind_of(failure))
        elif failure.is_environment_error or _kind_of(failure) == "NameError":
            return tr("Its tests could not run: {error}", error=_kind_of(failure))
    return ""


def _kind_of(failure: CellFailure) -> str:
    """Name an error in words that no student's code can choose."""
    name = failure.text.partition(":")[0]
    if name.endswith("Error") and hasattr(builtins, name):
        return name
    return tr("an error, or a limit of the grader")
