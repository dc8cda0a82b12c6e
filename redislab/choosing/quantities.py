"""Parse quantities as people type them: "64 GB", "1.5M", "200k/s", "1h 30m", "$0.50/hr", "2x".

Chinese units, the multipliers 万 and 亿, and full-width characters are accepted in every language.

The views' `static/choosing-input.js` does the same in a browser, and a test compares the two.
"""

import math
import re

from redislab.choosing.formatting import ANY
from redislab.i18n import trc

_LARGEST = 1e15
_SMALLEST = 1e-9
_FULL_WIDTH = {code: code - 0xFEE0 for code in range(0xFF01, 0xFF5F)} | str.maketrans("。￥", ".¥")
_UNIT_NAME = r"[a-z]+|[\u4e00-\u9fff]+"
_CURRENCY = r"(?:us|ca?|au?)?\$|[€£¥₹]|usd|eur|gbp|chf|cad|aud|jpy|cny|inr"
_QUANTITY = re.compile(
    r"(?:[~≈≤]|<=?|about|around|roughly|approx\.?|under|up to|at most|max"
    r"|大?约|大概|最多|至多|不超过)? ?"
    rf"([-+]?)({_CURRENCY})? ?([0-9.](?:[0-9.,_'\u2019]| (?=[0-9]))*)(e[-+]?[0-9]+)? ?(.*)"
)
# 1,234.5, 1 234.5, 1'234.5 or 1,23,456. This is tried first, so "1,500" is 1500 and "1.500" is 1.5.
_DECIMAL_POINT = re.compile(
    r"(?:[1-9][0-9]{0,2}(?:,[0-9]{2})*(?:[,_ '\u2019][0-9]{3})+|[0-9]+)(?:\.[0-9]*)?|\.[0-9]+"
)
# 1,5, 1.234,5 or 1.000.000
_DECIMAL_COMMA = re.compile(r"(?:[1-9][0-9]{0,2}(?:[._ '\u2019][0-9]{3})+|[0-9]+)(?:,[0-9]+)?")

_BYTES = {
    **dict.fromkeys(("b", "byte", "bytes", "字节"), 1.0),
    **dict.fromkeys(("meg", "megs", "兆", "兆字节"), 1e6),
    **dict.fromkeys(("gig", "gigs", "个g"), 1e9),
    **{
        prefix + ending: 1000.0**power
        for power, prefix in enumerate(("kilo", "mega", "giga", "tera", "peta"), start=1)
        for ending in ("byte", "bytes")
    },
    **{
        prefix + ending: float(base**power)
        for power, prefix in enumerate("kmgtp", start=1)
        for ending, base in (("", 1000), ("b", 1000), ("i", 1024), ("ib", 1024))
    },
}
_MONTH = 730 * 3600.0  # a twelfth of a year, as cloud providers count it
_SECONDS = {
    **dict.fromkeys(("ms", "msec", "millisecond", "milliseconds", "毫秒"), 0.001),
    **dict.fromkeys(("s", "sec", "secs", "second", "seconds", "秒", "秒钟"), 1.0),
    **dict.fromkeys(("m", "min", "mins", "minute", "minutes", "分", "分钟"), 60.0),
    **dict.fromkeys(("h", "hr", "hrs", "hour", "hours", "hourly", "时", "小时", "个小时"), 3600.0),
    **dict.fromkeys(("d", "day", "days", "daily", "天", "日"), 86_400.0),
    **dict.fromkeys(("w", "wk", "week", "weeks", "weekly", "周", "星期"), 604_800.0),
    **dict.fromkeys(("mo", "mon", "month", "months", "monthly", "月", "个月"), _MONTH),
    **dict.fromkeys(("y", "yr", "year", "years", "yearly", "annually", "年"), 12 * _MONTH),
}
_MULTIPLIERS = {
    **dict.fromkeys(("k", "thousand"), 1e3),
    **dict.fromkeys(("m", "mil", "million"), 1e6),
    **dict.fromkeys(("b", "bn", "billion"), 1e9),
    "trillion": 1e12,
}
_MULTIPLIER = re.compile(rf"({'|'.join(_MULTIPLIERS)})\b ?(.*)", re.ASCII)
# Unlike "k" and "m", these may also precede a unit of size or time.
_CHINESE_MULTIPLIER = re.compile(r"([十百千]?)(万?)(亿?) ?(.*)")
_CHINESE_FACTORS = {"": 1, "十": 10, "百": 100, "千": 1000, "万": 10**4, "亿": 10**8}
_PERIOD = rf" ?(?:(?:/ ?|per |每|an? |(?=[a-z]+ly$))({_UNIT_NAME}))?"
_RATE = re.compile(
    r"(?:(?:request|req|read|write|op|operation|command)s?|queries|[qrtw]ps"
    r"|[次个条]?(?:请求|读取?|写入?|操作|命令)?)" + _PERIOD
)
_PER_SERVER = re.compile(r" ?(?:(?:/ ?|per )(?:server|machine|node|instance)\b|[/每]台)")
_MONEY = re.compile(
    rf"(?:{_CURRENCY}|rmb|(?:dollar|euro|pound)s?|[美欧]?元|块钱?|(¢|cents?))?{_PERIOD}"
)
_DURATION_PART = re.compile(rf"({_UNIT_NAME}),? ?(?:and )?([0-9].*)")
_TIMES = ("x", "\u00d7", "times", "倍")
# What may follow a count, besides the name of its unit.
_COUNT_WORDS = {
    "cores": ("cpu", "cpus", "vcpu", "vcpus", "核", "个", "个核", *_TIMES),
    "people": ("person", "engineer", "engineers", "人", "个", "个人", "名", *_TIMES),
    "replicas": ("个", "个从节点", *_TIMES),
    "nodes": ("个", "个节点", *_TIMES),
    "servers": ("台", "台服务器", *_TIMES),
    "writes": ("次", "条", "次写入"),
}
_ANY_WORDS = {"any", "all", "unlimited", "no limit", "任意", "全部", "不限", "无限制"}
_ZERO_WORDS = {"none", "zero", "零", "无", "没有"}
_GROWTH_WORDS = {
    **dict.fromkeys(("same", "不变"), "1x"),
    **dict.fromkeys(("double", "twice", "两倍", "翻倍", "翻一番"), "2x"),
    **dict.fromkeys(("triple", "三倍"), "3x"),
}
# Word orders that are rewritten, so that the number comes first and its unit last.
_REWRITES = (
    (r"^[x\u00d7] ?([0-9.,]+)$", r"\1x"),
    (r" ?(?:左右|以内)$", ""),
    (r"^增[长加] ?([0-9.,]+ ?%)$", r"+\1"),
    (r"^每(秒|分钟|小时|天|周|月|年) ?(.+)$", r"\2/\1"),
    (r"^([^0-9.]*[0-9]+)万([1-9])(?:千|(?![0-9.,十百]))", r"\1.\2万"),  # 1万5 is 15,000
)
# A Chinese numeral below 100, or "half", at the start of a quantity.
_NUMERAL = re.compile(
    r"^(大?约|大概|最多|至多|不超过)?(半|两|[二三四五六七八九]?十[一二三四五六七八九]?|[一二三四五六七八九])"
    r"(?! ?[0-9.,十])"
)
_NUMERALS = {**{digit: n for n, digit in enumerate("一二三四五六七八九", 1)}, "两": 2, "半": 0.5}
_EXAMPLES = {
    "GB": "64 GB or 500 MB",
    "bytes": "500 bytes or 2 kB",
    "s": "30 s or 5 min",
    "/s": "2,000 or 200k/s",
    "money": "500, 20k or $0.50/hr",
    "writes": "1,000, 1.5M or any",
}


def parse_quantity(text: str, unit: str, base: float | None = None) -> float:
    """Return the amount that a text stands for, converted to `unit`.

    Args:
        text: A number, optionally with a multiplier or a unit. A bare number is in `unit`.
        unit: The unit of a rule, such as "GB", "s", "/s" or "writes". Money is per month, and
            currencies are not converted.
        base: The amount that "2x" and "+50%" refer to. Without it, they are rejected.

    Raises:
        ValueError: The text is not such a quantity; the message names the cause.
    """
    typed = " ".join(text.translate(_FULL_WIDTH).lower().split())
    advice = f"Try {_EXAMPLES.get(unit, 'a plain number')}."
    if not typed:
        raise ValueError(f"Enter a value. {advice}")
    if unit in {"writes", "money"} and typed in _ANY_WORDS:
        return ANY
    if unit in {"writes", "people"} and typed in _ZERO_WORDS:
        return 0
    # Chinese engineers write 10w for 10万. To others, and in a duration, "w" is writes or weeks.
    if unit != "s" and trc("what w means after a number", "w") == "万":
        typed = re.sub(r"(?<=[0-9]) ?w(?=[qt]ps|[^a-z]|$)", "万", typed)
    match = _QUANTITY.fullmatch(_number_first(typed))
    if not match:
        raise ValueError(f'"{text.strip()}" doesn\'t start with a number. {advice}')
    sign, currency, digits, exponent, suffix = match.groups("")
    if sign == "-":
        raise ValueError("The value can't be negative.")
    if currency and unit != "money":
        raise ValueError(f"This value isn't an amount of money. {advice}")
    number = float(_plain_digits(digits) + exponent)
    if base is not None and suffix in _TIMES:
        amount = base * number
    elif base is not None and (percent := re.fullmatch(r"%( more| growth)?", suffix)):
        if not sign and not percent[1]:
            raise ValueError(f'"{digits}%" is ambiguous. For growth, type +{digits}%.')
        amount = base + base * number / 100
    elif unit == "s" and (part := _DURATION_PART.fullmatch(suffix)) and part[1] in _SECONDS:
        if part[2].isdecimal():
            raise ValueError(f'"{part[2]}" needs a unit. {advice}')
        amount = number * _SECONDS[part[1]] + parse_quantity(part[2], unit)
    elif scale := _scale(suffix, unit):
        amount = number * scale[0] / scale[1]
    else:
        if unit == "writes" and suffix in _SECONDS:
            advice = "Multiply the seconds by your peak writes."
        raise ValueError(f'"{suffix}" isn\'t a unit for this value. {advice}')
    if amount > _LARGEST or 0 < amount < _SMALLEST:
        raise ValueError(f"That is too {'large' if amount > 1 else 'small'} to plan with.")
    return amount


def _number_first(typed: str) -> str:
    """Rewrite texts such as "double" and "x2" as a number with a suffix."""
    typed = _GROWTH_WORDS.get(typed, typed)
    for pattern, replacement in _REWRITES:
        typed = re.sub(pattern, replacement, typed)
    return _NUMERAL.sub(lambda found: str(_numeral_value(found[2])), typed)


def _numeral_value(numeral: str) -> float:
    tens, ten, ones = numeral.rpartition("十")
    return (10 * _NUMERALS.get(tens, 1) if ten else 0) + _NUMERALS.get(ones, 0)


def _plain_digits(digits: str) -> str:
    """Remove the thousands separators from a number, and turn a decimal comma into a point."""
    if _DECIMAL_POINT.fullmatch(digits):
        return re.sub("[^0-9.]", "", digits)
    if _DECIMAL_COMMA.fullmatch(digits):
        return re.sub("[^0-9,]", "", digits).replace(",", ".")
    raise ValueError(
        f'"{digits}" is ambiguous. Use a point for decimals and commas for thousands: 1,234.5.'
    )


def _scale(suffix: str, unit: str) -> tuple[float, float] | None:
    """Return the factor and divisor that convert a suffix to `unit`, or None if it doesn't fit."""
    match = _CHINESE_MULTIPLIER.fullmatch(suffix)
    assert match, "every part is optional"
    *words, rest = match.groups()
    scale = _unit_scale(rest, unit)
    return scale and (math.prod(_CHINESE_FACTORS[word] for word in words) * scale[0], scale[1])


def _unit_scale(suffix: str, unit: str) -> tuple[float, float] | None:
    """Like `_scale`, for a suffix without a Chinese multiplier."""
    if not suffix:
        return 1, 1
    if unit in {"GB", "bytes"}:
        return (_BYTES[suffix], 1e9 if unit == "GB" else 1) if suffix in _BYTES else None
    if unit == "s":
        return (_SECONDS[suffix], 1) if suffix in _SECONDS else None
    match = _MULTIPLIER.fullmatch(suffix)
    factor, rest = (_MULTIPLIERS[match[1]], match[2]) if match else (1, suffix)
    if unit == "/s":
        rate = _RATE.fullmatch(rest)
        period = _SECONDS.get(rate[1] or "s") if rate else None
        return (factor, period) if period else None
    if unit == "money":
        price = _MONEY.fullmatch(_PER_SERVER.sub("", rest, count=1).strip())
        # In a price, "/m" means a month rather than a minute.
        period = price and (_MONTH if price[2] in {None, "m"} else _SECONDS.get(price[2]))
        return (factor * _MONTH, period * (100 if price[1] else 1)) if price and period else None
    return (factor, 1) if rest in {"", unit, unit[:-1], *_COUNT_WORDS.get(unit, ())} else None
