"""Run the user's callables: each actor in a thread, and all coroutines on one event loop."""

import asyncio
import inspect
import threading
from collections.abc import Awaitable, Callable, Sequence
from concurrent.futures import Future
from contextlib import suppress
from functools import cache
from queue import SimpleQueue
from typing import Any

LETTERS = "abc"
_BLOCKED_LOOP_MESSAGE = (
    "find_race would block the event loop that your async code needs. In async code, write"
    " `await find_race_async(...)`"
)
_OTHER_LOOP_MESSAGE = (
    "an async client belongs to another event loop. Create it in `setup`, or call"
    " `await find_race_async(...)` on the loop that it belongs to"
)


class EventLoopError(RuntimeError):
    """Async code can't run where it was asked to, which says nothing about any order."""


class Caller:
    """Calls functions, and awaits what they return if that is awaitable.

    Args:
        loop: The loop for coroutines, or None for one that all searches share.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop | None) -> None:
        self._loop = loop
        self._blocks_a_loop = False
        with suppress(RuntimeError):
            self._blocks_a_loop = asyncio.get_running_loop().is_running()

    def call(self, function: Callable[..., object], *arguments: object) -> object:
        """Return the function's result.

        Raises:
            EventLoopError: The function is async, and can't use its event loop.
        """
        result = function(*arguments)
        if not inspect.isawaitable(result):
            return result
        if self._blocks_a_loop:
            if inspect.iscoroutine(result):
                result.close()
            raise EventLoopError(_BLOCKED_LOOP_MESSAGE)
        loop = self._loop or _shared_loop()
        try:
            return asyncio.run_coroutine_threadsafe(_awaited(result), loop).result()
        except RuntimeError as error:
            signs = ("different loop", "different event loop", "Event loop is closed")
            if any(sign in str(error) for sign in signs):
                raise EventLoopError(_OTHER_LOOP_MESSAGE) from error
            raise


class Actor:
    """A callable with a thread of its own, so that thread-local connections last for all orders.

    The thread is a daemon, unlike an executor's, so an actor that hangs can't keep Python running.

    Attributes:
        name: Its name in tables and diagrams.
    """

    def __init__(self, name: str, function: Callable[[], object], caller: Caller) -> None:
        self.name = name
        self._function, self._caller = function, caller
        self._runs: SimpleQueue[Future[object] | None] = SimpleQueue()
        self._thread = threading.Thread(target=self._serve, name=f"redislab-{name}", daemon=True)
        self._thread.start()

    def start(self) -> Future[object]:
        """Call the function once, and return its future outcome."""
        outcome: Future[object] = Future()
        self._runs.put(outcome)
        return outcome

    def close(self) -> None:
        """End the thread once the function has returned, and wait briefly for that."""
        self._runs.put(None)
        self._thread.join(0.5)

    def _serve(self) -> None:
        while (outcome := self._runs.get()) is not None:
            try:
                outcome.set_result(self._caller.call(self._function))
            except BaseException as error:  # pytest.fail() raises no Exception
                outcome.set_exception(error)


def names_of(functions: Sequence[Any]) -> list[str]:
    """Return a distinct name for each actor, with the letter that stands for it in an order."""
    names = [getattr(getattr(each, "func", each), "__name__", "") for each in functions]
    return [
        f"{name if name.isidentifier() else 'actor'} ({letter})"
        for name, letter in zip(names, LETTERS, strict=False)
    ]


async def _awaited(awaitable: Awaitable[object]) -> object:
    return await awaitable


@cache
def _shared_loop() -> asyncio.AbstractEventLoop:
    """Return a loop that is never closed, because a module-level client stays bound to it."""
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, name="redislab-actors", daemon=True).start()
    return loop
