"""Say in words what is happening to an application.

A caption leaves the measured figures to the charts. They change with every frame, which is too fast
for a sentence that people read, or that a screen reader announces.
"""

from __future__ import annotations

from typing import NamedTuple

from redislab.views.caching.meter import Reading

_FAILURES_NOTICED = 0.01  # the share of users
_MOST = 0.5
_QUEUE_NOTICED_SECONDS = 0.25
_SLOW_CACHE_SECONDS = 0.05  # beyond the time of two queries
_CAUSE_LENGTH_MAX = 110


class Caption(NamedTuple):
    """The words above the picture.

    Attributes:
        text: The sentences.
        verdict: "good", "bad" or "", which sets the color.
    """

    text: str
    verdict: str = ""


def narrate(reading: Reading, cache_problem: str = "", *, is_problem_new: bool = False) -> Caption:
    """Return the caption for a moment.

    Args:
        reading: The application's figures.
        cache_problem: A sentence about a node that is down or out of reach, or "".
        is_problem_new: Whether some of the figures are from before that problem.
    """
    trouble = _failures(reading, cache_problem) or _strain(reading)
    if cache_problem and is_problem_new and not (trouble and trouble.verdict):
        return Caption(cache_problem)  # good news may be out of date
    caption = trouble or _routine(reading)
    if not cache_problem:
        return caption
    return Caption(f"{cache_problem} {caption.text}", caption.verdict)


def _failures(reading: Reading, cache_problem: str) -> Caption | None:
    failure_rate = reading.failure_rate or 0
    if failure_rate < _FAILURES_NOTICED:
        return None
    database = reading.database
    share = "Most requests fail" if failure_rate > _MOST else "Some requests fail"
    wait = database.queued / database.capacity
    if "database is restarting" in reading.cause:
        restart = "is restarting" if reading.is_restarting else "has just restarted"
        return Caption(f"{share}, because the database {restart}.", "bad")
    if wait > reading.timeout or (wait > reading.timeout / 2 and "timed out" in reading.cause):
        waste = ", so the database works on answers that nobody reads" if database.abandoned else ""
        text = f"{share}. Queries wait in the queue, and users give up after {reading.timeout:g} s"
        return Caption(f"{text}{waste}.", "bad")
    if database.limit is not None and "queue is full" in reading.cause:
        if database.queued < database.limit // 2:  # the cause is up to a second old
            return Caption(f"{share}, because the database has refused queries.", "bad")
        if database.queued > database.limit:
            text = f"{share} at once, because the queue is still longer than its new limit."
            return Caption(text, "bad")
        return Caption(
            f"{share} at once, because the queue is limited to {database.limit:,}. The queries"
            f" that get in wait at most {database.limit / database.capacity:.1f} s."
        )
    if cache_problem:
        return Caption(f"{share}.", "bad")
    cause = reading.cause.partition("\n")[0].replace("`", "")
    if len(cause) > _CAUSE_LENGTH_MAX:
        cause = f"{cause[:_CAUSE_LENGTH_MAX]}\N{HORIZONTAL ELLIPSIS}"
    return Caption(f"{share}: {cause}", "bad")


def _strain(reading: Reading) -> Caption | None:
    database = reading.database
    if database.queued / database.capacity > _QUEUE_NOTICED_SECONDS:
        if reading.queries > database.capacity:
            text = (
                f"The database gets more than the {database.capacity:,.0f} queries a second that it"
                " can finish, so they pile up in its queue."
            )
            return Caption(text, "bad")
        return Caption("The database is working off a backlog.")
    if reading.stale:
        text = "Users are getting stale values: the database has newer ones than the cache."
        return Caption(text, "bad")
    slow = 2 * database.workers / database.capacity + _SLOW_CACHE_SECONDS
    if reading.p99 is not None and reading.p99 > slow + _QUEUE_NOTICED_SECONDS:
        return Caption("Requests succeed, but some of them are slow.")
    return None


def _routine(reading: Reading) -> Caption:
    if reading.hit_rate is None:
        if reading.rate:
            return Caption(f"Users send {reading.rate:,g} requests a second.")
        return Caption("No requests are arriving.")
    is_warm = reading.hit_rate > _MOST
    cache = "The cache answers most reads." if is_warm else "Many reads miss the cache."
    is_within_capacity = reading.queries <= reading.database.capacity
    load = "keeps up with its queries" if is_within_capacity else "is at its limit"
    return Caption(f"{cache} The database {load}.")
