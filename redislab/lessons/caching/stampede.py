"""The checkers, figures and tables of lesson 7.5, Stampede, Penetration, Avalanche."""

import math
import random
from bisect import bisect_left
from collections import Counter
from collections.abc import Callable, Iterable
from functools import cache as memoized
from itertools import count
from statistics import fmean
from typing import Any

import redis

from redislab import SingleLab
from redislab.caching import (
    Application,
    Arrival,
    Database,
    DatabaseBusyError,
    Request,
    Step,
    Workload,
)
from redislab.caching.database import QUEUE_FULL
from redislab.caching.requests import DATABASE
from redislab.caching.schedules import STEPS_MAX
from redislab.caching.seeded_random import SeededRandom
from redislab.experiments import overload
from redislab.experiments.overload import Function
from redislab.i18n import join_sentences, tr, tr_noop, trc
from redislab.labs.core.arguments import WorldName
from redislab.lessons._processes import new_process_per_call
from redislab.lessons._servers import print_server
from redislab.lessons.caching._checking import exercise, require_right_values
from redislab.views import (
    ApplicationView,
    Bar,
    Boxes,
    Curve,
    Figure,
    Limit,
    Outcome,
    Slider,
    Table,
    expect,
    require,
)

__all__ = [
    "avalanche_table",
    "bloom_figure",
    "check_insert",
    "check_never_wait",
    "check_ttl",
    "jitter_figure",
    "opening_view",
    "penetration_table",
    "repeat_stampede",
    "stampede_table",
]

_SHOWN_BITS = 120
_CAPACITY = 80  # the queries per second of the database in `run_avalanche`
_JITTER_PERCENTS = (0, 10, 20, 30, 50)
_RELOAD_SECONDS = 0.5  # after the last expiry, until most keys have been read again
_JITTER_SECONDS_MIN, _JITTER_SECONDS_MAX = 5, 15  # longer runs would keep a browser busy

_QUERY_SECONDS = 0.2
_REFRESH_SECONDS = 0.5  # after an expiry, until the new value is surely cached
_RETRY_SECONDS = 5  # by when the task wants another refresh
_CHECKED_TTL_MIN, _CHECKED_TTL_MAX = 1, 60
_OVERTAKE_SECONDS = 0.05  # less than a query, so the overtaken reader's value is still the latest
_BURST_SIZE = 20

_KEYS = 100  # in `run_avalanche`
_SPARE_QUERIES_PER_SECOND = 50
_WAVE_WINDOW_MS = 500
# With so many, an estimate is off by about 0.1 keys, and a verdict allows 0.5 by rounding.
_TTL_SAMPLES = 200_000

_INSERT_STEPS_MAX = 20
_STALL_SECONDS = 0.5
_NEW_VALUE = "in stock"  # the same for all rows, since only their keys are unique


def opening_view(seed: int) -> ApplicationView:
    """Expire a hot key under cache-aside, and again under single flight."""
    lab = SingleLab(world="sim", seed=seed)
    view = ApplicationView.start(
        lab,
        *("cache-aside", "single flight", "TTL jitter"),
        ttl=30,
        workload=Workload(rate=100, keys=50, zipf=2, timeout=3, prices=True),
        database=Database(workers=6, latency=0.4),
    )
    watch = view.watch
    watch.follow()
    watch.say(tr("The cache answers most reads."))
    watch.run_for(1.5)
    watch.expire()
    # The step buttons stop just before a caption ends, so each ends while its effect still shows.
    watch.say(tr("The most popular key expires."))
    watch.run_for(0.1)  # for an early frame, in which the misses have begun
    watch.run_for(0.2)
    burst = tr("Every request that misses the hot key sends the same query, and a queue builds up.")
    watch.say(burst, 2, "bad")
    watch.run_for(0.09)
    stampede_at = lab.now  # just before the first query is answered, so the key is still missing
    watch.run_for(0.16)  # back in step with the frames since the caption began
    watch.run_for(0.55)
    watch.say(tr("The key is cached again, and the application recovers."))
    watch.run_for(2.9)
    watch.deploy("single flight")
    watch.expire()
    watch.say(tr("It expires again, this time with a fix called single flight."))
    watch.run_for(0.3)
    watch.say(tr("Only one request queries the database, while the others wait."), 3, "good")
    watch.run_for(0.1)
    watch.say(tr("The database stays calm."), verdict="good")
    watch.run_for(2.1)
    watch.deploy("cache-aside")
    watch.say(tr("Now the fix is off again, so you can cause a stampede yourself."))
    watch.run_for(0.5)
    view.open_at(stampede_at)
    start, stop = tr_noop("start a scraper"), tr_noop("stop the scraper")
    hint = tr("30% of the reads ask for rows that don't exist")
    view.add_button(start, "change", missing=0.3, hint=hint)
    view.add_button(stop, "change", missing=0)
    view.feature("expire the hot key", "strategy", start, stop)
    view.suggest((lab.node, "TTL product:1"), (lab.node, "DEL product:1 product:2 product:3"))
    return view


def stampede_table(
    plain: overload.Outcome,
    locked: overload.Outcome,
    stale: overload.Outcome,
    early: overload.Outcome | None = None,
) -> Table:
    """Compare cache-aside, single flight, serving stale and, if given, XFetch on a hot key."""
    runs = [
        (tr("cache-aside"), plain),
        (tr("single flight"), locked),
        (tr("serve stale"), stale),
    ]
    if early is not None:
        runs.append(("XFetch", early))
    head = (
        tr("strategy"),
        tr("refreshes"),
        trc("column", "queries"),
        tr("reads that waited"),
        tr("slowest read"),
        tr("stale for"),
    )
    rows = tuple(
        (
            _row_label(name, run),
            len(run.bursts),
            run.queries,
            run.slow_reads,
            f"{run.slowest:.2f} s",
            f"{run.staleness:.1f} s",
        )
        for name, run in runs
    )
    caption = tr(
        "One hot key, read {rate} times a second for {seconds} seconds",
        rate=_distinct(run.rate for _, run in runs),
        seconds=_distinct(run.seconds for _, run in runs),
    )
    return Table(head, rows, caption)


def penetration_table(
    unprotected: overload.Outcome,
    dead_links: overload.Outcome,
    scraped: overload.Outcome,
    filtered: overload.Outcome,
) -> Table:
    """Compare negative caching and a Bloom filter on reads of rows that don't exist."""
    links, scraper = tr_noop("{count:,} dead links"), tr_noop("scraper, {count:,} IDs")
    runs = (
        (tr("cache-aside"), links, unprotected),
        (tr("negative caching"), links, dead_links),
        (tr("negative caching"), scraper, scraped),
        (tr("Bloom filter"), scraper, filtered),
    )
    head = (
        tr("strategy"),
        tr("traffic"),
        tr("missing rows queried"),
        tr("extra memory"),
        tr("new product hidden"),
    )
    rows = tuple(
        (
            _row_label(name, run),
            tr(traffic, count=run.missing_keys),
            f"{run.missing_queries / run.missing_reads:.1%}",
            tr("{size:,} bytes", size=run.extra_bytes),
            f"{run.staleness:.1f} s",
        )
        for name, traffic, run in runs
    )
    caption = tr(
        "100 reads a second for missing rows, for {seconds} seconds",
        seconds=_distinct(run.seconds for *_, run in runs),
    )
    return Table(head, rows, caption)


def avalanche_table(
    together: overload.Outcome, coalesced: overload.Outcome, spread: overload.Outcome
) -> Table:
    """Compare cache-aside, single flight and TTL jitter on keys that were cached at once."""
    jitter = tr("TTL jitter")
    if spread.ttl_range:
        low, high = spread.ttl_range
        jitter = tr("TTL jitter, {low:.1f} to {high:.1f} s", low=low, high=high)
    runs = (
        (tr("cache-aside"), together),
        (tr("single flight"), coalesced),
        (jitter, spread),
    )
    head = (
        tr("strategy"),
        tr("longest queue"),
        tr("slowest read"),
        tr("failed reads"),
        tr("stale for"),
    )
    rows = tuple(
        (
            _row_label(name, run),
            run.longest_queue,
            f"{run.slowest:.2f} s",
            run.failures,
            f"{run.staleness:.1f} s",
        )
        for name, run in runs
    )
    return Table(head, rows, caption=tr("100 keys cached at once; users give up after one second"))


def bloom_figure(positions: Callable[[str, int, int], Iterable[int]]) -> Figure:
    """Fill Bloom filters of several sizes, using `positions(key, bits, hashes)`."""
    # Hash each key once, for all sizes.
    digests = [list(positions(f"product:{number}", 2**64, 10)) for number in range(4000)]
    # A short digest has so few values that it can't reach every bit.
    hash_values = len({each for key in digests for each in key})

    def draw(bits_per_key: float, added: int) -> Outcome:
        size, hashes = round(1000 * bits_per_key), math.ceil(bits_per_key * math.log(2))
        ones = {each % size for key in digests[:added] for each in key[:hashes]}
        full = len(ones) / size
        passed = (len(ones) / min(size, hash_values)) ** hashes
        rate = f"{passed:.2%}" if passed < 0.01 else f"{passed:.1%}"
        return Outcome(
            tr(
                "{added:,} keys have set {full:.0%} of the {size:,} bits. A missing key gets "
                "through only if its {hashes} bits happen to be among them, so {rate} of the "
                "scraper's reads reach the database.",
                added=added,
                full=full,
                size=size,
                hashes=hashes,
                rate=rate,
            ),
            Boxes(
                tr("the first 120 bits"),
                [("", "blue" if bit in ones else "gray") for bit in range(_SHOWN_BITS)],
                tr("{bits} set", bits=sum(bit in ones for bit in range(_SHOWN_BITS))),
            ),
            Bar(tr("all bits"), 100 * full, tr("{share:.0%} set", share=full)),
            Bar(tr("false positives"), 100 * passed, rate, "red"),
        )

    return Figure(
        tr("How big does a Bloom filter for 1,000 keys have to be?"),
        draw,
        Slider(tr("bits per planned key"), [2.4, 4.8, 7.2, 9.6, 12, 14.4], start=9.6),
        Slider(tr("keys added"), [750, 1000, 1500, 2000, 3000, 4000], start=1000),
        unit="%",
        source=tr(
            "A bitmap filled with the hashes above. The false positive rate is the chance that a "
            "hash hits a set bit, to the power of the hashes."
        ),
    )


def jitter_figure(ttl: float, seed: int) -> Figure:
    """Draw the database's load in an avalanche, for each amount of jitter around a TTL."""

    def seconds_needed(percent: int) -> float:
        return ttl * (1 + percent / 100) + _RELOAD_SECONDS

    longest = seconds_needed(max(_JITTER_PERCENTS))
    seconds = min(max(longest, _JITTER_SECONDS_MIN), _JITTER_SECONDS_MAX)

    @memoized
    def run_with(percent: int) -> overload.Outcome:
        def ttl_ms() -> int:
            return round(1000 * ttl * (1 + random.uniform(-percent, percent) / 100))

        return overload.run_avalanche(_cache_aside(ttl_ms), "sim", seed, seconds=seconds)

    def curve(percent: int) -> list[tuple[float, float]]:
        loads = enumerate(run_with(percent).load)
        return [((index + 0.5) * overload.WINDOW_SECONDS, load) for index, load in loads]

    def draw(percent: int) -> Outcome:
        run = run_with(percent)
        fits = max(run.load) <= _CAPACITY
        span = ttl * percent / 50
        expiry = (
            tr(
                "The 100 keys expire over a span of {seconds:g} s, or {rate:.0f} a second on "
                "average.",
                seconds=span,
                rate=_KEYS / span,
            )
            if percent
            else tr("The 100 keys expire at once.")
        )
        effect = tr(
            "In this run, the load peaks at {load:.0f} queries a second, {capacity}, and "
            "{timeouts}.",
            load=max(run.load),
            capacity=tr("within the database's capacity")
            if fits
            else tr("above the database's capacity"),
            timeouts=tr("some reads time out") if run.failures else tr("no reads time out"),
        )
        good: bool | None = fits and not run.failures
        if good and seconds < seconds_needed(percent):
            good = None
            effect = tr(
                "With a TTL of {ttl:g} s, this run of {seconds:g} s is too short to show whether "
                "the database copes.",
                ttl=ttl,
                seconds=seconds,
            )
        return Outcome(
            join_sentences([expiry, effect]),
            Curve(tr("no jitter"), curve(0), "gray"),
            Curve(tr("this jitter"), curve(percent)),
            Limit(tr("the database's capacity"), _CAPACITY),
            Bar(tr("longest queue"), run.longest_queue, color="amber"),
            good=good,
        )

    return Figure(
        tr("How much jitter flattens the avalanche?"),
        draw,
        Slider(tr("TTL jitter"), _JITTER_PERCENTS, start=20, unit="±{}%".format),
        x=tr("seconds after the warm-up"),
        y=tr("queries per second"),
        unit=tr("queries"),
        source=tr("One simulated run for each setting."),
    )


def repeat_stampede(
    world: WorldName, seed: int, plain: Function, single_flight: Function, *, ttl: float = 3
) -> None:
    """Run a short stampede with both strategies, and print how many reads queried the database."""
    print_server(world)
    queries = []
    for strategy in (plain, single_flight):
        run = overload.run_stampede(strategy, world, seed, ttl=ttl, seconds=ttl + 1)
        queries.append(run.queries)
        print(
            tr(
                "{name}: {queries} of {reads} reads queried the database",
                name=strategy.__name__,
                queries=run.queries,
                reads=run.reads,
            )
        )
    expect(queries[0] > queries[1] > 0)


@exercise
@new_process_per_call
def check_never_wait(get: Function, *, current_ttl: Callable[[], float] = lambda: 3) -> str:
    """Check a read that refreshes in the background, under traffic, races and failures.

    `current_ttl` returns the lesson's `TTL`, which a reader may change at any time.
    """
    ttl = current_ttl()
    require(
        _CHECKED_TTL_MIN <= ttl <= _CHECKED_TTL_MAX,
        tr(
            "This check waits for three expiries, so it needs a TTL of {low} to {high} seconds. "
            "Change TTL at the top of the lesson, where it is now {ttl}.",
            low=_CHECKED_TTL_MIN,
            high=_CHECKED_TTL_MAX,
            ttl=ttl,
        ),
    )
    expired_after = ttl + _REFRESH_SECONDS
    seconds = overload.three_expiries_seconds(ttl)
    trial = overload.run_stampede(get, seconds=seconds, max_staleness=expired_after)
    require(not trial.problems, join_sentences(trial.problems))
    require(
        len(trial.bursts) >= 3,
        tr(
            "In {seconds:g} s the value should be refreshed three times, but it was out of date "
            "after the second expiry. When does your lock end?",
            seconds=seconds,
        ),
    )
    require(
        trial.queries == 3, tr("Three expiries caused {queries} queries.", queries=trial.queries)
    )
    require(
        not trial.slow_reads,
        tr(
            "{reads} of the reads waited for the database, for up to {seconds:.1f} s.",
            reads=trial.slow_reads,
            seconds=trial.slowest,
        ),
    )
    for check in (_check_failed_refresh, _check_competing_readers, _check_crashed_refresh):
        with SingleLab() as lab:
            shop = Application(lab, get, database=Database(workers=100, latency=_QUERY_SECONDS))
            check(shop, expired_after)
            require_right_values(shop)
    return tr("One query per expiry, and none of {reads} reads waited.", reads=trial.reads)


@exercise
@new_process_per_call
def check_insert(insert: Function, *, get: Function, prepare: Function) -> str:
    """Check an insert, where `get` reads through a Bloom filter that `prepare` fills."""
    with SingleLab() as lab:
        _InsertTrial(Application(lab, get, insert)).check_each_step()
    trial = overload.run_penetration(
        get, prepare=prepare, update=insert, seconds=1.5, missing_keys=1_000_000
    )
    require(not trial.problems, join_sentences(trial.problems))
    return tr("The new product was visible at once, and the filter still works.")


@exercise
def check_ttl(ttl_ms: Callable[[], int]) -> str:
    """Check a jittered TTL against the deadline, and against the database's spare capacity.

    It judges the distribution, because one simulated avalanche has lucky and unlucky draws.
    """
    with SeededRandom("check_ttl").installed():
        ttls = [ttl_ms() for _ in range(_TTL_SAMPLES)]
    if invalid := [ttl for ttl in ttls if not (isinstance(ttl, int) and ttl > 0)]:
        require(False, tr("Redis needs a positive integer, and got {ttl!r}.", ttl=invalid[0]))
    require(
        max(ttls) + 500 <= 4000,
        tr(
            "One TTL was {ttl} ms, and it only starts with the SET, so a price can be out of date "
            "for more than four seconds.",
            ttl=max(ttls),
        ),
    )
    mean = fmean(ttls)
    rate = round(_KEYS * 1000 / mean)
    require(
        rate <= _SPARE_QUERIES_PER_SECOND,
        tr(
            "Your TTLs average {mean:,.0f} ms, so in the long run {rate:,} of the 100 keys expire "
            "per second, and the limit is 50. How long must the average TTL be?",
            mean=mean,
            rate=rate,
        ),
    )
    wave = round(_KEYS * _busiest_share(ttls, _WAVE_WINDOW_MS))
    require(
        wave <= _SPARE_QUERIES_PER_SECOND * _WAVE_WINDOW_MS / 1000,
        tr(
            "With TTLs from {shortest} to {longest} ms, {keys} of the 100 keys expire in the "
            "busiest half second, and the limit is 25. Over how long must they be spread evenly?",
            shortest=min(ttls),
            longest=max(ttls),
            keys=wave,
        ),
    )
    return tr(
        "On average, {keys} keys expire in the first wave's busiest half second, and {rate} per "
        "second in the long run.",
        keys=wave,
        rate=rate,
    )


def _busiest_share(ttls: list[int], window: int) -> float:
    """Return the largest share of the TTLs that end within one window of so many milliseconds."""
    ordered = sorted(ttls)
    counts = (bisect_left(ordered, ttl + window) - bisect_left(ordered, ttl) for ttl in set(ttls))
    return max(counts) / len(ttls)


def _row_label(strategy: str, run: overload.Outcome) -> str:
    return tr("{strategy} (run too short)", strategy=strategy) if run.caveat else strategy


def _distinct(settings: Iterable[float]) -> str:
    """Format a setting of several runs, with each value that it had."""
    return " / ".join(dict.fromkeys(f"{each:,g}" for each in settings))


def _cache_aside(ttl_ms: Callable[[], int]) -> Function:
    """Return a cache-aside read that asks `ttl_ms` for each key's TTL."""

    async def get(cache: Any, db: Database, key: str) -> Any:
        if (value := await cache.get(key)) is None:
            value = await db.read(key)
            await cache.set(key, value, px=ttl_ms())
        return value

    return get


def _expired_keys(shop: Application, number: int, expired_after: float) -> list[str]:
    """Cache some rows, and wait until they have logically expired."""
    keys = shop.workload.all_keys()[:number]
    shop.play([Arrival(0, "get", key) for key in keys])
    shop.advance(expired_after)
    return keys


def _five_seconds_of_reads(key: str) -> list[Arrival]:
    return [Arrival(tenth / 10, "get", key) for tenth in range(1, 53)]


def _check_failed_refresh(shop: Application, expired_after: float) -> None:
    (key,) = _expired_keys(shop, 1, expired_after)
    shop.lab.run(shop.database.restart(0.1))
    report = shop.play([Arrival(0, "get", key), *_five_seconds_of_reads(key)])
    require(
        any(not query.is_refused for query in report.queries),
        tr(
            "A refresh failed, and no other followed within five seconds. What becomes of the lock?"
        ),
    )


def _check_competing_readers(shop: Application, expired_after: float) -> None:
    """Let many readers find one expired key at once, and two overtake a third at each step."""
    burst_key, *keys = _expired_keys(shop, STEPS_MAX, expired_after)
    plan = [Arrival(0, "get", burst_key)] * _BURST_SIZE
    for step, key in enumerate(keys, 1):
        plan.append(Arrival(0, "get", key, pauses=(0,) * step + (_OVERTAKE_SECONDS,)))
        plan += [Arrival(_OVERTAKE_SECONDS / 2, "get", key)] * 2
    start = shop.lab.now
    shop.play(plan)
    shop.advance(1)
    report = shop.report(start)
    for failure, _ in report.causes:
        require(False, tr("{failure}.", failure=failure))
    queries = Counter(query.key for query in report.queries)
    for key, readers in Counter(each.key for each in plan).items():
        require(
            queries[key] <= 1,
            tr(
                "{readers} readers found an expired value at almost the same moment, and sent "
                "{queries} queries. Can another reader get in between your check and your lock?",
                readers=readers,
                queries=queries[key],
            ),
        )
        require(
            queries[key],
            tr(
                "Several keys expired together, and {key} was read but not refreshed. Does each "
                "key have its own lock?",
                key=key,
            ),
        )


def _check_crashed_refresh(shop: Application, expired_after: float) -> None:
    """Crash the reader that finds an expired key, before each of its steps."""
    (key,) = _expired_keys(shop, 1, expired_after)
    for step in range(1, STEPS_MAX):
        crashed = shop.submit(Arrival(0, "get", key, crash_before=step))
        report = shop.play(_five_seconds_of_reads(key))
        if len(crashed.steps) < step:
            return  # it has no such step
        has_stored = any(each.target == DATABASE for each in crashed.steps[:-1])
        if has_stored and expired_after > _RETRY_SECONDS:
            # Its value is still fresh, so only the next expiry shows what became of the lock.
            shop.advance(expired_after)
            report = shop.play(_five_seconds_of_reads(key))
        require(
            any(query.request is not crashed for query in report.queries),
            tr(
                "A reader crashed right after {command}, and no refresh followed within five "
                "seconds. What becomes of the lock?",
                command=crashed.steps[-1].command,
            ),
        )
        shop.advance(expired_after)


class _InsertTrial:
    """Stalls, overtakes, fails and crashes an insert at each of its steps."""

    def __init__(self, shop: Application) -> None:
        self._shop = shop
        self._keys = (f"product:{number}" for number in count(5000))

    def check_each_step(self) -> None:
        first = self._insert(next(self._keys))
        self._require_success(first)
        self._check_expiry(first.key)
        steps = range(min(len(first.steps), _INSERT_STEPS_MAX))
        for step in steps:
            self._require_success(self._insert(next(self._keys), pauses=_stall_before(step)))
        for step in steps:
            self._check_crash(step, first.key)
        for step in steps:
            self._check_overtaking(step)
        for step in steps:
            self._check_error(step, next(self._keys))
            self._check_error(step, first.key)  # a repeated insert shares all bits with a row

    def _check_crash(self, step: int, old_key: str) -> None:
        call = self._insert(next(self._keys), crash_before=step)
        require(
            not self._is_hidden(call.key) and not self._is_hidden(old_key),
            tr(
                "{failure}, and left a row that nobody can read. Which step should come first?",
                failure=call.failure,
            ),
        )
        self._insert(call.key)
        require(
            self._shop.database.peek(call.key) and not self._is_hidden(call.key),
            tr(
                "{failure}. The insert was then retried, but the product still can't be read. Does "
                "a trace of the first attempt prove that the row was stored?",
                failure=call.failure,
            ),
        )

    def _check_overtaking(self, step: int) -> None:
        shop, key = self._shop, next(self._keys)
        slow = shop.submit(Arrival(0, "update", key, _NEW_VALUE, pauses=_stall_before(step)))
        shop.advance(_STALL_SECONDS / 5)
        require(
            not self._is_hidden(key),
            tr(
                "While one of your steps was held up, the row was already in the database, but not "
                "in the filter. A crash at that moment leaves a row that nobody can read. Steps "
                "that run concurrently can finish in any order."
            ),
        )
        others = shop.play(Arrival(0, "update", next(self._keys), _NEW_VALUE) for _ in range(2))
        shop.advance(_STALL_SECONDS)
        for call in (slow, *others.requests):
            require(not call.failure, tr("{failure}.", failure=call.failure))
            require(
                not self._is_hidden(call.key),
                tr(
                    "Three products were inserted at the same time, and afterward one of them was "
                    "reported missing. Can one insert undo the bits of another?"
                ),
            )

    def _check_error(self, index: int, key: str) -> None:
        async def fail(request: Request, step: Step) -> None:
            if request.steps.index(step) == index:
                is_query = step.target == DATABASE
                raise DatabaseBusyError(QUEUE_FULL) if is_query else redis.ConnectionError()

        self._shop.before_step = fail
        self._insert(key)
        self._shop.before_step = None
        require(
            not self._is_hidden(key),
            tr(
                "One of your steps raised an error, and afterward a row in the database was "
                "reported missing. Don't write a row without its bits, and never clear a bit, "
                "because an existing row may need it."
            ),
        )

    def _check_expiry(self, key: str) -> None:
        admin: Any = self._shop.lab.client()
        if expiring := [each for each in admin.keys("*") if admin.pttl(each) > 0]:
            admin.delete(*expiring)  # much quicker than waiting for them
        require(
            not self._is_hidden(key),
            tr(
                "Once all keys with a TTL had expired, the new product was reported missing. What "
                "does an expired filter say about a row?"
            ),
        )

    def _insert(self, key: str, **fault: Any) -> Request:
        (call,) = self._shop.play([Arrival(0, "update", key, _NEW_VALUE, **fault)]).requests
        return call

    def _require_success(self, call: Request) -> None:
        require(not call.failure, tr("{failure}.", failure=call.failure))
        require(
            not self._is_hidden(call.key),
            tr(
                "After the insert, the new product was still reported missing when it wasn't "
                "cached. What does the filter say about it at that moment?"
            ),
        )

    def _is_hidden(self, key: str) -> bool:
        """Return whether a row exists, but an uncached read doesn't find it."""
        shop = self._shop
        if (stored := shop.database.peek(key)) is None:
            return False
        shop.lab.client().delete(key)
        (read,) = shop.play([Arrival(0, "get", key)]).reads
        return bool(read.value != stored)


def _stall_before(step: int) -> tuple[float, ...]:
    return (0,) * step + (_STALL_SECONDS,)
