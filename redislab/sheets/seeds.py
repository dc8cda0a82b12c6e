"""Derive the random numbers in a student's exercise sheet from the course's secret and their ID.

The seed is an HMAC of the sheet's name and the student ID, so it is reproducible, but only with the
secret course key. All numbers are drawn from the seed with SHA-256 rather than `random`, whose
output may change between Python versions: a sheet must be the same when it is graded a year later.
"""

import hashlib
import hmac
import re
import unicodedata
from collections.abc import Sequence

from redislab.sheets.disclosure import disclose

SAMPLE = "sample"
"""The ID and the seed of the sample student in the source notebooks."""

PRACTICE_PREFIX = "practice-"
"""The prefix of a practice sheet's seed, which is random and not derived from a course key."""

SEED_MAX = 2**31 - 1
"""The largest seed of a lab."""


def normalize_id(student: str) -> str:
    """Normalize a student ID for comparison, however it was typed or exported.

    Spaces, letter case and full-width digits make no difference. Neither do the leading zeros of a
    number, because spreadsheets drop them, or the ".0" of a number that was saved as a float.
    """
    return _fold(without_float_suffix(_fold(student)))


def without_float_suffix(student: str) -> str:
    """Return 4711 for 4711.0, which pandas writes if a column of numbers has a blank cell."""
    return student[:-2] if re.fullmatch(r"\d+\.0", student) else student


def seed_of(key: str, sheet: str, student: str) -> str:
    """Return the seed of a student's sheet, as 32 hexadecimal digits."""
    if normalize_id(student) == SAMPLE:
        return SAMPLE
    message = f"{sheet}/{_fold(student)}".encode()
    return hmac.new(key.encode(), message, hashlib.sha256).hexdigest()[:32]


def accepted_seeds(key: str, sheet: str, student: str) -> list[str]:
    """Return every seed that a student's sheet may have been made with.

    A handed-out sheet may have been made for an ID such as 4711.0, whose seed is not that of 4711.
    """
    number = without_float_suffix(student)
    spellings = (number, f"{number}.0") if number.isdecimal() else (student,)
    return [seed_of(key, sheet, each) for each in spellings]


class Draw:
    """A deterministic random source for the numbers of one question.

    Args:
        seed: The seed of the student's sheet.
        question: The name of the question. Each question has its own stream, so changing one does
            not affect the numbers of the others.
    """

    def __init__(self, seed: str, question: str) -> None:
        disclose("a question's hidden numbers")
        self._origin = f"{seed}/{question}"
        self._count = 0

    def whole(self, low: int, high: int, step: int = 1) -> int:
        """Draw an integer from `low` to `high` inclusive, in increments of `step`."""
        self._count += 1
        drawn = hashlib.sha256(f"{self._origin}/{self._count}".encode()).digest()
        return low + step * (int.from_bytes(drawn) % ((high - low) // step + 1))

    def spread(self, low: int, doublings: int) -> int:
        """Draw from `low` up to `low * 2**doublings`, with each doubling equally likely.

        A relative tolerance then covers only a small share of the students.
        """
        return (low << self.whole(0, doublings - 1)) * self.whole(1000, 1999) // 1000

    def pick[T](self, items: Sequence[T]) -> T:
        """Draw one of the items."""
        return items[self.whole(0, len(items) - 1)]

    def time_of_day(self) -> str:
        """Draw a time of day, such as 09:41:07."""
        minutes, seconds = divmod(self.whole(0, 86_399), 60)
        return f"{minutes // 60:02}:{minutes % 60:02}:{seconds:02}"

    def shuffled[T](self, items: Sequence[T]) -> list[T]:
        """Return the items in random order."""
        left = list(items)
        return [left.pop(self.whole(0, len(left) - 1)) for _ in items]


def _fold(student: str) -> str:
    """Remove the differences between IDs that never affect a seed."""
    text = "".join(unicodedata.normalize("NFKC", student).split()).casefold()
    return (text.lstrip("0") or "0") if text.isdecimal() else text
