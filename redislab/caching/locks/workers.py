"""Workers that run a lock strategy on a lab's event loop, and can be paused like processes."""

import asyncio
import random
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import replace
from itertools import chain, count
from typing import Any, Literal

from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

from redislab import unmocked
from redislab.caching.interception import Command, Exchange, intercept_writes
from redislab.caching.locks.calls import LockCalls
from redislab.caching.locks.report import Hold, Outcome
from redislab.caching.locks.resource import LATENCY_SECONDS, Resource, Row
from redislab.caching.locks.strategy import LockStrategy
from redislab.i18n import tr, trc
from redislab.labs.lab import Lab
from redislab.worlds.base import Event
from redislab.worlds.tasks import cancel_task, cancel_tasks

WORKER_NAMES = ("worker-1", "worker-2", "worker-3")
JOB_SECONDS = (0.9, 1.2)
RETRY_SECONDS = (0.15, 0.3)  # between two attempts to acquire
REST_SECONDS = (0.35, 0.45)  # after a job; longer than a retry, so that the others get a turn
RENEW_SECONDS = 0.5
SOCKET_TIMEOUT_SECONDS = 0.5
_PAUSE_POLL_SECONDS = 0.02

Phase = Literal["waiting", "acquiring", "holding", "releasing"]
Step = Literal["read", "work", "command"]


class Workers:
    """Workers that compete for one lock, and the row that they update.

    Args:
        lab: The lab with the Redis servers.
        strategy: The lock.
        servers: The names of the servers that the lock lives on.
        names: The names of the workers.

    Attributes:
        lab: The lab with the Redis servers.
        strategy: The lock.
        servers: The servers that the lock lives on. Assign to it after a failover.
        members: The workers by name.
        row: The protected row.
        holds: Every stay in the critical section so far.
        events: What the workers did.
        losses: For each "overwrite" event, its time and the increments that it lost. The count is
            negative for a write that undid part of an earlier loss.
        may_start: Whether workers start new jobs.
        on_step: Called before a worker reads, works, or sends a Redis command. Faults hook in here.
        calls: Calls the strategy's functions.
        lock_ttl: The seconds that the lock lasts, once a trial has measured them.
        uses_wait: Whether a worker has sent `WAIT`, which needs a replica.
        error: The first error in the strategy's code, which has ended its worker.
    """

    def __init__(
        self,
        lab: Lab,
        strategy: LockStrategy,
        servers: Sequence[str],
        names: Sequence[str] = WORKER_NAMES,
    ) -> None:
        self.lab = lab
        self.strategy = strategy
        self.servers = list(servers)
        self.row = Row()
        self.holds: list[Hold] = []
        self.events: list[Event] = []
        self.losses: list[tuple[float, int]] = []
        self.may_start = True
        self.on_step: Callable[[Worker, Step], None] | None = None
        self.lock_ttl = 0.0
        self.uses_wait = False
        self.error: Exception | None = None
        self.calls = LockCalls(lab, strategy)
        self._tasks: set[asyncio.Task[None]] = set()
        self._sequence = count(1).__next__
        self.members = {name: Worker(self, name) for name in names}

    @property
    def holders(self) -> list[Worker]:
        """The workers that believe they hold the lock."""
        return [each for each in self.members.values() if each.phase == "holding"]

    def start(self) -> None:
        """Start all workers. They run whenever the lab does."""

        async def supervise() -> None:
            self._tasks.add(asyncio.create_task(self.calls.guard.supervise()))

        if self.lab.world != "sim":
            self.lab.run(supervise())
        for worker in self.members.values():
            worker.start()

    def stop(self) -> None:
        """End all workers' tasks."""
        for worker in self.members.values():
            worker.state = "killed"
        tasks = {each._task for each in self.members.values() if each._task}
        self.lab.run(cancel_tasks(tasks | self._tasks))

    def note(self, node: str, kind: str, detail: str) -> None:
        """Add an event at the current time."""
        self.events.append(Event(self.lab.now, node, kind, detail))

    def raise_error(self) -> None:
        """Raise the first error in the strategy's code, if there was one."""
        if self.error is not None:
            raise self.error


class Worker:
    """One process that repeats the job: acquire, read, work, write, release.

    Attributes:
        name: The worker's name, which is also the name of its host.
        state: "running", "paused" or "killed".
        phase: What it is doing, or was doing when it was paused.
        job_seconds: How long the current job works. `on_step` may change it before the work.
        role: The strategy's function that it is in, or "".
        calls_ended: How often each of those functions has ended.
        commands: The number of requests that it has begun to send in this call.
        command: The name of the latest one.
        release_commands: The number of commands in its last complete release.
    """

    def __init__(self, group: Workers, name: str) -> None:
        self.name = name
        self.state: Literal["running", "paused", "killed"] = "running"
        self.phase: Phase = "waiting"
        self.job_seconds = 0.0
        self.role = ""
        self.calls_ended: Counter[str] = Counter()
        self.commands = 0
        self.command = ""
        self.release_commands = 0
        self._group = group
        self._random = random.Random(f"{group.lab.seed} {name}")
        self._attempts = count(1)
        self._index = 0  # of its latest hold in `group.holds`
        self._task: asyncio.Task[None] | None = None
        self._db = Resource(group._sequence, lambda: self._reach_command("next_token"))
        self._clients = {node: self._connect(node) for node in group.lab.nodes}

    @property
    def hold(self) -> Hold | None:
        """Its current stay in the critical section."""
        return self._group.holds[self._index] if self.phase == "holding" else None

    def start(self) -> None:
        """Start the worker, or restart it after `kill`."""

        async def create_task() -> None:
            self._task = asyncio.create_task(self._run())

        self.state = "running"
        self._group.lab.run(create_task())

    def attempt_now(self) -> None:
        """Make a waiting worker try to acquire the lock at once, even if no job may start."""

        async def replace_task() -> None:
            if self._task is not None:
                await cancel_task(self._task)
            self._task = asyncio.create_task(self._run(is_eager=True))

        self._group.lab.run(replace_task())

    def pause(self, detail: str = "") -> None:
        """Suspend the worker and its watchdog before their next request, like a long GC pause."""
        self.state = "paused"
        self._note("freeze", detail or trc("lock event", "freezes"))

    def resume(self) -> None:
        """Let a paused worker continue, unaware that time has passed."""
        self.state = "running"
        self._note("resume", trc("lock event", "wakes up"))

    def kill(self) -> None:
        """End the worker like `kill -9`, so that it releases nothing."""
        self.state = "killed"
        if self._task is not None:
            self._group.lab.run(cancel_task(self._task))
        if self.phase == "holding":
            self._end_hold("crashed")
        self._enter("waiting")
        self._note("kill", trc("lock event", "crashes"))

    def _connect(self, node: str) -> Any:
        """Return a stock client whose connections send nothing while the worker is paused."""
        client: Any = self._group.lab.async_client(
            node,
            at=self.name,
            decode_responses=True,
            socket_timeout=SOCKET_TIMEOUT_SECONDS,
            socket_connect_timeout=SOCKET_TIMEOUT_SECONDS,
            retry=Retry(NoBackoff(), 1),  # a pooled connection may predate a restart
        )
        intercept_writes(client, self._before_write)
        return client

    async def _before_write(self, commands: list[Command], _: Exchange) -> None:
        self._group.uses_wait |= b"WAIT" in map(bytes.upper, chain(*commands))
        await self._reach_command(commands[0][0].decode(errors="replace"))

    async def _run(self, *, is_eager: bool = False) -> None:
        try:
            if not is_eager:
                await unmocked.asyncio_sleep(self._random.uniform(0, RETRY_SECONDS[0]))
            while True:
                await self._wait_while_paused()
                had_lock = (is_eager or self._group.may_start) and await self._attempt()
                is_eager = False
                delay = REST_SECONDS if had_lock else RETRY_SECONDS
                await unmocked.asyncio_sleep(self._random.uniform(*delay))
        except Exception as error:
            self._group.error = self._group.error or error

    async def _attempt(self) -> bool:
        """Try to acquire the lock and do one job. Return whether the lock was acquired."""
        group, owner = self._group, f"{self.name}:{next(self._attempts)}"
        self._enter("acquiring")
        granted = await self._call("acquire", owner)
        await self._wait_while_paused()
        if granted:
            token = None if granted is True else granted
            self._index = len(group.holds)
            group.holds.append(Hold(self.name, group.lab.now, token))
            self._enter("holding")
            await self._run_job(owner, token)
            self._enter("releasing")
            await self._call("release", owner)
            self.release_commands = self.commands
        self._enter("waiting")
        return bool(granted)

    async def _run_job(self, owner: str, token: int | None) -> None:
        """Update the row, with the watchdog running beside it."""
        detail = tr("gets the lock, token {token}", token=token) if token else tr("gets the lock")
        self._note("acquire", detail)
        watchdog = self._group.strategy.renew and asyncio.create_task(self._keep_renewing(owner))
        try:
            self._end_hold(await self._increment(token))
            self._enter("releasing")
        finally:
            if watchdog:
                await cancel_task(watchdog)

    async def _increment(self, token: int | None) -> Outcome:
        group, row = self._group, self._group.row
        await unmocked.asyncio_sleep(LATENCY_SECONDS)
        await self._reach("read")
        if not self._passes_fence("read", token):
            return "refused"
        value = row.value
        group.holds[self._index] = replace(group.holds[self._index], read=value)
        self._note("read", trc("lock event", "reads {value}", value=value))
        self.job_seconds = self._random.uniform(*JOB_SECONDS)
        began = group.lab.now
        await self._reach("work")
        await unmocked.asyncio_sleep(max(began + self.job_seconds - group.lab.now, 0))
        await self._wait_while_paused()
        if not self._passes_fence("write", token):
            return "refused"
        if row.value == value:
            self._note("write", trc("lock event", "writes {value}", value=value + 1))
        else:
            values = {"value": value + 1, "counter": row.value}
            if row.value > value:
                detail = tr("writes {value}, but the counter was already {counter}", **values)
            else:  # a stale holder wrote during this job
                detail = tr("writes {value}, but the counter had gone back to {counter}", **values)
            self._note("overwrite", detail)
            group.losses.append((group.events[-1].time, row.value - value))
        row.value = value + 1
        return "written"

    def _passes_fence(self, operation: str, token: int | None) -> bool:
        row = self._group.row
        if self._group.calls.fence(f"on_{operation}", row, token):
            return True
        tokens = {"token": token, "row_token": row.token}
        if operation == "read":
            detail = tr("may not read: its token is {token}, the row's is {row_token}", **tokens)
        else:
            detail = tr("may not write: its token is {token}, the row's is {row_token}", **tokens)
        self._note("refused", detail)
        return False

    async def _keep_renewing(self, owner: str) -> None:
        while True:
            await unmocked.asyncio_sleep(RENEW_SECONDS)
            await self._wait_while_paused()
            await self._call("renew", owner)

    async def _call(self, role: str, owner: str) -> Any:
        """Call one of the strategy's functions. If Redis is unreachable, the result is None."""
        clients = [self._clients[node] for node in self._group.servers]
        cache = clients if self._group.strategy.servers > 1 else clients[0]
        self.role, self.commands = role, 0
        try:
            return await self._group.calls.call(self.name, role, cache, self._db, owner)
        finally:
            self.role = ""
            self.calls_ended[role] += 1

    async def _reach_command(self, name: str) -> None:
        self.commands += 1
        self.command = name
        await self._reach("command")

    async def _reach(self, step: Step) -> None:
        if (hook := self._group.on_step) is not None:
            hook(self, step)
        await self._wait_while_paused()

    async def _wait_while_paused(self) -> None:
        # Polling lets another thread pause and resume the worker by assigning to `state`.
        while self.state == "paused":
            await unmocked.asyncio_sleep(_PAUSE_POLL_SECONDS)
        if self.state == "killed":  # not even a `finally` block may send anything
            raise asyncio.CancelledError

    def _enter(self, phase: Phase) -> None:
        self.phase, self.commands = phase, 0

    def _end_hold(self, outcome: Outcome) -> None:
        holds = self._group.holds
        holds[self._index] = replace(holds[self._index], end=self._group.lab.now, outcome=outcome)

    def _note(self, kind: str, detail: str) -> None:
        self._group.note(self.name, kind, detail)
