"""Answer formats of exercise sheets: number, multiple choice, text, name, data and function.

A form parses an answer as students write it ("7,3 s" is a number) and explains what is wrong with
an answer that it cannot parse. It does not decide whether the answer is correct.
"""

import math
import re
import textwrap
from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass
from decimal import Decimal
from numbers import Real
from typing import Any

from redislab.i18n import tr, trc
from redislab.i18n.spacing import WIDE
from redislab.i18n.typed_text import bare_answer, half_width
from redislab.sheets.parsing.quantities import Bound, parse_quantity, unit_name
from redislab.sheets.parsing.wordings import EARLIER_WORDINGS
from redislab.sheets.translation import translations_of

TEXT_MAX = 100_000
"""The maximum length of a text answer, in characters."""

_AFTER_LETTER = rf"(?:\W+|(?=[{WIDE}]))"  # Chinese needs no space before an option's text


class FormError(ValueError):
    """An answer does not have the form that the question asks for; the message says why."""


class BlankAnswerError(FormError):
    """A text has only comments and empty lines, as it does when a sheet is handed out."""


class Form(ABC):
    """The expected format of an answer."""

    @abstractmethod
    def read(self, answer: Any) -> Any:
        """Parse an answer into the value that is judged.

        Raises:
            FormError: The answer has the wrong format.
        """

    @property
    @abstractmethod
    def expected(self) -> str:
        """A description of the expected answer, for messages."""

    def show(self, answer: Any) -> str:
        """Format an answer for display."""
        return str(answer)

    def _mismatch(self, found: str) -> FormError:
        """Return the error for an answer that is something else, which `found` describes."""
        return FormError(tr("expected {form}, not {found}", form=self.expected, found=found))


@dataclass(frozen=True)
class Number(Form):
    """A numeric answer with a unit.

    Attributes:
        unit: The unit, such as "s" or "writes".
        within: The absolute tolerance, in the unit.
        share: The relative tolerance. The larger of the two tolerances applies.
        whole: Whether the correct answer is a whole number.
        rounds: Whether to accept a fraction for a whole number even without a tolerance.
        bound: The kind of bound that the question asks for, so that "at least 3" can mean 3.
    """

    unit: str
    within: float = 0.0
    share: float = 0.0
    whole: bool = False
    rounds: bool = False
    bound: Bound = ""

    @property
    def expected(self) -> str:
        """A description of the expected answer, for messages."""
        if self._is_exact:
            return tr("a whole number ({unit})", unit=unit_name(self.unit))
        return tr("a number ({unit})", unit=unit_name(self.unit))

    @property
    def _is_exact(self) -> bool:
        return self.whole and not (self.within or self.share or self.rounds)

    def read(self, answer: Any) -> float:
        """Parse an answer as a number in this form's unit."""
        if isinstance(answer, bytes):  # as redis-py returns it
            answer = answer.decode("utf-8", "replace")
        if isinstance(answer, str):
            if len(answer) > 200:
                raise self._mismatch(tr("{count:,} characters", count=len(answer)))
            try:
                answer = parse_quantity(answer, self.unit, whole=self.whole, bound=self.bound)
            except ValueError as problem:
                raise FormError(str(problem)) from None
        if isinstance(answer, tuple | list):
            if len(answer) == 2 and all(type(each) is int for each in answer):
                whole, part = answer
                raise FormError(
                    tr(
                        "Python reads {whole},{part} as two numbers: write {whole}.{part}, or leave"
                        " out the comma",
                        whole=whole,
                        part=part,
                    )
                )
            raise FormError(tr("expected one number, not a list of {count}", count=len(answer)))
        if isinstance(answer, bool) or not isinstance(answer, Real | Decimal):
            raise self._mismatch(_describe_type(answer))
        try:
            number = float(answer)
        except OverflowError, ValueError:
            raise FormError(tr("this number is too large")) from None
        if not math.isfinite(number):
            raise FormError(tr("{number} is not a finite number", number=number))
        if self._is_exact and not number.is_integer():
            raise FormError(tr("expected a whole number, not {number:g}", number=number))
        return number

    def matches(self, answer: float, truth: float) -> bool:
        """Return whether an answer is within the tolerance of the correct value."""
        margin = max(self.within, abs(truth) * self.share)
        return abs(answer - truth) <= margin + 1e-9

    def show(self, answer: Any) -> str:
        """Format the number with its unit."""
        number = float(answer)
        if self.unit == "port":
            return f"{unit_name(self.unit)} {number:g}"
        digits = f"{number:,.0f}" if abs(number) >= 1000 else f"{number:,.4g}"
        return f"{digits} {unit_name(self.unit)}"


@dataclass(frozen=True)
class Choice(Form):
    """A multiple-choice answer, given by its letter.

    Attributes:
        options: The statements, keyed by the names that the question's code uses. They are in
            English, and translated when they are shown.
    """

    options: dict[str, str]

    @property
    def letters(self) -> dict[str, str]:
        """The name of each option by its letter."""
        return dict(zip("abcdefgh", self.options, strict=False))

    @property
    def expected(self) -> str:
        """A description of the expected answer, for messages."""
        first, *_, last = self.letters
        return tr('a letter from "{first}" to "{last}"', first=first, last=last)

    @property
    def listed(self) -> str:
        """The options as a list in Markdown."""
        return "\n".join(f"- **{a}** {tr(self.options[name])}" for a, name in self.letters.items())

    def read(self, answer: Any) -> str:
        """Return the name of the chosen option."""
        if not isinstance(answer, str):
            raise self._mismatch(_describe_type(answer))
        text = bare_answer(answer)
        # A Chinese statement may itself begin with the word for "choose".
        whole, word = (
            each.strip("()[].:*'\"` ").casefold()
            for each in (text, re.sub(r"^我?[选選][择擇项項]? *:?|[选選]?[项項]\.?$", "", text))
        )
        for letter, name in self.letters.items():
            wordings = [self.options[name], *EARLIER_WORDINGS.get(self.options[name], ())]
            if not text.isascii():
                wordings += translations_of(self.options[name])
            statements = [half_width(each).strip(".").casefold() for each in wordings]
            labeled = re.fullmatch(
                rf"(?:(?:option|answer):? +)?{letter}(?:{_AFTER_LETTER}(.*))?", word
            )
            if re.fullmatch(r"[a-h]\W+[a-h]", word):
                break  # two letters, even if a statement begins with the second
            is_labeled = labeled and any(
                each.startswith((labeled[1] or "").rstrip(". …")) for each in statements
            )
            if is_labeled or word in {name.casefold(), *statements} or whole in statements:
                return name
        raise self._mismatch(repr(answer[:40]))

    def show(self, answer: Any) -> str:
        """Format an option as its letter and statement."""
        for letter, name in self.letters.items():
            if name == answer:
                return tr("{letter}: {option}", letter=letter, option=tr(self.options[name]))
        return str(answer)


@dataclass(frozen=True)
class Text(Form):
    """A multiline text answer, such as a configuration file.

    Attributes:
        what: A description for messages, such as "a sentinel.conf".
    """

    what: str

    @property
    def is_file(self) -> bool:
        """Whether a real program would read the text as its configuration file."""
        return self.what.endswith((".conf", ".yml"))

    @property
    def is_redis_config(self) -> bool:
        """Whether the text is a redis.conf or a sentinel.conf."""
        return self.what.endswith(".conf")

    @property
    def expected(self) -> str:
        """A description of the expected answer, for messages."""
        return tr("the text of {what}", what=tr(self.what))

    def read(self, answer: Any) -> str:
        """Return the text, dedented and with Unix line endings."""
        if isinstance(answer, bytes):
            answer = answer.decode("utf-8", "replace")
        if isinstance(answer, list | tuple) and all(isinstance(each, str) for each in answer):
            answer = "\n".join(answer)
        if not isinstance(answer, str):
            raise self._mismatch(_describe_type(answer))
        if len(answer) > TEXT_MAX:
            raise FormError(
                tr(
                    "{count:,} characters are too many for {what}",
                    count=len(answer),
                    what=tr(self.what),
                )
            )
        text = textwrap.dedent(answer.replace("\r\n", "\n").replace("\u00a0", " ")).strip("\n")
        if not any(line and not line.startswith("#") for line in map(str.strip, text.split("\n"))):
            raise BlankAnswerError(tr("it has only comments and empty lines"))
        return text + "\n"


@dataclass(frozen=True)
class Name(Form):
    """An answer that is one of the names in the question's text.

    Attributes:
        what: A description for messages, such as "a server".
    """

    what: str

    @property
    def expected(self) -> str:
        """A description of the expected answer, for messages."""
        return tr("the name of {what}", what=tr(self.what))

    def read(self, answer: Any) -> str:
        """Return the name in lowercase."""
        if not isinstance(answer, str) or not answer.strip():
            raise self._mismatch(_describe_type(answer))
        return " ".join(bare_answer(answer).casefold().split()).strip(".*'\"` ")


@dataclass(frozen=True)
class Data(Form):
    """An answer of raw bytes, as sent over a connection."""

    @property
    def expected(self) -> str:
        """A description of the expected answer, for messages."""
        return trc("type of an answer", "bytes")

    def read(self, answer: Any) -> bytes:
        """Return the bytes. Text is encoded as UTF-8."""
        if isinstance(answer, str):
            answer = answer.encode("utf-8", "surrogateescape")
        if isinstance(answer, bytearray):
            answer = bytes(answer)
        if not isinstance(answer, bytes):
            raise self._mismatch(_describe_type(answer))
        if not 0 < len(answer) <= TEXT_MAX:
            raise FormError(
                tr("expected 1 to {most:,} bytes, not {count:,}", most=TEXT_MAX, count=len(answer))
            )
        return answer

    def show(self, answer: Any) -> str:
        """Format the bytes as a Python literal."""
        return repr(self.read(answer))


@dataclass(frozen=True)
class Program(Form):
    """An answer that is a Python function.

    Attributes:
        arguments: The parameter list, for messages.
    """

    arguments: str

    @property
    def expected(self) -> str:
        """A description of the expected answer, for messages."""
        return tr("a function of ({parameters})", parameters=self.arguments)

    def read(self, answer: Any) -> Callable[..., Any]:
        """Return the answer if it is callable."""
        if not callable(answer):
            raise self._mismatch(_describe_type(answer))
        function: Callable[..., Any] = answer
        return function

    def show(self, answer: Any) -> str:
        """Return the source code of a solution, or the name of a function."""
        return (
            answer
            if isinstance(answer, str)
            else getattr(answer, "__name__", _describe_type(answer))
        )


@dataclass(frozen=True)
class Strategy(Program):
    """An answer that is a function without parameters, which returns a `get` and an `update`."""

    arguments: str = ""

    @property
    def expected(self) -> str:
        """A description of the expected answer, for messages."""
        return tr("a function that returns your get and update")


def _describe_type(answer: Any) -> str:
    """Describe the type of an answer, for error messages."""
    if callable(answer):
        return trc("type of an answer", "a function")
    kinds = {
        str: trc("type of an answer", "text"),
        dict: trc("type of an answer", "a dictionary"),
        list: trc("type of an answer", "a list"),
        bool: trc("type of an answer", "True or False"),
    }
    return kinds.get(type(answer), trc("type of an answer", "a {kind}", kind=type(answer).__name__))
