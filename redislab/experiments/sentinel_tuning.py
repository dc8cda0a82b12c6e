"""Experiments that measure the effect of Sentinel settings with parameter sweeps.

Two goals conflict: a short time from a master's failure until clients can write again
(`measure_failover`), and few false alarms about a master that is alive (`count_concurrent_sdowns`).
The experiments vary `down-after-milliseconds`, the quorum and the number of Sentinels, as well as
`failover-timeout` and `parallel-syncs`. Each run is a separate simulation, except that
`measure_failover` takes an existing lab in any world.

There are two kinds of transient faults, which differ in which Sentinels see them. With "stalls",
the master pauses briefly, as it does while swapping or running a slow command, and all Sentinels
see it. With "all links", each Sentinel's link to the master is cut, at independent times.
"""

import warnings
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from math import log
from random import Random
from typing import Any, Literal

import redis

from redislab.labs.core.timeouts import timed_out
from redislab.labs.sentinel.lab import SentinelLab
from redislab.worlds.base import OBSERVER, Event
from redislab.worlds.sim import NetworkSettings

TransientFault = Literal["stalls", "all links"]

NO_FAULTS = NetworkSettings()
# The default mean duration of an injected stall.
STALL_SECONDS = 1.5
WRITES_PER_SECOND = 20.0
_POLL_SECONDS = 0.05
# The fault target that means pausing the master; all other targets are Sentinel names.
_MASTER_TARGET = "the master"
# Cron work on idle servers and an unread journal only slow the simulation down. (A journal that
# evicts on every message scans all of its events each time.)
_LOW_OVERHEAD_OPTIONS: dict[str, Any] = {
    "config": {"hz": "1"},
    "sentinel_config": {"hz": "1"},
    "messages_max": 1000,
}


@dataclass(frozen=True, slots=True)
class FailoverTimeline:
    """The milestones of a Sentinel failover, in seconds since the master failed.

    Attributes:
        down_after_ms: The `down-after-milliseconds` setting.
        noticed: The first Sentinel considered the master down (`+sdown`).
        agreed: The first Sentinel saw a quorum (`+odown`).
        elected: The Sentinel that completed the failover was elected (`+elected-leader`).
        promoted: That leader saw the replica become a master (`+promoted-slave`).
        switched: The first Sentinel began reporting the new master (`+switch-master`).
        served: The new master acknowledged the first write of a retrying client.
    """

    down_after_ms: int
    noticed: float
    agreed: float
    elected: float
    promoted: float
    switched: float
    served: float


@dataclass(frozen=True, slots=True)
class ReplicaResync:
    """The availability of replicas while they resync with a new master.

    Attributes:
        parallel_syncs: The `parallel-syncs` setting.
        seconds: The time from the start of the failover to `+failover-end`.
        times: The sample times, in seconds since the start.
        away: The number of replicas that could not serve a read, at each sample.
    """

    parallel_syncs: int
    seconds: float
    times: tuple[float, ...]
    away: tuple[int, ...]


def measure_failover(
    lab: SentinelLab, *, hangs: bool = False, fail_leader: Callable[[str], object] | None = None
) -> FailoverTimeline:
    """Fail the master, wait until a new one accepts writes, and return the timeline.

    The client starts writing once a leader is elected, because earlier writes could only fail.

    Args:
        lab: A healthy lab in any world.
        hangs: Pause the master instead of killing it.
        fail_leader: Called with the name of the first leader as soon as it is elected. It must
            disable that leader, because the function then waits for another one.

    Raises:
        TimeoutError: No failover completed within three times the sum of `failover-timeout` and
            `down-after-milliseconds`, plus 30 seconds.
    """
    sentinel: Any = lab.sentinel_client(decode_responses=True)
    settings = sentinel.sentinel_master(lab.service)
    down_after_ms = int(settings["down-after-milliseconds"])
    timeout_ms = int(settings["failover-timeout"])
    old, failed_at = lab.master.name, lab.now
    deadline = failed_at + 3 * (down_after_ms + timeout_ms) / 1000 + 30
    if hangs:
        lab.pause(old)
    else:
        lab.kill(old)

    def events_of(kind: str, exclude: str = "") -> list[Event]:
        found = [each for each in lab.log_events() if each.kind == kind and each.time >= failed_at]
        return sorted((each for each in found if each.node != exclude), key=lambda each: each.time)

    # The oldest unanswered PING can be at most a second old at this point.
    lab.run_for(max(0.0, down_after_ms / 1000 - 1))
    leader = _wait(lab, lambda: events_of("+elected-leader"), deadline)[0].node
    if fail_leader is not None:
        fail_leader(leader)
        first_leader = leader
        leader = _wait(
            lab, lambda: events_of("+elected-leader", first_leader), deadline, every=0.5
        )[0].node
    writer = lab.writer(rate=WRITES_PER_SECOND)

    def write_times_on_new_master() -> list[float]:
        written = (each for each in writer.writes if each.acknowledged and each.node != old)
        return [each.ended for each in written if each.ended is not None]

    first_write = _wait(lab, write_times_on_new_master, deadline)[0]
    switched = _wait(lab, lambda: events_of("+switch-master"), deadline)[0]
    promoted = _wait(lab, lambda: events_of("+promoted-slave"), deadline)[0]
    writer.stop()
    elections = [each for each in events_of("+elected-leader") if each.node == promoted.node]
    elected = [each for each in elections if each.time <= promoted.time][-1]
    milestones = [events_of("+sdown")[0], events_of("+odown")[0], elected, promoted, switched]
    times = [*(each.time for each in milestones), first_write]
    return FailoverTimeline(down_after_ms, *(round(time - failed_at, 3) for time in times))


def sweep_failover_times(
    down_after_ms: Iterable[int],
    seeds: Iterable[int],
    *,
    hangs: bool = False,
    faults: NetworkSettings = NO_FAULTS,
    **setup: Any,
) -> list[FailoverTimeline]:
    """Measure a failover for each setting and seed, each in its own simulation.

    The master fails at a random time, because the time since its last PING reply accounts for half
    of the variation.

    Args:
        down_after_ms: The settings to try.
        seeds: The seeds of the simulations.
        hangs: Pause the master instead of killing it.
        faults: The network faults.
        setup: Additional arguments for `SentinelLab`.
    """
    seeds = tuple(seeds)
    found = []
    for setting in down_after_ms:
        for seed in seeds:
            with _make_lab(seed, faults, down_after_ms=setting, **setup) as lab:
                lab.run_for(Random(f"take over/{seed}").uniform(0.0, 2.0))
                found.append(measure_failover(lab, hangs=hangs))
    return found


def count_concurrent_sdowns(
    trouble: TransientFault,
    count: int = 100,
    *,
    down_after_ms: int = 1000,
    sentinels: int = 3,
    stall_seconds: float = STALL_SECONDS,
    calm_seconds: float = 2.0,
    seed: int = 0,
) -> tuple[int, ...]:
    """Count how often at least 1, 2, 3, ... Sentinels consider the master down at the same time.

    These are the events that a quorum of 1, 2, 3, ... would act on. The master has no replica, so
    no failover happens, and the same faults count for every quorum.

    Args:
        trouble: The kind of transient fault. "all links" cuts each link independently.
        count: The number of pauses of the master, or of cuts over all links.
        down_after_ms: The `down-after-milliseconds` setting.
        sentinels: The number of Sentinels.
        stall_seconds: The mean duration of a fault. Durations are exponential.
        calm_seconds: The mean gap between two faults on one target; the minimum is half of it.
        seed: The random seed.
    """
    # With an unreachable quorum, the Sentinels only monitor.
    settings = {"down_after_ms": down_after_ms, "sentinels": sentinels, "quorum": sentinels + 1}
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # the lab warns of such a quorum
        new_lab = _make_lab(seed, NO_FAULTS, replicas=0, **settings)
    with new_lab as lab:
        began, master = lab.now, lab.master.name
        schedule: list[tuple[float, str, bool]] = []
        targets = _fault_targets(lab, trouble)
        for target in targets:
            random = Random(f"together/{target}/{seed}")
            per_target = count // len(targets)
            lengths = [
                -stall_seconds * log(1 - (at + 0.5) / per_target) for at in range(per_target)
            ]
            random.shuffle(lengths)
            time = 0.0
            for length in lengths:
                time += random.uniform(0.5, 1.5) * calm_seconds
                schedule += [(time, target, True), (time + length, target, False)]
                time += length
        for at, target, begins in sorted(schedule):
            lab.run_for(began + at - lab.now)
            _toggle_fault(lab, target, master, begins=begins)
        lab.run_for(calm_seconds)
        events = sorted(
            (each for each in lab.log_events() if each.time >= began), key=lambda event: event.time
        )
    found = [0] * sentinels
    level = 0
    for event in events:
        if event.detail.startswith("master ") and event.kind in {"+sdown", "-sdown"}:
            level += 1 if event.kind == "+sdown" else -1
            if event.kind == "+sdown":
                found[level - 1] += 1
    return tuple(found)


def sweep_leader_failures(
    failover_timeout_ms: Iterable[int], *, seed: int = 0
) -> list[FailoverTimeline]:
    """Measure a failover for each timeout, killing the first leader as soon as it is elected."""
    found = []
    for setting in failover_timeout_ms:
        with _make_lab(seed, NO_FAULTS, down_after_ms=1000, failover_timeout_ms=setting) as lab:
            found.append(measure_failover(lab, fail_leader=lab.kill))
    return found


def measure_replica_resync(
    parallel_syncs: int,
    *,
    replicas: int = 4,
    copy_seconds: float = 1.0,
    watch_seconds: float = 10.0,
    seed: int = 0,
) -> ReplicaResync:
    """Force a failover of a live master, and count the unavailable replicas during the resync.

    A client keeps writing to the old master, so the other replicas get ahead of the promoted one,
    and each needs a full sync. They are configured not to serve stale data.

    Args:
        parallel_syncs: The number of replicas that may sync with the new master at the same time.
        replicas: The number of replicas besides the promoted one.
        copy_seconds: The time that the network needs to transfer the data set once.
        watch_seconds: The maximum time to sample. Sampling stops when the failover ends.
        seed: The random seed.

    Raises:
        TimeoutError: The failover did not end within `watch_seconds`.
    """
    values, size = 200, 1000
    config = {**_LOW_OVERHEAD_OPTIONS["config"], "replica-serve-stale-data": "no"}
    setup = {"replicas": replicas + 1, "parallel_syncs": parallel_syncs, "config": config}
    slow = NetworkSettings(bandwidth_bytes_per_second=values * size / copy_seconds)
    with _make_lab(seed, slow, failover_timeout_ms=60_000, **setup) as lab:
        old = lab.master
        lab.client(old).mset({f"key:{at}": "x" * size for at in range(values)})
        writer = lab.writer(rate=WRITES_PER_SECOND)
        lab.run_for(2 * copy_seconds)
        readers = [lab.client(each, at=OBSERVER) for each in lab.servers if each != old]
        began, times, away = lab.now, [], []
        lab.failover()
        done: list[float] = []
        while not done and lab.now < began + watch_seconds:
            times.append(round(lab.now - began, 3))
            away.append(sum(not _serves_reads(each) for each in readers))
            lab.run_for(2 * _POLL_SECONDS)
            done = [each.time - began for each in lab.log_events() if each.kind == "+failover-end"]
        writer.stop()
    if not done:
        raise TimeoutError(f"the failover did not end within watch_seconds={watch_seconds:g}")
    return ReplicaResync(parallel_syncs, round(done[0], 3), tuple(times), tuple(away))


# -- internals -------------------------------------------------------------------------------------


def _make_lab(seed: int, faults: NetworkSettings, **setup: Any) -> SentinelLab:
    """Create a simulated lab that is cheap to run and retries failed failovers quickly."""
    options: dict[str, Any] = {
        "replicas": 1,
        "failover_timeout_ms": 5000,
        **_LOW_OVERHEAD_OPTIONS,
        **setup,
    }
    return SentinelLab(world="sim", seed=seed, faults=faults, **options)


def _serves_reads(client: redis.Redis) -> bool:
    """Return whether a replica serves a read."""
    try:
        client.get("key:0")
    except redis.RedisError:
        return False
    return True


def _fault_targets(lab: SentinelLab, fault: TransientFault) -> list[str]:
    """Return the targets of a fault: the master, or the Sentinels whose link to it is cut."""
    links = [each.name for each in lab.sentinels]
    return {"stalls": [_MASTER_TARGET], "all links": links}[fault]


def _toggle_fault(lab: SentinelLab, target: str, master: str, *, begins: bool) -> None:
    """Start or end a pause of the master, or a cut between the master and a Sentinel."""
    if target == _MASTER_TARGET:
        (lab.pause if begins else lab.resume)(master)
    elif begins:
        lab.cut(target, master)
    else:
        lab.heal(target, master)


def _wait[T](
    lab: SentinelLab,
    find: Callable[[], Sequence[T]],
    deadline: float,
    *,
    every: float = _POLL_SECONDS,
) -> Sequence[T]:
    """Run the lab until `find` returns a nonempty result; raise TimeoutError at the deadline."""
    while not (found := find()):
        if lab.now >= deadline:
            raise timed_out(f"no failover has completed by {lab.now:.1f} s", lab.snapshot())
        lab.run_for(every)
    return found
