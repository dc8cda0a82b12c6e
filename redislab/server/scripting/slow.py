"""Long-running scripts: BUSY replies, SCRIPT KILL and FUNCTION KILL.

Follows `scriptInterrupt` and `scriptKill` in `src/script.c` of Redis 7.0. A script is slow once it
has run for `busy-reply-threshold` milliseconds. The node then runs its event loop between time
slices of the script, and replies BUSY to all but the commands that can end it. This needs the
package greenlet, which suspends and resumes a function on the same thread; a command that waits for
another node (`wait_for`) is suspended the same way. Without greenlet, no client is served while a
script runs, and an endless script is killed after a billion instructions.

Run time is measured with the node's clock. If that clock does not advance during a script, as in a
simulation, 100 million instructions count as one second, and a script is killed after ten such
seconds.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import TYPE_CHECKING, Any, cast

from redislab.engine.errors import CommandError
from redislab.engine.table import Block, Reply
from redislab.server.persistence.disk import in_background
from redislab.server.scripting.lua import INSTRUCTIONS_PER_TICK, UncountedError
from redislab.wire.resp import OK

if TYPE_CHECKING:
    from redislab.server.clients.client import Client
    from redislab.server.commands import Command
    from redislab.server.node import Node

try:
    import greenlet
except ImportError:
    greenlet = None

TICK_S = 0.001  # the nominal duration of INSTRUCTIONS_PER_TICK instructions
# The nominal run time that stops a script if it cannot yield or the clock is virtual.
RUN_TIME_LIMIT_S = 10.0
_CALLS_PER_TICK = 200  # command calls are counted too, because they cost more than instructions
# The nominal duration of _CALLS_PER_TICK command calls.
_CALL_BATCH_S = 0.0002
_SLICE_S = 0.01  # the time slice of a slow script
# The time limit of FUNCTION LOAD.
_LOAD_LIMIT_S = 0.5

_BUSY_ERROR = "BUSY Redis is busy running a script. You can only call {0} KILL or SHUTDOWN NOSAVE."
_KILLED_ERROR = "ERR Script killed by user with SCRIPT KILL..."
_INSTRUCTION_LIMIT_ERROR = (
    f"ERR Script killed: it ran for more than "
    f"{int(RUN_TIME_LIMIT_S / TICK_S) * INSTRUCTIONS_PER_TICK} "
    "instructions"
)
_LOAD_TIMEOUT_ERROR = "ERR FUNCTION LOAD timeout"
_NOT_BUSY = "NOTBUSY No scripts in execution right now."
_UNKILLABLE = (
    "UNKILLABLE Sorry the script already executed write commands against the dataset. You can "
    "either wait the script termination or kill the server in a hard way using the SHUTDOWN "
    "NOSAVE command."
)


# The result of a job: its reply, or the exception that it raised.
_Outcome = tuple[bytes, None] | tuple[None, Exception]


def _worker_loop(work: Callable[[], bytes]) -> None:
    """Run jobs in the worker greenlet, one per switch.

    Creating a greenlet per job would take longer than a short script.
    """
    while True:
        try:
            outcome: _Outcome = work(), None
        except Exception as raised:
            outcome = None, raised
        work = greenlet.getcurrent().parent.switch(outcome)


def _result(outcome: _Outcome) -> bytes:
    """Return a job's reply, or raise its exception."""
    reply, raised = outcome
    if raised is not None:
        raise raised
    assert reply is not None, "a job without an exception must have a reply"
    return reply


def _resolve_future(outcome: asyncio.Future[bytes], done: _Outcome) -> None:
    """Resolve a future with a job's result, unless the future is already done."""
    reply, raised = done
    if outcome.done():
        return
    if raised is not None:
        outcome.set_exception(raised)
    else:
        assert reply is not None, "a job without an exception must have a reply"
        outcome.set_result(reply)


class SlowScripts:
    """The run time tracking and suspension of one node's scripts.

    Attributes:
        client: The client whose script or transaction is suspended, if any.
        outcome: The future for that script's reply, if its client has no connection
            (`awaits_slow_scripts`).
    """

    def __init__(self, node: Node) -> None:
        self.node = node
        self.client: Client | None = None
        self.outcome: asyncio.Future[bytes] | None = None
        self._worker: Any = None  # the greenlet that scripts run in
        self._has_job = False  # whether the worker has an unfinished job
        self._owner: Client | None = None  # the client of that job
        self._is_slow = False  # whether the job has exceeded the threshold
        self._awaited: asyncio.Task[Any] | None = None  # the task that the job is waiting for
        self._out: list[bytes] | None = None  # the client's reply buffer while the job runs
        self._request: list[bytes] = []  # the client's request
        self._entry: Command | None = None
        self._began = self._counted_until = 0.0  # node clock: command start, end of timed part
        self._elapsed = self._slice = self._last = 0.0
        self._nominal = 0.0  # elapsed time derived from the instruction count
        self._clock_moves = False
        self._calls = 0
        self._limit_s = 0.0  # the timeout of the current library load
        self._loading = self._killed = False

    @property
    def milliseconds(self) -> int:
        """The run time of the current script so far."""
        return int(self._elapsed * 1000)

    # -- running -------------------------------------------------------------------------------

    def run(self, client: Client, request: list[bytes], work: Callable[[], bytes]) -> Reply:
        """Run a client's script job; return its reply, or a Block if the job is suspended.

        Args:
            client: The client.
            request: The client's request.
            work: The job, which returns the encoded reply.

        Raises:
            CommandError: The job raised it.
        """
        node = self.node
        self._start()
        session = client.session
        if (
            greenlet is None
            or self._has_job
            or (session is None and not client.awaits_slow_scripts)
        ):
            return work()
        self._owner = client
        self._began = self._last
        self._request, self._entry = request, client.executing
        outer = None if session is None else session.out
        self._has_job = True
        done = self._switch_to_worker(work)
        if done is not None:
            self._has_job = False
            return _result(done)
        self._leave_slice()
        if session is None:
            self.outcome = node.loop.create_future()
        else:
            # The session continues with the replies from before this command.
            if self._out is outer:
                self._out = None
            session.out = outer
        self._counted_until = node.clock()
        client.rewrite_nothing()  # the script's writes are propagated separately when it ends
        return Block((), 0, lambda _c, _key: None, b"")

    def _switch_to_worker(self, work: Callable[[], bytes]) -> _Outcome | None:
        """Run a job in the worker; return its outcome, or None if it was suspended."""
        if self._worker is not None:
            with suppress(greenlet.error):  # the worker may belong to a previous loop thread
                return cast("_Outcome | None", self._worker.switch(work))
        self._worker = greenlet.greenlet(_worker_loop)
        return cast("_Outcome | None", self._worker.switch(work))

    def _start(self) -> None:
        """Reset the run time counters and the kill flag."""
        self._elapsed = self._nominal = self._slice = 0.0
        self._calls = 0
        self._clock_moves = self._killed = False
        self._last = self.node.clock()

    def tick(self) -> str | None:
        """Account for one tick of instructions; return an error if the script must stop."""
        return self._add_run_time(TICK_S)

    def count_call(self) -> None:
        """Account for a command called by the script.

        Raises:
            UncountedError: The script must stop.
        """
        self._calls += 1
        if self._calls % _CALLS_PER_TICK == 0:
            message = self._add_run_time(_CALL_BATCH_S)
            if message is not None:
                raise UncountedError(message)

    def _add_run_time(self, nominal_s: float) -> str | None:
        """Add measured or nominal run time; return an error if the script must stop."""
        now = self.node.clock()
        measured, self._last = now - self._last, now
        self._clock_moves = self._clock_moves or measured > 0
        passed = measured if self._clock_moves else nominal_s
        self._elapsed += passed
        self._slice += passed
        self._nominal += nominal_s
        if self._loading:
            too_long = self._limit_s and self._elapsed > self._limit_s
            return _LOAD_TIMEOUT_ERROR if too_long else None
        if not self._has_job:
            return _INSTRUCTION_LIMIT_ERROR if self._nominal > RUN_TIME_LIMIT_S else None
        if not self._killed:
            self._yield_to_loop()
        if self._killed:
            return _KILLED_ERROR
        return (
            _INSTRUCTION_LIMIT_ERROR
            if self._nominal > RUN_TIME_LIMIT_S and not self._clock_moves
            else None
        )

    def _yield_to_loop(self) -> None:
        if not self._is_slow:
            threshold_ms = self.node.config.busy_reply_threshold
            if not threshold_ms or self._elapsed * 1000 < threshold_ms:
                return
            self._enter_busy_state()
        elif self._slice < _SLICE_S:
            return
        greenlet.getcurrent().parent.switch(None)
        self._slice = 0.0
        self._last = self.node.clock()

    # -- waiting -------------------------------------------------------------------------------

    @property
    def can_wait(self) -> bool:
        """Whether the current command in a script or transaction can be suspended."""
        return self._has_job and greenlet.getcurrent() is self._worker

    def wait_for[T](self, work: Coroutine[Any, Any, T]) -> T:
        """Suspend the script until a coroutine completes, and return its result.

        Raises:
            CommandError: The node is stopping.
        """
        task: asyncio.Task[T] = in_background(self.node, work)
        self._awaited = task
        task.add_done_callback(lambda done: self._resume() if self._awaited is done else None)
        self.client = self._owner
        greenlet.getcurrent().parent.switch(None)
        self._awaited = None
        if not task.done():
            raise CommandError(_KILLED_ERROR)
        found: T = task.result()
        return found

    # -- a slow script -------------------------------------------------------------------------

    def _enter_busy_state(self) -> None:
        node, running = self.node, self.node.scripts.running
        assert running is not None, "no script is running"
        self.client = running.caller
        self._is_slow = True
        kill = "SCRIPT KILL" if running.is_eval else "FUNCTION KILL"
        node.log.warning(
            f"Slow script detected: still in execution after {self.milliseconds} milliseconds. "
            f"You can try killing the script using the {kill} command. Script name is: "
            f"{running.name.decode()}."
        )
        node.extra_checks.append(self._reject_while_busy)
        node.refresh()

    def _leave_slice(self) -> None:
        """Detach the client's reply buffer between time slices and schedule the next slice."""
        client = self.client
        assert client is not None, "a slow script has a client"
        session = client.session
        if session is not None:
            self._out, session.out = session.out, None
        if self._awaited is not None:
            return
        # If the clock did not move, advance the loop's time by the slice's nominal duration.
        delay = 0.0 if self._clock_moves else self._slice
        self.node.call_later(delay, self._resume)

    def _resume(self) -> None:
        """Run the suspended script for another time slice, and finish it if it returns."""
        client = self.client
        assert client is not None, "a slow script has a client"
        session = client.session
        if session is not None:
            session.out = self._out
        self.node.current = client
        done = self._worker.switch()
        self.node.current = None
        if done is None:
            self._leave_slice()
            return
        if self.outcome is not None:
            outcome, self.outcome = self.outcome, None
            _resolve_future(outcome, done)
            self._end(client, b"")
            return
        if session is not None:
            session.out = None
        try:
            reply = _result(done)
        except CommandError as failed:
            reply = self.node.failure_reply(self._entry, failed)
        except Exception as bug:
            reply = self.node.crash_reply(self._request, bug)
        self._end(client, reply)

    def _end(self, client: Client, reply: bytes) -> None:
        """Finish a suspended script: leave the BUSY state and unblock its client."""
        node = self.node
        self.client = self._out = None
        self._has_job = False
        if self._is_slow:
            self._is_slow = False
            node.extra_checks.remove(self._reject_while_busy)
            node.refresh()
        client.rewritten = None
        self._record_duration(client)
        if node.clients.get(client.id) is client:
            node.blocking.release(client, reply)
        if node.engine.ready:
            node.blocking.serve_ready()
        node.replication.resume()

    def _record_duration(self, client: Client) -> None:
        """Add the time since the first suspension to the statistics and the slow log."""
        now = self.node.clock()
        client.executing = entry = self._entry
        if entry is None:
            return
        entry.aggregate()
        entry._seconds += now - self._counted_until
        if now - self._began >= self.node.slow_seconds:
            self.node.record_slow_command(client, self._request, now - self._began)

    def _reject_while_busy(self, client: Client, entry: Command, args: list[bytes]) -> None:
        """Reject commands without `allow_busy` during a slow script, except the script's own."""
        if client.session is not None and "allow_busy" not in entry.flags:
            raise CommandError(self.busy_message())

    def busy_message(self) -> str:
        """Return the BUSY error for other clients while a script runs."""
        running = self.node.scripts.running
        return _BUSY_ERROR.format(
            "SCRIPT" if running is not None and running.is_eval else "FUNCTION"
        )

    def kill(self, *, is_eval: bool) -> bytes:
        """Kill the running script (SCRIPT KILL) or function (FUNCTION KILL).

        Raises:
            CommandError: Nothing is running, it has written, or it is of the other kind.
        """
        running = self.node.scripts.running
        if running is None:
            raise CommandError(_NOT_BUSY)
        if running.wrote:
            raise CommandError(_UNKILLABLE)
        if running.is_eval != is_eval:
            raise CommandError(self.busy_message())
        self.node.log.warning("Lua script killed by user with SCRIPT KILL.")
        self._killed = True
        return OK

    def abandon(self) -> None:
        """Kill the running script and the worker when the node stops."""
        self._killed = True
        if self.client is not None:
            while self._worker.switch() is None:
                pass
            self.client = self._awaited = None
            self._has_job = False
            if self.outcome is not None:
                self.outcome.cancel()
        worker, self._worker = self._worker, None
        if worker is not None and not self._has_job:
            with suppress(greenlet.error):  # the worker may belong to another thread
                worker.throw()

    # -- library loading ----- -----------------------------------------------------------------

    def begin_load(self, *, limited: bool) -> None:
        """Start timing a library load."""
        self._start()
        self._loading = True
        self._limit_s = _LOAD_LIMIT_S if limited else 0.0

    def end_load(self) -> None:
        """Stop timing the library load."""
        self._loading = False
