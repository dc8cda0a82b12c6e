"""Exercise sheet grading: decide which answer counts when a notebook sets it more than once.

The last answer counts. These are not answers, and so do not replace one:

- `None` and the unchanged starter code, as in a duplicated cell;
- a value of the wrong form, such as a list where a number is asked for;
- what a finished `for` loop left in its variable, unless there is nothing else.

If running the code gives no answer, one is recovered from the cells that have errors, or else from
Markdown and raw cells. If the recovered answers conflict, none counts.

The choice never depends on which value is right, so giving several answers gains nothing.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from redislab.i18n import join_sentences, tr
from redislab.sheets.parsing.forms import Form, FormError
from redislab.sheets.runner.sandbox import Function, UnsupportedValue, Value


@dataclass(frozen=True)
class ChosenAnswer:
    """The value that counts as the answer to one question.

    Attributes:
        value: The value to grade, or None if there is none.
        note: The reason for the choice, if it is not obvious.
        rival: Another answer in the notebook, which does not count.
        unread: A later value that may be meant as the answer, but doesn't have its form.
    """

    value: Value | None
    note: str = ""
    rival: Value | None = None
    unread: Value | None = None


def is_answer(form: Form, value: Value) -> bool:
    """Whether a value is the student's own, and has the form that the question asks for."""
    if value.answer is None or value.is_starter:
        return False
    try:
        form.read(value.answer)
    except FormError:
        return False
    return True


def is_attempt(value: Value) -> bool:
    """Whether a value is the student's own, and more than blank lines and comments."""
    if isinstance(value.answer, str) and not re.search(r"^\s*[^\s#]", value.answer, re.MULTILINE):
        return False
    return value.answer is not None and not value.is_starter


def render_answer(form: Form, answer: Any) -> str:
    """Render an answer for feedback, whatever its form. A function is shown as its code."""
    if answer is None:
        return ""
    if isinstance(answer, Function):
        return answer.code
    if isinstance(answer, UnsupportedValue):
        return tr("an object of type {kind}", kind=answer.kind)
    try:
        return form.show(form.read(answer))[:2000]
    except TypeError, ValueError:
        return str(answer)[:2000]


def choose_answer(name: str, form: Form, values: Sequence[Value], code_cells: int) -> ChosenAnswer:
    """Choose the value to grade, by the rules in the module docstring.

    Args:
        name: The name of the question.
        form: The expected form of the answer.
        values: The values that the variable had, in order.
        code_cells: The number of code cells in the notebook.
    """
    ran = [each for each in values if not each.is_recovered]
    answers = [each for each in ran if is_answer(form, each)]
    if not answers:
        recovered = [each for each in values if each.is_recovered and is_answer(form, each)]
        if recovered:
            return _choose_recovered(form, recovered, code_cells)
        # An attempt of the wrong form gets more useful feedback than a blank does.
        attempts = [each for each in ran if each.answer is not None and not each.is_starter]
        candidates = attempts or ran
        return ChosenAnswer(candidates[-1] if candidates else None)
    deliberate = [each for each in answers if not each.is_leftover] or answers
    chosen, last = deliberate[-1], ran[-1]
    later = ran[next(at for at, each in enumerate(ran) if each is chosen) + 1 :]
    attempts = [each for each in later if is_attempt(each) and not is_answer(form, each)]
    unread = attempts[-1] if attempts else None
    graded = tr("The last answer before that, {answer}, was graded.", answer=_excerpt(chosen))
    if last.is_starter or last.answer is None:
        note = tr("The variable {name} is reset, perhaps by a copied cell.", name=name)
        return ChosenAnswer(chosen, join_sentences([note, graded]), unread=unread)
    if last is not chosen:
        rival = last if is_answer(form, last) else None
        note = tr("The variable {name} is later reused.", name=name)
        return ChosenAnswer(chosen, join_sentences([note, graded]), rival, unread)
    # Steps within one cell are a calculation, not several answers.
    earlier = {each.cell: each for each in deliberate if each.cell != chosen.cell}.values()
    others = [
        each
        for each in earlier
        if render_answer(form, each.answer) != render_answer(form, chosen.answer)
    ]
    if others:
        note = tr(
            "Several cells give different answers. The last, {answer}, was graded.",
            answer=_excerpt(chosen),
        )
        return ChosenAnswer(chosen, note, others[0])
    if earlier:
        return ChosenAnswer(chosen, tr("Several cells give the same answer. It was graded once."))
    return ChosenAnswer(chosen)


def _choose_recovered(form: Form, recovered: Sequence[Value], code_cells: int) -> ChosenAnswer:
    """Choose among answers found in failed or non-code cells; none counts if they conflict."""
    # Code cells come first, and are better evidence than notes in Markdown.
    in_code = [each for each in recovered if each.cell < code_cells]
    by_cell = list({each.cell: each for each in in_code or recovered}.values())
    if len({render_answer(form, each.answer) for each in by_cell}) > 1:
        note = tr("Cells that do not run give different answers, so none of them was graded.")
        return ChosenAnswer(None, note, by_cell[-1])
    if in_code:
        note = tr("The answer is in a cell that has an error. It was graded anyway.")
    else:
        note = tr("The answer is in a Markdown or raw cell. It was graded anyway.")
    return ChosenAnswer(by_cell[-1], note)


def _excerpt(value: Value) -> str:
    """Return a short quotation of an answer, for a note."""
    if isinstance(value.answer, Function):
        return tr("the function shown in the feedback")
    text = " ".join(str(value.answer).split())
    return f'"{text}"' if len(text) <= 40 else f'"{text[:37]}..."'
