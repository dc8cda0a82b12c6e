"""Pace asyncio tasks, and cancel them reliably.

A task can miss a cancellation, because a library or a reader's code may catch it. A client's loop
then keeps running after `cancel`, and code that waits for it would hang.
"""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from redislab import unmocked

# The interval between repeated cancellations.
CANCEL_INTERVAL_SECONDS = 0.05


async def repeat(action: Callable[[], Awaitable[None]], interval: float) -> None:
    """Run an action every `interval` seconds until canceled, without catching up after a delay."""
    loop = asyncio.get_running_loop()
    due = loop.time()
    while True:
        await action()
        due = max(due + interval, loop.time())
        await unmocked.asyncio_sleep(due - loop.time())


async def cancel_task(task: asyncio.Task[Any]) -> None:
    """Cancel a task repeatedly until it ends; re-raise any other exception from it."""
    await _cancel({task})
    if not task.cancelled():
        task.result()


async def cancel_tasks(tasks: set[asyncio.Task[Any]]) -> None:
    """Cancel tasks repeatedly until all have ended, ignoring their exceptions."""
    await _cancel(tasks)
    await asyncio.gather(*tasks, return_exceptions=True)


async def _cancel(tasks: set[asyncio.Task[Any]]) -> None:
    """Cancel the tasks every `CANCEL_INTERVAL_SECONDS` until all of them have ended."""
    pending = tasks
    while pending:
        for task in pending:
            task.cancel()
        _, pending = await asyncio.wait(pending, timeout=CANCEL_INTERVAL_SECONDS)
