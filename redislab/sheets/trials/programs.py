"""Exercise sheet grading: a failover test and helpers for answers that are functions."""

from collections.abc import Callable, Iterator
from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.i18n import join_sentences, tr
from redislab.labs.lab import Lab
from redislab.labs.sentinel.lab import SentinelLab
from redislab.sheets.bridge.function_host import FAILURE_SECONDS, run_program
from redislab.sheets.bridge.messages import describe_function_failure
from redislab.sheets.questions import Numbers, Verdict
from redislab.worlds.base import OBSERVER


def as_port(value: object) -> int:
    """Return a port that was given as a number or as text, as redis-py accepts it; 0 for others."""
    text = value.decode(errors="replace") if isinstance(value, bytes) else str(value)
    return int(text) if text.strip().isdecimal() and len(text) < 20 else 0


def failure_of(program: Callable[..., object], *arguments: Any, lab: Lab) -> str:
    """Run a student's function; return a sentence about how it failed, or an empty string."""
    try:
        run_program(program, *arguments, sleep=lab.run_for)
    except RuntimeError as failure:
        return describe_function_failure(failure)
    return ""


def survivor_trial(
    numbers: Numbers, program: Callable[..., object], *, down_after_ms: int = 2000
) -> Verdict:
    """Kill the master while a function stores orders, and score how far it recovers."""
    first, dies_at = numbers["first"], numbers["_dies_at"]
    keys = [f"order:{number}" for number in range(first, first + numbers["orders"])]
    with SentinelLab(
        seed=numbers["_seed"], replicas=2, down_after_ms=down_after_ms, failover_timeout_ms=5000
    ) as lab:
        sentinel: Any = lab.sentinel_client(decode_responses=True)
        servers = {each.port: each for each in lab.servers}
        killed = asked_again = False

        def orders() -> Iterator[str]:
            nonlocal killed
            for place, order in enumerate(keys):
                lab.run_for(0.1)
                if place == dies_at:
                    lab.kill("redis-1")
                    killed = True
                yield order

        def ask_sentinel() -> int:
            nonlocal asked_again
            asked_again |= killed
            lab.run_for(FAILURE_SECONDS)  # so that a loop that only asks still moves the clock
            return int(sentinel.sentinel_get_master_addr_by_name(lab.service)[1])

        def connect(port: object) -> redis.Redis:
            if as_port(port) not in servers:
                lab.run_for(FAILURE_SECONDS)
                raise redis.ConnectionError(f"Error 111 connecting to 127.0.0.1:{port}.")
            node = servers[as_port(port)]
            return lab.client(node, socket_timeout=1.0, retry=Retry(NoBackoff(), 0))

        failure = failure_of(program, orders(), ask_sentinel, connect, lab=lab)
        if not killed:
            return Verdict(0.0, failure or tr("Your function did not go through the orders."))
        lab.wait_until(lambda now: now.master is not None and now.master.up, timeout=60, every=0.5)
        values: Any = lab.client(lab.master, at=OBSERVER).mget(keys)
    return _survivor_verdict(values, dies_at, failure, asked_again=asked_again)


def _survivor_verdict(
    values: list[bytes | None], dies_at: int, failure: str, *, asked_again: bool
) -> Verdict:
    """Score a student's client by the orders that the new master has after a failover."""
    count, paid = len(values), values.count(b"paid")
    if paid == count:
        if failure:
            stored = tr("All {count} orders were stored.", count=count)
            return Verdict(0.75, join_sentences([stored, failure]))
        return Verdict.right(
            tr("The master died, and the new one has all {count} orders.", count=count)
        )
    if None not in values:
        return Verdict(0.25, tr('Every order has a key, but its value must be "paid".'))
    if b"paid" in values[dies_at:]:
        share, advice = 0.5, tr("Retry each order until it is stored.")
    elif asked_again and b"paid" in values:
        share, advice = 0.25, tr("The failover takes several seconds, so keep trying.")
    else:
        share, advice = 0.0, tr("After an error, ask the Sentinels for the master again.")
    outcome = tr("The new master has {paid} of {count} orders.", paid=paid, count=count)
    return Verdict(share, join_sentences([outcome, failure, advice]))
