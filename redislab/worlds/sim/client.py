"""Run stock redis-py clients inside the simulation.

The asyncio client runs on the simulated loop unchanged. The blocking client is a stock
`redis.Redis` whose connections use a socket that drives the simulation: `recv` advances virtual
time until data arrives or the timeout expires. This also works in a notebook cell, where the
kernel's own loop is running (see `loop.py`).

Three redis-py behaviors depend on the wall clock or the machine, and are replaced here: polling a
file descriptor before reusing a connection, sleeping between retries, and drawing the sleep time
from the global random source. redis-py also uses hiredis if it is installed; here it uses its
Python serializer and parser, so that a run's messages do not depend on what is installed. Waits
above the connection level, such as for a lock, are in `blocking.py`.
"""

import asyncio
import errno
import math
from collections.abc import Callable, Iterable
from contextvars import Context
from random import Random
from typing import Any, cast

import redis.asyncio
from redis.backoff import AbstractBackoff
from redis.retry import Retry

from redislab import redis_adapter
from redislab.worlds import progress
from redislab.worlds.base import CLIENT_RETRIES, OBSERVER
from redislab.worlds.forks import ForkGuard
from redislab.worlds.retries import set_async_retry
from redislab.worlds.sim import blocking
from redislab.worlds.sim.errors import os_error
from redislab.worlds.sim.hosts import CURRENT_PROCESS, Process
from redislab.worlds.sim.loop import SimLoop
from redislab.worlds.sim.nesting import Wait
from redislab.worlds.sim.threads import WAIT_SECONDS

# redis-py's default backoff parameters.
BACKOFF_BASE_SECONDS = 0.01
BACKOFF_CAP_SECONDS = 1.0
# The duration of a non-blocking socket poll, so that time advances for code that polls.
POLL_SECONDS = 0.000_1
RECEIVE_BYTES = 64 * 1024
# What a socket accepts while its client doesn't read. With the window of `flow.py`, that is the
# 3.9 MB that Linux's two kernel buffers hold on loopback. The rest waits in the server.
UNREAD_BYTES_MAX = 3584 * 1024
# The default timeout of `can_read`, which marks a call that must not wait.
_NO_WAIT_TIMEOUT = -1.0
# Waits longer than this many virtual seconds may be slow enough to need a progress line.
_LONG_WAIT_SECONDS = 60.0
# A timeout longer than a year is treated as no timeout.
_ENDLESS_SECONDS = 365 * 24 * 3600.0
_OUTSIDE_LOOP_MESSAGE = (
    "in a simulation, an asyncio client can connect only inside lab.run; run your coroutine with"
    " `lab.run(main())` instead of `asyncio.run` or a top-level `await`, or use world='live'"
)
_OTHER_THREAD_MESSAGE = (
    "in a simulation, an asyncio client can connect only inside lab.run; RedisCluster starts a"
    " transaction in a separate thread unless you call `await client.initialize()` first, or use"
    " world='live'"
)


class Driver:
    """Runs the simulation while blocking code on one host waits.

    Args:
        loop: The simulation's loop.
        process: Returns the host's current process, which changes on a restart.
        random: The random source for retry jitter.
    """

    def __init__(self, loop: SimLoop, process: Callable[[], Process], random: Random) -> None:
        self.loop = loop
        self.random = random
        self._process = process
        self._is_users = process().host.name != OBSERVER
        self._fork_guard = ForkGuard()
        self._waiting = 0  # the number of `wait` calls in progress
        blocking.install(loop)

    def context(self) -> Context:
        """Return a context in which code belongs to the host."""
        return self._process().context.copy()

    def wait(
        self, ready: Callable[[], bool], seconds: float | None, *, is_sleep: bool = False
    ) -> None:
        """Run until `ready()` is true or `seconds` of virtual time pass; None means no timeout.

        Code that makes `ready()` true must call `wake`. Raises RuntimeError in a forked child.
        """
        self._fork_guard.check()
        self.loop.one_thread.note_use()
        with self.loop.one_thread:
            if seconds is not None and seconds <= _LONG_WAIT_SECONDS:
                self._run_until(ready, seconds, is_sleep=is_sleep)
                return
            with progress.timed("a client is waiting", self.loop.time, seconds):
                self._run_until(ready, seconds, is_sleep=is_sleep)

    def sleep(self, seconds: float, ready: Callable[[], bool] = lambda: False) -> None:
        """Sleep, or return early once `ready()`. Even 0 advances time, so polling loops end."""
        self.wait(ready, seconds or POLL_SECONDS, is_sleep=True)

    def _run_until(
        self, ready: Callable[[], bool], seconds: float | None, *, is_sleep: bool
    ) -> None:
        """Run the loop until `ready()` is true or `seconds` of virtual time have passed."""
        loop = self.loop
        horizon = loop._horizon
        timer = None
        if seconds is None or not seconds <= _ENDLESS_SECONDS:
            loop._horizon = loop.now + loop.max_wait_s
        else:
            timer = loop.kernel_timer(loop.now + seconds, self._on_timeout, None)
        wait = Wait(
            lambda: ready() or (timer is not None and timer.when() <= loop.now),
            is_sleep=is_sleep,
            is_client=self._is_users,
        )
        began = loop.now
        self._waiting += 1
        try:
            loop.run_during(wait)
        finally:
            self._waiting -= 1
            loop._horizon = horizon
            if timer is not None:
                timer.cancel()
        self.note_wait(began)

    def note_wait(self, began: float) -> None:
        """Tell the thread guard if a client of the user has waited since a moment of true time."""
        if self.loop.now - began >= WAIT_SECONDS and self._is_users:
            self.loop.one_thread.note_wait()

    def check_loop(self) -> None:
        """Raise NeedsLiveError unless the running event loop is a simulation."""
        if not isinstance(asyncio.get_running_loop(), SimLoop):
            # If the simulation is running, the caller did use `lab.run`, and this is a thread.
            is_thread = self.loop.is_running()
            message = _OTHER_THREAD_MESSAGE if is_thread else _OUTSIDE_LOOP_MESSAGE
            raise self.loop.one_thread.refusal(message)

    def wake(self) -> None:
        """Stop the loop so that a waiting call rechecks its condition.

        Do nothing if no call is waiting, as when an idle connection is closed by a killed node: the
        loop may be running for another caller, which must not be interrupted.
        """
        if self._waiting:
            self.loop.stop()

    def _on_timeout(self, _: object) -> None:
        self.loop.stop()


class _ReceiveBuffer(asyncio.Protocol):
    """A protocol that buffers incoming data for a `BlockingSocket`, up to a limit."""

    transport: asyncio.Transport

    def __init__(self, driver: Driver) -> None:
        self.driver = driver
        self.data = bytearray()
        self.ended = False
        self.failure: Exception | None = None
        self.writable = True
        self.is_full = False
        self.discards = False

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast("asyncio.Transport", transport)

    def take(self, size: int) -> bytes:
        """Remove and return the oldest bytes, and accept more if that has made room."""
        data = bytes(self.data[:size])
        del self.data[:size]
        if self.is_full and len(self.data) < UNREAD_BYTES_MAX:
            self.is_full = False
            if not self.driver.loop.is_closed():
                with self.driver.loop.one_thread:
                    self.transport.resume_reading()
        return data

    def data_received(self, data: bytes) -> None:
        if not self.discards:
            self.data += data
            if len(self.data) >= UNREAD_BYTES_MAX:
                self.is_full = True
                self.transport.pause_reading()
        self.driver.wake()

    def eof_received(self) -> bool:
        self.ended = True
        self.driver.wake()
        return True

    def connection_lost(self, exc: Exception | None) -> None:
        self.ended = True
        self.writable = True
        self.failure = exc
        self.driver.wake()

    def pause_writing(self) -> None:
        self.writable = False

    def resume_writing(self) -> None:
        self.writable = True
        self.driver.wake()


class BlockingSocket:
    """The subset of a connected, blocking socket that redis-py uses."""

    def __init__(self, driver: Driver, host: str, port: int, timeout: float | None) -> None:
        self._driver = driver
        self._timeout = timeout
        self._inbox = _ReceiveBuffer(driver)
        self._closed = False
        self._transport = self._connect(host, port)

    @property
    def pending(self) -> bool:
        """Whether `recv` would return immediately."""
        return bool(self._inbox.data) or self._inbox.ended

    def settimeout(self, timeout: float | None) -> None:
        """Set the timeout in virtual seconds; None blocks forever and 0 is non-blocking."""
        self._timeout = timeout

    def recv(self, size: int) -> bytes:
        """Wait for data and return it; b"" means EOF.

        Raises:
            TimeoutError: If no data arrives in time.
            BlockingIOError: If no data is available and the timeout is 0.
            OSError: If the connection is broken.
        """
        inbox = self._inbox
        if not self.pending:
            polls = self._timeout == 0
            self._driver.wait(lambda: self.pending, POLL_SECONDS if polls else self._timeout)
            if not self.pending:
                if polls:
                    raise os_error(BlockingIOError, errno.EWOULDBLOCK)
                raise TimeoutError("timed out")
        if inbox.data:
            return inbox.take(size)
        if inbox.failure is not None:
            raise inbox.failure
        return b""

    def discard_input(self) -> None:
        """Drop everything that arrives from now on, like a client that reads without delay."""
        self._inbox.discards = True

    def sendall(self, data: bytes) -> None:
        """Send data, blocking while the write buffer is full."""
        if self._closed or self._transport.is_closing():
            raise os_error(BrokenPipeError, errno.EPIPE)
        with self._driver.loop.one_thread:
            self._transport.write(data)
        if not self._inbox.writable:
            self._driver.wait(lambda: self._inbox.writable, self._timeout)
            if not self._inbox.writable:
                raise TimeoutError("timed out")

    def shutdown(self, how: int) -> None:
        """Do nothing; `close` shuts the connection down."""

    def close(self) -> None:
        """Close the connection; the peer is notified when the simulation next runs."""
        if not self._closed:
            self._closed = True
            if not self._driver.loop.is_closed():
                self._transport.close()

    def getpeername(self) -> tuple[str, int]:
        """Return the server's address."""
        address: tuple[str, int] = self._transport.get_extra_info("peername")
        return address

    def getsockname(self) -> tuple[str, int]:
        """Return the local address."""
        address: tuple[str, int] = self._transport.get_extra_info("sockname")
        return address

    def fileno(self) -> int:
        """Return -1, since there is no file descriptor."""
        return -1

    def _connect(self, host: str, port: int) -> asyncio.Transport:
        driver = self._driver
        loop = driver.loop
        loop._check_closed()  # before creating a coroutine that would never be awaited
        with loop.one_thread:
            task = loop.create_task(
                loop.create_connection(lambda: self._inbox, host, port), context=driver.context()
            )
            task.add_done_callback(lambda _: driver.wake())
            try:
                driver.wait(task.done, self._timeout)
            finally:
                if not task.done():
                    task.cancel()
        if not task.done():
            raise TimeoutError("timed out")
        return task.result()[0]


class SimConnection(redis_adapter.PythonConnection):
    """redis-py's connection over a `BlockingSocket`."""

    sim_driver: Driver

    @property  # type: ignore[override]
    def next_health_check(self) -> float:
        """Whether a health check is due in virtual time; redis-py compares it to the wall clock."""
        return -math.inf if self.sim_driver.loop.now > self._health_check_at else math.inf

    @next_health_check.setter
    def next_health_check(self, moment: float) -> None:
        # redis-py sets 0 for "at once", and otherwise one interval from now.
        later = self.sim_driver.loop.now + self.health_check_interval
        self._health_check_at = later if moment > 0 else -math.inf

    def connect(self) -> None:
        """Connect if needed. A pool calls this before each command, so nothing is sent yet."""
        self.sim_driver.loop.one_thread.note_use()
        super().connect()  # type: ignore[no-untyped-call]

    def send_packed_command(self, command: Any, check_health: bool = True) -> None:
        """Send a command, also on a connection that a subscription or a pipeline keeps."""
        self.sim_driver.loop.one_thread.note_use()
        super().send_packed_command(command, check_health)  # type: ignore[no-untyped-call]

    def can_read(self, timeout: float = _NO_WAIT_TIMEOUT) -> bool:
        """Return whether data is readable within `timeout` virtual seconds.

        The pool calls this without a timeout before each command; that check takes no virtual time.
        """
        waits = timeout != _NO_WAIT_TIMEOUT
        sock = redis_adapter.socket_of(self)
        if not waits and sock is not None and not sock.pending:
            return self.has_unread_bytes()
        return bool(super().can_read(timeout if waits else 0))

    def open_socket(self) -> BlockingSocket:
        """Return a new socket of the simulated network."""
        sock = BlockingSocket(self.sim_driver, self.host, self.port, self.socket_connect_timeout)
        sock.settimeout(self.socket_timeout)
        return sock


class SeededBackoff(AbstractBackoff):
    """redis-py's exponential backoff with jitter, from the simulation's random source."""

    def __init__(self, random: Random) -> None:
        self._random = random

    def __deepcopy__(self, memo: object) -> SeededBackoff:
        return self

    def compute(self, failures: int) -> float:
        """Return the backoff in seconds after the given number of failures."""
        return min(
            BACKOFF_CAP_SECONDS, self._random.random() * BACKOFF_BASE_SECONDS * 2.0**failures
        )


class SimRetry(Retry):
    """redis-py's retries, waiting in virtual time."""

    def __init__(
        self,
        driver: Driver,
        backoff: AbstractBackoff,
        retries: int,
        supported_errors: Iterable[type[Exception]],
    ) -> None:
        super().__init__(backoff, retries, tuple(supported_errors))
        self._driver = driver

    def __deepcopy__(self, memo: object) -> SimRetry:
        # redis-py deep-copies the policy for each connection, but the driver must stay shared.
        return SimRetry(self._driver, *redis_adapter.policy_of(self))

    def call_with_retry[T](
        self,
        do: Callable[[], T],
        fail: Callable[..., Any],
        is_retryable: Callable[[Exception], bool] | None = None,
        with_failure_count: bool = False,
    ) -> T:
        """Call `do` until it succeeds or the retries are used up."""
        backoff, retries, errors = redis_adapter.policy_of(self)
        backoff.reset()  # type: ignore[no-untyped-call]
        failures = 0
        while True:
            try:
                return do()
            except errors as failure:
                if is_retryable is not None and not is_retryable(failure):
                    raise
                failures += 1
                if with_failure_count:
                    fail(failure, failures)
                else:
                    fail(failure)
                if 0 <= retries < failures:
                    raise
                seconds = backoff.compute(failures)
                if seconds > 0:
                    self._driver.wait(lambda: False, seconds)


def blocking_connections(driver: Driver, options: dict[str, Any]) -> type[SimConnection]:
    """Return a connection class that drives the simulation, and set `options["retry"]`."""
    retry: Retry = options.pop("retry", None) or Retry(SeededBackoff(driver.random), CLIENT_RETRIES)
    options["retry"] = SimRetry(driver, *redis_adapter.policy_of(retry))
    return type("SimConnection", (SimConnection,), {"sim_driver": driver})


def asyncio_connections(
    driver: Driver, options: dict[str, Any], *, on_other_host: bool
) -> type[redis.asyncio.Connection]:
    """Return an asyncio connection class; `on_other_host` if its host is not the caller's."""
    set_async_retry(options, SeededBackoff(driver.random))
    base = _AsyncConnection if on_other_host else _ConfinedConnection
    return type("SimAsyncConnection", (base,), {"sim_driver": driver})


class _ConfinedConnection(redis_adapter.AsyncConnection):
    """An asyncio connection that only connects on a `SimLoop`, so it cannot reach real ports."""

    sim_driver: Driver

    async def open_stream(self) -> None:
        self.sim_driver.check_loop()
        await super().open_stream()

    async def read_response(self, *args: Any, **kwargs: Any) -> Any:
        began = self.sim_driver.loop.now
        response = await super().read_response(*args, **kwargs)
        self.sim_driver.note_wait(began)
        return response


class _AsyncConnection(_ConfinedConnection):
    """An asyncio connection that originates from its driver's host, not the caller's."""

    async def open_stream(self) -> None:
        process = self.sim_driver.context()[CURRENT_PROCESS]
        token = CURRENT_PROCESS.set(process)
        try:
            await super().open_stream()
        finally:
            CURRENT_PROCESS.reset(token)
