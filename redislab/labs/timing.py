"""The part of every lab that lets time pass, and that runs a user's code on the lab's clock."""

from __future__ import annotations

import math
import sys
import traceback
from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine
from contextlib import AbstractContextManager, nullcontext
from contextvars import copy_context
from inspect import iscoroutine
from typing import TYPE_CHECKING, Any, TypeVar, cast

from redislab.labs.arguments import check_moment
from redislab.labs.limits import check_duration
from redislab.worlds import progress
from redislab.worlds.base import Record, World, check_span

if TYPE_CHECKING:
    from redislab.worlds.sim.world import SimWorld

T = TypeVar("T")

# How often `wait_until` looks.
LOOK_SECONDS = 0.05
_LEAST_LOOK_SECONDS = 0.001


class TimedLab(ABC):
    """The methods of `Lab` that deal with time."""

    @property
    def now(self) -> float:
        """Seconds since the lab began: virtual ones in "sim", real ones elsewhere."""
        return self._record.now

    def run(self, coroutine: Coroutine[Any, Any, T], timeout: float | None = None) -> T:
        """Run a coroutine on the lab's loop, and return its result.

        Raises:
            TimeoutError: The coroutine was not done within `timeout` seconds of the lab's clock.
        """
        argument: Any = coroutine
        if not iscoroutine(argument):
            raise TypeError(f"run takes a coroutine, `lab.run(work())`, not {argument!r}")
        try:
            world = self._world
            if timeout is not None and math.isnan(timeout):
                check_span(timeout, "timeout")
        except (RuntimeError, RuntimeWarning, TypeError, ValueError):
            coroutine.close()  # else Python complains that nobody has awaited it
            raise
        with progress.timed("running a coroutine", lambda: self.now):
            return world.run(coroutine, None if timeout == math.inf else timeout)

    def run_for(self, seconds: float) -> None:
        """Let this many seconds pass. "sim" takes only as long as its nodes have work to do.

        Raises:
            ValueError: It is more than 30 days.
        """
        with self._running_for(seconds):
            self._world.run_for(seconds)

    def run_until(self, moment: float) -> None:
        """Let time pass until the lab's clock shows a moment, in seconds since the lab began.

        In "sim" the clock then shows exactly this moment, while adding a span to `now` may round.
        """
        with self._running_until(moment):
            if moment > self.now:
                self._world.run_until(moment)

    def wait_until(
        self, condition: Callable[[Any], bool], timeout: float, *, every: float = LOOK_SECONDS
    ) -> Any:
        """Let time pass until a condition holds, and return the snapshot for which it does.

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
                "condition is a function of a snapshot, `lambda now: now.master.up`,"
                f" not {argument!r}"
            )
        ends = self.now + check_duration(timeout, "timeout")
        check_span(every, "every")
        with progress.timed("waiting for a condition", lambda: self.now, timeout):
            while True:
                before, snapshot = self.now, self.snapshot()
                if condition(snapshot):
                    return snapshot
                if self.now >= ends:
                    raise TimeoutError(
                        f"the condition did not hold within {timeout:g} s; last seen: {snapshot}"
                    )
                # In "sim", a snapshot of nodes that are all down takes no time.
                step = every if self.now > before else max(every, _LEAST_LOOK_SECONDS)
                self.run_for(min(step, max(0.0, ends - self.now)))

    def after(self, seconds: float, action: Callable[..., object], *args: Any) -> None:
        """Call a function after some seconds: `lab.after(5, lab.pause, "redis-1")`.

        The function may do whatever a cell may do, and may wait. In "sim" it is called while time
        passes, in the middle of `run_for` for example. Elsewhere it runs in a thread. If it fails,
        its traceback is printed.

        Raises:
            TypeError: The action is not a function; `lab.pause("redis-1")` is the result of a call.
        """
        argument: Any = action
        if not callable(argument):
            raise TypeError(
                "after takes seconds, a function and its arguments,"
                f" `lab.after(5, lab.pause, 'redis-1')`, not {argument!r}"
            )

        def act() -> None:
            try:
                context.run(action, *args)
            except Exception:
                if not self.closed:  # else it was closed meanwhile
                    traceback.print_exc()

        # What is under way by then is none of its business.
        context = copy_context()
        self._world.put_off(seconds, act)

    def clock(self) -> AbstractContextManager[None]:
        """Run your own code on the lab's clock, within a `with` block.

            with lab.clock():
                client.set("code", "1234", ex=60)
                time.sleep(61)  # returns at once in "sim"
                assert client.get("code") is None

        In "sim", `time.sleep` lets the simulation run, and `time.time`, `time.monotonic`,
        `time.perf_counter` and `datetime.now` read its clock. That includes functions that a module
        has imported by name, but not one stored earlier in a local variable, an attribute or a
        default argument (`sched.scheduler()` is covered). Other threads keep the real clock, and
        get a RuntimeError if they use the lab. In "live" and "redis" the lab's clock is the real
        one, so the block changes nothing.
        """
        world = self._world
        if world.name != "sim":
            return nullcontext()
        from redislab.worlds.sim.clock import ClientClock

        clock = ClientClock(cast("SimWorld", world), self.run_for)
        return clock.installed(sys._getframe(1).f_globals)

    @property
    @abstractmethod
    def closed(self) -> bool:
        """Whether the lab is closed."""

    @abstractmethod
    def snapshot(self) -> Any:
        """What the nodes report about themselves now."""

    @property
    @abstractmethod
    def _world(self) -> World:
        """The world, as long as the lab is open."""

    @property
    @abstractmethod
    def _record(self) -> Record:
        """What is known of the world, also when the lab is closed."""

    def _running_for(self, seconds: float) -> progress.Progress:
        """Validate a span that is about to pass, and return the block that shows its progress."""
        return progress.timed("running", lambda: self.now, check_duration(seconds))

    def _running_until(self, moment: float) -> progress.Progress:
        """The same for the span up to a moment, which may be in the past."""
        check_moment(moment)
        span = 0.0 if moment <= self.now else moment - self.now
        check_duration(span, "the time until that moment")
        return self._running_for(span)
