"""What an answer looks like: a number, a letter, a text, or a function.

A form reads an answer as students write it ("7,3 s" is a number), and says what is wrong with one
that it cannot read. Whether the answer is right is not its business.
"""

from __future__ import annotations

import math
import re
import textwrap
from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass
from decimal import Decimal
from numbers import Real
from typing import Any

from redislab.sheets.quantities import parse_quantity

TEXT_MAX = 100_000
"""The longest text that is taken, in characters."""


class FormError(ValueError):
    """An answer does not have the form that the question asks for; the message says why."""


class Form(ABC):
    """The form of an answer."""

    @abstractmethod
    def read(self, answer: Any) -> Any:
        """The answer as it is judged.

        Raises:
            FormError: The answer has another form.
        """

    @property
    @abstractmethod
    def wanted(self) -> str:
        """What is asked for, in words."""

    def show(self, answer: Any) -> str:
        """An answer in words."""
        return str(answer)


@dataclass(frozen=True)
class Number(Form):
    """A number in a unit.

    Attributes:
        unit: "s", "writes" ...
        within: how far off a right answer may be, in the unit.
        share: how far off it may be as a share of the right answer; the greater one counts.
        whole: whether the right answer is a whole number.
        rounds: whether a fraction is accepted even so, although there is no tolerance.
    """

    unit: str
    within: float = 0.0
    share: float = 0.0
    whole: bool = False
    rounds: bool = False

    @property
    def wanted(self) -> str:
        """What is asked for, in words."""
        return f"a {'whole ' if self._is_exact else ''}number ({self.unit})"

    @property
    def _is_exact(self) -> bool:
        return self.whole and not (self.within or self.share or self.rounds)

    def read(self, answer: Any) -> float:
        """The number."""
        if isinstance(answer, bytes):  # as redis-py returns it
            answer = answer.decode("utf-8", "replace")
        if isinstance(answer, str):
            try:
                answer = parse_quantity(answer[:200], self.unit, whole=self.whole)
            except ValueError as problem:
                raise FormError(str(problem)) from None
        if isinstance(answer, tuple | list):
            if len(answer) == 2 and all(type(each) is int for each in answer):
                whole, part = answer
                raise FormError(
                    f"Python reads {whole},{part} as two numbers: write {whole}.{part}, or leave"
                    " out the comma"
                )
            raise FormError(f"expected one number, not a list of {len(answer)}")
        if isinstance(answer, bool) or not isinstance(answer, Real | Decimal):
            raise FormError(f"expected {self.wanted}, not {_kind(answer)}")
        try:
            number = float(answer)
        except (OverflowError, ValueError):
            raise FormError("this number is too large") from None
        if not math.isfinite(number):
            raise FormError(f"{number} is not a finite number")
        if self._is_exact and not number.is_integer():
            raise FormError(f"expected a whole number, not {number:g}")
        return number

    def matches(self, answer: float, truth: float) -> bool:
        """Whether an answer is close enough to the right one."""
        margin = max(self.within, abs(truth) * self.share)
        return abs(answer - truth) <= margin + 1e-9

    def show(self, answer: Any) -> str:
        """The number with its unit."""
        number = float(answer)
        if self.unit == "port":
            return f"port {number:g}"
        digits = f"{number:,.0f}" if abs(number) >= 1000 else f"{number:,.4g}"
        return f"{digits} {self.unit}"


@dataclass(frozen=True)
class Choice(Form):
    """One of some statements, by its letter.

    Attributes:
        options: the statements, by the names that the question's code has for them.
    """

    options: dict[str, str]

    @property
    def letters(self) -> dict[str, str]:
        """The name of each option by its letter."""
        return dict(zip("abcdefgh", self.options, strict=False))

    @property
    def wanted(self) -> str:
        """What is asked for, in words."""
        first, *_, last = self.letters
        return f'a letter from "{first}" to "{last}"'

    @property
    def listed(self) -> str:
        """The options as a list in Markdown."""
        return "\n".join(f"- **{a}** {self.options[name]}" for a, name in self.letters.items())

    def read(self, answer: Any) -> str:
        """The name of the option."""
        if not isinstance(answer, str):
            raise FormError(f"expected {self.wanted}, not {_kind(answer)}")
        word = answer.strip().strip("()[].:*'\"` ").casefold()
        for letter, name in self.letters.items():
            statement = self.options[name].strip(".").casefold()
            labeled = re.fullmatch(rf"(?:(?:option|answer):? +)?{letter}(?:\W+(.*))?", word)
            is_labeled = labeled and statement.startswith((labeled[1] or "").rstrip(". …"))
            if is_labeled or word in {name.casefold(), statement}:
                return name
        raise FormError(f"expected {self.wanted}, not {answer[:40]!r}")

    def show(self, answer: Any) -> str:
        """The letter and the statement."""
        for letter, name in self.letters.items():
            if name == answer:
                return f"{letter}: {self.options[name]}"
        return str(answer)


@dataclass(frozen=True)
class Text(Form):
    """Text of several lines, such as a configuration file.

    Attributes:
        what: "a sentinel.conf", for the messages.
    """

    what: str

    @property
    def wanted(self) -> str:
        """What is asked for, in words."""
        return f"the text of {self.what}"

    def read(self, answer: Any) -> str:
        """The text, without the indentation of its cell and with the line ends of Unix."""
        if isinstance(answer, bytes):
            answer = answer.decode("utf-8", "replace")
        if isinstance(answer, list | tuple) and all(isinstance(each, str) for each in answer):
            answer = "\n".join(answer)
        if not isinstance(answer, str):
            raise FormError(f"expected {self.wanted}, not {_kind(answer)}")
        if len(answer) > TEXT_MAX:
            raise FormError(f"{len(answer):,} characters are too many for {self.what}")
        text = textwrap.dedent(answer.replace("\r\n", "\n").replace("\u00a0", " ")).strip("\n")
        if not any(line and not line.startswith("#") for line in map(str.strip, text.split("\n"))):
            raise FormError("it has only comments and empty lines")
        return text + "\n"


@dataclass(frozen=True)
class Name(Form):
    """A name that the text of the question has.

    Attributes:
        what: "a server", for the messages.
    """

    what: str

    @property
    def wanted(self) -> str:
        """What is asked for, in words."""
        return f"the name of {self.what}"

    def read(self, answer: Any) -> str:
        """The name in lower case."""
        if not isinstance(answer, str) or not answer.strip():
            raise FormError(f"expected {self.wanted}, not {_kind(answer)}")
        return " ".join(answer.casefold().split()).strip(".*'\"` ")


@dataclass(frozen=True)
class Data(Form):
    """Bytes, as they go over a connection."""

    @property
    def wanted(self) -> str:
        """What is asked for, in words."""
        return "bytes"

    def read(self, answer: Any) -> bytes:
        """The bytes. Text counts as its UTF-8."""
        if isinstance(answer, str):
            answer = answer.encode("utf-8", "surrogateescape")
        if isinstance(answer, bytearray):
            answer = bytes(answer)
        if not isinstance(answer, bytes):
            raise FormError(f"expected bytes, not {_kind(answer)}")
        if not 0 < len(answer) <= TEXT_MAX:
            raise FormError(f"expected 1 to {TEXT_MAX:,} bytes, not {len(answer):,}")
        return answer

    def show(self, answer: Any) -> str:
        """The bytes as Python writes them."""
        return repr(self.read(answer))


@dataclass(frozen=True)
class Program(Form):
    """A function.

    Attributes:
        arguments: what it is called with, for the messages.
    """

    arguments: str

    @property
    def wanted(self) -> str:
        """What is asked for, in words."""
        return f"a function of ({self.arguments})"

    def read(self, answer: Any) -> Callable[..., Any]:
        """The function."""
        if not callable(answer):
            raise FormError(f"expected {self.wanted}, not {_kind(answer)}")
        told: Callable[..., Any] = answer
        return told

    def show(self, answer: Any) -> str:
        """The source code of a solution, or the name of a function."""
        return answer if isinstance(answer, str) else getattr(answer, "__name__", "a function")


def _kind(answer: Any) -> str:
    """What an answer is instead, in words."""
    if callable(answer):
        return "a function"
    kinds = {str: "text", dict: "a dictionary", list: "a list", bool: "True or False"}
    return kinds.get(type(answer), f"a {type(answer).__name__}")
