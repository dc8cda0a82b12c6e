"""Spaces and widths in text that mixes Latin letters with Chinese or Japanese characters."""

import re

SOFT_SPACE = "\ufdd0"
"""A space that `resolve_spaces` keeps only where it is needed. Unicode reserves it for such use."""

FULL_WIDTH_PUNCTUATION = "\u3001-\u3011\uff01-\uff60"
"""The contents of a character class."""

WIDE = "\u2e80-\u9fff\uf900-\ufaff\uff01-\uff60"
"""The contents of a character class: characters that are twice as wide, and need no spaces."""

_NEEDLESS_SPACE = (
    f"(?<=[{WIDE}]){SOFT_SPACE}(?=[{WIDE}])"
    f"|(?<=[{FULL_WIDTH_PUNCTUATION}]){SOFT_SPACE}|{SOFT_SPACE}(?=[{FULL_WIDTH_PUNCTUATION}])"
)


def resolve_spaces(text: str) -> str:
    """Drop soft spaces between wide characters and beside their punctuation; keep the others."""
    return re.sub(_NEEDLESS_SPACE, "", text).replace(SOFT_SPACE, " ")


def columns(text: str) -> int:
    """Return a text's width in a terminal, where a wide character takes two columns."""
    return len(text) if text.isascii() else len(text) + len(re.findall(f"[{WIDE}]", text))


def wrap(text: str, width: int) -> list[str]:
    """Split a text into lines of about `width` columns that add up to the same text.

    A line never ends inside a Latin word or a {placeholder}, or begins with punctuation.
    """
    closing = "\u3001\u3002\uff01\uff09\uff0c\uff1a\uff1b\uff1f\u201d"
    unit = rf"[\uff08\u201c]?(?:[{WIDE}]|(?:\{{[^{{}}]*\}}|[^\s{WIDE}])+)[{closing}]* *|\s"
    lines = [""]
    for piece in re.findall(unit, text):
        if lines[-1].endswith("\n") or (lines[-1] and columns(lines[-1] + piece) > width):
            lines.append("")
        lines[-1] += piece
    return lines
