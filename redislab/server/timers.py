"""Timers that drain pending socket reads before a timeout fires.

A process that was busy, stopped or starved of CPU wakes up to both unread replies and overdue
timers. The event loop may run the timers first: uvloop always does, and asyncio does when a signal
interrupts its wait. Replies that have already arrived would then count as timed out.
"""

import asyncio
from collections.abc import Callable
from functools import partial
from typing import Any, Final

# A timer that fires later than this indicates that the process was busy or stopped.
_LATE_THRESHOLD_S: Final = 0.05
# The first loop iterations read the sockets; the rest run the tasks that awaited the data.
_DRAIN_ITERATIONS: Final = 5


def after_reading(
    loop: asyncio.AbstractEventLoop, call: Callable[[], object], iterations: int = _DRAIN_ITERATIONS
) -> None:
    """Run a callback after all data that has already arrived has been read."""
    if iterations:
        loop.call_soon(after_reading, loop, call, iterations - 1)
    else:
        call()


def call_later(
    loop: asyncio.AbstractEventLoop,
    seconds: float,
    call: Callable[[], object],
    timer: Callable[..., asyncio.TimerHandle] | None = None,
    **options: Any,
) -> asyncio.TimerHandle:
    """Schedule a callback like `loop.call_later`, but drain pending reads first if it is late.

    Args:
        loop: The event loop.
        seconds: The delay.
        call: The callback.
        timer: The function that starts the timer; defaults to the loop's `call_later`.
        options: Keyword arguments for `timer`.
    """
    due = loop.time() + seconds
    handle: asyncio.TimerHandle

    def fire_timer() -> None:
        nonlocal handle
        fired = handle
        del handle  # it refers to this closure, so every timer would leave a reference cycle
        if loop.time() - due < _LATE_THRESHOLD_S:
            call()
        else:
            after_reading(loop, partial(_call_unless_cancelled, fired, call))

    handle = (timer or loop.call_later)(seconds, fire_timer, **options)
    return handle


def _call_unless_cancelled(handle: asyncio.TimerHandle, call: Callable[[], object]) -> None:
    if not handle.cancelled():
        call()
