r"""Proxy helpers for length-prefixed RESP bulk strings without their "$" marker: `3\r\nGET`.

Splitting requests or replies before each bulk string leaves pieces in this form.
"""

from typing import Final

CRLF: Final = b"\r\n"
BULK_SEPARATOR: Final = b"\r\n$"

# Strings shorter than this have a precomputed length prefix.
_SHORT_STRING_MAX: Final = 4096
# Maps the total size of a short length-prefixed string to the prefix that it must have, so
# validating it reads only the first bytes. For an unknown size, callers pass () to `startswith`,
# which then returns False.
LENGTH_PREFIXES: Final = {
    len(begin) + length: begin
    for length, begin in enumerate(b"%d\r\n" % length for length in range(_SHORT_STRING_MAX))
}


def with_length(word: bytes) -> bytes:
    """Prefix a string with its length."""
    return b"%d\r\n%b" % (len(word), word)


def without_length(string: bytes) -> bytes | None:
    """Strip the length prefix; return None if it is wrong or not in canonical form."""
    length, end, word = string.partition(CRLF)
    return word if end and length == b"%d" % len(word) else None
