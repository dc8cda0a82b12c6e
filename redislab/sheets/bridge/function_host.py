"""Run a function from a student's exercise sheet against a lab, in a notebook or in the grader.

A trial is the code that tests a student's answer. It passes clients, functions and iterators to the
student's function, which receives only proxies for them (`standins.py`). The proxies send requests
to a `Host`, which alone touches the lab. In a notebook a request is a direct call. In the grader it
comes from another process, and is not trusted: it can call the functions and advance the iterators
that the trial handed out, let time pass, and exchange bytes with a simulated server.

The limits count requests and simulated seconds, so they are the same on every machine.
"""

import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from typing import Any

import redis
from redis.backoff import NoBackoff

from redislab import redis_adapter
from redislab.i18n import tr
from redislab.sheets.bridge.messages import (
    GraderError,
    LimitExceededError,
    Message,
    describe_error,
    pack,
    unpack,
)
from redislab.sheets.bridge.standins import CLIENT_OPTIONS, call
from redislab.worlds.sim.client import BlockingSocket
from redislab.worlds.sim.loop import SimLoop

SECONDS_MAX = 300.0
"""The simulated seconds that one call of a student's function may take."""

REQUESTS_MAX = 30_000
"""The maximum number of requests in one call. A Redis command takes about three."""

FAILURE_SECONDS = 0.05
"""The simulated time that a network error takes, so that a retry loop moves the clock."""

# Requests that use the grader's memory count as several.
_CLIENT_COST_IN_REQUESTS = 10
# This many bytes of data count as one request toward REQUESTS_MAX.
_BYTES_PER_REQUEST = 2000

# The requests charged for a LimitExceededError, since only a bare `except:` continues after one.
_IGNORED_STOP_COST = 30

# Errors that a trial's function raises when a student passes the wrong arguments.
_CALLER_ERRORS = (TypeError, ValueError, LookupError, AttributeError)


class RemoteFunction(ABC):
    """A student's function that lives in another process."""

    @abstractmethod
    def __call__(self, order: Message, handle: Callable[[Message], Message]) -> str | None:
        """Run `standins.call` in the other process, and return its result."""


def run_program(
    program: Callable[..., Any],
    *arguments: Any,
    sleep: Callable[[float], None],
    is_application: bool = False,
) -> None:
    """Run a student's function on the lab's clock.

    Args:
        program: The student's function.
        arguments: Plain data, functions, iterators, and blocking clients of a simulated lab. The
            functions and iterators may return the same kinds of values.
        sleep: Advances simulated time, usually `lab.run_for`. The clock is that of the lab that it
            is a method of. Without one, time passes only in sleeps and in clients.
        is_application: Whether the function returns a `get` and an `update`. The arguments then go
            to `application_standins.serve`.

    Raises:
        RuntimeError: The function failed or had to be stopped; the message has the details.
        GraderError: The lab failed.
    """
    host = Host(sleep)
    try:
        order = host.start_message(arguments) | {"application": is_application}
        if isinstance(program, RemoteFunction):
            problem = program(order, host.handle)
        else:
            problem = call(program, order, host.handle)
    finally:
        host.close()
    if host.failure is not None:
        raise GraderError(describe_error(host.failure)) from host.failure
    if problem is not None and host.stopped in problem:  # it may add the line
        raise RuntimeError(problem)
    if host.stopped:
        raise RuntimeError(host.stopped)


class Host:
    """Serves the requests of one call of a student's function.

    Attributes:
        stopped: The reason why the function must stop; empty while it may continue.
        failure: The exception that the lab raised, if any.
    """

    def __init__(self, sleep: Callable[[float], None]) -> None:
        self.stopped = ""
        self.failure: Exception | None = None
        self._sleep = sleep
        self._slept = 0.0
        self._loop: SimLoop | None = None  # of the first client
        self._offset = 0.0
        clock: Any = getattr(sleep, "__self__", None)  # such as the lab of `lab.run_for`
        self._now = (lambda: clock.now) if hasattr(clock, "now") else self._elapsed
        self._deadline = self._now() + SECONDS_MAX
        self._requests = 0
        self._functions: list[Callable[..., Any]] = []
        self._iterators: list[Iterator[Any]] = []
        self._clients: list[redis.Redis] = []
        self._sockets: list[BlockingSocket] = []

    def start_message(self, arguments: tuple[Any, ...]) -> Message:
        """Return the message that starts the call."""
        return {"arguments": pack(arguments, self._describe), "now": self._now()}

    def handle(self, request: Message) -> Message:
        """Carry out a request, and return the reply."""
        self._requests += 1
        if self._requests > REQUESTS_MAX:
            self.stopped = self.stopped or tr(
                "it seems to be in an endless loop, and was stopped after thousands of requests"
            )
        reply = {} if self.stopped else self._reply(request)
        if self._now() >= self._deadline and not self.stopped:
            self.stopped = tr(
                "it seems to be in an endless loop, and was stopped after {minutes:g} minutes on"
                " the lab's clock",
                minutes=SECONDS_MAX / 60,
            )
        return {"stopped": self.stopped} if self.stopped else {**reply, "now": self._now()}

    def close(self) -> None:
        """Close the connections that the function opened."""
        for each in self._sockets:
            each.close()

    def _elapsed(self) -> float:
        """Return the simulated seconds that have passed since the call began."""
        return self._slept if self._loop is None else self._loop.now + self._offset

    def _reply(self, request: Message) -> Message:
        """Execute a request, and return its result or exception as a message."""
        try:
            try:
                return {"value": pack(self._perform(request), self._describe)}
            except OSError as error:
                if not isinstance(error, BlockingIOError | TimeoutError):
                    self._sleep(FAILURE_SECONDS)
                return {"error": type(error).__name__, "args": pack(error.args)}
        except redis.RedisError as error:
            return {"error": f"redis.{type(error).__name__}", "args": [str(error)]}
        except (LimitExceededError, StopIteration, *_CALLER_ERRORS) as error:
            self._requests += _IGNORED_STOP_COST * isinstance(error, LimitExceededError)
            text = re.sub(r"^\S+<locals>\.", "", str(error))
            return {"error": type(error).__name__, "args": [text]}
        except Exception as failure:
            self.failure, self.stopped = failure, "the lab failed"
            return {}

    def _perform(self, request: Message) -> Any:
        """Execute one request of the student's function, such as a call, sleep or connect."""
        for number in request.get("closed", ()):
            self._sockets[number].close()
        match request["do"], *unpack(request["with"]):
            case "call", number, args, kwargs:
                return self._functions[number](*args, **kwargs)
            case "next", number:
                return next(self._iterators[number])
            case "sleep", seconds:
                seconds = self._capped(seconds)
                self._sleep(seconds)
                self._slept += seconds
                return None
            case "connect", number, timeout:
                # The address is the trial's choice, never the student's.
                pool: Any = self._clients[number].connection_pool
                address = pool.connection_kwargs["host"], pool.connection_kwargs["port"]
                driver = pool.connection_class.sim_driver
                self._sockets.append(BlockingSocket(driver, *address, self._capped(timeout)))
                return len(self._sockets) - 1, self._sockets[-1].getsockname(), address
            case "send", number, timeout, bytes(data):
                self._requests += len(data) // _BYTES_PER_REQUEST
                self._sockets[number].settimeout(self._capped(timeout))
                return self._sockets[number].sendall(data)
            case "receive", number, timeout, int(size):
                self._sockets[number].settimeout(self._capped(timeout))
                return self._sockets[number].recv(size)
            case "pending", number:
                return self._sockets[number].pending
        raise TypeError("unknown request")

    def _capped(self, seconds: float | None) -> float:
        """Shorten a wait so that it ends just after the deadline at the latest."""
        left = self._deadline - self._now() + 0.001
        return left if seconds is None else max(0.0, min(left, float(seconds)))

    def _describe(self, obj: Any) -> Message:
        """Keep one of the trial's objects, and describe the stand-in for it."""
        if isinstance(obj, redis.Redis):
            self._requests += _CLIENT_COST_IN_REQUESTS
            self._clients.append(obj)
            pool: Any = obj.connection_pool
            if self._loop is None:
                self._loop = loop = pool.connection_class.sim_driver.loop
                self._offset = self._slept - loop.now
            options = pool.connection_kwargs
            return {
                "client": len(self._clients) - 1,
                "options": {name: options[name] for name in CLIENT_OPTIONS if name in options},
                "retries": options["retry"].get_retries(),
                "backoff": not isinstance(
                    redis_adapter.policy_of(options["retry"]).backoff, NoBackoff
                ),
            }
        if isinstance(obj, Iterator):
            self._iterators.append(obj)
            return {"iterator": len(self._iterators) - 1}
        if callable(obj):
            self._functions.append(obj)
            return {"function": len(self._functions) - 1}
        raise GraderError(f"a trial cannot pass a {type(obj).__name__} to a student's function")
