"""`Sheet`: the object with which a student's exercise sheet notebook checks and grades answers."""

import gc
import html
import logging
import sys
import warnings
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, redirect_stderr
from dataclasses import dataclass
from random import Random
from types import SimpleNamespace
from typing import Any

from redislab.i18n import (
    ENGLISH,
    current_language,
    join_list,
    join_sentences,
    tr,
    trc,
    use_language,
)
from redislab.i18n.typed_text import unusual_character
from redislab.sheets.bridge.messages import as_sentence, describe_error
from redislab.sheets.catalog import CatalogEntry, find_sheet
from redislab.sheets.disclosure import disclose, undisclosed
from redislab.sheets.parsing.forms import BlankAnswerError, Choice, FormError, Text
from redislab.sheets.parsing.pasted_text import trailing_comment_advice
from redislab.sheets.questions import Question, Solution, Verdict
from redislab.sheets.seeds import SAMPLE, Draw
from redislab.sheets.selection import Selection, select
from redislab.sheets.translation import available_language
from redislab.worlds.address_plans import LOOPBACK, using_plan

IS_GRADING = False
"""Whether the grader is running the notebook. If so, `check` skips judging to save time."""

# Every edition was handed out with these addresses in its texts, logs and answers.
_with_printed_addresses = using_plan(LOOPBACK)


@contextmanager
def _without_stderr() -> Iterator[None]:
    """Keep warnings, logs and prints off stderr: nbgrader gives a cell that writes there 0 points.

    A trial sets up odd labs on purpose, so their warnings mean nothing to a student. What the
    student's function prints to stderr goes to stdout instead.
    """
    disabled = logging.root.manager.disable
    logging.disable(logging.CRITICAL)  # a handler may hold the original stream
    try:
        with warnings.catch_warnings(action="ignore"), redirect_stderr(sys.stdout):
            yield
    finally:
        logging.disable(disabled)


@dataclass(frozen=True)
class Note:
    """The result of `Sheet.check`.

    Attributes:
        question: The name of the question.
        state: "not answered", "wrong form", "noted" (it can be graded), "right", or "wrong".
        words: The feedback text.
        language: The language in which it is shown. `state` is the same in all.
    """

    question: str
    state: str
    words: str
    language: str = ENGLISH

    def __str__(self) -> str:
        with use_language(self.language):
            state = {
                "not answered": trc("check", "not answered"),
                "wrong form": trc("check", "wrong form"),
                "noted": trc("check", "noted"),
                "right": trc("check", "right"),
                "wrong": trc("check", "wrong"),
            }.get(self.state, self.state)
            outcome = trc("check", "{question}: {state}.", question=self.question, state=state)
            return join_sentences([outcome, self.words]).strip()

    __repr__ = __str__

    def _repr_html_(self) -> str:
        color = {"right": "#2e7d32", "noted": "#1d63b3"}.get(self.state, "#c98a1b")
        style = f"border-left: 4px solid {color}; padding: 0.2rem 0.7rem"
        # The website's sheet page reads the attribute.
        state = html.escape(self.state)
        return f'<p data-sheet-state="{state}" style="{style}">{html.escape(str(self))}</p>'


class Sheet:
    """An exercise sheet with the numbers of one student.

        sheet = Sheet("3", student="4711", seed="5b0c...")
        sheet.check("died", 7.4)

    Args:
        name: The name of the sheet.
        student: The student's ID.
        seed: The seed of the numbers. `redislab sheets make` writes it into the notebook.
        edition: The edition of the questions. None means the newest.
        language: The language of the feedback, such as "zh". None means the current language.
            Earlier editions are in English, and so is a language that has no translation.
        include: Makes it an instructor's own sheet, which begins with these of our questions, such
            as "5.1 to 5.4, 7.5", or "" for none.

    Attributes:
        entry: The sheet's entry in the catalog.
        student: The student's ID.
        seed: The seed of the student's numbers.
        edition: The number of the edition in use.
        language: The code of the language in use. Numbers and points don't depend on it.
        questions: That edition's questions by name, in order.

    Raises:
        ValueError: There is no such sheet, or this version of redislab does not know the edition.
    """

    def __init__(
        self,
        name: str,
        *,
        student: str = SAMPLE,
        seed: str = SAMPLE,
        edition: int | None = None,
        language: str | None = None,
        include: str | Iterable[str] | None = None,
    ) -> None:
        self.entry = find_sheet(name) if include is None else select(name, include)
        self.student = student
        self.seed = seed
        self.edition = self.entry.edition if edition is None else edition
        is_newest = self.edition == self.entry.edition
        self.language = available_language(language or current_language()) if is_newest else ENGLISH
        self.questions = {each.name: each for each in self.entry.questions(edition)}
        self._numbers: dict[str, dict[str, Any]] = {}
        self._solved: dict[str, Solution] = {}

    def __repr__(self) -> str:
        if isinstance(self.entry, Selection):  # it doesn't know the instructor's questions
            return f"<Sheet {self.entry.name}, {self.student}>"
        points = sum(each.points for each in self.questions.values())
        with use_language(self.language):
            return tr(
                "<Sheet {name}, {topic}, of {student}: {questions} questions, {points} points>",
                name=self.entry.name,
                topic=self.entry.translated_title,
                student=self.student,
                questions=len(self.questions),
                points=points,
            )

    def random(self, name: str) -> Random:
        """Return a new random generator, which depends only on the student's seed and a name.

        An instructor's own question draws its numbers from it.
        """
        return Random(f"{self.seed}/{name}")

    def question(self, name: str) -> Question:
        """Return a question by name.

        Raises:
            KeyError: The sheet has no such question.
        """
        if name not in self.questions:
            names = ", ".join(self.questions)
            raise KeyError(f"this sheet has no question {name!r}; its questions are {names}")
        return self.questions[name]

    @_with_printed_addresses
    def numbers(self, name: str) -> dict[str, Any]:
        """Return the numbers of a question, including those that its text does not show."""
        if name not in self._numbers:
            question = self.question(name)
            with undisclosed():
                self._numbers[name] = dict(question.numbers(Draw(self.seed, question.name)))
        if any(each.startswith("_") and each != "_seed" for each in self._numbers[name]):
            disclose("a question's hidden numbers")
        return self._numbers[name]

    @_with_printed_addresses
    def solved(self, name: str) -> Solution:
        """Return the solution of a question, running its simulation on first use."""
        disclose("a solution")
        if name not in self._solved:
            with _without_stderr(), use_language(self.language):
                self._solved[name] = self.question(name).solve(self.numbers(name))
        return self._solved[name]

    @undisclosed()
    def given(self, name: str) -> SimpleNamespace:
        """Return the numbers given in a question's text, for use in calculations."""
        values = {**self.numbers(name), **self.solved(name).shown}
        return SimpleNamespace(**{k: v for k, v in values.items() if not k.startswith("_")})

    @undisclosed()
    @_with_printed_addresses
    def stage(self, name: str) -> Any:
        """Create the interactive view for a hands-on question.

        Raises:
            ValueError: The question has no interactive lab.
        """
        make = self.question(name).stage
        if make is None:
            raise ValueError(f"the question {name!r} has no interactive lab")
        with use_language(self.language):
            return make(self.numbers(name))

    def text(self, question: str, name: str) -> str:
        """Format the value of a named placeholder in a question's text."""
        definition = self.question(question)
        if name in {"points", "minutes"}:
            return str(getattr(definition, name))
        with use_language(self.language):
            if name == "choices" and isinstance(definition.form, Choice):
                return definition.form.listed
            numbers = self.numbers(question)
            if definition.phrases is not None:
                numbers = {**numbers, **definition.phrases(numbers)}
            value = numbers[name] if name in numbers else self.solved(question).shown[name]
            if isinstance(value, list | tuple):
                return join_list(map(str, value), conjunction=False)
        if isinstance(value, int) and value >= 10_000 and not name.endswith(("_ms", "port")):
            return f"{value:,}"  # settings keep their config syntax
        return str(value)

    def show(self, name: str, answer: Any) -> str:
        """Format an answer to a question, such as its solution, in the sheet's language."""
        with use_language(self.language):
            return self.question(name).form.show(answer)

    @_with_printed_addresses
    def judge(self, name: str, answer: Any) -> Verdict:
        """Return the score and feedback for an answer."""
        question = self.question(name)
        with _without_stderr(), use_language(self.language):
            return question.judge(self.numbers(name), lambda: self.solved(name), answer)

    @_with_printed_addresses
    def audit(self, name: str, answer: Any) -> str:
        """Describe what a stricter test finds in an answer with full points, or return ""."""
        with use_language(self.language):
            problem = self._stricter_test(name, answer)
            opening = tr("The answer keeps its points, but fails a stricter test.")
            return problem and join_sentences([opening, problem])

    def _stricter_test(self, name: str, answer: Any) -> str:
        question, problem = self.question(name), ""
        if isinstance(question.form, Text) and question.form.is_file:
            # The form tolerates spaces that the real programs take for part of a word.
            text = "\n".join(answer) if isinstance(answer, list | tuple) else str(answer)
            if odd := unusual_character(text):
                problem = tr("Its {oddity}, which the real program may refuse.", oddity=odd)
            elif question.form.is_redis_config:  # the lab skips some lines, such as `port`
                problem = trailing_comment_advice(text)
        if not problem and question.trial is not None:
            from redislab.sheets.audits import AUDITS  # it imports the labs of all sheets

            if audit := AUDITS.get((self.entry.origin(name), name)):
                try:
                    with _without_stderr():
                        problem = audit(self.numbers(name), question.form.read(answer))
                except Exception as failure:  # with nbgrader, an error would cost the points
                    problem = tr("It ended with {error}", error=describe_error(failure))
        return problem

    def _judge_in_cell(self, name: str, answer: Any) -> Verdict:
        """Judge an answer, and collect the lab now: a finalizer could warn at any later moment."""
        with _without_stderr():
            verdict = self.judge(name, answer)
            if verdict.share == 1 and (doubt := self.audit(name, answer)):
                verdict = Verdict(1.0, doubt)
            gc.collect()
        return verdict

    def check(self, name: str, answer: Any) -> Note:
        """Check an answer's format and, if `Question.learning` is set, its correctness."""
        with use_language(self.language):
            return Note(name, *self._state_and_words(name, answer), self.language)

    def _state_and_words(self, name: str, answer: Any) -> tuple[str, str]:
        question = self.question(name)
        if answer is None:
            return "not answered", tr("The answer should be {form}.", form=question.form.expected)
        try:
            with undisclosed():
                question.read(self.numbers(name), answer)
        except FormError as problem:
            state = "not answered" if isinstance(problem, BlankAnswerError) else "wrong form"
            return state, as_sentence(f"{str(problem)[0].upper()}{str(problem)[1:]}")
        if not question.learning or IS_GRADING:
            return "noted", tr("The answer has the right form.")
        verdict = self._judge_in_cell(name, answer)
        return "right" if verdict.share == 1 else "wrong", verdict.reason or verdict.words

    def grade(self, name: str, answer: Any) -> float:
        """Print the feedback for an answer and return its points, which nbgrader reads."""
        if IS_GRADING:
            return 0.0
        verdict = self._judge_in_cell(name, answer)
        print(verdict.words)  # noqa: T201 - the feedback that nbgrader keeps
        return round(verdict.share * self.question(name).points, 2)


def sheet_for(
    entry: CatalogEntry,
    *,
    student: str,
    seed: str,
    edition: int | None = None,
    language: str | None = None,
) -> Sheet:
    """Return a student's sheet for an entry, which may have an instructor's own questions too."""
    include = map(str, entry.references) if isinstance(entry, Selection) else None
    sheet = Sheet(
        entry.name, student=student, seed=seed, edition=edition, language=language, include=include
    )
    sheet.entry = entry
    return sheet
