"""The checkers and figures of lesson 7.8, Test Your Own Code."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from itertools import count
from types import FunctionType
from typing import TYPE_CHECKING, Any
from unittest.mock import patch

from redis import RedisError

from redislab import SentinelLab, SingleLab
from redislab.caching import Application, Arrival, Database, Query, Request, Step, Workload
from redislab.caching.handler import Function
from redislab.caching.plans import row_key
from redislab.caching.strategies import write_then_delete
from redislab.caching.wording import WRONG_VALUE
from redislab.i18n import join_sentences, tr, tr_noop, trc
from redislab.lessons.caching._checking import exercise
from redislab.lessons.caching._locating import missing_await
from redislab.lessons.caching._price_outages import PriceTrial
from redislab.views import ApplicationView, Curve, Figure, Outcome, Slider, require

if TYPE_CHECKING:
    from redislab.testing.notebook import PytestRun

__all__ = ["check_cold_cache", "check_safe_price", "check_test", "opening_lab", "seeds_figure"]

_QUERY_SECONDS = 0.1
_CROWD = 12
# A request that missed just before the value was stored may still take the lock afterward.
_QUERIES_MAX = 3


def opening_lab(seed: int) -> ApplicationView:
    """Record an application whose master dies."""
    # The second replica and the short timeout let the reader cause another failover at once.
    lab = SentinelLab(seed=seed, replicas=2, down_after_ms=1000, failover_timeout_ms=1500)
    view = ApplicationView.start(
        lab,
        "cache-aside",
        ttl=60,
        workload=Workload(rate=20, keys=20, writes=0.2, prices=True),
        database=Database(workers=2, latency=0.05),
    )
    view.watch.follow()
    view.watch.show_tests()
    action = tr_noop("kill the master")
    view.add_button(action, "kill_master", hint=tr("kill -9 whichever server is the master now"))
    view.watch.say(tr("The cache answers most reads."))
    view.watch.run_for(1.5)
    view.watch.kill_master()
    view.watch.say(
        tr("The master dies. The database is fine, but requests fail until a replica takes over."),
        1.5,
        "bad",
    )
    view.watch.run_for(5)
    view.open_at(view.recording.frames[-1].time)  # both strips show their failure
    view.feature(action, "flush the cache", "traffic")
    view.suggest_on_master("ROLE", "GET product:1")
    return view


def seeds_figure() -> Figure:
    """Show the chance that a search misses a bug, for each number of seeds."""

    def draw(runs: int, one_in: int) -> Outcome:
        passes = 1 - 1 / one_in
        chances = [100 * passes**seeds for seeds in range(101)]
        enough = next(seeds for seeds in count() if passes**seeds <= 0.05)
        return Outcome(
            tr(
                "The chance that the bug slips through is {chance}, because every seed has to "
                "miss it. To catch it 19 times out of 20, you need {enough} seeds.",
                chance=f"{chances[runs]:.0f}%" if chances[runs] >= 1 else tr("less than 1%"),
                enough=enough,
            ),
            Curve(
                tr("the bug slips through"),
                list(enumerate(chances)),
                "red",
                dot=(runs, chances[runs]),
            ),
            good=runs >= enough,
        )

    seeds = trc("number of", "seeds")
    return Figure(
        tr("How many seeds does it take to find a bug?"),
        draw,
        Slider(seeds, [1, 2, 4, 8, 16, 32, 64, 100], start=8),
        Slider(
            tr("the bug shows with"),
            [4, 10, 30, 100],
            unit=lambda one_in: tr("1 seed in {count}", count=one_in),
        ),
        x=seeds,
        y=tr("all runs pass (%)"),
        source=tr("Computed as one seed's chance to pass, to the power of the number of seeds."),
    )


@exercise
def check_safe_price(safe_price: Callable[..., object]) -> str:
    """Check a blocking cache-aside read against a Redis that fails before any of its commands."""
    with SingleLab() as lab:
        PriceTrial(lab, safe_price).run()
    return tr("The price came from the database, after one failed command.")


@exercise
def check_test(test: FunctionType) -> str:
    """Check a test that fails because `redeem` accepts a coupon twice, and only then."""
    answers: list[tuple[str, bool]] = []

    def correct(cache: Any, db: dict[str, str], coupon: str) -> bool:
        with suppress(RedisError):  # it has to meet the test's faults, as the broken one does
            cache.set(f"used:{coupon}", 1, nx=True)
        is_new = coupon not in db
        db[coupon] = "used"
        return is_new

    def broken(cache: Any, _db: dict[str, str], coupon: str) -> bool:
        answers.append((coupon, bool(cache.set(f"used:{coupon}", 1, nx=True))))
        return answers[-1][1]

    def correct_except_for_its_answers(cache: Any, db: dict[str, str], coupon: str) -> bool:
        is_new = correct(cache, db, coupon)
        return answers.pop(0)[1] if answers else is_new

    def run_with(function: Callable[..., bool]) -> PytestRun:
        def redeem(cache: Any, db: dict[str, str], coupon: str) -> bool:
            return function(cache, db, coupon)

        # A fault after the last call proves nothing, but the two runs below are evidence enough.
        return _run_test(test, "-W ignore::redislab.testing.NoEvidenceWarning", redeem=redeem)

    run = run_with(correct)
    require(
        run.passed and not run.failed,
        tr(
            "Your test doesn't pass on correct code: {failure}",
            failure=" ".join(run.located.values()) or tr("it didn't run."),
        ),
    )
    run = run_with(broken)
    require(
        run.failed,
        tr("Your test passes on the broken code too. Where does redeem remember a coupon?"),
    )
    accepted = [coupon for coupon, is_new in answers if is_new]
    require(
        len(set(accepted)) < len(accepted) and run_with(correct_except_for_its_answers).failed,
        tr(
            "Your test fails on the broken code, but it didn't show that it accepts a coupon "
            "twice: {failure}",
            failure=" ".join(run.located.values()),
        ),
    )
    return tr("Your test fails on the broken code and passes on the correct one.")


@exercise
def check_cold_cache(calm_get: Function, *, test: FunctionType) -> str:
    """Check a `get` that lets one request load a row, with the lesson's test and with crowds."""
    run = _run_test(test, "-x --redislab-seed=5 --redislab-seeds=2", get=calm_get)
    failures = (
        tr("{test} failed: {message}", test=name, message=message.removeprefix("AssertionError: "))
        for name, message in run.failed.items()
    )
    require(not run.failed, missing_await(calm_get) or join_sentences(failures))
    with SingleLab() as lab:
        database = Database(workers=_CROWD, latency=_QUERY_SECONDS)
        app = Application(lab, calm_get, write_then_delete, database=database)
        _check_lock(app)
        _check_slow_query(app)
        for step in (1, 2, 3):
            _check_second_miss(app, step)
    return tr("No request failed with either seed, and no lock is left behind.")


def _run_test(test: FunctionType, options: str = "", **replacements: object) -> PytestRun:
    """Run a reader's test, with other functions in place of those that it calls by these names."""
    from redislab.testing.notebook import run_pytest

    with patch.dict(getattr(test, "__globals__", {}), replacements):
        return run_pytest(test, options)


def _check_lock(app: Application) -> None:
    """Require that values expire, and that no lock outlives an update or a crash."""
    client, key = app.lab.client(), row_key(101)
    (first,) = app.play([Arrival(0, "get", key)]).reads
    require(client.ttl(key) > 0, tr("The value wasn't cached with a TTL."))
    app.play([Arrival(0, "update", key)])
    (second,) = app.play([Arrival(0, "get", key)]).reads
    require(
        second.latency < first.latency + 0.05,
        tr(
            "After an update, the next read waited for the last one's lock. When do you release it?"
        ),
    )
    require(not second.stale, tr("After an update, the next read still returned the old value."))
    for step in range(1, len(first.steps)):
        key = row_key(101 + step)
        (crashed,) = app.play([Arrival(0, "get", key, crash_before=step)]).reads
        require(
            client.ttl(key) != -1,
            tr("{crash}, and the value stayed cached without a TTL.", crash=crashed.failure),
        )
        # Requests that keep trying must not keep the lock alive.
        reads = app.play([Arrival(tick / 2, "get", key) for tick in range(1, 11)]).reads
        require(
            not max(reads, key=lambda each: each.number).failure,
            tr("{crash}, and five seconds later reads still failed.", crash=crashed.failure),
        )
        for read in reads:
            require(
                not read.failure or read.failure.problem != WRONG_VALUE,
                tr("{crash}, and then {failure}", crash=crashed.failure, failure=read.failure),
            )


def _check_slow_query(app: Application) -> None:
    """Require that a crowd waits for one query, even if that takes as long as in a cold cache."""
    app.database.latency = 4 * _QUERY_SECONDS
    situation = tr(
        "{count} requests missed the same key during a query that took 0.4 s.",
        count=_CROWD,
    )
    plan = [Arrival(0.015 * index, "get", row_key(200)) for index in range(_CROWD)]
    first, *later = _require_calm(app, plan, situation, _QUERIES_MAX)
    overlap = tr("A second query began while the first was running. Does the lock last that long?")
    require(
        all((query.started or 0) >= (first.ended or 0) for query in later),
        join_sentences([situation, overlap]),
    )
    app.database.latency = _QUERY_SECONDS


def _check_second_miss(app: Application, step: int) -> None:
    """Stall a waiting crowd before a step, until the value has been stored and deleted again."""
    key, start = row_key(200 + step), app.lab.now

    async def stall_crowd(request: Request, current: Step) -> None:
        is_waiter = request.kind == "get" and request.started > start + 0.01
        if is_waiter and request.steps.index(current) >= step:
            await asyncio.sleep(max(start + 0.25 - app.lab.now, 0))

    app.before_step = stall_crowd
    plan = [Arrival(0, "get", key), Arrival(0.13, "update", key)]
    plan += [Arrival(0.02, "get", key)] * _CROWD
    situation = tr(
        "{count} requests waited for another one's query, but an update deleted its value before "
        "they looked again.",
        count=_CROWD,
    )
    _require_calm(app, plan, situation, 1 + _QUERIES_MAX)
    app.before_step = None


def _require_calm(
    app: Application, plan: list[Arrival], situation: str, queries_max: int
) -> list[Query]:
    """Require that all requests succeed with few reads of the database, and return those."""
    report = app.play(plan)
    for cause, _ in report.causes:
        require(False, join_sentences([situation, str(cause)]))
    queries = [query for query in report.queries if query.kind == "read"]
    flood = tr(
        "The database got {count} queries for that row, so a cold cache can still overload it. "
        "Does only one request at a time get past the lock?",
        count=len(queries),
    )
    require(len(queries) <= queries_max, join_sentences([situation, flood]))
    return queries
