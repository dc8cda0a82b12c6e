"""Run an instructor's cells and tests around a set of answers, in the grader's sandbox.

The cells run from top to bottom, as in nbgrader. The instructor's come from their notebook, never
from a submission. An answer that a hidden test calls can see that test's input, so no value or
error message of such a run may be shown to a student.
"""

import ast
import math
from collections.abc import Sequence
from dataclasses import dataclass
from operator import itemgetter

from redislab.sheets.own.variables import hidden_names, open_names, usage_of
from redislab.sheets.own.written import Written
from redislab.sheets.own_sheet import OwnCell, OwnSheet, Role
from redislab.sheets.runner.cellcode import parse
from redislab.sheets.runner.sandbox import CellFailure, Limits, running
from redislab.sheets.submissions.submission import Submission


@dataclass(frozen=True)
class Probe:
    """An expression to evaluate before the instructor's cell with the index `place`."""

    place: int
    expression: str


type Step = OwnCell | Written | Probe


@dataclass(frozen=True)
class Result:
    """What came of one cell or probe.

    Attributes:
        source: What ran.
        failure: Why it failed, or None.
        line: The line that failed, or "".
        value: The value of a probe, or of a test's last expression.
        clashes: The instructor's names that an answer's function uses for something else.
    """

    source: Step
    failure: CellFailure | None = None
    line: str = ""
    value: object = None
    clashes: tuple[str, ...] = ()

    @property
    def points(self) -> float:
        """A test's points. As in nbgrader, a number at its end is partial credit."""
        if self.failure or self.value is False or not isinstance(self.source, OwnCell):
            return 0
        if isinstance(self.value, int | float) and not isinstance(self.value, bool):
            return 0 if math.isnan(self.value) else max(0, min(self.value, self.source.points))
        return self.source.points


def run_cells(
    sheet: OwnSheet,
    answers: Sequence[Written],
    *,
    student: str,
    seed: str,
    limits: Limits,
    probes: Sequence[Probe] = (),
    chance: int = 0,
) -> list[Result]:
    """Run a sheet with one student's numbers, and return the results in the order of the run.

    Args:
        sheet: The instructor's sheet.
        answers: The cells that stand in the place of its answer cells.
        student: The student's ID.
        seed: The seed of their numbers.
        limits: The resource limits.
        probes: Expressions to evaluate on the way.
        chance: The seed of what the student's seed doesn't decide, such as `random.random()`.

    Raises:
        GraderError: The notebook could not be run.
    """
    setup = (
        f"from redislab.sheets import Sheet\nstudent, seed = {student!r}, {seed!r}\n"
        f'sheet = Sheet({sheet.name!r}, student=student, seed=seed, include="")'
    )
    steps, texts = _in_order(sheet, answers, probes), [setup]
    ours: dict[int, tuple[set[str], ...]] = {0: (set(), set(), set())}
    for at, (place, step) in enumerate(steps, 1):
        texts.append(_code(step, f"_result_{at}"))
        if isinstance(step, OwnCell):
            ours[at] = open_names(sheet, place), usage_of(step.text).replaced, hidden_names(step)
        elif isinstance(step, Probe):
            ours[at] = open_names(sheet, place), set(), set()
    work = Submission(sheet.path, tuple(texts), sheet.name, 1, student, seed)
    watched = {f"_result_{at}": "" for at in ours}
    results = []
    with running(work, watched, limits, givens=ours, chance=chance) as sandbox:
        for at, (_, step) in enumerate(steps, 1):
            failure, value, has_ended = sandbox.problems.get(at), None, False
            for each in sandbox.values.get(f"_result_{at}", ()):
                if each.cell == at:
                    value, has_ended = each.answer, True
            if failure is None and at in ours and not has_ended:
                failure = CellFailure("it did not run to its end", is_environment_error=True)
            line = _failed_line(step, failure)
            results.append(Result(step, failure, line, value, sandbox.clashes.get(at, ())))
    return results


def solutions(sheet: OwnSheet, *, blank: bool = False) -> list[Written]:
    """Return the instructor's answers, or the answer cells as they are handed out."""
    return [
        Written(at, each.visible if blank else each.text, each.kind == "code", is_answer=True)
        for at, each in enumerate(sheet.cells)
        if each.is_students
    ]


def lines_of(code: str) -> list[str]:
    """Return a cell's lines as they run: without comments, and one for each simple statement."""
    return [line for each in parse(code).statements for line in ast.unparse(each.node).split("\n")]


def _in_order(
    sheet: OwnSheet, answers: Sequence[Written], probes: Sequence[Probe]
) -> list[tuple[int, Step]]:
    """Return the steps with their places. At one place, the probes run first, and answers last."""
    steps: list[tuple[int, Step]] = [(each.place, each) for each in probes]
    for place, cell in enumerate(sheet.cells):
        if cell.kind == "code" and not cell.is_students:
            steps.append((place, cell))
    # A copy of a blank answer cell must not undo the answer.
    steps += [(each.place, each) for each in answers if each.is_code and each.is_unchanged]
    steps += [(each.place, each) for each in answers if each.is_code and not each.is_unchanged]
    return sorted(steps, key=itemgetter(0))


def _code(step: Step, result: str) -> str:
    """Return a step's code. The instructor's ends by setting the variable `result`."""
    if isinstance(step, Written):
        return step.text
    if isinstance(step, Probe):
        return f"{result} = {step.expression}"
    nodes = [each.node for each in parse(step.text).statements]
    lines = list(map(ast.unparse, nodes))
    if step.role is Role.TEST and nodes and isinstance(nodes[-1], ast.Expr):
        return "\n".join([*lines[:-1], f"{result} = ({lines[-1]})"])
    return "\n".join([*lines, f"{result} = None"])


def _failed_line(step: Step, failure: CellFailure | None) -> str:
    if failure is None or not isinstance(step, OwnCell) or failure.line < 1:
        return ""
    return "".join(lines_of(step.text)[failure.line - 1 : failure.line]).strip()
