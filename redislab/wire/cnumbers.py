"""Parse the integer at the start of a text like C's `atoi` and `strtoll`; return 0 if absent.

Redis uses these functions on configuration files, manifests and some command arguments. Python's
`int` differs: it takes underscores and non-ASCII digits, and raises on more than 4,300 digits.
"""

import re

_LEADING_INTEGER = re.compile(rb"\s*([+-]?)0*(\d{1,21})")  # 21 digits already overflow 64 bits
_INT64_MAX = 2**63 - 1
_UINT64_MAX = 2**64 - 1


def strtoll(text: bytes | str) -> int:
    """Return the leading number, clamped to a signed 64-bit integer."""
    return max(-_INT64_MAX - 1, min(_leading_integer(text), _INT64_MAX))


def strtoull(text: bytes | str) -> int:
    """Return the leading number as an unsigned 64-bit integer. A negative one wraps around."""
    number = _leading_integer(text)
    return _UINT64_MAX if abs(number) > _UINT64_MAX else number % 2**64


def atoi(text: bytes | str) -> int:
    """Return the low 32 bits of the leading number, with a sign, as glibc does."""
    return (strtoll(text) + 2**31) % 2**32 - 2**31


def _leading_integer(text: bytes | str) -> int:
    found = _LEADING_INTEGER.match(
        text.encode("ascii", "replace") if isinstance(text, str) else text
    )
    return int(found[1] + found[2]) if found else 0
