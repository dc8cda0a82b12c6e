"""The debrief of an on-call game: what each change did, and which real incident it resembles."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Sequence
from itertools import takewhile

from redislab.caching.report import Report
from redislab.caching.requests import Request
from redislab.experiments.on_call import QUERY_SECONDS, TIMEOUT_SECONDS, WORKERS, Change
from redislab.views.core.recording import Json

EFFECT_SECONDS = 15
"""How long after a change its effect is judged, unless another change or the end comes first."""
_CAPACITY = WORKERS / QUERY_SECONDS
_QUEUE_IN_TIME = round((TIMEOUT_SECONDS - QUERY_SECONDS) * _CAPACITY)
_CURE_SHARE_MIN = 0.25  # of the keys that were cached under any limit
_INITIAL_LIMITS = {"admit": 100, "queue": 100}

_RESTART_NOTES = {
    "cache": "Redis was healthy, and the restart threw away the few keys that it had.",
    "app": "The application came back to the same traffic and the same cold cache.",
    "database": "This emptied the queue. Unless you also shed load, the misses fill it again.",
}
_SETTING_NOTES = {
    "retries": "Retries can't make the database faster. They only add to its load.",
    "ttl": "A TTL only applies to values that reach the cache.",
}
# `static/kind-on-call.js` has the address of each source.
_INCIDENTS = {
    "slack": "On February 22, 2022, Slack's tooling replaced warm cache nodes with empty ones. The"
    " database was overloaded, and queries timed out before they could refill the cache. Slack"
    " throttled new sessions, made the worst query cheaper, and raised the limit step by step.",
    "facebook": "On September 23, 2010, every database error made Facebook's clients delete a cache"
    " key and ask again, so the overload outlived its cause. Facebook had to turn the site off, and"
    " then let users back in slowly.",
}


def explain(change: Change, admitted_before: int) -> str:
    """Return what a change does to this incident, given the percentage admitted until then."""
    if change.value is None:
        return _RESTART_NOTES[change.target]
    if change.target == "queue":
        if change.value <= _QUEUE_IN_TIME:
            return "Load shedding: a query is refused at once, or answered in time to be cached."
        wait = change.value / _CAPACITY + QUERY_SECONDS
        return f"With this queue full, an answer takes {wait:.1f} s, which is still too late."
    if change.target != "admit":
        return _SETTING_NOTES[change.target]
    if change.value == 0:
        return "The queue drains, but without requests nothing refills the cache."
    if change.value < admitted_before:
        return f"Load shedding. It works if it leaves under {_CAPACITY:g} misses a second."
    return "More requests bring more misses, which can fill a long queue again."


def find_cures(changes: Sequence[Change], report: Report) -> list[Change]:
    """Return the changes that refilled the cache: at most one for each kind of limit.

    A key that reached the cache is credited to the limit that turned away the most requests at
    that time. A cache restart cancels all credit.

    Args:
        changes: What the operator did.
        report: The traffic that is recent enough for its keys to still be cached.
    """
    in_force: dict[str, Change] = {}
    keys: Counter[Change] = Counter()
    for index, change in enumerate(changes):
        if change.target == "cache":
            keys.clear()
        elif change.target in _INITIAL_LIMITS:
            in_force[change.target] = change
        until = changes[index + 1].time if index + 1 < len(changes) else math.inf
        ended = {each for each in report.requests if change.time < (each.ended or 0) <= until}
        refusals = Counter(
            limit
            for name, limit in in_force.items()
            if (limit.value or 0) < _INITIAL_LIMITS[name]
            for _ in ended.intersection(_turned_away(limit, report))
        )
        for limit, _ in refusals.most_common(1):
            keys[limit] += sum(not each.is_hit and not each.failure for each in ended)
    cures = []
    for name in _INITIAL_LIMITS:
        own = {limit: count for limit, count in keys.items() if limit.target == name}
        if sum(own.values()) >= max(_CURE_SHARE_MIN * keys.total(), 1):
            # Of a limit that was raised in steps, the first step that worked gets the credit.
            enough = _CURE_SHARE_MIN * max(own.values())
            cures.append(next(limit for limit, count in own.items() if count >= enough))
    return cures


def parallel(changes: Sequence[Change], cures: Sequence[Change] | None) -> str:
    """Return a sentence that compares the reader's run with the published incidents.

    `cures` is the result of `find_cures`, or None if the site did not recover.
    """
    if cures is None:
        if any(each.target == "admit" and each.value != 100 for each in changes):
            return "You cut the traffic, as both teams did. They also brought it back slowly."
        if any(each.target == "cache" for each in changes):
            return "Your cache restart repeated Slack's trigger: an empty cache under full load."
        return "Like yours, these outages lasted until somebody took load off the database."
    if not cures:
        return "Your cache refilled while no limit was shedding load. These teams needed one."
    if len(cures) > 1:
        return "You throttled the traffic, as these teams did, and your queue limit helped too."
    [cure] = cures
    if cure.target == "queue":
        return "Your queue limit shed load at the database. These teams did it at the front door."
    earlier = [each.value for each in changes[: changes.index(cure)] if each.target == "admit"]
    if 0 in takewhile(lambda percent: percent != 100, reversed(earlier)):
        return "You turned the site off and brought it back, as Facebook did."
    return "You throttled the traffic and then raised the limit, as Slack did."


def debrief(
    changes: Sequence[Change],
    start: float,
    end: float,
    served: Callable[[float], float],
    *,
    cures: Sequence[Change] | None,
) -> dict[str, Json]:
    """Return the debrief as plain data.

    Args:
        changes: What the operator did.
        start: The lab time at which the game's clock started.
        end: The lab time at which the game ended.
        served: Returns the share of users who were being served at a lab time.
        cures: The changes that refilled the cache, or None if the site did not recover.
    """
    steps: list[Json] = []
    admitted = 100
    for index, change in enumerate(changes):
        following = changes[index + 1].time if index + 1 < len(changes) else end
        until = min(change.time + EFFECT_SECONDS, following)
        steps.append(
            {
                "time": change.time,
                "clock": change.time - start,
                "command": str(change),
                "effect": f"{served(change.time):.0%} \N{RIGHTWARDS ARROW} {served(until):.0%}",
                "note": explain(change, admitted),
                "is_cure": change in (cures or ()),
            }
        )
        if change.target == "admit" and change.value is not None:
            admitted = change.value
    return {
        "cause": "The empty cache sent the database more queries than it could answer. They waited"
        " until their requests had timed out, so no answer was cached, and the cache stayed empty.",
        "steps": steps,
        "parallel": parallel(changes, cures),
        "incidents": [{"source": source, "text": text} for source, text in _INCIDENTS.items()],
    }


def _turned_away(limit: Change, report: Report) -> list[Request | None]:
    """Return the requests that a limit has refused."""
    if limit.target == "admit":  # they fail before their first call
        return [each for each in report.requests if each.failure and not each.steps]
    # A restart refuses queries too, but not because they found the queue at its limit.
    refused = [each for each in report.queries if each.is_refused and each.sent >= limit.time]
    return [each.request for each in refused if each.queue_length >= (limit.value or 0)]
