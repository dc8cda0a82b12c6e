"""Time control for labs: advance the clock, wait, schedule calls and run code in lab time."""

from __future__ import annotations

import math
import sys
import traceback
from abc import abstractmethod
from collections.abc import Callable, Coroutine
from contextlib import AbstractContextManager, nullcontext
from contextvars import copy_context
from inspect import iscoroutine
from typing import TYPE_CHECKING, Any, Protocol, TypeVar, cast

from redislab.compat import HidesOldNames
from redislab.i18n import tr, trc
from redislab.labs.core.arguments import check_moment
from redislab.labs.core.limits import check_duration
from redislab.worlds import progress
from redislab.worlds.base import NeedsLiveError, World, WorldRecord, check_seconds

if TYPE_CHECKING:
    from redislab.worlds.sim.world import SimWorld

T = TypeVar("T")
SnapshotT = TypeVar("SnapshotT")
SnapshotT_co = TypeVar("SnapshotT_co", covariant=True)

# The default polling interval of `wait_until`.
POLL_SECONDS = 0.05
_MIN_POLL_SECONDS = 0.001


class HasSnapshot(Protocol[SnapshotT_co]):
    """A lab, as the type of `self` that gives `wait_until` the lab's own snapshot type."""

    def snapshot(self) -> SnapshotT_co:
        """Query the nodes and return their current state."""


class TimedLab(metaclass=HidesOldNames):
    """The methods of `Lab` that deal with time."""

    @property
    def now(self) -> float:
        """The lab time: seconds since the lab started, virtual in "sim" and real elsewhere."""
        return self._world_record.now

    def run(self, coroutine: Coroutine[Any, Any, T], timeout: float | None = None) -> T:
        """Run a coroutine on the lab's event loop, and return its result.

        Raises:
            TimeoutError: The coroutine did not finish within `timeout` seconds of lab time.
        """
        argument: Any = coroutine
        if not iscoroutine(argument):
            raise TypeError(f"run takes a coroutine, `lab.run(work())`, not {argument!r}")
        try:
            world = self._world
            if timeout is not None and math.isnan(timeout):
                check_seconds(timeout, "timeout")
        except (RuntimeError, RuntimeWarning, TypeError, ValueError):
            coroutine.close()  # avoid the "never awaited" warning
            raise
        with progress.timed(tr("running a coroutine"), lambda: self.now):
            return world.run(coroutine, None if timeout == math.inf else timeout)

    def run_for(self, seconds: float) -> None:
        """Run the lab for a number of seconds. "sim" skips idle time, so it is usually faster.

        Raises:
            ValueError: The duration exceeds 30 days.
        """
        with self._running_for(seconds):
            self._world.run_for(seconds)

    def run_until(self, moment: float) -> None:
        """Run the lab until `now` reaches the given time, in seconds since the lab started.

        In "sim", the clock then shows exactly this time, whereas `run_for` may add rounding errors.
        """
        with self._running_until(moment):
            if moment > self.now:
                self._world.run_until(moment)

    def wait_until(
        self: HasSnapshot[SnapshotT],
        condition: Callable[[SnapshotT], object],
        timeout: float,
        *,
        every: float = POLL_SECONDS,
    ) -> SnapshotT:
        """Run the lab until a condition holds, and return the snapshot that satisfies it.

            lab.wait_until(lambda now: now.master.up, timeout=60)

        Args:
            condition: A function that takes a snapshot and returns whether to stop.
            timeout: Seconds after which to give up, at most 30 days.
            every: Seconds between two snapshots.

        Raises:
            TimeoutError: The condition did not hold in time. The message shows the last snapshot.
        """
        argument: Any = condition
        if not callable(argument):
            raise TypeError(
                "condition must be a function of a snapshot, such as `lambda now: now.master.up`,"
                f" not {argument!r}"
            )
        lab = cast("TimedLab", self)
        deadline = lab.now + check_duration(timeout, "timeout")
        check_seconds(every, "every")
        with progress.timed(tr("waiting for a condition"), lambda: lab.now, timeout):
            while True:
                before, snapshot = lab.now, self.snapshot()
                if condition(snapshot):
                    return snapshot
                if lab.now >= deadline:
                    raise TimeoutError(
                        f"the condition did not hold within {timeout:g} s; last seen: {snapshot}"
                    )
                # In "sim", a snapshot of nodes that are all down takes no time.
                step = every if lab.now > before else max(every, _MIN_POLL_SECONDS)
                lab.run_for(min(step, max(0.0, deadline - lab.now)))

    def after(self, seconds: float, action: Callable[..., object], *args: Any) -> None:
        """Schedule a function call after a delay: `lab.after(5, lab.pause, "redis-1")`.

        In "live" and "redis", the function runs in a thread. In "sim", it is called while the lab
        runs, for example during `run_for`, which can't return before the function has. So it may
        block, but if that holds up another such function, the run ends with a RuntimeError. If the
        function raises any other exception, the traceback is printed.

        Raises:
            TypeError: The action is not callable, such as the result of `lab.pause("redis-1")`.
        """
        argument: Any = action
        if not callable(argument):
            raise TypeError(
                "after takes seconds, a function and its arguments,"
                f" `lab.after(5, lab.pause, 'redis-1')`, not {argument!r}"
            )

        def run_action() -> None:
            try:
                context.run(action, *args)
            except NeedsLiveError:
                raise
            except Exception:
                if not self.closed:  # errors are expected once the lab is closed
                    traceback.print_exc()

        # Capture the context now, so the call does not inherit that of whatever is running then.
        context = copy_context()
        self._world.schedule(seconds, run_action)

    def clock(self) -> AbstractContextManager[None]:
        """Return a context manager that runs your own code on the lab's clock.

            with lab.clock():
                client.set("code", "1234", ex=60)
                time.sleep(61)  # returns at once in "sim"
                assert client.get("code") is None

        In "sim", `time.sleep` advances the simulation, and `time.time`, `time.monotonic`,
        `time.perf_counter` and `datetime.now` read its clock. That includes functions that a module
        has imported by name, but not one stored earlier in a local variable, an attribute or a
        default argument (`sched.scheduler()` is covered). `datetime` is covered in your own
        modules, but not in installed packages. Other threads keep the real clock, and get a
        RuntimeError if they use the lab, which the end of the block raises again if other code has
        caught it. In "live" and "redis" the lab's clock is the real one, so
        the block changes nothing.
        """
        world = self._world
        if world.name != "sim":
            return nullcontext()
        from redislab.worlds.sim.clock import ClientClock

        clock = ClientClock(cast("SimWorld", world), self.run_for)
        caller = sys._getframe(1)
        return clock.installed(caller.f_globals, caller.f_code)

    @property
    @abstractmethod
    def closed(self) -> bool:
        """Whether the lab is closed."""

    @abstractmethod
    def snapshot(self) -> Any:
        """Query the nodes and return their current state."""

    @property
    @abstractmethod
    def _world(self) -> World:
        """The world. Accessing it fails once the lab is closed."""

    @property
    @abstractmethod
    def _world_record(self) -> WorldRecord:
        """The world's read-only state, which is still available after the lab is closed."""

    def _running_for(self, seconds: float) -> progress.Progress:
        """Validate a duration, and return a context manager that shows the progress of the run."""
        return progress.timed(trc("progress", "running"), lambda: self.now, check_duration(seconds))

    def _running_until(self, moment: float) -> progress.Progress:
        """Like `_running_for`, for the duration until a lab time, which may be in the past."""
        check_moment(moment)
        span = 0.0 if moment <= self.now else moment - self.now
        check_duration(span, "the time until that moment")
        return self._running_for(span)
