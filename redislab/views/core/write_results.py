"""What a frame says about lost writes, and the verdict on an episode, as plain functions.

An *episode* begins with a fault, a heal, a restart, a change of roles, a failed write or a loss.
It ends with a verdict, once the lab has settled and writes succeed again. `audit.py` observes it.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from itertools import groupby
from operator import itemgetter
from typing import Protocol

from redislab.i18n import join_list, join_sentences, tr, trn

STALL_SECONDS = 1.0  # a write that takes longer has stalled
PERIODS_MAX = 3  # a verdict lists so many separate outages


class AnyWrite(Protocol):
    """A `Write` of a direct client, or a `Request` through a proxy."""

    key: str
    sent: float
    ended: float | None
    error: str


@dataclass(frozen=True)
class WriteResult:
    """A frame's `result`. It has all that a fork needs to continue the episode.

    Attributes:
        lost: The number of acknowledged writes that are missing; None if that isn't known.
        as_of: The time of the requested check that counted them; None if the count is current.
        text: The verdict; "" if nothing has happened, or if the lab has yet to settle.
        tone: "good" or "bad" for a verdict that is final, and otherwise "".
        is_automatic: Whether the lab checks by itself, and not only on request.
        is_open: Whether an episode is waiting for its verdict.
        since: The end of the episode before the latest one, in seconds.
        until: The end of the latest episode that has one.
        stable_since: When the present masters were first seen; None while roles are changing.
        lost_before: The count of lost writes at `since`.
        counted: The count at the last automatic check.
    """

    lost: int | None = None
    as_of: float | None = None
    text: str = ""
    tone: str = ""
    is_automatic: bool = True
    is_open: bool = False
    since: float = 0.0
    until: float = 0.0
    stable_since: float | None = 0.0
    lost_before: int = 0
    counted: int = 0


@dataclass(frozen=True)
class Outage:
    """What the clients noticed of an episode.

    Attributes:
        errors: The number of writes that failed.
        attempts: The number of writes that were sent from the first of them to the last.
        seconds: The time from the first of them to the last.
        periods: The seconds of each period in which every write failed; empty if failures and
            successes were too mixed for that.
        longest_wait: The time that the slowest successful write took, in seconds.
    """

    errors: int
    attempts: int
    seconds: float
    periods: tuple[float, ...]
    longest_wait: float


def outage_of(writes: Iterable[AnyWrite], since: float) -> Outage:
    """Return the outage of the writes that ended after a time."""
    ended = sorted(
        (x.sent, x.ended, bool(x.error)) for x in writes if x.ended is not None and x.ended > since
    )
    failed = [each for each in ended if each[2]]
    succeeded = [(sent, end) for sent, end, has_failed in ended if not has_failed]
    wait = max((end - sent for sent, end in succeeded), default=0.0)
    if not failed:
        return Outage(0, 0, 0.0, (), wait)

    def bounds(failures: Iterable[tuple[float, float, bool]]) -> tuple[float, float]:
        starts, ends, _ = zip(*failures, strict=True)
        return min(starts), max(ends)

    def is_total(first: float, last: float) -> bool:
        return not any(first < sent and end < last for sent, end in succeeded)

    first, last = bounds(failed)
    runs = [bounds(run) for has_failed, run in groupby(ended, itemgetter(2)) if has_failed]
    if is_total(first, last):
        runs = [(first, last)]
    elif len(runs) > PERIODS_MAX or not all(is_total(*each) for each in runs):
        runs = []
    attempts = len(failed) + sum(first <= sent < last for sent, _ in succeeded)
    return Outage(len(failed), attempts, last - first, tuple(b - a for a, b in runs), wait)


def verdict(outage: Outage, lost: int, lost_before: int, causes: str) -> str:
    """Say how long writes failed in an episode, how many it lost, and why."""
    seconds = max(outage.seconds, 0.1)
    if len(outage.periods) == 1:
        noticed = tr("Writes failed for {seconds:.1f} s.", seconds=seconds)
    elif outage.periods:
        lengths = [tr("{seconds:.1f} s", seconds=max(each, 0.1)) for each in outage.periods]
        noticed = tr(
            "Writes failed {count} times, for {lengths}.",
            count=len(lengths),
            lengths=join_list(lengths),
        )
    elif outage.errors:
        noticed = tr(
            "Within {seconds:.1f} s, {count:,} of {total:,} writes failed.",
            seconds=seconds,
            count=outage.errors,
            total=outage.attempts,
        )
    elif outage.longest_wait > STALL_SECONDS:
        noticed = tr(
            "No write failed, but one waited {seconds:.1f} s.", seconds=outage.longest_wait
        )
    elif not lost:
        return tr("The client noticed nothing: no write failed or was lost.")
    else:
        noticed = tr("No write failed.")
    return join_sentences([noticed, losses(lost, lost_before, causes)])


def losses(lost: int, lost_before: int, causes: str) -> str:
    """Say how many writes an episode has lost. `causes` explains all `lost` writes."""
    if not lost:
        return tr("Every acknowledged write is still there.")
    if lost <= lost_before:
        return tr("No further write was lost.")
    if lost_before:
        count = trn(
            "Another acknowledged write was lost, which makes {total:,}.",
            "Another {count:,} acknowledged writes were lost, which makes {total:,}.",
            lost - lost_before,
            total=lost,
        )
    else:
        count = trn(
            "{count:,} acknowledged write was lost.",
            "{count:,} acknowledged writes were lost.",
            lost,
        )
    return join_sentences([count, causes])


def requested_check(lost: int, causes: str) -> str:
    """Say what a check found that the reader asked for."""
    if not lost:
        return tr("The last check found every acknowledged write.")
    count = trn(
        "At the last check, {count:,} acknowledged write was missing.",
        "At the last check, {count:,} acknowledged writes were missing.",
        lost,
    )
    return join_sentences([count, causes])
