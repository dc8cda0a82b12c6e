"""The database behind the cache: versioned rows, a few workers and a queue.

A read sees the row as it is when a worker starts on it, and a write takes effect when the worker
finishes. Like a real database, it finishes a query even if the caller has given up.
"""

import asyncio
from bisect import bisect
from collections import deque
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Literal

from redislab.caching.requests import DATABASE, Query
from redislab.caching.tracing import CURRENT_TRACE, take_step
from redislab.i18n import tr_noop
from redislab.labs.scenarios.validation import require, require_int, require_number

WORKERS_MAX = 100_000
QUEUE_LIMIT_MAX = 1_000_000

# A value and its version. A row that doesn't exist is (None, 0).
Row = tuple[str | None, int]

# The messages of `DatabaseBusyError`.
RESTARTING = tr_noop("the database is restarting")
QUEUE_FULL = tr_noop("the database's queue is full")


class DatabaseBusyError(Exception):
    """The database refused a query, because its queue is full or it is restarting."""


@dataclass(slots=True, eq=False)
class _Job:
    query: Query
    value: str | None  # to write
    lag: float
    reply: asyncio.Future[Row]


class Database:
    """A database with limited capacity: `workers / latency` queries per second.

    An application's `get` and `update` receive it as `db`. You can change its settings at any time.

    Args:
        workers: The number of queries that it runs at once. The others wait in line.
        latency: The seconds that one query takes.
        queue_limit: The number of waiting queries at which it refuses more. None never refuses.
        replica_lag: The seconds by which reads lag behind writes, as on a read replica.
        rows: Initial values by key, in addition to the rows of the application's workload.

    Attributes:
        workers: The number of queries that it runs at once.
        latency: The seconds that one query takes.
        queue_limit: The number of waiting queries at which it refuses more, or None.
        replica_lag: The seconds by which reads lag behind writes.
        queries: The recent queries, in the order of their arrival.

    Raises:
        ValueError: A setting is out of range.
    """

    def __init__(
        self,
        *,
        workers: int = 10,
        latency: float = 0.02,
        queue_limit: int | None = None,
        replica_lag: float = 0.0,
        rows: Mapping[str, str] | None = None,
    ) -> None:
        self.workers = workers
        self.latency = latency
        self.queue_limit = queue_limit
        self.replica_lag = replica_lag
        self.queries: list[Query] = []
        # Each row's versions in order, as (commit time, value).
        self._versions: dict[str, list[tuple[float, str]]] = {}
        self._queue: deque[_Job] = deque()
        self._running: dict[_Job, asyncio.TimerHandle] = {}
        self._down_until = -1.0
        self._now: Callable[[], float] | None = None
        self._on_commit: Callable[[Query, int], None] = lambda _query, _version: None
        for key, value in (rows or {}).items():
            _check_text(key=key, value=value)
            self._versions[key] = [(-float("inf"), value)]

    def __setattr__(self, name: str, value: Any) -> None:
        if name == "workers":
            require_int(value, name, 1, WORKERS_MAX)
        elif name == "latency":
            require(require_number(value, name) > 0, "latency must be above zero")
        elif name == "replica_lag":
            require_number(value, name)
        elif name == "queue_limit" and value is not None:
            require_int(value, name, 0, QUEUE_LIMIT_MAX)
        super().__setattr__(name, value)

    def __repr__(self) -> str:
        return (
            f"<Database for {self.capacity:g} queries a second: {self.busy_workers} of"
            f" {self.workers} workers busy, {self.queue_length} waiting>"
        )

    # -- for the application's code --------------------------------------------------------------

    async def read(self, key: str, *, primary: bool = False) -> str | None:
        """Return a row's value, or None if there is no such row.

        Args:
            key: The key of the row.
            primary: Whether to read from the primary, which doesn't lag.

        Raises:
            DatabaseBusyError: The queue is full.
        """
        return (await self.read_versioned(key, primary=primary))[0]

    async def read_versioned(self, key: str, *, primary: bool = False) -> tuple[str | None, int]:
        """Like `read`, but return the value and its version: 1 at first, or 0 without a row."""
        _check_text(key=key)
        return await take_step(
            DATABASE,
            ("read", key),
            lambda: self._submit("read", key, None, 0.0 if primary else self.replica_lag),
            is_on_replica=not primary and self.replica_lag > 0,
        )

    async def write(self, key: str, value: str) -> int:
        """Store a value, and return the row's new version.

        Raises:
            DatabaseBusyError: The queue is full.
        """
        _check_text(key=key, value=value)
        row = await take_step(
            DATABASE, ("write", key, value), lambda: self._submit("write", key, value, 0.0)
        )
        return row[1]

    # -- for the experimenter --------------------------------------------------------------------

    @property
    def capacity(self) -> float:
        """The most queries per second that it can finish."""
        return self.workers / self.latency

    @property
    def queue_length(self) -> int:
        """The number of queries that wait for a worker."""
        return len(self._queue)

    @property
    def busy_workers(self) -> int:
        """The number of queries that are running."""
        return len(self._running)

    def keys(self) -> list[str]:
        """Return the keys of all rows, at no cost."""
        return list(self._versions)

    def peek(self, key: str) -> str | None:
        """Return a row's current value at no cost, or None if there is no such row."""
        versions = self._versions.get(key)
        return versions[-1][1] if versions else None

    async def restart(self, downtime: float = 0.0) -> None:
        """Fail all queries, and refuse new ones for some seconds: `lab.run(db.restart(2))`."""
        self._down_until = self._time() + require_number(downtime, "downtime")
        for timer in self._running.values():
            timer.cancel()
        for job in (*self._running, *self._queue):
            _refuse(job, RESTARTING)
        self._running.clear()
        self._queue.clear()

    # -- for `Application` -----------------------------------------------------------------------

    def _attach(self, now: Callable[[], float], on_commit: Callable[[Query, int], None]) -> None:
        require(self._now is None, "this Database belongs to another Application; make a new one")
        self._now, self._on_commit = now, on_commit

    def _add_rows(self, rows: Iterable[tuple[str, str]]) -> None:
        for key, value in rows:
            self._versions.setdefault(key, [(-float("inf"), value)])

    def _version_of(self, key: str, value: object) -> int | None:
        """Return the latest version in which a row had a value, or None if it never did."""
        versions = self._versions.get(key, [])
        if value is None:
            return None if versions and versions[0][0] == -float("inf") else 0
        latest_first = range(len(versions), 0, -1)
        return next((each for each in latest_first if versions[each - 1][1] == value), None)

    # -- the queue -------------------------------------------------------------------------------

    def _time(self) -> float:
        if self._now is None:
            raise RuntimeError("pass this Database to an Application before you query it")
        return self._now()

    def _submit(
        self, kind: Literal["read", "write"], key: str, value: str | None, lag: float
    ) -> asyncio.Future[Row]:
        now, trace = self._time(), CURRENT_TRACE.get()
        query = Query(kind, key, now, len(self._queue), trace.request if trace else None)
        job = _Job(query, value, lag, asyncio.get_running_loop().create_future())
        if trace is not None and trace.is_warmup and kind == "read":
            job.reply.set_result(self._row_at(key, now))
            return job.reply
        self.queries.append(query)
        must_wait = len(self._running) >= self.workers
        if now < self._down_until:
            _refuse(job, RESTARTING)
        elif must_wait and self.queue_limit is not None and len(self._queue) >= self.queue_limit:
            _refuse(job, QUEUE_FULL)
        else:
            self._queue.append(job)
            self._start_jobs()
        return job.reply

    def _start_jobs(self) -> None:
        while self._queue and len(self._running) < self.workers:
            job = self._queue.popleft()
            job.query.started = now = self._time()
            row = self._row_at(job.query.key, now - job.lag)
            loop = job.reply.get_loop()
            self._running[job] = loop.call_later(self.latency, self._finish, job, row)

    def _finish(self, job: _Job, row: Row) -> None:
        del self._running[job]
        job.query.ended = now = self._time()
        if job.value is not None:
            versions = self._versions.setdefault(job.query.key, [])
            versions.append((now, job.value))
            row = job.value, len(versions)
            self._on_commit(job.query, len(versions))
        if not job.reply.done():
            job.reply.set_result(row)
        self._start_jobs()

    def _row_at(self, key: str, moment: float) -> Row:
        versions = self._versions.get(key, [])
        version = bisect(versions, moment, key=lambda each: each[0])
        return (versions[version - 1][1] if version else None), version


def _refuse(job: _Job, reason: str) -> None:
    job.query.is_refused = True
    if not job.reply.done():
        job.reply.set_exception(DatabaseBusyError(reason))


def _check_text(**arguments: object) -> None:
    for name, value in arguments.items():
        if not isinstance(value, str):
            raise TypeError(f"the database needs a string as the {name}, not {value!r}")
