"""Refuse a second thread while one is using a simulation."""

from __future__ import annotations

from threading import RLock

THREADS_ADVICE = "For code with threads, use world='live'."
_TWO_THREADS = (
    "another thread is using this simulation. The world 'sim' runs in one thread at a time, because"
    " a client that waits moves the clock for all. Use asyncio clients in `lab.run(...)`, or"
    f" `lab.after(...)`, to do things side by side. {THREADS_ADVICE}"
)


class OneThread:
    """A reentrant lock that raises RuntimeError instead of waiting.

    Threads may take turns. Waiting for a turn would make the history depend on the scheduler.
    """

    __slots__ = ("_lock",)

    def __init__(self) -> None:
        self._lock = RLock()

    def __enter__(self) -> None:
        if not self._lock.acquire(blocking=False):
            raise RuntimeError(_TWO_THREADS)

    def __exit__(self, *exception: object) -> None:
        self._lock.release()

    def check(self) -> None:
        """Raise RuntimeError if another thread holds it."""
        with self:
            pass
