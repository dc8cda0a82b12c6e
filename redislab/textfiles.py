"""Turn a user's file into text, such as a class list that a spreadsheet saved in a code page.

A guess can be wrong, and chardet's confidence doesn't tell when. So a command prints `Text.note`,
and has an `--encoding` option. Configuration files are never guessed: see `wire/plaintext.py`.
"""

import argparse
import codecs
import re
import sys
from collections.abc import Sequence
from dataclasses import dataclass

from redislab.i18n import tr

WIDE_ENCODINGS = ("utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be")
SAVED_ENCODINGS = (
    *("utf-8", *WIDE_ENCODINGS, "gb18030", "big5hkscs", "cp932", "cp949", "cp874", "mac-roman"),
    *(f"cp{page}" for page in range(1250, 1259)),
)
"""What spreadsheets and editors save. Rarer candidates only mislead chardet about a short file."""

# UTF-32 comes first, because its mark starts with that of UTF-16.
_BYTE_ORDER_MARKS = {
    codecs.BOM_UTF32_LE: "utf-32",
    codecs.BOM_UTF32_BE: "utf-32",
    codecs.BOM_UTF16_LE: "utf-16",
    codecs.BOM_UTF16_BE: "utf-16",
    codecs.BOM_UTF8: "utf-8-sig",
}
_SAMPLE_WORDS = 6
_SAMPLE_CHARACTERS = 60


class EncodingError(ValueError):
    """A file can't be turned into text; the message names the cause."""


@dataclass(frozen=True)
class Text:
    """The text of a file.

    Attributes:
        content: The text, without a byte-order mark.
        encoding: The codec that it was read with.
        is_certain: Whether the file is UTF-8, or names its encoding with a byte-order mark.
    """

    content: str
    encoding: str
    is_certain: bool

    @property
    def note(self) -> str:
        """A sentence with the encoding and some words that depend on it, or "" if it is certain."""
        if self.is_certain:
            return ""
        words = dict.fromkeys(re.findall(r'[^\s,;|"\\\0-\x1f]+', self.content))
        telling = [word for word in words if not word.isascii()] or [*words]
        # A word may be a long key, so keep only what is near its first such character.
        starts = (max(0, _ascii_prefix(word) - 20) for word in telling)
        sample = " ".join(w[at:] for w, at in zip(telling[:_SAMPLE_WORDS], starts, strict=False))
        return tr(
            'Decoded as {encoding}: "{sample}". If that looks wrong, name another encoding'
            " (--encoding).",
            encoding=self.encoding,
            sample="".join(c if c.isprintable() else "?" for c in sample[:_SAMPLE_CHARACTERS]),
        )


def decode(
    data: bytes,
    encoding: str | None = None,
    *,
    errors: str = "strict",
    among: Sequence[str] = SAVED_ENCODINGS,
    is_table: bool = False,
    final: bool = True,
) -> Text:
    """Decode a file: by its byte-order mark, as UTF-8, or else as chardet guesses.

    Args:
        data: The bytes of the file.
        encoding: Takes the place of the guess. One option can so serve all files of a command,
            though only some of them are in a code page.
        errors: What to do with bytes that the encoding lacks, as in `bytes.decode`.
        among: The encodings to guess from.
        is_table: Whether to guess from the cells that aren't ASCII. English headings and numbers
            would outvote the few names among them.
        final: False if `data` is only the beginning, and may end inside a character.

    Raises:
        EncodingError: No encoding fits, or the chosen one doesn't.
    """
    certain = _certain_encoding(data, final)
    chosen = certain or encoding or _guess(_telling_cells(data) if is_table else data, among)
    if chosen is None:
        raise EncodingError("it is not text in a known encoding: save it as UTF-8")
    try:
        content = codecs.getincrementaldecoder(chosen)(errors).decode(data, final)
    except UnicodeError as failure:
        before = data[: getattr(failure, "start", 0)].decode(chosen, "replace")
        line = len(f"{before}.".splitlines())
        advice = "save it as UTF-8" if certain else "name its encoding with --encoding"
        raise EncodingError(f"line {line} is not valid {chosen}: {advice}") from None
    return Text(content, chosen, is_certain=certain is not None)


def decode_table(data: bytes, encoding: str | None) -> Text:
    """Decode a table of names, or raise EncodingError to ask for its encoding."""
    return decode(data, encoding, is_table=True)


def encoding_name(name: str) -> str:
    """Check the value of an `--encoding` option, as the `type` of an argparse argument."""
    try:
        "a".encode(name).decode(name, "replace")
    except LookupError, ValueError:
        problem = f"unknown encoding {name!r}; examples are gbk, big5, cp932, cp1252 and mac-roman"
        raise argparse.ArgumentTypeError(problem) from None
    return name


def _certain_encoding(data: bytes, final: bool) -> str | None:
    for mark, encoding in _BYTE_ORDER_MARKS.items():
        if data.startswith(mark):
            return encoding
    try:
        codecs.getincrementaldecoder("utf-8")().decode(data, final)
    except UnicodeDecodeError:
        return None
    return None if b"\0" in data[:4] else "utf-8"  # English in UTF-16 is valid UTF-8, too


def _guess(data: bytes, among: Sequence[str]) -> str | None:
    if sys.platform == "emscripten":  # a page would have to download chardet
        return None
    import chardet

    found = chardet.detect(data, max_bytes=len(data), include_encodings=among, compat_names=False)
    return found["encoding"]


def _telling_cells(data: bytes) -> bytes:
    """Return the cells that aren't ASCII, one per line. In UTF-16, each has a NUL."""
    cells = re.sub(rb'[,;\t"]', b"\n", data).splitlines(keepends=True)
    return b"".join(cell for cell in cells if not cell.isascii() or b"\0" in cell)


def _ascii_prefix(word: str) -> int:
    return next((at for at, char in enumerate(word) if not char.isascii()), 0)
