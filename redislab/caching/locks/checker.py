"""Run a lock strategy through one fault, or through many trials until it fails."""

import random
from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import partial

from redislab.caching.locks.faults import FAULTS, INJECTORS, run_until
from redislab.caching.locks.keys import longest_ttl
from redislab.caching.locks.points import LATE_RENEWAL, SERIES, find_point, interrupt
from redislab.caching.locks.report import Hold, LockReport, overlapping
from redislab.caching.locks.strategy import LockStrategy
from redislab.caching.locks.workers import Workers
from redislab.i18n.names import unknown_name
from redislab.labs.caches import CacheLab
from redislab.labs.core.arguments import WorldName
from redislab.labs.lab import Lab
from redislab.labs.replication.lab import ReplicationLab
from redislab.worlds.base import Event

_NO_PERSISTENCE = {"save": '""'}
_RETRY_AND_JOB_SECONDS = 2.0
_JOB_EVENTS = frozenset({"acquire", "read", "write", "overwrite", "refused"})


def run_trial(
    strategy: LockStrategy,
    fault: str = "none",
    world: WorldName = "sim",
    *,
    seed: int = 0,
    point: str = "",
) -> LockReport:
    """Let three workers compete for a lock in a new lab, inject a fault, and report the outcome.

    The workers count as stuck if no new job succeeds after the fault, although every TTL of up to
    five minutes has run out. A single server has a replica in the "failover" trial, and for a lock
    that sends `WAIT`.

    Args:
        strategy: The lock.
        fault: "none"; "crash" of a holder; a "slow job" or a "pause" that outlasts the TTL;
            "late release", a pause inside `release`; "failover" to a replica that lacks the lock,
            or the death of one of several servers; or "restart" of a server without its data.
        world: "sim", "live" or "redis".
        seed: The seed for all random choices.
        point: The `point` of a report from `find_failure`, to repeat that trial.

    Raises:
        ValueError: There is no such fault or point.
        ApplicationError: One of the strategy's functions raised, hung or returned nonsense.
    """
    argument: object = strategy
    if not isinstance(argument, LockStrategy):
        raise TypeError(f"expected LockStrategy(acquire, release), not {argument!r}")
    _check_fault(fault)
    place = find_point(fault, point) if point else None

    def run(*, has_replica: bool) -> LockReport:
        with _start_lab(strategy, world, seed, has_replica=has_replica) as lab:
            workers = Workers(lab, strategy, list(lab.nodes)[: strategy.servers])
            inject: Callable[[], bool | None] = (
                partial(interrupt, workers, *place)
                if place
                else partial(INJECTORS[fault], workers, random.Random(seed))
            )
            began = lab.now
            with workers.calls.guard.simulating():
                try:
                    workers.start()
                    is_live = _run_with_fault(workers, inject)
                finally:
                    workers.stop()
            end = lab.now
        if _lacks_replica(workers):
            return run(has_replica=True)
        story = _story(workers.events, workers.holds)
        start = story[0].time if story else began
        return LockReport(
            fault=fault,
            seed=seed,
            holds=tuple(workers.holds),
            value=workers.row.value,
            stuck=not is_live,
            events=tuple(replace(each, time=each.time - start) for each in story),
            point=point,
            start=start,
            end=end,
            workers=tuple(workers.members),
        )

    return run(has_replica=fault == "failover" and strategy.servers == 1)


def find_failure(
    strategy: LockStrategy,
    faults: str | Iterable[str] = FAULTS,
    *,
    seeds: int = 10,
    allow_overlap: bool = False,
) -> LockReport | None:
    """Simulate each fault at every point and with many seeds. Return the first failure, or None.

    The points are before each command of `acquire`, `renew` and `release`. There, a rival overtakes
    the worker ("none"), the worker crashes ("crash"), or it freezes until another worker has the
    lock ("late release" and "pause"). After a freeze, it must leave that worker's keys alone.

    No lock with a TTL survives every fault. To check the code of a plain lock, pass
    `["none", "crash", "late release"]`; for one with fencing tokens, `allow_overlap=True`.

    Args:
        strategy: The lock.
        faults: A fault, or several; see `run_trial`.
        seeds: How many seeds to try, counting from 0.
        allow_overlap: Accept two holders at once, as long as no update is lost.

    Raises:
        ValueError: There is nothing to try, or no such fault.
    """
    names = [faults] if isinstance(faults, str) else list(faults)
    if seeds < 1 or not names:
        raise ValueError("find_failure needs at least one fault and one seed")
    for name in names:
        _check_fault(name)
    accepted = {"ok", "two holders"} if allow_overlap else {"ok"}
    if failure := _first_failure_at_a_point(strategy, names, accepted):
        return failure
    reports = (run_trial(strategy, name, seed=seed) for seed in range(seeds) for name in names)
    return next((report for report in reports if report.verdict not in accepted), None)


def _check_fault(fault: str) -> None:
    if fault not in FAULTS:
        raise ValueError(unknown_name("fault", fault, FAULTS))


def _first_failure_at_a_point(
    strategy: LockStrategy, faults: list[str], accepted: set[str]
) -> LockReport | None:
    """Try every point of the faults. Pauses come last, because they break correct locks too."""
    all_series = {each: name for name in SERIES if name in faults for each in SERIES[name]}
    for series, fault in all_series.items():
        if series.role == "renew" and strategy.renew is None:
            continue
        tolerated = accepted | {"two holders"} if series == LATE_RENEWAL else accepted
        for point in series.points:
            report = run_trial(strategy, fault, point=point)
            if report.verdict not in tolerated:
                return report
            if not any(event.kind == "freeze" for event in report.events):
                break  # the call has no more commands
    return None


def _start_lab(strategy: LockStrategy, world: WorldName, seed: int, *, has_replica: bool) -> Lab:
    if has_replica:
        return ReplicationLab(world, replicas=1, seed=seed, config=_NO_PERSISTENCE)
    return CacheLab(world, caches=strategy.servers, seed=seed, config=_NO_PERSISTENCE)


def _lacks_replica(workers: Workers) -> bool:
    is_single = workers.strategy.servers == 1 and not isinstance(workers.lab, ReplicationLab)
    return is_single and workers.uses_wait


def _run_with_fault(workers: Workers, inject: Callable[[], bool | None]) -> bool:
    """Run one undisturbed job, the fault, and the recovery. Return whether the workers recover.

    `inject` returns False if there was nothing to interrupt, and so nothing to recover from.
    """
    members = workers.members.values()

    def has_written_since(index: int) -> bool:
        return any(hold.outcome == "written" for hold in workers.holds[index:])

    is_live = run_until(workers, lambda: workers.holds or _lacks_replica(workers))
    if _lacks_replica(workers):
        return False
    workers.lock_ttl = longest_ttl(workers)
    is_live = is_live and run_until(workers, lambda: has_written_since(0))
    if is_live:
        run_until(workers, lambda: all(each.phase != "releasing" for each in members))
        if inject() is False:
            return True
        known = len(workers.holds)
        is_live = run_until(workers, lambda: has_written_since(known))
        if not is_live:
            seconds = longest_ttl(workers) + _RETRY_AND_JOB_SECONDS
            is_live = run_until(workers, lambda: has_written_since(known), seconds)
    # Jobs in flight may still do damage, and a call that hangs has yet to reach its time limit.
    workers.may_start = False
    run_until(workers, lambda: all(each.phase == "waiting" for each in members), 30)
    return is_live


def _story(events: list[Event], holds: Iterable[Hold]) -> list[Event]:
    """Return the events from the job that the fault hit onward, or all if the lock broke first."""
    first_fault = next((at for at, each in enumerate(events) if each.kind not in _JOB_EVENTS), 0)
    start = first_fault
    if events and events[first_fault].node.startswith("worker"):
        jobs = (at for at in range(first_fault + 1) if events[at].kind == "acquire")
        start = max(jobs, default=first_fault)
    if any(second.start <= events[start].time for _, second in overlapping(holds)):
        return events
    return events[start:]
