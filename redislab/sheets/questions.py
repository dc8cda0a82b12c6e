"""What a question is: numbers from a seed, the right answer from a simulation, and common mistakes.

A question is plain data and up to three plain functions:

- `numbers` draws what the text of the question says;
- `solve` runs a lab with these numbers and returns the right answer. Nobody writes it down;
- `trial` judges answers of which many can be right, such as a configuration file: it runs them.

The words of a question stand in the sheet's notebook, where an instructor can change them.

**A question never changes once it was handed out**, because sheets that bear its numbers are still
to be graded. A better one goes into a new edition of its sheet (`catalog.py`). Only two
things may be corrected in place: the wording of feedback, and a right answer that got no credit.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from redislab.sheets.forms import Form, FormError, Number
from redislab.sheets.seeds import Draw

Numbers = Mapping[str, Any]


@dataclass(frozen=True)
class Mistake:
    """A common wrong answer.

    Attributes:
        answer: what it is for the numbers of this student.
        words: what it confuses.
    """

    answer: Any
    words: str


@dataclass(frozen=True)
class Solved:
    """What the simulation says.

    Attributes:
        answer: the right answer; for a question with a `trial` it is not needed.
        why: what a good answer says.
        mistakes: common wrong answers.
        shown: what the text of the question shows of the run, by name.
        seen: what the run gave, where a rule allows more than one outcome and the answer is in the
            middle of them. It must be within the question's tolerance.
        also: other answers that count as right.
    """

    answer: Any = None
    why: str = ""
    mistakes: tuple[Mistake, ...] = ()
    shown: Numbers = field(default_factory=dict)
    seen: Any = None
    also: tuple[Any, ...] = ()


@dataclass(frozen=True)
class Verdict:
    """How good an answer is.

    Attributes:
        share: of the points, from 0 to 1.
        words: the reason.
    """

    share: float
    words: str


@dataclass(frozen=True, kw_only=True)
class Question:
    """A question of a sheet.

    Attributes:
        name: of the question, and of the variable that holds the answer.
        points: for a right answer.
        minutes: that a student needs.
        form: of the answer.
        numbers: draws what the text says. Names that begin with an underscore are not for students.
        solve: the right answer for some numbers.
        trial: judges an answer by what the lab does with it.
        stage: makes a lab with buttons, for a question that is answered by doing.
        learning: whether `check` says if an answer is right, and not only if it has the right form.
    """

    name: str
    points: int
    minutes: int
    form: Form
    numbers: Callable[[Draw], Numbers]
    solve: Callable[[Numbers], Solved]
    trial: Callable[[Numbers, Any], Verdict] | None = None
    stage: Callable[[Numbers], Any] | None = None
    learning: bool = False

    def judge(self, numbers: Numbers, solved: Callable[[], Solved], answer: Any) -> Verdict:
        """Judge an answer.

        Args:
            numbers: of the student.
            solved: asks for the right answer; only called where it is needed.
            answer: as the student gave it; None is a question that was not answered.
        """
        if answer is None:
            return Verdict(0.0, "Not answered.")
        try:
            read = self.form.read(answer)
        except FormError as problem:
            return Verdict(0.0, f"The answer has the wrong form: {problem}.")
        if self.trial is not None:
            return self.trial(numbers, read)
        return compare(self.form, read, solved())


def compare(form: Form, answer: Any, solved: Solved) -> Verdict:
    """Hold an answer against the right one and against the common mistakes."""
    if any(matches(form, answer, right) for right in (solved.answer, *solved.also)):
        return Verdict(1.0, f"Right. {solved.why}")
    for mistake in solved.mistakes:
        if matches(form, answer, mistake.answer):
            return Verdict(0.0, mistake.words)
    if isinstance(form, Number) and form.unit in {"s", "ms"}:
        factor, other = (1000, "milliseconds") if form.unit == "s" else (0.001, "seconds")
        if matches(form, answer / factor, solved.answer):
            asked = "seconds" if form.unit == "s" else "milliseconds"
            return Verdict(0.0, f"That is right in {other}. The question asks for {asked}.")
    return Verdict(0.0, "That is not the right answer.")


def matches(form: Form, answer: Any, truth: Any) -> bool:
    """Whether two answers count as the same."""
    return form.matches(answer, truth) if isinstance(form, Number) else bool(answer == truth)
