"""The checkers and figures of lesson 7.9, The Site Is Still Down."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from redislab import SingleLab
from redislab.caching import Application, Arrival, Database, Workload
from redislab.caching.expiries import stored_ttls
from redislab.caching.handler import Function
from redislab.caching.plans import row_key
from redislab.experiments.on_call import (
    INITIAL_TTL_SECONDS,
    KEYS,
    QUERY_SECONDS,
    RECOVERED_SHARE,
    TIMEOUT_SECONDS,
    TTL_FACTORS,
    WORKERS,
    Site,
    SuccessRates,
)
from redislab.i18n import join_sentences, tr, trc
from redislab.labs.core.arguments import WorldName
from redislab.lessons.caching._checking import exercise, require_right_values
from redislab.views import Boxes, Curve, Figure, Limit, Outcome, Slider, Table, expect, require
from redislab.views.exercises import round_away

if TYPE_CHECKING:
    import plotly.graph_objects as go

__all__ = [
    "check_queue_limit",
    "check_runbook",
    "check_self_healing",
    "print_incident",
    "queue_figure",
    "restart_table",
    "waiting_chart",
]

_DRAIN_SECONDS = 30  # for the queries that wait in the database or in the reader's code
_STEPS_MAX = 8
_TTL_SECONDS_MIN = 40
_QUERIES_IN_TIME = WORKERS * (TIMEOUT_SECONDS - QUERY_SECONDS) / QUERY_SECONDS  # in the queue


def waiting_chart(shares: SuccessRates) -> go.Figure:
    """Plot the share of users served in each step of the wait."""
    from redislab.views.diagrams.figures import styled_figure

    served = {shares.step * number: share for number, share in enumerate(shares, 1)}
    # A request counts when it ends, so until the first timeouts, only the lucky users count.
    served = {end: share for end, share in served.items() if end > TIMEOUT_SECONDS} or served
    # The first few keys prop the site up until they expire.
    is_too_short = shares.seconds <= INITIAL_TTL_SECONDS * max(TTL_FACTORS)
    title = (
        tr("Too short to tell: only {seconds:g} s", seconds=shares.seconds)
        if is_too_short
        else trc("chart title", "Waiting")
    )
    figure = styled_figure(
        title,
        alt=tr(
            "The share of users served in the {seconds:g} s after Redis is back. It peaks at "
            "{peak:.0%}, and ends at {last:.0%}.",
            seconds=shares.seconds,
            peak=max(served.values()),
            last=shares[-1],
        ),
        x=trc("time axis", "seconds"),
        y=tr("users served (%)"),
        height=300,
    )
    figure.add_scatter(
        x=list(served),
        y=[100 * share for share in served.values()],
        mode="lines" if len(served) > 1 else "markers",
        fill="tozeroy",
        showlegend=False,
    )
    return figure.update_yaxes(range=[0, 105])


def restart_table(after: Mapping[str, tuple[float, int]]) -> Table:
    """Show the share of users served and the number of keys after each part's restart."""
    labels = {
        "cache": trc("site part", "cache"),
        "app": trc("site part", "app"),
        "database": trc("site part", "database"),
    }
    return Table(
        (trc("site part", "restarted"), tr("users served"), tr("keys in Redis, of 250")),
        tuple(
            (labels.get(part, part), f"{share:.0%}", keys) for part, (share, keys) in after.items()
        ),
        caption=tr("The site after each restart"),
    )


def queue_figure(seed: int) -> Figure:
    """Show whether the site recovers, for each limit of the database's queue."""

    def draw(places: int) -> Outcome:
        with SingleLab(seed=seed) as lab:
            site = Site(lab, warm=False)
            site.execute(f"set queue {places}")
            site.run(1.5)  # fills the queue
            lab.cli("FLUSHALL")
            shares = site.success_rates(14, step=2)
        answers = [place / 10 + 0.2 for place in range(1, places + 1)]
        late = sum(seconds >= 1 for seconds in answers)
        return Outcome(
            tr(
                "The last query in a full queue is answered in about {seconds:.1f} s, {effect}. "
                "At the end of this run, {share:.0%} of the users are served.",
                seconds=answers[-1],
                effect=tr("after its request was canceled") if late else tr("in time to be cached"),
                share=shares[-1],
            ),
            Curve(
                tr("users served"),
                [(shares.step * (at + 0.5), 100 * share) for at, share in enumerate(shares)],
            ),
            Limit(tr("all users"), 100),
            Boxes(
                tr("places in the queue"),
                [("", "teal" if seconds < 1 else "red") for seconds in answers],
                tr("{count} too late", count=late),
            ),
            good=not late,
        )

    return Figure(
        tr("Which queue limit brings the site back?"),
        draw,
        Slider(tr("queue limit"), [4, 6, 12, 20]),
        x=trc("time axis", "seconds"),
        y=tr("users served (%)"),
        source=tr(
            "One simulated run for each limit, from an empty cache and a full queue. A query in a "
            "red place is answered too late."
        ),
    )


def print_incident(world: WorldName, seed: int) -> None:
    """Run the incident at four times the speed, and print what waiting and a short queue do."""
    with SingleLab(world, seed=seed) as lab:
        print(tr("Server: {server}", server=lab.server))
        site = Site(lab, speed=4)
        site.lose_cache()
        site.run(10)
        waited = site.run(4).success_rate
        print(tr("after waiting: {share:.0%} served", share=waited))
        site.execute("set queue 4")
        site.run(22)
        shed = site.run(4).success_rate
        print(tr("with a queue of 4: {share:.0%} served", share=shed))
    expect(waited < shed)


@exercise
def check_queue_limit(limit: int) -> str:
    """Check a queue limit that takes a burst, and keeps every wait below the timeout."""
    require(
        type(limit) is int and 0 <= limit <= 1000,
        tr("The limit is a whole number of queries, from 0 to 1000."),
    )

    async def uncached(_cache: Any, db: Database, key: str) -> str | None:
        return await db.read(key)

    with SingleLab() as lab:
        app = Application(
            lab,
            uncached,
            workload=Workload(rate=100, timeout=0.75),
            database=Database(workers=2, latency=0.1, queue_limit=limit),
        )
        burst = app.play([Arrival(0, "get", "product:1")] * 12)
        overload = app.run(4)
    require(
        not burst.failures,
        tr(
            "The database refused {count} of the 12 queries in the burst, although it could have "
            "answered them in time.",
            count=len(burst.failures),
        ),
    )
    late = sum(count for cause, count in overload.causes if "timed out" in cause.problem)
    require(
        not late,
        tr(
            "Under overload, {count} accepted queries were too late. Remember that a query also "
            "needs time to run.",
            count=late,
        ),
    )
    return tr("The burst fit, and under overload every answer was in time.")


@exercise
def check_runbook(plan: Sequence[Sequence[float]]) -> str:
    """Check a plan that lets users back in, as steps of (percent, seconds)."""
    require(all(map(_is_step, plan)), tr("Each step is a pair: (percent, seconds)."))
    for percent, _ in plan:
        require(
            0 <= percent <= 100,
            tr("You can admit 0 to 100 percent, but not {percent}.", percent=percent),
        )
    total = sum(seconds for _, seconds in plan)
    require(total <= 70, tr("Your plan takes {total} seconds, and you have 70.", total=total))
    with SingleLab(seed=1) as lab:
        site = Site(lab)
        site.lose_cache()
        overloaded_at = None  # the step since which the queue has been too long
        for percent, seconds in plan:
            site.settings["admit"] = percent  # the prompt would only take a whole number
            site.run(seconds)
            if site.app.database.queue_length <= _QUERIES_IN_TIME:
                overloaded_at = None
            elif overloaded_at is None:
                overloaded_at = percent
        keys = lab.client().dbsize()
        site.execute("set admit 100")
        site.run(10)
        served = site.run(5).success_rate
        if served >= 0.5:
            served = (5 * served + 55 * site.run(55).success_rate) / 60
    problem = tr(
        "Your plan left {keys} of 250 keys in the cache. After everybody was let in, only "
        "{served:.0%} were served.",
        keys=keys,
        served=round_away(served, limit=RECOVERED_SHARE, digits=2),
    )
    hint = (
        tr("The database kept up during your plan, but the cache needs more keys by its end.")
        if overloaded_at is None
        else tr(
            "The database fell behind at {percent} percent. Each step must keep misses below 10 a "
            "second.",
            percent=overloaded_at,
        )
    )
    require(served >= RECOVERED_SHARE, join_sentences([problem, hint]))
    return tr(
        "The cache had {keys} keys after {total} s, and the site held.", keys=keys, total=total
    )


@exercise
def check_self_healing(get: Function) -> str:
    """Check a `get` with which the site recovers by itself, and keeps working afterward."""
    with SingleLab(seed=1) as lab:
        site = Site(lab)
        site.app.deploy(get, _write_only)
        for cause, _ in site.run(2).causes:
            require(False, tr("Even with a warm cache, {cause}", cause=cause))
        site.lose_cache()
        has_recovered = site.run_until_recovered(70)
        ttls = _ttls(site.app).values()
        # Near the shortest TTL that works, one run is luck. So the task states a range, for all.
        chosen = stored_ttls(site.app.requests)
        is_too_short = min(chosen, default=_TTL_SECONDS_MIN) < _TTL_SECONDS_MIN
        seconds = site.recovered_after
        # Later checks use this lab, as the answer may keep tasks or a semaphore of its loop.
        site.app.stop()
        site.app.advance(_DRAIN_SECONDS)
        lab.client().flushall()
        if not has_recovered:
            problem = tr(
                "After 70 seconds the site was still down, with {keys} keys in the cache.",
                keys=len(ttls),
            )
            reason = _why_still_down(site.app, is_too_short=is_too_short)
            require(False, join_sentences([problem, reason]))
        require(
            not is_too_short,
            tr("The site is back this time, but a key got less than 40 seconds. Try a longer TTL."),
        )
        require(
            len(ttls) >= 25,
            tr(
                "The site is back, but Redis has only {keys} keys. Other processes can't use what "
                "this one remembers.",
                keys=len(ttls),
            ),
        )
        require(
            -1 not in ttls and max([*ttls, *chosen]) <= 60,
            tr(
                "The site is back, but a stale value would stay in the cache for more than a "
                "minute. Keep the TTL."
            ),
        )
        _check_later_misses(site.app)
        _check_shared_query(site.app)
        _check_crashes(site.app)
        require_right_values(site.app)
    return tr("The site recovered by itself in {seconds} seconds.", seconds=seconds)


def _is_step(step: object) -> bool:
    match step:
        case (int() | float(), int() | float() as seconds):
            return seconds >= 0
    return False


def _why_still_down(app: Application, *, is_too_short: bool) -> str:
    """Find out why the site didn't recover, given whether a TTL was below the task's range."""
    if not _caches_late_answer(app, row_key(KEYS), readers=1):
        return tr("Does cache.set run when the answer comes late?")
    if is_too_short:
        return tr(
            "Late answers are cached, but they expire as fast as the database can replace them. "
            "Try a longer TTL."
        )
    return tr("Late answers are cached, but the database still gets more than 10 queries a second.")


async def _write_only(_cache: Any, db: Database, key: str, value: str) -> None:
    await db.write(key, value)


def _ttls(app: Application) -> dict[str, int]:
    admin = app.lab.client(decode_responses=True)
    return {str(key): admin.ttl(key) for key in admin.keys("*")}


def _check_later_misses(app: Application) -> None:
    """Require that a row is loaded again after its value has expired, and after a failed query."""
    changed, refused = row_key(KEYS), row_key(KEYS - 1)
    app.lab.run(app.database.restart(0.5))
    plan = [Arrival(0, "get", refused), Arrival(2, "get", changed), Arrival(3, "update", changed)]
    plan += [Arrival(at, "get", changed) for at in range(4, 68, 2)]
    *_, last = app.play(plan).reads
    require(
        not last.failure,
        tr("The site is back, but when a key expired later, {failure}", failure=last.failure),
    )
    require(
        not last.stale,
        tr(
            "The site is back, but a row that was read every two seconds still had its old value "
            "a minute after it had changed. Does a hit renew the TTL, or a miss reuse an old query?"
        ),
    )
    (retry,) = app.play([Arrival(0, "get", refused)]).reads
    require(
        not retry.failure,
        tr(
            "The database refused one query. A minute later it was idle, but for that row "
            "{failure}",
            failure=retry.failure,
        ),
    )
    app.lab.client().flushall()
    app.advance(_DRAIN_SECONDS)
    app.play([Arrival(0, "get", changed)])
    app.advance(1)
    require(
        _ttls(app),
        tr("The site is back, but when the cache was lost again, a miss no longer filled it."),
    )


def _check_shared_query(app: Application) -> None:
    """Require that a late answer which is cached for one reader is also cached for three."""
    # An answer that sheds load needs no late answers.
    require(
        not _caches_late_answer(app, row_key(KEYS - 2), readers=1)
        or _caches_late_answer(app, row_key(KEYS - 3), readers=3),
        tr(
            "Three requests waited for the same slow query and timed out, and its answer was never "
            "cached. Can one of them cancel the work that they share?"
        ),
    )


def _caches_late_answer(app: Application, key: str, *, readers: int) -> bool:
    """Return whether a row gets cached although its readers time out before the query ends."""
    app.database.latency = 1.5
    app.play([Arrival(0.1 * index, "get", key) for index in range(readers)])
    is_cached = False
    for _ in range(10):  # often enough to see a key whose TTL is one second
        app.advance(0.5)
        is_cached = is_cached or key in _ttls(app)
    app.database.latency = QUERY_SECONDS
    return is_cached


def _check_crashes(app: Application) -> None:
    """Require a TTL on every key, wherever a request crashes."""
    for step in range(1, _STEPS_MAX):
        app.play([Arrival(0, "get", row_key(KEYS - 3 - step), crash_before=step)])
        app.advance(1)
    for key, ttl in _ttls(app).items():
        require(
            ttl != -1,
            tr(
                "A request crashed between two commands, and left {key} without a TTL. Set both "
                "in one command.",
                key=key,
            ),
        )
