"""The summary of a span of time: hits, database load, latency, failures and stale reads."""

import math
from bisect import bisect
from dataclasses import dataclass
from functools import cached_property
from html import escape

from redislab.caching.guard import Failure
from redislab.caching.requests import Query, Request, StaleRead
from redislab.caching.wording import padded
from redislab.i18n import join_list, tr, trc
from redislab.labs.scenarios.validation import require, require_number

WINDOWS_MAX = 100_000
_CAUSES_SHOWN = 3
_ROUNDING = 1e-9


@dataclass(frozen=True, repr=False)
class Report:
    """What happened to an application in a span of lab time. It displays as a table.

    Attributes:
        start: The lab time at which the span starts.
        end: The lab time at which it ends.
        requests: The requests that ended in the span, in that order. A retry counts separately.
        queries: The queries that were sent to the database in the span, including refused ones.
        background_failures: The errors of tasks that outlived their request, as (time, failure).
    """

    start: float
    end: float
    requests: tuple[Request, ...]
    queries: tuple[Query, ...]
    background_failures: tuple[tuple[float, Failure], ...] = ()

    @property
    def seconds(self) -> float:
        """The length of the span."""
        return self.end - self.start

    @cached_property
    def reads(self) -> tuple[Request, ...]:
        """The calls of `get`."""
        return tuple(each for each in self.requests if each.kind == "get")

    @property
    def hit_rate(self) -> float:
        """The share of reads that succeeded without waiting for a query of their own, or 0."""
        return sum(each.is_hit for each in self.reads) / len(self.reads) if self.reads else 0.0

    @property
    def database_load(self) -> float:
        """The queries per second that were sent to the database."""
        return len(self.queries) / self.seconds if self.seconds else 0.0

    @property
    def longest_queue(self) -> int:
        """The most waiting queries that a new query found."""
        return max((each.queue_length for each in self.queries), default=0)

    @property
    def failures(self) -> tuple[Request, ...]:
        """The requests that raised an exception, timed out or returned nonsense."""
        return tuple(each for each in self.requests if each.failure)

    @property
    def success_rate(self) -> float:
        """The share of users who got an answer, if necessary by retrying; 1 if there were none."""
        final = [each for each in self.requests if not each.is_retried]
        return sum(not each.failure for each in final) / len(final) if final else 1.0

    @property
    def causes(self) -> list[tuple[Failure, int]]:
        """An example of each kind of failure, with its count, the most frequent first."""
        groups: dict[tuple[str, str, int | None], list[Failure]] = {}
        in_background = [failure for _, failure in self.background_failures]
        for failure in [each.failure for each in self.requests] + in_background:
            if failure is not None:
                place = failure.function, failure.problem, failure.line
                groups.setdefault(place, []).append(failure)
        return sorted(((each[0], len(each)) for each in groups.values()), key=lambda c: -c[1])

    @property
    def stale_reads(self) -> tuple[StaleRead, ...]:
        """Every read that returned a value which an earlier update had replaced."""
        return tuple(each.stale for each in self.requests if each.stale)

    def percentile(self, percent: float) -> float:
        """Return a latency percentile in seconds, failures included; 0 without requests.

        Raises:
            ValueError: The percentage is not between 0 and 100.
        """
        require(require_number(percent, "percent") <= 100, "percent must be at most 100")
        rank = math.ceil(len(self._latencies) * percent / 100 - _ROUNDING)
        return self._latencies[max(rank - 1, 0)] if self._latencies else 0.0

    def between(self, start: float, end: float) -> Report:
        """Return the report for a part of the span: after lab time `start`, up to `end`."""
        return make_report(self.requests, self.queries, self.background_failures, start, end)

    def windows(self, seconds: float = 1.0) -> list[Report]:
        """Split the span into reports of equal length, for a chart. The last may be shorter.

        Raises:
            ValueError: The length is not positive, or gives more than 100,000 windows.
        """
        require(require_number(seconds, "seconds") > 0, "seconds must be above zero")
        require(self.seconds / seconds <= WINDOWS_MAX, f"that is over {WINDOWS_MAX:,} windows")
        count = math.ceil(self.seconds / seconds - _ROUNDING)
        edges = [*(self.start + index * seconds for index in range(count)), self.end]
        return [self.between(edges[index], edges[index + 1]) for index in range(count)]

    def __repr__(self) -> str:
        return "\n".join(padded(name, 14) + text for name, text in self._rows())

    def _repr_html_(self) -> str:
        cell = 'style="text-align: left"'
        rows = "".join(
            f'<tr><th scope="row" {cell}>{name}</th><td {cell}>{escape(text)}</td></tr>'
            for name, text in self._rows()
        )
        return f"<table><tbody>{rows}</tbody></table>"

    @cached_property
    def _latencies(self) -> list[float]:
        return sorted(each.latency for each in self.requests)

    def _rows(self) -> list[tuple[str, str]]:
        latencies = (f"p{p} {self.percentile(p) * 1000:,.1f} ms" for p in (50, 95, 99))
        requests = tr(
            "{count:,} in {seconds:.1f} s", count=len(self.requests), seconds=self.seconds
        )
        load = tr(
            "{load:,.1f} queries/s, longest queue {queue:,}",
            load=self.database_load,
            queue=self.longest_queue,
        )
        stale = "0"
        if ages := [each.age for each in self.stale_reads]:
            stale = tr("{count:,}, up to {age:.3f} s out of date", count=len(ages), age=max(ages))
        causes = [
            tr("{failure} ({count:,}\N{MULTIPLICATION SIGN})", failure=failure, count=count)
            for failure, count in self.causes[:_CAUSES_SHOWN]
        ]
        return [
            (trc("report", "requests"), requests),
            (trc("report", "hit rate"), f"{self.hit_rate:.1%}"),
            (trc("report", "database"), load),
            (trc("report", "latency"), join_list(latencies, conjunction=False)),
            (trc("report", "stale reads"), stale),
            (trc("report", "failures"), f"{len(self.failures):,}"),
            *((trc("report", "cause"), each) for each in causes),
        ]


def make_report(
    requests: list[Request] | tuple[Request, ...],
    queries: list[Query] | tuple[Query, ...],
    background_failures: list[tuple[float, Failure]] | tuple[tuple[float, Failure], ...],
    start: float,
    end: float,
) -> Report:
    """Return the report for the span after `start` and up to `end`, from records in time order."""
    first, last = (bisect(requests, at, key=lambda r: r.ended or 0.0) for at in (start, end))
    low, high = (bisect(queries, at, key=lambda query: query.sent) for at in (start, end))
    failures = tuple(each for each in background_failures if start < each[0] <= end)
    return Report(start, end, tuple(requests[first:last]), tuple(queries[low:high]), failures)
