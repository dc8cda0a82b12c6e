"""Run all out-of-date lessons, in parallel where possible, and report progress.

Each lesson has its own thread and its own kernel. The main loop decides what to start after every
event: a lesson has finished, or the pages have been updated.
"""

import threading
import time
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import Protocol

from book.tools.execute import NEVER_RUN, Run, kept, run_now
from book.tools.lessons import Lesson
from book.tools.schedule import Durations, Job, next_jobs, seconds_left
from book.tools.terminal import Terminal, duration, roughly


class Stage(Protocol):
    """A website that is already being served while lessons are still running."""

    ready: bool
    """Whether readers can open the website."""

    def update(self, runs: Mapping[tuple[str, str], Run]) -> None:
        """Build the pages for these runs. Called in a separate thread, never concurrently."""

    def tell(self, running: Mapping[Job, float], waiting: Sequence[Job], seconds: float) -> None:
        """Receive the running jobs with their remaining seconds, and the waiting jobs.

        `seconds` is the estimated time until all of them are done.
        """

    def opened(self) -> Sequence[str]:
        """Return the names of the lessons that readers have opened, most recent last."""


class Crew:
    """Runs up to `max_parallel` lessons at once; lessons that measure performance run alone.

    The sim world uses virtual time, so its runs never need the machine to themselves. In a `quick`
    build the measurements don't matter, so all lessons are shortened and run in parallel.
    """

    def __init__(
        self,
        root: Path,
        at_a_time: int,
        terminal: Terminal,
        *,
        quick: bool = False,
        stage: Stage | None = None,
    ) -> None:
        self.runs: dict[tuple[str, str], Run] = {}
        self._root = root
        self._at_a_time = max(1, at_a_time)
        self._terminal = terminal
        self._quick = quick
        self._stage = stage
        self._durations = Durations.read(root / "_build" / "durations.json")
        self._waiting: list[Job] = []
        self._running: dict[Job, float] = {}
        self._done = 0
        # Results from worker threads: the job (None for a page update) and its outcome.
        self._events: SimpleQueue[tuple[Job | None, Run | BaseException | None]] = SimpleQueue()
        self._had_company: set[Job] = set()
        self._updating = False
        self._news = True

    def run(self, wanted: Sequence[tuple[Lesson, str]]) -> list[Run]:
        """Run each (lesson, world) that has no valid cached run; return all runs in order."""
        self._take_kept(wanted)
        while self._waiting or self._running or self._updating or (self._stage and self._news):
            self._start_what_can()
            self._say_what_is_going_on()
            try:
                job, outcome = self._events.get(timeout=1)
            except Empty:
                continue
            if isinstance(outcome, BaseException):
                raise outcome
            if job is None:
                self._updating = False
            elif outcome is not None:
                self._end(job, outcome)
        return [self.runs[lesson.name, world] for lesson, world in wanted]

    def _take_kept(self, wanted: Sequence[tuple[Lesson, str]]) -> None:
        """Load the valid cached runs, queue the other lessons, and print why they must run."""
        reasons: Counter[str] = Counter()
        for lesson, world in wanted:
            run, reason = kept(self._root, lesson, world, brief=self._quick)
            if run:
                self.runs[lesson.name, world] = run
                continue
            alone = lesson.alone and world != "sim" and not self._quick
            self._waiting.append(Job(lesson, world, alone))
            reasons[reason] += 1
        if not self._waiting:
            self._terminal.say(f"Nothing has changed for {_lessons(len(wanted))}")
            return
        due, seconds = len(self._waiting), self._seconds_left()
        self._terminal.say(
            f"Running {due} of {_lessons(len(wanted))}, for about {roughly(seconds)}"
        )
        if reasons.keys() != {NEVER_RUN}:
            for reason, count in reasons.most_common():
                self._terminal.say(f"  {count:>3} {reason}")

    def _start_what_can(self) -> None:
        measuring = any(job.alone for job in self._running)
        if self._stage and self._news and not self._updating and not measuring:
            self._updating, self._news = True, False
            self._in_thread(None, partial(self._stage.update, dict(self.runs)))
        # While a reader waits for the website, only one lesson runs alongside the page build.
        at_a_time = 1 if self._stage and not self._stage.ready else self._at_a_time
        opened = self._stage.opened() if self._stage else ()
        for job in next_jobs(self._waiting, list(self._running), at_a_time, opened):
            if job.alone and self._updating:
                break  # building pages would disturb the measurement
            self._waiting.remove(job)
            if self._running:
                self._had_company |= {job, *self._running}
            self._running[job] = time.monotonic()
            brief = job.lesson.brief_in(job.world) if self._quick else {}
            self._in_thread(job, partial(run_now, self._root, job.lesson, job.world, brief))

    def _in_thread(self, job: Job | None, work: Callable[[], Run | None]) -> None:
        """Run `work` in a daemon thread, and post its result or exception as an event."""

        def do() -> None:
            try:
                outcome: Run | BaseException | None = work()
            except BaseException as problem:
                outcome = problem
            self._events.put((job, outcome))

        threading.Thread(target=do, daemon=True).start()

    def _end(self, job: Job, run: Run) -> None:
        del self._running[job]
        if run.error and job in self._had_company and not job.again:
            # A busy machine can make labs time out, which is not the lesson's fault.
            self._waiting.append(replace(job, alone=True, again=True))
            self._terminal.say(f"         {_name(job)}  failed in a parallel run; retrying alone")
            return
        self.runs[run.name, run.world] = run
        self._news = True
        if not run.error:
            self._durations.note(job, run.seconds)
        self._done += 1
        count = f"{self._done}/{self._done + len(self._running) + len(self._waiting)}"
        verdict = "failed after " if run.error else ""
        self._terminal.say(f"{count:>7}  {_name(job)}  {verdict}{duration(run.seconds)}")

    def _say_what_is_going_on(self) -> None:
        now, running = time.monotonic(), list(self._running)
        if self._stage:
            left = {
                job: max(0.0, self._durations.expected(job) - (now - started))
                for job, started in self._running.items()
            }
            self._stage.tell(left, self._waiting, self._seconds_left())
        if running:
            names = ", ".join(_name(job) for job in running)
            self._terminal.now(f"  about {roughly(self._seconds_left())} left: {names}")
        elif self._updating:
            self._terminal.now("  building pages")

    def _seconds_left(self) -> float:
        now = time.monotonic()
        gone = {job: now - started for job, started in self._running.items()}
        return seconds_left(self._waiting, gone, self._at_a_time, self._durations)


def _lessons(count: int) -> str:
    return "1 lesson" if count == 1 else f"{count} lessons"


def _name(job: Job) -> str:
    """Return the lesson's title, plus the world if it is not the lesson's default."""
    title = job.lesson.title
    return title if job.world == job.lesson.world else f"{title} ({job.world})"
