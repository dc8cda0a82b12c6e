"""The checkers and figures of lesson 7.1, Cache-Aside and Stale Data."""

import asyncio
import math
from typing import Any

from redislab import SingleLab
from redislab.caching import (
    Application,
    ApplicationError,
    Arrival,
    Database,
    DatabaseBusyError,
    Request,
    Step,
    Stepper,
    Workload,
    find_stale_read,
    invalidation,
)
from redislab.caching.database import QUEUE_FULL
from redislab.caching.expiries import expiry_times
from redislab.caching.handler import Function
from redislab.caching.interleaving import interleave
from redislab.caching.plans import row_key
from redislab.caching.requests import DATABASE
from redislab.caching.wording import TIMED_OUT
from redislab.experiments.cache_tuning import run_double_delete
from redislab.i18n import join_sentences, tr, trc
from redislab.labs.core.arguments import WorldName
from redislab.lessons._processes import new_process_per_call
from redislab.lessons.caching._checking import exercise, require_right_values
from redislab.lessons.caching._interruptions import (
    ROWS_MAX,
    Interruption,
    Schedule,
    interrupted_runs,
    story,
)
from redislab.views import Bar, Figure, Limit, Outcome, Slider, StepperView, Table, expect, require

__all__ = [
    "check_delay",
    "check_marker",
    "check_two_writers",
    "double_delete_figure",
    "opening_view",
    "stale_set_table",
]

_EDGE_SECONDS = 2.5  # of the figure, where a longer bar ends
_LAG_SECONDS = 0.3
_TIMEOUT_SECONDS = 5
_MARKER_SECONDS_MAX = 3.0  # a longer marker is outlasted only by a lone reader


def opening_view(seed: int) -> StepperView:
    """Show a slow reader that caches an old value after the writer's delete."""
    view = StepperView("write, then delete", seed=seed)
    for actor in ("reader", "reader", "writer", "writer", "reader", "reader"):
        view.step(actor)
    view.open_at(6)
    view.recorder.set_meta(opening={"plays": True})
    return view


def double_delete_figure(get: Function, seed: int) -> Figure:
    """Race a stalled reader against a second delete, for each stall and delay."""

    def draw(pause: float, wait: float) -> Outcome:
        run = run_double_delete(get, pause, wait, seed)
        stored, deleted = run.stale_set, run.second_delete
        is_removed = stored < deleted < stored + run.ttl
        if is_removed:
            end, served = deleted, f"{deleted - stored:.1f} s"
            sentence = tr(
                "The stale set comes first, so the second DEL removes it. Until then, the old "
                "value is served for {served}.",
                served=served,
            )
        elif run.ttl < math.inf:
            end, served = min(stored + run.ttl, _EDGE_SECONDS), f"{run.ttl:g} s"
            sentence = tr(
                "The second DEL finds nothing, so the old value is served until its TTL of "
                "{served} runs out.",
                served=served,
            )
        else:
            end, served = _EDGE_SECONDS, tr("forever")
            sentence = tr(
                "The second DEL comes {seconds:.1f} s before the stale set and finds nothing, so "
                "the old value stays.",
                seconds=stored - deleted,
            )
        return Outcome(
            sentence,
            Bar(tr("delay"), deleted, f"{wait:g} s"),
            Bar(tr("reader stalls"), stored, f"{pause:g} s", "amber"),
            Bar(tr("cache is stale"), end - stored, served, "red", start=stored),
            Limit(tr("second DEL"), deleted),
            good=is_removed and run.is_repaired,
        )

    return Figure(
        tr("Does the second delete come late enough?"),
        draw,
        Slider(tr("reader's pause"), [0.1, 0.2, 0.4, 0.7, 0.9, 1.2, 1.6, 2], start=0.2, unit="s"),
        Slider(tr("delay of the second DEL"), [0.3, 0.5, 1, 1.5], start=0.5, unit="s"),
        unit="s",
        source=tr("One simulated race for each setting. Time runs to the right."),
    )


def stale_set_table(
    world: WorldName, get: Function, get_with_lease: Function, update: Function
) -> Table:
    """Let an update overtake a reader, without and with a lease, and show what is cached."""
    rows, cached = [], []
    for read, steps_before in ((get, 2), (get_with_lease, 3)):
        with SingleLab(world) as lab:
            server = lab.server
            stepper = Stepper(lab, read, update)
            stepper.step(*["reader"] * steps_before, "writer", "writer", "reader")
            cached.append(stepper.cached().value)
            rows.append((read.__name__, stepper.stored, cached[-1] or trc("cached", "nothing")))
    expect(cached == ["$10", None])
    headings = (trc("function", "reader"), tr("the database has"), tr("the cache has"))
    return Table(headings, tuple(rows), caption=tr("On {server}", server=server))


@exercise
def check_two_writers(order: object) -> str:
    """Check an order of steps in which two writers leave the cache wrong."""
    actors = [str(each) for each in order] if isinstance(order, list | tuple) else []
    require(
        sorted(actors) == ["other writer"] * 2 + ["writer"] * 2,
        tr('Give a list with "writer" twice and "other writer" twice.'),
    )
    with SingleLab() as lab:
        stepper = Stepper(lab, invalidation.get, invalidation.write_then_set)
        stepper.step(*actors)
        cached, stored = stepper.cached().value, stepper.stored
    require(
        cached != stored,
        tr(
            "Both ended up with {stored}, because the writers reached the database and the cache "
            "in the same order.",
            stored=stored,
        ),
    )
    return tr("The cache keeps {cached} forever, unlike the database.", cached=cached)


@exercise
def check_delay(delay: float) -> str:
    """Check the delay of a second delete against the slowest reader."""
    require(
        isinstance(delay, int | float) and 0 <= delay <= 60,
        tr("Give a number of seconds between 0 and 60."),
    )
    require(
        _survives_slowest_reader(delay),
        tr(
            "A reader got the old value just before the replica caught up, and its SET arrived "
            "after your second delete."
        ),
    )
    require(
        not _survives_slowest_reader(max(delay - 0.21, 0)),
        tr("That repairs the cache, but the old value is served for longer than necessary."),
    )
    return tr("The second delete came just after the latest possible stale set.")


@exercise
@new_process_per_call
def check_marker(get: Function, update: Function) -> str:
    """Check that reads are never stale with a lagging replica, and still use it and the cache."""
    try:
        result = find_stale_read(get, update, replica_lag=_LAG_SECONDS, seeds=3, shrink=False)
    except ApplicationError as error:
        require(False, tr("Your code failed {error}", error=error))
    require(
        result.passed,
        tr(
            "A read was stale. To see how, run find_stale_read with replica_lag=0.3 and "
            "seeds=[{seed}].",
            seed=result.seed,
        ),
    )
    _check_lone_readers(get, update)
    _check_contention(get, update)
    _check_unused_leases(get, update)
    return tr("No read was stale, wherever a request stalled, and quiet rows use the replica.")


def _survives_slowest_reader(delay: float) -> bool:
    async def update(cache: Any, db: Database, key: str, value: str) -> None:
        await db.write(key, value)
        await cache.delete(key)
        await asyncio.sleep(delay)
        await cache.delete(key)

    key = "product:1"
    with SingleLab() as lab:
        database = Database(latency=0.1, replica_lag=0.5)
        app = Application(lab, invalidation.get, update, database=database)
        # The write commits at 0.1 s, and reaches the replica at 0.6 s.
        app.submit(Arrival(0, "update", key))
        reads = [Arrival(0.595, "get", key, pauses=(0, 0, 0.3)), Arrival(delay + 2, "get", key)]
        return not app.play(reads).stale_reads


class _CountingDatabase(Database):
    primary_reads = 0

    async def read_versioned(self, key: str, *, primary: bool = False) -> tuple[str | None, int]:
        self.primary_reads += primary
        return await super().read_versioned(key, primary=primary)


def _check_lone_readers(get: Function, update: Function) -> None:
    """Require that quiet rows are cached from the replica, also after a long stall or a crash."""
    with SingleLab() as lab:
        database = _CountingDatabase()
        app = Application(lab, get, update, database=database)
        miss, second = app.play([Arrival(at, "get", row_key(1)) for at in (0, 1)]).reads
        require(
            not database.primary_reads,
            tr("A row that nobody had changed was read from the primary."),
        )
        require(second.is_hit, tr("The second read of a row wasn't a hit."))
        steps = range(1, min(len(miss.steps), 20))
        slow = []
        for step in steps:
            key = row_key(100 + step)
            slow += [
                Arrival(0, "get", key, pauses=(0,) * step + (90,)),
                Arrival(1, "update", key),
                Arrival(91, "get", key),
            ]
        require(
            not app.play(slow).stale_reads,
            tr(
                "A read was stale after another reader had stalled for 90 s, and outlasted the "
                "marker."
            ),
        )
        crashes = [Arrival(0, "get", row_key(1 + step), crash_before=step) for step in steps]
        app.play([Arrival(0, "update", row_key(1)), *crashes])
        app.advance(60)
        for row in (0, *steps):
            reads = app.play([Arrival(at, "get", row_key(1 + row)) for at in (0, 0.1)]).reads
            require(
                reads[-1].is_hit,
                tr(
                    "A minute after {cause}, the row still wasn't cached. Does everything that "
                    "you leave in its key expire?",
                    cause=tr("a reader crashed") if row else tr("an update"),
                ),
            )
        require_right_values(app)


def _check_contention(get: Function, update: Function) -> None:
    """Require fresh reads when a request meets other readers, and up to three updates."""
    with SingleLab() as lab:
        rows = {row_key(number): "$10" for number in range(1, ROWS_MAX + 1)}
        database = Database(workers=ROWS_MAX, replica_lag=_LAG_SECONDS, rows=rows)
        workload = Workload(keys=1, timeout=_TIMEOUT_SECONDS)
        app = Application(lab, get, update, workload=workload, database=database)
        app.play([Arrival(0, "update", row_key(ROWS_MAX))])
        marker_seconds = max([lab.now + _LAG_SECONDS, *expiry_times(lab)]) - lab.now
        expired = min(marker_seconds, _MARKER_SECONDS_MAX) + 0.06
        (miss,) = app.play([Arrival(0, "get", row_key(ROWS_MAX - 1))]).reads

        def slow_reader(at: float) -> Arrival:
            return Arrival(at, "get", "", pauses=(0,) * (len(miss.steps) - 1) + (0.2,))

        def writer(at: float, price: int) -> Arrival:
            return Arrival(at, "update", "", f"${price}")

        reader = Arrival(0.1, "get", "")
        starts = [
            Schedule(reader),
            Schedule(reader, (writer(0, 11),)),
            Schedule(reader, (slow_reader(0.05),)),
            Schedule(writer(0.1, 10), (Arrival(0, "get", ""), writer(0.05, 11))),  # changes back
        ]
        rounds = [
            [
                Interruption(0.06, (writer(0.005, price),)),
                Interruption(expired, (writer(0.005, price),)),
                Interruption(0.02, (slow_reader(0.005),)),
                Interruption(expired + 0.04, (writer(0.005, price), slow_reader(expired))),
            ]
            for price in (12, 13, 14)
        ]
        timed_out = TIMED_OUT.format(seconds="").removesuffix(" s")
        for requests in interrupted_runs(app, starts, rounds, witnesses=(0.08, expired + 0.1)):
            for request in requests:
                # A reader may wait for the lease of one that is stalled.
                if request.failure and not request.failure.problem.startswith(timed_out):
                    require(
                        False,
                        tr(
                            "With other requests for the same row, {failure}",
                            failure=request.failure,
                        ),
                    )
                if request.stale:
                    found = interleave(request.stale, requests)
                    require(False, join_sentences([found.summary, story(found.calls)]))


def _check_unused_leases(get: Function, update: Function) -> None:
    """Require that a reader with no value to store releases its lease, and nothing else."""
    refused: set[str] = set()

    async def refuse_first_query(request: Request, step: Step) -> None:
        if request.kind == "get" and step.target == DATABASE and request.key not in refused:
            refused.add(request.key)
            raise DatabaseBusyError(QUEUE_FULL)

    existing = {row_key(number): "$10" for number in range(1, ROWS_MAX + 1)}
    cases: tuple[tuple[dict[str, str], Function | None, str], ...] = (
        (existing, refuse_first_query, tr("A reader's query failed.")),
        ({}, None, tr("A reader found no row, just before it was inserted.")),
    )
    advice = tr("Can giving up a lease remove a marker?")
    starts = [Schedule(Arrival(0, "get", ""))] * 2  # the workload always creates the first row
    rounds = [[Interruption(0.06, (Arrival(0.005, "update", "", "$11"),))]]
    kept = []
    for rows, hook, situation in cases:
        with SingleLab() as lab:
            database = Database(workers=ROWS_MAX, replica_lag=_LAG_SECONDS, rows=rows)
            app = Application(lab, get, update, workload=Workload(keys=1), database=database)
            app.before_step = hook
            for requests in interrupted_runs(app, starts, rounds, witnesses=(0.08,)):
                # The exercise allows these reads to fail, but not to be stale.
                for stale in (each.stale for each in requests if each.stale):
                    found = interleave(stale, requests)
                    sentences = [situation, found.summary, advice, story(found.calls)]
                    require(False, join_sentences(sentences))
            key = row_key(ROWS_MAX)
            app.play([Arrival(0, "get", key)])
            app.advance(0.05)  # for a release in the background
            require_right_values(app)
            if str(lab.client(decode_responses=True).get(key)).startswith("lease:"):
                kept.append(situation)
    problem = tr("Its lease stayed in the key, so nobody can cache the row until that expires.")
    require(not kept, join_sentences([*kept[:1], problem]))
