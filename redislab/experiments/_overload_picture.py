"""An overload run as a timeline: the reads that arrived, above the queries that they caused."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

from redislab.caching import Database, Report, Request
from redislab.caching.timeline import Columns, Span, Spans, Timeline
from redislab.i18n import tr, trc

if TYPE_CHECKING:
    from redislab.experiments.overload import Outcome

_WINDOW_SECONDS_MIN = 0.1
_WINDOWS_MAX = 120


@dataclass(frozen=True)
class History:
    """The reads and queries of a run, counted in the window in which they began.

    Attributes:
        function: The name of the `get` that was run.
        window_seconds: The length of each window.
        capacity: The queries that the database can run in one window.
        fast: The reads that were answered at once.
        slow: The reads that were answered after a wait.
        failed: The reads that failed.
        queries: The reads that were sent to the database.
        waits: The start and end of each period in which reads were waiting, in seconds.
    """

    function: str
    window_seconds: float
    capacity: float
    fast: tuple[int, ...]
    slow: tuple[int, ...]
    failed: tuple[int, ...]
    queries: tuple[int, ...]
    waits: tuple[tuple[float, float], ...]


def is_slow(read: Request, database: Database) -> bool:
    """Return whether a read took more than a tenth of a query's time."""
    return read.latency > database.latency / 10


def count_history(function: str, report: Report, database: Database) -> History:
    """Count a report's reads and queries, in at most 120 windows however long it is."""
    sent = [query.sent for query in report.queries if query.kind == "read"]
    seconds = max([report.start, *sent, *(read.started for read in report.reads)]) - report.start
    window = _WINDOW_SECONDS_MIN * (int(seconds / _WINDOW_SECONDS_MIN / _WINDOWS_MAX) + 1)

    def counts(times: Iterable[float]) -> tuple[int, ...]:
        found = Counter(int(max(time - report.start, 0) / window) for time in times)
        return tuple(found[index] for index in range(int(seconds / window) + 1))

    answered = [read for read in report.reads if not read.failure]
    return History(
        function=function,
        window_seconds=window,
        capacity=window * database.workers / database.latency if database.latency else math.inf,
        fast=counts(read.started for read in answered if not is_slow(read, database)),
        slow=counts(read.started for read in answered if is_slow(read, database)),
        failed=counts(read.started for read in report.reads if read.failure),
        queries=counts(sent),
        waits=_waits(report, database, window),
    )


def _waits(report: Report, database: Database, gap: float) -> tuple[tuple[float, float], ...]:
    """Return the periods in which reads were waiting, joining those less than `gap` apart."""
    periods: list[tuple[float, float]] = []
    slow = (read for read in report.reads if is_slow(read, database))
    for start, latency in sorted((read.started - report.start, read.latency) for read in slow):
        first, last = periods.pop() if periods and start - periods[-1][1] < gap else (start, start)
        periods.append((first, max(last, start + latency)))
    return tuple(periods)


def run_timeline(outcome: Outcome, history: History) -> Timeline:
    """Describe a run, with its problems as the verdict."""
    totals = _counts_text(outcome.reads, sum(history.slow), sum(history.failed), outcome.queries)
    slowest = tr(
        "The slowest read took {milliseconds:,.0f} ms.", milliseconds=1000 * outcome.slowest
    )
    caveats = [outcome.caveat] if outcome.caveat else []
    return Timeline(
        title=tr("Reads and database queries with {function}", function=history.function),
        seconds=history.window_seconds * len(history.queries),
        lanes=[
            Columns(
                trc("timeline", "reads"),
                {"red": history.failed, "amber": history.slow, "teal": history.fast},
            ),
            Spans(tr("time waiting"), [Span(*each, "amber") for each in history.waits]),
            Columns(
                trc("timeline", "queries"),
                {"blue": history.queries},
                (tr("the database's capacity"), history.capacity),
                has_totals=True,
            ),
        ],
        legend={
            "teal": tr("answered at once"),
            "amber": trc("timeline", "waited"),
            "red": trc("timeline", "failed"),
            "blue": trc("timeline", "queries"),
        },
        hint=tr(
            "A column is {seconds:g} s of traffic. A number adds up the queries below it.",
            seconds=history.window_seconds,
        ),
        verdict=[totals, *([slowest] if history.waits else []), *outcome.problems, *caveats],
        tone="red" if outcome.problems else "amber" if caveats else "teal",
        log=list(_log(history)),
    )


def _log(history: History) -> Iterator[str]:
    """Yield a line for each window that had anything but fast reads."""
    windows = zip(history.fast, history.slow, history.failed, history.queries, strict=True)
    for index, (fast, slow, failed, queries) in enumerate(windows):
        if slow or failed or queries:
            text = _counts_text(fast + slow + failed, slow, failed, queries)
            yield f"{index * history.window_seconds:4.1f} s  {text}"


def _counts_text(reads: int, slow: int, failed: int, queries: int) -> str:
    return tr(
        "Reads: {reads:,} ({slow:,} waited, {failed:,} failed). Queries: {queries:,}.",
        reads=reads,
        slow=slow,
        failed=failed,
        queries=queries,
    )
