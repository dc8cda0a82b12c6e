"""Detect the use of a simulation from more than one thread.

A second thread gets a RuntimeError if another thread is running the simulation or is inside
`lab.clock()`. Threads that take turns only get a warning.
"""

from __future__ import annotations

import sys
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from threading import RLock, Thread, current_thread
from types import FrameType

from redislab.worlds.any_thread import is_exempt

THREADS_ADVICE = "For code with threads, use world='live'."
_SECOND_THREAD_MESSAGE = (
    "another thread is using this simulation. The world 'sim' runs in one thread at a time, because"
    " a blocking client advances the shared clock. Use asyncio clients in `lab.run(...)`, or"
    f" `lab.after(...)`, for concurrency. {THREADS_ADVICE}"
)
# A warning points at the first caller outside these packages.
_LIBRARIES = frozenset({"redislab", "redis", "contextlib"})


class SingleThreadGuard:
    """A reentrant lock that raises RuntimeError instead of waiting.

    Waiting for a turn would make the history depend on the scheduler. Whether two calls overlap
    depends on it too, so `note_use` reports a second thread regardless of timing.
    """

    __slots__ = ("_first", "_lock", "_on_clock", "_warned")

    def __init__(self) -> None:
        self._lock = RLock()
        # Threads and not their identifiers, which are reused.
        self._first: Thread | None = None
        self._on_clock: list[Thread] = []  # one entry for each open `lab.clock()`
        self._warned = False

    def __enter__(self) -> None:
        if not self._lock.acquire(blocking=False):
            raise RuntimeError(_SECOND_THREAD_MESSAGE)

    def __exit__(self, *exception: object) -> None:
        self._lock.release()

    def check(self) -> None:
        """Raise RuntimeError if another thread holds the lock."""
        with self:
            pass

    def note_use(self) -> None:
        """Record that this thread uses the simulation, and warn once if it is not the first.

        It is only a warning, because threads that strictly take turns get the right answers.

        Raises:
            RuntimeError: Another thread is inside `lab.clock()`.
        """
        thread = current_thread()
        on_clock = self._on_clock[:1]
        if on_clock:
            if on_clock[0] is not thread and not is_exempt():
                raise RuntimeError(_SECOND_THREAD_MESSAGE)
        elif thread is not self._first and not self._warned and not is_exempt():
            self._first = self._first or thread
            if thread is not self._first:
                _warn_second_thread()
                self._warned = True  # not reached if warnings are errors: then each use raises

    @contextmanager
    def reserved(self) -> Iterator[None]:
        """Refuse all other threads within this block."""
        self.note_use()
        thread = current_thread()
        self._on_clock.append(thread)
        try:
            yield
        finally:
            self._on_clock.remove(thread)


def _callers() -> Iterator[tuple[str, FrameType]]:
    """Yield this thread's frames with the names of their modules, innermost first."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None:
        yield str(frame.f_globals.get("__name__")), frame
        frame = frame.f_back


def _warn_second_thread() -> None:
    callers = list(_callers())
    outside = (each for each in callers if each[0].partition(".")[0] not in _LIBRARIES)
    module, frame = next(outside, callers[-1])
    # `warnings.warn` would stay silent for the next lab that the same line of code uses.
    warnings.warn_explicit(
        _SECOND_THREAD_MESSAGE, RuntimeWarning, frame.f_code.co_filename, frame.f_lineno, module
    )
