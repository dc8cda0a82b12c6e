"""Decide which frames a full recording keeps, so that a long run never gets a false past.

A player shows the latest frame before the reader's moment. So the frames on both sides of a
*change* stay: an event, or a difference in something discrete, such as a node's life, role, links
or slots. The other frames differ only in measurements, and are thinned evenly over the whole run.
If there are too many changes, the oldest part of the run goes as a whole.
"""

import math
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

CHANGES_PER_FRAME_MAX = 4
"""A recording has room for this many times more frames at changes than for others."""

# Every text and every flag in a frame is discrete, and no number is. These are the exceptions.
_DISCRETE_NUMBERS = frozenset(
    {"slots", "shares", "moving", "owners", "weight", "round", "delays", "control_values"}
)
_FLOWING_TEXTS = {
    "eviction": frozenset({"keys"}),  # a sample of the cached keys
    "gossip": frozenset({"sent", "how"}),  # the latest messages
    "proxy": frozenset({"links"}),  # the links that have had requests since the last frame
}
_SENTENCES = frozenset({"caption", "alert"})  # their numbers tick
_NUMBER = re.compile(r"(?<![\w-])\d[\d,.:]*")


def discrete_parts(kind: str, state: Mapping[str, Any]) -> tuple[object, ...]:
    """Return what is discrete in a frame of this kind of recording, as a hashable value."""
    flowing = _FLOWING_TEXTS.get(kind, frozenset())
    return tuple(_leaves({name: state[name] for name in state if name not in flowing}, (), False))


def frames_to_keep(
    times: Sequence[float], marks: Sequence[object], limit: int, pinned: Collection[int] = ()
) -> list[int] | None:
    """Return the indexes of the frames to keep, or None while there is still room.

    Args:
        times: The time of each frame.
        marks: A value for each frame that differs from the previous one at a change.
        limit: The most frames that aren't at a change.
        pinned: The indexes of other frames that must not be thinned out.
    """
    count = len(times)
    changes = [at for at in range(1, count) if marks[at] != marks[at - 1]]
    needed = sorted({0, *pinned, *changes, *(at - 1 for at in changes)})
    needed_max = CHANGES_PER_FRAME_MAX * limit
    if len(needed) > needed_max:
        return list(range(needed[limit - needed_max], count))
    if count - len(needed) <= limit:
        return None
    first_recent = count - max(limit // 4, 1)  # the player trails the newest frame
    spread = _evenly_spread(times[:first_recent], max(limit // 2, 2))
    return sorted({*needed, *spread, *range(first_recent, count)})


def _evenly_spread(times: Sequence[float], count: int) -> Collection[int]:
    """Return the index of the first frame in each of at most `count` equal periods.

    The period is a power of two, so that a longer one picks among the frames that are left.
    """
    period = 2.0 ** math.ceil(math.log2(max(times[-1] - times[0], 1e-6) / (count - 1)))
    firsts: dict[float, int] = {}
    for at, time in enumerate(times):
        firsts.setdefault(time // period, at)
    return firsts.values()


def _leaves(value: Any, path: tuple[object, ...], has_numbers: bool) -> Iterator[object]:
    """Yield each discrete value below `value`, with its path."""
    if isinstance(value, dict):
        for name in sorted(value):  # a recording that was read from JSON has another order
            yield from _leaves(value[name], (*path, name), has_numbers or name in _DISCRETE_NUMBERS)
    elif isinstance(value, list | tuple):
        for at, item in enumerate(value):
            yield from _leaves(item, (*path, at), has_numbers)
    elif isinstance(value, str):
        yield path, _NUMBER.sub("", value) if path[-1] in _SENTENCES else value
    elif isinstance(value, bool) or has_numbers:
        yield path, value
    elif path[-1] == "keys":
        yield path, bool(value)  # a flush is a change
