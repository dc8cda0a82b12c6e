"""Short simulated runs that each vary one setting of a caching pattern, for chapter 7's figures.

Every function starts its own lab in "sim", and returns times in seconds from the start of the run.
"""

import asyncio
import math
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any

import redis

from redislab.caching import Application, Arrival, Database
from redislab.caching.expiries import stored_ttls
from redislab.caching.locks import LockStrategy
from redislab.caching.locks.faults import run_until, stop_jobs
from redislab.caching.locks.workers import Step, Worker, Workers
from redislab.caching.requests import Request
from redislab.caching.tracing import CURRENT_TRACE, Trace
from redislab.experiments.failed_delete.run import Design, Run
from redislab.labs.replication.lab import ReplicationLab
from redislab.labs.single import SingleLab
from redislab.worlds.sim.work import Work

Function = Callable[..., Awaitable[Any]]

_KEY = "product:1"
_WRITER_DELAY_SECONDS = 0.005  # so that the commit falls just after the reader's query
_FIRST_BACKOFF_SECONDS = 0.1
_NEXT_HOLDER_SECONDS_MAX = 60
_HASH_FIELDS = 1000  # too many for a listpack, which HSCAN would return whole
_HASH_SCALE = 50


@dataclass(frozen=True, slots=True)
class DoubleDelete:
    """A race between a slow reader and a writer that deletes twice.

    Attributes:
        stale_set: When the reader stored the old value.
        second_delete: When the writer's second `DEL` ran.
        is_repaired: Whether a read after both of them returned the new value.
        ttl: The TTL with which the reader stored the old value; infinite if it set none.
    """

    stale_set: float
    second_delete: float
    is_repaired: bool
    ttl: float


def run_double_delete(get: Function, pause: float, delay: float, seed: int = 1) -> DoubleDelete:
    """Stall a cache-aside `get` for `pause` before its `SET`, and delete again after `delay`."""

    async def update(cache: Any, db: Database, key: str, value: str) -> None:
        await db.write(key, value)
        await cache.delete(key)
        await asyncio.sleep(delay)
        await cache.delete(key)

    with SingleLab(seed=seed) as lab:
        app, start = Application(lab, get, update), lab.now
        reader = app.submit(Arrival(0, "get", _KEY, pauses=(0, 0, pause)))
        app.advance(_WRITER_DELAY_SECONDS)
        writer = app.submit(Arrival(0, "update", _KEY))
        while app.pending:
            app.advance(max(pause, delay, app.database.latency))
        (later,) = app.play([Arrival(0, "get", _KEY)]).reads
    stale_set, second_delete = (each.started - start + each.latency for each in (reader, writer))
    ttl = min(stored_ttls([reader]), default=math.inf)
    return DoubleDelete(stale_set, second_delete, later.value == writer.value, ttl)


def time_hash_scan(count: int, seed: int = 1) -> list[tuple[float, float]]:
    """Scan a hash of 50,000 fields, and return the start and the duration of each `HSCAN`.

    Each simulated field stands for 50, which keeps the run cheap. The slow log gives the durations.

    Raises:
        ValueError: `count` is not a positive multiple of 50.
    """
    if count <= 0 or count % _HASH_SCALE:
        raise ValueError(f"count must be a positive multiple of {_HASH_SCALE}, not {count}")
    config = {"slowlog-log-slower-than": "0", "slowlog-max-len": str(2 * _HASH_FIELDS)}
    with SingleLab(seed=seed, work=Work(element_scale=_HASH_SCALE), config=config) as lab:
        client: Any = lab.client()
        client.hset("carts", mapping=dict.fromkeys(range(_HASH_FIELDS), "2 x socks"))
        began, starts, cursor = lab.now, list[float](), 0
        while cursor or not starts:
            starts.append(lab.now - began)
            cursor, _ = client.hscan("carts", cursor, count=count // _HASH_SCALE)
        entries = reversed(client.slowlog_get(len(starts)))
    return [(start, entry["duration"] / 1e6) for start, entry in zip(starts, entries, strict=True)]


@dataclass(frozen=True, slots=True)
class Handover:
    """How a lock passed from its first holder, who got it at time 0, to the next.

    Attributes:
        first_end: When the first holder's job ended, or when it crashed.
        next_start: When another worker got the lock.
        next_end: When that worker's job ended.
        lost_updates: The acknowledged increments that the counter lacks.
    """

    first_end: float
    next_start: float
    next_end: float
    lost_updates: int


def run_handover(strategy: LockStrategy, job_seconds: float | None, seed: int = 1) -> Handover:
    """Let a lock's first holder work for `job_seconds`, or crash if None, while others wait.

    Raises:
        TimeoutError: No other worker got the lock within a minute.
    """
    with SingleLab(seed=seed) as lab:
        workers = Workers(lab, strategy, list(lab.nodes))

        def set_first_job(worker: Worker, step: Step) -> None:
            if step == "work" and job_seconds is not None and len(workers.holds) == 1:
                worker.job_seconds = job_seconds

        workers.on_step = set_first_job
        try:
            workers.start()
            if run_until(workers, lambda: workers.holders) and job_seconds is None:
                workers.holders[0].kill()
            if not run_until(workers, lambda: workers.holds[1:], _NEXT_HOLDER_SECONDS_MAX):
                raise TimeoutError("no other worker got the lock within a minute")
            stop_jobs(workers)
        finally:
            workers.stop()
        first, second, *_ = workers.holds
        moments = (first.end or lab.now, second.start, second.end or lab.now)
    first_end, next_start, next_end = (moment - first.start for moment in moments)
    written = sum(hold.outcome == "written" for hold in workers.holds)
    return Handover(first_end, next_start, next_end, written - workers.row.value)


@dataclass(frozen=True, slots=True)
class RetriedDelete:
    """An update whose `DEL` was retried during an outage that began at time 0.

    Attributes:
        tries: When each `DEL` was sent. All but the last one failed.
        waited: How long the update took.
        is_fresh: Whether a read after the outage returned the new value.
        is_deleted: Whether the last `DEL` got through. If not, the key may still have expired.
    """

    tries: tuple[float, ...]
    waited: float
    is_fresh: bool
    is_deleted: bool


def run_retried_delete(get: Function, tries: int, outage: float, seed: int = 1) -> RetriedDelete:
    """Cut Redis off for `outage`, and try a `DEL` up to `tries` times, with exponential backoff.

    The client gives up on a command after 0.25 s, and the first pause is 0.1 s.

    Raises:
        ApplicationError: The update takes more than ten seconds.
    """
    sent: list[float] = []
    waited, is_deleted = 0.0, False

    async def update(cache: Any, db: Any, key: str, value: str) -> None:
        nonlocal waited, is_deleted
        start = lab.now
        await db.write(key, value)
        for attempt in range(tries):
            if attempt:
                await asyncio.sleep(_FIRST_BACKOFF_SECONDS * 2 ** (attempt - 1))
            sent.append(lab.now - start)
            try:
                await cache.delete(key)
            except redis.ConnectionError, redis.TimeoutError:
                continue
            is_deleted = True
            break
        waited = lab.now - start

    def scenario(run: Run, _point: int) -> None:
        run.cut_off(outage)
        run.update(run.key, run.value)

    with ReplicationLab(seed=seed, replicas=0) as lab:
        trial = Run(lab, Design(get, update), [("tea", "$12")]).play(scenario, 1)
    return RetriedDelete(tuple(sent), waited, trial.outcome == "ok", is_deleted)


@dataclass(frozen=True, slots=True)
class Rush:
    """A sale in which all customers began at once.

    Attributes:
        attempts: The number of `WATCH` commands of each customer.
        ran: The number of transactions that Redis ran.
        refused: The number that it refused, because a watched key had changed.
    """

    attempts: tuple[int, ...]
    ran: int
    refused: int


def run_rush(buy: Function, customers: int, seed: int = 1) -> Rush:
    """Start all customers' `buy(cache, order)` at once, with one item in stock for each."""
    attempts = [0] * customers
    errors: list[str] = []  # of each transaction; "" if it ran

    async def shop(cache: Any, number: int) -> None:
        request = Request(number, "update", "stock", lab.now)
        CURRENT_TRACE.set(Trace(request, lambda: lab.now, lambda _: None))
        await buy(cache, f"order {number}")
        attempts[number] = sum(step.arguments[0] == "WATCH" for step in request.steps)
        errors.extend(step.error for step in request.steps if step.arguments[0] == "PIPELINE")

    async def rush(cache: Any) -> None:
        await asyncio.gather(*(shop(cache, number) for number in range(customers)))

    with SingleLab(seed=seed) as lab:
        lab.client().set("stock", customers)
        lab.run(rush(Application.trace(lab.async_client(decode_responses=True), "cache")))
    return Rush(tuple(attempts), errors.count(""), errors.count(redis.WatchError.__name__))
