"""Check a reader's answer to a lesson's exercise, and say what is wrong with it.

A lesson defines a checker in a hidden cell. The reader's cell and the solution both end with a call
to it:

    @exercise
    def check_quorum(quorum):
        require(quorum > 1, "With quorum 1, one bad link is enough to cause a failover.")
        require(quorum < 3, "With quorum 3, no failover is possible once a Sentinel is down.")
        return "Two of three Sentinels filter a bad link, and one of them may fail."

    check_quorum(...)  # not answered yet
    check_quorum(3)  # wrong, with the second message
"""

import functools
import html
import inspect
import linecache
import re
import tokenize
import traceback
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import dataclass
from types import CodeType
from typing import Literal

from redislab.i18n import join_sentences, tr, tr_noop

Outcome = Literal["right", "wrong", "not answered"]

_HEADINGS: dict[Outcome, str] = {
    "right": tr_noop("Correct."),
    "wrong": tr_noop("Not yet."),
    "not answered": tr_noop("Your turn."),
}
# These work on light and dark pages, and in notebooks, which lack the site's stylesheet.
_BORDER_COLORS: dict[Outcome, str] = {
    "right": "#1f9a8a",
    "wrong": "#d9534a",
    "not answered": "#8a949e",
}
_NOT_ANSWERED_MESSAGE = tr_noop("Replace each ... with your answer, and run the cell to check it.")
_EMPTY_MESSAGE = tr_noop("Put your answer between the quotes, and run the cell to check it.")
_ERROR_LENGTH_MAX = 300
_SENTENCE_ENDS = (".", "?", "\N{IDEOGRAPHIC FULL STOP}", "\N{FULLWIDTH QUESTION MARK}")
# Some checkers catch an error themselves, so all that is left of it is its text.
_UNDEFINED_NAME = re.compile(r"name '(\w+)' is not defined")


@dataclass(frozen=True)
class Feedback:
    """The result of checking an answer to an exercise.

    Attributes:
        outcome: "right", "wrong" or "not answered".
        message: What is wrong with the answer, or what the right answer achieved.
    """

    outcome: Outcome
    message: str

    def __repr__(self) -> str:
        return join_sentences([tr(_HEADINGS[self.outcome]), self.message]).strip()

    def _repr_html_(self) -> str:
        style = f"border-left: 4px solid {_BORDER_COLORS[self.outcome]}; padding: 0.3rem 0.7rem"
        return (
            f'<p class="lab-feedback" data-outcome="{self.outcome}" role="status" style="{style}">'
            f"<b>{tr(_HEADINGS[self.outcome])}</b> {html.escape(self.message)}</p>"
        )


class _WrongAnswerError(Exception):
    """A requirement of a checker does not hold."""


def require(condition: object, problem: str) -> None:
    """Inside an `exercise` checker: unless the condition holds, end the check with this message."""
    if not condition:
        raise _WrongAnswerError(problem)


def result_of[Result](answer: Callable[..., Result], *args: object) -> Result:
    """Inside an `exercise` checker: call an answer, and end the check if it returns nothing."""
    result = answer(*args)
    if result is None:
        name = getattr(answer, "__name__", type(answer).__name__)
        require(False, tr("{function}() returned None. Is a `return` missing?", function=name))
    return result


def round_away(value: float, *, limit: float, digits: int = 0) -> float:
    """Round a number for a message, but never onto or across the limit that it is judged by.

    Otherwise 94.6% fails as "only 95%", where 95% is enough. This makes it 94%.
    """
    rounded, step = round(value, digits), 10.0**-digits
    if value < limit <= rounded:
        return round(rounded - step, digits)
    if rounded <= limit < value:
        return round(rounded + step, digits)
    return rounded


def exercise[**Arguments](checker: Callable[Arguments, str]) -> Callable[Arguments, Feedback]:
    """Turn a function that tries an answer into one that returns `Feedback`.

    The function calls `require` for each thing that can be wrong, and returns a sentence for a
    right answer. An exception becomes feedback too, so that an unsolved exercise doesn't stop a
    notebook. An answer is not checked while it is `...`, an empty string, or a function that
    contains `...`. If the checker starts a simulated lab, the answer runs on that lab's clock.
    """

    @functools.wraps(checker)
    def check_answer(*args: Arguments.args, **kwargs: Arguments.kwargs) -> Feedback:
        answers = (*args, *kwargs.values())
        if any(isinstance(answer, str) and not answer.strip() for answer in answers):
            return Feedback("not answered", tr(_EMPTY_MESSAGE))
        if any(_is_blank(answer) for answer in answers):
            return Feedback("not answered", tr(_NOT_ANSWERED_MESSAGE))
        try:
            with _clock_for(answers):
                return Feedback("right", checker(*args, **kwargs))
        except Exception as error:
            is_verdict = isinstance(error, _WrongAnswerError)
            problem = str(error) if is_verdict else describe_error(error, answers)
            advice = undefined_name_advice(problem) or join_sentences(
                getattr(error, "__notes__", [])
            )
            return Feedback("wrong", join_sentences([problem, advice]))

    return check_answer


def describe_error(error: Exception, answers: tuple[object, ...]) -> str:
    """Describe an exception, with the innermost of the reader's lines that led to it, if any."""
    from redislab.caching.guard import ApplicationError  # it loads the labs

    if isinstance(error, ApplicationError):  # it already names the reader's function and line
        text = str(error)
        return text if text.endswith(_SENTENCE_ENDS) else tr("{failure}.", failure=text)
    what = f"{type(error).__name__} ({str(error)[:_ERROR_LENGTH_MAX]})".removesuffix(" ()")
    codes = [code for answer in answers if (code := _code_of(answer))]
    for frame, line in reversed(list(traceback.walk_tb(error.__traceback__))):
        # The first function's cell has the reader's helpers too. Later ones may be the lesson's.
        if frame.f_code in codes or (codes and frame.f_code.co_filename == codes[0].co_filename):
            source = linecache.getline(frame.f_code.co_filename, line).strip()
            message = (
                tr_noop("{function}() raised {error} in line {line}: {source}")
                if source
                else tr_noop("{function}() raised {error} in line {line}")
            )
            return tr(message, function=frame.f_code.co_name, error=what, line=line, source=source)
    return tr(
        "Trying your answer raised {error}. Check that it has the form that the exercise asks for.",
        error=what,
    )


def undefined_name_advice(error: str) -> str:
    """Say why an answer may lack a name, or return "" if the text reports no `NameError`."""
    if not (found := _UNDEFINED_NAME.search(error)):
        return ""
    from redislab.server.command_specs import COMMANDS  # it is large, and rarely needed

    if found[1].isupper() and found[1].lower().encode() in COMMANDS:
        return tr("If you mean the Redis command {name}, put it between quotes.", name=found[1])
    return tr(
        "If {name} comes from another answer or a solution, copy it into this cell, because the "
        "website runs each answer without the others.",
        name=found[1],
    )


def _clock_for(answers: tuple[object, ...]) -> AbstractContextManager[None]:
    if not any(map(callable, answers)):
        return nullcontext()
    from redislab.views.answer_clock import on_trial_clock  # it loads the simulation

    return on_trial_clock(answers)


def _is_blank(answer: object) -> bool:
    """Return whether an answer still has a `...` placeholder."""
    if isinstance(answer, dict):
        return any(_is_blank(value) for value in answer.values())
    if isinstance(answer, list | tuple | set):
        return any(_is_blank(item) for item in answer)
    code = getattr(answer, "__code__", None)
    return _has_placeholder(code) if isinstance(code, CodeType) else answer is ...


def _has_placeholder(code: CodeType) -> bool:
    """Return whether a function uses `...` as a value or as a statement."""
    if any(constant is ... for constant in code.co_consts):
        return True
    # The compiler drops a bare `...`, and newer versions also the one in `if ...:`.
    lines = linecache.getlines(code.co_filename)[code.co_firstlineno - 1 :]
    depth = 0  # within square brackets it may be part of a type, such as tuple[int, ...]
    with suppress(tokenize.TokenError, SyntaxError):  # a lambda's line may be half a statement
        for token in tokenize.generate_tokens(iter(inspect.getblock(lines)).__next__):
            depth += (token.exact_type == tokenize.LSQB) - (token.exact_type == tokenize.RSQB)
            if token.exact_type == tokenize.ELLIPSIS and depth == 0:
                return True
    return False


def _code_of(answer: object) -> CodeType | None:
    return getattr(inspect.unwrap(answer), "__code__", None) if callable(answer) else None
