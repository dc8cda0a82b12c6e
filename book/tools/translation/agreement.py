"""Check that a translation agrees with its English in everything that isn't wording."""

import re
from collections import Counter
from collections.abc import Iterator

from markdown_it import MarkdownIt

from redislab.i18n.code import PLURAL_SUFFIX

_PLACEHOLDER = re.compile(r"\{\{|\}\}|(\{[^{}]*\})(?!`)")
_ROLE = re.compile(r"\{(term|doc|py:\w+)\}`(?:[^`<]*<([^`>]*)>|([^`]*))`")
_CODE = re.compile(r"`+[^`]+`+")
_MATH = re.compile(r"(?<![\w$])\$[^$\s](?:[^$]*[^$\s])?\$(?![A-Za-z0-9])", re.ASCII)
_LINK = re.compile(r"\]\(((?:[^()\s]|\([^()\s]*\))*)\)")
_TAG = re.compile(r"<!--.*?-->|</?[a-z]+(?: [^<>]*)?>")
_NUMBER = re.compile(r"\d+(?:[.,]\d+)*")
_SCALES = {"million": 1e6, "billion": 1e9, "万": 1e4, "亿": 1e8}
_SCALED_NUMBER = re.compile(rf"(?<![\d.,])(\d+(?:\.\d+)?) ?({'|'.join(_SCALES)})")
_NUMBER_WORDS = {
    word: str(value)
    for words in (
        "zero one two three four five six seven eight nine ten eleven twelve",
        "no first second third fourth fifth sixth seventh eighth ninth tenth",
        (
            "none january february march april may june july august september october november"
            " december"
        ),
        "nothing a twice",
        "- an",
    )
    for value, word in enumerate(words.split())
} | {"fifteen": "15", "twenty": "20", "thirty": "30", "sixty": "60", "hundred": "100"}
"""English words that a translation may write as digits."""

_MARKDOWN = MarkdownIt("commonmark")


def disagreements(english: str, translation: str, kind: str) -> Iterator[str]:
    """Yield a description of each difference in placeholders, code, links, markup and numbers."""
    ours, theirs = _parts(english, kind), _parts(translation, kind)
    words = re.findall("[a-z]+", english.lower())
    for what, expected in ours.items():
        lost, added = expected - theirs[what], theirs[what] - expected
        if what == "placeholder":
            lost = Counter(each for each in lost if not each.startswith("{" + PLURAL_SUFFIX))
        elif what == "number":
            added -= Counter(_NUMBER_WORDS.get(word, "") for word in words)
        yield from (f"lacks the {what} {each}" for each in lost)
        yield from (f"adds the {what} {each}" for each in added)
    if kind == "markdown":
        if _stray_emphasis(translation) > _stray_emphasis(english):
            yield "shows a raw * or _; keep punctuation outside the markers, or add a space"
        if "\n" in translation:
            yield "has a line break"


def numbers_in(text: str) -> set[str]:
    """Return a text's numbers. Chinese counts in ten thousands, so 1.2 million equals 120 万."""
    text = _SCALED_NUMBER.sub(lambda found: f" {float(found[1]) * _SCALES[found[2]]:,.0f} ", text)
    return set(_NUMBER.findall(text))


def _parts(text: str, kind: str) -> dict[str, Counter[str]]:
    """Return the parts of a text that a translation must keep, by what they are."""
    parts: dict[str, Counter[str]] = {}

    def take(what: str, pattern: re.Pattern[str], *, repeats: bool = False) -> None:
        nonlocal text
        found = [each[each.lastindex or 0] for each in pattern.finditer(text)]
        parts[what] = Counter(found if repeats else set(found))
        text = pattern.sub(" ", text)

    if kind == "markdown":
        take("link target", _ROLE)
        take("code", _CODE)
        take("formula", _MATH)
        take("link", _LINK, repeats=True)
        take("tag", _TAG, repeats=True)
        take("marker", re.compile(r"\*\*|(?<!\\)\|"), repeats=True)
    else:
        take("placeholder", _PLACEHOLDER)
        parts["brace"] = Counter(re.findall("[{}]", text))
        take("code", _CODE)
        take("link", _LINK, repeats=True)
    parts["number"] = Counter(numbers_in(text))
    return parts


def _stray_emphasis(text: str) -> int:
    """Count the emphasis markers that a page would show as they are."""
    tokens = _MARKDOWN.parseInline(_MATH.sub("x", text))[0].children or []
    shown = " ".join(token.content for token in tokens if token.type == "text")
    return shown.count("*") + shown.count("_")
