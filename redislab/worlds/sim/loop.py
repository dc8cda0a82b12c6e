"""The deterministic event loop: asyncio on a virtual clock.

`SimLoop` is an asyncio event loop that never waits. It runs the ready callbacks, and when there are
none, it advances its clock to the next timer. Time passes only then, so an hour of heartbeats takes
as long as their Python code does, and the same program with the same seed has the same history.

It has three more features:

- It knows which process owns each event (`hosts.py`), and defers or drops the events of a paused or
  dead process.
- It can be entered while another loop runs in this thread, as in a notebook kernel: the running
  loop is swapped out and restored.
- If nothing is scheduled and a task is still waiting, it reports a deadlock and lists the waiting
  tasks.

It needs no threads, sockets or pipes, so it also runs in Pyodide.
"""

from __future__ import annotations

import asyncio
import contextlib
import heapq
import socket
import sys
import threading
import warnings
from asyncio import events, tasks
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine, Generator, Iterator
from contextvars import Context
from random import Random
from typing import TYPE_CHECKING, Any, cast
from weakref import WeakKeyDictionary

from redislab.worlds import progress
from redislab.worlds.sim.faults import NetworkSettings
from redislab.worlds.sim.hosts import CURRENT_PROCESS, Process
from redislab.worlds.sim.interrupt import InterruptBetweenEvents
from redislab.worlds.sim.journal import Journal
from redislab.worlds.sim.nesting import Nesting, Wait
from redislab.worlds.sim.network import Network
from redislab.worlds.sim.refusals import Refusals
from redislab.worlds.sim.threads import THREADS_ADVICE, SingleThreadGuard
from redislab.worlds.sim.waits import deadlock_report

if TYPE_CHECKING:
    from redislab.worlds.sim.transport import SimTransport


# After this many iterations at one instant, the clock advances anyway. Otherwise a task that polls
# with `await asyncio.sleep(0)` would starve all timers.
BUSY_ITERATIONS_MAX = 10_000
# After this many iterations with no timer, it is a busy loop that nothing can end.
DEADLOCK_ITERATIONS = 1_000_000
# The virtual seconds that `run_until_complete` waits while only unrelated timers fire. Without a
# limit, a server's cron would keep it waiting forever.
MAX_WAIT_SECONDS = 24 * 3600.0
# Canceled timers are purged when they exceed both this count and half of all timers.
CANCELLED_MAX = 64
# The progress line is updated once per this many timers.
TICK_TIMERS = 256

# The due time, a sequence number, and either an asyncio handle or a kernel callback (owned by no
# process) with its argument.
_Timer = tuple[float, int, Any, Any, Any]


class DeadlockError(RuntimeError):
    """A wait that can never finish; the message lists the waiting tasks and where they wait."""


class SimLoop(asyncio.BaseEventLoop):
    """An event loop on a virtual clock, with a simulated network.

    Args:
        seed: The seed of the network's random source, which drives all of its randomness.
        faults: The network's fault settings.
        journal: The journal for messages and events; a new one by default.
        max_wait_s: The virtual seconds after which `run_until_complete` gives up.

    `asyncio.Runner(loop_factory=SimLoop)` works, and so does `run_until_complete` inside a running
    loop, which asyncio's own loops refuse.
    """

    if TYPE_CHECKING:
        # Attributes of BaseEventLoop that typeshed omits.
        _closed: bool
        _ready: deque[Any]
        _stopping: bool
        _thread_id: int | None

    def __init__(
        self,
        seed: int | str = 0,
        faults: NetworkSettings | None = None,
        journal: Journal | None = None,
        max_wait_s: float = MAX_WAIT_SECONDS,
    ) -> None:
        super().__init__()
        self._now = 0.0
        self._timers: list[_Timer] = []
        self._sequence = 0
        self._cancelled = 0
        self._rounds = 0
        # Whether the latest timer had to overtake callbacks that never let the loop idle.
        self.is_busy = False
        self._horizon = float("inf")
        self._task_processes: WeakKeyDictionary[asyncio.Task[Any], Process | None] = (
            WeakKeyDictionary()
        )
        self._tasks_made = 0
        self._until_tick = TICK_TIMERS
        self._in_executor = False
        self._run_contexts: list[Callable[[], contextlib.AbstractContextManager[object]]] = []
        self.refusals = Refusals()
        # Held by the thread that runs the simulation or sends into it.
        self.one_thread = SingleThreadGuard(self, self.refusals)
        self._nesting = Nesting(self.refusals, self.one_thread)
        self._wait: Wait | None = None  # what the next run is for
        self.addresses: set[tuple[str, int]] = set()  # those that a lab hands out
        # The tasks that wait for a redis-py lock that won't expire, and the source of lock tokens.
        self.stuck_on_locks: set[asyncio.Task[Any] | None] = set()
        self.tokens = Random(f"lock tokens/{seed}")
        # A context that belongs to no process.
        self.kernel_context = Context()
        # Actions to run as soon as the current run has stopped.
        self._pending_actions: deque[Callable[[], object]] = deque()
        # Whether any host's clock differs from true time; if not, the host lookup is skipped.
        self.skewed = False
        self.max_wait_s = max_wait_s
        self.journal = journal if journal is not None else Journal(lambda: self._now)
        self.network = Network(self, seed, faults or NetworkSettings(), self.journal)

    def _check_closed(self) -> None:
        if self._closed:  # the same message as in the other worlds
            raise RuntimeError("the lab is closed")

    # -- time ----------------------------------------------------------------------------------

    @property
    def now(self) -> float:
        """The true time in seconds, independent of any host's clock."""
        return self._now

    def time(self) -> float:
        """Return the time on the current host's clock, in seconds."""
        if self.skewed:
            process = CURRENT_PROCESS.get()
            if process is not None:
                return process.host.clock.to_local(self._now)
        return self._now

    def call_soon(  # type: ignore[override]
        self, callback: Callable[..., object], *args: Any, context: Context | None = None
    ) -> asyncio.Handle:
        """Run a callback at this instant, after those that are already ready."""
        self._check_closed()
        handle = events.Handle(callback, args, self, context)
        self._ready.append(handle)
        return handle

    def call_soon_threadsafe(  # type: ignore[override]
        self, callback: Callable[..., object], *args: Any, context: Context | None = None
    ) -> asyncio.Handle:
        """Like `call_soon`, but a call from another thread ends the run with an error."""
        # The garbage collector closes asynchronous generators with `create_task`, in any thread.
        if callback != self.create_task and self.one_thread.note_handover():
            self.stop()
        return self.call_soon(callback, *args, context=context)

    def call_later(  # type: ignore[override]
        self,
        delay: float,
        callback: Callable[..., object],
        *args: Any,
        context: Context | None = None,
    ) -> asyncio.TimerHandle:
        """Run a callback after `delay` seconds of the current host's clock."""
        return self.call_at(self.time() + delay, callback, *args, context=context)

    def call_at(  # type: ignore[override]
        self,
        when: float,
        callback: Callable[..., object],
        *args: Any,
        context: Context | None = None,
    ) -> asyncio.TimerHandle:
        """Run a callback when the current host's clock shows `when`."""
        self._check_closed()
        timer = events.TimerHandle(when, callback, args, self, context)
        timer._scheduled = True  # type: ignore[attr-defined]
        if self.skewed:
            process = CURRENT_PROCESS.get()
            if process is not None:
                when = process.host.clock.timer_deadline(when, self._now)
        self._sequence += 1
        heapq.heappush(self._timers, (when, self._sequence, timer, None, None))
        return timer

    def schedule(self, when: float, callback: Callable[[Any], object], argument: Any) -> None:
        """Run a kernel callback at the true time `when`, even if processes are paused or dead."""
        self._sequence += 1
        heapq.heappush(self._timers, (when, self._sequence, None, callback, argument))

    def kernel_timer(
        self, when: float, callback: Callable[[Any], object], argument: Any
    ) -> asyncio.TimerHandle:
        """Schedule a kernel callback like `schedule`, and return a handle to cancel it."""
        timer = events.TimerHandle(when, callback, (argument,), self, self.kernel_context)
        timer._scheduled = True  # type: ignore[attr-defined]
        self._sequence += 1
        heapq.heappush(self._timers, (when, self._sequence, timer, None, None))
        return timer

    def schedule_between_runs(self, seconds: float, action: Callable[[], object]) -> None:
        """Call `action` after `seconds` of true time, outside the running loop.

        The current run is suspended during the call, so the action may run the simulation itself.
        """
        self._check_closed()
        self.schedule(self._now + seconds, self._stop_for_action, action)

    def check_idle(self) -> None:
        """Raise RuntimeError if this loop is running, since it cannot be waited for from inside."""
        self.one_thread.check()
        if self._in_executor:
            raise self.one_thread.refusal(
                "the world 'sim' has no threads: functions passed to `to_thread` or"
                " `run_in_executor` run on its event loop, where a client cannot block."
                f" Await an asyncio client instead. {THREADS_ADVICE}"
            )
        if self.is_running():
            raise RuntimeError(
                "this simulation is already running: a coroutine in it cannot use a blocking"
                " client or make any other blocking call; await an asyncio client"
                " instead, or defer the call with `lab.after(0, ...)`"
            )

    # -- running -------------------------------------------------------------------------------

    def run_during(self, wait: Wait) -> None:
        """Run until a wait is over."""
        while not wait.is_over():
            self._wait = wait
            self.run_forever()

    def run_forever(self) -> None:
        """Run until `stop` is called, or until a `schedule_between_runs` action has run.

        Raises:
            DeadlockError: If nothing is left to run.
            KeyboardInterrupt: On Ctrl-C, after the current event.
            RuntimeError: If this loop is already running.
        """
        wait, self._wait = self._wait, None
        self._check_closed()
        self.check_idle()
        if not self._pending_actions:  # otherwise an interrupt has left an action pending
            with self.one_thread, InterruptBetweenEvents(self.stop):
                if self._run_contexts:
                    self._run_in_contexts()
                else:  # each client command is a run, so an empty ExitStack would be noticeable
                    self._run_in_place()
        self.one_thread.after_run(self._now)
        if self._nesting.suspended:
            self._nesting.check(wait, self._now)
        while self._pending_actions:
            with self._nesting.suspending(wait, self._now):
                self._pending_actions.popleft()()

    @contextlib.contextmanager
    def around_each_run(
        self, make_context: Callable[[], contextlib.AbstractContextManager[object]]
    ) -> Iterator[None]:
        """Enter a new context for each run of the loop that begins during this block."""
        self._run_contexts.append(make_context)
        try:
            yield
        finally:
            self._run_contexts.remove(make_context)

    def run_until_complete[T](self, future: Generator[Any, None, T] | Awaitable[T]) -> T:
        """Run until a future or coroutine is done, and return its result.

        Raises:
            DeadlockError: If it can never finish, or does not finish within `max_wait_s`.
        """
        self._check_closed()
        is_new = not asyncio.isfuture(future)
        task = cast("asyncio.Future[T]", asyncio.ensure_future(future, loop=self))  # type: ignore[arg-type]
        if is_new:
            task._log_destroy_pending = False  # type: ignore[attr-defined]
        task.add_done_callback(self._stop_on_done)
        self._horizon, horizon = self._now + self.max_wait_s, self._horizon
        try:
            self.run_during(Wait(task.done))
        except BaseException:
            if is_new and task.done() and not task.cancelled():
                task.exception()
            raise
        finally:
            self._horizon = horizon
            task.remove_done_callback(self._stop_on_done)
        return task.result()

    def run_for(self, seconds: float) -> None:
        """Let `seconds` of true time pass."""
        self.run_until(self._now + seconds)

    def run_until(self, moment: float) -> None:
        """Let time pass up to a moment of true time."""
        done: list[bool] = []
        timer = self.kernel_timer(moment, self._stop_at_deadline, done)
        # An enclosing wait may have an earlier deadline, which must not apply here.
        self._horizon, horizon = float("inf"), self._horizon
        try:
            self.run_during(Wait(lambda: done, is_sleep=True))
        finally:
            self._horizon = horizon
            timer.cancel()

    def close(self) -> None:
        """Drop everything that is scheduled, and every task that is not done."""
        if self.is_running():
            raise RuntimeError("a simulation cannot be closed while it runs")
        if self.is_closed():
            return
        with warnings.catch_warnings():
            # A discarded task's cleanup code can create coroutines, but it cannot run them.
            warnings.filterwarnings("ignore", "coroutine .* was never awaited", RuntimeWarning)
            self.network.close()
            for task in list(self._task_processes):
                self._discard(task)
        self._timers.clear()
        super().close()

    # -- processes -----------------------------------------------------------------------------

    def resume_process(self, process: Process) -> None:
        """Queue a resumed process's deferred events in order, after those that are ready."""
        deferred, process.deferred = process.deferred, []
        self._ready.extend(deferred)

    def discard_process(self, process: Process) -> None:
        """Discard all events and tasks of a dead process."""
        alive = [timer for timer in self._timers if not _belongs_to_process(timer[2], process)]
        if len(alive) < len(self._timers):
            # In place: the running loop holds on to this list.
            self._timers[:] = alive
            heapq.heapify(self._timers)
            self._cancelled = sum(t[2] is not None and t[2]._cancelled for t in alive)
        for task, owner in list(self._task_processes.items()):
            if owner is process:
                self._discard(task)
        # Do this last, because a task that never ran is referenced only by its first step.
        process.deferred.clear()

    # -- the asyncio loop interface -----------------------------------------------------------

    def create_task[T](  # type: ignore[override]
        self,
        coro: Coroutine[Any, Any, T],
        *,
        name: str | None = None,
        context: Context | None = None,
        **options: Any,
    ) -> asyncio.Task[T]:
        """Start a task; it belongs to the process of its context."""
        self._check_closed()
        self._tasks_made += 1
        # asyncio's default names use a global counter, so they would differ in a second lab.
        name = name or f"Task-{self._tasks_made}"
        task = asyncio.Task(coro, loop=self, name=name, context=context, **options)
        owner = CURRENT_PROCESS.get() if context is None else context.get(CURRENT_PROCESS)
        self._task_processes[task] = owner
        return task

    async def create_connection(  # type: ignore[override]
        self,
        protocol_factory: Callable[[], asyncio.BaseProtocol],
        host: str | None = None,
        port: int | None = None,
        *,
        ssl: object = None,
        sock: object = None,
        local_addr: tuple[str, int] | None = None,
        **options: Any,
    ) -> tuple[SimTransport, asyncio.BaseProtocol]:
        """Connect through the simulated network."""
        _refuse_sockets(ssl, sock)
        transport = await self.network.connect(host or "127.0.0.1", int(port or 0), local_addr)
        protocol = protocol_factory()
        transport.attach(protocol)
        return transport, protocol

    async def create_server(  # type: ignore[override]
        self,
        protocol_factory: Callable[[], asyncio.BaseProtocol],
        host: str | list[str] | None = None,
        port: int | None = None,
        *,
        ssl: object = None,
        sock: object = None,
        backlog: int = 100,
        start_serving: bool = True,
        **options: Any,
    ) -> asyncio.AbstractServer:
        """Listen on the simulated network; raise OSError if an address is in use."""
        _refuse_sockets(ssl, sock)
        return self.network.serve(protocol_factory, host, port or 0, backlog, start_serving)

    async def getaddrinfo(  # type: ignore[override]
        self,
        host: str | None,
        port: int | str | None,
        *,
        family: int = 0,
        type: int = 0,  # noqa: A002 - the name in asyncio's interface
        proto: int = 0,
        flags: int = 0,
    ) -> list[tuple[int, int, int, str, tuple[str, int]]]:
        """Resolve a host name. Only hosts of the simulated network are known."""
        ip = self.network.resolve(host)
        return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", (ip, int(port or 0)))]

    async def getnameinfo(self, sockaddr: tuple[str, int] | Any, flags: int = 0) -> tuple[str, str]:
        """Return the numeric address and port, without a reverse lookup."""
        return sockaddr[0], str(sockaddr[1])

    def run_in_executor[T](  # type: ignore[override]
        self, executor: object, func: Callable[..., T], *args: Any
    ) -> asyncio.Future[T]:
        """Run a function synchronously, because a thread would make the order nondeterministic."""
        future: asyncio.Future[T] = self.create_future()
        self._in_executor = self.is_running()
        try:
            future.set_result(func(*args))
        except Exception as failure:
            future.set_exception(failure)
        finally:
            self._in_executor = False
        return future

    async def shutdown_default_executor(self, timeout: float | None = None) -> None:  # noqa: ASYNC109
        """Do nothing, since there is no executor."""

    # -- internals ----------------------------------------------------------------------------

    def _run_in_contexts(self) -> None:
        with contextlib.ExitStack() as stack:
            for make_context in self._run_contexts:
                stack.enter_context(make_context())
            self._run_in_place()

    def _run_in_place(self) -> None:
        """Run until stopped, temporarily replacing this thread's running loop, if any."""
        outer = events._get_running_loop()
        outer_task = None
        if outer is not None and hasattr(tasks, "_swap_current_task"):
            outer_task = tasks._swap_current_task(outer, None)
        hooks = sys.get_asyncgen_hooks()
        self._thread_id = threading.get_ident()
        try:
            sys.set_asyncgen_hooks(
                firstiter=self._asyncgen_firstiter_hook,  # type: ignore[attr-defined]
                finalizer=self._asyncgen_finalizer_hook,  # type: ignore[attr-defined]
            )
            events._set_running_loop(self)
            self._run_until_stopped()
        finally:
            self._stopping = False
            self._thread_id = None
            sys.set_asyncgen_hooks(*hooks)
            events._set_running_loop(outer)
            if outer_task is not None:
                tasks._swap_current_task(outer, outer_task)  # type: ignore[attr-defined]

    def _run_until_stopped(self) -> None:
        """Run ready callbacks; when there are none, advance the clock and run the next timer."""
        ready = self._ready
        while True:
            if ready and (self._rounds < BUSY_ITERATIONS_MAX or not self._has_timer()):
                self._rounds += 1
                for _ in range(len(ready)):
                    handle = ready.popleft()
                    if handle._cancelled:
                        continue
                    process = handle._context.get(CURRENT_PROCESS)
                    if process is not None and process.suspended:
                        process.defer(handle)
                    else:
                        handle._run()
                if self._rounds > DEADLOCK_ITERATIONS:
                    raise DeadlockError(deadlock_report(self, "only busy loops are left"))
            else:
                self._rounds, self.is_busy = 0, bool(ready)
                self._run_next_timer()
            if self._stopping:
                return

    def _run_next_timer(self) -> None:
        self._until_tick -= 1
        if not self._until_tick:
            self._until_tick = TICK_TIMERS
            progress.tick()
            progress.report_clock(self._now)
        if not self._has_timer():
            raise DeadlockError(
                deadlock_report(self, "nothing is scheduled, so nothing can happen")
            )
        when, _, handle, callback, argument = self._timers[0]
        if when > self._horizon:
            raise DeadlockError(
                deadlock_report(self, f"{self.max_wait_s:g} s of virtual time have passed")
            )
        heapq.heappop(self._timers)
        self._now = max(self._now, when)
        if handle is None:
            callback(argument)
            return
        handle._scheduled = False
        process = handle._context.get(CURRENT_PROCESS)
        if process is not None and process.suspended:
            process.defer(handle)
        else:
            handle._run()

    def _has_timer(self) -> bool:
        """Drop canceled timers from the top of the heap, and return whether any timer remains."""
        timers = self._timers
        while timers and timers[0][2] is not None and timers[0][2]._cancelled:
            heapq.heappop(timers)
            self._cancelled -= 1
        return bool(timers)

    def _timer_handle_cancelled(self, handle: asyncio.TimerHandle) -> None:
        """Count a canceled timer and purge in bulk; asyncio clients set a timer for each reply."""
        if not handle._scheduled:  # type: ignore[attr-defined]
            return
        self._cancelled += 1
        if self._cancelled > CANCELLED_MAX and self._cancelled > len(self._timers) // 2:
            self._timers[:] = [t for t in self._timers if t[2] is None or not t[2]._cancelled]
            heapq.heapify(self._timers)
            self._cancelled = 0

    def _stop_on_done(self, _: object) -> None:
        self.stop()

    def _stop_at_deadline(self, done: list[bool]) -> None:
        done.append(True)
        self.stop()

    def _stop_for_action(self, action: Callable[[], object]) -> None:
        """Stop the loop, and queue an action to run outside it."""
        self._pending_actions.append(action)
        self.stop()

    def _discard(self, task: asyncio.Task[Any]) -> None:
        """End a task silently and permanently, as when its process is killed."""
        if task.done():
            return
        task._log_destroy_pending = False  # type: ignore[attr-defined]
        coroutine: Any = task.get_coro()
        if coroutine is None:
            return
        if getattr(coroutine, "cr_running", False):
            # The task is killing its own process; discard it at its next await.
            self.schedule(self._now, self._discard, task)
            return
        owner = self._task_processes.pop(task, None)
        # Python cannot drop a coroutine without unwinding it. Its `finally` blocks have no effect,
        # because its connections are closed and the loop runs nothing for a dead process.
        with contextlib.suppress(Exception):
            if owner is not None:
                owner.context.copy().run(coroutine.close)
            else:
                coroutine.close()

    def _write_to_self(self) -> None:
        """Do nothing, since the loop never blocks and needs no wakeup."""

    def _process_events(self, event_list: object) -> None:
        """Do nothing, since there is no selector."""


def _belongs_to_process(handle: Any, process: Process) -> bool:
    return handle is not None and handle._context.get(CURRENT_PROCESS) is process


def _refuse_sockets(ssl: object, sock: object) -> None:
    """Raise NotImplementedError if TLS or an operating system socket is requested."""
    if ssl:
        raise NotImplementedError("the simulated network has no TLS")
    if sock is not None:
        raise NotImplementedError("the simulated network has no operating system sockets")
