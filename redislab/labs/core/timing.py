"""Run, wait and schedule in lab time, with checked arguments and progress. `Lab` documents them."""

from __future__ import annotations

import math
import traceback
from collections.abc import Callable, Coroutine, Sequence
from contextvars import copy_context
from inspect import iscoroutine
from typing import TYPE_CHECKING, Any, Protocol

from redislab.i18n import tr, trc
from redislab.labs.core.arguments import check_moment
from redislab.labs.core.limits import check_duration
from redislab.labs.core.timeouts import describe_condition, timed_out
from redislab.worlds import progress
from redislab.worlds.base import NeedsLiveError, check_seconds

if TYPE_CHECKING:
    from redislab.labs.lab import Lab


# The default polling interval of `wait_until`.
POLL_SECONDS = 0.05
_MIN_POLL_SECONDS = 0.001


class HasSnapshot[SnapshotT](Protocol):
    """A lab, as the type of `self` that gives `wait_until` the lab's own snapshot type."""

    def snapshot(self) -> SnapshotT:
        """Query the nodes and return their current state."""


def run[T](lab: Lab, coroutine: Coroutine[Any, Any, T], timeout: float | None) -> T:
    """Run a coroutine on the lab's event loop."""
    argument: Any = coroutine
    if not iscoroutine(argument):
        raise TypeError(f"run takes a coroutine, `lab.run(work())`, not {argument!r}")
    try:
        world = lab.backend
        if timeout is not None and math.isnan(timeout):
            check_seconds(timeout, "timeout")
    except RuntimeError, TypeError, ValueError:
        coroutine.close()  # avoid the "never awaited" warning
        raise
    with progress.timed(tr("running a coroutine"), lambda: lab.now):
        return world.run(coroutine, None if timeout == math.inf else timeout)


def wait_until(lab: Lab, condition: Callable[[Any], object], timeout: float, every: float) -> Any:
    """Run the lab until a snapshot satisfies a condition, and return that snapshot."""
    argument: Any = condition
    if not callable(argument):
        raise TypeError(
            "condition must be a function of a snapshot, such as `lambda now: now.master.up`,"
            f" not {argument!r}"
        )
    deadline = lab.now + check_duration(timeout, "timeout")
    check_seconds(every, "every")
    with progress.timed(tr("waiting for a condition"), lambda: lab.now, timeout):
        while True:
            before, snapshot = lab.now, lab.snapshot()
            if condition(snapshot):
                return snapshot
            if lab.now >= deadline:
                problem = f"the condition did not hold within {timeout:g} s"
                raise timed_out(
                    f"{problem}: {describe_condition(condition)}".rstrip(": "), snapshot
                )
            # In "sim", a snapshot of nodes that are all down takes no time.
            step = every if lab.now > before else max(every, _MIN_POLL_SECONDS)
            lab.run_for(min(step, max(0.0, deadline - lab.now)))


def after(lab: Lab, seconds: float, action: Callable[..., object], args: Sequence[Any]) -> None:
    """Schedule a call in the caller's context."""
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
            if not lab.closed:  # errors are expected once the lab is closed
                traceback.print_exc()

    # Capture the context now, so the call does not inherit that of whatever is running then.
    context = copy_context()
    lab.backend.schedule(seconds, run_action)


def running_for(lab: Lab, seconds: float) -> progress.Progress:
    """Validate a duration, and return a context manager that shows the progress of the run."""
    return progress.timed(trc("progress", "running"), lambda: lab.now, check_duration(seconds))


def running_until(lab: Lab, moment: float) -> progress.Progress:
    """Like `running_for`, for the duration until a lab time, which may be in the past."""
    check_moment(moment)
    span = 0.0 if moment <= lab.now else moment - lab.now
    check_duration(span, "the time until that moment")
    return running_for(lab, span)
