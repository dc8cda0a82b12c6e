"""Exercise sheet grading: find what else a student may have meant by a number.

`size = 1.4  # MB` has its unit in a comment, and `2.130` has a thousands separator in many
countries. Such a reading never changes the points. If it would earn more, the grade is held.
"""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any

from redislab.i18n import tr
from redislab.i18n.typed_text import half_width
from redislab.sheets.parsing.forms import FormError, Number
from redislab.sheets.parsing.quantities import words_in

_LINE_MAX = 200
_THOUSANDS_DOT = re.compile(r"(?<![\d.,])([1-9]\d{0,2})\.(\d{3})(?![\d.,])")


def other_readings(
    name: str, form: Number, answer: Any, cells: Sequence[str], starter: str
) -> dict[float, str]:
    """Return the other numbers that an answer may stand for, each with the reason.

    Args:
        name: The name of the question.
        form: The form of its answer.
        answer: The answer that counts, which the form can read.
        cells: The code cells, as the student wrote them.
        starter: The code that the answer cell was handed out with.
    """
    number = form.read(answer)
    handed_out = {comment for _, comment in _assignments(name, [starter])}
    found: dict[float, str] = {}

    def add(reading: str | float, reason: str) -> None:
        with suppress(FormError):
            found.setdefault(form.read(reading), reason)

    lines = list(_assignments(name, cells))[-3:]
    # Python drops the last zero of 2.130, so a number is taken from the code.
    texts = [half_width(answer)] if isinstance(answer, str) else [value for value, _ in lines]
    for text in texts:
        if dotted := _THOUSANDS_DOT.search(text):
            reason = tr("the dot in {number} separates thousands", number=dotted[0])
            add(_THOUSANDS_DOT.sub(r"\1\2", text), reason)
    for _, comment in lines:
        if comment and comment not in handed_out:
            reason = tr("the comment {comment!r} gives its unit", comment=comment[:40])
            for word in words_in(comment):
                add(f"{number!r} {word}", reason)
            for power in range(-9, 10):  # for units that we don't know, such as "Mio."
                add(number * 10**power, reason)
    found.pop(number, None)
    return found


def _assignments(name: str, cells: Sequence[str]) -> Iterator[tuple[str, str]]:
    """Yield the value and the comment of each line that assigns to a variable."""
    for cell in cells:
        for line in cell.splitlines():
            if name in line and (
                found := re.match(rf"\s*{name}\s*=([^#]*)#?(.*)", half_width(line[:_LINE_MAX]))
            ):
                yield found[1].strip(), found[2].strip()
