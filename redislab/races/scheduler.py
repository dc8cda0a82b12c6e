"""Run the actors once, one step at a time, by holding their commands at the endpoint.

An actor's steps are its start, and two for each round trip: the server gets the commands, and the
actor gets the replies. Only one actor runs at a time, so whatever arrives belongs to it, whichever
thread, process or connection it comes from. All of this runs on the endpoint's event loop.
"""

import asyncio
from collections.abc import Callable, Collection, Sequence
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import takewhile
from time import monotonic
from typing import Literal

from redislab import unmocked
from redislab.races import commands as kinds
from redislab.races.actors import Actor
from redislab.worlds.real.endpoint import Command, Connection, Interceptor

# How long to wait for what is likely but not certain: an actor waking up, or more of a pipeline.
_WAKE_SECONDS = 0.05
# No event announces that a connection has closed.
_RECHECK_SECONDS = 0.05
# An actor that takes so long between two commands may be waiting for something, with a timeout.
_LONG_SECONDS = 0.1

FalsePoll = tuple[int, kinds.Request]
"""An actor, and a request that it repeats a few times without waiting for anybody."""


@dataclass(frozen=True)
class Limits:
    """The bounds of a search. `find_race` takes each as a keyword argument.

    Attributes:
        max_orders: The most orders to try.
        max_seconds: No further order begins after this time.
        max_steps: After so many steps of one order, its actors run freely.
        timeout: An order fails if its actors haven't finished after so many seconds.
        stall_seconds: An actor that is silent for so long is taken to wait for another one.
        settle_seconds: Commands that follow each other within this time are one round trip.
        overtaking: Whether an actor's command may overtake another's on a connection that they
            share, as it does if the other pauses before sending, or runs in a second process.
        all_use_redis: Whether an actor that sends no command to the URL is a likely mistake.
    """

    max_orders: int = 5000
    max_seconds: float = 30.0
    max_steps: int = 200
    timeout: float = 10.0
    stall_seconds: float = 1.0
    settle_seconds: float = 0.001
    overtaking: bool = True
    all_use_redis: bool = True

    def __post_init__(self) -> None:
        for name, value in vars(self).items():
            if name not in {"overtaking", "all_use_redis"} and not value > 0:
                raise ValueError(f"{name} must be positive, not {value!r}")


@dataclass(frozen=True)
class Step:
    """What an actor can do next. Steps of different runs are equal if they have the same shape."""

    actor: int
    kind: Literal["start", "send", "reply"]
    shape: kinds.Shape = ()


@dataclass
class Taken:
    """A step that was taken.

    Attributes:
        step: The step.
        options: All steps that could have been taken, including this one.
        commands: The commands that it sent, or whose replies it delivered.
        overtook: Whether they overtook another actor's on the same connection.
        finished: The actors that finished before the next step.
        waited: The seconds until its actor went on, if that was long and others were held.
    """

    step: Step
    options: list[Step]
    commands: list[Command]
    overtook: bool = False
    finished: list[int] = field(default_factory=list)
    waited: float = 0.0


@dataclass(eq=False)
class _RoundTrip:
    """The commands that an actor sent before it stopped to wait, such as a pipeline."""

    commands: list[Command] = field(default_factory=list)
    is_sent: bool = False
    arrival: float = field(default_factory=monotonic)

    @property
    def visible(self) -> list[Command]:
        return [each for each in self.commands if not kinds.is_housekeeping(each)]

    @property
    def connections(self) -> set[Connection]:
        return {each.connection for each in self.commands}

    @property
    def is_answered(self) -> bool:
        return all(each.reply or each.connection.closed.is_set() for each in self.commands)

    @property
    def has_timed_out(self) -> bool:
        is_old = monotonic() - self.arrival > _WAKE_SECONDS
        return is_old and any(each.has_hung_up for each in self.connections)

    def send(self) -> None:
        if not self.is_sent:
            self.is_sent = True
            for each in self.commands:
                each.connection.send(each)

    def release(self) -> None:
        for each in self.commands:
            each.connection.release(each)


class Scheduler(Interceptor):
    """Runs one order.

    Args:
        actors: Who runs.
        limits: The bounds.
        false_polls: The requests that are never postponed.

    Attributes:
        trace: The steps so far.
        outcomes: The outcome of each actor that has started.
        unfinished: The actors that were still running at the timeout.
        gaps: Why other orders may exist that `trace` doesn't offer.
        shares_connection: Whether two actors waited on the same connection.
        has_timed_out: Whether a client gave up on a command, because it was held for too long.
    """

    def __init__(
        self, actors: Sequence[Actor], limits: Limits, false_polls: Collection[FalsePoll] = ()
    ) -> None:
        self.trace: list[Taken] = []
        self.outcomes: dict[int, Future[object]] = {}
        self.unfinished: list[int] = []
        self.gaps: list[str] = []
        self.shares_connection = False
        self.has_timed_out = False
        self._actors, self._limits, self._false_polls = actors, limits, false_polls
        self._wanted: int | None = None
        self._held: dict[int, _RoundTrip] = {}  # by actor, in the order of arrival
        self._done: set[int] = set()
        self._resumed: int | None = None
        self._is_holding = False
        self._changed = asyncio.Event()
        self._deadline = monotonic() + limits.timeout

    async def run(self, plan: Sequence[int]) -> None:
        """Give steps to the planned actors where possible, then finish with few switches."""
        self._is_holding = True
        try:
            while len(self.trace) < self._limits.max_steps and monotonic() < self._deadline:
                wanted = plan[len(self.trace)] if len(self.trace) < len(plan) else None
                self._wanted = wanted
                await self._wait(lambda: bool(self._options()) or self._is_over())
                if wanted in self._running():  # it may only be slower than last time
                    await self._wait_for(wanted)
                if not (options := self._options()):
                    break
                await self._take(self._choose(options, wanted), options)
            if len(self.trace) >= self._limits.max_steps and not self._is_over():
                self.gaps.append(
                    f"an order took more than max_steps={self._limits.max_steps}; raise it"
                )
            await self._finish()
        finally:
            self._let_go()

    def false_polls(self) -> set[FalsePoll]:
        """Return the requests that this order has shown to be no polls."""
        if self.unfinished or len(self.trace) >= self._limits.max_steps:
            return set()
        return {
            (actor, request)
            for actor in self.outcomes
            for request in kinds.false_polls(self._history(actor))
        }

    def wait_for_held_message(self) -> float:
        """Return how long an actor waited for a message that was published only afterward, or 0."""
        for at, taken in enumerate(self.trace):
            later = (x for x in self.trace[at:] if x.step.actor != taken.step.actor)
            if taken.waited and any(kinds.reaches_subscriber(y) for x in later for y in x.commands):
                return taken.waited
        return 0.0

    def holds(self, commands: Sequence[Command]) -> bool:
        """Add commands to the round trip of the actor that must have sent them."""
        if not self._is_holding:
            return False
        connection = commands[0].connection
        ahead = [x for x, y in self._held.items() if not y.is_sent and connection in y.connections]
        if all(map(kinds.is_housekeeping, commands)) and not ahead:
            return False
        running = self._running()
        candidates = [self._resumed] if self._resumed in running else [*running, *ahead[::-1]]
        actor = candidates[0] if candidates else self._resumed
        if actor is None:
            self.gaps.append("commands arrived in the background, while no actor was running")
            return False
        self._held.setdefault(actor, _RoundTrip()).commands += commands
        self._changed.set()
        return True

    async def before_reply(self, command: Command) -> None:
        """Wake the scheduler, which may be waiting for this reply."""
        self._changed.set()

    def _running(self) -> list[int]:
        return [x for x in self.outcomes if x not in self._done and x not in self._held]

    def _is_over(self) -> bool:
        return len(self._done) == len(self._actors) and not self._held

    def _ahead_of(self, actor: int) -> list[_RoundTrip]:
        """Return the round trips that arrived before an actor's, on the same connection."""
        trips, own = list(self._held.values()), self._held[actor]
        ahead = [each for each in trips[: trips.index(own)] if each.connections & own.connections]
        self.shares_connection |= bool(ahead)
        return ahead

    def _overtakes(self, actor: int) -> bool:
        return any(not each.is_sent for each in self._ahead_of(actor))

    def _options(self) -> list[Step]:
        steps = []
        for actor in range(len(self._actors)):
            if actor not in self.outcomes:
                steps.append(Step(actor, "start"))
            elif (trip := self._held.get(actor)) is None:
                continue
            elif not trip.is_sent:
                if not self._overtakes(actor) or self._limits.overtaking:
                    steps.append(Step(actor, "send", kinds.shape_of(trip.visible)))
            elif trip.is_answered and not self._ahead_of(actor):
                steps.append(Step(actor, "reply"))
        return self._without_polling(steps)

    def _without_polling(self, steps: list[Step]) -> list[Step]:
        """Postpone polls until their key is used or nobody else can move, so that orders end."""
        polls = [each for each in steps if each.kind == "send" and self._is_polling(each.actor)]
        if not polls or len(steps) == 1:
            return steps
        for each in polls:
            name = self._actors[each.actor].name
            self.gaps.append(
                f"{name} polls with {' '.join(each.shape)}, and some of its polls were postponed"
            )
        last_turns = {each.step.actor: at for at, each in enumerate(self.trace)}
        others = [each for each in steps if each not in polls]
        return others or [min(polls, key=lambda each: last_turns[each.actor])]

    def _is_polling(self, actor: int) -> bool:
        poll, sends = self._held[actor].visible, [x for x in self.trace if x.step.kind == "send"]
        if actor == self._wanted or (actor, kinds.request_of(poll)) in self._false_polls:
            return False
        since = takewhile(lambda each: each.step.actor != actor, reversed(sends))
        has_news = any(kinds.may_end_poll(each.commands, poll) for each in since)
        return kinds.is_polling(poll, self._history(actor)) and not has_news

    def _history(self, actor: int) -> list[list[Command]]:
        """Return the commands of each round trip that an actor has sent."""
        return [x.commands for x in self.trace if (x.step.actor, x.step.kind) == (actor, "send")]

    def _choose(self, options: list[Step], wanted: int | None) -> Step:
        last = self.trace[-1].step.actor if self.trace else None
        return min(options, key=lambda each: (each.actor != wanted, each.actor != last))

    async def _take(self, step: Step, options: list[Step]) -> None:
        actor = step.actor
        taken = Taken(step, options, self._held[actor].visible if actor in self._held else [])
        self.trace.append(taken)
        if step.kind != "send":
            began = monotonic()
            await self._resume(actor)
            seconds = monotonic() - began
            if seconds > _LONG_SECONDS and len(options) > 1 and actor not in self._running():
                taken.waited = seconds
            return
        taken.overtook = self._overtakes(actor)
        await self._send(actor)
        # Only the first order finds the script missing, so the retry is part of the same step.
        if any(map(kinds.lacks_script, taken.commands)) and not self._ahead_of(actor):
            await self._resume(actor)
            if actor in self._held and kinds.shape_of(self._held[actor].visible) == step.shape:
                taken.commands = self._held[actor].visible
                await self._send(actor)

    async def _send(self, actor: int) -> None:
        trip = self._held[actor]
        trip.send()
        if not any(map(kinds.may_block, trip.commands)):
            await self._wait(lambda: trip.is_answered)
        sent = {x: y for x, y in self._held.items() if y.is_sent}
        await self._wait(lambda: all(x.is_answered for x in sent.values()), _WAKE_SECONDS)
        name = self._actors[actor].name
        if not trip.is_answered:
            self.gaps.append(f"{name} waited in a blocking command")
        if len({each.connection for each in trip.visible}) > 1:
            self.gaps.append(
                f"{name} sent commands on several connections at once, and nothing was tried"
                " between them. Await them one by one, or make each an actor"
            )
        if any(map(kinds.reaches_subscriber, trip.commands)):
            self.gaps.append(f"{name} published to a subscriber, whose messages aren't held")

    async def _resume(self, actor: int) -> None:
        """Let an actor run until it sends commands, finishes or stalls."""
        stalled = self._running()
        self._resumed = actor
        if actor in self.outcomes:
            self._held.pop(actor).release()
        else:
            self._start(actor)
        await self._wait_for(actor)
        if stalled:
            await self._wait(lambda: not self._running(), _WAKE_SECONDS)
        if actor in self._held:
            await self._settle(self._held[actor])
        self._resumed = None
        if any(each.has_timed_out for each in self._held.values()):
            self.has_timed_out = True
            self.gaps.append("a client timed out while its command was held; raise its timeout")
        if actor in self._running():
            self.gaps.append(
                f"{self._actors[actor].name} was silent for stall_seconds, perhaps waiting for a"
                " lock, so two actors ran at once and commands may be listed under the wrong one"
            )
        elif actor in self._done and actor in self._held and (awake := self._running()):
            # It released a lock as it finished, so the commands are from the one that waited.
            self._held[awake[0]] = self._held.pop(actor)

    def _start(self, actor: int) -> None:
        def note_end() -> None:
            self._done.add(actor)
            self.trace[-1].finished.append(actor)
            self._changed.set()

        def notify(_: object) -> None:
            with suppress(RuntimeError):  # an actor that hung can outlive the deployment
                loop.call_soon_threadsafe(note_end)

        loop = asyncio.get_running_loop()
        self.outcomes[actor] = self._actors[actor].start()
        self.outcomes[actor].add_done_callback(notify)

    async def _settle(self, trip: _RoundTrip) -> None:
        """Wait for the rest of a pipeline that comes in several packets."""
        size = 0
        while size < len(trip.commands) and monotonic() < self._deadline:
            size = len(trip.commands)
            least = _WAKE_SECONDS if kinds.may_continue(trip.commands) else 0.0
            await unmocked.asyncio_sleep(max(self._limits.settle_seconds, least))

    async def _finish(self) -> None:
        """Let the actors run freely until the timeout, and disconnect those that are stuck."""
        trips = list(self._held.values())
        self._let_go()
        for actor in range(len(self._actors)):
            if actor not in self.outcomes:
                self._start(actor)
        self._deadline = max(self._deadline, monotonic() + self._limits.stall_seconds)
        await self._wait(self._is_over)
        self.unfinished = [actor for actor in self.outcomes if actor not in self._done]
        for trip in trips:
            for each in trip.commands:
                if each.reply is None and self.unfinished:
                    each.connection.close(reset=True)

    def _let_go(self) -> None:
        self._is_holding = False
        for trip in self._held.values():
            trip.send()
            trip.release()
        self._held.clear()

    async def _wait_for(self, actor: int | None) -> None:
        await self._wait(lambda: actor not in self._running(), self._limits.stall_seconds)

    async def _wait(self, condition: Callable[[], bool], seconds: float = float("inf")) -> None:
        end = min(monotonic() + seconds, self._deadline)
        while not condition() and (left := end - monotonic()) > 0:
            self._changed.clear()
            with suppress(TimeoutError):
                async with asyncio.timeout(min(left, _RECHECK_SECONDS)):
                    await self._changed.wait()
