"""Hold a redis-py client before a command. Every search that does so goes through this module.

A hook gets what the client is about to send, and holds the client for as long as it waits. It sits
above redis-py's retries (`intercept_calls`), where it sees what the application asked for, or below
them (`intercept_writes`), where it sees what Redis would get. Only the given client changes.
"""

from collections import deque
from collections.abc import Awaitable, Callable
from contextlib import ExitStack, suppress
from contextvars import ContextVar
from functools import partial
from typing import Any

from redis import ResponseError
from redis.asyncio import Redis, RedisCluster

from redislab.wire.requests import RequestParser

Call = tuple[Any, ...]
"""A command's name and arguments, or "PIPELINE" and the pipeline's commands."""
CallHook = Callable[[Call, Callable[[], Any]], Any]
Command = list[bytes]
Exchange = Callable[[list[Command]], Awaitable[list[Any]]]
"""Sends commands and returns their replies, with a `ResponseError` for an error reply."""

# An asyncio cluster client sends these as a pipeline with one command per slot.
_SPLIT_COMMANDS = {"delete": "DEL", "exists": "EXISTS", "touch": "TOUCH", "unlink": "UNLINK"}
_IS_SPLITTING = ContextVar("is_splitting", default=False)


def intercept_calls(client: Any, hook: CallHook) -> ExitStack:
    """Make each command or pipeline of a client return `hook(call, send)`, where `send()` runs it.

    The client is blocking or asyncio, and one that has a hook already keeps that one. The result is
    a context manager that removes the new hook.
    """

    def original(name: str) -> Callable[..., Any]:
        # Looked up at each call, because an attached lab may confine the client later.
        return lambda *args, **options: getattr(type(client), name)(client, *args, **options)

    make_pipeline = original("pipeline")
    methods = {
        "execute_command": _hooked(original("execute_command"), hook),
        "pipeline": lambda *args, **options: _hook_pipeline(make_pipeline(*args, **options), hook),
    }
    if isinstance(client, RedisCluster):
        for name, command in _SPLIT_COMMANDS.items():
            methods[name] = _hooked(partial(_split, original(name)), hook, command)
    removal = ExitStack()
    for name in methods.keys() - vars(client).keys():
        setattr(client, name, methods[name])
        removal.callback(delattr, client, name)
    return removal


def intercept_writes(
    client: Redis, hook: Callable[[list[Command], Exchange], Awaitable[list[Any] | None]]
) -> None:
    """Make an asyncio client that has not connected await `hook(commands, exchange)` at each write.

    That includes handshakes and retries. If the hook returns None, the write goes ahead. It may
    instead send the commands itself, with `exchange`, and return the replies for redis-py to read.
    """
    base: Any = client.connection_pool.connection_class

    class Intercepted(base):  # type: ignore[misc]
        def __init__(self, **options: Any) -> None:
            super().__init__(**options)
            self.unread: deque[Any] = deque()

        async def send_packed_command(self, command: Any, check_health: bool = True) -> None:
            packed = command if isinstance(command, bytes) else b"".join(command)
            replies = await hook(RequestParser().feed(packed), self.exchange)
            if replies is None:
                await super().send_packed_command(command, check_health)
            else:
                self.unread.extend(replies)

        async def read_response(self, *args: Any, **options: Any) -> Any:
            if not self.unread:
                return await super().read_response(*args, **options)
            if isinstance(reply := self.unread.popleft(), ResponseError):
                raise reply
            return reply

        async def exchange(self, commands: list[Command]) -> list[Any]:
            await super().send_packed_command(self.pack_commands(commands), check_health=False)
            replies = []
            for _ in commands:
                try:
                    replies.append(await super().read_response())
                except ResponseError as error:
                    replies.append(error)
            return replies

    client.connection_pool.connection_class = Intercepted


def _hooked(method: Callable[..., Any], hook: CallHook, *prefix: str) -> Callable[..., Any]:
    return lambda *args, **options: hook((*prefix, *args), partial(method, *args, **options))


def _hook_pipeline(pipeline: Any, hook: CallHook) -> Any:
    if _IS_SPLITTING.get():
        return pipeline
    execute, enqueue = pipeline.execute, pipeline.execute_command
    is_cluster = not hasattr(pipeline, "immediate_execute_command")
    queued: list[Call] = []

    def record(*args: Any, **options: Any) -> Any:
        queued.append(args)
        return enqueue(*args, **options)

    def run(*args: Any, **options: Any) -> Any:
        commands = [*queued] if is_cluster else [each for each, _ in pipeline.command_stack]
        queued.clear()
        return hook(("PIPELINE", *commands), partial(execute, *args, **options))

    pipeline.execute = run
    if is_cluster:  # which doesn't expose its commands
        pipeline.execute_command = record
    else:  # for WATCH, and the reads that follow it
        pipeline.immediate_execute_command = _hooked(pipeline.immediate_execute_command, hook)
    return pipeline


async def _split(method: Callable[..., Awaitable[Any]], *keys: Any) -> Any:
    """Run one of the `_SPLIT_COMMANDS`, and hide the pipeline that carries it from the hook."""
    token = _IS_SPLITTING.set(True)
    try:
        return await method(*keys)
    finally:
        with suppress(ValueError):  # a call that is closed by force ends in another context
            _IS_SPLITTING.reset(token)
