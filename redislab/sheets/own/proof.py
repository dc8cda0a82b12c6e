"""Prove that an instructor's solutions pass their tests, and find each student's values."""

import re
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial

from redislab.sheets.bridge.messages import GraderError
from redislab.sheets.own.running import Probe, Result, run_cells, solutions
from redislab.sheets.own.variables import usage_of
from redislab.sheets.own_sheet import (
    PLACEHOLDER,
    POINTS,
    CellError,
    OwnCell,
    OwnSheet,
    Role,
    Values,
)
from redislab.sheets.runner.sandbox import Limits
from redislab.sheets.seeds import SAMPLE

_PLAIN_TYPES = "(int, float, str, bytes, list, tuple, dict)"


def values_of(sheet: OwnSheet, student: str, seed: str) -> Values:
    """Return the values in a student's text, once the solutions have passed with their numbers.

    Raises:
        ValueError: A cell fails, or a test gives less than its points.
    """
    shown = _shown(sheet)
    results = _run(sheet, student, seed, [probe for probe, _, _ in shown])
    _require_passed(sheet, results, f" with the numbers of student {student}")
    values = _probed(results)
    return {(cell.number, text): values[probe] for probe, cell, text in shown}


def prove(sheet: OwnSheet) -> None:
    """Check, with sample numbers, what is the same for all students.

    The solutions pass, and blank answers don't. The numbers come from the student's seed alone, and
    the text shows nothing that a solution computes.

    Raises:
        ValueError: One of these isn't so. The message names the cell.
    """
    shown, drawn = _shown(sheet), _drawn(sheet)
    run = partial(_run, student=SAMPLE, seed=SAMPLE, probes=[x for x, _, _ in (*shown, *drawn)])
    # As on a student's computer: without the hidden tests, and with another chance.
    visible = (replace(x, text=x.visible) if x.role is Role.TEST else x for x in sheet.cells)
    with ThreadPoolExecutor() as pool:
        runs = [
            pool.submit(run, sheet),
            pool.submit(run, replace(sheet, cells=tuple(visible)), chance=1),
            pool.submit(run, sheet, blank=True),
        ]
        solved, again, blank = (each.result() for each in runs)
    _require_passed(sheet, solved, "")
    first, second, unsolved = map(_probed, (solved, again, blank))
    for probe, cell, name in drawn:
        if first.get(probe) != second.get(probe):
            raise _error(
                sheet,
                cell,
                f"gives `{name}` another value for the student than for the grader. Draw it from a"
                ' new `sheet.random("name")` in this cell, and sort any set that you use',
            )
    for probe, cell, text in shown:
        if text in cell.visible and first[probe] != unsolved.get(probe):
            raise _error(sheet, cell, f"shows {text}, whose value depends on a solution")
    for question in sheet.own:
        cells = sheet.cells_of(question.name)
        if round(sum(x.points for x in blank if x.source in cells), 2) >= question.points:
            raise _error(sheet, cells[-1], "gives a blank answer full points: add a test")


def _run(
    sheet: OwnSheet,
    student: str,
    seed: str,
    probes: Sequence[Probe],
    *,
    chance: int = 0,
    blank: bool = False,
) -> list[Result]:
    if not probes and not any(each.kind == "code" for each in sheet.cells):
        return []
    run = partial(run_cells, sheet, solutions(sheet, blank=blank), limits=Limits())
    try:
        return run(student=student, seed=seed, probes=probes, chance=chance)
    except GraderError as problem:
        raise ValueError(f"{sheet.path} could not be run: {problem}") from None


def _require_passed(sheet: OwnSheet, results: Sequence[Result], whose: str) -> None:
    by_probe = {probe: (cell, text) for probe, cell, text in _shown(sheet)}
    for result in results:
        source, failure = result.source, result.failure
        if isinstance(source, Probe):
            if failure and source in by_probe:
                cell, text = by_probe[source]
                problem = f"can't show {text}: {failure.text}. Set it above the question's answer"
                raise _error(sheet, cell, problem)
            continue
        cell = source if isinstance(source, OwnCell) else sheet.cells[source.place]
        if failure:
            at = f" at `{result.line[:80]}`" if result.line else ""
            raise _error(sheet, cell, f"fails{whose}{at}: {failure.text}")
        is_excess = isinstance(result.value, int | float) and result.value > max(cell.points, 1)
        if cell.role is Role.TEST and (result.points < cell.points or is_excess):
            raise _error(
                sheet,
                cell,
                f"ends with the value {result.value}{whose}, which is taken for the solution's"
                f" points, out of {cell.points:g}. End it with an `assert`, or with the points",
            )


def _shown(sheet: OwnSheet) -> list[tuple[Probe, OwnCell, str]]:
    """Return a probe for each placeholder. A question's text has the values at its first answer."""
    end = len(sheet.cells)
    answers: dict[str, int] = {}
    for at, cell in enumerate(sheet.cells):
        if cell.is_students:
            answers.setdefault(cell.question, at)
    places = [(min(answers.values(), default=end), x) for x in sheet.intro]
    places += [(max(at, answers.get(x.question, end)), x) for at, x in enumerate(sheet.cells)]
    shown = []
    for place, cell in places:
        for found in PLACEHOLDER.finditer(cell.text):
            if cell.kind == "markdown" and found[0] != POINTS:
                probe = Probe(place, f"format({found[1]}, {found[2] or ''!r})")
                shown.append((probe, cell, found[0]))
    return shown


def _drawn(sheet: OwnSheet) -> list[tuple[Probe, OwnCell, str]]:
    """Return a probe for each variable that a given cell sets, if it holds plain data."""
    drawn = []
    for at, cell in enumerate(sheet.cells):
        if cell.kind == "code" and cell.role is Role.GIVEN:
            for name in sorted(usage_of(cell.text).bound):
                plain = f"repr({name}) if isinstance({name}, {_PLAIN_TYPES}) else None"
                drawn.append((Probe(at + 1, plain), cell, name))
    return drawn


def _probed(results: Sequence[Result]) -> dict[Probe, str]:
    values = {}
    for each in results:
        if isinstance(each.source, Probe) and not each.failure:
            values[each.source] = re.sub(r" at 0x[\da-fA-F]+>", ">", str(each.value))
    return values


def _error(sheet: OwnSheet, cell: OwnCell, problem: str) -> CellError:
    return CellError(sheet.path, cell.number, cell.text, problem)
