"""Interrupt a lock's functions before each of their commands, in one trial for each point.

The gap between two commands is too short for a random schedule to hit. So these trials stop one
worker at an exact command, and then crash it, let a rival overtake it, or freeze it until its lock
has passed to another worker.
"""

from dataclasses import dataclass
from typing import Literal

from redislab.caching.locks.faults import STALL_SECONDS, overtime, run_until, stop_jobs
from redislab.caching.locks.keys import ExpiringKey, expiring_keys, longest_ttl
from redislab.caching.locks.workers import Step, Worker, Workers
from redislab.i18n import tr

COMMANDS_MAX = 20
"""The most points in one call. An `acquire` that polls until it succeeds has no last command."""
_OVERTAKE_SECONDS = 0.3  # at most, so that a job still ends well within its TTL
_HEAD_START_SECONDS = 0.1  # for the next holder, which reads the row meanwhile
_FINISH_SECONDS = 0.25  # for a late call; the next holder's first renewal comes after that
_ENDLESS_JOB_SECONDS = 3600.0


@dataclass(frozen=True)
class Series:
    """The trials that interrupt one call in one way, before its first, second, ... command.

    Attributes:
        action: What happens to the worker.
        role: "acquire", "renew" or "release"; or the job's "read" or "work", with one point each.
        lock: Whether the lock is free at first, held by another worker, or abandoned by one that
            crashed long ago.
    """

    action: Literal["crash", "overtake", "freeze"]
    role: str
    lock: Literal["free", "held", "abandoned"] = "free"

    @property
    def points(self) -> list[str]:
        """The names of its points, in order."""
        if self.role in {"read", "work"}:
            return [f"{self.action} before the job's {self.role}"]
        return [
            f"{self.action} before command {number} of {self.role} ({self.lock} lock)"
            for number in range(1, COMMANDS_MAX + 1)
        ]


LATE_RENEWAL = Series("freeze", "renew")
"""This freezes a holder, so even a correct lock has two. Only its renewal is on trial."""

SERIES = {
    # Being overtaken needs no fault: it is how concurrent programs run.
    "none": (
        Series("overtake", "acquire"),
        Series("overtake", "acquire", "held"),
        Series("overtake", "renew"),
        Series("overtake", "release"),
    ),
    "crash": (
        Series("crash", "acquire"),
        Series("crash", "acquire", "held"),
        Series("crash", "renew"),
        Series("crash", "release"),
        Series("overtake", "acquire", "abandoned"),
    ),
    "late release": (Series("freeze", "release"), LATE_RENEWAL),
    "pause": (
        Series("freeze", "work"),
        Series("freeze", "read"),
        Series("freeze", "acquire"),
        LATE_RENEWAL,
    ),
}
"""The series that belong to each fault."""


def find_point(fault: str, point: str) -> tuple[Series, int]:
    """Return the series and the command number of a fault's point.

    Raises:
        ValueError: The fault has no such point.
    """
    for series in SERIES.get(fault, ()):
        if point in series.points:
            return series, series.points.index(point) + 1
    raise ValueError(f"the fault {fault!r} has no point {point!r}; take both from a report")


def interrupt(workers: Workers, series: Series, number: int) -> bool:
    """Interrupt a call before a command. Return False if the call has fewer commands."""
    stop_jobs(workers)
    # This worker has done a job, so its commands don't include a connection's handshake.
    victim = workers.members[workers.holds[0].worker]
    other, rival = (each for each in workers.members.values() if each is not victim)
    lasting = expiring_keys(workers)
    if series.lock != "free":
        other.attempt_now()
        run_until(workers, lambda: other.hold)
    if series.lock == "abandoned":
        other.kill()
        run_until(workers, lambda: False, STALL_SECONDS[1] + overtime(workers))
    if not _stop_at(workers, victim, series, number):
        return False
    if series.action == "crash":
        victim.kill()
    elif series.action == "overtake":
        run_until(workers, lambda: other.phase == "waiting")
        attempts = rival.calls_ended["acquire"]
        rival.attempt_now()
        run_until(workers, lambda: rival.calls_ended["acquire"] > attempts, _OVERTAKE_SECONDS)
        victim.resume()
    else:
        _wake_after_handover(workers, victim, lasting)
        if series == LATE_RENEWAL:
            victim.kill()
    workers.may_start = True
    return True


def _stop_at(workers: Workers, victim: Worker, series: Series, number: int) -> bool:
    """Start an attempt, and pause its worker at a point. Return whether it got there."""
    role, ended = series.role, victim.calls_ended.copy()

    def hook(worker: Worker, step: Step) -> None:
        if worker is not victim:
            return
        if step == "work" and series == LATE_RENEWAL:
            worker.job_seconds = _ENDLESS_JOB_SECONDS
        is_first_call = worker.role == role and worker.calls_ended[role] == ended[role]
        if step == role:
            workers.on_step = None
            worker.pause()
        elif step == "command" and is_first_call and worker.commands == number:
            workers.on_step = None
            worker.pause(
                tr("freezes in {function}, before {command}", function=role, command=worker.command)
            )

    def is_past() -> bool:
        has_tried = victim.calls_ended["acquire"] > ended["acquire"]
        return victim.calls_ended[role] > ended[role] or (has_tried and victim.phase == "waiting")

    workers.on_step = hook
    victim.attempt_now()
    run_until(workers, lambda: victim.state == "paused" or is_past())
    workers.on_step = None
    return victim.state == "paused"


def _wake_after_handover(
    workers: Workers, victim: Worker, lasting: dict[tuple[str, str], ExpiringKey]
) -> None:
    """Resume a worker once another has the lock, and note if its call changes that one's keys.

    `lasting` has the keys that also exist while the lock is free, which belong to nobody.
    """

    def successor() -> Worker | None:
        return next((each for each in workers.holders if each is not victim), None)

    before = expiring_keys(workers)
    workers.may_start = True
    run_until(workers, successor, STALL_SECONDS[1] + longest_ttl(workers))
    workers.lab.run_for(_HEAD_START_SECONDS)
    holder, role, ended = successor(), victim.role, victim.calls_ended.total()
    owned = {
        place: key
        for place, key in expiring_keys(workers).items()
        if place not in lasting and not key.is_unchanged_in(before.get(place))
    }
    victim.resume()
    if holder is None or not role:
        return
    run_until(workers, lambda: victim.calls_ended.total() > ended, _FINISH_SECONDS)
    after = expiring_keys(workers)
    for place, key in owned.items():
        should_remain = holder.hold and key.deadline > workers.lab.now
        if should_remain and not key.is_unchanged_in(after.get(place)):
            names = {"holder": holder.name, "function": role}
            detail = (
                tr("changes {holder}'s key in {function}", **names)
                if place in after
                else tr("deletes {holder}'s key in {function}", **names)
            )
            workers.note(victim.name, "wrong owner", detail)
            return
