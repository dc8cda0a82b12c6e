"""Exercise sheet grading: the student's side of an application, which runs `get` and `update`.

The functions run on an event loop of their own, in step with the lab of `application_host.py`.
`cache` is a stock asyncio redis-py client whose bytes go to that lab, and `db` forwards its queries
there. So the rows, the records and the verdict are out of the student's reach.
"""

import asyncio
import inspect
import random
import reprlib
import sys
import traceback
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import closing
from contextvars import ContextVar
from itertools import count
from types import FrameType
from typing import Any, Protocol

import redis
import redis.asyncio

from redislab import redis_adapter
from redislab.caching.database import DatabaseBusyError
from redislab.caching.guard import check_coroutine_function
from redislab.caching.process_state import with_own_state
from redislab.i18n import tr
from redislab.sheets.bridge.messages import LimitExceededError, describe_error
from redislab.sheets.bridge.shared_state import SharedState
from redislab.worlds.common import stock_async_client
from redislab.worlds.sim.loop import SimLoop

Function = Callable[..., Awaitable[Any]]
Exchange = Callable[[list[Any], float | None], list[Any] | None]

# After this many iterations at one instant, time advances, so polling with `sleep(0)` works.
_ROUNDS_MAX = 12
# A canceled task may await again in each of its `finally` blocks.
_CANCELLATIONS_MAX = 10
_CLIENT_OPTIONS = {
    "decode_responses": True,
    "protocol": 2,
    "socket_timeout": None,
    "max_connections": 10_000,
}
_REQUEST: ContextVar[int] = ContextVar("request", default=0)


class Run(Protocol):
    """What this module needs of the call in `standins.py`."""

    now: float
    stopped: str

    def trace(self, frame: FrameType, event: str, _: Any) -> Any:
        """Count the student's lines."""


def serve(
    run: Run,
    factory: Callable[[], Any],
    exchange: Exchange,
    servers: int,
    *,
    on_shared: Callable[[str], None] | None,
) -> None:
    """Run the functions that `factory` returns, until the lab has no more requests.

    Args:
        run: The call, with its clock and its limits.
        factory: The student's answer. It is called once for each application server.
        exchange: `ApplicationHost.exchange`.
        servers: The number of application servers.
        on_shared: Called with the place where the servers share state. None doesn't look for any.

    Raises:
        TypeError: The answer doesn't return a `get` and an `update`.
        LimitExceededError: The code had to be stopped.
    """
    outer_state = random.getstate()
    random.seed(0)  # grading twice gives the same grade
    try:
        functions = [_functions_of(factory) for _ in range(servers)]
        with closing(_Loop(run)) as loop, closing(_Application(loop, functions)) as application:
            shared = None
            if on_shared and servers > 1:
                classes = Database, redis.asyncio.Redis
                shared = SharedState([each.values() for each in functions], loop, classes)
            while (events := exchange(loop.take_messages(), loop.next_due())) is not None:
                for event in events:
                    loop.call_soon(application.handle, event)
                loop.run_due()
                if on_shared and shared and (place := shared.change()):
                    on_shared(place)
                    shared = None
                if run.stopped:
                    if application.spinning_at:
                        function, line = application.spinning_at
                        run.stopped = tr(
                            "{problem} in {function}(), line {line}",
                            problem=run.stopped,
                            function=function,
                            line=line,
                        )
                    raise LimitExceededError(run.stopped)
    finally:
        random.setstate(outer_state)


def _functions_of(factory: Callable[[], Any]) -> dict[str, Function]:
    """Call the student's answer, and return its two functions by name."""
    pair = with_own_state(factory)()
    if not isinstance(pair, tuple | list) or len(pair) != 2:
        raise TypeError(
            tr(
                "it must end with `return get, update`, but returned {value}",
                value=reprlib.repr(pair),
            )
        )
    check_coroutine_function(pair[0], "get", ("cache", "db", "key"))
    check_coroutine_function(pair[1], "update", ("cache", "db", "key", "value"))
    return {"get": pair[0], "update": pair[1]}


class _Loop(SimLoop):
    """An event loop whose clock is the lab's, and whose connections lead to the lab's Redis."""

    def __init__(self, run: Run) -> None:
        super().__init__()
        self.transports: list[_Transport] = []
        self._run = run
        self._now = run.now
        self._messages: list[Any] = []
        self.set_exception_handler(lambda _loop, _context: None)

    def send(self, *message: Any) -> None:
        """Queue a message for the lab."""
        self._messages.append(message)

    def give_up(self, reason: str) -> None:
        """End the call, so that the other requests don't run into the same limit one by one."""
        self._run.stopped = self._run.stopped or reason

    def take_messages(self) -> list[Any]:
        """Return the queued messages, and forget them."""
        messages, self._messages = self._messages, []
        return messages

    def next_due(self) -> float | None:
        """Return the time at which there is more to run, or None."""
        if self._ready:
            return self._now
        return self._timers[0][0] if self._has_timer() else None

    def run_due(self) -> None:
        """Run everything that is due at the lab's current time."""
        self._now = self._run.now
        self._run_in_place()

    async def create_connection(  # type: ignore[override]
        self, protocol_factory: Callable[[], Any], *_: Any, **__: Any
    ) -> tuple[asyncio.Transport, asyncio.BaseProtocol]:
        """Connect to the lab's Redis, whatever the address."""
        transport = _Transport(self, len(self.transports), protocol_factory())
        self.transports.append(transport)
        transport.protocol.connection_made(transport)
        return transport, transport.protocol

    def _run_until_stopped(self) -> None:
        while self._has_timer() and self._timers[0][0] <= self._now:
            self._resume_tracing()
            self._run_next_timer()
        for _ in range(_ROUNDS_MAX):
            for _ in range(len(self._ready)):
                if not (handle := self._ready.popleft()).cancelled():
                    self._resume_tracing()
                    handle._run()

    def _resume_tracing(self) -> None:
        """Stop the other tasks too: Python ends tracing when it has stopped the first."""
        if self._run.stopped:
            sys.settrace(self._run.trace)


class _Connection(redis_adapter.AsyncConnection):
    """A connection that refuses other event loops, where it would reach a real port."""

    async def open_stream(self) -> None:
        if not isinstance(asyncio.get_running_loop(), _Loop):
            raise redis.ConnectionError("this client belongs to a check that has ended")
        await super().open_stream()


class _Transport(asyncio.Transport):
    """A connection of the stand-in client. What it sends belongs to the running request."""

    def __init__(self, loop: _Loop, number: int, protocol: asyncio.Protocol) -> None:
        super().__init__()
        self.protocol = protocol
        self._loop, self._number = loop, number
        self._is_closed = False

    def write(self, data: Any) -> None:
        self._loop.send("send", _REQUEST.get(), self._number, bytes(data))

    def is_closing(self) -> bool:
        return self._is_closed

    def close(self) -> None:
        if not self._is_closed and not self._loop.is_closed():
            self._loop.send("close", self._number)
            self._loop.call_soon(self.protocol.connection_lost, None)
        self._is_closed = True

    abort = close

    def pause_reading(self) -> None:
        """Do nothing, since the lab limits the traffic."""

    resume_reading = pause_reading


class Database:
    """The `db` of a student's functions: the queries of `redislab.caching.Database`."""

    def __init__(self, query: Callable[[str, str | None], Awaitable[Any]]) -> None:
        self._query = query

    async def read(self, key: str, *, primary: bool = False) -> str | None:
        """Return a row's value, or None if there is no such row."""
        return (await self.read_versioned(key, primary=primary))[0]

    async def read_versioned(self, key: str, *, primary: bool = False) -> tuple[str | None, int]:
        """Return a row's value and its version."""
        value, version = await self._query(_as_text(key), None)
        return value, version

    async def write(self, key: str, value: str) -> int:
        """Store a value, and return the row's new version."""
        return int(await self._query(_as_text(key), _as_text(value)))


def _as_text(argument: object) -> str:
    if not isinstance(argument, str):
        raise TypeError(
            tr("the database needs a string, not {value}", value=reprlib.repr(argument))
        )
    return argument


class _Application:
    """Handles the lab's events: starts and cancels requests, and delivers replies."""

    def __init__(self, loop: _Loop, servers: list[dict[str, Function]]) -> None:
        self.spinning_at: tuple[str, int] | None = None
        self._loop = loop
        self._servers = servers
        self._caches = [
            stock_async_client(_Connection, "127.0.0.1", 6379, dict(_CLIENT_OPTIONS))
            for _ in servers
        ]
        self._databases = [Database(self._query) for _ in servers]
        self._turns: Counter[str] = Counter()  # the requests for each key
        self._query_numbers = count()
        self._queries: dict[int, asyncio.Future[Any]] = {}
        self._tasks: dict[int, asyncio.Task[None]] = {}

    def handle(self, event: list[Any]) -> None:
        """Carry out one event."""
        match event:
            case "begin", number, kind, arguments:
                self._tasks[number] = self._loop.create_task(self._serve(number, kind, arguments))
            case "cancel", number:
                task = self._tasks[number]
                self._loop.send("place", number, _innermost(_awaiting(task.get_coro())))
                task.cancel()
            case "data", number, data:
                if not self._loop.transports[number].is_closing():
                    self._loop.transports[number].protocol.data_received(data)
            case "closed", number:
                self._loop.transports[number].close()
            case "row", number, result, refusal:
                if (reply := self._queries.pop(number)).done():
                    return
                if refusal:
                    reply.set_exception(DatabaseBusyError(refusal))
                else:
                    reply.set_result(result)

    def close(self) -> None:
        """Cancel the tasks that are left, and close the connections."""
        for _ in range(_CANCELLATIONS_MAX):
            for task in asyncio.all_tasks(self._loop):
                task.cancel()
            self._loop.run_due()
        for cache in self._caches:
            redis_adapter.close_threadsafe(cache)
        self._loop.run_due()

    def _query(self, key: str, value: str | None) -> asyncio.Future[Any]:
        number = next(self._query_numbers)
        self._queries[number] = reply = self._loop.create_future()
        self._loop.send("query", _REQUEST.get(), number, key, value)
        return reply

    async def _serve(self, number: int, kind: str, arguments: list[str]) -> None:
        _REQUEST.set(number)
        self._turns[arguments[0]] += 1
        server = self._turns[arguments[0]] % len(self._servers)
        try:
            cache, database = self._caches[server], self._databases[server]
            call = self._servers[server][kind](cache, database, *arguments)
            frame = getattr(call, "cr_frame", None)
            value = await call
        except KeyboardInterrupt, GeneratorExit:
            raise
        except BaseException as error:
            place = _innermost(traceback.walk_tb(error.__traceback__))
            if isinstance(error, LimitExceededError):
                self.spinning_at = self.spinning_at or place
                self._loop.give_up(str(error))
            self._loop.send("place", number, place)
            self._loop.send("raise", number, describe_error(error))
            return
        self._loop.send("place", number, _innermost([(frame, frame.f_lineno)] if frame else []))
        if isinstance(value, str | None):
            self._loop.send("return", number, value and value[:1000])
        elif inspect.iscoroutine(value):
            value.close()
            self._loop.send("nonsense", number, tr("a coroutine (is an `await` missing?)"))
        else:
            self._loop.send("nonsense", number, reprlib.repr(value))


def _awaiting(coroutine: Any) -> Iterator[tuple[FrameType, int]]:
    """Yield the frames and lines at which a suspended coroutine waits, outermost first."""
    while (frame := getattr(coroutine, "cr_frame", None)) is not None:
        yield frame, frame.f_lineno
        coroutine = coroutine.cr_await


def _innermost(places: Iterable[tuple[FrameType, int]]) -> tuple[str, int] | None:
    """Return the function and the line of the last place that is in the student's code."""
    own = [
        (frame.f_code.co_name, line)
        for frame, line in places
        if frame.f_globals.get("__name__", "__main__") == "__main__" and line
        # The sandbox runs as `__main__` too, and its time limits raise errors.
        if frame.f_globals.get("__package__") != "redislab.sheets.runner"
    ]
    return own[-1] if own else None
