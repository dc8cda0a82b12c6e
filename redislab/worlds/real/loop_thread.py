"""The background thread and event loop of the `live` and `redis` worlds.

The loop is uvloop's if installed, otherwise asyncio's. It is extended so that one of several nodes
in the loop can be paused or killed like a process: every connection, timer and task is tracked by
its owner, which is stored in a context variable (asyncio copies it into everything a node starts).
This adds no cost per request: a connection is registered when it is made, and then delivers its
bytes directly to the node.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import socket
import sys
import threading
from collections.abc import Callable, Coroutine
from contextvars import Context, ContextVar, copy_context
from copy import copy
from functools import partial
from typing import TYPE_CHECKING, Any, cast
from weakref import WeakSet

from redislab.server.timers import after_reading, call_later
from redislab.worlds.base import CLIENT
from redislab.worlds.tasks import cancel_tasks

if TYPE_CHECKING:
    from redislab.worlds.real.routes import Routes


# The longest wait for the loop thread to exit when it is closed.
CLOSE_SECONDS_MAX = 5.0

uvloop: Any
try:
    import uvloop
except ImportError:
    uvloop = None


class Owner:
    """The owner of connections, timers and tasks: one run of a node, or a lab's client."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.is_paused = False
        self.is_dead = False
        self.transports: WeakSet[asyncio.Transport] = WeakSet()
        self.servers: WeakSet[asyncio.AbstractServer] = WeakSet()
        self.tasks: WeakSet[asyncio.Task[Any]] = WeakSet()
        self._paused_transports: list[asyncio.Transport] = []
        self._deferred: list[tuple[Context, Callable[..., object], tuple[Any, ...]]] = []

    def context(self) -> Context:
        """Return a context in which code belongs to this owner."""
        context = copy_context()
        context.run(CURRENT_OWNER.set, self)
        return context

    def adopt(self, transport: asyncio.Transport) -> None:
        """Register a new connection."""
        self.transports.add(transport)
        if self.is_dead:
            transport.abort()
        elif self.is_paused:
            asyncio.get_running_loop().call_soon(self._pause_reading, transport)

    def fire(self, callback: Callable[..., object], *args: Any) -> None:
        """Run a timer callback; defer it if the owner is paused, or drop it if dead."""
        if self.is_paused:
            self._deferred.append((copy_context(), callback, args))
        elif not self.is_dead:
            callback(*args)

    def pause(self) -> None:
        """Stop reading and defer timers; the kernel buffers incoming data."""
        self.is_paused = True
        for transport in list(self.transports):
            self._pause_reading(transport)

    def resume(self) -> None:
        """Resume reading, then run the timers that came due during the pause."""
        self.is_paused = False
        paused, self._paused_transports = self._paused_transports, []
        for transport in paused:
            if not transport.is_closing():
                transport.resume_reading()
        deferred, self._deferred = self._deferred, []
        loop = asyncio.get_running_loop()
        for context, callback, args in deferred:
            context.run(after_reading, loop, partial(self.fire, callback, *args))

    def kill(self) -> None:
        """Close all servers and connections and cancel all tasks; the kernel notifies the peers."""
        self.is_dead = True
        self.is_paused = False
        self._deferred.clear()
        self._paused_transports.clear()
        for server in list(self.servers):
            server.close()
        for transport in list(self.transports):
            transport.abort()
        for task in list(self.tasks):
            task.cancel()

    def _pause_reading(self, transport: asyncio.Transport) -> None:
        if self.is_paused and not transport.is_closing() and transport.is_reading():
            transport.pause_reading()
            self._paused_transports.append(transport)


# The `Owner` on whose behalf the current code runs, if any.
CURRENT_OWNER: ContextVar[Owner | None] = ContextVar("redislab_owner", default=None)


class _RegisteringProtocol(asyncio.Protocol):
    """Registers a new connection with its owner, then hands it over to the real protocol."""

    def __init__(self, owner: Owner, protocol: asyncio.BaseProtocol) -> None:
        self.owner = owner
        self.protocol = protocol

    def connection_made(self, transport: Any) -> None:
        transport.set_protocol(self.protocol)
        self.owner.adopt(transport)
        self.protocol.connection_made(transport)


class _OwnedLoop:
    """An event loop mixin that tracks owners; see `_make_loop_class`.

    Attributes:
        routes: The routes between hosts, or None to connect directly.
        thread: The thread that runs the loop.
    """

    routes: Routes | None = None
    thread: LoopThread | None = None
    # The base loop's timer method; its call_at and call_later call each other.
    _timer: Callable[..., asyncio.TimerHandle]

    def call_later(
        self, delay: float, callback: Callable[..., object], *args: Any, context: Any = None
    ) -> asyncio.TimerHandle:
        owner = CURRENT_OWNER.get()
        call = partial(callback, *args) if owner is None else partial(owner.fire, callback, *args)
        return call_later(self, delay, call, self._timer, context=context)  # type: ignore[arg-type]

    def call_at(
        self, when: float, callback: Callable[..., object], *args: Any, context: Any = None
    ) -> asyncio.TimerHandle:
        delay = when - self.time()  # type: ignore[attr-defined]
        return self.call_later(delay, callback, *args, context=context)

    def create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        task: asyncio.Task[Any] = super().create_task(coro, **options)  # type: ignore[misc]
        context = options.get("context")
        owner = CURRENT_OWNER.get() if context is None else context.get(CURRENT_OWNER)
        if owner is not None:
            owner.tasks.add(task)
        return task

    async def create_server(self, protocol_factory: Any, *args: Any, **options: Any) -> Any:
        owner = CURRENT_OWNER.get()
        if owner is None:
            return await super().create_server(protocol_factory, *args, **options)  # type: ignore[misc]
        server = await super().create_server(  # type: ignore[misc]
            lambda: _RegisteringProtocol(owner, protocol_factory()), *args, **options
        )
        owner.servers.add(server)
        return server

    async def create_connection(
        self,
        protocol_factory: Any,
        host: str | None = None,
        port: int | None = None,
        **options: Any,
    ) -> tuple[Any, Any]:
        sys.audit("redislab.connect", None, (host, port))  # uvloop raises no "socket.connect"
        connect = super().create_connection  # type: ignore[misc]
        owner = CURRENT_OWNER.get()
        if owner is None or host is None or port is None:
            transport, protocol = await connect(protocol_factory, host, port, **options)
            return transport, protocol
        route = self.routes.dial(owner.name, host, port) if self.routes is not None else None
        if route is not None:
            host, port = route.address
            if route.local is not None:
                options["local_addr"] = route.local
        transport, wrapper = await connect(
            lambda: _RegisteringProtocol(owner, protocol_factory()), host, port, **options
        )
        if route is not None:
            route.on_connect(transport)
        return transport, wrapper.protocol


class _Threadless:
    """A mixin that stops uvloop from starting its own threads for address lookups.

    The process joins those threads at exit. A forked child does not have them, so it would crash or
    hang.
    """

    async def getaddrinfo(self, host: Any, port: Any, **options: int) -> list[Any]:
        """Resolve a numeric address immediately, and a host name in a Python-managed thread."""
        look_up = partial(socket.getaddrinfo, host, port, **options)
        flags = options.get("flags", 0) | socket.AI_NUMERICHOST
        try:
            return socket.getaddrinfo(host, port, **{**options, "flags": flags})
        except socket.gaierror:
            found: list[Any] = await self.run_in_executor(None, look_up)  # type: ignore[attr-defined]
            return found

    async def create_server(
        self, protocol_factory: Any, host: Any = None, port: Any = None, **options: Any
    ) -> Any:
        serve = super().create_server  # type: ignore[misc]
        if not host or not isinstance(host, str):
            return await serve(protocol_factory, host, port, **options)
        found = await self.getaddrinfo(host, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
        if len(found) > 1:  # the name resolves to several addresses
            return await serve(protocol_factory, host, port, **options)
        family, *_, address = found[0]
        sock = socket.socket(family)
        try:
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            if family == socket.AF_INET6:
                sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
            sock.bind(address)
            return await serve(protocol_factory, sock=sock, **options)
        except BaseException:
            sock.close()
            raise


def _make_loop_class() -> Any:
    """Return a loop class that mixes `_OwnedLoop` into uvloop's loop if installed, or asyncio's."""
    if uvloop is not None:

        class UvLoop(_OwnedLoop, _Threadless, uvloop.Loop):  # type: ignore[misc]
            _timer = uvloop.Loop.call_later

        return UvLoop

    class PlainLoop(_OwnedLoop, asyncio.SelectorEventLoop):  # type: ignore[misc]
        def _timer(self, delay: float, *args: Any, **options: Any) -> asyncio.TimerHandle:
            return asyncio.SelectorEventLoop.call_at(self, self.time() + delay, *args, **options)

        async def create_server(self, *args: Any, **options: Any) -> Any:
            server = await super().create_server(*args, **options)
            owner = CURRENT_OWNER.get()
            if owner is None or owner.name != CLIENT:  # a user's own server stays as it is
                server.close = partial(self._close_server, server, server.close)
            return server

        def _close_server(self, server: asyncio.Server, close: Callable[[], None]) -> None:
            """Stop accepting now, and close after the accepted connections have their transports.

            asyncio makes a transport one iteration after `accept`. If the server is closed by
            then, the socket leaks, and Python prints a traceback when it is collected.
            """
            for listener in server.sockets:
                self.remove_reader(listener.fileno())
            self.call_soon(close)

    return PlainLoop


OwnedLoop = _make_loop_class()


class LoopThread:
    """A thread with an `OwnedLoop` that runs until `close`.

    Attributes:
        loop: The loop.
        is_closing: Whether `call` returns None, instead of raising, while the loop is stuck.
    """

    def __init__(self, name: str) -> None:
        self.loop: Any = OwnedLoop()
        self.loop.thread = self
        self.is_closing = False
        # While the loop is stuck, its result is the error of which each caller gets a copy.
        self._stuck: concurrent.futures.Future[Exception] = concurrent.futures.Future()
        # A loop holds only weak references to its tasks.
        self._tasks: set[asyncio.Task[Any]] = set()
        self._thread = threading.Thread(target=_run_loop, args=(self.loop,), name=name, daemon=True)
        self._thread.start()

    def call[T](
        self,
        coroutine: Coroutine[Any, Any, T],
        owner: Owner | None = None,
        timeout: float | None = None,
    ) -> T:
        """Run a coroutine on the loop thread, on behalf of an owner, and return its result.

        The coroutine is canceled on an interrupt or after `timeout` seconds.

        Raises:
            TimeoutError: If it does not finish in time.
            RuntimeError: If called from the loop thread, which would deadlock.
            Exception: The error given to `mark_stuck`.
        """
        if threading.current_thread() is self._thread or self.loop.is_closed():
            coroutine.close()
            self.check_not_in_loop()
            raise RuntimeError("the lab is closed")
        stuck = self._stuck
        if stuck.done() and not self.is_closing:
            coroutine.close()
            raise copy(stuck.result())
        context = owner.context() if owner is not None else copy_context()
        future = context.run(asyncio.run_coroutine_threadsafe, coroutine, self.loop)
        either: list[concurrent.futures.Future[Any]] = [future, stuck]
        try:
            concurrent.futures.wait(either, timeout, concurrent.futures.FIRST_COMPLETED)
            if future.done() or not stuck.done():
                return future.result(0)
        except BaseException:
            future.cancel()
            raise
        if self.is_closing:  # the cleanup stays scheduled, in case the loop recovers
            return cast("T", None)
        future.cancel()
        raise copy(stuck.result())

    def mark_stuck(self, error: Exception) -> None:
        """Make current and future calls raise instead of waiting, because the loop is blocked."""
        with contextlib.suppress(concurrent.futures.InvalidStateError):  # it was marked already
            self._stuck.set_result(error)

    def mark_running(self) -> None:
        """Undo `mark_stuck`."""
        if self._stuck.done():
            self._stuck = concurrent.futures.Future()

    def check_not_in_loop(self) -> None:
        """Raise RuntimeError if called from the loop thread, where waiting would deadlock."""
        if threading.current_thread() is self._thread:
            raise RuntimeError(
                "this code runs on the lab's event loop, so it cannot block: `await` an"
                " asyncio client instead, or defer the call with `lab.after(0, ...)`"
            )

    def run_callback(self, action: Callable[[], object]) -> None:
        """Run a non-blocking callable on the loop thread and wait for it to finish."""
        if threading.current_thread() is self._thread:
            action()
        else:
            self.call(_call_on_loop(action))

    def run_or_schedule(self, coroutine: Coroutine[Any, Any, object]) -> None:
        """Run a coroutine to completion, or only schedule it if called from the loop thread."""
        if threading.current_thread() is self._thread:
            task = self.loop.create_task(coroutine)
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)
        else:
            self.call(coroutine)

    def close(self) -> None:
        """Cancel all tasks and stop the thread. Idempotent."""
        if self.loop.is_closed() or threading.current_thread() is self._thread:
            return
        with contextlib.suppress(RuntimeError):
            self.loop.call_soon_threadsafe(self.loop.stop)
        self._thread.join(0 if self._stuck.done() else CLOSE_SECONDS_MAX)


async def _call_on_loop(action: Callable[[], object]) -> None:
    action()


async def _cancel_all_tasks() -> None:
    await cancel_tasks(asyncio.all_tasks() - {asyncio.current_task()})


def _run_loop(loop: Any) -> None:
    try:
        loop.run_forever()
        loop.run_until_complete(_cancel_all_tasks())
        loop.run_until_complete(loop.shutdown_asyncgens())
        loop.run_until_complete(loop.shutdown_default_executor())
    finally:
        loop.close()
