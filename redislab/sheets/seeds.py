"""Where a student's numbers come from: the course's key, the sheet, and the student.

The same three always give the same seed, and without the key nobody can tell another one's. All
numbers are drawn from the seed with SHA-256, and not with `random`, whose draws may change with the
version of Python: a sheet must be the same when it is graded a year later.
"""

from __future__ import annotations

import hashlib
import hmac
import unicodedata
from collections.abc import Sequence
from typing import TypeVar

T = TypeVar("T")

SAMPLE = "sample"
"""The student of the notebooks in git, and the seed of that student."""

PRACTICE_PREFIX = "practice-"
"""How the seed of a practice sheet begins. It is random, and comes from no course key."""

SEED_MAX = 2**31 - 1
"""The greatest seed of a lab."""


def plain_id(student: str) -> str:
    """A student's number as it is compared: one number, however it was typed or exported.

    Spaces, letter case and full-width digits make no difference. Nor do the zeros in front of a
    number, because spreadsheets drop them.
    """
    text = "".join(unicodedata.normalize("NFKC", student).split()).casefold()
    return (text.lstrip("0") or "0") if text.isdecimal() else text


def seed_of(key: str, sheet: str, student: str) -> str:
    """The seed of a student's sheet: 32 hexadecimal digits."""
    if plain_id(student) == SAMPLE:
        return SAMPLE
    told = f"{sheet}/{plain_id(student)}".encode()
    return hmac.new(key.encode(), told, hashlib.sha256).hexdigest()[:32]


class Draw:
    """Draws the numbers of one question.

    Args:
        seed: of the student's sheet.
        question: the name of the question. Each has draws of its own, so that a change of one
            question leaves the numbers of the others alone.
    """

    def __init__(self, seed: str, question: str) -> None:
        self._origin = f"{seed}/{question}"
        self._count = 0

    def whole(self, low: int, high: int, step: int = 1) -> int:
        """A whole number from `low` to `high`, both included, in steps."""
        self._count += 1
        drawn = hashlib.sha256(f"{self._origin}/{self._count}".encode()).digest()
        return low + step * (int.from_bytes(drawn) % ((high - low) // step + 1))

    def spread(self, low: int, doublings: int) -> int:
        """Draw from `low` up to `low * 2**doublings`, with each doubling equally likely.

        A relative tolerance then covers only a small share of the students.
        """
        return (low << self.whole(0, doublings - 1)) * self.whole(1000, 1999) // 1000

    def pick(self, things: Sequence[T]) -> T:
        """One of several things."""
        return things[self.whole(0, len(things) - 1)]

    def moment(self) -> str:
        """A time of the day, such as 09:41:07."""
        minutes, seconds = divmod(self.whole(0, 86_399), 60)
        return f"{minutes // 60:02}:{minutes % 60:02}:{seconds:02}"

    def shuffled(self, things: Sequence[T]) -> list[T]:
        """All of them, in an order of their own."""
        left = list(things)
        return [left.pop(self.whole(0, len(left) - 1)) for _ in things]
