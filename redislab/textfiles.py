"""Turn a user's file into text, such as a class list that a spreadsheet saved in a code page.

A guess can be wrong, and chardet's confidence doesn't tell when. So a command prints `Text.note`.
Tables and configuration files (`wire/plaintext.py`) are never guessed.
"""

import argparse
import codecs
import re
import sys
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import combinations

from redislab.i18n import tr

WIDE_ENCODINGS = ("utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be")
SAVED_ENCODINGS = (
    *("utf-8", *WIDE_ENCODINGS, "gb18030", "big5hkscs", "cp932", "cp949", "cp874", "mac-roman"),
    *(f"cp{page}" for page in range(1250, 1259)),
)
"""What spreadsheets and editors save. Rarer candidates only mislead chardet about a short file."""
_WORD = re.compile(r'[^\s,;|"\\\0-\x1f]+')


class EncodingError(ValueError):
    """A file can't be turned into text; the message names the cause."""


@dataclass(frozen=True)
class Text:
    """The text of a file. Its encoding is certain if it is UTF-8, or has a byte-order mark."""

    content: str
    encoding: str
    is_certain: bool

    @property
    def note(self) -> str:
        """A sentence with the encoding and some words that depend on it, or "" if it is certain."""
        if self.is_certain:
            return ""
        return tr(
            'Decoded as {encoding}: "{sample}". If that looks wrong, name another encoding'
            " (--encoding).",
            encoding=self.encoding,
            sample=_sample(self.content),
        )


def decode(
    data: bytes,
    encoding: str | None = None,
    *,
    errors: str = "strict",
    among: Sequence[str] = SAVED_ENCODINGS,
    final: bool = True,
) -> Text:
    """Decode a file: by its byte-order mark, as UTF-8, or else as chardet guesses.

    Args:
        data: The bytes of the file.
        encoding: Takes the place of the guess. One option can so serve all files of a command,
            though only some of them are in a code page.
        errors: What to do with bytes that the encoding lacks, as in `bytes.decode`.
        among: The encodings to guess from.
        final: False if `data` is only the beginning, and may end inside a character.

    Raises:
        EncodingError: No encoding fits, or the chosen one doesn't.
    """
    certain = _certain_encoding(data, final)
    chosen = certain or encoding or _guesses(data, among)[0]
    try:
        content = codecs.getincrementaldecoder(chosen)(errors).decode(data, final)
    except UnicodeError as failure:
        before = data[: getattr(failure, "start", 0)].decode(chosen, "replace")
        line = len(f"{before}.".splitlines())
        advice = "save it as UTF-8" if certain else "name its encoding with --encoding"
        raise EncodingError(f"line {line} is not valid {chosen}: {advice}") from None
    return Text(content, chosen, is_certain=certain is not None)


def decode_table(data: bytes, encoding: str | None) -> Text:
    """Decode a table that is Unicode or in `encoding`, or raise EncodingError with its readings."""
    if encoding or _certain_encoding(data, final=True):
        return decode(data, encoding)
    # English headings and numbers would outvote the few names. Only UTF-16 and UTF-32 have NULs.
    cells = [cell for cell in re.split(rb'[,;"\t\r\n]', data) if not cell.isascii()]
    if b"\0" in data:
        cells = [data]
    readings: dict[str, str] = {}
    # Of code pages that agree on today's names, the commonest is the best to remember.
    for each in ("cp1252", *_guesses(b"\n".join(cells), SAVED_ENCODINGS)):
        with suppress(UnicodeError):
            readings.setdefault(data.decode(each), each)
    # The first cells may be headings, so the question shows the last ones.
    raise EncodingError(_question(cells[::-1], [*readings.values()][:5]))


def encoding_name(name: str) -> str:
    """Check the value of an `--encoding` option, as the `type` of an argparse argument."""
    try:
        "a".encode(name).decode(name, "replace")
    except LookupError, ValueError:
        problem = f"unknown encoding {name!r}; examples are gbk, big5, cp932, cp1252 and mac-roman"
        raise argparse.ArgumentTypeError(problem) from None
    return name


def _certain_encoding(data: bytes, final: bool) -> str | None:
    # chardet knows these marks too, but not before a stray byte, and not in a browser.
    for wide in ("utf-32", "utf-16"):  # the mark of UTF-32 starts with that of UTF-16
        if data.startswith(("\ufeff".encode(f"{wide}-le"), "\ufeff".encode(f"{wide}-be"))):
            return wide
    if data.startswith(codecs.BOM_UTF8):
        return "utf-8-sig"
    try:
        codecs.getincrementaldecoder("utf-8")().decode(data, final)
    except UnicodeDecodeError:
        return None
    return None if b"\0" in data[:4] else "utf-8"  # English in UTF-16 is valid UTF-8, too


def _guesses(data: bytes, among: Sequence[str]) -> list[str]:
    if sys.platform != "emscripten":  # a page would have to download chardet
        import chardet

        found = chardet.detect_all(
            data,
            ignore_threshold=True,
            max_bytes=len(data),
            include_encodings=among,
            compat_names=False,
        )
        if names := [each["encoding"] for each in found if each["encoding"]]:
            return names
    raise EncodingError("it is not text in a known encoding: save it as UTF-8")


def _question(cells: list[bytes], choices: list[str]) -> str:
    """Show each encoding's option, with cells that tell it from every other one."""
    telling = cells[:1]
    for one, other in combinations(choices, 2):
        for cell in (*telling, *cells):
            if cell.decode(one, "replace") != cell.decode(other, "replace"):
                telling.append(cell)
                break
    shown = b" ".join(dict.fromkeys(telling))
    return (
        "it isn't UTF-8. Add the option that shows these words correctly. If none does, or if your"
        ' other tables need another one, save this file as "CSV UTF-8".'
    ) + "".join(f"\n  --encoding {x:<10} {_sample(shown.decode(x, 'replace'))}" for x in choices)


def _sample(text: str) -> str:
    """Return a few words that depend on the encoding, safe to print."""
    words = dict.fromkeys(_WORD.findall(text))
    # A word may be a long key, so keep only what is near its first such character.
    ends = (re.search(r".{0,20}[^\0-\x7f].*", word) for word in words if not word.isascii())
    sample = " ".join(([end[0] for end in ends if end] or [*words])[:6])
    return "".join(char if char.isprintable() else "?" for char in sample[:60])
