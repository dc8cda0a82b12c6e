"""Run requests on the lab's event loop: call the reader's code, time it out, judge its result."""

import asyncio
import inspect
import reprlib
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace
from types import FrameType
from typing import Any

from redislab.caching.database import Database
from redislab.caching.guard import Failure, Guard
from redislab.caching.requests import DATABASE, Query, Request
from redislab.caching.staleness import UpdateHistory
from redislab.caching.tracing import CURRENT_TRACE, BeforeStep, Trace
from redislab.caching.watchdog import EndlessLoopError, force_close
from redislab.caching.wording import CANCELED, CRASHED, NOT_SAVED, TIMED_OUT, WRONG_VALUE
from redislab.caching.workload import Kind
from redislab.caching.written_keys import WrittenKeys
from redislab.i18n import tr

Function = Callable[..., Awaitable[Any]]

_CLEANUP_SECONDS = 0.1  # a canceled call may take this long to release what it holds


@dataclass(slots=True, eq=False)
class _Call:
    """A pending request, with what is needed to end it."""

    trace: Trace
    task: asyncio.Task[None] | None = None
    timer: asyncio.TimerHandle | None = None
    coroutine: Any = None
    may_clean_up: bool = True  # whether it gets `_CLEANUP_SECONDS` after being aborted


class Handler:
    """Runs requests. Only code on the lab's event loop may call its methods.

    Args:
        cache: The client that the reader's functions get.
        database: The database that they get.
        guard: The guard of those functions.
        written: Collects the keys that they write.
        now: Returns the lab time.
        on_end: Called with each request that ends, except for those of a warmup.

    Attributes:
        functions: The reader's `get` and `update`, by kind.
        before_step: Awaited before each step of the requests that begin from now on.
        pending: The requests that have not ended.
        tasks: The running tasks of requests, and those that they started.
        background_failures: The errors of tasks that outlived their request, as (time, failure).
    """

    def __init__(
        self,
        cache: Any,
        database: Database,
        guard: Guard,
        written: WrittenKeys,
        *,
        now: Callable[[], float],
        on_end: Callable[[Request], None],
    ) -> None:
        self.functions: dict[Kind, Function] = {}
        self.before_step: BeforeStep | None = None
        self.pending: dict[Request, _Call] = {}
        self.tasks: dict[asyncio.Task[Any], None] = {}  # ordered, to cancel them reproducibly
        self.background_failures: list[tuple[float, Failure]] = []
        self._cache, self._database, self._guard = cache, database, guard
        self._written, self._now, self._on_end = written, now, on_end
        self._updates = UpdateHistory()
        self._aborted: dict[_Call, None] = {}  # the calls that are still running nevertheless
        database._attach(now, self._on_commit)

    def begin(
        self,
        request: Request,
        timeout: float | None,
        pauses: tuple[float, ...] = (),
        *,
        is_warmup: bool = False,
        crash_before: int | None = None,
    ) -> asyncio.Task[None]:
        """Start a request, and return its task."""
        loop = asyncio.get_running_loop()
        hook = None if is_warmup else self.before_step
        trace = Trace(request, self._now, self._adopt_task, pauses, hook, is_warmup, crash_before)
        trace.written = self._written
        call = _Call(trace)
        self.pending[request] = call
        if request.kind == "update":
            self._updates.begin(request)
        call.task = task = loop.create_task(self._run(call))
        self.tasks[task] = None
        task.add_done_callback(self.tasks.pop)
        if timeout is not None:
            call.timer = loop.call_later(timeout, self._time_out, request, timeout)
        return task

    def abort(self, request: Request, problem: str | Failure = CANCELED) -> None:
        """End a pending request as a failure. A problem in words gets the line where it waits."""
        call = self.pending[request]
        if isinstance(problem, str):
            problem = self._guard.waiting(request.kind, call.coroutine, problem)
        self._end(call, problem)
        if call.task is not None:
            self._aborted[call] = None
            call.task.add_done_callback(lambda _: self._aborted.pop(call, None))
            call.task.cancel()

    def abort_stalled(self, failure: Failure | str) -> None:
        """End the running request with this failure, and by force the calls aborted earlier."""
        # Those may keep the loop busy, so time may never pass. Tracing is off during an interrupt.
        asyncio.get_running_loop().call_soon(_force_close, list(self._aborted))
        for call in self.pending.values():
            call.may_clean_up = False
        trace = CURRENT_TRACE.get()
        if trace is not None and trace.request in self.pending:
            self.abort(trace.request, failure)

    def end_stubborn_calls(self) -> None:
        """End all calls by force if one has ignored its cancellation, as a bare `except:` does."""
        if self._stubborn_calls():
            _force_close([*self._aborted, *self.pending.values()])

    def end_only_stubborn_calls(self) -> None:
        """End by force the calls that have ignored their cancellation, and let the others run."""
        _force_close(self._stubborn_calls())

    def cancel_all(self) -> None:
        """Abort every request, and cancel the tasks that requests have started."""
        for request in list(self.pending):
            self.abort(request)
        for task in self.tasks:
            task.cancel()

    async def _run(self, call: _Call) -> None:
        request = call.trace.request
        self._guard.note_progress()
        if request.ended is not None:  # that was the end of a stall, which aborts all requests
            return
        CURRENT_TRACE.set(call.trace)
        values = (request.value,) if request.kind == "update" else ()
        try:
            function = self.functions[request.kind]
            call.coroutine = function(self._cache, self._database, request.key, *values)
            frame = getattr(call.coroutine, "cr_frame", None)
            result = await call.coroutine
        except asyncio.CancelledError as error:
            if call.task is None or call.task.cancelling():
                raise
            cause = _first_cancellation(error) if call.trace.has_crashed else error
            self._end(call, self._guard.raised(request.kind, cause))
        except (Exception, SystemExit, EndlessLoopError) as error:
            self._end(call, self._guard.raised(request.kind, error))
        else:
            if request.ended is None:
                check = self._check_update if request.kind == "update" else self._check_read
                self._end(call, check(request, result, frame))
        self._guard.note_progress()

    def _stubborn_calls(self) -> list[_Call]:
        now = self._now()
        return [
            call
            for call in self._aborted
            if not call.may_clean_up or now - (call.trace.request.ended or now) > _CLEANUP_SECONDS
        ]

    def _time_out(self, request: Request, timeout: float) -> None:
        self.abort(request, TIMED_OUT.format(seconds=f"{timeout:g}"))

    def _check_read(self, read: Request, value: object, frame: FrameType | None) -> Failure | None:
        """Record what a read returned, and return a failure if the row never had that value."""
        if isinstance(value, str | None):
            read.value, read.version = value, self._database._version_of(read.key, value)
            if read.version is not None or self._updates.is_uncommitted(read.key, value):
                read.stale = self._updates.judge(read)
                read.is_hit = not any(
                    step.target == DATABASE and step.ended is not None for step in read.steps
                )
                return None
        if inspect.iscoroutine(value):
            value.close()
            detail = tr("it is a coroutine (is an `await` missing?)")
        elif (current := self._database.peek(read.key)) is None:
            detail = tr(
                "got {value}, but {key} doesn't exist, so None is right",
                value=reprlib.repr(value),
                key=read.key,
            )
        else:
            detail = tr(
                "got {value}, but {key} is {current!r}",
                value=reprlib.repr(value),
                key=read.key,
                current=current,
            )
        return self._guard.returned("get", frame, WRONG_VALUE, detail)

    def _check_update(self, update: Request, _: object, frame: FrameType | None) -> Failure | None:
        """Return a failure if an update has returned without storing its value."""
        if self._database._version_of(update.key, update.value) is not None and update.version:
            return None
        detail = tr("it must `await db.write(key, value)`")
        return self._guard.returned("update", frame, NOT_SAVED, detail)

    def _end(self, call: _Call, failure: Failure | None) -> None:
        request = call.trace.request
        if self.pending.pop(request, None) is None:
            return
        if call.timer is not None:
            call.timer.cancel()
        if call.trace.has_crashed:
            failure = replace(failure or Failure(request.kind, ""), problem=CRASHED, detail="")
        request.ended, request.failure = self._now(), failure
        if request.kind == "update" and request.version:
            self._updates.complete(request, request.version, request.ended)
        if not call.trace.is_warmup:
            self._on_end(request)

    def _on_commit(self, query: Query, version: int) -> None:
        update = query.request
        if update is not None and update.kind == "update" and update.key == query.key:
            update.version = version
            if update.ended is not None:  # its user has given up, but the write happened
                self._updates.complete(update, version, self._now())

    def _adopt_task(self, request: Request) -> None:
        """Keep track of the running task, if the reader's code has started it."""
        task = asyncio.current_task()
        if task is not None and task not in self.tasks:
            self.tasks[task] = None
            task.add_done_callback(lambda _: self._on_background_end(request, task))

    def _on_background_end(self, request: Request, task: asyncio.Task[Any]) -> None:
        del self.tasks[task]
        error = None if task.cancelled() else task.exception()
        # Until the request ends, it may await the task and handle the error.
        if error is not None and request.ended is not None:
            self.background_failures.append((self._now(), self._guard.raised(request.kind, error)))


def _first_cancellation(error: asyncio.CancelledError) -> asyncio.CancelledError:
    """Return where a crash began, because a step in a `finally` block is canceled again."""
    while isinstance(error.__context__, asyncio.CancelledError):
        error = error.__context__
    return error


def _force_close(calls: list[_Call]) -> None:
    for call in calls:
        if inspect.iscoroutine(call.coroutine):
            force_close(call.coroutine)
