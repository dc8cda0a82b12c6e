"""Normalize the characters that input methods and word processors put into answers and code."""

import re
import unicodedata

from redislab.i18n import ENGLISH, current_language, tr

_PUNCTUATION = str.maketrans(
    {
        **dict.fromkeys("\u201c\u201d\u201e\u300c\u300d\u300e\u300f", '"'),
        **dict.fromkeys("\u2018\u2019", "'"),
        **dict.fromkeys("\u2010\u2013\u2212", "-"),
        **dict.fromkeys("\u200b\ufeff"),
        "\u3002": ".",
        "\u3010": "[",
        "\u3011": "]",
    }
)
_LABEL = re.compile(r"^(?:answer *:|答案?[是为]? *:?) *", re.IGNORECASE)


def half_width(text: str) -> str:
    """Replace full-width characters and typographic punctuation with ASCII."""
    # Superscripts and fractions stay, because NFKC would turn 10² into 102.
    letters = (
        each if unicodedata.category(each) == "No" else unicodedata.normalize("NFKC", each)
        for each in unicodedata.normalize("NFC", text)
    )
    return "".join(letters).translate(_PUNCTUATION)


def bare_answer(text: str) -> str:
    """Return a short answer in half-width characters, without quotes or a label like "Answer:"."""
    return _LABEL.sub("", half_width(text).strip().rstrip(";").strip("\"' "))


def full_width_character(text: str) -> str:
    """Describe the first character that an input method put in place of ASCII, or return ""."""
    for each in text:
        if not each.isascii() and (meant := half_width(each)).isascii():
            name = _character_name(each)
            return tr(
                "the character U+{code:04X} ({name}) in place of {meant!r}",
                code=ord(each),
                name=name,
                meant=meant,
            )
    return ""


def unusual_character(text: str) -> str:
    """Describe the first character outside of comments that is not ASCII, or return ""."""
    for number, line in enumerate(text.split("\n"), 1):
        if found := re.search(r"[^\x00-\x7f]", re.sub(r"(?:^|[ \t])#.*", "", line)):
            name = _character_name(found[0])
            return tr(
                "line {line} has the character U+{code:04X} ({name})",
                line=number,
                code=ord(found[0]),
                name=name,
            )
    return ""


def half_width_advice(text: str) -> str:
    """List all that an input method typed in place of ASCII, for readers of a translation."""
    wide = [x for x in dict.fromkeys(text) if not x.isascii() and half_width(x).isascii()]
    typed = " ".join(each for each in wide if each.isprintable())
    if not typed or current_language() == ENGLISH:
        return ""
    return tr("Try the half-width {meant} for {typed}.", typed=typed, meant=half_width(typed))


def curly_quote_advice(text: str) -> str:
    """Say how to type straight quotes if a text has curly ones, as phones type by default."""
    if not re.search("[\u2018\u2019\u201c\u201d]", text):
        return ""
    return tr("Use straight quotes. On a phone, hold the quote key to choose them.")


def _character_name(character: str) -> str:
    """Return a character's Unicode name, or the character where the name wouldn't help."""
    if character == "\N{IDEOGRAPHIC SPACE}":
        return tr("ideographic space")
    name = unicodedata.name(character, "unnamed").lower()
    # The names are English, and that of a Chinese character only repeats its code.
    is_unhelpful = name.startswith("cjk") or current_language() != ENGLISH
    return character if is_unhelpful and character.isprintable() else name
