"""Detect code that waits in real time beside a simulation: other threads and other event loops.

Inside `lab.clock()`, they are refused, and so is a thread whose call overlaps another. Elsewhere
they only get a warning, because code that strictly takes turns gets the right answers.
"""

from __future__ import annotations

import asyncio
import sys
import threading
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from threading import RLock, Thread, current_thread
from types import FrameType
from weakref import WeakSet

from redislab.worlds.any_thread import is_exempt
from redislab.worlds.base import NeedsLiveError
from redislab.worlds.sim.holders import holds
from redislab.worlds.sim.refusals import Refusals

THREADS_ADVICE = "For code with threads, use world='live'."
_SECOND_THREAD_MESSAGE = (
    "another thread is using this simulation. The world 'sim' runs in one thread at a time, because"
    " a blocking client advances the shared clock. Use asyncio clients in `lab.run(...)` for"
    f" concurrency. {THREADS_ADVICE}"
)
_WAITING_THREAD_MESSAGE = (
    "another thread ({!r}) holds this simulation or one of its clients. It waits in real time, so"
    f" it misses the virtual time that passes. {THREADS_ADVICE}"
)
_WORKER_THREAD_MESSAGE = (
    "a coroutine has handed work to another thread, as FastAPI does with a plain `def`, and virtual"
    f" time does not wait for it. {THREADS_ADVICE}"
)
_FOREIGN_LOOP_MESSAGE = (
    "another event loop is using this simulation, and its `await asyncio.sleep(...)` lets no"
    " virtual time pass. Use world='live', or the fixture redis_url in a test, or run the coroutine"
    " with `lab.run(...)`."
)
# Threads are inspected whenever this much virtual time has passed.
_INSPECTION_SECONDS = 0.05
# Another loop that fires this many heartbeats between two uses of the lab has waited for something.
# Unlike with seconds, a long computation or a stall of a busy machine counts only once.
_FOREIGN_HEARTBEATS = 4
_HEARTBEAT_SECONDS = 0.02
# A warning points at the first caller outside these packages.
_LIBRARIES = frozenset({"redislab", "redis", "contextlib"})


class SingleThreadGuard:
    """A reentrant lock that raises RuntimeError instead of waiting.

    Waiting for a turn would make the history depend on the scheduler. Whether two calls overlap
    depends on it too, so `note_use` reports a second thread regardless of timing.

    Args:
        loop: The simulation's loop.
        refusals: Where to keep the errors.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop, refusals: Refusals) -> None:
        self._loop = loop
        self._refusals = refusals
        self._lock = RLock()
        # Threads and not their identifiers, which are reused.
        self._first: Thread | None = None
        self._on_clock: list[Thread] = []  # one entry for each open `lab.clock()`
        self._warned = False
        self._ignored = WeakSet(threading.enumerate())  # older than the lab, or already reported
        self._inspected_at = 0.0
        self._from_worker: NeedsLiveError | None = None
        self._host_loop: asyncio.AbstractEventLoop | None = None  # which `lab.clock()` began on
        # The other loop that last used the lab, and the heartbeats that it has fired since.
        self._foreign_loop: asyncio.AbstractEventLoop | None = None
        self._heartbeats = 0

    @property
    def is_reserved(self) -> bool:
        """Whether a thread is inside `lab.clock()`."""
        return bool(self._on_clock)

    def __enter__(self) -> None:
        if not self._lock.acquire(blocking=False):
            raise self.refusal(_SECOND_THREAD_MESSAGE)

    def __exit__(self, *exception: object) -> None:
        self._lock.release()

    def check(self) -> None:
        """Raise RuntimeError if another thread holds the lock."""
        with self:
            pass

    def refusal(self, message: str) -> NeedsLiveError:
        """Return an error to raise. Inside `lab.clock()`, it is kept in case it is swallowed."""
        error = NeedsLiveError(message)
        return self._refusals.add(error) if self._on_clock and not is_exempt() else error

    def note_use(self) -> None:
        """Record that this thread uses the simulation, and warn once if it is not the first.

        It is only a warning, because threads that strictly take turns get the right answers.

        Raises:
            RuntimeError: Another thread or event loop is inside `lab.clock()`.
        """
        thread = current_thread()
        on_clock = self._on_clock[:1]
        if on_clock:
            if on_clock[0] is not thread and not is_exempt():
                raise self._refusals.add(_SECOND_THREAD_MESSAGE)
        elif thread is not self._first and not self._warned and not is_exempt():
            self._first = self._first or thread
            if thread is not self._first:
                self._report(_SECOND_THREAD_MESSAGE)
        if (loop := self._other_loop()) is not None and not is_exempt() and not _in_notebook():
            self._note_loop(loop)

    def note_handover(self) -> bool:
        """Return whether this thread is not the one that runs the loop; `after_run` then raises."""
        if self._lock.acquire(blocking=False):
            self._lock.release()
            return False
        self._from_worker = self._from_worker or self._refusals.add(_WORKER_THREAD_MESSAGE)
        return True

    def after_run(self, now: float) -> None:
        """Report a thread that virtual time has left behind, even if it hasn't used the lab yet."""
        if self._from_worker is not None:
            error, self._from_worker = self._from_worker, None
            raise error
        if now - self._inspected_at < _INSPECTION_SECONDS or is_exempt():
            return
        self._inspected_at = now
        for thread in threading.enumerate():
            is_own = thread is current_thread() or thread.name.startswith("redislab")
            if not is_own and thread not in self._ignored and holds(thread, self._loop):
                self._ignored.add(thread)  # so that the program can still clean up
                self._report(_WAITING_THREAD_MESSAGE.format(thread.name))

    @contextmanager
    def reserved(self) -> Iterator[None]:
        """Refuse all other threads within this block."""
        self.note_use()
        thread = current_thread()
        self._on_clock.append(thread)
        outer_loop, self._host_loop = self._host_loop, self._other_loop()
        try:
            yield
        finally:
            self._on_clock.remove(thread)
            self._host_loop = outer_loop

    def _report(self, message: str) -> None:
        """Raise an error inside `lab.clock()`, and otherwise warn once."""
        if self._on_clock:
            raise self._refusals.add(message)
        if not self._warned:
            warn_at_caller(message)
            self._warned = True  # not reached if warnings are errors: then each use raises

    def _other_loop(self) -> asyncio.AbstractEventLoop | None:
        """Return the running loop, unless it belongs to a simulation."""
        try:
            loop = asyncio.get_running_loop()
        except RuntimeError:
            return None
        return None if isinstance(loop, type(self._loop)) else loop

    def _note_loop(self, loop: asyncio.AbstractEventLoop) -> None:
        """Report a loop that began inside `lab.clock()`, or that has waited since its last use."""

        def beat() -> None:
            if loop is self._foreign_loop:
                self._heartbeats += 1
                if self._heartbeats < _FOREIGN_HEARTBEATS:
                    loop.call_later(_HEARTBEAT_SECONDS, beat)

        is_same, self._foreign_loop = loop is self._foreign_loop, loop
        has_waited = is_same and self._heartbeats >= _FOREIGN_HEARTBEATS
        self._heartbeats = 0
        if has_waited or not is_same:
            loop.call_later(_HEARTBEAT_SECONDS, beat)
        if has_waited or (self._on_clock and loop is not self._host_loop):
            self._report(_FOREIGN_LOOP_MESSAGE)


def _in_notebook() -> bool:
    """Return whether cells are run here, on a loop that keeps running while the reader reads."""
    get_shell = getattr(sys.modules.get("IPython"), "get_ipython", lambda: None)
    return "pyodide" in sys.modules or hasattr(get_shell(), "kernel")


def _callers() -> Iterator[tuple[str, FrameType]]:
    """Yield this thread's frames with the names of their modules, innermost first."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None:
        yield str(frame.f_globals.get("__name__")), frame
        frame = frame.f_back


def warn_at_caller(message: str) -> None:
    """Issue a RuntimeWarning that points at the user's code."""
    callers = list(_callers())
    outside = (each for each in callers if each[0].partition(".")[0] not in _LIBRARIES)
    module, frame = next(outside, callers[-1])
    # `warnings.warn` would stay silent for the next lab that the same line of code uses.
    warnings.warn_explicit(
        message, RuntimeWarning, frame.f_code.co_filename, frame.f_lineno, module
    )
