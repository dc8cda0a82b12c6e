"""Search random and enumerated plans for a stale read, and shrink the first one to a few requests.

```python
result = find_stale_read(get, update, expect=StaleAtMost(5))
print(result)  # the seed and the interleaving, or that all seeds passed
result.raise_if_failed()  # in a test
```

Each seed gives a short plan (`plans.py`), which runs on a new lab with an empty cache. Afterward,
every key is read again, and the reads are judged by a property (`properties.py`).

If all seeds pass, the search enumerates the points at which a request can be overtaken or crash
(`schedules.py`), and reads the rows again as their keys expire (`expiries.py`). Passing is still
evidence, not proof: those schedules have up to four requests, and their stalls have a limit.
"""

from __future__ import annotations

import math
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, NamedTuple

from redislab.caching.application import Application
from redislab.caching.database import Database
from redislab.caching.expiries import expiry_times, idle_until, last_of_each_group, longest_wait
from redislab.caching.guard import ApplicationError
from redislab.caching.interleaving import Interleaving, interleave
from redislab.caching.plans import (
    FAULT_KINDS,
    KEYS,
    Plan,
    advance_to,
    finish_requests,
    first_price,
    random_plan,
    run_plan,
    simpler_plans,
)
from redislab.caching.properties import (
    NeverStale,
    Property,
    StaleAtMost,
    find_violation,
    probe_times,
)
from redislab.caching.requests import Request
from redislab.caching.schedules import (
    Profile,
    Timing,
    around_expiry,
    crashing,
    outlasting,
    overtaking,
    side_by_side,
)
from redislab.caching.wording import NOT_SAVED, WRONG_VALUE
from redislab.caching.workload import Arrival, Kind, Workload
from redislab.i18n import join_sentences, tr, trn
from redislab.i18n.names import unknown_name
from redislab.labs.lab import Lab
from redislab.labs.scenarios.validation import require, require_duration, require_int
from redislab.labs.single import SingleLab
from redislab.worlds import progress

if TYPE_CHECKING:
    from redislab.views.diagrams.sequence import SequenceView

SEEDS_MAX = 1_000_000

_PAUSE_SECONDS = 0.2
_LONG_PAUSE_SECONDS = 2.0
_STALL_SECONDS_MAX = 75.0  # the longest delay or TTL that a stall outlasts
_RENEWING_READS_MAX = 2000
_BACKGROUND_SECONDS = 1.0  # for work that outlives its request, such as a delayed delete
_EXPIRY_ROUNDS = 4
_MARGIN_SECONDS = 0.005
_TIMEOUT_SECONDS = 5.0
_RECOVERY_ATTEMPTS = 30  # after a fault, a read may fail this often before the lab has recovered
_RECOVERY_DELAY_SECONDS = 0.5


@dataclass(frozen=True)
class _Setup:
    """Everything but the seed and the plan that determines a run."""

    get: Callable[..., Awaitable[Any]]
    update: Callable[..., Awaitable[Any]]
    expect: Property
    lab: Callable[..., Lab]
    cache: Mapping[str, Any] | None
    replica_lag: float
    max_pause: float
    shortest_ttl: float = math.inf


class _Run(NamedTuple):
    """A plan, the violation that it caused, and the longest TTL that was too long to wait for."""

    plan: Plan
    found: Interleaving | None
    unwatched_ttl: float


@dataclass(frozen=True, repr=False)
class SearchResult:
    """The outcome of `find_stale_read`. It prints the verdict, with a failure's interleaving.

    Attributes:
        expect: The property that was checked.
        seeds_tried: The number of seeds that ran, including the one that failed.
        seed: The seed that failed, or None. `seeds=[seed]` repeats the failure. Enumerated
            schedules run with the first seed.
        original: The plan that failed, or None.
        plan: The plan after shrinking, or None.
        interleaving: The steps of the shrunk plan and its stale read, or None.
        schedules_tried: The number of enumerated schedules that ran.
        unwatched_ttl: The longest TTL that was too long to wait for, in seconds, or 0.
        longest_stall: The longest stall in seconds, if the search passed and chose it, or 0.
    """

    expect: Property
    seeds_tried: int
    _setup: _Setup = field(compare=False)
    seed: int | None = None
    original: Plan | None = None
    plan: Plan | None = None
    interleaving: Interleaving | None = field(default=None, compare=False)
    schedules_tried: int = 0
    unwatched_ttl: float = 0.0
    longest_stall: float = 0.0

    @property
    def passed(self) -> bool:
        """Whether the property held for every seed and schedule."""
        return self.seed is None

    def raise_if_failed(self) -> None:
        """Raise AssertionError with the seed and the interleaving, unless the search passed."""
        __tracebackhide__ = True  # pytest then shows the caller's line
        if not self.passed:
            raise AssertionError(repr(self))

    def replay(self, lab: Callable[..., Lab] | None = None) -> Interleaving | None:
        """Run the shrunk plan again, and return the interleaving, or None if it now passes.

        In "sim" it fails the same way each time. In real time, a close race may go the other way.

        Args:
            lab: Another kind of lab to run it on, as for `find_stale_read`.

        Raises:
            ValueError: The search passed.
        """
        if self.seed is None or self.plan is None:
            raise ValueError("the search passed, so there is no failure to replay")
        return _rerun(replace(self._setup, lab=lab or self._setup.lab), self.seed, self.plan)

    def draw(self) -> SequenceView:
        """Return a sequence diagram of the failure; raise ValueError if the search passed."""
        if self.interleaving is None:
            raise ValueError("the search passed, so there is no failure to draw")
        return self.interleaving.draw()

    def __repr__(self) -> str:
        if self.plan is None or self.original is None:
            return self._passed_text()
        before, after = len(self.original.arrivals), len(self.plan.arrivals)
        source = (
            tr("An enumerated schedule")
            if self.plan.is_enumerated
            else tr("Seed {seed}", seed=self.seed)
        )
        if after < before:
            source = tr(
                "{source}, shrunk from {before} requests to {after}",
                source=source,
                before=before,
                after=after,
            )
        lines = [
            tr('Failed "{property}".', property=self.expect),
            tr("{source}. To repeat it, pass seeds=[{seed}].", source=source, seed=self.seed),
            *([tr("Fault: {fault}.", fault=self.plan.fault)] if self.plan.fault else []),
            repr(self.interleaving),
        ]
        return "\n".join(lines)

    def _passed_text(self) -> str:
        seeds = trn("{count:,} seed", "{count:,} seeds", self.seeds_tried)
        verdict = tr('Passed "{property}" for {seeds}.', property=self.expect, seeds=seeds)
        if self.longest_stall:
            verdict = tr(
                'Passed "{property}" for {seeds}, with stalls of up to {seconds:g} s.',
                property=self.expect,
                seeds=seeds,
                seconds=self.longest_stall,
            )
        caveat = tr("It didn't wait for a TTL of {ttl:,.0f} s to run out.", ttl=self.unwatched_ttl)
        return join_sentences([verdict, caveat if self.unwatched_ttl else ""])


def find_stale_read(
    get: Callable[..., Awaitable[Any]],
    update: Callable[..., Awaitable[Any]],
    *,
    expect: Property | None = None,
    seeds: int | Iterable[int] = 100,
    max_pause: float | None = None,
    replica_lag: float = 0.0,
    lab: Callable[..., Lab] = SingleLab,
    cache: Mapping[str, Any] | None = None,
    faults: bool | Iterable[str] = False,
    max_outage: float = 3.0,
    shrink: bool = True,
) -> SearchResult:
    """Run interleavings of `get` and `update` until one violates a property.

    After the random ones, each function stalls before each of its first eight steps while other
    requests overtake it, and `get` crashes before each. The rows are then read until the longest
    TTL has run out. A lab with several nodes waits at most 75 s for that, and one in real time 3 s.

    A database query takes 20 ms. A long search shows its progress in a terminal or a notebook.

    Args:
        get: The coroutine function for reads, as for `Application`.
        update: The coroutine function for writes.
        expect: `NeverStale()`, which is the default, `StaleAtMost(seconds)` or
            `FreshAfter(seconds)`.
        seeds: The seeds to try, or their number, counting from 1.
        max_pause: The longest that a request stalls before a step, in seconds. None means 0.2,
            and for `NeverStale()`, which must not depend on timing, also enumerated stalls of 2 s.
            A reader then also outlasts the delays and TTLs of an update, up to 75 s (3 s in real
            time). The verdict states the longest stall.
        replica_lag: The seconds by which the database's reads lag behind its writes.
        lab: Creates a lab when called with `seed=`: a class such as `ClusterLab`, or
            `functools.partial(SentinelLab, down_after_ms=500)`.
        cache: Options for the lab's `async_client`.
        faults: The kinds of faults to inject, at most one per seed: "kill", "pause", "cut",
            "isolate" and "crash" (see `Fault`). True means all. Requests may fail during a fault.
            Only with "crash" does `update` crash too, which nothing but a TTL makes up for.
        max_outage: The longest that a fault lasts, in seconds.
        shrink: Whether to remove the requests, pauses and fault that a failure doesn't need.

    Raises:
        ApplicationError: Your code raised or hung without a fault, didn't recover from one, or
            returned a wrong result. The message has the function, the line and the seed.
        TypeError: An argument has the wrong type.
        ValueError: An argument is out of range.
    """
    expect = _checked_property(expect)
    pause = _PAUSE_SECONDS if max_pause is None else require_duration(max_pause, "max_pause")
    is_strict = max_pause is None and isinstance(expect, NeverStale)
    pauses = [pause, _LONG_PAUSE_SECONDS] if is_strict else [pause]
    setup = _Setup(get, update, expect, _checked_lab(lab), cache, replica_lag, pause)
    chosen, kinds = _checked_seeds(seeds), _checked_faults(faults)
    require_duration(max_outage, "max_outage")
    require_duration(replica_lag, "replica_lag")
    status = ""
    with progress.Progress(lambda: status):
        for tried, seed in enumerate(chosen, 1):
            status = tr(
                "searching for a stale read, seed {tried:,} of {total:,}",
                tried=tried,
                total=len(chosen),
            )

            def draw_plan(opened: Lab, seed: int = seed) -> Plan:
                nodes = list(opened.nodes)
                return random_plan(seed, pause, kinds, nodes, max_outage, replica_lag)

            original, found, _ = _run(setup, seed, draw_plan)
            if found is not None:
                status = tr("shrinking the failure of seed {seed}", seed=seed)
                plan, found = _shrink(setup, seed, original, found) if shrink else (original, found)
                return SearchResult(setup.expect, tried, setup, seed, original, plan, found)
        status = tr("trying each point where a request can be overtaken or crash")
        seed, schedules, unwatched = chosen[0], 0, 0.0
        if isinstance(expect, StaleAtMost):
            setup = replace(setup, shortest_ttl=_shortest_ttl(setup, seed))
        stall = _outlasting_stall(setup, seed) if is_strict else 0.0
        for batch in _enumerated_plans(setup, seed, pauses, stall, updates_crash="crash" in kinds):
            _, found, ttl = _run(setup, seed, batch)
            schedules, unwatched = schedules + len(batch.keys), max(unwatched, ttl)
            if found is not None:
                original, found = _isolate(setup, seed, batch, found)
                plan, found = _shrink(setup, seed, original, found) if shrink else (original, found)
                return SearchResult(
                    expect, len(chosen), setup, seed, original, plan, found, schedules
                )
    return SearchResult(
        expect,
        len(chosen),
        setup,
        schedules_tried=schedules,
        unwatched_ttl=unwatched,
        longest_stall=stall,
    )


def _alone(app: Application, kind: Kind) -> Request:
    request = app.submit(Arrival(0, kind, KEYS[0], "$11"), timeout=_TIMEOUT_SECONDS)
    finish_requests(app)
    return request


def _shortest_ttl(setup: _Setup, seed: int) -> float:
    """Return the seconds until the first key that a read has stored expires, or infinity."""
    with _application(setup, seed, Plan(())) as (app, _):
        _alone(app, "get")
        return min(expiry_times(app.lab), default=math.inf) - app.lab.now


def _outlasting_stall(setup: _Setup, seed: int) -> float:
    """Return a stall that ends after an update's last step, and after its keys have expired."""
    with _application(setup, seed, Plan(())) as (app, _):
        limit = min(longest_wait(app.lab), _STALL_SECONDS_MAX)
        update = _alone(app, "update")
        times = [app.lab.now, *expiry_times(app.lab)]
        idle_until(app, update.started + limit)  # for a step in the background
        times += [step.started for step in update.steps if step.started is not None]
    delays = [time - update.started for time in times]
    longest = max((each for each in delays if each <= limit), default=0.0)
    return max(math.ceil(longest + _BACKGROUND_SECONDS / 2), _LONG_PAUSE_SECONDS)


def _enumerated_plans(
    setup: _Setup, seed: int, pauses: list[float], stall: float, *, updates_crash: bool
) -> Iterator[Plan]:
    """Watch each function run alone, and yield the plans that interrupt it at each of its steps."""
    with _application(setup, seed, Plan(())) as (app, _):
        start = app.lab.now
        requests = [_alone(app, "get"), _alone(app, "get"), _alone(app, "update")]
        lifetimes = [time - start for time in expiry_times(app.lab)]
        lifetimes = [each for each in lifetimes if each <= longest_wait(app.lab)]
        app.advance(_BACKGROUND_SECONDS)
        _require_no_failure(app, is_excused=False)
    miss, hit, update = map(Timing.of, requests)
    profile = Profile(miss, hit, update, setup.replica_lag)
    yield side_by_side([[miss.arrive(0), update.arrive(miss.seconds + _MARGIN_SECONDS)]])
    for pause in pauses:
        yield side_by_side(overtaking(profile, pause))
    yield side_by_side(crashing(profile, setup.max_pause, updates=updates_crash))
    for seconds in last_of_each_group(lifetimes, _EXPIRY_ROUNDS):
        yield from (side_by_side([each]) for each in around_expiry(profile, seconds))
    if stall:
        yield side_by_side(outlasting(profile, stall))


def _isolate(
    setup: _Setup, seed: int, plan: Plan, found: Interleaving
) -> tuple[Plan, Interleaving]:
    """Reduce an enumerated plan to the schedule that failed, if that also fails alone."""
    alone = side_by_side([[each for each in plan.arrivals if each.key == found.stale.read.key]])
    again = _rerun(setup, seed, alone)
    return (plan, found) if again is None else (alone, again)


def _shrink(setup: _Setup, seed: int, plan: Plan, found: Interleaving) -> tuple[Plan, Interleaving]:
    """Simplify a failing plan until no single simplification fails."""
    passed: set[Plan] = set()
    while True:
        for candidate in simpler_plans(plan):
            if candidate not in passed:
                smaller = _rerun(setup, seed, candidate)
                if smaller is not None:
                    plan, found = candidate, smaller
                    break
                passed.add(candidate)
        else:
            return plan, found


def _rerun(setup: _Setup, seed: int, plan: Plan) -> Interleaving | None:
    return _run(setup, seed, plan).found


@contextmanager
def _application(
    setup: _Setup, seed: int, source: Plan | Callable[[Lab], Plan]
) -> Iterator[tuple[Application, Plan]]:
    """Start a new lab and an application with the rows of a plan."""
    progress.tick()
    with setup.lab(seed=seed) as lab:
        plan = source if isinstance(source, Plan) else source(lab)
        rows = {key: f"${first_price(key)}" for key in (*KEYS, *plan.keys)}
        database = Database(replica_lag=setup.replica_lag, rows=rows)
        if plan.is_enumerated:  # a queue would add to the pauses
            database.workers += 2 * len(plan.arrivals)
        workload = Workload(keys=len(KEYS), timeout=_TIMEOUT_SECONDS)
        options: dict[str, Any] = {"workload": workload, "database": database, "cache": setup.cache}
        with (
            Application(lab, setup.get, setup.update, **options) as app,
            app._guard.simulating(),  # once, instead of for each of the many short advances
        ):
            try:
                yield app, plan
            except ApplicationError as error:
                message = tr("with seed {seed}, {error}", seed=seed, error=error)
                raise ApplicationError(message) from None


def _run(setup: _Setup, seed: int, source: Plan | Callable[[Lab], Plan]) -> _Run:
    """Run a plan on a new lab, and return it with the violation that it caused, if any."""
    with _application(setup, seed, source) as (app, plan):
        run_plan(app, plan)
        traffic = list(app.requests)
        probes: list[Request] = []
        unwatched = 0.0
        if plan.is_enumerated:
            probes, unwatched = _watch(app, setup, plan, traffic)
        else:
            for time in probe_times(setup.expect, traffic, app.lab.now):
                advance_to(app, time)
                probes += [_probe(app, key, plan) for key in plan.keys]
        is_slow = any(pause > setup.max_pause for each in plan.arrivals for pause in each.pauses)
        _require_no_failure(app, is_excused=plan.fault is not None or plan.has_crash or is_slow)
        stale = find_violation(setup.expect, traffic, probes)
        if stale is None:
            return _Run(plan, None, unwatched)
        # A long run of reads that keep an old value alive would bury the race.
        repeats = [each for each in probes if each.stale and each.key == stale.read.key][2:]
        hidden = set(repeats) - {stale.read}
        related = [r for r in app.requests if r.key == stale.read.key and r not in hidden]
        return _Run(plan, interleave(stale, related), unwatched)


def _watch(
    app: Application, setup: _Setup, plan: Plan, traffic: list[Request]
) -> tuple[list[Request], float]:
    """Read each row when the property first applies to it, and again as the keys expire.

    Returns:
        The reads, and the longest TTL that was too long to wait for, or 0.
    """
    lab, expect, probes = app.lab, setup.expect, list[Request]()

    def read_rows(times: Mapping[str, float]) -> None:
        reads = []
        for key in sorted(times, key=times.__getitem__):
            advance_to(app, times[key])
            reads.append(app.submit(Arrival(0, "get", key), timeout=_TIMEOUT_SECONDS))
        finish_requests(app)
        if plan.has_crash and any(read.failure for read in reads):
            reads = [_read_after_crash(app, read) if read.failure else read for read in reads]
        probes.extend(reads)

    due = {}
    for key in plan.keys:
        own = [each for each in traffic if each.key == key]
        due[key] = max(probe_times(expect, own, lab.now), default=lab.now)
    if isinstance(expect, StaleAtMost):  # a read that renews the TTL keeps an old value alive
        every = max(setup.shortest_ttl / 3, expect.seconds / _RENEWING_READS_MAX, _MARGIN_SECONDS)
        times = {key: min(lab.now + every, (lab.now + time) / 2) for key, time in due.items()}
        while times:
            count = len(probes)
            read_rows(times)
            again = lab.now + every
            times = {r.key: again for r in probes[count:] if r.stale and again < due[r.key]}
    read_rows(due)
    expiries, start = expiry_times(lab), lab.now
    within_reach = [time for time in expiries if time - start <= longest_wait(lab)]
    moments = sorted([start + _BACKGROUND_SECONDS, *within_reach])
    for time in last_of_each_group(moments, _EXPIRY_ROUNDS):
        if find_violation(expect, traffic, probes) is None:
            idle_until(app, time + _MARGIN_SECONDS)
            read_rows(dict.fromkeys(plan.keys, lab.now))
    return probes, expiries[-1] - start if len(within_reach) < len(expiries) else 0.0


def _read_after_crash(app: Application, failed: Request) -> Request:
    """Repeat a read until it works, each time after more of the crashed request's keys expired."""
    lab, read = app.lab, failed
    limit = max(longest_wait(lab), _RECOVERY_ATTEMPTS * _TIMEOUT_SECONDS)
    reachable = [time for time in expiry_times(lab) if time - lab.now <= limit]
    for time in [lab.now, *last_of_each_group(reachable, _EXPIRY_ROUNDS)]:
        idle_until(app, time + _MARGIN_SECONDS)
        read = app.submit(Arrival(0, "get", failed.key), timeout=_TIMEOUT_SECONDS)
        finish_requests(app)
        if read.failure is None:
            return read
    causes = [each.failure for each in app.requests if each.key == read.key and each.failure]
    raise ApplicationError(
        tr("reads still fail long after {cause}: {failure}", cause=causes[0], failure=read.failure)
    )


def _require_no_failure(app: Application, *, is_excused: bool) -> None:
    """Raise ApplicationError for a failure. A fault excuses errors, but never a wrong result."""
    for failure, _ in app.report().causes:
        if not is_excused or failure.problem in (WRONG_VALUE, NOT_SAVED):
            raise ApplicationError(str(failure))


def _probe(app: Application, key: str, plan: Plan) -> Request:
    """Read a key. After a fault, keep trying until the lab has recovered."""
    for _ in range(_RECOVERY_ATTEMPTS):
        read = app.submit(Arrival(0, "get", key), timeout=_TIMEOUT_SECONDS)
        finish_requests(app)
        if read.failure is None or plan.fault is None:
            return read
        _require_no_failure(app, is_excused=True)
        app.advance(_RECOVERY_DELAY_SECONDS)
    raise ApplicationError(
        tr(
            "reads still fail long after the fault ({fault}): {failure}",
            fault=plan.fault,
            failure=read.failure,
        )
    )


def _checked_property(expect: object) -> Property:
    if expect is None:
        return NeverStale()
    if not isinstance(expect, Property):
        raise TypeError(
            "expect must be NeverStale(), StaleAtMost(seconds) or FreshAfter(seconds),"
            f" not {expect!r}"
        )
    return expect


def _checked_lab(lab: object) -> Callable[..., Lab]:
    if not callable(lab):
        raise TypeError(
            "each seed needs a new lab, so lab must be a class or a function, such as SingleLab"
            f" without parentheses, not {lab!r}"
        )
    factory: Callable[..., Lab] = lab
    return factory


def _checked_seeds(seeds: object) -> list[int]:
    if not isinstance(seeds, Iterable):
        return list(range(1, require_int(seeds, "seeds", 1, SEEDS_MAX) + 1))
    chosen = [seed for seed, _ in zip(seeds, range(SEEDS_MAX + 1), strict=False)]
    require(1 <= len(chosen) <= SEEDS_MAX, f"seeds must have 1 to {SEEDS_MAX:,} entries")
    for seed in chosen:
        require(isinstance(seed, int), f"a seed must be a whole number, not {seed!r}")
    return chosen


def _checked_faults(faults: object) -> list[str]:
    if isinstance(faults, bool):
        return list(FAULT_KINDS) if faults else []
    kinds = [faults] if isinstance(faults, str) or not isinstance(faults, Iterable) else [*faults]
    for kind in kinds:
        if kind not in FAULT_KINDS:
            raise ValueError(unknown_name("fault", kind, FAULT_KINDS))
    return [str(kind) for kind in kinds]
