"""Turn an application's requests and queries into the figures of a frame."""

import math
from dataclasses import dataclass

from redislab.caching.application import Application
from redislab.caching.database import QUEUE_FULL, RESTARTING
from redislab.caching.guard import Failure
from redislab.caching.requests import DATABASE, Query
from redislab.caching.wording import problem_text
from redislab.i18n import tr_label

WINDOW_SECONDS = 1.0
"""The span of time that a rate or a percentile describes."""
_LATEST_SECONDS = 0.5
_INSTANT = 1e-9  # more can still happen at the present time, so the totals stop just before it


@dataclass(frozen=True)
class DatabaseState:
    """The database at one moment.

    Attributes:
        workers: The number of queries that it can run at once.
        busy: The number of queries that are running.
        queued: The number of queries that wait.
        abandoned: How many of those belong to a request that has already failed.
        limit: The queue's limit, or None.
        capacity: The most queries per second that it can finish.
    """

    workers: int
    busy: int
    queued: int
    abandoned: int
    limit: int | None
    capacity: float


@dataclass(frozen=True)
class Reading:
    """An application's figures at one moment. Rates describe the last second.

    Attributes:
        rate: The requests per second that users send, without retries.
        timeout: The seconds after which users give up.
        hit_rate: The share of reads that were hits; None if no read ended.
        queries: The queries per second that were sent to the database.
        p99: The 99th percentile of the latency in seconds; None if no request ended.
        failure_rate: The share of users who got no answer; None if no request ended.
        cause: A sentence about the most frequent kind of failure, or "".
        stale: The number of stale reads in the last second.
        database: The state of the database.
        totals: Counters since the first reading, which `static/application-flows.js` animates.
        is_restarting: Whether the database is down for a restart.
        cause_kind: "restart" or "queue full" if the database refused that failure's query,
            "timeout" if it timed out, and otherwise "".
        latest_queries: Like `queries`, but for the last half second, or None if unknown.
    """

    rate: float
    timeout: float
    hit_rate: float | None
    queries: float
    p99: float | None
    failure_rate: float | None
    cause: str
    stale: int
    database: DatabaseState
    totals: dict[str, int]
    is_restarting: bool = False
    cause_kind: str = ""
    latest_queries: float | None = None


class Meter:
    """Reads the figures of an application, without affecting it.

    Attributes:
        hits: The reads that were hits, up to the latest reading.
        misses: The other reads that succeeded.
    """

    def __init__(self, app: Application) -> None:
        self._app = app
        self.hits = self.misses = 0
        self._counted_until = app.lab.now - _INSTANT
        self._totals = dict.fromkeys(("served", "failed", "stale", "queries", "rows", "refused"), 0)
        self._open_queries: list[Query] = []

    def read(self, now: float, *, quotes_code: bool = True) -> Reading:
        """Return the figures at the present lab time.

        Args:
            now: That time.
            quotes_code: Whether the cause of failures names their line, for a reader who wrote it.
        """
        app, database = self._app, self._app.database
        self._count(now - _INSTANT)
        recent = app.report(now - WINDOW_SECONDS, now)
        arrived = self._totals["served"] + self._totals["failed"] + len(app.pending)
        abandoned = sum(
            each.started is None and each.request is not None and each.request.failure is not None
            for each in self._open_queries
        )
        is_decided = any(not each.is_retried for each in recent.requests)
        causes = recent.causes
        latest_queries = sum(each.sent > now - _LATEST_SECONDS for each in recent.queries)
        return Reading(
            rate=app.workload.rate if app.is_running else 0,
            timeout=app.workload.timeout,
            hit_rate=round(recent.hit_rate, 3) if recent.reads else None,
            queries=len(recent.queries) / WINDOW_SECONDS,
            p99=round(recent.percentile(99), 5) if recent.requests else None,
            failure_rate=round(1 - recent.success_rate, 3) if is_decided else None,
            cause=(str if quotes_code else _without_code)(causes[0][0]) if causes else "",
            stale=len(recent.stale_reads),
            database=DatabaseState(
                database.workers,
                database.busy_workers,
                database.queue_length,
                min(abandoned, database.queue_length),
                database.queue_limit,
                round(database.capacity, 1),
            ),
            totals={**self._totals, "arrived": arrived},
            is_restarting=now < database._down_until,
            cause_kind=_kind_of(causes[0][0]) if causes else "",
            latest_queries=latest_queries / _LATEST_SECONDS,
        )

    def waiting_for_cache(self) -> int:
        """Return the number of requests that have sent the cache a command, and have no reply."""
        calls = (each.steps[-1] for each in self._app.pending if each.steps)
        return sum(
            x.target != DATABASE and x.started is not None and x.ended is None for x in calls
        )

    def hit_rate_so_far(self, now: float) -> float | None:
        """Like `Reading.hit_rate`, but a read is a miss as soon as it waits for the database."""
        ended = self._app.report(now - WINDOW_SECONDS, now).reads
        pending = (each for each in self._app.pending if each.kind == "get")
        missed = sum(any(step.target == DATABASE for step in each.steps) for each in pending)
        reads = len(ended) + missed
        return round(sum(each.is_hit for each in ended) / reads, 3) if reads else None

    def p99_so_far(self, now: float) -> float | None:
        """Like `Reading.p99`, but pending requests count too, so a stall shows while it lasts."""
        recent = self._app.report(now - WINDOW_SECONDS, now)
        waits = [now - each.started for each in self._app.pending]
        waits = sorted([*waits, *(each.latency for each in recent.requests)])
        if not waits:
            return None
        return round(max(waits[math.ceil(0.99 * len(waits)) - 1], recent.percentile(99)), 5)

    def _count(self, until: float) -> None:
        """Add what has happened since the previous reading to the totals."""
        new = self._app.report(self._counted_until, until)
        self._counted_until = until
        answered = [each.is_hit for each in new.reads if not each.failure]
        self.hits += answered.count(True)
        self.misses += answered.count(False)
        failed = len(new.failures)
        self._totals["failed"] += failed
        self._totals["served"] += len(new.requests) - failed
        self._totals["stale"] += len(new.stale_reads)
        self._totals["queries"] += len(new.queries)
        queries, self._open_queries = [*self._open_queries, *new.queries], []
        for query in queries:
            if query.is_refused:
                self._totals["refused"] += 1
            elif query.ended is not None:
                self._totals["rows"] += 1
            else:
                self._open_queries.append(query)


def _without_code(failure: Failure) -> str:
    return tr_label(failure.detail) or problem_text(failure.problem)


def _kind_of(failure: Failure) -> str:
    text = f"{failure.problem}: {failure.detail}"
    kinds = {RESTARTING: "restart", QUEUE_FULL: "queue full", "timed out": "timeout"}
    return next((kind for part, kind in kinds.items() if part in text), "")
