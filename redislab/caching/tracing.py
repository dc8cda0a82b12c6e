"""Record each request's calls to the cache and the database, and hold them back on demand.

A context variable says which request is running, so the application's code passes nothing along,
and a task that it starts belongs to the same request.
"""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any, TypeVar

from redis.asyncio import RedisCluster

from redislab.caching.requests import Request, Step

T = TypeVar("T")
BeforeStep = Callable[[Request, Step], Awaitable[object]]

# A cluster client sends these as a pipeline with one command per slot, and adds up the replies.
_SPLIT_COMMANDS = {"delete": "DEL", "exists": "EXISTS", "touch": "TOUCH", "unlink": "UNLINK"}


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
    """

    request: Request
    now: Callable[[], float]
    on_step: Callable[[Request], None]
    pauses: tuple[float, ...] = ()
    before_step: BeforeStep | None = None
    is_warmup: bool = False
    crash_before: int | None = None
    has_crashed: bool = False


CURRENT_TRACE: ContextVar[Trace | None] = ContextVar("trace", default=None)


async def take_step(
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
        await asyncio.sleep(trace.pauses[index])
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
    if "execute_command" in vars(client):  # a second application shares the client
        return
    _trace_commands(client, "execute_command", target)
    if isinstance(client, RedisCluster):
        for method, command in _SPLIT_COMMANDS.items():
            _trace_split_command(client, method, command, target)
    make_pipeline = client.pipeline

    def pipeline(*args: Any, **kwargs: Any) -> Any:
        made = make_pipeline(*args, **kwargs)
        execute, enqueue = made.execute, made.execute_command
        queued: list[tuple[Any, ...]] = []

        def traced_enqueue(*arguments: Any, **options: Any) -> Any:
            queued.append(arguments)
            return enqueue(*arguments, **options)

        def traced_execute(*args: Any, **kwargs: Any) -> Awaitable[Any]:
            commands = [each for each, _ in getattr(made, "command_stack", ())] or [*queued]
            queued.clear()
            step = take_step(target, ("PIPELINE", *commands), lambda: execute(*args, **kwargs))
            return _named(step, "PIPELINE")

        made.execute = traced_execute
        if hasattr(made, "immediate_execute_command"):  # WATCH, and the reads that follow it
            _trace_commands(made, "immediate_execute_command", target)
        else:  # a cluster's pipeline, which doesn't expose its commands
            made.execute_command = traced_enqueue
        return made

    client.pipeline = pipeline


def _trace_commands(owner: Any, method: str, target: str) -> None:
    execute = getattr(owner, method)

    def traced(*arguments: Any, **options: Any) -> Awaitable[Any]:
        step = take_step(target, arguments, lambda: execute(*arguments, **options))
        return _named(step, arguments[0] if arguments else "")

    setattr(owner, method, traced)


def _trace_split_command(client: Any, method: str, command: str, target: str) -> None:
    """Record the command that the caller gave, instead of the pipeline that carries it."""
    execute = getattr(client, method)

    async def untraced(keys: tuple[Any, ...]) -> Any:
        token = CURRENT_TRACE.set(None)
        try:
            return await execute(*keys)
        finally:
            with suppress(ValueError):  # a call that is closed by force ends in another context
                CURRENT_TRACE.reset(token)

    def traced(*keys: Any) -> Awaitable[Any]:
        return _named(take_step(target, (command, *keys), lambda: untraced(keys)), command)

    setattr(client, method, traced)


def _named(step: Coroutine[Any, Any, T], command: object) -> Awaitable[T]:
    """Name a step after its command and its caller, for Python's "never awaited" warning."""
    caller = sys._getframe(2)
    while caller.f_back and caller.f_globals.get("__name__", "").startswith("redis."):
        caller = caller.f_back
    name = f"{command} in {caller.f_code.co_name}(), line {caller.f_lineno}"
    step.__qualname__ = name  # type: ignore[attr-defined]
    return step
