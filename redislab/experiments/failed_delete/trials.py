"""The faults of a trial, and the search for the point at which each one does the most harm."""

import math
from collections.abc import Callable, Sequence
from itertools import cycle

from redislab.caching.guard import check_coroutine_function
from redislab.experiments.failed_delete.run import OUTCOMES, Design, Run, Trial
from redislab.i18n.names import unknown_name
from redislab.labs.core.arguments import WorldName
from redislab.labs.replication.lab import ReplicationLab
from redislab.labs.scenarios.validation import require

_OTHER_VALUE = "$15"
_SHORT_OUTAGE_SECONDS, _LONG_OUTAGE_SECONDS, _VERY_LONG_OUTAGE_SECONDS = 1.0, 3.0, 20.0
_STEPS_MAX = 16  # of one call, at which a fault is tried
_EARLY_STEPS = 4  # a second crash is tried only if both are within so many steps
_CONFLICTS_MAX = 6  # of one round, because a worker that loops finds each update as more work


def run_trial(
    design: Design,
    fault: str,
    world: WorldName = "sim",
    *,
    seed: int = 0,
    updates: Sequence[tuple[str, str]] = (("tea", "$12"),),
) -> Trial:
    """Try a fault at each point where it can strike, and return the worst case.

    All rows start as "$10", and are cached. The client has a timeout of 0.25 s and doesn't retry.

    Args:
        design: The code to try.
        fault: One of `FAULTS` or `WORKER_FAULTS`.
        world: Where the cache runs.
        seed: The lab's seed.
        updates: The keys and values to write, one after the other. The fault strikes the last
            update or the worker, which finds the earlier ones as a backlog.

    Raises:
        ValueError: There is no such fault, or no update.
        TypeError: A function is not `async`, or has the wrong parameters.
        ApplicationError: A function never returns, or raises anything but a connection error.
    """
    if not hasattr(design, "update"):
        raise TypeError("run_trial takes a Design, such as Design(get, update, worker=relay)")
    scenarios = _SCENARIOS | _WORKER_SCENARIOS
    if fault not in scenarios:
        raise ValueError(unknown_name("fault", fault, scenarios))
    require(len(updates) > 0, "a trial needs at least one update")
    check_coroutine_function(design.get, "get", ("cache", "db", "key"))
    check_coroutine_function(design.update, "update", ("cache", "db", "key", "value"))
    if design.worker is not None:
        check_coroutine_function(design.worker, "worker", ("cache", "db"))
    trials: list[Trial] = []
    for scenario in scenarios[fault]:
        for point in range(1, _STEPS_MAX):
            with ReplicationLab(world, seed=seed, replicas=int(fault == "failover")) as lab:
                run = Run(lab, design, updates)
                trials.append(run.play(scenario, point))
            if not run.may_have_later_point:
                break
    worst = max(trials, key=lambda trial: OUTCOMES.index(trial.outcome))
    # Of harmless cases, the one with the most calls shows what the recovery costs.
    return max(trials, key=lambda trial: len(trial.calls)) if worst.outcome == "ok" else worst


# A scenario gets the index of the step before which a process stalls or crashes. It is repeated
# with the next index for as long as a process reaches that step.
_Scenario = Callable[[Run, int], None]


def _no_fault(run: Run, _point: int) -> None:
    run.update(run.key, run.value)


def _outage(seconds: float) -> _Scenario:
    def scenario(run: Run, _point: int) -> None:
        run.cut_off(seconds)
        run.update(run.key, run.value)

    return scenario


def _writer_crash(run: Run, point: int) -> None:
    run.update(run.key, run.value, stall_before=point, crashes=True)


def _worker_crash(run: Run, point: int) -> None:
    run.update(run.key, run.value)
    run.work(stall_before=point, crashes=True)


def _slow_writer(run: Run, point: int) -> None:
    writer = run.update(run.key, run.value, stall_before=point)
    run.update(run.key, _OTHER_VALUE, "other writer")
    run.work()
    run.resume(writer)


def _slow_worker(run: Run, point: int) -> None:
    run.update(run.key, run.value)
    if worker := run.work(stall_before=point):
        run.read(run.key)
        run.update(run.key, _OTHER_VALUE, "other writer")
        run.resume(worker)


def _manual_edit(run: Run, _point: int) -> None:
    run.edit_by_hand()


def _slow_reader(run: Run, point: int) -> None:
    run.lab.client(run.master).delete(run.key)  # it has expired
    reader = run.read(run.key, stall_before=point)
    run.update(run.key, run.value)
    run.catch_up()
    run.resume(reader)


def _failover_at_once(run: Run, _point: int) -> None:
    run.stop_replication()
    run.update(run.key, run.value)
    run.fail_over()


def _failover_after_worker(run: Run, _point: int) -> None:
    run.stop_replication()
    run.update(run.key, run.value)
    run.work()
    run.fail_over()


def _slow_call(run: Run, point: int) -> None:
    run.update(run.key, run.value)
    if worker := run.work(stall_before=point, holds_one_step=True):
        run.overtake(worker)
        run.resume(worker)


def _crash_in_slow_call(run: Run, point: int) -> None:
    run.update(run.key, run.value)
    worker = run.work(stall_before=point, holds_one_step=True)
    if worker and worker.is_stalled:
        run.overtake(worker, crashes=True)


def _update_after_crash(run: Run, point: int) -> None:
    _worker_crash(run, point)
    run.update(run.key, _OTHER_VALUE, "other writer")


def _second_crash(first: int) -> _Scenario:
    def scenario(run: Run, point: int) -> None:
        _worker_crash(run, first)
        run.work(stall_before=point, crashes=True)
        run.may_have_later_point &= point < _EARLY_STEPS

    return scenario


def _busy_writers(run: Run, point: int) -> None:
    """Update the row before each of the worker's steps up to the point, with values that repeat."""
    earlier = [value for key, value in run.backlog if key == run.key]
    values = cycle([earlier[-1] if earlier else _OTHER_VALUE, run.value])
    run.update(run.key, run.value)
    worker = run.work(stall_before=1)
    for step in range(1, point + 1):
        if worker is None or not worker.is_stalled:
            run.may_have_later_point = False
            return
        run.read(run.key)
        run.update(run.key, next(values), "other writer")
        run.resume(worker, stall_before=step + 1 if step < point else math.inf)
    run.may_have_later_point &= point < _CONFLICTS_MAX


def _late_commit(run: Run, point: int) -> None:
    writer = run.update(run.key, run.value, stall_before=0)
    run.update(run.key, _OTHER_VALUE, "other writer")
    worker = run.work(stall_before=point)
    run.may_have_later_point = worker is not None and worker.is_stalled
    run.read(run.key)
    run.resume(writer)
    if worker:
        run.resume(worker)


def _frozen_redis(run: Run, point: int) -> None:
    run.update(run.key, run.value)
    if worker := run.work(stall_before=point):
        run.freeze_during(worker)


_SCENARIOS: dict[str, tuple[_Scenario, ...]] = {
    "none": (_no_fault,),
    "short outage": (_outage(_SHORT_OUTAGE_SECONDS),),
    "long outage": (_outage(_LONG_OUTAGE_SECONDS),),
    "writer crash": (_writer_crash,),
    "worker crash": (_worker_crash,),
    "two writers": (_slow_writer, _slow_worker),
    "manual edit": (_manual_edit,),
    "slow reader": (_slow_reader,),
    "failover": (_failover_at_once, _failover_after_worker),
}

_WORKER_SCENARIOS: dict[str, tuple[_Scenario, ...]] = {
    "slow call": (_slow_call,),
    "crash in a slow call": (_crash_in_slow_call,),
    "busy writers": (_busy_writers,),
    "late commit": (_late_commit,),
    "frozen Redis": (_frozen_redis,),
    "very long outage": (_outage(_VERY_LONG_OUTAGE_SECONDS),),
    "update after a crash": (_update_after_crash,),
    "second crash": tuple(_second_crash(first) for first in range(1, _EARLY_STEPS + 1)),
}

FAULTS = tuple(_SCENARIOS)
"""The names of the faults. A short outage lasts one second, and a long one three."""

WORKER_FAULTS = tuple(_WORKER_SCENARIOS)
"""The names of further faults, for a worker's concurrent calls, retries and recovery code."""
