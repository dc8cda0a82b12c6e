"""Enumerate the points at which a request can be overtaken or can crash.

A schedule is a few requests for one row. They are built from the steps that `get` and `update` were
seen to take when they ran alone, so no race among them depends on a lucky seed.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import combinations, product

from redislab.caching.plans import KEYS, Plan, row_key
from redislab.caching.requests import Request
from redislab.caching.workload import Arrival, Kind

Schedule = list[Arrival]

STEPS_MAX = 8
"""Later steps of a request neither stall nor crash."""

_KEY = KEYS[0]
_MARGIN_SECONDS = 0.005


@dataclass(frozen=True, slots=True)
class Timing:
    """How a request runs when it is alone.

    Attributes:
        kind: "get" or "update".
        steps: The seconds from its arrival to each of its steps.
        seconds: The time that it takes.
    """

    kind: Kind
    steps: tuple[float, ...]
    seconds: float

    @classmethod
    def of(cls, request: Request) -> Timing:
        """Measure a request that has ended."""
        starts = [step.started for step in request.steps[:STEPS_MAX] if step.started is not None]
        return cls(request.kind, tuple(at - request.started for at in starts), request.latency)

    def arrive(self, at: float, *stalls: int, pause: float = 0.0) -> Arrival:
        """Plan this request, with a pause before each of the given steps."""
        steps = range(max(stalls, default=-1) + 1)
        pauses = tuple(pause * (step in stalls) for step in steps)
        return Arrival(round(at, 4), self.kind, _KEY, pauses=pauses)


@dataclass(frozen=True, slots=True)
class Profile:
    """How an application's requests run when they are alone.

    Attributes:
        miss: A read of a row that is not cached.
        hit: A second read.
        update: An update.
        replica_lag: The seconds by which the database's reads lag behind its writes.
    """

    miss: Timing
    hit: Timing
    update: Timing
    replica_lag: float


def overtaking(profile: Profile, pause: float) -> Iterator[Schedule]:
    """Yield the schedules in which requests stall for `pause` while others run."""
    miss, hit, update = profile.miss, profile.hit, profile.update
    for first, second in ((miss, update), (update, miss), (update, update)):
        yield from _pairs(profile, first, second, pause)
    for first, second in ((hit, update), (update, hit), (update, update)):
        yield from (_after(miss, each) for each in _pairs(profile, first, second, pause))
    for schedule in _pairs(profile, miss, update, pause):
        yield _after(update, schedule)
    for step, offset in list(enumerate(miss.steps))[1:]:
        # A second reader begins after the update, and is still at work when the first resumes.
        start = offset + pause / 4
        race = [miss.arrive(0, step, pause=pause), update.arrive(start)]
        early = start + update.seconds + _MARGIN_SECONDS
        late = max(early, offset + pause - miss.seconds - _MARGIN_SECONDS)  # after a tombstone
        for at, other in product((early, late), range(1, len(miss.steps))):
            reader = miss.arrive(at, other, pause=pause)
            yield [*race, reader, miss.arrive(pause + miss.seconds + _MARGIN_SECONDS)]
    if profile.replica_lag:  # the last reader that gets the old value from the replica
        last = max(update.seconds + profile.replica_lag - 2 * _MARGIN_SECONDS, 0)
        for step in range(len(miss.steps)):
            yield [update.arrive(0), miss.arrive(last, step, pause=pause * bool(step))]


def outlasting(profile: Profile, pause: float) -> Iterator[Schedule]:
    """Yield the schedules in which an update runs at the very start of a reader's long stall."""
    miss, update = profile.miss, profile.update
    for step, offset in list(enumerate(miss.steps))[1:]:
        yield [miss.arrive(0, step, pause=pause), update.arrive(offset + _MARGIN_SECONDS)]


def crashing(profile: Profile, pause: float, *, updates: bool) -> Iterator[Schedule]:
    """Yield the schedules in which a read, or optionally an update, crashes between two steps."""
    miss, update = profile.miss, profile.update
    for step in range(1, len(miss.steps)):
        crash = replace(miss.arrive(0), crash_before=step)
        yield [crash]
        yield _after(miss, [update.arrive(0)], crash)
        for stall in range(1, step):
            overtaken = replace(miss.arrive(0, stall, pause=pause), crash_before=step)
            yield [overtaken, update.arrive(miss.steps[stall] + pause / 2)]
    for step in range(1, len(update.steps) if updates else 0):
        crash = replace(update.arrive(0), crash_before=step)
        yield [crash]
        yield _after(miss, [crash])


def around_expiry(profile: Profile, seconds: float) -> Iterator[Schedule]:
    """Yield the schedules that resume when a key expires, `seconds` after a read and an update."""
    miss, update = profile.miss, profile.update
    start = _after(miss, [update.arrive(0)])
    margin = min(seconds / 4, 0.25)
    yield [*start, miss.arrive(seconds + margin)]
    # A counter that has expired starts over, and may meet a value that was cached for its old self.
    yield [*start, miss.arrive(seconds - margin), update.arrive(seconds + margin)]


def side_by_side(schedules: Iterable[Schedule]) -> Plan:
    """Return one plan in which each schedule has a row of its own, to save starting many labs."""
    distinct = dict.fromkeys(map(tuple, schedules))
    arrivals = [
        replace(arrival, key=row_key(number))
        for number, schedule in enumerate(distinct, 1)
        for arrival in schedule
    ]
    return Plan(tuple(sorted(arrivals, key=lambda each: each.at)), is_enumerated=True)


def _pairs(profile: Profile, first: Timing, second: Timing, pause: float) -> Iterator[Schedule]:
    """Yield the ways in which `second` begins while `first` stalls."""
    points = range(1, len(first.steps))
    # A read at this time sees what `first` has left, before a later step can repair it.
    witness = profile.miss.arrive(pause + first.seconds + _MARGIN_SECONDS)
    for step in points:
        stalled, start = first.arrive(0, step, pause=pause), first.steps[step] + pause / 2
        yield [stalled, second.arrive(start)]
        for other in range(1, len(second.steps)):
            both = [stalled, second.arrive(start, other, pause=pause)]
            yield both
            if first.kind == "update":
                yield [*both, witness]
    for step, later in combinations(points, 2):
        twice = first.arrive(0, step, later, pause=pause)
        yield [twice, second.arrive(first.steps[step] + pause / 2), witness]


def _after(first: Timing, rest: Sequence[Arrival], arrival: Arrival | None = None) -> Schedule:
    """Put a request, or a variant of it, before a schedule."""
    delay = first.seconds + _MARGIN_SECONDS
    delayed = [replace(each, at=round(each.at + delay, 4)) for each in rest]
    return [arrival or first.arrive(0), *delayed]
