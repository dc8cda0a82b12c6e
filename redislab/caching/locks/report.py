"""What happened in a trial: who held the lock when, and what became of the data."""

from collections.abc import Iterable
from dataclasses import dataclass
from itertools import combinations
from typing import Literal

from redislab.caching.locks.picture import trial_timeline
from redislab.i18n import tr
from redislab.worlds.base import Event

Outcome = Literal["working", "written", "refused", "crashed"]


@dataclass(frozen=True, slots=True)
class Hold:
    """One stay in the critical section: from the return of `acquire` to the end of the job.

    Attributes:
        worker: The worker's name.
        start: When `acquire` returned, in seconds of lab time.
        token: The fencing token; None if `acquire` returned True.
        end: When the job ended; None if it is still running.
        read: The value that the job read; None if it has not read.
        outcome: "working", "written", "refused" by a fence, or "crashed".
    """

    worker: str
    start: float
    token: int | None = None
    end: float | None = None
    read: int | None = None
    outcome: Outcome = "working"


def overlapping(holds: Iterable[Hold]) -> list[tuple[Hold, Hold]]:
    """Return the pairs of holds that share a moment, the earlier one first."""
    pairs = combinations(sorted(holds, key=lambda hold: hold.start), 2)
    return [(a, b) for a, b in pairs if a.end is None or b.start < a.end]


@dataclass(frozen=True, repr=False)
class LockReport:
    """The result of a trial. It displays as a timeline, and prints as a log and a verdict.

    Attributes:
        fault: The name of the injected fault.
        seed: The seed that reproduces the trial in "sim".
        holds: Every stay in the critical section, in the order of their starts.
        value: The row's final value.
        stuck: Whether the workers stopped getting jobs done.
        events: What the workers and the fault did, from the job that the fault hit onward.
            If there were two holders even before that, from the beginning.
        point: Where a call was interrupted, or "" if the seed chose. `run_trial` takes it back.
        start: The lab time from which the events' times are counted.
        end: The lab time at which the trial ended.
        workers: The names of all workers, including those that never got the lock.
    """

    fault: str
    seed: int
    holds: tuple[Hold, ...]
    value: int
    stuck: bool
    events: tuple[Event, ...]
    point: str = ""
    start: float = 0.0
    end: float = 0.0
    workers: tuple[str, ...] = ()

    @property
    def overlaps(self) -> list[tuple[Hold, Hold]]:
        """The pairs of holds that violated mutual exclusion."""
        return overlapping(self.holds)

    @property
    def acknowledged(self) -> int:
        """The number of increments that the database accepted."""
        return sum(hold.outcome == "written" for hold in self.holds)

    @property
    def lost_updates(self) -> int:
        """The number of acknowledged increments that the row lacks."""
        return self.acknowledged - self.value

    @property
    def refused(self) -> int:
        """The number of jobs that a fence turned away."""
        return sum(hold.outcome == "refused" for hold in self.holds)

    @property
    def verdict(self) -> str:
        """The worst that happened: "lost update", "stuck", "wrong owner", "two holders" or "ok".

        "wrong owner" means that a worker deleted or changed the key of the lock's next holder.
        """
        if self.lost_updates:
            return "lost update"
        if self.stuck:
            return "stuck"
        if self._wrong_owner:
            return "wrong owner"
        return "two holders" if self.overlaps else "ok"

    @property
    def summary(self) -> str:
        """Two lines: one on mutual exclusion, and one on the data."""
        exclusion = tr("never two holders at once")
        if overlaps := self.overlaps:
            first, second = (each.worker for each in overlaps[0])
            exclusion = tr(
                "{first} and {second} held it at the same time", first=first, second=second
            )
        if worker := self._wrong_owner:
            exclusion = tr(
                "{finding}; {worker} touched a lock that wasn't its own",
                finding=exclusion,
                worker=worker,
            )
        if self.stuck:
            exclusion = tr("{finding}, but the workers got stuck", finding=exclusion)
        counts = {"acknowledged": self.acknowledged, "value": self.value, "lost": self.lost_updates}
        data = (
            tr("Data: {acknowledged} acknowledged, the counter is {value}, {lost} lost.", **counts)
            if self.lost_updates
            else tr(
                "Data: {acknowledged} acknowledged, the counter is {value}, nothing lost.", **counts
            )
        )
        return "\n".join([tr("Lock: {finding}.", finding=exclusion), data])

    @property
    def log(self) -> list[str]:
        """A line for each event."""
        return [f"{each.time:5.2f} s  {each.node:11} {each.detail}" for each in self.events]

    @property
    def _wrong_owner(self) -> str:
        return next((each.node for each in self.events if each.kind == "wrong owner"), "")

    def __repr__(self) -> str:
        return "\n".join((*self.log, self.summary))

    def _repr_html_(self) -> str:
        return trial_timeline(self).html()
