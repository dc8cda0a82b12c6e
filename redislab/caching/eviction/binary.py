"""Read binary traces: plain 32-bit or 64-bit keys, and libCacheSim's `oracleGeneral`.

None of them has a header, so the format is inferred from the first bytes. Records of any other
layout are refused, because reading their fields as keys would give a plausible but wrong curve.
"""

import io
import struct
from array import array
from collections.abc import Iterator, Sequence
from itertools import pairwise

from redislab.caching.eviction.streams import Content, TraceError
from redislab.i18n import tr_noop

ORACLE_GENERAL = "oracleGeneral"
DESCRIPTIONS = {
    "binary32": tr_noop("binary 32-bit keys"),
    "binary64": tr_noop("binary 64-bit keys"),
    ORACLE_GENERAL: tr_noop("libCacheSim's oracleGeneral records"),
}

# The time, the key, the object's size, and the number of the next request for that key.
_ORACLE_RECORD = struct.Struct("<IQIq")
# The byte order changes a key's number, but not which keys are equal.
_KEY_LAYOUTS = {"binary32": ">I", "binary64": ">Q", ORACLE_GENERAL: "<4xQ12x"}
_NEVER_AGAIN = frozenset({-2, -1, 2**63 - 1})
_REQUEST_NUMBER_MAX = 2**36
_BATCH_SIZE = 2**14
_RECORD_BYTES_MAX = 128
_EVIDENCE_MIN = 16  # repetitions; fewer could be chance
_SIMILAR_SHARE = 0.9  # of the best similarity, at which a shorter distance is preferred
_SIMILARITY_NOISE = 0.03


def is_oracle_general(head: bytes) -> bool:
    """Return whether a file starts with records whose times and request numbers make sense."""
    whole = head[: len(head) - len(head) % _ORACLE_RECORD.size]
    if len(whole) < 2 * _ORACLE_RECORD.size:
        return False
    times, keys, sizes, nexts = zip(*_ORACLE_RECORD.iter_unpack(whole), strict=True)
    if not (
        all(each in _NEVER_AGAIN or 0 <= each < _REQUEST_NUMBER_MAX for each in nexts)
        and _is_rising(times)
        and 2 * sizes.count(0) < len(sizes)
    ):
        return False
    # Writers number the requests from 0 or from 1.
    return any(
        later in _NEVER_AGAIN or (later > at + 1 and key in keys[later - 1 : later + 1])
        for at, (key, later) in enumerate(zip(keys, nexts, strict=True))
    )


def detect_key_format(head: bytes) -> str:
    """Return "binary32" or "binary64"; raise TraceError if the file has larger records."""
    words = array("I", head[: len(head) // 8 * 8])
    size = _record_size(head)
    if size <= 8 and _comes_in_pairs(array("Q", words.tobytes())):
        size = 16
    halves = words[::2], words[1::2]
    if size == 8 and sorted(map(_is_timestamp, halves)) == [False, True]:
        raise _records_error(size)
    if size not in {4, 8}:
        raise _records_error(size)
    is_padded = len(words) >= 16 and any(halves[0]) != any(halves[1])
    return "binary64" if size == 8 or is_padded or _comes_in_pairs(words) else "binary32"


def binary_keys(content: Content, kind: str) -> Iterator[int]:
    """Yield the key of each record."""
    layout = struct.Struct(_KEY_LAYOUTS[kind])
    stream = io.BufferedReader(content)
    total = 0
    while block := stream.read(layout.size * _BATCH_SIZE):
        total += len(block)
        if total % layout.size:
            cause = tr_noop(
                "the file isn't text, and its {total:,} bytes aren't a whole number of "
                "{size}-byte records. Is it cut off?"
            )
            raise TraceError(cause, total=total, size=layout.size)
        for (key,) in layout.iter_unpack(block):
            yield key


def _record_size(head: bytes) -> int:
    """Return the distance at which bytes resemble each other most, or 4 if none stands out."""
    if len(head) < _EVIDENCE_MIN * _RECORD_BYTES_MAX // 2:
        return 4

    def similarity(distance: int) -> float:
        difference = int.from_bytes(head[distance:]) ^ int.from_bytes(head[:-distance])
        return difference.to_bytes(len(head) - distance).count(0) / (len(head) - distance)

    scores = {distance: similarity(distance) for distance in range(4, _RECORD_BYTES_MAX + 1)}
    best = max(scores, key=scores.__getitem__)
    if scores[best] == 1:  # a loop over a few keys
        return 4
    sizes = sorted({4, 8, *(size for size in scores if best % size == 0)})
    threshold = _SIMILAR_SHARE * scores[best] - _SIMILARITY_NOISE
    return next(size for size in sizes if scores[size] > threshold)


def _comes_in_pairs(words: Sequence[int]) -> bool:
    """Return whether the words repeat two at a time, as the halves of hashed keys do."""
    pairs = list(pairwise(words))
    aligned, straddling = (len(each) - len(set(each)) for each in (pairs[::2], pairs[1::2]))
    return aligned >= _EVIDENCE_MIN and (
        aligned > straddling + 2 and set(words[::2]).isdisjoint(words[1::2])
    )


def _is_rising(values: Sequence[int]) -> bool:
    return 20 * sum(later < earlier for earlier, later in pairwise(values)) <= len(values)


def _is_timestamp(values: Sequence[int]) -> bool:
    return values[0] < values[-1] and all(a <= b for a, b in pairwise(values))


def _records_error(size: int) -> TraceError:
    cause = tr_noop(
        "the file seems to have binary records of {size} bytes, and their layout is unknown. "
        "Export the keys as text, or choose a format (--format): {formats}"
    )
    return TraceError(cause, size=size, formats=", ".join(DESCRIPTIONS))
