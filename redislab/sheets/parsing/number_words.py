"""Read a number that an exercise sheet's answer spells out: "twenty-one", "十二", "1万2千"."""

import re
from contextlib import suppress

_ONES = "zero one two three four five six seven eight nine".split()  # noqa: SIM905
_TEENS = "ten eleven twelve thirteen fourteen fifteen sixteen seventeen eighteen nineteen".split()  # noqa: SIM905
_TENS = "twenty thirty forty fifty sixty seventy eighty ninety".split()  # noqa: SIM905
_BELOW_100 = {word: n for n, word in enumerate(_ONES + _TEENS)} | {
    f"{tens} {ones}".removesuffix(" zero"): 10 * t + n
    for t, tens in enumerate(_TENS, 2)
    for n, ones in enumerate(_ONES)
}
_ENGLISH_SCALES = {"billion": 10**9, "million": 10**6, "thousand": 1000, "hundred": 100}
_WORD = rf"(?:{'|'.join((*_ONES, *_TEENS, *_TENS, *_ENGLISH_SCALES))})\b"
_ENGLISH = re.compile(
    rf"((?:a )?{_WORD}(?:(?: and |[ -]){_WORD})*)(?: point((?: (?:{'|'.join(_ONES)})\b)+))?",
    re.IGNORECASE,
)

_CHINESE_DIGITS = str.maketrans("零一二两兩三四五六七八九", "012223456789")
_CHINESE_SCALES = {"亿": 10**8, "万": 10**4, "千": 1000, "百": 100, "十": 10}
_CHINESE = re.compile(
    r"([零一二两兩三四五六七八九十百千万萬亿億\d]+)(?:[点點]([零一二三四五六七八九]+))?"
)


def spelled_number(text: str) -> tuple[float, str] | None:
    """Return the number that a text begins with, and the rest, if it is spelled out clearly."""
    with suppress(ValueError):
        if found := _ENGLISH.match(text):
            whole = _english(found[1].lower().replace("-", " "))
            decimals = "".join(str(_ONES.index(each)) for each in (found[2] or "").lower().split())
            return float(f"{whole}.{decimals}"), text[found.end() :]
        if (found := _CHINESE.match(text)) and not found[0].isascii():
            decimals = (found[2] or "").translate(_CHINESE_DIGITS)
            whole = _chinese(found[1].replace("萬", "万").replace("億", "亿"))
            return float(f"{whole}.{decimals}"), text[found.end() :]
    return None


def _english(text: str) -> int:
    if text in _BELOW_100:
        return _BELOW_100[text]
    for word, scale in _ENGLISH_SCALES.items():
        head, found, tail = (each.strip() for each in text.partition(word))
        if found:
            low = _english(tail.removeprefix("and ")) if tail else 0
            # "One million two" may mean 1.2 million.
            if not tail or scale // 1000 <= low < scale:
                return (1 if head == "a" else _english(head)) * scale + low
            break
    raise ValueError(text)


def _chinese(text: str) -> int:
    # Two digits in a row, as in 七八, are an estimate.
    if text.isdecimal() or (len(text) == 1 and text != "十"):
        return int(text.translate(_CHINESE_DIGITS))
    for word, scale in _CHINESE_SCALES.items():
        head, found, tail = text.partition(word)
        if found:
            low = _chinese(tail.removeprefix("零")) if tail else 0
            # 一百二 is 120 in speech, but may be a slip for 一百零二.
            if low < scale and (not tail or tail[0] == "零" or 10 * low >= scale):
                return (1 if not head and word == "十" else _chinese(head)) * scale + low
            break
    raise ValueError(text)
