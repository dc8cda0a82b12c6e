"""`Application`: a reader's `get` and `update` between users, a lab's cache and a database."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import replace
from itertools import batched, islice
from random import Random
from typing import TYPE_CHECKING, Any, Self, cast

from redis import RedisError
from redis.asyncio import RedisCluster
from redis.exceptions import RedisClusterException

from redislab import unmocked
from redislab.caching.database import Database
from redislab.caching.guard import ApplicationError, Failure, Guard, check_coroutine_function
from redislab.caching.handler import Handler
from redislab.caching.report import Report, make_report
from redislab.caching.requests import Request, Step
from redislab.caching.tracing import trace_client
from redislab.caching.workload import KEYS_MAX, Arrival, Kind, Workload
from redislab.caching.written_keys import RealKeys, WrittenKeys, first_remaining
from redislab.i18n import tr
from redislab.labs.core.limits import MAX_RUN_SECONDS
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.labs.scenarios.validation import require, require_duration
from redislab.worlds.base import CLIENT
from redislab.worlds.tasks import cancel_task

if TYPE_CHECKING:
    from redislab.views.caching.view import ApplicationView
    from redislab.worlds.sim.world import SimWorld


REQUESTS_MAX = 200_000
"""The most requests in one run. An application remembers at least that many."""

# The request's timeout covers the cache, and a limit on connections would slow the traffic down.
_CLIENT_OPTIONS = {"decode_responses": True, "socket_timeout": None, "max_connections": 10_000}
_WARMUP_BATCH_SIZE = 10
_WARMUP_TIMEOUT_SECONDS = 10.0
_POLL_SECONDS = 0.01
_ROUNDING = 1e-9  # a span excludes its start, so this includes what happened just then


class Application:
    """An application that serves users from a lab's cache and a database.

    It calls `get(cache, db, key)` for each read, which returns the row's value or None, and
    `update(cache, db, key, value)` for each write. `cache` is a stock asyncio redis-py client that
    decodes replies, and `db` is the `Database`. In "sim", they see the lab's clock in `time` and
    `datetime`. While a method of the application runs, `random` follows the lab's seed.

    A call that raises, times out or returns a wrong value is a failure in the report, with its
    function and line. An endless loop stops the traffic and raises `ApplicationError`.

    A lab runs one application at a time, because each has its own database. Creating or running
    another one stops this one, and deletes the keys that its requests wrote.

    On an attached lab, `cache` puts `lab.keys_prefix` before every key and removes it from replies,
    so your code sees no real key. It refuses most commands without keys, such as `FLUSHALL`. If the
    prefix is "", every command is sent as it is, and another application deletes nothing. Instead,
    one whose workload has the same prefix doesn't start while the earlier one's keys exist.

    Args:
        lab: Any lab, in any world.
        get: The coroutine function for reads.
        update: The coroutine function for writes. You can omit it if there are none.
        workload: The traffic. None means `Workload()`.
        database: The database. None means `Database()`. It gets a row for each key of the workload.
        cache: The asyncio client to use, or options for `lab.async_client`, such as
            `{"socket_timeout": 0.1}`. None connects to the lab's master, cluster or proxy.
        at: The host that the application runs on.

    Attributes:
        lab: The lab.
        database: The database.
        cache: The client that `get` and `update` receive.
        requests: The recent requests that have ended, in that order.

    Raises:
        TypeError: A function is not `async`, or has the wrong parameters.
        ValueError: The workload has writes, and there is no `update`.
        DrillsOffError: The lab is attached to your servers without `drills=True`.
        ApplicationError: An earlier application's keys can't be deleted, or are real keys.
    """

    def __init__(
        self,
        lab: Lab,
        get: Callable[..., Awaitable[Any]],
        update: Callable[..., Awaitable[Any]] | None = None,
        *,
        workload: Workload | None = None,
        database: Database | None = None,
        cache: Any = None,
        at: str = CLIENT,
    ) -> None:
        _check_type(lab, "lab", Lab)
        Internals(lab).require_drills("an application that sets and deletes its workload's keys")
        self.lab = lab
        self.database = Database() if database is None else database
        _check_type(self.database, "database", Database)
        if cache is None or isinstance(cache, Mapping):
            options: dict[str, Any] = {**_CLIENT_OPTIONS, **(cache or {})}
            cache = lab.async_client(at=at, **options)
        self.cache = Internals(lab).confine(self.trace(cache, "cache"))
        if isinstance(cache, RedisCluster):
            # Without a slot map, concurrent first commands are misrouted and reset each other.
            lab.run(cache.initialize())
        self.requests: list[Request] = []
        self._guard = Guard(lab, (), self._on_stall)
        self._shared = Internals(lab).attachment(_SharedCache)
        self._handler = Handler(
            cache,
            self.database,
            self._guard,
            self._shared.written,
            now=lambda: lab.now,
            on_end=self._on_end,
        )
        self._random = Random(f"traffic {lab.seed}")
        self._request_count = 0
        self._edit_counts: Counter[str] = Counter()
        self._remembered_since = lab.now
        self._next_arrival: asyncio.TimerHandle | None = None
        self._scheduled: dict[object, asyncio.TimerHandle] = {}  # retries and planned arrivals
        self._supervisor: asyncio.Task[None] | None = None
        check_coroutine_function(get, "get", ("cache", "db", "key"))
        self._set_functions(get, update)
        self.workload = Workload() if workload is None else workload
        self._shared.hand_to(self)

    def __repr__(self) -> str:
        state = f"{self.workload.rate:g} requests a second" if self.is_running else "no traffic"
        return f"<Application on {type(self.lab).__name__} in {self.lab.world}, {state}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    # -- settings --------------------------------------------------------------------------------

    @property
    def workload(self) -> Workload:
        """The traffic. Assign another to change it, also while it runs."""
        return self._workload

    @workload.setter
    def workload(self, workload: Workload) -> None:
        _check_type(workload, "workload", Workload)
        if workload.writes:
            self._require_update()
        self.database._add_rows((key, workload.value_of(key)) for key in workload.all_keys())
        self._workload = workload
        if self.is_running:  # at a low rate, the next arrival may be far off
            self._call(self._restart_traffic)

    @property
    def before_step(self) -> Callable[[Request, Step], Awaitable[object]] | None:
        """A coroutine function that new requests await before each step, to hold them back."""
        return self._handler.before_step

    @before_step.setter
    def before_step(self, hook: Callable[[Request, Step], Awaitable[object]] | None) -> None:
        self._handler.before_step = hook

    def deploy(
        self,
        get: Callable[..., Awaitable[Any]] | None = None,
        update: Callable[..., Awaitable[Any]] | None = None,
    ) -> None:
        """Replace `get`, `update` or both. Pending requests finish with the old code.

        Raises:
            TypeError: A function is not `async`, or has the wrong parameters.
        """
        self._set_functions(get, update)
        if self._supervisor is not None:
            self.lab.run(self._stop_supervisor())
            self._call(self._handler.end_only_stubborn_calls)

    @staticmethod
    def trace[T](client: T, name: str) -> T:
        """Record the commands of another asyncio client as steps too, and return the client.

        Args:
            client: A client that your functions use besides `cache`, such as one for a replica.
            name: The `target` of its steps.

        Raises:
            TypeError: The client is not an asyncio redis-py client.
        """
        if not hasattr(client, "aclose"):
            raise TypeError(f"expected a client from `lab.async_client()`, not {client!r}")
        trace_client(client, name)
        if lab := getattr(client, "attached_lab", None):  # it must see the same keys as `cache`
            Internals(lab).confine(client)
        return client

    # -- running ---------------------------------------------------------------------------------

    @property
    def is_running(self) -> bool:
        """Whether the workload's traffic is arriving."""
        return self._next_arrival is not None and not self.lab.closed

    @property
    def pending(self) -> list[Request]:
        """The requests that have arrived and not yet ended."""
        return list(self._handler.pending)

    def run(self, seconds: float) -> Report:
        """Start the traffic if necessary, run the lab for some seconds, and report on them.

        The traffic continues afterward, so you can inject a fault and call `run` again.

        Raises:
            ValueError: That would be more than 200,000 requests.
            ApplicationError: Your code never finishes.
        """
        expected = require_duration(seconds, "seconds") * self.workload.rate
        require(
            expected <= REQUESTS_MAX,
            f"that would be {expected:,.0f} requests, and the limit for a run is {REQUESTS_MAX:,}",
        )
        self._shared.hand_to(self)
        start = self.lab.now
        self._guard.search_again()
        self.start()
        self.advance(seconds)
        return self.report(start)

    def advance(self, seconds: float) -> None:
        """Run the lab for some seconds, without starting the traffic.

        Raises:
            ApplicationError: Your code never finishes.
        """
        with self._guarded():
            self.lab.run_for(seconds)

    def start(self) -> None:
        """Let the workload's traffic arrive from now on."""
        self._shared.hand_to(self)
        if not self.is_running:
            self._call(self._restart_traffic)

    def stop(self) -> None:
        """Let no more traffic arrive. Pending requests continue."""
        if self.is_running:
            self._call(self._stop_traffic)

    def restart(self) -> None:
        """Abort all pending requests, as restarting the application's process would."""
        self._call(self._handler.cancel_all)

    def close(self) -> None:
        """Stop the traffic and abort all requests. Closing the lab does that too."""
        if self.lab.closed:
            return
        with suppress(ApplicationError):  # a stuck lab halts the application if it ever recovers
            self._call(self._handler.end_stubborn_calls)
            self._call(self._halt)
            self.lab.run(self._stop_supervisor())

    def warm(self, keys: Iterable[str] | None = None) -> None:
        """Fill the cache by calling `get`, with queries that take no time and are not counted.

        Args:
            keys: The keys to read. None means all keys of the workload.

        Raises:
            ValueError: There are more than 1,000,000 keys.
            ApplicationError: A call failed.
        """
        if isinstance(keys, str):
            raise TypeError(f"keys must be a list of keys, such as [{keys!r}]")
        chosen = self.workload.all_keys() if keys is None else list(islice(keys, KEYS_MAX + 1))
        require(len(chosen) <= KEYS_MAX, f"a warm-up has at most {KEYS_MAX:,} keys")
        self._shared.hand_to(self)
        self._call(lambda: None)
        with self._guarded():
            self.lab.run(self._warm(chosen))

    def submit(self, arrival: Arrival, *, timeout: float | None = None) -> Request:
        """Begin one request now, whatever its `at`. It proceeds while the lab runs.

        Args:
            arrival: The request.
            timeout: The seconds after which it fails. None waits forever.
        """
        self._check_arrivals([arrival])
        self._shared.hand_to(self)
        with self._guarded():
            return self._call(lambda: self._begin_planned(arrival, timeout))

    def play(self, plan: Iterable[Arrival]) -> Report:
        """Run planned requests until all have ended, and report on that time.

        Each has the workload's timeout, plus its own pauses.

        Raises:
            ValueError: The plan has more than 200,000 requests, or lasts longer than the lab
                can wait: its `max_wait_s` in "sim", which is one day by default.
            ApplicationError: Your code never finishes.
        """
        arrivals = list(islice(plan, REQUESTS_MAX + 1))
        self._check_arrivals(arrivals)
        last = max((each.at + sum(each.pauses) for each in arrivals), default=0.0)
        limit = self._longest_plan_seconds()
        require(
            last <= limit,
            f"a request's `at`, in seconds from now, plus its pauses must be at most {limit:,.0f},"
            f" not {last:g}",
        )
        self._shared.hand_to(self)
        self._guard.search_again()
        self._call(lambda: None)
        # Virtual time can stand still, so earlier requests may have ended at this very moment.
        start = self.lab.now - _ROUNDING
        earlier = self.report(start)
        with self._guarded():
            self.lab.run(self._play(arrivals))
        report = self.report(start)
        return replace(
            report,
            requests=report.requests[len(earlier.requests) :],
            queries=report.queries[len(earlier.queries) :],
        )

    def report(self, start: float | None = None, end: float | None = None) -> Report:
        """Return the report for a span of lab time.

        Args:
            start: The start. None, or a time before the oldest remembered request, means that time.
            end: The end. None means now.
        """
        oldest = self._remembered_since - _ROUNDING
        return make_report(
            self.requests,
            self.database.queries,
            self._handler.background_failures,
            oldest if start is None else max(start, oldest),
            self.lab.now if end is None else end,
        )

    def view(self) -> ApplicationView:
        """Start the traffic, and return a view of it. `view.watch.run_for` runs and records it."""
        from redislab.views.lab_views import view_of_application

        return view_of_application(self)

    # -- outside the event loop ------------------------------------------------------------------

    def _set_functions(self, get: Any, update: Any) -> None:
        given: dict[Kind, Any] = {"get": get, "update": update}
        functions = {kind: function for kind, function in given.items() if function is not None}
        for kind, function in functions.items():
            value = ("value",) if kind == "update" else ()
            check_coroutine_function(function, kind, ("cache", "db", "key", *value))
        self._guard.add(functions.values())
        self._handler.functions.update(functions)

    def _require_update(self) -> None:
        require("update" in self._handler.functions, "writes need an `update` function")

    def _longest_plan_seconds(self) -> float:
        if self.lab.world != "sim":
            return MAX_RUN_SECONDS
        return min(cast("SimWorld", Internals(self.lab).record).loop.max_wait_s, MAX_RUN_SECONDS)

    def _check_arrivals(self, arrivals: list[Arrival]) -> None:
        require(len(arrivals) <= REQUESTS_MAX, f"a plan has at most {REQUESTS_MAX:,} requests")
        for arrival in arrivals:
            _check_type(arrival, "a planned request", Arrival)
            if arrival.kind == "update":
                self._require_update()

    def _call[T](self, action: Callable[[], T]) -> T:
        """Call a function on the lab's event loop, and start the supervisor if necessary."""

        async def call() -> T:
            if self._supervisor is None:
                self._supervisor = asyncio.get_running_loop().create_task(self._supervise())
            return action()

        return self.lab.run(call())

    @contextmanager
    def _guarded(self) -> Iterator[None]:
        """Guard the code while this block runs the lab, and raise ApplicationError if it stalls."""
        try:
            with self._guard.simulating():
                yield
            if self.lab.world != "sim" and not self.lab.closed:
                self.lab.run(unmocked.asyncio_sleep(0))  # a stall that has just begun holds this up
        except ApplicationError:
            self._guard.stall = None  # a stuck lab has reported it already
            raise
        if (stall := self._guard.stall) is not None:
            self._guard.stall = None
            if not self.lab.closed:  # a call that ignored the interrupt would stall the next run
                self._call(self._handler.end_only_stubborn_calls)
            raise ApplicationError(tr("{failure}. The traffic was stopped.", failure=stall))

    # -- on the event loop -----------------------------------------------------------------------

    async def _supervise(self) -> None:
        """Guard the code, and halt when the lab closes, which cancels tasks but not timers."""
        try:
            await self._guard.supervise()
        finally:
            if self._supervisor is not None:
                self._handler.end_stubborn_calls()
                self._halt()

    async def _stop_supervisor(self) -> None:
        supervisor, self._supervisor = self._supervisor, None
        if supervisor is not None:
            await cancel_task(supervisor)

    def _restart_traffic(self) -> None:
        self._stop_traffic()
        loop = asyncio.get_running_loop()
        self._schedule_arrival(loop, loop.time())

    def _stop_traffic(self) -> None:
        if self._next_arrival is not None:
            self._next_arrival.cancel()
            self._next_arrival = None

    def _halt(self) -> None:
        self._stop_traffic()
        self._handler.cancel_all()  # this schedules retries, so it comes first
        for timer in self._scheduled.values():
            timer.cancel()
        self._scheduled.clear()

    def _schedule_arrival(self, loop: asyncio.AbstractEventLoop, previous: float) -> None:
        due = previous + self._random.expovariate(self._workload.rate)
        self._next_arrival = loop.call_at(due, self._arrive, loop, due)

    def _arrive(self, loop: asyncio.AbstractEventLoop, due: float) -> None:
        request = self._new_request(*self._workload.draw(self._random))
        # In real time the loop may be late, and users wait for that too.
        request.started -= max(loop.time() - due, 0.0)
        self._handler.begin(request, self._workload.timeout)
        self._schedule_arrival(loop, due)

    def _new_request(self, kind: Kind, key: str, value: str | None = None) -> Request:
        self._request_count += 1
        if kind == "update" and value is None:
            self._edit_counts[key] += 1
            value = self._workload.value_of(key, self._edit_counts[key])
        return Request(self._request_count, kind, key, self.lab.now, value)

    def _begin_planned(self, arrival: Arrival, timeout: float | None) -> Request:
        value = arrival.value if arrival.kind == "update" else None
        request = self._new_request(arrival.kind, arrival.key, value)
        self._handler.begin(request, timeout, arrival.pauses, crash_before=arrival.crash_before)
        return request

    def _later(self, seconds: float, action: Callable[[], object]) -> object:
        """Schedule an action that `_halt` can cancel, and return its key in `_scheduled`."""
        key = object()

        def run() -> None:
            del self._scheduled[key]
            action()

        self._scheduled[key] = asyncio.get_running_loop().call_later(seconds, run)
        return key

    async def _play(self, arrivals: list[Arrival]) -> None:
        begun: list[Request] = []

        def schedule(arrival: Arrival) -> object:
            timeout = self._workload.timeout + sum(arrival.pauses)
            return self._later(
                arrival.at, lambda: begun.append(self._begin_planned(arrival, timeout))
            )

        loop = asyncio.get_running_loop()
        start = loop.time()
        for arrival, key in [(each, schedule(each)) for each in arrivals]:
            while key in self._scheduled:
                await unmocked.asyncio_sleep(max(start + arrival.at - loop.time(), _POLL_SECONDS))
        for request in begun:
            while request.ended is None:
                await unmocked.asyncio_sleep(_POLL_SECONDS)

    async def _warm(self, keys: list[str]) -> None:
        for batch in batched(keys, _WARMUP_BATCH_SIZE, strict=False):
            reads = [Request(0, "get", key, self.lab.now) for key in batch]
            begin = self._handler.begin
            tasks = [begin(read, _WARMUP_TIMEOUT_SECONDS, is_warmup=True) for read in reads]
            await asyncio.wait(tasks, timeout=2 * _WARMUP_TIMEOUT_SECONDS)
            if self._guard.stall is not None:
                return
            for read in reads:
                if read.failure is not None:
                    raise ApplicationError(str(read.failure))

    def _on_end(self, request: Request) -> None:
        if request.failure is not None and request.attempt <= self._workload.retries:
            request.is_retried = True
            self._later(self._workload.retry_delay, lambda: self._retry(request))
        self.requests.append(request)
        if len(self.requests) > 2 * REQUESTS_MAX:
            self._forget_old_requests()

    def _retry(self, failed: Request) -> None:
        value = failed.value if failed.kind == "update" else None
        request = self._new_request(failed.kind, failed.key, value)
        request.attempt = failed.attempt + 1
        self._handler.begin(request, self._workload.timeout)

    def _on_stall(self, failure: Failure | str) -> None:
        self._handler.abort_stalled(failure)
        self._halt()

    def _forget_old_requests(self) -> None:
        self._remembered_since = self.requests[-REQUESTS_MAX].ended or 0.0
        kept = self.report()
        self.requests, self.database.queries = list(kept.requests), list(kept.queries)
        self._handler.background_failures = list(kept.background_failures)


class _SharedCache:
    """A lab's cache, which holds the values of one application at a time."""

    def __init__(self, lab: Lab) -> None:
        self.written = WrittenKeys(is_attached=Internals(lab).is_attached)
        self._user: Application | None = None
        self._real_keys: list[tuple[Application, RealKeys]] = []

    def hand_to(self, app: Application) -> None:
        """Stop another application that has used the cache, and delete its keys."""
        if self._user is app:
            return
        if self._user is not None and self._user._supervisor is not None:
            self._user.close()
        if self._user is not None and (real := self.written.take_real()):
            self._real_keys.append((self._user, real))
        try:
            if self.written:
                app.lab.run(self.written.delete())
            self._refuse_real_keys(app)
        except (RedisError, RedisClusterException, TimeoutError) as error:
            message = tr(
                "The previous application's keys can't be deleted ({error}). Repair the lab"
                " first, or use a new one.",
                error=str(error) or type(error).__name__,
            )
            raise ApplicationError(message) from error
        self._user = app

    def _refuse_real_keys(self, app: Application) -> None:
        """Raise if an application would be blamed for values from another one's database."""
        for writer, real in self._real_keys:
            is_shared = writer is not app and writer.workload.prefix == app.workload.prefix
            if is_shared and (key := app.lab.run(first_remaining(real))) is not None:
                message = tr(
                    "An earlier application wrote real keys, such as {key}, and this one would read"
                    " their values. redislab deletes no real key, so delete them yourself, or give"
                    " this application's Workload another prefix.",
                    key=key.decode(errors="replace"),
                )
                raise ApplicationError(message)


def _check_type(value: object, name: str, expected: type) -> None:
    if not isinstance(value, expected):
        raise TypeError(f"{name} must be a {expected.__name__}, not {value!r}")
