"""Read each Sentinel's down-after timer from its reply to SENTINEL MASTER.

In `sim`, another query would take virtual time and so change the run. There the reply to the lab's
own poll is taken from the journal instead.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

import redis

from redislab.labs.internals import Internals
from redislab.wire.replies import ReplyParser

if TYPE_CHECKING:
    from redislab.labs.sentinel.lab import SentinelLab
    from redislab.worlds.sim.journal import Segment

SILENCE_MS_MIN = 20  # a shorter wait is a PING that is still on its way


class DownAfterTimer(NamedTuple):
    """A running timer: the master has been silent since `since`, and is SDOWN after `seconds`."""

    since: float
    seconds: float


def timer_from_poll(replies: Sequence[Segment]) -> DownAfterTimer | None:
    """Return the timer in a Sentinel's last reply to the lab; None if the master is answering."""
    reply, sent = _last_report(replies)
    return _timer(_fields(reply), sent)


def timers_by_master(replies: Sequence[Segment]) -> dict[str, DownAfterTimer]:
    """Return the running timers in a Sentinel's last reply to SENTINEL MASTERS, by master name."""
    masters, sent = _last_report(replies)
    reports = (_fields(master.items or ()) for master in masters)
    return {report["name"]: timer for report in reports if (timer := _timer(report, sent))}


def _last_report(replies: Sequence[Segment]) -> tuple[Sequence[Any], float]:
    """Return the items of the last complete reply about masters, if any, and when it was sent."""
    for segment in reversed(replies):
        if b"last-ping-sent" in segment.data:
            for reply in ReplyParser().feed(segment.data)[:1]:
                return reply.items or (), segment.sent
    return (), 0.0


def _fields(items: Sequence[Any]) -> dict[str, str]:
    """Convert alternating names and values to a dict."""
    words = [(item.text or b"").decode("latin-1") for item in items]
    return dict(zip(words[::2], words[1::2], strict=False))


def timer_from_query(lab: SentinelLab, sentinel: str) -> DownAfterTimer | None:
    """Ask a Sentinel for its timer, in a lab that runs in real time."""
    client: Any = Internals(lab).observer.client(sentinel)
    try:
        return _timer(client.sentinel_master(lab.service), lab.now)
    except redis.RedisError:
        return None


def _timer(report: Mapping[str, Any], now: float) -> DownAfterTimer | None:
    """Apply the rule of `sentinelCheckSubjectivelyDown` to the fields of a report."""
    silence_ms = int(report.get("last-ping-sent", 0))
    if not silence_ms and "disconnected" in str(report.get("flags")):
        silence_ms = int(report["last-ok-ping-reply"])
    if silence_ms < SILENCE_MS_MIN:
        return None
    seconds = int(report["down-after-milliseconds"]) / 1000
    return DownAfterTimer(round(now - silence_ms / 1000, 2), seconds)
