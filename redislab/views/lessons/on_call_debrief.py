"""The debrief of an on-call game: what each change did, and which real incident it resembles."""

import math
import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from itertools import takewhile

from redislab.caching.report import Report
from redislab.caching.requests import Query, Request
from redislab.experiments.on_call import (
    INITIAL_TTL_SECONDS,
    QUERY_SECONDS,
    RECOVERED_SHARE,
    TIMEOUT_SECONDS,
    WORKERS,
    Change,
)
from redislab.i18n import join_sentences, tr, tr_noop
from redislab.views.core.prompt import REPLY_WAIT_SECONDS
from redislab.views.core.recording import Json

EFFECT_SECONDS = 15
"""How long after a change its effect is judged, unless another change or the end comes first."""
_CAPACITY = WORKERS / QUERY_SECONDS
_QUEUE_IN_TIME = round((TIMEOUT_SECONDS - QUERY_SECONDS) * _CAPACITY)
_CURE_SHARE_MIN = 0.25  # of the keys that were cached thanks to any change
_STRICT_PERCENT_MAX = 80  # a throttle that admits more sheds few queries, compared with a restart
# With one more query in the queue, some answers are still in time.
_USEFUL_LIMITS_MAX = {"admit": 99, "queue": _QUEUE_IN_TIME + 1}

_RESTART_NOTES = {
    "cache": tr_noop("The restart threw away whatever Redis had cached."),
    "app": tr_noop(
        "While the application is down, it sends no queries, so the queue gets shorter."
    ),
    "database": tr_noop(
        "This empties the queue, so answers are in time until misses fill it again."
    ),
}
_TYPED_NOTES = {
    "cache": tr_noop("A flush throws away whatever is cached."),
    "pause": tr_noop(
        "While Redis stalls, no request gets as far as a query, so the queue gets shorter."
    ),
    "redis": tr_noop("You typed this at the prompt of Redis."),
}
_SETTING_NOTES = {
    "retries": tr_noop(
        "Retries can't make the database faster. Each one that misses is another query."
    ),
    "ttl": tr_noop(
        "A TTL gets no value into the cache, but it decides how long those that get in stay."
    ),
}
# `static/kind-on-call.js` has the address of each source.
_INCIDENTS = {
    "slack": tr_noop(
        "On February 22, 2022, Slack's tooling replaced warm cache nodes with "
        "empty ones. The database was overloaded, and queries timed out before "
        "they could refill the cache. Slack throttled new sessions, made the worst "
        "query cheaper, and raised the limit step by step."
    ),
    "facebook": tr_noop(
        "On September 23, 2010, every database error made Facebook's clients "
        "delete a cache key and ask again, so the overload outlived its cause. "
        "Facebook had to turn the site off, and then let users back in slowly."
    ),
}


def explain(change: Change, admitted_before: int) -> str:
    """Return how a change works, given the percentage admitted until then.

    This holds in any run. What came of the change is measured, and reported beside it.
    """
    if change.verb == "type":
        return tr(_TYPED_NOTES[change.target])
    if change.value is None:
        return tr(_RESTART_NOTES[change.target])
    if change.target == "queue":
        wait = change.value / _CAPACITY + QUERY_SECONDS
        return tr(
            "With this queue full, an answer takes about {wait:.1f} s, and users wait"
            " {timeout:g} s.",
            wait=wait,
            timeout=TIMEOUT_SECONDS,
        )
    if change.target != "admit":
        return tr(_SETTING_NOTES[change.target])
    if change.value == admitted_before:
        return tr("That was already the setting.")
    if change.value == 0:
        return tr("The queue drains, but without requests nothing refills the cache.")
    if change.value < admitted_before:
        return tr(
            "Load shedding. It works if it leaves under {capacity:g} misses a second.",
            capacity=_CAPACITY,
        )
    return tr("More requests bring more misses, which can fill a long queue again.")


def find_cures(changes: Sequence[Change], report: Report) -> list[Change]:
    """Return the changes that refilled the cache, in order.

    Each value that is still cached at the end is credited to the change that got its query answered
    in time. A kind of change counts if it has a fair share of them, and so does a TTL that kept a
    fair share from expiring. A value that the operator stored is credited to that command.

    Args:
        changes: What the operator did.
        report: The traffic of the whole game.
    """
    kept: Counter[Change] = Counter()
    flushed = max((each.time for each in changes if each.target == "cache"), default=-math.inf)
    keys = Counter(_typed_values(changes, report.between(flushed, report.end)))
    for query, cause in _causes(changes, report):
        stored = query.ended or 0.0
        ttl = _latest(changes, "ttl", stored)
        age = report.end - stored
        if stored > flushed and age < ((ttl and ttl.value) or INITIAL_TTL_SECONDS):
            keys[cause] += 1
            if ttl and age > INITIAL_TTL_SECONDS:
                kept[ttl] += 1
    fair_share = max(_CURE_SHARE_MIN * keys.total(), 1)
    cures = list(kept) if kept.total() >= fair_share else []
    for targets in ({"app", "database", "pause"}, {"redis"}):
        repeated = [each for each in keys if each.target in targets]
        if sum(keys[each] for each in repeated) >= fair_share:
            cures += repeated
    for name in _USEFUL_LIMITS_MAX:
        own = {limit: count for limit, count in keys.items() if limit.target == name}
        if sum(own.values()) >= fair_share:
            # Of a limit that was raised in steps, the first step that worked gets the credit.
            enough = _CURE_SHARE_MIN * max(own.values())
            cures.append(next(limit for limit, count in own.items() if count >= enough))
    return sorted(cures, key=changes.index)


def parallel(changes: Sequence[Change], cures: Sequence[Change] | None) -> str:
    """Return a sentence that compares the reader's run with the published incidents.

    `cures` is the result of `find_cures`, or None if the site did not recover.
    """
    if cures is None:
        if any(each.target == "admit" and each.value != 100 for each in changes):
            return tr("You cut the traffic, as both teams did. They also brought it back slowly.")
        if any(each.target == "cache" for each in changes):
            return tr(
                "Emptying the cache repeated Slack's trigger: an empty cache under full load."
            )
        return tr("These outages lasted until somebody took enough load off the database.")
    limits = [each for each in cures if each.target in _USEFUL_LIMITS_MAX]
    if any(each.target == "redis" for each in cures):
        return tr("You stored values in the cache by hand. These teams had to shed load instead.")
    if any(each.target == "pause" for each in cures):
        return tr("Pausing Redis shed load by stalling it all. These teams limited the traffic.")
    if any(each.verb == "restart" for each in cures):
        if limits:
            return tr(
                "You shed load with both a limit and restarts. These teams limited the traffic."
            )
        return tr(
            "Restarting shed load by dropping it all. These teams limited the traffic instead."
        )
    if not limits:
        return tr("Your cache refilled while no limit was shedding load. These teams needed one.")
    if len(limits) > 1:
        return tr("You throttled the traffic, as these teams did, and your queue limit helped too.")
    [cure] = limits
    if cure.target == "queue":
        return tr(
            "Your queue limit shed load at the database. These teams did it at the front door."
        )
    so_far = [each.value for each in changes[: changes.index(cure) + 1] if each.target == "admit"]
    if 0 in takewhile(lambda percent: percent != 100, reversed(so_far)):
        return tr("You turned the site off and brought it back, as Facebook did.")
    return tr("You throttled the traffic and then raised the limit, as Slack did.")


def debrief(
    changes: Sequence[Change],
    start: float,
    end: float,
    served: Callable[[float], float],
    *,
    cures: Sequence[Change] | None,
    report: Report,
) -> dict[str, Json]:
    """Return the debrief as plain data.

    Args:
        changes: What the operator did.
        start: The lab time at which the game's clock started.
        end: The lab time at which the game ended.
        served: Returns the share of users who were being served at a lab time.
        cures: The changes that refilled the cache, or None if the site did not recover.
        report: The traffic of the whole game.
    """
    steps: list[Json] = []
    admitted = 100
    for index, change in enumerate(changes):
        following = changes[index + 1].time if index + 1 < len(changes) else end
        until = min(change.time + EFFECT_SECONDS, following)
        result = _result(report, change.time, following)
        steps.append(
            {
                "time": change.time,
                "clock": change.time - start,
                "command": str(change),
                "effect": f"{served(change.time):.0%} \N{RIGHTWARDS ARROW} {served(until):.0%}",
                "note": join_sentences([explain(change, admitted), result]),
                "is_cure": change in (cures or ()),
            }
        )
        if change.target == "admit" and change.value is not None:
            admitted = change.value
    return {
        "cause": _cause(report, admitted),
        "steps": steps,
        "parallel": parallel(changes, cures),
        "incidents": [{"source": source, "text": tr(text)} for source, text in _INCIDENTS.items()],
    }


def _cause(report: Report, admitted: int) -> str:
    """Return how the outage began and what came of it, given the percentage admitted at the end."""
    answers = _answered(report)
    text = tr(
        "The empty cache sent the database more queries than it could answer, and an answer that"
        " comes after its request has timed out isn't cached. Since Redis came back, {in_time:,} of"
        " {answers:,} answers came in time.",
        in_time=sum(map(_is_in_time, answers)),
        answers=len(answers),
    )
    if admitted / 100 >= RECOVERED_SHARE:
        return text
    shed = tr(
        "At the end, your load balancer turned away {percent}% of all requests.",
        percent=100 - admitted,
    )
    return join_sentences([text, shed])


def _result(report: Report, start: float, end: float) -> str:
    """Return a sentence on what became of the database's answers between two lab times."""
    answers = [each for each in _answered(report) if start < (each.ended or 0) <= end]
    if not answers:
        return ""
    return tr(
        "Over the next {seconds:.1f} s, {in_time} of the database's {answers} answers came in time"
        " to be cached.",
        seconds=end - start,
        in_time=sum(map(_is_in_time, answers)),
        answers=len(answers),
    )


def _causes(changes: Sequence[Change], report: Report) -> Iterator[tuple[Query, Change]]:
    """Yield each query that was answered in time thanks to a change, with that change.

    A strict limit that keeps most queries in time is the cause of them all. Otherwise, a change
    that emptied the queue is the cause until a query is late again.
    """
    answered = _answered(report)
    drain: Change | None = None
    for index, change in enumerate(changes):
        until = changes[index + 1].time if index + 1 < len(changes) else math.inf
        queries = [each for each in answered if change.time < each.sent <= until]
        if _empties_long_queue(change, report):
            drain = change
        limit = _busiest_limit(changes[: index + 1], report.between(change.time, until))
        is_strict = limit and (limit.value or 0) <= _STRICT_PERCENT_MAX
        if is_strict and 2 * sum(map(_is_in_time, queries)) > len(queries):
            drain = None
        for query in queries:
            if not _is_in_time(query):
                if query.queue_length:  # otherwise, its request lost the time elsewhere
                    drain = None
            elif cause := drain or limit:
                yield query, cause


def _typed_values(changes: Sequence[Change], report: Report) -> Iterator[Change]:
    """Yield the command behind each key that was a hit although the application never stored it."""
    typed = [each for each in changes if each.target == "redis" and each.time > report.start]
    steps = (step for each in report.requests for step in each.steps)
    stored = {step.arguments[1] for step in steps if step.arguments[0] == "SET"}
    hits = (each for each in reversed(report.reads) if each.is_hit and each.key not in stored)
    for key, first_hit in {each.key: each.ended or 0.0 for each in hits}.items():
        earlier = [each for each in typed if each.time <= first_hit + REPLY_WAIT_SECONDS]
        naming = [each for each in earlier if key in re.split(r"[\s\"']", each.line)]
        # A script can store keys that it doesn't name.
        scripts = [each for each in earlier if each.line.upper().startswith(("EVAL", "FCALL"))]
        yield from (naming or scripts)[-1:]


def _answered(report: Report) -> list[Query]:
    return [each for each in report.queries if each.ended is not None and not each.is_refused]


def _is_in_time(query: Query) -> bool:
    return query.request is not None and query.request.failure is None


def _empties_long_queue(change: Change, report: Report) -> bool:
    """Return whether a change stops all queries for a while, and answers were late before it."""
    is_closed = (change.target, change.value) == ("admit", 0)
    if change.target not in {"app", "database", "pause"} and not is_closed:
        return False
    earlier = [each for each in report.queries if each.sent <= change.time]
    return bool(earlier) and earlier[-1].queue_length > _QUEUE_IN_TIME


def _latest(changes: Sequence[Change], target: str, moment: float = math.inf) -> Change | None:
    earlier = [each for each in changes if each.target == target and each.time <= moment]
    return earlier[-1] if earlier else None


def _busiest_limit(changes: Sequence[Change], report: Report) -> Change | None:
    """Return the limit in force that turned away the most requests, of those that can help."""
    refusals = {
        limit: len(_turned_away(limit, report))
        for name, useful_max in _USEFUL_LIMITS_MAX.items()
        if (limit := _latest(changes, name)) and (limit.value or 0) <= useful_max
    }
    return max(filter(refusals.get, refusals), key=refusals.__getitem__, default=None)


def _turned_away(limit: Change, report: Report) -> list[Request | None]:
    """Return the requests that a limit has refused."""
    if limit.target == "admit":  # they fail before their first call
        return [each for each in report.requests if each.failure and not each.steps]
    # A restart refuses queries too, but not because they found the queue at its limit.
    refused = [each for each in report.queries if each.is_refused and each.sent >= limit.time]
    return [each.request for each in refused if each.queue_length >= (limit.value or 0)]
