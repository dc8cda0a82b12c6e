"""Parse a number in an exercise sheet's answer: "7,3 s", "about 1,250 writes", "360万".

Every word around the number has to be known, because an unknown one may change its value.
"""

import re
from typing import Literal

from redislab.i18n import tr, trc
from redislab.i18n.typed_text import bare_answer
from redislab.sheets.parsing.number_words import spelled_number

Bound = Literal["", "lower", "upper"]
"""Whether a question asks for the least value that works, or for the greatest."""

_SECONDS_PER_UNIT = {
    **dict.fromkeys(("us", "μs", "microsecond", "微秒"), 1e-6),
    **dict.fromkeys(("ms", "msec", "milli", "millisecond", "毫秒"), 1e-3),
    **dict.fromkeys(("s", "sec", "second", "秒", "秒钟", "秒鐘"), 1.0),
    **dict.fromkeys(("min", "minute", "分", "分钟", "分鐘"), 60.0),
    **dict.fromkeys(("h", "hour", "小时", "小時"), 3600.0),
}
_BYTES_PER_UNIT = {
    **dict.fromkeys(("b", "byte", "字节", "字節", "位元組"), 1.0),
    **dict.fromkeys(("kb", "kilobyte"), 1e3),
    **dict.fromkeys(("m", "mb", "meg", "megabyte", "兆", "兆字节"), 1e6),
    **dict.fromkeys(("g", "gb", "gig", "gigabyte", "吉字节"), 1e9),
    "kib": 2.0**10,
    "mib": 2.0**20,
    "gib": 2.0**30,
}
# In redis.conf, these are powers of two.
_REDIS_SIZES = {"kb": 2.0**10, "mb": 2.0**20, "gb": 2.0**30}
_MULTIPLIERS = {
    **dict.fromkeys(("hundred", "百"), 1e2),
    **dict.fromkeys(("k", "thousand", "千"), 1e3),
    **dict.fromkeys(("w", "万", "萬"), 1e4),
    **dict.fromkeys(("m", "million"), 1e6),
    **dict.fromkeys(("亿", "億"), 1e8),
    "billion": 1e9,
}
# The names of counted things, with the Chinese measure words.
_COUNTED = frozenset(
    """
    client command connection entry entrie hit invoice item key node order page payment port query
    querie read replica req request server time user write acknowledged cache database lost
    次 个 個 条 條 台 笔 号 端口 键 写 写入 写操作 查询 请求 命中 副本 从库 节点 从节点
    客户端 连接 订单 主节点 服务器 读 读取 命令 页 页面 记录 缓存 数据库
    """.split()  # noqa: SIM905
)
_RATE = re.compile(r"(?:/|\bper |\ba |每) ?(?:s|sec|second|秒)$|^[qrt]ps$", re.IGNORECASE)
_CHINESE_WORDS = sorted(
    (w for w in (*_SECONDS_PER_UNIT, *_BYTES_PER_UNIT, *_MULTIPLIERS, *_COUNTED) if w >= "\u4e00"),
    key=len,
    reverse=True,
)
_WORD = re.compile(rf"{'|'.join(_CHINESE_WORDS)}|[a-zA-Zμ]+|[^\s.()]")

_FILLER = re.compile(
    r"^(?:(?:about|around|roughly|approx(?:imately)?|circa|ca)\.?|[~≈]=?"
    r"|(?:[一总]?共|需?要|约等于|大?[约約]|大概|差不多)[为是有]?)\s*|(?:左右|之?[前后])\.?$",
    re.IGNORECASE,
)
_BOUNDS = {
    "lower": r"^(?:≥|>=|at least|no less than|(?:需要)?[至最]少|不[少小低]于)"
    r"|(?:or more|及?以上)\.?$",
    "upper": r"^(?:≤|<=|at most|no more than|up to|[至最]多|最大|不超过|不大于)"
    r"|(?:or less|及?以[下内])\.?$",
}
_QUANTITY = re.compile(
    r"(?P<digits>[-+]?(?:\d[\d.,_' ]*)?[.,]?\d)(?P<exponent>e[-+]?\d+)?(?P<words>\D*)",
    re.IGNORECASE,
)
# An alternative, or a factor in parentheses, is not a remark that can be skipped.
_SECOND_THOUGHT = re.compile(r"\bor\b|或|\( *[x\u00d7*]", re.IGNORECASE)
# A calculation or a share in parentheses after the result.
_REMARK = re.compile(r"(?<=[\w.]) *\([^()]*\d *(?:[*/+\u00d7] *\d|%)[^()]*\)$")
# A name or a calculation before the result, but not "hits=13, misses=" or "13 (n=".
_TERMS = r"(?:[^=<>!,;()]|,(?=\d{3})|\((?:[^=()]|\([^=()]*\))*\))*"
_DERIVATION = re.compile(rf"^{_TERMS}=(?:(?=[^=]*[-+*/\u00d7÷]){_TERMS}=)*\s*")
_PORT_PREFIX = re.compile(r"^(?:(?:port|端口号?[为是]?)\s*:?|redis-|[\w.]*:)\s*", re.IGNORECASE)


def parse_quantity(text: str, unit: str, *, whole: bool, bound: Bound = "") -> float:
    """Return the number in a text, converted to `unit`.

    Args:
        text: One number, with or without a unit.
        unit: "s", "ms", "bytes", "kB", "GB", "port", or the name of the things counted.
        whole: Whether a whole number is expected, so that "1,250" is not a decimal fraction.
        bound: The kind of bound that is asked for. With "upper", "≤3" means 3.

    Raises:
        ValueError: The text is not one number, or its unit measures something else.
    """
    plain = bare_answer(text)
    if bound:
        plain = re.sub(_BOUNDS[bound], "", plain, flags=re.IGNORECASE).strip()
    if _SECOND_THOUGHT.search(plain):
        raise ValueError(tr("{text!r} is not a number", text=text[:40]))
    if unit.endswith(" a second"):
        plain = re.sub(r"^(大?[约約])? *每秒钟? *", "", plain)
    plain = _FILLER.sub("", _DERIVATION.sub("", _REMARK.sub("", plain)))
    if spelled := spelled_number(plain):
        number, words = spelled
        return number * _factor(words, unit)
    found = _QUANTITY.fullmatch(_PORT_PREFIX.sub("", plain) if unit == "port" else plain)
    if found is None:
        raise ValueError(tr("{text!r} is not a number", text=text[:40]))
    factor = _factor(found["words"], unit)
    # The sheets use a comma as the thousands separator. Only in large units could 1,250 mean 1.25.
    has_thousands = factor == 1 and (whole or unit not in {"s", "GB"})
    digits = _with_decimal_point(found["digits"], has_thousands=has_thousands)
    try:
        return float(digits + (found["exponent"] or "")) * factor
    except ValueError:
        raise ValueError(tr("{text!r} is not a number", text=text[:40])) from None


def unit_name(unit: str) -> str:
    """Return the word for a unit in the current language, which `parse_quantity` can read."""
    return {
        "s": trc("unit of an answer", "s"),
        "ms": trc("unit of an answer", "ms"),
        "bytes": trc("unit of an answer", "bytes"),
        "port": trc("unit of an answer", "port"),
        "clients": trc("unit of an answer", "clients"),
        "hits": trc("unit of an answer", "hits"),
        "keys": trc("unit of an answer", "keys"),
        "queries": trc("unit of an answer", "queries"),
        "replicas": trc("unit of an answer", "replicas"),
        "writes": trc("unit of an answer", "writes"),
        "requests a second": trc("unit of an answer", "requests a second"),
    }.get(unit, unit)


def words_in(text: str) -> list[str]:
    """Split a text into words, keeping Chinese units together."""
    return _WORD.findall(text)


def _with_decimal_point(written: str, *, has_thousands: bool) -> str:
    """Normalize a number's text: drop thousands separators, and use a decimal point."""
    if re.search(r" (?!\d{3}(?!\d))|\d{4},? ", written):
        raise ValueError(tr("{text!r} is not one number", text=written[:40]))
    digits = re.sub(r"[_' ]", "", written)
    # Chinese also groups digits by four.
    ambiguous = r"[1-9]\d{0,3},\d{4}" if has_thousands else r"[1-9]\d{0,2},\d{3}"
    if re.fullmatch(rf"[-+]?{ambiguous}", digits):
        point, none = digits.replace(",", "."), digits.replace(",", "")
        raise ValueError(
            tr(
                "{digits} can be read in two ways: write {fraction} or {whole}",
                digits=digits,
                fraction=point,
                whole=none,
            )
        )
    if re.fullmatch(r"[-+]?[1-9]\d{0,2}(,\d{3})+(\.\d+)?", digits):
        return digits.replace(",", "")
    if re.fullmatch(r"[-+]?[1-9]\d{0,2}((\.\d{3}){2,}|(\.\d{3})+,\d+)", digits):
        digits = digits.replace(".", "")
    return digits.replace(",", ".")


def _factor(words: str, unit: str) -> float:
    """Return the conversion factor for the words that follow a number."""
    target = _singular(unit)
    sizes = next((each for each in (_SECONDS_PER_UNIT, _BYTES_PER_UNIT) if target in each), {})
    rest = _WORD.findall(_RATE.sub("", words.strip(". ")) if unit.endswith(" a second") else words)
    factor = 1.0
    while rest and (word := _singular(rest[0])) in _MULTIPLIERS:
        # Before a unit of time or size, a lone letter is likely a typo for "ms" or "kB".
        if sizes and unit != "bytes" and word in {"k", "m", "w"}:
            break
        factor *= _MULTIPLIERS[word]
        del rest[0]
    if not sizes and all(_singular(each) in {*_COUNTED, target} for each in rest):
        return factor
    match [each for each in rest if each not in {"个", "個"}]:
        case []:
            return factor
        case [name] if unit == "bytes" and name in _REDIS_SIZES:
            return factor * _REDIS_SIZES[name]
        case [name] if _singular(name) in sizes:
            return factor * sizes[_singular(name)] / sizes[target]
    raise ValueError(
        tr(
            "the answer must be in {unit}, not in {other}",
            unit=unit_name(unit),
            other=words.strip(". ")[:20],
        )
    )


def _singular(word: str) -> str:
    lower = word.casefold()
    return lower.removesuffix("s") if len(lower) > 2 else lower
