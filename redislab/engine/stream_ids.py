"""Parse and format stream entry IDs, `<ms>-<sequence>` (`src/t_stream.c` of Redis 7.0).

An ID is a tuple of two unsigned 64-bit integers, so tuple comparison gives the stream order.
"""

import re

from redislab.engine.errors import CommandError

StreamId = tuple[int, int]

ID_PART_MAX = 2**64 - 1
MIN_ID: StreamId = (0, 0)
MAX_ID: StreamId = (ID_PART_MAX, ID_PART_MAX)
INVALID_ID_ERROR = "ERR Invalid stream ID specified as stream command argument"

_MAX_ID_LENGTH = 127
_DIGITS = re.compile(rb"[ \t\n\v\f\r]*([+-]?)(\d+)", re.ASCII)  # as C's strtoull takes them


def format_id(entry: StreamId) -> bytes:
    """The text of an id."""
    return b"%d-%d" % entry


def parse(text: bytes, missing_seq: int = 0, *, allow_min_max: bool = False) -> StreamId:
    """Parse an ID `ms-seq`, or `ms` with `missing_seq` as its sequence number.

    With `allow_min_max`, also accept `-` and `+`, the smallest and the greatest ID.

    Raises:
        CommandError: The text is not a valid ID.
    """
    entry, number_given = _parse(text, missing_seq, allow_min_max=allow_min_max, star=False)
    assert number_given
    return entry


def parse_new(text: bytes) -> tuple[StreamId, bool]:
    """Parse XADD's ID; return it and whether it has a sequence number (`ms-*` gives 0, False)."""
    return _parse(text, 0, allow_min_max=False, star=True)


def is_valid(text: bytes) -> bool:
    """Whether a text is an id."""
    try:
        parse(text)
    except CommandError:
        return False
    return True


def parse_bound(text: bytes, *, is_end: bool) -> StreamId:
    """Parse one end of an interval and return the inclusive ID.

    `-` and `+` are the smallest and the greatest ID, `(` excludes the ID that follows, and an ID
    without a sequence number covers its whole millisecond.

    Raises:
        CommandError: The text is not a valid ID, or it excludes the last possible one.
    """
    missing_seq = ID_PART_MAX if is_end else 0
    if text[:1] != b"(" or len(text) == 1:
        return parse(text, missing_seq, allow_min_max=True)
    excluded = parse(text[1:], missing_seq)
    if excluded == (MIN_ID if is_end else MAX_ID):
        side = "end" if is_end else "start"
        raise CommandError(f"ERR invalid {side} ID for the interval")
    return preceding(excluded) if is_end else following(excluded)


def following(entry: StreamId) -> StreamId:
    """The next id; after the greatest one comes the least."""
    milliseconds, number = entry
    if number < ID_PART_MAX:
        return milliseconds, number + 1
    return (milliseconds + 1, 0) if milliseconds < ID_PART_MAX else MIN_ID


def preceding(entry: StreamId) -> StreamId:
    """The id before one that is not the least."""
    milliseconds, number = entry
    return (milliseconds, number - 1) if number else (milliseconds - 1, ID_PART_MAX)


def _parse(
    text: bytes, missing_seq: int, *, allow_min_max: bool, star: bool
) -> tuple[StreamId, bool]:
    """Parse a stream ID; return it with False for `ms-*`, which `star` allows, or else True."""
    if len(text) > _MAX_ID_LENGTH:
        raise CommandError(INVALID_ID_ERROR)
    text = text.partition(b"\0")[0]
    if text in {b"-", b"+"}:
        if not allow_min_max:
            raise CommandError(INVALID_ID_ERROR)
        return (MIN_ID if text == b"-" else MAX_ID), True
    milliseconds, dash, number = text.partition(b"-")
    if star and number == b"*":
        return (_unsigned(milliseconds), 0), False
    return (_unsigned(milliseconds), _unsigned(number) if dash else missing_seq), True


def _unsigned(text: bytes) -> int:
    """An integer of 64 bits without a sign; `-01` counts from the top, as strtoull has it."""
    found = _DIGITS.fullmatch(text)
    if found is None:
        raise CommandError(INVALID_ID_ERROR)
    number = int(found[2])
    is_plain_negative = text[:1] == b"-" and text[1:2] not in {b"", b"0"} and number <= 2**63
    if number > ID_PART_MAX or is_plain_negative:
        raise CommandError(INVALID_ID_ERROR)
    return -number % 2**64 if found[1] == b"-" else number
