"""Reduce one program's calls to what the page shows. All times are seconds on one clock."""

import math
import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby
from textwrap import shorten
from typing import Any

# A call that takes longer has made the application wait.
SLOW_SECONDS = 0.25
# After the faults, writes succeed and the subscriber receives again within this time.
AIM_SECONDS = 15.0
# Pools start threads and connections on demand. They are per node, so connections count per node.
EXTRA_MAX = {"threads": 10, "connections": 10}
_STUCK_SECONDS = 1.0
_HEALTHY_SECONDS = 3.0
_STEP_SECONDS = 0.25
_MESSAGE_CHARACTERS = 90


@dataclass(frozen=True)
class Call:
    """One `INCR` of a new key.

    Attributes:
        start, end: When it was made, and when it returned or the trial stopped waiting.
        output: The count or the error that the program printed; None if it was still waiting.
    """

    key: str
    start: float
    end: float
    output: str | None

    @property
    def is_ok(self) -> bool:
        return self.output is not None and self.output.isdecimal()

    @property
    def has_failed(self) -> bool:
        return self.output is not None and not self.is_ok

    @property
    def is_stuck(self) -> bool:
        return self.end - self.start >= _STUCK_SECONDS


def summarize(
    calls: Sequence[Call],
    counts: Sequence[int],
    messages: Sequence[tuple[float, float]],
    ready: float,
) -> dict[str, Any]:
    """Return a run's result.

    Args:
        calls: The calls since the first fault.
        counts: The value of each call's key on the master at the end.
        messages: When each of the subscriber's messages was published, and when it arrived.
        ready: When the faults had ended, or the new master first accepted a write.
    """
    # A write that the master doesn't have is no success, whatever the client says.
    kept = {call for call, count in zip(calls, counts, strict=True) if call.is_ok and count}
    # Until the last bad call has ended, some callers haven't recovered.
    bad = [x for x in calls if (x.output is not None and x not in kept) or x.is_stuck]
    since = max([ready, *(call.end for call in bad)])
    recovery = min((call.end for call in kept if call.end >= since), default=None)
    if any(call.is_stuck and call.output is None for call in calls):
        recovery = None
    received = min((arrived for sent, arrived in messages if sent > ready), default=None)
    errors = [brief(call.output or "") for call in calls if call.has_failed]
    replies = [int(call.output or 0) for call in calls if call.is_ok]
    return {
        "recovery": None if recovery is None else round(recovery - ready, 2),
        "subscriber": None if received is None else round(received - ready, 2),
        "applied_twice": max([0, *counts, *replies]) > 1,
        "lost": len(replies) - len(kept),
        "errors": dict(Counter(errors)),
        "timeline": _timeline(calls, ready),
    }


def is_healthy(calls: Sequence[Call], since: float, now: float) -> bool:
    """Return whether all calls have succeeded for a while. A pool can have stale connections."""
    start = now - _HEALTHY_SECONDS
    recent = [call for call in calls if call.end > start]
    is_calm = not any(call.has_failed or call.is_stuck for call in recent)
    return start > since and is_calm and any(call.is_ok for call in recent)


def has_leaked(before: Mapping[str, int], after: Mapping[str, int]) -> bool:
    """Return whether a program has kept too many threads or connections."""
    return any(after[name] > before[name] + extra for name, extra in EXTRA_MAX.items())


def problems(result: Mapping[str, Any]) -> list[str]:
    """Return what a run did that the recommended settings never may."""
    times = [name for name in ("recovery", "subscriber") if name in result]
    late = [name for name in times if result[name] is None or result[name] > AIM_SECONDS]
    return [*late, *(name for name in ("applied_twice", "leak") if result[name])]


def _timeline(calls: Sequence[Call], ready: float) -> list[list[Any]]:
    """Return the times at which the callers' worst state changes: "error", "waiting" or "ok"."""
    states: dict[int, str] = {}

    def mark(state: str, start: float, end: float) -> None:
        first, last = (math.floor((each - ready) / _STEP_SECONDS) for each in (start, end))
        states.update(dict.fromkeys(range(first, last + 1), state))

    for call in calls:
        if call.end - call.start >= SLOW_SECONDS:
            mark("waiting", call.start, call.end)
    for call in calls:
        if call.has_failed:
            mark("error", call.end, call.end)
    if not states:
        return []
    is_over = all(call.output is not None or not call.is_stuck for call in calls)
    steps = range(min(states), max(states) + 1 + is_over)
    changes = groupby(steps, lambda step: states.get(step, "ok"))
    return [[round(next(group) * _STEP_SECONDS, 2), state] for state, group in changes]


def brief(message: str) -> str:
    """Return an error's first sentence, without the addresses, keys and IDs that vary by run."""
    text = re.sub(r"(127\.0\.0\.1|localhost)(/[\w.<>]+)?(:\d+)?", "HOST", message)
    text = re.sub(r"\{\d+\}\d+:\d+", "KEY", text)
    text = re.split(r"(?<=[a-z)])[.!]+ | \[| occurred after ", text)[0].rstrip(".:! ")
    return shorten(text, _MESSAGE_CHARACTERS, placeholder="…")
