"""Format figures for people: "15 minutes", "43,000 requests a second", "3.75 GB".

The views' `static/choosing-plans.js` has the same formatting for a page without Python, and a test
compares the two. This module therefore rounds half up, as JavaScript does.
"""

import math
import re
from collections.abc import Callable, Mapping

from redislab.i18n import UNTRANSLATED_MARK, join_sentences, tr, tr_label, trc, trn

ANY = 1e12
"""A lost-write limit of this size or more means that any loss is acceptable, as for a cache."""

_TIME_UNITS = ((86_400, "days"), (3600, "hours"), (60, "minutes"), (1, "seconds"))
"""The length in seconds and the name of each time unit, largest first."""
_WORDS_FROM = 1e6
"""The smallest number that is written with a word, such as "million"."""
_CLOSE_RATIO = 1.02
"""Below this ratio, two texts may name the same amount, as "2 days" and "48 hours" do."""
_MAX_DECIMALS = 12
_COUNTED: dict[str, Callable[[float, str], str]] = {
    "days": lambda n, text: trn("{number} day", "{number} days", n, number=text),
    "hours": lambda n, text: trn("{number} hour", "{number} hours", n, number=text),
    "minutes": lambda n, text: trn("{number} minute", "{number} minutes", n, number=text),
    "seconds": lambda n, text: trn("{number} second", "{number} seconds", n, number=text),
    "bytes": lambda n, text: trn("{number} byte", "{number} bytes", n, number=text),
    "cores": lambda n, text: trn("{number} core", "{number} cores", n, number=text),
    "keys": lambda n, text: trn("{number} key", "{number} keys", n, number=text),
    "masters": lambda n, text: trn("{number} master", "{number} masters", n, number=text),
    "nodes": lambda n, text: trn("{number} node", "{number} nodes", n, number=text),
    "people": lambda n, text: trn("{number} person", "{number} people", n, number=text),
    "processes": lambda n, text: trn("{number} process", "{number} processes", n, number=text),
    "proxies": lambda n, text: trn("{number} proxy", "{number} proxies", n, number=text),
    "replicas": lambda n, text: trn("{number} replica", "{number} replicas", n, number=text),
    "Sentinels": lambda n, text: trn("{number} Sentinel", "{number} Sentinels", n, number=text),
    "servers": lambda n, text: trn("{number} server", "{number} servers", n, number=text),
    "shards": lambda n, text: trn("{number} shard", "{number} shards", n, number=text),
    "writes": lambda n, text: trn("{number} write", "{number} writes", n, number=text),
}
"""For each unit that is counted, a function of the count and its formatted number."""


def format_number(value: float, decimals: int | None = None) -> str:
    """Format a number with at most three significant digits, or as an integer from 100 up.

    With `decimals`, round it to that many instead, and use no word such as "million".
    """
    if math.isinf(value):
        return tr("infinitely many")
    if decimals is None and value >= _WORDS_FROM:
        size, word = max(each for each in _number_words() if each[0] <= value)
        return join_sentences([format_number(value / size), word])
    digits = _usual_decimals(value) if decimals is None else decimals
    rounded = _round_half_up(value * 10**digits) / 10**digits
    if digits == 0:
        return f"{rounded:,.0f}"
    return f"{rounded:,.{digits}f}".rstrip("0").rstrip(".")


def format_figure(value: float, unit: str, decimals: int | None = None) -> str:
    """Format a figure with its unit.

    Args:
        value: The figure.
        unit: "s", "GB", "GB/s", "/s", "money", or the plural name of what is counted.
        decimals: If given, the figure stays in `unit`, and is rounded to this many decimals.
    """
    number = format_number(value, decimals)
    if unit == "s":
        return _time(value) if decimals is None else format_figure(value, "seconds", decimals)
    if unit == "GB":
        if decimals is not None:
            return f"{number} GB"
        if value >= 1000:
            return f"{format_number(value / 1000)} TB"
        return f"{number} GB" if value >= 0.995 else f"{format_number(value * 1000)} MB"
    if unit == "GB/s":
        return f"{format_figure(value, 'GB', decimals)}/s"
    if unit == "/s":
        return tr("{number} requests a second", number=number)
    if unit in {"money", ""}:
        return number
    if unit == "writes" and value >= ANY:
        return tr("any number of writes")
    if unit in _COUNTED:
        return _COUNTED[unit](min(value, ANY), number)
    return f"{number} {unit}" if value != 1 else f"1 {unit[:-1]}"


def distinguishing_decimals(figure: float, most: float, unit: str) -> int | None:
    """Return the `decimals` that tell a figure from its limit; None if the usual text does."""
    is_same_text = format_figure(figure, unit) == format_figure(most, unit)
    if most >= ANY or not (is_same_text or figure < most * _CLOSE_RATIO):
        return None
    for decimals in range(_usual_decimals(most), _MAX_DECIMALS):
        if format_number(figure, decimals) != format_number(most, decimals):
            return decimals
    return _MAX_DECIMALS


def fill_text(template: str, figures: Mapping[str, str]) -> str:
    """Translate a text of a rules file, unless it is a reader's own, and fill in its figures."""
    # Whether a figure needs spaces around it depends on the script that it is in.
    parts = re.split(r"(?<=\S) (?=\{)|(?<=\}) (?=\S)", tr_label(template))
    return join_sentences(part.format_map(figures) for part in parts)


def _number_words() -> list[tuple[float, str]]:
    """Return the sizes that have a word. English has one every three digits, Chinese every four."""
    words = trc("a word or - for each power of ten", "- - - - - million - - billion - - trillion")
    powers = enumerate(words.removeprefix(UNTRANSLATED_MARK).split(), start=1)
    return [(10.0**power, word) for power, word in powers if word != "-"]


def _usual_decimals(value: float) -> int:
    return 0 if value >= 99.95 else 1 if value >= 9.995 else 2


def _round_half_up(value: float) -> float:
    """Round to an integer like JavaScript's `Math.round`; leave infinity and NaN unchanged."""
    return math.floor(value + 0.5) if math.isfinite(value) else value


def _time(seconds: float) -> str:
    """Format a duration in the largest unit that fits at least twice, or in seconds."""
    for size, name in _TIME_UNITS:
        if seconds >= 2 * size or size == 1:
            count = seconds / size if seconds < 10 * size else _round_half_up(seconds / size)
            amount = format_number(count)
            return _COUNTED[name](1 if amount == "1" else min(count, ANY), amount)
    raise AssertionError("the last unit is the second")
