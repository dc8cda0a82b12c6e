"""Stricter tests for exercise sheet answers that have earned full points.

A question that was handed out keeps its points, even where its trial lets a classic bug through.
An audit looks for such bugs, and returns a sentence about what it found, or "". The student and the
instructor both see that sentence, and the points stay as they are. An audit applies to every
edition of its question.
"""

from collections.abc import Callable
from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.i18n import join_sentences, tr
from redislab.labs.proxy.ring_lab import RingLab
from redislab.labs.replication.lab import ReplicationLab
from redislab.sheets.edition1.drill import read_steps
from redislab.sheets.edition1.final import members_of
from redislab.sheets.edition1.shard import proxy_spec
from redislab.sheets.edition2.cluster import route_keys
from redislab.sheets.edition2.scoring import settings_of
from redislab.sheets.questions import Numbers
from redislab.sheets.trials import cache_trials
from redislab.sheets.trials.configs import directives
from redislab.sheets.trials.programs import failure_of, survivor_trial
from redislab.worlds.base import CLIENT, OBSERVER
from redislab.worlds.proxies import CLIENT_OPTIONS

_SLOW_DETECTION_MS = 6000
_DELAY_SECONDS = 0.05
_MESSAGES_LOST = 6  # the requests and replies of three commands


def _eviction_policy(_: Numbers, answer: str) -> str:
    policy = settings_of(directives(answer))["maxmemory-policy"]
    return (
        ""
        if policy == "allkeys-lru"
        else tr("{policy} doesn't evict by the time since a read.", policy=policy)
    )


def _slow_failover(numbers: Numbers, program: Callable[..., object]) -> str:
    verdict = survivor_trial(numbers, program, down_after_ms=_SLOW_DETECTION_MS)
    setup = tr(
        "The Sentinels took {seconds:g} s to notice the failure.", seconds=_SLOW_DETECTION_MS / 1000
    )
    return "" if verdict.share == 1 else join_sentences([setup, verdict.words])


def _promotion(_: Numbers, answer: str) -> str:
    steps = [step[1:] for step in read_steps(answer)[0]]
    pointed = [servers for action, *servers in steps if action == "point"]
    if pointed and ("promote", *pointed[-1]) in steps:
        return ""
    return tr(
        "The steps don't give the client a server that they have promoted, so it can't write."
    )


def _moved_slots(numbers: Numbers, program: Callable[..., object]) -> str:
    verdict = route_keys(numbers, program, after_failovers=True)
    setup = tr("Replicas had replaced the masters.")
    return "" if verdict.share == 1 else join_sentences([setup, verdict.words])


def _lasting_ejection(numbers: Numbers, answer: str) -> str:
    """Keep writing for a second after the proxy has ejected a server that hangs."""
    key, errors = "{user:0}:name", 0
    with RingLab(shards=3, seed=numbers["_seed"]) as lab:
        spec = proxy_spec(answer, numbers["service"])[1]
        lab.backend.start(spec)
        client = lab.backend.client(spec.name, CLIENT, **CLIENT_OPTIONS)
        client.set(key, "x")
        lab.pause(next(each for each in lab.shards if lab.client(each).exists(key)))
        for _ in range(10):
            try:
                client.set(key, "y")
            except redis.RedisError:
                errors += 1
            lab.run_for(0.1)
    problem = tr(
        "{errors} of 10 writes failed, because the proxy soon tried the hung server again.",
        errors=errors,
    )
    return problem if errors > 1 else ""


def _each_message_lost(numbers: Numbers, program: Callable[..., object]) -> str:
    """Record three payments again and again, and lose a later request or reply each time."""
    with ReplicationLab(replicas=0, seed=numbers["_seed"]) as lab:
        observer = lab.client(lab.master, at=OBSERVER, decode_responses=True)
        client = lab.client(lab.master, socket_timeout=0.3, retry=Retry(NoBackoff(), 0))
        lab.delay(CLIENT, lab.master, _DELAY_SECONDS)

        # Counting from the first write skips the handshake, whose length depends on redis-py.
        def drop_after_first_write(messages: int) -> None:
            if observer.dbsize():
                lab.after((messages + 0.25) * _DELAY_SECONDS, lab.drop, CLIENT, lab.master)
            else:
                lab.after(_DELAY_SECONDS / 2, drop_after_first_write, messages)

        for lost in range(_MESSAGES_LOST):
            expected = [str(numbers["first"] + 100 + 3 * lost + each) for each in range(3)]
            lab.after(0, drop_after_first_write, lost)
            failure = failure_of(program, client, expected, lab=lab)
            lab.run_for(_MESSAGES_LOST * _DELAY_SECONDS)
            recorded = members_of(observer, "paid")
            if failure or sorted(recorded) != sorted(expected):
                outcome = (
                    tr(
                        "When a request was lost, 3 payments left {count} in the record.",
                        count=len(recorded),
                    )
                    if lost % 2
                    else tr(
                        "When a reply was lost, 3 payments left {count} in the record.",
                        count=len(recorded),
                    )
                )
                return join_sentences([outcome, failure])
            observer.flushall()
    return ""


def _fsync_during_saves(_: Numbers, answer: str) -> str:
    if settings_of(directives(answer))["no-appendfsync-on-rewrite"] == "no":
        return ""
    return tr("With no-appendfsync-on-rewrite, a power failure during a save can lose orders.")


AUDITS: dict[tuple[str, str], Callable[[Numbers, Any], str]] = {
    ("1", "cache"): _eviction_policy,
    ("3", "survivor"): _slow_failover,
    ("3", "drill"): _promotion,
    ("4", "router"): _moved_slots,
    ("5", "pool"): _lasting_ejection,
    ("7", "races"): cache_trials.races_audit,
    ("7", "stampede"): cache_trials.stampede_audit,
    ("7", "missing"): cache_trials.missing_audit,
    ("final", "payments"): _each_message_lost,
    ("final", "durable"): _fsync_during_saves,
}
"""The audits, by sheet and question. Each takes the student's numbers and the parsed answer."""
