"""Three ways to overload the database behind a cache: stampede, penetration and avalanche.

Each function runs a `get(cache, db, key)` of `redislab.caching` in a new lab, and returns what the
run cost and what was wrong with it, so it serves both a lesson's tables and a grader:

    outcome = run_stampede(get, seed=7)
    assert not outcome.problems

The runs suit a `get` whose TTL is about 3 seconds, unless you pass another `ttl`. Rows change in
the database without invalidating the cache, which exposes a `get` that caches values for too long.
"""

import math
from collections.abc import Callable, Coroutine, Iterable
from dataclasses import dataclass, field, replace
from statistics import fmean
from typing import Any

from redislab.caching import Application, Arrival, Database, Query, Report, Workload
from redislab.caching.expiries import stored_ttls
from redislab.experiments._overload_picture import History, count_history, is_slow, run_timeline
from redislab.i18n import tr
from redislab.labs.core.arguments import WorldName
from redislab.labs.single import SingleLab

Function = Callable[..., Coroutine[Any, Any, Any]]

WINDOW_SECONDS = 0.25
"""The length of each window in `Outcome.load`."""

# Each limit lies between what the broken and the correct strategies of lesson 7.5 reach.
_HOT_KEY_QUERIES_PER_SECOND_MAX = 4.5
_MISSING_SHARE_MAX = 0.2
_QUEUE_LENGTH_MAX = 18

_DEFAULT_SECONDS_MAX = 60.0  # following a TTL of an hour would look like a hang

_NEW_ROW = "product:201"
_NEW_ROW_READS_PER_SECOND = 10
_INSERT_AFTER_SECONDS = 0.55
_POLL_SECONDS = 0.05


@dataclass(frozen=True)
class Outcome:
    """What one run cost. It displays as a timeline. The warm-up is not counted.

    Attributes:
        reads: The number of calls of `get`.
        queries: The number of reads that were sent to the database.
        missing_reads: The calls of `get` for rows that never existed.
        missing_queries: The queries for such rows.
        bursts: The size of each group of overlapping queries for one key, in order. A size of 1
            means that nobody duplicated the work.
        load: The queries per second in each quarter of a second.
        longest_queue: The most queries that waited for the database at once.
        slow_reads: The reads that took more than a tenth of a query's time.
        slowest: The seconds that the slowest read took.
        staleness: The most seconds by which a returned value was out of date.
        extra_keys: The keys in Redis at the end that are not named after a row.
        extra_bytes: The `MEMORY USAGE` of those keys.
        failures: The requests that raised an exception, timed out or returned a wrong value.
        problems: One sentence for each requirement that the run broke; empty if it passed.
        history: The counts over time, for the timeline.
        seconds: The length of the run.
        rate: The reads per second that it was asked to send.
        missing_keys: The number of different missing rows that reads could ask for.
        ttl_range: The shortest and the longest TTL that `get` stored a row with, in seconds. None
            if it stored none with a TTL.
        caveat: A sentence if the run is too short to show what it tests, and otherwise "".
    """

    reads: int
    queries: int
    missing_reads: int
    missing_queries: int
    bursts: tuple[int, ...]
    load: tuple[float, ...]
    longest_queue: int
    slow_reads: int
    slowest: float
    staleness: float
    extra_keys: int
    extra_bytes: int
    failures: int
    problems: tuple[str, ...]
    history: History | None = field(default=None, repr=False, compare=False)
    seconds: float = field(default=0.0, repr=False)
    rate: float = field(default=0.0, repr=False)
    missing_keys: int = field(default=0, repr=False)
    ttl_range: tuple[float, float] | None = field(default=None, repr=False)
    caveat: str = ""

    @property
    def mean_burst(self) -> float:
        """The mean number of queries per recomputation, or 0 if there was none."""
        return fmean(self.bursts) if self.bursts else 0.0

    def _repr_html_(self) -> str | None:
        return run_timeline(self, self.history).html() if self.history else None


def run_stampede(
    get: Function,
    world: WorldName = "sim",
    seed: int = 1,
    *,
    rate: float = 100.0,
    query_seconds: float = 0.2,
    ttl: float = 3.0,
    seconds: float | None = None,
    max_staleness: float | None = None,
) -> Outcome:
    """Read one hot key, which starts out cached, from a database with ten workers.

    Plain cache-aside takes `1 + rate * query_seconds` queries per recomputation. The run passes if
    the mean is at most `2 + rate * query_seconds / 2`, the database gets at most 4.5 queries a
    second, no request fails, and no value is too stale.

    Args:
        get: The coroutine function to try.
        world: Where the lab runs.
        seed: The seed of the traffic, and in "sim" of the module `random`.
        rate: The reads per second.
        query_seconds: The time that a query takes.
        ttl: The seconds for which `get` caches a value. The next two defaults follow it.
        seconds: The length of the run. By default three expiries, but at most a minute.
        max_staleness: The seconds by which a value may be out of date. By default
            `1.5 * ttl + 0.5`, which leaves room for jitter.

    Raises:
        ApplicationError: `get` never finishes.
    """
    if seconds is None:
        seconds = min(three_expiries_seconds(ttl), _DEFAULT_SECONDS_MAX)
    workload = Workload(rate=rate, keys=1)
    database = Database(workers=10, latency=query_seconds)
    with SingleLab(world, seed=seed) as lab:
        app = Application(lab, get, _write_only, workload=workload, database=database)
        # Unlike `warm`, this query takes its usual time, which early recomputation measures.
        app.play([Arrival(0, "get", key) for key in workload.all_keys()])
        outcome = _run_expiry(app, get, ttl, seconds, max_staleness)
    if outcome.mean_burst > 2 + rate * query_seconds / 2:
        problem = tr(
            "Each recomputation of the hot key took {queries:,.0f} queries on average.",
            queries=outcome.mean_burst,
        )
        return _with_problem(outcome, problem)
    if outcome.queries > _HOT_KEY_QUERIES_PER_SECOND_MAX * seconds:
        problem = tr(
            "One key caused {queries:,} queries in {seconds:g} s.",
            queries=outcome.queries,
            seconds=seconds,
        )
        return _with_problem(outcome, problem)
    return outcome


def run_penetration(
    get: Function,
    world: WorldName = "sim",
    seed: int = 1,
    *,
    missing_keys: int = 5,
    prepare: Function | None = None,
    update: Function | None = None,
    seconds: float = 4.0,
    max_staleness: float = 2.5,
) -> Outcome:
    """Send 150 reads a second to 200 rows, two thirds of them for rows that don't exist.

    One more user keeps asking for `product:201`, which is inserted after about half a second. The
    run passes if at most a fifth of the reads for missing rows reach the database, no request
    fails, and the new row is not reported missing for too long.

    Args:
        get: The coroutine function to try.
        world: Where the lab runs.
        seed: The seed of the traffic, and in "sim" of the module `random`.
        missing_keys: The number of different missing rows. With a million, hardly any repeats.
        prepare: Awaited first as `prepare(cache, keys)` with the keys of all rows, for example to
            fill a Bloom filter.
        update: The coroutine function that inserts the row. None only writes to the database.
        seconds: The length of the run.
        max_staleness: The seconds for which the new row may be reported missing.

    Raises:
        ApplicationError: `get` never finishes, or fails during the warm-up.
    """
    workload = Workload(rate=150, keys=200, missing=2 / 3, missing_keys=missing_keys)
    reads = range(round(seconds * _NEW_ROW_READS_PER_SECOND) + 1)
    plan = [Arrival(read / _NEW_ROW_READS_PER_SECOND, "get", _NEW_ROW) for read in reads]
    plan.append(Arrival(_INSERT_AFTER_SECONDS, "update", _NEW_ROW))
    with SingleLab(world, seed=seed) as lab:
        app = Application(lab, get, update or _write_only, workload=workload)
        if prepare is not None:
            lab.run(prepare(app.cache, workload.all_keys()))
        app.warm()
        app.start()
        outcome = _evaluate(app, get, app.play(plan), seconds, max_staleness)
        is_found = any(x.kind == "get" and x.key == _NEW_ROW and x.value for x in app.requests)
    if not is_found and outcome.staleness <= max_staleness:
        caveat = tr(
            "This run of {seconds:g} s is too short to show whether the new row is found in time.",
            seconds=seconds,
        )
        outcome = replace(outcome, caveat=caveat)
    if outcome.missing_queries > _MISSING_SHARE_MAX * outcome.missing_reads:
        problem = tr(
            "{reads:,} reads for rows that don't exist caused {queries:,} queries.",
            reads=outcome.missing_reads,
            queries=outcome.missing_queries,
        )
        return _with_problem(outcome, problem)
    return outcome


def run_avalanche(
    get: Function,
    world: WorldName = "sim",
    seed: int = 1,
    *,
    ttl: float = 3.0,
    seconds: float | None = None,
    max_staleness: float | None = None,
) -> Outcome:
    """Cache 100 rows at once, then read them 300 times a second; the database can handle 80.

    The run passes if at most 18 queries ever wait for the database, no request fails, and no value
    is too stale.

    Args:
        get: The coroutine function to try.
        world: Where the lab runs.
        seed: The seed of the traffic, and in "sim" of the module `random`.
        ttl: The seconds for which `get` caches a value. The next two defaults follow it.
        seconds: The length of the run. By default twice the TTL, but at most a minute.
        max_staleness: The seconds by which a value may be out of date. By default
            `1.5 * ttl + 0.5`, which leaves room for jitter.

    Raises:
        ApplicationError: `get` never finishes, or fails during the warm-up.
    """
    if seconds is None:
        seconds = min(2.0 * ttl, _DEFAULT_SECONDS_MAX)
    workload = Workload(rate=300, keys=100, zipf=0)
    database = Database(workers=4, latency=0.05)
    with SingleLab(world, seed=seed) as lab:
        app = Application(lab, get, _write_only, workload=workload, database=database)
        app.warm()
        outcome = _run_expiry(app, get, ttl, seconds, max_staleness)
    if outcome.longest_queue > _QUEUE_LENGTH_MAX:
        problem = tr(
            "Up to {queries:,} queries were waiting for the database.",
            queries=outcome.longest_queue,
        )
        return _with_problem(outcome, problem)
    return outcome


def three_expiries_seconds(ttl: float) -> float:
    """Return the length of a run that ends between a hot key's third and fourth expiry."""
    return 3.5 * ttl + 0.5


def burst_sizes(queries: Iterable[Query]) -> tuple[int, ...]:
    """Group overlapping queries for the same key, and return the sizes of the groups.

    The queries must be in the order in which they were sent.
    """
    sizes: list[int] = []
    latest: dict[str, tuple[int, float]] = {}  # by key: the index of its last group, and its end
    for query in queries:
        index, end = latest.get(query.key, (0, -math.inf))
        if query.sent > end:
            index = len(sizes)
            sizes.append(0)
        sizes[index] += 1
        latest[query.key] = index, max(end, math.inf if query.ended is None else query.ended)
    return tuple(sizes)


async def _write_only(cache: Any, db: Database, key: str, value: str) -> None:
    await db.write(key, value)


def _change_all_rows(app: Application) -> None:
    """Make every cached value stale, in so little time that no TTL runs out meanwhile."""
    database, keys = app.database, app.workload.all_keys()
    settings = database.workers, database.latency
    database.workers, database.latency = len(keys), 0.001
    app.play([Arrival(0, "update", key) for key in keys])
    database.workers, database.latency = settings


def _evaluate(
    app: Application, get: Function, traffic: Report, seconds: float, max_staleness: float
) -> Outcome:
    """Stop the traffic, let its last requests end, and check what all scenarios require."""
    rows = set(app.database.keys())
    app.stop()
    extra_sizes = app.lab.run(_extra_key_sizes(app))
    while app.pending:
        app.advance(_POLL_SECONDS)
    report = app.report(traffic.start)
    app.close()
    queries = [query for query in report.queries if query.kind == "read"]
    staleness = max((each.age for each in report.stale_reads), default=0.0)
    ttls = stored_ttls(report.reads)
    problems = [
        tr("{count:,} of the calls failed: {cause}.", count=count, cause=cause)
        for cause, count in report.causes[:1]
    ]
    if staleness > max_staleness:
        problems.append(
            tr(
                "A read was {age:.1f} s out of date, and the limit is {limit:g} s.",
                age=staleness,
                limit=max_staleness,
            )
        )
    return Outcome(
        reads=len(report.reads),
        queries=len(queries),
        missing_reads=sum(read.key not in rows for read in report.reads),
        missing_queries=sum(query.key not in rows for query in queries),
        bursts=burst_sizes(queries),
        load=tuple(window.database_load for window in traffic.windows(WINDOW_SECONDS)),
        longest_queue=report.longest_queue,
        slow_reads=sum(is_slow(read, app.database) for read in report.reads),
        slowest=max((read.latency for read in report.reads), default=0.0),
        staleness=staleness,
        extra_keys=len(extra_sizes),
        extra_bytes=sum(extra_sizes),
        failures=len(report.failures),
        problems=tuple(problems),
        history=count_history(getattr(get, "__name__", "get"), report, app.database),
        seconds=seconds,
        rate=app.workload.rate,
        missing_keys=app.workload.missing_keys if app.workload.missing else 0,
        ttl_range=(min(ttls), max(ttls)) if ttls else None,
    )


def _run_expiry(
    app: Application, get: Function, ttl: float, seconds: float, max_staleness: float | None
) -> Outcome:
    """Change the cached rows and run the traffic, which shows little unless most keys expire."""
    if max_staleness is None:
        max_staleness = 1.5 * ttl + 0.5
    _change_all_rows(app)
    traffic = app.run(seconds)
    outcome = _evaluate(app, get, traffic, seconds, max_staleness)
    reloaded = {query.key for query in traffic.queries if query.kind == "read"}
    if len(reloaded) > app.workload.keys / 2:
        return outcome
    caveat = tr(
        "This run of {seconds:g} s is too short to show what happens when cached values expire.",
        seconds=seconds,
    )
    return replace(outcome, caveat=caveat)


async def _extra_key_sizes(app: Application) -> list[int]:
    """Return the bytes of each key in Redis that is not named after a row."""
    pipeline = app.cache.pipeline(transaction=False)
    for key in await app.cache.keys("*"):
        if app.database.peek(key) is None:
            pipeline.memory_usage(key)
    return [size for size in await pipeline.execute() if size is not None]  # None: just expired


def _with_problem(outcome: Outcome, problem: str) -> Outcome:
    return replace(outcome, problems=(*outcome.problems, problem))
