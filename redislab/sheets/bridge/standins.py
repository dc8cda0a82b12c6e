"""Exercise sheet grading: proxy objects for the lab and clock in a student's sandboxed process.

A client is a stock `redis.Redis` whose socket forwards bytes to the lab. So every method, pipeline,
exception class and return type is redis-py's own. Nothing here needs threads or signals.
"""

import builtins
import math
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from random import Random
from types import FrameType, SimpleNamespace
from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.caching.references import ReaderCode
from redislab.i18n import tr
from redislab.sheets.bridge.messages import (
    LimitExceededError,
    Message,
    describe_error,
    pack,
    unpack,
)
from redislab.worlds.clock import use_clock
from redislab.worlds.common import stock_client
from redislab.worlds.sim import blocking
from redislab.worlds.sim.client import POLL_SECONDS, SeededBackoff, blocking_connections
from redislab.worlds.sim.world import EPOCH

CLIENT_OPTIONS = (
    *("host", "port", "db", "username", "password", "client_name", "protocol"),
    *("socket_timeout", "socket_connect_timeout", "decode_responses", "encoding"),
)
"""The options that a stand-in copies from the trial's client."""

LINES_MAX = 5_000_000
"""The maximum number of lines of a student's own code that one call may execute."""

# A loop that only polls the clock must see it advance, by _SPIN_SECONDS every _SPIN_READS reads.
_SPIN_READS = 200
_SPIN_SECONDS = 0.02
_SEND_CHUNK_BYTES = 500_000


def call(
    function: Callable[..., Any],
    order: Message,
    send: Callable[[Message], Message],
    on_shared: Callable[[str], None] | None = None,
) -> str | None:
    """Call a student's function, and return an error message or None.

    Args:
        function: The student's function.
        order: The message from `Host.start_message`, with the arguments and the current time.
        send: Sends a request to the host and returns the reply.
        on_shared: Called with the place where application servers share state, if they do.
    """
    namespace = getattr(function, "__globals__", {})
    run = _Run(send, order["now"], namespace)
    arguments = unpack(order["arguments"], run.stand_in)
    entry_point = function
    if order.get("application"):
        # Only one sheet needs the application lab, which is slow to import.
        from redislab.sheets.bridge.application_standins import serve

        entry_point = partial(serve, run, function, on_shared=on_shared)
    code = ReaderCode()
    code.add([function])
    with use_clock(run, namespace, holders=code.holders):
        try:
            sys.settrace(run.trace)
            [failure] = _failure_of(entry_point, arguments)
        finally:
            sys.settrace(run.outer_trace)
            run.finished = True
    if isinstance(failure, KeyboardInterrupt):
        raise failure
    return run.stopped or (None if failure is None else describe_error(failure))


def _failure_of(function: Callable[..., Any], arguments: Any) -> Iterator[BaseException | None]:
    """Call a function, and yield its exception or None.

    If a trace function raises at the start of an exception handler, Python goes on treating the
    exception as being handled, and chains every later one to it. A generator confines that state.
    """
    try:
        function(*arguments)
    except BaseException as failure:
        yield failure
    else:
        yield None


def _is_student_code(names: dict[str, Any], namespace: dict[str, Any]) -> bool:
    return names is namespace or names.get("__name__", "__main__") == "__main__"


class _Run:
    """One call of a student's function: its requests, its clock, and its count of lines."""

    def __init__(
        self, send: Callable[[Message], Message], now: float, namespace: dict[str, Any]
    ) -> None:
        self.now = now
        self.stopped = ""
        self.finished = False
        self.outer_trace = sys.gettrace()
        # The garbage collector may close a socket in the middle of a request, so that is reported
        # with the next one. Clients are kept, so that the moment does not depend on the collector.
        self.closed: list[int] = []
        self._clients: list[redis.Redis] = []
        self._send = send
        self._namespace = namespace
        self._random = Random(0)
        self._lines = 0
        self._reads = 0
        self._in_request = False

    def request(self, action: str, *arguments: Any) -> Any:
        """Make a request, and return its result or raise its error."""
        if self.finished:
            raise RuntimeError(
                tr("this belongs to an earlier call of your function, which has ended")
            )
        if not self.stopped:
            request = {"do": action, "with": pack(arguments), "closed": self.closed}
            self.closed, self._in_request = [], True
            sys.settrace(self.outer_trace)  # tracing would slow the simulation down
            try:
                reply = self._send(request)
            finally:
                self._in_request = False
                sys.settrace(self.trace)
            if "stopped" not in reply:
                if reply["now"] != self.now:
                    self.now, self._reads = reply["now"], 0
                if "error" in reply:
                    raise _error_class(reply["error"])(*unpack(reply["args"]))
                return unpack(reply["value"], self.stand_in)
            self.stopped = reply["stopped"]
        # A bare `except:` catches the error below, so the next line raises it again. Python turns
        # tracing off whenever a trace function raises.
        sys.settrace(self.trace)
        frame: FrameType | None = sys._getframe()
        while frame is not None and frame.f_code is not call.__code__:
            frame.f_trace = self.trace(frame, "call", None)
            frame = frame.f_back
        raise LimitExceededError(self.stopped)

    def trace(self, frame: FrameType, event: str, _: Any) -> Any:
        """Count the student's lines. Unlike a timer, this gives the same result everywhere."""
        if event == "call" and not _is_student_code(frame.f_globals, self._namespace):
            return None
        if event == "line":
            self._lines += 1
            if self._lines > LINES_MAX and not self.stopped:
                self.stopped = tr(
                    "it seems to be in an endless loop, and was stopped after {steps:,} steps",
                    steps=LINES_MAX,
                )
            if self.stopped:
                raise LimitExceededError(self.stopped)
        return self.trace

    def time(self) -> float:
        return EPOCH + self.monotonic()

    def monotonic(self) -> float:
        if not self._in_request:
            self._reads += 1
            if self._reads >= _SPIN_READS:
                self.sleep(_SPIN_SECONDS)
        return self.now

    def sleep(self, seconds: float) -> None:
        if math.isnan(seconds) or seconds < 0:
            raise ValueError("sleep length must be non-negative")
        # Never zero, so that a loop that waits for a deadline reaches it.
        self.request("sleep", max(float(seconds), POLL_SECONDS))

    def stand_in(self, description: Message) -> Any:
        """Build the stand-in for one of the trial's objects."""
        if "client" in description:
            self._clients.append(self._make_client(description))
            return self._clients[-1]
        if "iterator" in description:
            return self._remote_iterator(description["iterator"])
        return lambda *args, **kwargs: self.request("call", description["function"], args, kwargs)

    def _remote_iterator(self, number: int) -> Iterator[Any]:
        """Yield the items of the host's iterator with this number."""
        with suppress(StopIteration):
            while True:
                yield self.request("next", number)

    def _make_client(self, description: Message) -> redis.Redis:
        backoff = SeededBackoff(self._random) if description["backoff"] else NoBackoff()
        options = {**description["options"], "retry": Retry(backoff, description["retries"])}
        driver: Any = _Driver(self, self._random)

        def connect(connection: Any) -> _Socket:
            opened = self.request(
                "connect", description["client"], connection.socket_connect_timeout
            )
            return _Socket(self, *opened, timeout=connection.socket_timeout)

        base = blocking_connections(driver, options)
        connection = type("LabConnection", (base,), {"open_socket": connect})
        return stock_client(connection, options.pop("host"), options.pop("port"), options)


def _error_class(name: str) -> type[BaseException]:
    """Return the exception class for a name in the host's error reply."""
    if name == LimitExceededError.__name__:
        return LimitExceededError
    if name.startswith("redis."):
        return getattr(redis.exceptions, name.removeprefix("redis."), redis.RedisError)
    return getattr(builtins, name, ValueError)


class _Driver:
    """The subset of the simulation's driver and loop that redis-py's blocking calls need."""

    max_wait_s = math.inf  # the host enforces the limit
    one_thread = SimpleNamespace(note_use=lambda: None)

    def __init__(self, run: _Run, random: Random) -> None:
        self._run = run
        self.random = self.tokens = random
        self.loop = self
        self.stuck_on_locks: set[Any] = set()
        blocking.install()

    @property
    def now(self) -> float:
        return self._run.now

    def time(self) -> float:
        return self._run.now

    def sleep(self, seconds: float, ready: Callable[[], bool] | None = None) -> None:
        self._run.sleep(seconds)

    def wait(self, ready: Callable[[], bool], seconds: float | None) -> None:
        """Sleep for `seconds` on the lab's clock; `ready` is ignored."""
        self._run.request("sleep", seconds)


class _Socket:
    """Forwards to a `BlockingSocket` of the host."""

    def __init__(
        self, run: _Run, number: int, own: list[Any], peer: list[Any], *, timeout: float | None
    ) -> None:
        self._run = run
        self._number = number
        self._own, self._peer = tuple(own), tuple(peer)
        self._timeout = timeout

    @property
    def pending(self) -> bool:
        return bool(self._run.request("pending", self._number))

    def settimeout(self, timeout: float | None) -> None:
        self._timeout = timeout

    def recv(self, size: int) -> bytes:
        return bytes(self._run.request("receive", self._number, self._timeout, size))

    def sendall(self, data: bytes) -> None:
        for start in range(0, len(data), _SEND_CHUNK_BYTES):
            self._run.request(
                "send", self._number, self._timeout, data[start : start + _SEND_CHUNK_BYTES]
            )

    def shutdown(self, how: int) -> None:
        """Do nothing; `close` ends the connection."""

    def close(self) -> None:
        self._run.closed.append(self._number)

    def getsockname(self) -> tuple[Any, ...]:
        return self._own

    def getpeername(self) -> tuple[Any, ...]:
        return self._peer

    def fileno(self) -> int:
        return -1
