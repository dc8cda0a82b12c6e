"""Website build: choose which lessons to run next, and estimate the remaining build time."""

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from book.tools.lessons import Lesson
from redislab.views.findings import DIFFERENT_RUN_MESSAGE

CELL_SECONDS = 0.7
"""The estimated time per code cell, used until a lesson has run on this machine."""


@dataclass(frozen=True, eq=False)
class Job:
    """A lesson to run in one world.

    Attributes:
        alone: Whether the job needs the machine to itself.
        again: Whether this is the retry of a job that has failed.
    """

    lesson: Lesson
    world: str
    alone: bool
    again: bool = False


def deserves_retry(job: Job, error: str | None, *, ran_in_parallel: bool) -> bool:
    """Return whether a job may have failed only because the machine was busy.

    Other programs can keep it busy too, so a run that differs from its text always gets one retry.
    """
    if not error or job.again:
        return False
    return ran_in_parallel or DIFFERENT_RUN_MESSAGE in error


def next_jobs(
    waiting: Sequence[Job], running: Sequence[Job], max_parallel: int, opened: Sequence[str] = ()
) -> list[Job]:
    """Return the jobs to start now.

    Lessons that a reader has opened come first, most recent first (`opened` lists them oldest
    first). Next come the jobs that can run in parallel, and last those that must run alone.
    `waiting` is in book order, which breaks ties.
    """
    if any(job.alone for job in running):
        return []

    def priority(job: Job) -> tuple[int, bool]:
        name = job.lesson.name
        return (-opened.index(name) - 1 if name in opened else 0), job.alone

    chosen: list[Job] = []
    for job in sorted(waiting, key=priority):
        busy = len(running) + len(chosen)
        if job.alone:
            # An exclusive job waits for the running jobs and keeps new ones from starting.
            return chosen if busy else [job]
        if busy >= max_parallel:
            return chosen
        chosen.append(job)
    return chosen


@dataclass
class Durations:
    """Run times from earlier builds, stored in a file: (seconds, cells) by world and lesson."""

    file: Path
    known: dict[str, tuple[float, int]] = field(default_factory=dict)

    @classmethod
    def read(cls, file: Path) -> Durations:
        """Load the durations from a file, or start empty if it is missing or invalid."""
        try:
            stored = json.loads(file.read_text(encoding="utf-8"))
            known = {
                name: (float(duration), int(cells)) for name, (duration, cells) in stored.items()
            }
        except OSError, ValueError, TypeError, AttributeError:
            known = {}
        return cls(file, known)

    def record(self, job: Job, seconds: float) -> None:
        """Record how long a job took, and save the file."""
        self.known[_duration_key(job)] = (seconds, job.lesson.cells)
        self.file.parent.mkdir(parents=True, exist_ok=True)
        self.file.write_text(json.dumps(self.known, indent=1), encoding="utf-8")

    def expected(self, job: Job) -> float:
        """Estimate a job's seconds from its last run, or else from the average time per cell."""
        if _duration_key(job) in self.known:
            return self.known[_duration_key(job)][0]
        seconds = sum(duration for duration, _ in self.known.values())
        cells = sum(count for _, count in self.known.values())
        return job.lesson.cells * (seconds / cells if cells else CELL_SECONDS)


def seconds_left(
    waiting: Iterable[Job], running: Mapping[Job, float], max_parallel: int, durations: Durations
) -> float:
    """Estimate the remaining seconds. `running` maps each running job to its elapsed seconds."""
    parallel = alone = 0.0
    for job, elapsed in [*((job, 0.0) for job in waiting), *running.items()]:
        left = max(durations.expected(job) - elapsed, 1.0)
        if job.alone:
            alone += left
        else:
            parallel += left
    return alone + parallel / max_parallel


def _duration_key(job: Job) -> str:
    return f"{job.world} {job.lesson.name}"
