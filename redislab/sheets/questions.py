"""An exercise sheet's `Question`: its random parameters, its solution and common mistakes.

A question is plain data and up to four plain functions:

- `numbers` draws the values in the question's text;
- `solve` computes the correct answer for these numbers, often by running a lab;
- `trial` runs and judges an answer that has many correct forms, such as a configuration file;
- `stage` creates the interactive view of a hands-on question.

The wording of a question is in the sheet's notebook, where an instructor can change it. Feedback of
the newest edition goes through `tr`; `numbers` must not depend on the language.

**A question never changes once it has been handed out**, because sheets with its numbers may still
need grading. An improved question goes into a new edition of its sheet (`catalog.py`). Only two
things may be corrected in place: wording, and a correct answer that got no credit. When you reword
a multiple-choice option, add its old text to `wordings.py`. A wrong answer that earns full points
keeps them, and gets a note from `audits.py`.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from redislab.i18n import join_list, join_sentences, tr, trc
from redislab.i18n.typed_text import full_width_character, half_width_advice, unusual_character
from redislab.sheets.bridge.messages import PERIODS, as_sentence
from redislab.sheets.disclosure import disclose
from redislab.sheets.parsing.forms import Data, Form, FormError, Number, Text
from redislab.sheets.parsing.pasted_text import clean, trailing_comment_advice
from redislab.sheets.seeds import Draw

# A question's randomly drawn parameters for one student, by name.
Numbers = Mapping[str, Any]


@dataclass(frozen=True)
class Mistake:
    """A common wrong answer.

    Attributes:
        answer: The wrong value for this student's numbers.
        words: The feedback that explains the misconception.
    """

    answer: Any
    words: str


@dataclass(frozen=True)
class Solution:
    """The solution of a question, computed by simulation.

    Attributes:
        answer: The correct answer. A question with a `trial` does not need one.
        why: The explanation of the answer.
        mistakes: Common wrong answers.
        shown: Values from the run that appear in the question's text, by name.
        seen: The value observed in the run, if a rule allows a range of outcomes and `answer` is
            its midpoint. It must be within the question's tolerance.
        also: Other answers that count as correct.
    """

    answer: Any = None
    why: str = ""
    mistakes: tuple[Mistake, ...] = ()
    shown: Numbers = field(default_factory=dict)
    seen: Any = None
    also: tuple[Any, ...] = ()

    def __post_init__(self) -> None:
        disclose("a solution")

    def __getattribute__(self, name: str) -> Any:
        if name in {"answer", "why", "mistakes", "seen", "also"}:  # `Sheet.given` leaves it cached
            disclose("a solution")
        return super().__getattribute__(name)


@dataclass(frozen=True)
class Verdict:
    """The score and feedback for an answer.

    Attributes:
        share: The fraction of the points earned, from 0 to 1.
        words: The feedback text.
        is_understood: Whether all of the answer could be read. If not, the score is provisional.
        reason: For a right answer, the feedback without its opening "Right."
    """

    share: float
    words: str
    is_understood: bool = True
    reason: str = field(default="", compare=False)

    def __post_init__(self) -> None:
        disclose("the verdict on an answer")

    @classmethod
    def right(cls, reason: str) -> Verdict:
        """Return the verdict for an answer that earns all points."""
        return cls(1.0, join_sentences([trc("verdict", "Right."), reason]), reason=reason)

    @classmethod
    def refused(cls, words: str) -> Verdict:
        """Return the verdict for a file that its program can't read, so nothing was tested."""
        return cls(0.0, words, is_understood=False)


@dataclass(frozen=True, kw_only=True)
class Question:
    """A question of a sheet.

    Attributes:
        name: The name of the question, and of the variable that holds the answer.
        points: The points for a correct answer.
        minutes: The time that a student needs.
        form: The expected format of the answer.
        numbers: Draws the question's values. Names with a leading underscore are hidden from
            students.
        solve: Computes the solution for given numbers.
        trial: Judges an answer by running it in a lab.
        stage: Creates an interactive view, for a hands-on question.
        learning: Whether `check` reveals if an answer is correct, beyond checking its format.
        names: Lists the names that the answer can be, in lowercase, if its form is `Name`.
        phrases: Returns the numbers that contain words, in the current language, for the text.
    """

    name: str
    points: int
    minutes: int
    form: Form
    numbers: Callable[[Draw], Numbers]
    solve: Callable[[Numbers], Solution]
    trial: Callable[[Numbers, Any], Verdict] | None = None
    stage: Callable[[Numbers], Any] | None = None
    learning: bool = False
    names: Callable[[Numbers], Collection[str]] | None = None
    phrases: Callable[[Numbers], Mapping[str, str]] | None = None

    def judge(self, numbers: Numbers, solved: Callable[[], Solution], answer: Any) -> Verdict:
        """Judge an answer.

        Args:
            numbers: The student's numbers.
            solved: Returns the solution; only called when needed.
            answer: The answer as the student gave it, or None if unanswered.
        """
        if answer is None:
            return Verdict(0.0, tr("Not answered."))
        try:
            read = self.read(numbers, answer)
        except FormError as problem:
            words = tr("The answer has the wrong form: {problem}.", problem=problem)
            return Verdict(0.0, words, is_understood=False)
        if self.trial is None:
            return compare(self.form, read, solved())
        verdict = self.trial(numbers, read)
        if verdict.share == 1 or not isinstance(self.form, Text | Data):
            return verdict
        return self._with_decorations(numbers, read, self._with_characters(read, verdict))

    def _with_characters(self, read: Any, verdict: Verdict) -> Verdict:
        """Hold a verdict that may be due to a character from an input method."""
        if isinstance(self.form, Text) and (odd := unusual_character(read)):
            is_ended = verdict.words[-1:] in f"{PERIODS}?\uff1f"
            first = verdict.words if is_ended else as_sentence(verdict.words)
            note = tr("Note that {oddity}.", oddity=odd)
            words = join_sentences([first, note, half_width_advice(read)])
            return replace(verdict, words=words, is_understood=False)
        is_data = isinstance(self.form, Data)
        if is_data and (odd := full_width_character(read.decode("utf-8", "replace"))):
            # The server's error would quote only the first byte of that character.
            words = tr("The answer has {character}.", character=odd)
            return replace(verdict, words=words, is_understood=False)
        return verdict

    def _with_decorations(self, numbers: Numbers, read: str | bytes, verdict: Verdict) -> Verdict:
        """Hold a verdict if the answer would earn more without line numbers, comments and such."""
        assert self.trial is not None
        text = read if isinstance(read, str) else read.decode("utf-8", "surrogateescape")
        cleaned, decorations = clean(text)
        is_for_redis = isinstance(self.form, Text) and self.form.is_redis_config
        causes = [trailing_comment_advice(text) if is_for_redis else ""]
        try:
            share = self.trial(numbers, self.form.read(cleaned)).share if decorations else 0.0
        except FormError:  # nothing is left
            share = 0.0
        if share > verdict.share:
            gain = tr(
                "Without {decorations}, the answer would earn {points:g} of {possible} points.",
                decorations=join_list(decorations),
                points=round(share * self.points, 2),
                possible=self.points,
            )
            causes.append(gain)
            verdict = replace(verdict, is_understood=False)
        return replace(verdict, words=join_sentences([*causes, verdict.words]))

    def read(self, numbers: Numbers, answer: Any) -> Any:
        """Parse an answer into the value that is judged.

        Raises:
            FormError: The answer has the wrong format, or is none of the question's names.
        """
        read = self.form.read(answer)
        if self.names is not None and read not in (names := self.names(numbers)):
            listed = join_list(dict.fromkeys(map(self.form.show, names)), conjunction=False)
            raise FormError(
                tr("expected one of {names}, not {answer!r}", names=listed, answer=read[:40])
            )
        return read


def compare(form: Form, answer: Any, solved: Solution) -> Verdict:
    """Compare an answer with the solution and with the common mistakes."""
    if any(matches(form, answer, right) for right in (solved.answer, *solved.also)):
        return Verdict.right(solved.why)
    for mistake in solved.mistakes:
        if matches(form, answer, mistake.answer):
            return Verdict(0.0, mistake.words)
    unit = form.unit if isinstance(form, Number) else ""
    if unit == "s" and matches(form, answer / 1000, solved.answer):
        return Verdict(0.0, tr("That is right in milliseconds. The question asks for seconds."))
    if unit == "ms" and matches(form, answer / 0.001, solved.answer):
        return Verdict(0.0, tr("That is right in seconds. The question asks for milliseconds."))
    return Verdict(0.0, tr("That is not the right answer."))


def matches(form: Form, answer: Any, truth: Any) -> bool:
    """Whether two answers count as the same."""
    return form.matches(answer, truth) if isinstance(form, Number) else bool(answer == truth)
