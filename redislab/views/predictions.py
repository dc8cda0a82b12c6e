"""Prediction prompts in lessons: the reader answers before an experiment, then sees the result.

In a notebook with a kernel, the answer is sent to Python and `check` compares it. On a page without
a kernel, the same form runs in the browser, and the output of `check` is revealed once the reader
has answered. If there is no answer (in a run by papermill), `check` says "not answered" and nothing
fails.

    guess = predict("How many bytes does PING take on the wire?", unit="bytes")
    ...
    check(guess, 14, why="*1, $4 and PING, each with its CRLF: 4 + 4 + 6 bytes.")

The right answer comes from the rule that the lesson teaches, never from what one run happened to
do. The run's result goes into `seen`. The page shows it beside the answer and points out any
difference. A reader can edit the run, so `seen` says what makes each choice true, and none may fit.

    check(guess, "twice as many", why="...",
          seen={"as many": 0.8 < ratio < 1.2, "twice as many": 1.6 < ratio < 2.4})

All texts are plain text. Commands, settings and other names in them are recognized (`split_code`)
and shown as code. Put backticks around a name that is also an ordinary word, such as `always`.
"""

import html
import math
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any, Literal

from redislab.i18n import join_sentences, tr, tr_label, tr_noop, trc
from redislab.i18n.spacing import columns
from redislab.labs.cells.advice import unfinished_run
from redislab.labs.core.refusals import refusal, translated_refusal
from redislab.server.command_specs import COMMANDS, SENTINEL_COMMANDS
from redislab.server.configuration.directives import DIRECTIVES
from redislab.views.core.display import View
from redislab.views.core.errors import describe
from redislab.views.core.fallback import fallback_for
from redislab.views.core.recording import Json, Recorder, Recording
from redislab.views.core.static_html import recording_html

type Answer = str | float
Outcome = Literal["right", "wrong", "not answered"]

DEFAULT_MISMATCH_NOTE = tr_noop(
    "That can come from a value that you changed, a cell that ran twice, or a busy machine. To get "
    "the result in the text, undo any edits and run the lesson again from the top."
)
"""The default explanation for a run that differs from the rule."""

TICK = "✓"
"""Stands beside an answer or a claim that the run confirms."""

# What an input method types in place of ASCII characters; its period is also a decimal point.
_ASCII_FORMS = {0xFEE0 + code: code for code in range(0x21, 0x7F)} | {0x3002: ord(".")}

# Names that the server's tables don't have, and names in them that are usually ordinary words.
_OTHER_NAMES = """
    OK ASK MOVED CLUSTERDOWN CROSSSLOT TRYAGAIN LOADING MISCONF NOAUTH NOPERM NOREPLICAS OOM
    WRONGTYPE EX PX NX auth-pass sentinel-pass down-after down-after-milliseconds failover-timeout
    parallel-syncs max-lag everysec noeviction listpack hashtable ketama modula
"""
_ORDINARY_WORDS = {
    "TTL",
    "ACL",
    "bind",
    "databases",
    "dir",
    "port",
    "save",
    "supervised",
    "timeout",
}
_CODE_SHAPES = (
    # SET city Paris, but not "the SET takes 2 ms"
    r"SET [a-z][\w:]* (?:[A-Z][a-z]+|\d+(?![.,]\d| (?:m?s|\w*seconds?|bytes|times)\b))(?: EX \d+)?",
    r"appendfsync (?:always|everysec|no)|distribution: (?:ketama|modula|random)|for: \d+[smh]",
    r"kill -9|COUNT \d+|(?:allkeys|volatile)-(?:lru|lfu|random|ttl)",
    r"\*\d+\\r\\n[\w$\\]*",  # a request in RESP
    r"\+[a-z][\w|-]+",  # an event, or a permission
    # A name with an underscore or a dot, with its arguments or its value
    r"[a-z]{2,}(?:[_.][a-z]\w+)+(?:\([^()]*\)|(?:=|:| == )\w+|: (?:\d+|true|false))?",
    r"[a-z]+\(\)",
    r"\{?[a-z]\w*\}?:\{?\w+\}?",  # a key, such as {user7}:name
)


@dataclass(frozen=True)
class Question:
    """A multiple-choice question, or a numeric question in `unit` if there are no `choices`.

    A number is right if it is within the relative `tolerance` of the answer (0.5 means ±50%).
    """

    text: str
    choices: tuple[str, ...] = ()
    unit: str = ""
    tolerance: float = 0.0

    def accept(self, answer: Answer) -> Answer:
        """Normalize an answer for comparison; raise ValueError if it is invalid."""
        if self.choices:
            if answer not in self.choices:
                error = ValueError(f"{answer!r} is none of the choices {self.choices}")
                raise refusal(error, tr("Pick one of the choices."))
            return answer
        try:
            return float(answer.translate(_ASCII_FORMS) if isinstance(answer, str) else answer)
        except ValueError:
            message = tr_noop("{answer!r} is not a number")
            raise translated_refusal(ValueError, message, answer=answer) from None

    def judge(self, guess: Answer | None, answer: Answer) -> Outcome:
        """Compare a guess with the answer; a guess of None means that the reader did not answer."""
        if guess is None:
            return "not answered"
        return "right" if self.matches(guess, self.accept(answer)) else "wrong"

    def matches(self, guess: Answer, truth: Answer) -> bool:
        """Whether two answers count as the same."""
        if isinstance(truth, str):
            return guess == truth
        return abs(float(guess) - truth) <= abs(truth) * self.tolerance

    def show(self, answer: Answer) -> str:
        """Format an answer for display, with its unit."""
        if isinstance(answer, str):
            return answer
        number = f"{answer:,.0f}" if float(answer).is_integer() else f"{answer:,.4g}"
        if self.unit.startswith("%"):
            return trc("percentage", "{number} {unit}", number=number, unit=self.unit)
        return f"{number} {_singular(self.unit) if number == '1' else self.unit}".strip()


@dataclass(frozen=True)
class Verdict:
    """The displayable result of a prediction.

    Attributes:
        question: What was asked.
        guess: The reader's answer, or None if there is none yet.
        answer: The right answer.
        why: The reason for that answer.
        outcome: How the guess compares with it.
        seen: The result of the actual run, or None.
        apart: Why that result may differ from the answer.
        is_unlisted: Whether there was a run whose result is none that the lesson foresaw.
    """

    question: Question
    guess: Answer | None
    answer: Answer
    why: str
    outcome: Outcome
    seen: Answer | None = None
    apart: str = DEFAULT_MISMATCH_NOTE
    is_unlisted: bool = False

    @property
    def agrees(self) -> bool:
        """Whether the run's result matches the answer; true if no result was given."""
        if self.seen is None:
            return not self.is_unlisted
        return self.question.matches(self.seen, self.answer)

    @property
    def explanation(self) -> str:
        """The reason for the answer, marked as the usual case if this run differs."""
        if self.agrees or not self.why:
            return self.why
        return tr("In the run that the text describes: {why}", why=self.why)

    @property
    def _is_approximate(self) -> bool:
        show = self.question.show
        return self.seen is not None and self.agrees and show(self.seen) != show(self.answer)

    @property
    def run(self) -> str:
        """A sentence about the run's result, a tick if that is the answer, or "" without one."""
        if self.is_unlisted:
            return tr("This run differs from the text. {advice}", advice=tr_label(self.apart))
        if self.seen is None:
            return ""
        shown = self.question.show(self.seen)
        if self._is_approximate:
            return tr("This run came close: {result}.", result=shown)
        if self.agrees:
            return TICK
        return tr(
            "This run gave a different result: {result}. {note}",
            result=shown,
            note=tr_label(self.apart),
        )

    def __str__(self) -> str:
        head = tr("The answer is {answer}.", answer=self.question.show(self.answer))
        if self.guess is None:
            feedback = tr("Not answered.")
        elif self.outcome == "right":
            feedback = tr("You said {guess}: right.", guess=self.question.show(self.guess))
        else:
            feedback = tr("You said {guess}: not quite.", guess=self.question.show(self.guess))
        # The tick follows the answer, so that it isn't taken for a verdict on the guess.
        if self._is_approximate:
            return join_sentences([feedback, head, self.why, self.run])
        return join_sentences([feedback, head, self.run, self.explanation])

    @property
    def recording(self) -> Recording:
        """The verdict as a recording; if unanswered, it waits for the reader of the page."""
        meta = _question_metadata(self.question, self.guess, self.explanation, self.run)
        meta |= {
            "answer": self.answer,
            "shown": self.question.show(self.answer),
            "why": self.explanation,
            "outcome": self.outcome,
            "run": self.run,
            "agrees": self.agrees,
            "approximate": self._is_approximate,
        }
        return Recording("check", tr("Check your prediction"), meta=meta)

    def _repr_mimebundle_(self, **_: Any) -> dict[str, str]:
        return {"text/plain": str(self), "text/html": recording_html(self.recording)}


class Prediction(View):
    """A question and the reader's answer to it, which is locked once it is given.

    Attributes:
        question: The question.
        guess: The reader's answer, or None until it is submitted.
    """

    def __init__(self, question: Question) -> None:
        self.question = question
        self.guess: Answer | None = None
        super().__init__(
            Recorder(
                "predict",
                tr("Predict"),
                now=lambda: 0.0,
                sample=dict,
                meta=_question_metadata(question, None),
            )
        )

    def commit(self, guess: Answer) -> None:
        """Submit the answer; raise ValueError if it is invalid or the second one."""
        if self.guess is not None:
            message = tr_noop("already answered: {guess}")
            raise translated_refusal(ValueError, message, guess=self.question.show(self.guess))
        accepted = self.question.accept(guess)
        if isinstance(accepted, float) and not math.isfinite(accepted):  # JSON cannot hold it
            raise translated_refusal(ValueError, tr_noop("the answer must be a finite number"))
        self.guess = accepted
        self.recorder.set_meta(guess=self.guess)

    def receive(self, message: dict[str, Any]) -> None:
        """Submit the reader's answer from the form."""
        try:
            self.commit(message["guess"])
        except ValueError as error:
            self.show_message(describe(error))

    def text(self) -> str:
        """Return the question and its choices, for a terminal."""
        lines = [self.question.text, *(f"  - {choice}" for choice in self.question.choices)]
        return "\n".join(lines)


def predict(
    question: str,
    choices: Sequence[str] = (),
    *,
    unit: str = "",
    tolerance: float = 0.0,
) -> Prediction:
    """Ask the reader for one of `choices`, or a number in `unit` within a relative `tolerance`.

    Raises ValueError for a single choice, duplicate choices, or a negative tolerance.
    """
    if len(choices) == 1 or len(set(choices)) != len(choices):
        raise ValueError("give at least two different choices, or none if the answer is a number")
    if tolerance < 0:
        raise ValueError("the tolerance is a fraction of the answer and must not be negative")
    return Prediction(Question(question, tuple(choices), unit, tolerance))


def check(
    prediction: Prediction,
    answer: Answer,
    why: str = "",
    *,
    seen: Answer | Mapping[Any, object] | None = None,
    apart: str = DEFAULT_MISMATCH_NOTE,
) -> Verdict:
    """Show the reader whether the prediction was right, and why.

    Args:
        prediction: The result of `predict`.
        answer: The right answer, according to the rule that the lesson teaches.
        why: The reason, in a sentence or two.
        seen: The result of the run on the page. The page points out if it differs. A mapping has
            possible results, each with the condition under which the run gave it, and the first
            that holds counts. If none does, the page says that this run differs from the text. A
            choice may be given by its position.
        apart: An explanation of why a run may differ.

    Raises:
        ValueError: The answer is not one of the choices.
    """
    question = prediction.question
    truth = question.accept(answer)
    outcome = question.judge(prediction.guess, truth)
    result = _first_that_holds(question, seen) if isinstance(seen, Mapping) else seen
    shown = None if result is None else question.accept(result)
    if seen is not None and (unfinished := unfinished_run()):
        shown, apart = None, unfinished
    is_unlisted = seen is not None and shown is None
    return Verdict(question, prediction.guess, truth, why, outcome, shown, apart, is_unlisted)


def _first_that_holds(question: Question, results: Mapping[Any, object]) -> Answer | None:
    answers = list(results)
    if choices := question.choices:  # All are checked, so that a typo can't hide.
        answers = [question.accept(choices[x] if isinstance(x, int) else x) for x in answers]
    return next((x for x, holds in zip(answers, results.values(), strict=True) if holds), None)


def split_code(text: str) -> list[str]:
    """Split a text into prose and code, which alternate. The first and last parts are prose."""
    parts: list[str] = []
    for at, part in enumerate(re.split(r"`([^`]+)`", text)):
        parts += [part] if at % 2 else _code_pattern().split(part)
    return parts


@cache
def _code_pattern() -> re.Pattern[str]:
    commands = {name.decode().upper().replace("|", " ") for name in (*COMMANDS, *SENTINEL_COMMANDS)}
    names = {*commands, *DIRECTIVES, *_OTHER_NAMES.split()} - _ORDINARY_WORDS
    name = "|".join(map(re.escape, sorted(names, key=lambda each: (-len(each), each))))
    shapes = "|".join((*_CODE_SHAPES, f"(?:{name})(?: SYNC| ASYNC)?"))
    # In ASCII mode, a Chinese character ends a word.
    return re.compile(rf"(?<![\w-])({shapes})(?!\w|(?<=[a-z])-)", re.ASCII)


def _singular(unit: str) -> str:
    """Return the singular of a unit: "byte" for "bytes". Short units, such as ms, are unchanged."""
    if columns(unit) > len(unit):  # Chinese has no plural
        return unit
    thing, space, rest = unit.partition(" ")
    return (thing[:-1] if thing.endswith("s") and len(thing) > 3 else thing) + space + rest


def _question_metadata(question: Question, guess: Answer | None, *texts: str) -> dict[str, Json]:
    splits = map(split_code, (question.text, *question.choices, *texts))
    return {
        "question": question.text,
        "choices": list(question.choices),
        "unit": question.unit,
        "tolerance": question.tolerance,
        "guess": guess,
        "code": [list(parts) for parts in splits if len(parts) > 1],
    }


def tick_html() -> str:
    """Return the tick with its accessible name."""
    name = html.escape(tr("Confirmed by this run"))
    return f'<span role="img" aria-label="{name}" title="{name}">{TICK}</span>'


def _html(text: object) -> str:
    parts = enumerate(map(html.escape, split_code(str(text))))
    return "".join(f"<code>{part}</code>" if at % 2 else part for at, part in parts)


@fallback_for("predict")
def _predict_fallback(recording: Recording) -> str:
    choices = recording.meta["choices"]
    items = choices if isinstance(choices, list) else []
    listed = "".join(f"<li>{_html(choice)}</li>" for choice in items)
    question = _html(recording.meta["question"])
    return f"<p>{question}</p>" + (f"<ul>{listed}</ul>" if listed else "")


@fallback_for("check")
def _check_fallback(recording: Recording) -> str:
    meta = recording.meta
    run = meta.get("run", "")
    tick, note = (f" {tick_html()}", "") if run == TICK else ("", f"<p>{_html(run)}</p>")
    return (
        f"<details><summary>{_html(meta['question'])}</summary>"
        f"<p><b>{_html(meta['shown'])}</b>{tick}</p>"
        f"{note}<p>{_html(meta['why'])}</p></details>"
    )
