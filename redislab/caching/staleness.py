"""Decide whether a read was stale, from the updates that had ended before it began.

An update counts from the moment when it has both ended and reached the database. That includes an
update that failed after its write, because the cache then disagrees with the database all the same.
"""

from bisect import bisect, bisect_left
from typing import NamedTuple

from redislab.caching.requests import Request, StaleRead


class _Milestone(NamedTuple):
    """From `time` on, reads must return at least `version`."""

    time: float
    version: int
    update: Request


class UpdateHistory:
    """The updates of each row, as far as they matter for judging reads."""

    def __init__(self) -> None:
        self._milestones: dict[str, list[_Milestone]] = {}  # times and versions both ascend
        self._uncommitted: dict[tuple[str, str], Request] = {}

    def begin(self, update: Request) -> None:
        """Note an update's value, which reads may see in the cache before the database has it."""
        self._uncommitted[update.key, update.value] = update

    def complete(self, update: Request, version: int, now: float) -> None:
        """Note that an update has ended, and that the database has its value as this version."""
        self._uncommitted.pop((update.key, update.value), None)
        milestones = self._milestones.setdefault(update.key, [])
        if not milestones or milestones[-1].version < version:
            milestones.append(_Milestone(now, version, update))

    def is_uncommitted(self, key: str, value: object) -> bool:
        """Return whether an update tried to write this value, and has not completed."""
        return isinstance(value, str) and (key, value) in self._uncommitted

    def judge(self, read: Request) -> StaleRead | None:
        """Return what a finished read has missed, or None if it was fresh."""
        if read.version is None:
            update = self._uncommitted[read.key, read.value]
            if update.ended is None or update.ended >= read.started:
                return None
            return StaleRead(read, update, read.started - update.ended)
        milestones = self._milestones.get(read.key)
        if not milestones or milestones[-1].version <= read.version:
            return None
        first_newer = bisect(milestones, read.version, key=lambda each: each.version)
        before_read = bisect_left(milestones, read.started, key=lambda each: each.time)
        if first_newer >= before_read:
            return None
        missed = milestones[first_newer]
        return StaleRead(read, missed.update, read.started - missed.time)
