"""Run a design's functions on one lab, stall or crash them at a step, and judge the result."""

import asyncio
import math
from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, Literal

import redis
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

from redislab.caching.guard import ApplicationError, Failure, Guard
from redislab.caching.interleaving import Call, Interleaving, step_text
from redislab.caching.requests import DATABASE, Request, StaleRead, Step
from redislab.caching.tracing import CURRENT_TRACE, Trace, trace_client
from redislab.caching.watchdog import EndlessLoopError, force_close
from redislab.caching.wording import NOT_RETURNED, actor_label, padded
from redislab.experiments.failed_delete.store import QUERY_SECONDS, Store
from redislab.i18n import tr, trc
from redislab.i18n.spacing import columns
from redislab.labs.replication.lab import ReplicationLab
from redislab.worlds.base import CLIENT

Function = Callable[..., Awaitable[Any]]
Outcome = Literal["ok", "refused", "stale", "lost"]

OUTCOMES: tuple[Outcome, ...] = ("ok", "refused", "stale", "lost")  # from the best to the worst
_FIRST_VALUE = "$10"
_CACHE, _REPLICA = "cache", "cache replica"  # the lanes of the two servers
_SOCKET_TIMEOUT_SECONDS = 0.25
_ROUND_SECONDS = 0.5  # between two calls of the worker
_ROUNDS = 2  # that the worker gets to catch up
_POLL_SECONDS = 0.02
_CALL_SECONDS_MAX = 10.0
_OVERTAKING_SECONDS = 0.1
_FREEZE_SECONDS = 0.35  # one command times out, and its retry doesn't


@dataclass(frozen=True, slots=True)
class Design:
    """One way to keep a cache up to date.

    Attributes:
        get: The coroutine function `get(cache, db, key)`, which returns a row's value.
        update: The coroutine function `update(cache, db, key, value)`.
        worker: The coroutine function `worker(cache, db)`, or None. It is called again half a
            second after it has returned, lost its connection or crashed.
    """

    get: Function
    update: Function
    worker: Function | None = None


@dataclass(frozen=True, repr=False)
class Trial:
    """What one fault did to a design. It prints as a table of calls.

    Attributes:
        outcome: The state after the fault has ended and the worker has caught up: "lost" if the
            database lacks an acknowledged update, "stale" if a read disagrees with the database,
            "refused" if the update raised an error and changed nothing, and otherwise "ok".
        summary: One sentence about the outcome.
        calls: The calls to the cache and the database, without the worker's idle rounds.
        stale: The stale read at the end, or None.
    """

    outcome: Outcome
    summary: str
    calls: tuple[Call, ...]
    stale: StaleRead | None = None

    def draw(self) -> object:
        """Return a sequence diagram if the outcome is "stale", and otherwise the trial itself."""
        return Interleaving(self.stale, self.calls).draw() if self.stale else self

    def __repr__(self) -> str:
        start = self.calls[0].time
        width = max(columns(actor_label(call.actor)) for call in self.calls)
        lines = [
            f"{call.time - start:5.2f} s  {padded(actor_label(call.actor), width)}  {call.text}"
            for call in self.calls
        ]
        return "\n".join([*lines, self.summary])


@dataclass(slots=True, eq=False)
class Process:
    """One call of a design's function. A crash is a stall that never ends."""

    actor: str
    request: Request
    stall_before: float  # the index of a step
    remark: str  # on the stall
    is_stalled: bool = False
    holds_one_step: bool = False  # whether steps that run concurrently may overtake the stalled one
    coroutine: Any = None
    task: asyncio.Task[None] | None = None


class Run:
    """One case of a trial: the processes on one lab, and the actions that scenarios consist of."""

    def __init__(
        self, lab: ReplicationLab, design: Design, updates: Sequence[tuple[str, str]]
    ) -> None:
        self.lab, self.design = lab, design
        *self.backlog, (self.key, self.value) = updates
        self.db = Store({key: _FIRST_VALUE for key, _ in updates})
        self.master, *self.replicas = lab.nodes
        self.cache = self._connect(_CACHE)
        self.may_have_later_point = False
        self.outage_end = math.inf
        self._guard = Guard(lab, filter(None, (design.get, design.update, design.worker)))
        self._processes: list[Process] = []
        self._remarks: list[Call] = []
        self._bug: Failure | None = None

    def play(self, scenario: Callable[[Run, int], None], point: int) -> Trial:
        """Fill the cache, run a scenario, let the worker catch up, and judge the result."""
        try:
            with self._guard.simulating():
                for key in self.db.rows:
                    self.read(key)
                self._processes.clear()
                for key, value in self.backlog:
                    self.update(key, value)
                scenario(self, point)
                self.catch_up()
                return self._judge()
        finally:
            self.lab.run(self._end_processes())

    # -- actions ---------------------------------------------------------------------------------

    def read(self, key: str, actor: str = "reader", **stall: Any) -> Process:
        """Call `get`."""
        request = Request(0, "get", key, self.lab.now)
        return self._call(actor, self.design.get, request, key, **stall)

    def update(self, key: str, value: str, actor: str = "writer", **stall: Any) -> Process:
        """Call `update`."""
        request = Request(0, "update", key, self.lab.now, value)
        return self._call(actor, self.design.update, request, key, value, **stall)

    def edit_by_hand(self) -> None:
        """Change the row without the design's `update`."""

        async def edit(_cache: Any, db: Store) -> None:
            await db.write(self.key, self.value)

        self._call("admin", edit, Request(0, "update", self.key, self.lab.now, self.value))

    def work(self, **stall: Any) -> Process | None:
        """Wait for the worker's next round, and run it."""
        self._advance(_ROUND_SECONDS)
        if self.design.worker is None:
            return None
        request = Request(0, "get", "", self.lab.now)
        return self._call("worker", self.design.worker, request, **stall)

    def catch_up(self) -> None:
        """Run the worker until any outage is over, and then for some more rounds."""
        while self.outage_end < math.inf:
            self.work()
        for _ in range(_ROUNDS):
            self.work()

    def resume(self, process: Process, *, stall_before: float = math.inf) -> None:
        """Let a stalled process finish, or continue up to a later step."""
        process.stall_before, process.is_stalled = stall_before, False
        self._wait_for(process)

    def overtake(self, process: Process, *, crashes: bool = False) -> None:
        """Give a process time for the steps that don't wait for its stalled one, and stop it."""
        self._advance(_OVERTAKING_SECONDS)
        process.holds_one_step = False
        if crashes:
            self._remark(process.actor, trc("request", "crashes"))

    def freeze_during(self, process: Process) -> None:
        """Resume a process while Redis is frozen, so that a command runs after its timeout."""
        self.lab.pause(self.master)
        self._remark(_CACHE, tr("Redis freezes"))
        process.stall_before, process.is_stalled = math.inf, False
        self._advance(_FREEZE_SECONDS)
        self.lab.resume(self.master)
        self._remark(_CACHE, tr("Redis wakes up"))
        self._wait_for(process)

    def cut_off(self, seconds: float) -> None:
        """Make Redis unreachable for some seconds."""
        self.lab.cut(CLIENT, self.master)
        self.outage_end = self.lab.now + seconds
        self._remark(_CACHE, tr("Redis is unreachable"))

    def stop_replication(self) -> None:
        """Wait until the replica has the cached rows, and cut it off from the master."""
        master, replica = (self.lab.client(each) for each in self.lab.nodes)
        self.lab.wait_until(lambda _: replica.dbsize() == master.dbsize(), _CALL_SECONDS_MAX)
        self.lab.cut(self.master, self.replicas[0])
        self._remark(_REPLICA, tr("Redis's replica falls behind"))

    def fail_over(self) -> None:
        """Kill the master, and send later calls to the promoted replica."""
        self.lab.kill(self.master)
        self._remark(_CACHE, trc("request", "crashes"))
        self.master = self.replicas[0]
        self.lab.promote(self.master)
        self.cache = self._connect(_REPLICA)
        self._remark(_REPLICA, tr("Redis fails over to that replica"))

    # -- running the design's functions ----------------------------------------------------------

    def _connect(self, target: str) -> Any:
        client = self.lab.async_client(
            self.master,
            decode_responses=True,
            socket_timeout=_SOCKET_TIMEOUT_SECONDS,
            socket_connect_timeout=_SOCKET_TIMEOUT_SECONDS,
            retry=Retry(NoBackoff(), 0),
        )
        trace_client(client, target)
        return client

    def _call(
        self,
        actor: str,
        function: Function,
        request: Request,
        *arguments: str,
        stall_before: float = math.inf,
        crashes: bool = False,
        holds_one_step: bool = False,
    ) -> Process:
        """Run a function until it ends or stalls."""
        remark = trc("request", "crashes") if crashes else trc("request", "stalls")
        process = Process(actor, request, stall_before, remark, holds_one_step=holds_one_step)
        self._processes.append(process)

        async def before_step(_request: Request, step: Step) -> None:
            index = request.steps.index(step)
            if process.holds_one_step and index != process.stall_before:
                return
            if index >= process.stall_before and not process.is_stalled:
                process.is_stalled = self.may_have_later_point = True
                self._remark(actor, remark)
            while process.is_stalled:  # noqa: ASYNC110 - `resume` runs outside the event loop
                await asyncio.sleep(_POLL_SECONDS)

        async def run() -> None:
            CURRENT_TRACE.set(Trace(request, lambda: self.lab.now, lambda _: None, (), before_step))
            try:
                process.coroutine = function(self.cache, self.db, *arguments)
                result = await process.coroutine
                request.value = result if request.kind == "get" else request.value
            except (redis.ConnectionError, redis.TimeoutError, TimeoutError) as error:
                request.failure = self._guard.raised(actor, error)
            except (Exception, EndlessLoopError) as error:
                self._bug = self._guard.raised(actor, error)
            request.ended = self.lab.now

        async def start() -> None:
            process.task = asyncio.create_task(run())

        self.lab.run(start())
        self._wait_for(process)
        return process

    def _wait_for(self, process: Process) -> None:
        # A call may wait out an outage, and with exponential backoff that takes twice as long.
        outage = self.outage_end - self.lab.now if self.outage_end < math.inf else 0.0
        limit = _CALL_SECONDS_MAX + round(2 * outage)
        deadline = self.lab.now + limit
        while process.request.ended is None and not process.is_stalled:
            if self.lab.now > deadline:
                problem = NOT_RETURNED.format(seconds=f"{limit:g}")
                failure = self._guard.waiting(process.actor, process.coroutine, problem)
                raise ApplicationError(str(failure))
            self._advance(_POLL_SECONDS)

    def _advance(self, seconds: float) -> None:
        self._guard.note_progress()
        self.lab.run_for(max(min(seconds, self.outage_end - self.lab.now), QUERY_SECONDS))
        if failure := self._bug or self._guard.stall:
            raise ApplicationError(str(failure))
        if self.lab.now >= self.outage_end:
            self.outage_end = math.inf
            # Otherwise TCP would still deliver the commands that have timed out.
            self.lab.drop(CLIENT, self.master)
            self.lab.heal(CLIENT, self.master)
            self._remark(_CACHE, tr("Redis is reachable again"))

    async def _end_processes(self) -> None:
        for process in self._processes:
            if process.task is not None and not process.task.done():
                process.task.cancel()
                await asyncio.sleep(QUERY_SECONDS)
                if not process.task.done():  # a bare `except:` has swallowed that
                    force_close(process.coroutine)

    # -- the result ------------------------------------------------------------------------------

    def _remark(self, actor: str, text: str) -> None:
        self._remarks.append(Call(self.lab.now, actor, "", text))

    def _judge(self) -> Trial:
        trials = [self._judge_row(key) for key in self.db.rows]
        worst = max(trials, key=lambda trial: OUTCOMES.index(trial.outcome))
        return replace(worst, calls=tuple(sorted(self._calls(), key=lambda call: call.time)))

    def _judge_row(self, key: str) -> Trial:
        requests = [each.request for each in self._processes]
        updates = [each for each in requests if each.kind == "update" and each.key == key]
        acknowledged = [each for each in updates if each.ended is not None and not each.failure]
        stored = self.db.rows[key]
        read = self.read(key, "reader 2" if self._has_reader() else "reader").request
        if acknowledged:
            last = acknowledged[-1]
            # An update that overlaps the last one, or follows it and fails, may win too.
            allowed = [e.value for e in updates if e.ended is None or e.ended > last.started]
            if stored not in allowed:
                text = tr(
                    "Lost: {key} = {value} was acknowledged, but the database has {stored}.",
                    key=key,
                    value=last.value,
                    stored=stored,
                )
                return Trial("lost", text, ())
        if read.value != stored:
            missed = next((each for each in updates if each.value == stored), updates[-1])
            read.version = 1  # an `Interleaving` takes None for a value that was never stored
            stale = StaleRead(read, missed, read.started - (missed.ended or missed.started))
            text = tr(
                "Stale: a read of {key} returns {value}, but the database has {stored}.",
                key=key,
                value=read.value,
                stored=stored,
            )
            return Trial("stale", text, (), stale)
        if updates[-1].failure and stored != updates[-1].value:
            text = tr(
                "Refused: the update failed, and {key} is still {stored}.", key=key, stored=stored
            )
            return Trial("refused", text, ())
        text = tr(
            "OK: a read of {key} returns {stored}, as in the database.", key=key, stored=stored
        )
        return Trial("ok", text, ())

    def _has_reader(self) -> bool:
        return any(each.actor == "reader" for each in self._processes)

    def _calls(self) -> Iterator[Call]:
        yield from self._remarks
        for process in self._processes:
            steps = process.request.steps
            if process.actor == "worker" and len(steps) == 1 and _found_nothing(steps[0]):
                continue
            for step in steps:
                if step.started is not None:
                    yield Call(step.started, process.actor, step.target, _describe(step))


def _found_nothing(step: Step) -> bool:
    return not step.result and not step.error


def _describe(step: Step) -> str:
    if step.target != DATABASE:
        return step_text(step)
    text, result = step.arguments[0], step.result
    if isinstance(result, list):
        result = ", ".join(each.key for each in result) or trc("query result", "nothing")
    return f"{text} -> {result or ('nil' if text.startswith('db.read') else 'OK')}"
