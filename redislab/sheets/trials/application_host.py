"""Exercise sheet grading: run a student's `get` and `update` in the application lab.

The `Application` lives here, with the grader. Its two functions only pass each request on to
`application_standins.py`, and the commands and queries that come back are run as that request's
steps. Both sides take turns through `exchange`, whose messages are not trusted.

A trial is a generator. It yields a `Batch` of requests, receives them when all have ended, and
finally returns its verdict.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Coroutine, Generator, Sequence
from contextlib import suppress
from contextvars import Context, copy_context
from dataclasses import dataclass, replace
from typing import Any

import redis

from redislab.caching.application import Application
from redislab.caching.database import Database, DatabaseBusyError
from redislab.caching.guard import Failure
from redislab.caching.requests import Request
from redislab.caching.tracing import CURRENT_TRACE, take_step
from redislab.caching.workload import Arrival, Workload
from redislab.i18n import tr
from redislab.labs.single import SingleLab
from redislab.sheets.bridge.function_host import run_program
from redislab.sheets.bridge.messages import (
    PERIODS,
    GraderError,
    LimitExceededError,
    as_sentence,
    describe_error,
    describe_function_failure,
)
from redislab.sheets.questions import Verdict
from redislab.wire.replies import INTEGER, Reply, ReplyParser

TICK_SECONDS = 0.005
"""The lab time between two turns of the student's code, and so the least that a command takes."""

COMMANDS_MAX = 15_000
"""The most commands and queries in one trial."""

_BYTES_PER_COMMAND = 2000  # this much data counts as one more command
_IDLE_SECONDS = 0.25  # the time between two turns while nothing is going on
_HANDSHAKE_COMMANDS = ("HELLO", "CLIENT")


@dataclass(frozen=True)
class Batch:
    """Requests that a trial sends together.

    Attributes:
        arrivals: The requests. Those for the same row go to the application servers in turn.
        timeout: The seconds after which each fails.
    """

    arrivals: Sequence[Arrival]
    timeout: float = 1.0


type Script[T] = Generator[Batch, list[Request], T]
"""A part of a trial. It receives the requests of each batch in the order of `Batch.arrivals`."""


def run_trial(
    factory: Callable[..., Any],
    trial: Callable[[ApplicationHost], Script[Verdict]],
    *,
    seed: int,
    servers: int = 1,
) -> Verdict:
    """Run a trial on the functions that a student's answer returns.

    Raises:
        GraderError: The lab failed.
    """
    with SingleLab(seed=seed) as lab:
        host = ApplicationHost(lab, trial)
        try:
            run_program(factory, host.exchange, servers, sleep=lab.run_for, is_application=True)
        except RuntimeError as failure:
            return Verdict(0.0, describe_function_failure(failure))
    return host.verdict or Verdict(0.0, tr("Your function ended before the last request."))


class ApplicationHost:
    """The grader's side of an application whose functions run elsewhere.

    Args:
        lab: A simulated lab.
        trial: Creates the trial's generator.

    Attributes:
        lab: The lab.
        database: The database. It has so many workers that no query waits.
        verdict: The trial's result, or None while it runs.
    """

    def __init__(self, lab: SingleLab, trial: Callable[[ApplicationHost], Script[Verdict]]) -> None:
        self.lab = lab
        self.database = Database(workers=COMMANDS_MAX)
        self.verdict: Verdict | None = None
        self._app = Application(
            lab, self._get, self._update, workload=Workload(keys=1), database=self.database
        )
        self._script = trial(self)
        self._batch: Batch | None = None
        self._waiting: deque[tuple[float, int]] = deque()  # lab time, and index in the batch
        self._begun: dict[int, Request] = {}  # by index in the batch
        self._calls: dict[int, _Call] = {}  # by the request's number
        self._connections: dict[int, _Connection] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self._events: list[Any] = []
        self._commands = 0
        self._crash: BaseException | None = None

    def store(self, rows: dict[str, str]) -> None:
        """Write rows to the database, as another program would."""

        async def write_all() -> None:
            await asyncio.gather(*(self.database.write(*row) for row in rows.items()))

        self.lab.run(write_all())

    def flush(self) -> None:
        """Empty Redis, unless the student's commands have made that impossible."""
        with suppress(redis.RedisError):
            self.lab.client().flushall()

    def describe(self, request: Request, failure: Failure) -> str:
        """Return a sentence about a request's failure, with the student's function and line."""
        call = self._calls[request.number]
        if call.error and failure.problem.startswith("raised"):
            name, _, detail = call.error.partition(": ")
            failure = replace(failure, problem=f"raised {name}", detail=detail)
        function, line = call.place or (request.kind, None)
        text = str(replace(failure, function=function, line=line, source=""))
        return as_sentence(text.rstrip(PERIODS))

    def exchange(self, messages: list[Any], until: float | None) -> list[Any] | None:
        """Carry out the other side's messages, and run the lab until there are events for it.

        Args:
            messages: The commands, queries and results of the student's code.
            until: The lab time at which that code wants its next turn, or None.

        Returns:
            The events, or None when the trial is over.

        Raises:
            LimitExceededError: The code has sent too many commands.
            GraderError: The lab failed.
        """
        if messages:
            self.lab.run(self._accept(messages))
        if self._commands > COMMANDS_MAX:
            raise LimitExceededError(
                tr(
                    "it seems to be in an endless loop, and was stopped after {commands:,}"
                    " commands; a loop that waits needs an `await asyncio.sleep(...)`",
                    commands=COMMANDS_MAX,
                )
            )
        while self.verdict is None:
            self._continue_trial()
            seconds = TICK_SECONDS
            if not (self._events or self._tasks or self._app.pending):
                due = [self._waiting[0][0]] if self._waiting else [self.lab.now]
                due += [] if until is None else [until]
                seconds = max(seconds, min(_IDLE_SECONDS, min(due) - self.lab.now))
            self.lab.run_for(seconds)
            if self._crash is not None:
                raise GraderError(describe_error(self._crash)) from self._crash
            if self._events or (until is not None and self.lab.now >= until):
                events, self._events = self._events, []
                return events
        return None

    def _continue_trial(self) -> None:
        """Begin the requests that are due, and fetch the next batch when this one has ended."""
        # Unread events may hold a cancellation, whose answer tells where the request was waiting.
        if not (self._waiting or self._app.pending or self._events):
            ended = [request for _, request in sorted(self._begun.items())]
            try:
                batch = self._script.send(ended) if self._batch else next(self._script)
            except StopIteration as stop:
                self.verdict = stop.value
                return
            except Exception as failure:  # or `Host` would blame some errors on the student
                raise GraderError(describe_error(failure)) from failure
            self._batch, self._begun = batch, {}
            # A read that began at the instant when an update ended would not count as stale.
            times = (self.lab.now + TICK_SECONDS / 2 + each.at for each in batch.arrivals)
            self._waiting = deque(sorted((at, index) for index, at in enumerate(times)))
        while self._batch and self._waiting and self._waiting[0][0] <= self.lab.now:
            index = self._waiting.popleft()[1]
            arrival = self._batch.arrivals[index]
            self._begun[index] = self._app.submit(arrival, timeout=self._batch.timeout)

    # -- on the lab's event loop -----------------------------------------------------------------

    async def _get(self, _cache: Any, _db: Database, key: str) -> Any:
        return await self._forward(key)

    async def _update(self, _cache: Any, _db: Database, key: str, value: str) -> Any:
        return await self._forward(key, value)

    async def _forward(self, *arguments: str) -> Any:
        """Have the student's function serve the running request."""
        trace = CURRENT_TRACE.get()
        assert trace is not None, "the application has started a request"
        request = trace.request
        call = _Call(request, copy_context(), asyncio.get_running_loop().create_future())
        self._calls[request.number] = call
        self._events.append(("begin", request.number, request.kind, arguments))
        try:
            return await call.result
        except asyncio.CancelledError:
            self._events.append(("cancel", request.number))
            raise

    async def _accept(self, messages: list[Any]) -> None:
        for message in messages:
            self._commands += message[0] in ("send", "query")
            if self._commands > COMMANDS_MAX:
                return
            match message:
                case "send", int(request), int(number), bytes(data):
                    if number not in self._connections:
                        self._connections[number] = _Connection(number, self._post)
                    connection = self._connections[number]
                    commands = connection.commands_in(data)
                    self._commands += max(len(commands) - 1, len(data) // _BYTES_PER_COMMAND)
                    if self._commands <= COMMANDS_MAX:
                        self._start(request, connection.send(self.lab, data, commands))
                case "close", int(number) if number in self._connections:
                    self._start(0, self._connections[number].close())
                case "query", int(request), int(number), str(key), str() | None as value:
                    self._start(request, self._query(request, number, key, value))
                case "place", int(request), [str(function), int(line)]:
                    self._calls[request].place = function[:80], line
                case "return" | "nonsense" | "raise" as outcome, int(request), str() | None as text:
                    self._calls[request].end(outcome, text)

    def _post(self, *event: Any) -> None:
        self._events.append(event)

    def _start(self, request: int, step: Coroutine[Any, Any, None]) -> None:
        """Run a coroutine on behalf of a request, which may have ended."""
        context = self._calls[request].context.copy() if request in self._calls else None
        task = asyncio.get_running_loop().create_task(step, context=context)
        self._tasks.add(task)
        task.add_done_callback(self._on_step_end)

    def _on_step_end(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if not task.cancelled():
            self._crash = self._crash or task.exception()

    async def _query(self, request: int, number: int, key: str, value: str | None) -> None:
        # Otherwise `get` could store a constant, and then be right to return it.
        own = self._calls[request].request if request in self._calls else None
        try:
            if value is None:
                self._post("row", number, await self.database.read_versioned(key), "")
            elif own is not None and (own.kind, own.key, own.value) == ("update", key, value):
                self._post("row", number, await self.database.write(key, value), "")
            else:
                rule = tr("only `update` may write, and only its own value")
                self._post("row", number, None, rule)
        except DatabaseBusyError as refusal:
            self._post("row", number, None, str(refusal))


@dataclass(frozen=True)
class _Nonsense:
    """A result that is neither text nor None."""

    text: str

    def __repr__(self) -> str:
        return self.text


@dataclass
class _Call:
    """A request, and what the student's side has reported about it."""

    request: Request
    context: Context
    result: asyncio.Future[Any]
    place: tuple[str, int] | None = None
    error: str = ""

    def end(self, outcome: str, text: str | None) -> None:
        if self.result.done():
            return
        if outcome == "raise":
            self.error = str(text)[:300]
            self.result.set_exception(RuntimeError())
        else:
            self.result.set_result(text if outcome == "return" else _Nonsense(str(text)))


class _Connection(asyncio.Protocol):
    """A connection to Redis that relays bytes unchanged, and records commands as steps."""

    def __init__(self, number: int, post: Callable[..., None]) -> None:
        self._number, self._post = number, post
        self._transport: Any = None
        self._turn = asyncio.Lock()  # a stalled command must not be overtaken
        self._command_parser, self._reply_parser = ReplyParser(), ReplyParser()
        self._replies: list[Reply] = []
        self._has_news = asyncio.Event()
        self._is_lost = False

    def commands_in(self, data: bytes) -> list[tuple[Any, ...]]:
        """Return the commands that this data completes."""
        return [
            tuple(map(_plain, each.items)) for each in self._command_parser.feed(data) if each.items
        ]

    async def send(self, lab: SingleLab, data: bytes, commands: list[tuple[Any, ...]]) -> None:
        """Send data, as one step if it has commands of the student's own."""
        async with self._turn:
            try:
                if self._transport is None:
                    loop = asyncio.get_running_loop()
                    self._transport, _ = await loop.create_connection(
                        lambda: self, lab.node.host, lab.node.port
                    )
            except OSError:
                self.connection_lost(None)
                return
            if not commands or commands[0][0] in _HANDSHAKE_COMMANDS:
                await self._round_trip(data, len(commands))
            else:
                arguments = commands[0] if len(commands) == 1 else ("PIPELINE", *commands)
                await take_step("cache", arguments, lambda: self._round_trip(data, len(commands)))

    async def close(self) -> None:
        """Close the connection."""
        if self._transport is not None:
            self._transport.close()

    def data_received(self, data: bytes) -> None:
        self._post("data", self._number, bytes(data))
        self._replies += self._reply_parser.feed(data)
        self._has_news.set()

    def connection_lost(self, exc: Exception | None) -> None:
        self._post("closed", self._number)
        self._is_lost = True
        self._has_news.set()

    async def _round_trip(self, data: bytes, count: int) -> Any:
        """Send data, wait for that many replies, and return the last."""
        self._replies.clear()
        if not self._is_lost:
            self._transport.write(data)
        while len(self._replies) < count and not self._is_lost:
            self._has_news.clear()
            await self._has_news.wait()
        return _plain(self._replies[-1]) if self._replies else None


def _plain(reply: Reply) -> Any:
    """Convert a RESP value to text, a number, a list or None."""
    if reply.items is not None:
        return [_plain(each) for each in reply.items]
    if reply.text is None:
        return None
    return int(reply.text) if reply.kind == INTEGER else reply.text.decode(errors="replace")
