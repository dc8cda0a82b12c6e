"""The faults of a trial. Each waits for the moment at which it hurts, and the seed varies the rest.

The durations suit a lock with a TTL of two seconds, and grow with a longer one.
"""

import random
from collections.abc import Callable

from redislab.caching.locks.workers import JOB_SECONDS, Step, Worker, Workers
from redislab.i18n import tr, trc
from redislab.labs.replication.lab import ReplicationLab

POLL_SECONDS = 0.05
WAIT_SECONDS_MAX = 5.0
USUAL_TTL_SECONDS = 2.0
STALL_SECONDS = (2.4, 3.4)
REJOIN_SECONDS = 0.3  # until the old master is back; calls to it have failed by then
EARLY_PAUSE_PROBABILITY = 0.25  # that a pause begins before the read instead of after it


def run_until(
    workers: Workers, condition: Callable[[], object], seconds: float = WAIT_SECONDS_MAX
) -> bool:
    """Run the lab until a condition holds or the time is up, and return whether it holds."""
    deadline = workers.lab.now + seconds
    while not condition() and workers.lab.now < deadline:
        workers.lab.run_for(POLL_SECONDS)
        workers.raise_error()
        workers.calls.raise_if_hanging(
            [name for name, each in workers.members.items() if each.state == "paused"]
        )
    return bool(condition())


def overtime(workers: Workers) -> float:
    """Return the seconds that a stall needs in addition, to outlast a long TTL."""
    return max(workers.lock_ttl - USUAL_TTL_SECONDS, 0.0)


def stop_jobs(workers: Workers) -> None:
    """Let the running jobs finish, and start no new ones."""
    workers.may_start = False
    run_until(workers, lambda: all(each.phase == "waiting" for each in workers.members.values()))


def promote_replica(workers: Workers, lab: ReplicationLab) -> None:
    """Kill the master, promote the other server, and point the workers at it."""
    (old,) = workers.servers
    new = next(name for name in lab.nodes if name != old)
    if lab.backend.state(old) in {"running", "paused"}:
        lab.kill(old)
    lab.promote(new)
    workers.servers = [new]
    workers.note(new, "failover", tr("replaces {node}, which has died", node=old))


def rejoin(lab: ReplicationLab, old: str, new: str) -> None:
    """Bring the old master back as a replica of the new one."""
    lab.heal(old, new)
    restart_in_role(lab, old, new)


def restart_in_role(lab: ReplicationLab, node: str, master: str) -> None:
    """Restart a server without its data, as the given master or as its replica."""
    lab.restart(node, wipe=True)
    lab.snapshot()  # replaces the lab's own connection to the old process
    if node == master:
        lab.promote(node)
    else:
        lab.follow(node, master)


def _strike(
    workers: Workers, is_due: Callable[[Worker, Step], bool], action: Callable[[Worker], None]
) -> Worker | None:
    """Apply an action to the first worker that reaches a step, and return that worker."""
    victims: list[Worker] = []

    def hook(worker: Worker, step: Step) -> None:
        if is_due(worker, step):
            workers.on_step = None
            action(worker)
            victims.append(worker)

    workers.on_step = hook
    run_until(workers, lambda: victims)
    workers.on_step = None
    return victims[0] if victims else None


def _between_jobs(workers: Workers, action: Callable[[], None]) -> None:
    """Apply an action while the lock is free, and then wait briefly for the next holder."""
    stop_jobs(workers)
    workers.lab.run_for(POLL_SECONDS)  # the last release reaches the replica
    action()
    workers.may_start = True
    run_until(workers, lambda: workers.holders, 1.0)


def _no_fault(_workers: Workers, _rng: random.Random) -> None:
    """Leave the workers alone."""


def _crash(workers: Workers, _rng: random.Random) -> None:
    """Kill a worker that holds the lock."""
    if victim := _strike(workers, lambda _, step: step == "work", lambda _: None):
        victim.kill()


def _slow_job(workers: Workers, rng: random.Random) -> None:
    """Make one job take longer than the TTL. Its watchdog keeps running."""

    def slow_down(worker: Worker) -> None:
        worker.job_seconds = rng.uniform(*STALL_SECONDS) + overtime(workers)
        detail = tr("needs {seconds:.1f} s this time", seconds=worker.job_seconds)
        workers.note(worker.name, "slow job", detail)

    if victim := _strike(workers, lambda _, step: step == "work", slow_down):
        run_until(workers, lambda: victim.phase != "holding", WAIT_SECONDS_MAX + overtime(workers))


def _pause(workers: Workers, rng: random.Random) -> None:
    """Freeze a holder for longer than the TTL, just before or after it reads."""
    moment = "read" if rng.random() < EARLY_PAUSE_PROBABILITY else "work"
    if victim := _strike(workers, lambda _, step: step == moment, Worker.pause):
        run_until(workers, lambda: False, rng.uniform(*STALL_SECONDS) + overtime(workers))
        victim.resume()


def _late_release(workers: Workers, rng: random.Random) -> None:
    """Freeze a worker inside `release`, until another worker holds the lock."""
    commands = max(1, *(each.release_commands for each in workers.members.values()))
    # The race of a check-then-delete is after the check, so spare the first of several commands.
    number = rng.randint(min(2, commands), commands)

    def is_due(worker: Worker, step: Step) -> bool:
        return step == "command" and worker.phase == "releasing" and worker.commands == number

    if victim := _strike(workers, is_due, Worker.pause):
        run_until(workers, lambda: workers.holders, STALL_SECONDS[1] + overtime(workers))
        victim.resume()


def _failover(workers: Workers, rng: random.Random) -> None:
    """Kill a server while the lock is held. A replica that lacks the lock replaces a master."""
    lab = workers.lab
    if not isinstance(lab, ReplicationLab):
        _between_jobs(workers, lambda: None)
        victim = rng.choice(workers.servers)
        lab.kill(victim)
        workers.note(victim, "kill", trc("lock event", "dies"))
        return
    master, replica = lab.nodes

    def cut_replication() -> None:
        lab.cut(master, replica)
        workers.note(replica, "cut", tr("stops receiving {master}'s writes", master=master))

    _between_jobs(workers, cut_replication)
    holds = len(workers.holds)

    def lengthen_next_job(worker: Worker, step: Step) -> None:
        if step == "work" and len(workers.holds) > holds:
            worker.job_seconds, workers.on_step = max(JOB_SECONDS), None

    # If the new holder finished first, a third worker's token could fence the old one off by luck.
    workers.on_step = lengthen_next_job
    promote_replica(workers, lab)
    run_until(workers, lambda: False, REJOIN_SECONDS)
    rejoin(lab, master, replica)


def _restart(workers: Workers, rng: random.Random) -> None:
    """Restart a server without its data, while the lock is held by the smallest majority."""
    lab = workers.lab
    victim, *others = rng.sample(workers.servers, len(workers.servers))
    minority = others[: len(others) // 2]

    def take_minority_down() -> None:
        for name in minority:
            lab.kill(name)
            workers.note(name, "kill", trc("lock event", "goes down"))

    _between_jobs(workers, take_minority_down)
    for name in (*minority, victim):
        lab.restart(name, wipe=True)
        workers.note(name, "restart", trc("lock event", "restarts empty"))


INJECTORS: dict[str, Callable[[Workers, random.Random], None]] = {
    "none": _no_fault,
    "crash": _crash,
    "slow job": _slow_job,
    "pause": _pause,
    "late release": _late_release,
    "failover": _failover,
    "restart": _restart,
}

FAULTS = tuple(INJECTORS)
"""The names of the faults that a trial can inject."""
