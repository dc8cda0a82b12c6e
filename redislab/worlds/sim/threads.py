"""Detect code that waits in real time beside a simulation: other threads and other event loops.

Inside `lab.clock()`, they are refused, and so is a thread whose call overlaps another. Elsewhere
they may take turns, until one of them has missed virtual time or the lab has missed real time.
"""

import asyncio
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from threading import RLock, Thread, current_thread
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
_LATE_THREAD_MESSAGE = (
    "a client of this simulation has waited in another thread. That took no real time, so this"
    f" thread comes too late for it. {THREADS_ADVICE}"
)
_MISSED_EXPIRY_MESSAGE = (
    "a key would have expired by now, but the real time that passes in another thread or another"
    " event loop is no virtual time. Let it pass with `lab.run_for(...)`, run a coroutine with"
    " `lab.run(...)`, or use world='live'."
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
# A client that takes this much virtual time has waited for something other than the network.
WAIT_SECONDS = 0.05
# Another loop that fires this many heartbeats between two uses of the lab has waited for something.
# Unlike with seconds, a long computation or a stall of a busy machine counts only once.
_FOREIGN_HEARTBEATS = 4
_HEARTBEAT_SECONDS = 0.02
# Starting a thread or a loop takes less real time than this, so a longer pause was a wait.
_HANDOVER_SECONDS = 0.1


class SingleThreadGuard:
    """A reentrant lock that raises RuntimeError instead of waiting.

    Waiting for a turn would make the history depend on the scheduler. Whether two calls overlap
    depends on it too, so `note_use` also refuses a thread that merely comes too late.

    Args:
        loop: The simulation's loop.
        refusals: Where to keep the errors.

    Attributes:
        expires_within: Returns whether a key expires within so many seconds. The world sets it.
    """

    _real_time = staticmethod(time.monotonic)  # freezegun doesn't replace an attribute of a class

    def __init__(self, loop: asyncio.AbstractEventLoop, refusals: Refusals) -> None:
        self._loop = loop
        self._refusals = refusals
        self._lock = RLock()
        self.expires_within: Callable[[float], bool] = lambda _: False
        self._on_clock: list[Thread] = []  # one entry for each open `lab.clock()`
        self._left_behind: WeakSet[Thread] = WeakSet()  # alive while another one's client waited
        self._ignored = WeakSet(threading.enumerate())  # older than the lab, or already reported
        self._inspected_at = 0.0
        self._from_worker: NeedsLiveError | None = None
        self._host_loop: asyncio.AbstractEventLoop | None = None  # which `lab.clock()` began on
        # The thread and the other loop that last used the lab, and when, in real time.
        self._user: Thread | None = None
        self._foreign_loop: asyncio.AbstractEventLoop | None = None
        self._used_at = self._real_time()
        self._heartbeat: asyncio.TimerHandle | None = None
        self._heartbeats = 0  # that this loop has fired since

    @property
    def is_reserved(self) -> bool:
        """Whether a thread is inside `lab.clock()`."""
        return bool(self._on_clock)

    def __enter__(self) -> None:
        if not self._lock.acquire(blocking=False):
            error = NeedsLiveError(_SECOND_THREAD_MESSAGE)
            raise error if is_exempt() else self._refusals.add(error)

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
        """Record that this thread, and its event loop if it has one, uses the simulation.

        Raises:
            RuntimeError: The reply could differ from that of a real server.
        """
        if is_exempt():
            return
        thread = current_thread()
        if self._on_clock[:1] not in ([], [thread]):
            raise self._refusals.add(_SECOND_THREAD_MESSAGE)
        if thread in self._left_behind:
            self._left_behind.discard(thread)  # so that the program can still clean up
            raise self._refusals.add(_LATE_THREAD_MESSAGE)
        if not self._loop.is_running():
            self._note_user(thread, self._other_loop())

    def note_wait(self) -> None:
        """Record that a client in this thread has waited, which no other thread could notice."""
        if not is_exempt():
            self._left_behind.update(set(threading.enumerate()) - {current_thread()})

    def note_handover(self) -> bool:
        """Return whether this thread is not the one that runs the loop; `after_run` then raises."""
        if self._lock.acquire(blocking=False):
            self._lock.release()
            return False
        self._from_worker = self._from_worker or self._refusals.add(_WORKER_THREAD_MESSAGE)
        return True

    def after_run(self, now: float) -> None:
        """Raise if virtual time has left a thread behind, even one that hasn't used the lab yet."""
        self._used_at = self._real_time()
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
                raise self._refusals.add(_WAITING_THREAD_MESSAGE.format(thread.name))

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

    def _other_loop(self) -> asyncio.AbstractEventLoop | None:
        """Return the running loop, unless it belongs to a simulation or runs a notebook's cells."""
        try:
            loop = asyncio.get_running_loop()
        except RuntimeError:
            return None
        return None if isinstance(loop, type(self._loop)) or _in_notebook() else loop

    def _note_user(self, thread: Thread, loop: asyncio.AbstractEventLoop | None) -> None:
        """Raise if the lab has missed real time in which another loop or thread was waiting."""
        is_same_loop = loop is self._foreign_loop
        is_handover = thread is not self._user or not is_same_loop
        heartbeats, pause = self._heartbeats, self._real_time() - self._used_at
        self._user, self._foreign_loop, self._heartbeats = thread, loop, 0
        self._used_at += pause
        if is_same_loop and self._heartbeat is not None:
            self._heartbeat.cancel()
        self._heartbeat = loop.call_later(_HEARTBEAT_SECONDS, self._beat, loop) if loop else None
        if loop is not None and (
            (is_same_loop and heartbeats >= _FOREIGN_HEARTBEATS)
            or (self._on_clock and loop is not self._host_loop)
        ):
            raise self._refusals.add(_FOREIGN_LOOP_MESSAGE)
        has_waited = heartbeats > 0 or (is_handover and pause >= _HANDOVER_SECONDS)
        if has_waited and self.expires_within(pause):
            raise self._refusals.add(_MISSED_EXPIRY_MESSAGE)

    def _beat(self, loop: asyncio.AbstractEventLoop) -> None:
        if loop is not self._foreign_loop:
            return
        self._heartbeats += 1
        if self._heartbeats < _FOREIGN_HEARTBEATS:
            self._heartbeat = loop.call_later(_HEARTBEAT_SECONDS, self._beat, loop)


def _in_notebook() -> bool:
    """Return whether cells are run here, on a loop that keeps running while the reader reads."""
    get_shell = getattr(sys.modules.get("IPython"), "get_ipython", lambda: None)
    return "pyodide" in sys.modules or hasattr(get_shell(), "kernel")
