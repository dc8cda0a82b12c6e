"""Parse integer and float arguments as Redis does (`getLongLongFromObject`, `src/util.c`)."""

import re
from math import inf, isinf, isnan

from redislab.engine.errors import NOT_FLOAT, NOT_INTEGER, CommandError
from redislab.engine.values import INT64_MAX, INT64_MIN

_NUMERIC_PREFIX = re.compile(rb"[+-]?[\d.]")  # a number spelled out, not `inf`
_NONZERO_PREFIX = re.compile(rb"[+-]?[0.]*[1-9]")
_HEX_PREFIX = re.compile(rb"[+-]?0[xX]")


def parse_int(text: bytes | bytearray, message: str = NOT_INTEGER) -> int:
    """A signed 64-bit integer in canonical decimal digits.

    Raises:
        CommandError: with `message`, for anything else: spaces, a plus sign, leading zeros, more
            than 64 bits.
    """
    try:
        number = int(text)
    except ValueError:
        raise CommandError(message) from None
    if b"%d" % number != text or not INT64_MIN <= number <= INT64_MAX:
        raise CommandError(message)
    return number


def parse_ranged(text: bytes, minimum: int, maximum: int, message: str) -> int:
    """Parse an integer within bounds; raise `message` if it is out of range or not an integer."""
    number = parse_int(text, message)
    if not minimum <= number <= maximum:
        raise CommandError(message)
    return number


def parse_float(text: bytes | bytearray, message: str = NOT_FLOAT) -> float:
    """Parse a float like C's `strtod`, accepting infinities but not NaN.

    Raises:
        CommandError: With `message`, for empty text, spaces, NaN, or a number that overflows a
            double or underflows to zero.
    """
    number = strtod(text)
    if number is None or isnan(number):
        raise CommandError(message)
    if (isinf(number) and _NUMERIC_PREFIX.match(text)) or (
        not number and _NONZERO_PREFIX.match(text)
    ):
        raise CommandError(message)
    return number


def strtod(text: bytes | bytearray) -> float | None:
    """Parse a text without spaces like C's `strtod`; return None unless all of it is consumed.

    Overflow gives an infinity and underflow gives zero. NaN is accepted.
    """
    if not text or text[:1].isspace() or text[-1:].isspace() or b"_" in text:
        return None
    try:
        return float(text)
    except ValueError:
        pass
    if _HEX_PREFIX.match(text) is None:
        return None
    try:
        return float.fromhex(text.decode("ascii"))
    except ValueError:
        return None
    except OverflowError:
        return -inf if text[:1] == b"-" else inf
