"""Run a reader and two writers of one row by hand, one cache command or query at a time."""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any

from redis.exceptions import RedisError

from redislab.caching.application import Application
from redislab.caching.database import Database
from redislab.caching.interleaving import Call, calls_of, command_text
from redislab.caching.requests import Request, Step
from redislab.caching.workload import Arrival, Workload
from redislab.i18n.names import unknown_name
from redislab.labs.lab import Lab

KEY = "price"
"""The key of the row."""
ACTORS = ("reader", "writer", "other writer")
"""Who can take a step."""

_FIRST_PRICE = 10
_POLL_SECONDS = 0.005
_STEP_SECONDS_MAX = 1.0  # a call that takes longer is left pending
_PEEK_SECONDS_MAX = 1.0


@dataclass(frozen=True, slots=True)
class Cached:
    """What the cache holds for the row.

    Attributes:
        value: The value, or None.
        expires: Whether the key has a TTL.
        is_readable: Whether the cache answered with a string or nil.
    """

    value: str | None
    expires: bool = False
    is_readable: bool = True


class Stepper:
    """Holds back each call of `get` and `update` until you let it go.

    The row starts as "$10", and the updates write "$11", "$12" and so on.

        stepper = Stepper(lab, get, update)
        stepper.step("reader", "reader", "writer", "writer", "reader")
        print(stepper.cached().value, stepper.stored)

    Args:
        lab: Any lab, in any world.
        get: The coroutine function for reads, as for `Application`.
        update: The coroutine function for writes.
        replica_lag: The seconds by which the database's reads lag behind its writes.

    Attributes:
        app: The application that runs the functions.
        latest: Each actor's most recent request.
    """

    def __init__(
        self,
        lab: Lab,
        get: Callable[..., Awaitable[Any]],
        update: Callable[..., Awaitable[Any]],
        *,
        replica_lag: float = 0.0,
    ) -> None:
        database = Database(replica_lag=replica_lag, rows={KEY: f"${_FIRST_PRICE}"})
        self.app = Application(lab, get, update, workload=Workload(keys=1), database=database)
        self.app.before_step = self._hold
        self.latest: dict[str, Request] = {}
        self._actors: dict[Request, str] = {}
        self._held: dict[Step, asyncio.Event] = {}
        self._price = _FIRST_PRICE

    @property
    def stored(self) -> str | None:
        """The row's value in the database."""
        return self.app.database.peek(KEY)

    @property
    def calls(self) -> list[Call]:
        """The calls so far, in the order in which they took effect."""
        calls = [c for request, actor in self._actors.items() for c in calls_of(request, actor)]
        return sorted(calls, key=lambda call: call.time)

    @property
    def next_calls(self) -> list[Call]:
        """The call that each unfinished request will make next."""
        return [
            Call(self.app.lab.now, actor, step.target, command_text(step))
            for actor, request in self.latest.items()
            if (step := self._next_step(request)) is not None
        ]

    def cached(self) -> Cached:
        """Ask the cache what it holds."""

        async def peek() -> Cached:
            return Cached(await self.app.cache.get(KEY), await self.app.cache.pttl(KEY) >= 0)

        try:
            return self.app.lab.run(peek(), _PEEK_SECONDS_MAX)
        except RedisError, TimeoutError, UnicodeDecodeError:
            return Cached(None, is_readable=False)

    def step(self, *actors: str) -> None:
        """Let each actor in turn make its next call. One that has finished begins a new request.

        Args:
            actors: "reader", "writer" or "other writer", as often as you like.

        Raises:
            ValueError: There is no such actor.
        """
        for actor in actors:
            if actor not in ACTORS:
                raise ValueError(unknown_name("actor", actor, ACTORS))
        for actor in actors:
            request = self.latest.get(actor)
            if request is None or request.ended is not None:
                request = self._begin(actor)
            self._run_until_held(request)
            if (step := self._next_step(request)) is not None:
                self.app._call(self._held.pop(step).set)
                self._run_until_held(request)

    def _begin(self, actor: str) -> Request:
        arrival = Arrival(0, "get", KEY)
        if actor != "reader":
            self._price += 1
            arrival = Arrival(0, "update", KEY, f"${self._price}")
        request = self.latest[actor] = self.app.submit(arrival)
        self._actors[request] = actor
        return request

    def _next_step(self, request: Request) -> Step | None:
        return next((step for step in request.steps if step in self._held), None)

    def _run_until_held(self, request: Request) -> None:
        deadline = self.app.lab.now + _STEP_SECONDS_MAX
        while request.ended is None and not self._next_step(request):
            if self.app.lab.now >= deadline:
                return
            self.app.advance(_POLL_SECONDS)

    async def _hold(self, request: Request, step: Step) -> None:
        # Work that outlives its request, such as a delayed delete, follows the clock instead.
        if request.ended is None:
            self._held[step] = released = asyncio.Event()
            await released.wait()
