"""Normalize hand-edited text: config files, ACL files and scenarios.

These files can hold passwords, so their encoding is never guessed: it must be UTF-8. Notepad adds a
byte-order mark, old editors end lines with a carriage return, and web pages and word processors use
look-alike spaces and quotation marks. Every parser of such a file first calls `normalize_text`, and
then `find_smart_quotes` on the lines that it uses.
"""

import re
from typing import Final, NamedTuple

_SMART_QUOTES: Final = "“”„‟‘’‚‛«»"  # noqa: RUF001 - the look-alikes are intended
_QUOTED_STRING_PATTERN: Final = r""""(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'"""
# Quoted text is left unchanged. Elsewhere, match Unicode line breaks, spaces and invisible
# characters.
_SPECIAL_CHARACTERS: Final = re.compile(
    rf"{_QUOTED_STRING_PATTERN}|(?P<end>[\x85\u2028\u2029])|(?P<blank>[\xa0\u1680\u2000-\u200a\u202f\u205f\u3000])"
    r"|(?P<unseen>[\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069\ufeff])"
)
# The log warning for a non-UTF-8 line that is accepted, because a server may have written it.
NOT_UTF8: Final = (
    "is not UTF-8 text. Its bytes are taken as they are; clients that send UTF-8 send others. "
    "Save the file as UTF-8."
)
# Matches a value between straight or typographic quotation marks.
_QUOTED_VALUE: Final = re.compile(
    rf"""(?<![^\s>=:])(["'{_SMART_QUOTES}])(.*?)(["'{_SMART_QUOTES}])(?=\s|$)"""
)


class TextError(ValueError):
    """The text is not UTF-8.

    Attributes:
        line: The line where the problem starts, counting from 1.
    """

    def __init__(self, line: int) -> None:
        super().__init__("the file is not UTF-8 text: save it with UTF-8 encoding")
        self.line = line


def normalize_text(data: bytes | str) -> bytes:
    r"""Return UTF-8 text without a BOM, with `\n` line ends and ordinary spaces.

    Bytes that are not valid UTF-8 are kept, because Redis writes names and key patterns as they
    are. The caller decides where to allow them. Text in straight quotes is also left unchanged.

    Args:
        data: The bytes of a file, or text already read from one.

    Raises:
        TextError: The text has a NUL, as UTF-16 does.
    """
    if isinstance(data, str):
        data = data.encode("utf-8", "surrogateescape")
    data = data.replace(b"\r\n", b"\n").replace(b"\r", b"\n")
    if b"\0" in data:
        raise TextError(data.count(b"\n", 0, data.index(b"\0")) + 1)
    if data.isascii():
        return data
    text = data.decode("utf-8-sig", "surrogateescape")
    return _SPECIAL_CHARACTERS.sub(_replace_special, text).encode("utf-8", "surrogateescape")


def _replace_special(piece: re.Match[str]) -> str:
    """Return the ASCII replacement for a Unicode line break, space or invisible character."""
    return {"end": "\n", "blank": " ", "unseen": ""}.get(piece.lastgroup or "", piece[0])


def is_utf8(line: bytes) -> bool:
    """Return whether a normalized line is valid UTF-8."""
    try:
        line.decode()
    except UnicodeDecodeError:
        return False
    return True


def check_utf8(text: bytes) -> None:
    """Raise TextError if normalized text is not valid UTF-8."""
    try:
        text.decode()
    except UnicodeDecodeError as failure:
        raise TextError(text.count(b"\n", 0, failure.start) + 1) from None


class SmartQuotes(NamedTuple):
    """Typographic quotation marks around a value.

    Attributes:
        column: The column of the opening mark, counting from 1.
        value: The text between the marks.
        reason: The error text, including the character's code point.
    """

    column: int
    value: str
    reason: str


def find_smart_quotes(line: bytes) -> SmartQuotes | None:
    """Return the first value in typographic quotation marks in a normalized line, if any.

    No program treats these as quotes, so they would become part of a password, for example.
    """
    if line.isascii():
        return None
    text = line.decode("utf-8", "replace")
    outside = re.sub(_QUOTED_STRING_PATTERN, lambda quoted: " " * len(quoted[0]), text)
    for found in _QUOTED_VALUE.finditer(outside):
        quote = next((char for char in (found[1], found[3]) if char in _SMART_QUOTES), "")
        if quote:
            value = text[slice(*found.span(2))]
            return SmartQuotes(
                found.start() + 1, value, f"{with_code_point(quote)} is not an ASCII quote"
            )
    return None


def first_smart_quote(line: str) -> str:
    """Return a line's first typographic quotation mark with its code point, or "" if none."""
    return next((with_code_point(char) for char in line if char in _SMART_QUOTES), "")


def with_code_point(char: str) -> str:
    """Format a character with its code point, to distinguish it from look-alikes."""
    return f"{char} (U+{ord(char):04X})"
