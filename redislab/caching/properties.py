"""What a search can require of a strategy. Each property's string form states it exactly.

A read is stale if it returns an old value although it began after a later update had ended. Its
age is the time from the end of that update to the start of the read.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from redislab.caching.requests import Request, StaleRead
from redislab.i18n import tr
from redislab.labs.scenarios.validation import require_duration

_MARGIN_SECONDS = 0.001


@dataclass(frozen=True, slots=True)
class NeverStale:
    """No read is stale. A TTL or a delayed delete cannot give you this."""

    def __str__(self) -> str:
        return tr("no read is stale")


@dataclass(frozen=True, slots=True)
class StaleAtMost:
    """Reads may be stale, but only for a while after the update that they miss.

    Attributes:
        seconds: The greatest age that a stale read may have.
    """

    seconds: float

    def __post_init__(self) -> None:
        require_duration(self.seconds, "seconds")

    def __str__(self) -> str:
        return tr("no read is stale by more than {seconds:g} s", seconds=self.seconds)


@dataclass(frozen=True, slots=True)
class FreshAfter:
    """The cache is right again once the traffic has ended. Earlier reads may be stale.

    Attributes:
        seconds: The time without requests or faults, after which each key is read once.
    """

    seconds: float

    def __post_init__(self) -> None:
        require_duration(self.seconds, "seconds")

    def __str__(self) -> str:
        return tr("reads are fresh {seconds:g} s after the traffic ends", seconds=self.seconds)


Property = NeverStale | StaleAtMost | FreshAfter


def probe_times(expect: Property, requests: Sequence[Request], now: float) -> list[float]:
    """Return the lab times at which to read every key, after traffic that has just ended."""
    if isinstance(expect, NeverStale):
        return [now]
    if isinstance(expect, FreshAfter):
        return [now + expect.seconds]
    # The first moment at which each key's last update must be visible.
    ends = {each.key: each.ended or now for each in requests if each.kind == "update"}
    limits = {max(now, end + expect.seconds + _MARGIN_SECONDS) for end in ends.values()}
    return sorted(limits)


def find_violation(
    expect: Property, traffic: Sequence[Request], probes: Sequence[Request]
) -> StaleRead | None:
    """Return the first read that violates a property, or None."""
    judged = probes if isinstance(expect, FreshAfter) else [*traffic, *probes]
    limit = expect.seconds if isinstance(expect, StaleAtMost) else -1.0
    return next((each.stale for each in judged if each.stale and each.stale.age > limit), None)
