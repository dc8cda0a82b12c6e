"""Website build: run all out-of-date lessons, in parallel where possible, and report progress.

Each lesson has its own thread and its own kernel. The main loop decides what to start after every
event: a lesson has finished, or the pages have been updated.
"""

import os
import threading
import time
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import Protocol

from book.tools.lessons import Lesson
from book.tools.running.execute import NEVER_RUN_REASON, Run, cached_run, run_notebook
from book.tools.running.inputs import run_inputs
from book.tools.running.kernels import FORK_IS_SAFE, ForkServer
from book.tools.running.schedule import Durations, Job, deserves_retry, next_jobs, seconds_left
from book.tools.terminal import Terminal, format_duration, format_estimate

PAGE_UPDATE_SECONDS = 30
"""How long finished lessons are collected for one update of the pages, unless a reader waits."""

BACKGROUND_NICENESS = 8
"""The lower priority of lessons while the site is served, which favors the reader's browser."""


class Preview(Protocol):
    """A website that is already being served while lessons are still running."""

    @property
    def building_labs(self) -> bool:
        """Whether the browser labs are being built, which takes precedence over the lessons."""

    def update(self, runs: Mapping[tuple[str, str], Run]) -> None:
        """Build the pages for these runs. Called in a separate thread, never concurrently."""

    def report_progress(
        self, running: Mapping[Job, float], waiting: Sequence[Job], seconds: float
    ) -> None:
        """Receive the running jobs with their remaining seconds, and the waiting jobs.

        `seconds` is the estimated time until all of them are done.
        """

    def opened(self) -> Sequence[str]:
        """Return the names of the lessons that readers have opened, most recent last."""


class LessonRunner:
    """Runs up to `max_parallel` lessons at once; lessons that measure performance run alone.

    The sim world uses virtual time, so its runs never need the machine to themselves. In a `quick`
    build the measurements don't matter, so all lessons are shortened and run in parallel.
    """

    def __init__(
        self,
        root: Path,
        max_parallel: int,
        terminal: Terminal,
        *,
        quick: bool = False,
        preview: Preview | None = None,
    ) -> None:
        self.runs: dict[tuple[str, str], Run] = {}
        self._root = root
        self._max_parallel = max(1, max_parallel)
        self._terminal = terminal
        self._quick = quick
        self._preview = preview
        self._durations = Durations.read(root / "_build" / "durations.json")
        self._waiting: list[Job] = []
        self._running: dict[Job, float] = {}
        self._done = 0
        # Results from worker threads: the job (None for a page update) and its outcome.
        self._events: SimpleQueue[tuple[Job | None, Run | BaseException | None]] = SimpleQueue()
        self._ran_in_parallel: set[Job] = set()
        self._updating = False
        # The jobs that have finished since the last update of the pages began, and when that was.
        self._unpublished: list[Job] = []
        self._last_update: float | None = None
        self._fork_server: ForkServer | None = None

    def run(self, targets: Sequence[tuple[Lesson, str]]) -> list[Run]:
        """Run each (lesson, world) that has no valid cached run; return all runs in order."""
        self._load_cached_runs(targets, run_inputs(self._root))
        self._fork_server = ForkServer() if FORK_IS_SAFE else None
        try:
            self._run_waiting_jobs()
        finally:
            if self._fork_server:
                self._fork_server.close()
        return [self.runs[lesson.name, world] for lesson, world in targets]

    def _run_waiting_jobs(self) -> None:
        while self._waiting or self._running or self._updating or self._pages_are_due():
            self._start_ready_jobs()
            self._report_progress()
            try:
                job, outcome = self._events.get(timeout=1)
            except Empty:
                continue
            if isinstance(outcome, BaseException):
                raise outcome
            if job is None:
                self._updating = False
            elif outcome is not None:
                self._finish_job(job, outcome)

    def _load_cached_runs(
        self, targets: Sequence[tuple[Lesson, str]], inputs: Mapping[str, str]
    ) -> None:
        """Load the valid cached runs, queue the other lessons, and print why they must run."""
        reasons: Counter[str] = Counter()
        for lesson, world in targets:
            run, reason = cached_run(self._root, lesson, world, brief=self._quick, inputs=inputs)
            if run:
                self.runs[lesson.name, world] = run
                continue
            alone = lesson.alone and world != "sim" and not self._quick
            self._waiting.append(Job(lesson, world, alone))
            reasons[reason] += 1
        if not self._waiting:
            self._terminal.write_line(
                f"Nothing has changed for {_format_lesson_count(len(targets))}"
            )
            return
        due, seconds = len(self._waiting), self._seconds_left()
        self._terminal.write_line(
            f"Running {due} of {_format_lesson_count(len(targets))}, "
            f"for about {format_estimate(seconds)}"
        )
        if reasons.keys() != {NEVER_RUN_REASON}:
            for reason, count in reasons.most_common():
                self._terminal.write_line(f"  {count:>3} {reason}")

    def _start_ready_jobs(self) -> None:
        measuring = any(job.alone for job in self._running)
        if self._preview and not self._updating and not measuring and self._pages_are_due():
            self._updating, self._unpublished, self._last_update = True, [], time.monotonic()
            self._start_thread(None, partial(self._preview.update, dict(self.runs)))
        max_parallel = self._max_parallel
        building_labs = self._preview is not None and self._preview.building_labs
        if building_labs:
            # A reader is waiting for the labs and the pages, so each keeps a core to itself.
            max_parallel = min(max_parallel, _core_count() - 1 - self._updating)
        opened = self._preview.opened() if self._preview else ()
        for job in next_jobs(self._waiting, list(self._running), max_parallel, opened):
            if job.alone and (self._updating or building_labs):
                break  # they would disturb the measurement
            self._waiting.remove(job)
            if self._running:
                self._ran_in_parallel |= {job, *self._running}
            self._running[job] = time.monotonic()
            brief = job.lesson.brief_parameters(job.world) if self._quick else {}
            niceness = BACKGROUND_NICENESS if self._preview and not job.alone else 0
            run = partial(run_notebook, self._root, job.lesson, job.world, brief)
            self._start_thread(job, partial(run, self._fork_server, niceness))

    def _pages_are_due(self) -> bool:
        """Return whether to update the pages now. Each update costs seconds, however small."""
        if self._preview is None:
            return False
        if self._last_update is None:
            return True
        if not self._unpublished:
            return False
        left, opened = [*self._waiting, *self._running], self._preview.opened()
        if not left or any(job.lesson.name in opened for job in self._unpublished):
            return True
        if all(job.alone for job in left):
            # From here on, every update holds up a lesson, so catch up once and then wait.
            return not all(job.alone for job in self._unpublished)
        return time.monotonic() - self._last_update >= PAGE_UPDATE_SECONDS

    def _start_thread(self, job: Job | None, work: Callable[[], Run | None]) -> None:
        """Run `work` in a daemon thread, and post its result or exception as an event."""

        def run_work() -> None:
            try:
                outcome: Run | BaseException | None = work()
            except BaseException as problem:
                outcome = problem
            self._events.put((job, outcome))

        threading.Thread(target=run_work, daemon=True).start()

    def _finish_job(self, job: Job, run: Run) -> None:
        del self._running[job]
        if deserves_retry(job, run.error, ran_in_parallel=job in self._ran_in_parallel):
            self._waiting.append(replace(job, alone=True, again=True))
            self._terminal.write_line(f"         {_job_label(job)}  failed; retrying alone")
            return
        self.runs[run.name, run.world] = run
        self._unpublished.append(job)
        if not run.error:
            self._durations.record(job, run.seconds)
        self._done += 1
        count = f"{self._done}/{self._done + len(self._running) + len(self._waiting)}"
        verdict = "failed after " if run.error else ""
        self._terminal.write_line(
            f"{count:>7}  {_job_label(job)}  {verdict}{format_duration(run.seconds)}"
        )

    def _report_progress(self) -> None:
        now, running = time.monotonic(), list(self._running)
        if self._preview:
            left = {
                job: max(0.0, self._durations.expected(job) - (now - started))
                for job, started in self._running.items()
            }
            self._preview.report_progress(left, self._waiting, self._seconds_left())
        if running:
            names = ", ".join(_job_label(job) for job in running)
            self._terminal.set_status(
                f"  about {format_estimate(self._seconds_left())} left: {names}"
            )
        elif self._updating:
            self._terminal.set_status("  building pages")

    def _seconds_left(self) -> float:
        now = time.monotonic()
        elapsed = {job: now - started for job, started in self._running.items()}
        return seconds_left(self._waiting, elapsed, self._max_parallel, self._durations)


def _core_count() -> int:
    """Return the number of cores that this process may use."""
    return os.process_cpu_count() or 1


def _format_lesson_count(count: int) -> str:
    return "1 lesson" if count == 1 else f"{count} lessons"


def _job_label(job: Job) -> str:
    """Return the lesson's title, plus the world if it is not the lesson's default."""
    title = job.lesson.title
    return title if job.world == job.lesson.world else f"{title} ({job.world})"
