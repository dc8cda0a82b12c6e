"""Timers for whoever judges others by a clock: what has come is read first.

A program that was busy, stopped or starved of its processor finds two things at once: replies in
its sockets, and timers that are long due. Event loops may run the timers first: uvloop always does,
and asyncio does when a signal has ended its wait. Replies that have come would count as missing.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from typing import Any, Final

# A timer that goes off later than this tells of a program that was busy or stopped.
_LATE_S: Final = 0.05
# In the first turns of the loop sockets are read, in the others those have their turn who waited.
_TURNS: Final = 5


def after_reading(
    loop: asyncio.AbstractEventLoop, call: Callable[[], object], turns: int = _TURNS
) -> None:
    """Call something once everything that has come by now was read."""
    if turns:
        loop.call_soon(after_reading, loop, call, turns - 1)
    else:
        call()


def call_later(
    loop: asyncio.AbstractEventLoop,
    seconds: float,
    call: Callable[[], object],
    timer: Callable[..., asyncio.TimerHandle] | None = None,
    **options: Any,
) -> asyncio.TimerHandle:
    """`loop.call_later`; a call that comes late comes after what is to be read.

    Args:
        loop: the loop.
        seconds: how long to wait.
        call: what is called then.
        timer: what starts a timer; None is the loop's own `call_later`.
        options: for that.
    """
    due = loop.time() + seconds
    handle: asyncio.TimerHandle

    def run() -> None:
        nonlocal handle
        mine = handle
        del handle  # which holds this function: every timer would leave a cycle to the collector
        if loop.time() - due < _LATE_S:
            call()
        else:
            after_reading(loop, partial(_unless_cancelled, mine, call))

    handle = (timer or loop.call_later)(seconds, run, **options)
    return handle


def _unless_cancelled(handle: asyncio.TimerHandle, call: Callable[[], object]) -> None:
    if not handle.cancelled():
        call()
