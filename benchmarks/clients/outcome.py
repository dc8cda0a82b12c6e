"""Reduce one program's calls to what the page shows. All times are seconds on one clock."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby
from operator import itemgetter
from textwrap import shorten
from typing import Any

# A call that takes longer has made the application wait.
SLOW_SECONDS = 0.25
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

    def states(self) -> Iterator[tuple[float, str]]:
        """Yield the times at which it was "waiting", and then "ok" or an "error"."""
        if self.end - self.start >= SLOW_SECONDS:
            yield self.start, "waiting"
        if self.output is not None:
            yield self.end, "ok" if self.is_ok else "error"


def summarize(
    calls: Sequence[Call], counts: Sequence[int], fault: float, ready: float
) -> dict[str, Any]:
    """Return a run's result.

    Args:
        calls: The calls since the fault, in order.
        counts: The value of each call's key on the master at the end.
        fault: When the fault was requested.
        ready: When the new master first accepted a write.
    """
    # A write that the new master doesn't have is no recovery, whatever the client says.
    kept = [call.end for call, count in zip(calls, counts, strict=True) if call.is_ok and count]
    recovery = next((end - ready for end in kept if end > ready), None)
    errors = [brief(call.output or "") for call in calls if call.has_failed]
    changes = groupby((each for call in calls for each in call.states()), itemgetter(1))
    timeline = [[round(next(group)[0] - ready, 2), state] for state, group in changes]
    return {
        "fault": round(fault - ready, 2),
        "recovery": None if recovery is None else round(recovery, 2),
        "applied_twice": max(counts) > 1,
        "errors": {message: errors.count(message) for message in dict.fromkeys(errors)},
        "timeline": timeline,
    }


def brief(message: str) -> str:
    """Return an error's first sentence, without the addresses and IDs that differ between runs."""
    text = re.sub(r"(127\.0\.0\.1|localhost)(/[\w.<>]+)?(:\d+)?", "HOST", message)
    text = re.split(r"(?<=[a-z)])[.!]+ | \[| occurred after ", text)[0].rstrip(".:! ")
    return shorten(text, _MESSAGE_CHARACTERS, placeholder="…")
