"""Record each request's calls to the cache and the database, and hold them back on demand.

A context variable says which request is running, so the application's code passes nothing along,
and a task that it starts belongs to the same request.
"""

import asyncio
import sys
from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any

from redislab import unmocked
from redislab.caching.interception import Call, intercept_calls
from redislab.caching.requests import Request, Step
from redislab.caching.written_keys import WrittenKeys

BeforeStep = Callable[[Request, Step], Awaitable[object]]


@dataclass(slots=True, eq=False)
class Trace:
    """What the steps of one request need to know.

    Attributes:
        request: The request.
        now: Returns the lab time.
        on_step: Called with the request in the task that takes a step.
        pauses: The seconds to stall before each step.
        before_step: Awaited before each step.
        is_warmup: Whether the request only fills the cache, so that its queries cost nothing.
        crash_before: The index of the first step that is never sent, or None.
        has_crashed: Whether the request has reached that step.
        written: Collects the keys that the request writes.
    """

    request: Request
    now: Callable[[], float]
    on_step: Callable[[Request], None]
    pauses: tuple[float, ...] = ()
    before_step: BeforeStep | None = None
    is_warmup: bool = False
    crash_before: int | None = None
    has_crashed: bool = False
    written: WrittenKeys | None = None


CURRENT_TRACE: ContextVar[Trace | None] = ContextVar("trace", default=None)


async def take_step[T](
    target: str,
    arguments: tuple[Any, ...],
    call: Callable[[], Awaitable[T]],
    *,
    is_on_replica: bool = False,
) -> T:
    """Await `call()` as a step of the running request, if there is one."""
    trace = CURRENT_TRACE.get()
    if trace is None:
        return await call()
    request, step = trace.request, Step(target, arguments, is_on_replica=is_on_replica)
    index = len(request.steps)
    if index == trace.crash_before:
        # Unwinding frees what would have died with the process, such as an asyncio lock.
        trace.has_crashed = True
        raise asyncio.CancelledError
    request.steps.append(step)
    trace.on_step(request)
    if index < len(trace.pauses) and trace.pauses[index]:
        await unmocked.asyncio_sleep(trace.pauses[index])
    if trace.before_step is not None:
        await trace.before_step(request, step)
    step.started = trace.now()
    try:
        step.result = result = await call()
    except BaseException as error:
        step.error = type(error).__name__
        raise
    finally:
        step.ended = trace.now()
    return result


def trace_client(client: Any, target: str) -> None:
    """Make the commands and pipelines of an asyncio redis-py client count as steps."""

    def hook[T](call: Call, send: Callable[[], Awaitable[T]]) -> Awaitable[T]:
        if (trace := CURRENT_TRACE.get()) is not None and trace.written is not None:
            trace.written.add(client, call)
        step = take_step(target, call, send)
        # Name the step after its command and its caller, for Python's "never awaited" warning.
        caller = sys._getframe(2)
        while caller.f_back and caller.f_globals.get("__name__", "").startswith("redis."):
            caller = caller.f_back
        name = f"{call[0] if call else ''} in {caller.f_code.co_name}(), line {caller.f_lineno}"
        step.__qualname__ = name  # type: ignore[attr-defined]
        return step

    intercept_calls(client, hook)
