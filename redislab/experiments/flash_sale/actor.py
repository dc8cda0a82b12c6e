"""Run a request on a redis-py client whose connections stop before each command.

A step is one command, or everything from MULTI to EXEC, because Redis runs none of a transaction
before its EXEC. A pipeline without a transaction has a step for each command. The faults happen in
the connection, below redis-py's retries, so that its own error handling runs.

A request that uses `asyncio.gather` or starts tasks has several steps ready, and any can be next.
"""

import asyncio
import inspect
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from typing import Any

import redis

from redislab.caching.interception import Command, Exchange, intercept_writes
from redislab.experiments.flash_sale.runs import SERVER, Run, Step
from redislab.i18n import tr, trc

Function = Callable[..., Awaitable[Any]]

# These don't touch the data, so their order makes no difference.
_HOUSEKEEPING = frozenset({b"AUTH", b"CLIENT", b"HELLO", b"PING", b"SCRIPT", b"SELECT", b"UNWATCH"})
_REPLY_LENGTH_MAX = 40
# The event loop's iterations for a result to pass through nested tasks, and lead to a new command.
_SETTLE_ITERATIONS = 8


class _Crash(BaseException):
    """Ends a request. Its `finally` blocks run, but they can't send anything."""


class Actor:
    """One application process, which sends a command only when `advance` lets it.

    Args:
        name: Its name in a run's steps.
        client: An asyncio client that has not connected yet. The actor takes it over.
    """

    def __init__(self, name: str, client: Any) -> None:
        self.name = name
        self._client = client
        self._run = Run()
        self._task: asyncio.Task[None] | None = None
        self._turns: dict[asyncio.Future[str], list[Command]] = {}
        self._in_flight = 0
        self._changed = asyncio.Event()
        self._has_crashed = False
        self._kept_fault: str | None = None
        get_connection = client.connection_pool.get_connection

        async def connect(*args: Any, **options: Any) -> Any:
            with self._using_network():
                return await get_connection(*args, **options)

        # A task that is still connecting has a step to come, which no hook has seen yet.
        client.connection_pool.get_connection = connect
        intercept_writes(client, self._send_steps)

    @property
    def ready_steps(self) -> int:
        """The number of steps that the request could take next."""
        return len(self._turns)

    async def start(self, run: Run, function: Function, arguments: tuple[Any, ...]) -> None:
        """Run a new request up to its first command, and record its steps in `run`."""
        self._run, self._has_crashed, self._kept_fault = run, False, None
        self._task = asyncio.create_task(self._request(function, arguments))
        await self._until_stopped()

    async def advance(self, fault: str = "", index: int = 0) -> None:
        """Take a ready step, with a "crash", a "lost reply" or no fault, and run up to the next."""
        if fault == "crash":
            self._record("", trc("request", "crashes"))
            self._crash()
        else:
            # The order in which steps get ready depends on which connections are open already.
            turn = sorted(self._turns, key=self._turns.__getitem__)[index]
            del self._turns[turn]
            turn.set_result(fault)
        await self._until_stopped()

    async def stop(self) -> None:
        """End the request wherever it is, and close its connections."""
        self._crash()
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)
        await self._client.connection_pool.disconnect()

    def _crash(self) -> None:
        self._has_crashed = True
        while self._turns:
            turn, _ = self._turns.popitem()
            if not turn.cancelled():
                turn.set_result("crash")

    async def _until_stopped(self) -> None:
        """Wait until the request has ended or waits for a turn, and so do its other tasks."""
        assert self._task is not None
        self._changed.set()
        while self._changed.is_set():
            self._changed.clear()
            if self._in_flight or not (self._turns or self._task.done()):
                await self._changed.wait()
            else:
                for _ in range(_SETTLE_ITERATIONS):
                    await asyncio.sleep(0)
        if self._task.done():
            self._task.result()  # raises the function's own errors

    @contextmanager
    def _using_network(self) -> Iterator[None]:
        self._in_flight += 1
        self._changed.set()
        try:
            yield
        finally:
            self._in_flight -= 1
            self._changed.set()

    async def _request(self, function: Function, arguments: tuple[Any, ...]) -> None:
        try:
            result = await function(self._client, *arguments)
            if inspect.iscoroutine(result):
                result.close()
                raise TypeError("the function returned a coroutine: is an `await` missing?")
            if not self._has_crashed:
                self._run.answers[self.name] = bool(result)
                self._record("", trc("request", "returns {value!r}", value=result))
        except _Crash, BaseExceptionGroup:  # a TaskGroup wraps the crash
            if not self._has_crashed:
                raise
            await self._client.connection_pool.disconnect()
        except (redis.ConnectionError, redis.TimeoutError) as error:
            self._record("", trc("request", "raises {exception}", exception=type(error).__name__))
        finally:
            self._changed.set()

    async def _send_steps(self, commands: list[Command], exchange: Exchange) -> list[Any]:
        """Send each step in its turn, and return all the replies."""
        replies = []
        for step in _steps_in(commands):
            needs_turn = step[0][0].upper() not in _HOUSEKEEPING
            fault = await self._wait_for_turn(step) if needs_turn else ""
            with self._using_network():
                replies += await exchange(step)
            if needs_turn:
                self._finish_step(step, replies[-1], fault)
        return replies

    async def _wait_for_turn(self, commands: list[Command]) -> str:
        if self._has_crashed:
            raise _Crash
        fault, self._kept_fault = self._kept_fault, None
        if fault is None:
            turn: asyncio.Future[str] = asyncio.get_running_loop().create_future()
            self._turns[turn] = commands
            self._changed.set()
            try:
                fault = await turn
            finally:
                self._turns.pop(turn, None)  # the request may have canceled this step
        if fault == "crash":
            raise _Crash
        return fault

    def _finish_step(self, commands: list[Command], reply: Any, fault: str) -> None:
        if isinstance(reply, redis.exceptions.NoScriptError):
            # Only the first run has to load a script, and all runs must have the same steps.
            self._kept_fault = fault
            return
        sent = ", ".join(map(_command_text, commands))
        self._record(SERVER, f"{sent} -> {_reply_text(reply):.{_REPLY_LENGTH_MAX}}")
        if fault:
            self._record("", tr("the reply is lost"))
            raise redis.ConnectionError("Connection closed by server.")

    def _record(self, target: str, text: str) -> None:
        self._run.steps.append(Step(self.name, target, text))


def _steps_in(commands: list[Command]) -> Iterator[list[Command]]:
    """Split what redis-py sends at once into steps."""
    step: list[Command] = []
    for command in commands:
        step.append(command)
        if step[0][0].upper() != b"MULTI" or step[-1][0].upper() == b"EXEC":
            yield step
            step = []
    if step:
        yield step


def _command_text(command: Command) -> str:
    words = [each.decode(errors="replace") for each in command]
    return f"{words[0]} <script>" if words[0].upper().startswith("EVAL") else " ".join(words)


def _reply_text(reply: Any) -> str:
    if isinstance(reply, list):
        return f"[{', '.join(map(_reply_text, reply))}]"
    return "nil" if reply is None else str(reply)
