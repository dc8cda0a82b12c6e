"""Search the orders: run one, then queue every step that could have been taken differently."""

from __future__ import annotations

import asyncio
import heapq
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import pairwise
from time import monotonic
from typing import TYPE_CHECKING, Any

from redislab.races.actors import LETTERS, Actor, Caller, EventLoopError, names_of
from redislab.races.commands import format_command, reaches_subscriber
from redislab.races.mistakes import EarlierData, Verdicts
from redislab.races.result import REDIS, Order, RaceResult, Row, name_of, plan_of
from redislab.races.scheduler import FalsePoll, Limits, Scheduler, Step, Taken
from redislab.signatures import signature_of

if TYPE_CHECKING:
    from redislab.deployment import Deployment

# A search this small also runs the orders that are equivalent to others, so that its count is the
# one that you get on paper.
_SMALL_SEARCH_ORDERS = 300
# The first request also imports modules and opens connections.
_WARM_UP_FACTOR = 3
_LEAST_STALL_SECONDS = 0.05
_RESULT_CHARACTERS = 60
_NO_COMMANDS_MESSAGE = (
    "no actor sent a command to {}:{}, so there is nothing to interleave. Point the application at"
    " that URL, for example with --redislab-env. Sentinel and Cluster clients bypass it"
)
_VARYING_REASON = (
    "the same steps led to different commands. Reset all state in `setup`, stop background work"
    " that uses Redis, and raise settle_seconds if an actor sends commands without awaiting each"
)


def find_race(
    deployment: Deployment,
    *actors: Callable[[], object],
    check: Callable[..., object],
    setup: Callable[[], object] | None = None,
    order: str | None = None,
    **limits: Any,
) -> RaceResult:
    """Run the actors in every order of their Redis commands, and check the outcome of each.

    Async callables all run on one background event loop. In async code, use `find_race_async`.

    Args:
        deployment: Its URL is where the actors send their commands.
        actors: Two or three callables. Each runs in a thread, and an exception fails the order.
        check: Runs after each order, which fails if it raises AssertionError or returns a false
            value other than None. If it takes a parameter, it gets a list of the actors' results.
        setup: Runs before each order, after Redis was emptied. It must reset all other state.
        order: The name of the only order to run.
        limits: Attributes of `Limits`, such as `max_seconds=60`.

    Raises:
        RuntimeError: No actor used the URL, or async code can't use its event loop.
        TypeError: An argument isn't callable, or a limit is unknown.
        ValueError: The number of actors, the order's name or a limit is invalid.
    """
    return _Search(deployment, actors, check, setup, Limits(**limits), None).run(order)


async def find_race_async(
    deployment: Deployment,
    *actors: Callable[[], object],
    check: Callable[..., object],
    setup: Callable[[], object] | None = None,
    order: str | None = None,
    **limits: Any,
) -> RaceResult:
    """Do what `find_race` does, with async callables on the running loop, where their clients are.

    To replay an order, call this again with `order=`.
    """
    loop = asyncio.get_running_loop()
    search = _Search(deployment, actors, check, setup, Limits(**limits), loop)
    try:
        return await asyncio.to_thread(search.run, order)
    except asyncio.CancelledError:
        search.is_canceled = True
        raise


@dataclass(frozen=True, order=True)
class _Branch:
    """The first steps of an untried order. Most races need few switches, so those come first."""

    is_redundant: bool = False
    switches: int = 0
    steps: tuple[Step, ...] = field(default=(), compare=False)


@dataclass
class _Tally:
    """What the orders of one search have shown."""

    orders: list[Order] = field(default_factory=list)
    reasons: list[str] = field(default_factory=list)
    senders: set[int] = field(default_factory=set)
    words: set[bytes] = field(default_factory=set)
    waits: dict[str, Taken] = field(default_factory=dict)  # each order's longest, by its name
    is_shared: bool = False
    has_subscriber: bool = False

    def add(self, order: Order, scheduler: Scheduler) -> None:
        commands = [command for each in scheduler.trace for command in each.commands]
        self.orders.append(order)
        self.senders |= {each.step.actor for each in scheduler.trace if each.commands}
        self.words |= {word for each in commands for word in each.words[1:]}
        self.is_shared |= scheduler.shares_connection
        self.has_subscriber |= any(map(reaches_subscriber, commands))
        if waits := [each for each in scheduler.trace if each.waited]:
            self.waits[order.name] = max(waits, key=lambda each: each.waited)


@dataclass
class _Search:
    deployment: Deployment
    functions: Sequence[Callable[[], object]]
    check: Callable[..., object]
    setup: Callable[[], object] | None
    limits: Limits
    loop: asyncio.AbstractEventLoop | None
    is_canceled: bool = False
    false_polls: set[FalsePoll] = field(default_factory=set)

    def __post_init__(self) -> None:
        if not 2 <= len(self.functions) <= len(LETTERS):
            raise ValueError(f"find_race needs two or three actors, not {len(self.functions)}")
        for each in (*self.functions, self.check, *([] if self.setup is None else [self.setup])):
            if not callable(each):
                raise TypeError(f"{each!r} is not callable; pass `lambda: f(...)`, not `f(...)`")

    def run(self, name: str | None) -> RaceResult:
        plan = None if name is None else plan_of(name, len(self.functions))
        caller, start = Caller(self.loop), monotonic()
        self._earlier, self._verdicts = EarlierData(self.deployment), Verdicts(self.check)
        with ExitStack() as stack:
            actors = [
                stack.enter_context(closing(Actor(label, function, caller)))
                for label, function in zip(names_of(self.functions), self.functions, strict=True)
            ]
            run = partial(self._run_order, actors, caller)
            deadline = start + self.limits.max_seconds
            tally = self._explore(run, deadline) if plan is None else _replay(run, plan)
        failed = [each for each in tally.orders if each.failure]
        shown = min(failed, key=_length) if failed else tally.orders[0]
        if not tally.senders:
            message = _NO_COMMANDS_MESSAGE.format(*self.deployment.endpoint.address)
            raise RuntimeError(f"{message}. {shown.failure}".rstrip()) from shown.error
        mistakes = (
            *(_bypasses(shown, tally) if self.limits.all_use_redis else ()),
            *self._earlier.mistakes(tally.words),
            *self._verdicts.mistakes(),
        )
        return RaceResult(
            len(tally.orders),
            len(failed),
            shown,
            tuple(dict.fromkeys(tally.reasons)),
            (*mistakes, *_notes(shown, tally)),
            monotonic() - start,
            plan is not None,
            self.run,
            mistakes,
        )

    def _explore(self, run: _Runner, deadline: float) -> _Tally:
        limits, queue, tally = self.limits, [_Branch()], _Tally()
        reasons = tally.reasons
        while queue and not self.is_canceled:
            branch, tried = heapq.heappop(queue), len(tally.orders)
            is_spent = tried >= limits.max_orders or (tried and monotonic() >= deadline)
            if branch.is_redundant and (is_spent or tried >= _SMALL_SEARCH_ORDERS):
                break
            if is_spent:
                limit = "max_orders" if tried >= limits.max_orders else "max_seconds"
                reasons.append(f"it reached {limit}={getattr(limits, limit):g}; raise it")
                break
            order, scheduler = run([each.actor for each in branch.steps], not tried)
            tally.add(order, scheduler)
            reasons += dict.fromkeys(scheduler.gaps)
            if scheduler.unfinished:
                reasons.append("it stopped at an actor that hung, which would disturb other orders")
                break
            learned = scheduler.false_polls() - self.false_polls
            if learned and not any(each.failure for each in tally.orders):
                self.false_polls |= learned
                return self._explore(run, deadline)  # the orders so far have postponed them
            if tuple(each.step for each in scheduler.trace[: len(branch.steps)]) != branch.steps:
                reasons.append(_VARYING_REASON)
                continue
            for each in _branches(scheduler.trace, branch):
                heapq.heappush(queue, each)
        return tally

    def _run_order(
        self, actors: Sequence[Actor], caller: Caller, plan: Sequence[int], is_first: bool
    ) -> tuple[Order, Scheduler]:
        # Reading the counts excuses this fault, which is ours and which no actor has to meet.
        _ = self.deployment.faults.cold_cache().counts
        self.deployment.kept_keys.write(self.deployment.lab)
        if self.setup is not None:
            caller.call(self.setup)
        if is_first:
            self._earlier.note_setup()
        stall_seconds = self.limits.stall_seconds * (_WARM_UP_FACTOR if is_first else 1)
        limits = replace(self.limits, stall_seconds=stall_seconds)
        scheduler = Scheduler(actors, limits, self.false_polls)
        endpoint = self.deployment.endpoint
        with endpoint.intercepting(scheduler):
            endpoint.thread.call(scheduler.run(plan))
        if scheduler.has_timed_out and stall_seconds > _LEAST_STALL_SECONDS:
            # Our wait for a stalled actor outlasted another's socket timeout, which is no race.
            self.limits = replace(self.limits, stall_seconds=self.limits.stall_seconds / 4)
            if not scheduler.unfinished:
                return self._run_order(actors, caller, plan, False)
        order = _order_of(scheduler, [each.name for each in actors], self.limits)
        if isinstance(order.error, EventLoopError):
            raise order.error
        if not order.failure:
            order = self._checked(order, caller)
        waited = min(scheduler.wait_for_held_message(), stall_seconds) if order.failure else 0
        if waited > _LEAST_STALL_SECONDS:
            # A subscriber that gave up while we held its publisher has found no race.
            before, self.limits = self.limits, replace(self.limits, stall_seconds=waited / 4)
            again = self._run_order(actors, caller, plan, False)
            if not again[0].failure:
                return again
            self.limits = before
        return order, scheduler

    def _checked(self, order: Order, caller: Caller) -> Order:
        arguments = [list(order.results)] if _takes_argument(self.check) else []
        try:
            verdict = caller.call(self.check, *arguments)
        except AssertionError as error:
            failure = f"The check failed: {error}" if str(error) else "The check failed."
            return replace(order, failure=failure, error=error)
        except BaseException as error:
            error.add_note(f"The check raised this after the order {order.name}:\n{_table(order)}")
            raise
        self._verdicts.add(order.name, verdict)
        if verdict is None or verdict:
            return order
        return replace(order, failure=f"The check returned {verdict!r}.")


_Runner = Callable[[Sequence[int], bool], tuple[Order, Scheduler]]


def _replay(run: _Runner, plan: list[int]) -> _Tally:
    tally = _Tally()
    order, scheduler = run(plan, True)
    tally.add(order, scheduler)
    if order.name != name_of(plan):
        tally.reasons.append(f"the actors no longer fit {name_of(plan)}, and ran as {order.name}")
    return tally


def _branches(trace: Sequence[Taken], parent: _Branch) -> Iterator[_Branch]:
    """Yield each way to leave a trace after the steps that its parent prescribed."""
    steps = tuple(each.step for each in trace)
    for at in range(len(parent.steps), len(trace)):
        for option in trace[at].options:
            if option != steps[at]:
                path = (*steps[:at], option)
                switches = sum(x.actor != y.actor for x, y in pairwise(path))
                is_redundant = parent.is_redundant or (at > 0 and _commutes(trace[at - 1], option))
                yield _Branch(is_redundant, switches, path)


def _commutes(previous: Taken, step: Step) -> bool:
    """Return whether the order with these two steps swapped has the same outcome, and is tried too.

    A send changes only Redis, and an actor that runs can't see Redis until its own next send.
    """
    return previous.step.kind == "send" and step.kind != "send" and step in previous.options


def _order_of(scheduler: Scheduler, names: Sequence[str], limits: Limits) -> Order:
    """Describe a run, which has failed already if an actor hung or raised an exception."""
    results: list[object] = [None] * len(names)
    endings, failure, error = {}, "", None
    for actor, outcome in scheduler.outcomes.items():
        if actor in scheduler.unfinished:
            failure = (
                failure or f"{names[actor]} didn't finish within timeout={limits.timeout:g} s."
            )
        elif (raised := outcome.exception()) is None:
            results[actor] = result = outcome.result()
            endings[actor] = "returns" if result is None else f"returns {_brief(result)}"
        else:
            endings[actor] = f"raises {type(raised).__name__}"
            if error is None:
                failure, error = f"{names[actor]} raised {type(raised).__name__}: {raised}", raised
    trace = scheduler.trace
    rows: list[Row] = []
    for at, taken in enumerate(trace):
        name = names[taken.step.actor]
        if taken.step.kind == "start":
            rows.append((name, "", "starts"))
        elif taken.step.kind == "send":
            rows += [(name, REDIS, format_command(each)) for each in taken.commands]
        elif trace[at - 1].step.actor != taken.step.actor and taken.commands:
            rows.append((REDIS, name, f"the reply to {taken.commands[-1].name}"))
        rows += [(names[each], "", endings[each]) for each in taken.finished if each in endings]
    name = name_of(each.step.actor for each in trace)
    overtakes = any(each.overtook for each in trace)
    return Order(name, tuple(names), tuple(rows), tuple(results), failure, error, overtakes)


def _length(order: Order) -> tuple[bool, int, int, int, str]:
    steps = plan_of(order.name, len(order.actors))
    return order.overtakes, len(steps), order.name.count("-"), len(order.rows), order.name


def _bypasses(shown: Order, tally: _Tally) -> Iterator[str]:
    """Describe the actors without commands, unless they may be waiting for a message."""
    for actor, name in enumerate(shown.actors):
        if actor not in tally.senders and not tally.has_subscriber:
            yield (
                f"{name} sent no command to the URL, so it ran as one step. If it uses Redis, point"
                " its client at the URL. If not, pass all_use_redis=False."
            )


def _notes(shown: Order, tally: _Tally) -> Iterator[str]:
    if shown.failure and shown.name.count("-") < len(shown.actors):
        yield "The actors don't overlap here. If that should pass, does `setup` reset all state?"
        if wait := tally.waits.get(shown.name):
            yield (
                f"{shown.actors[wait.step.actor]} took {wait.waited:.1f} s while the others were"
                " held. If it was waiting for one of them, pass a shorter stall_seconds than that."
            )
    if tally.is_shared:
        yield "The actors share a connection, so orders that would swap its replies were skipped."
    if shown.failure and shown.overtakes:
        yield (
            "Here one command overtakes another on that connection. That takes a pause before the"
            " slower one is sent, such as an await, or a second process. To rule it out, pass"
            " overtaking=False."
        )


def _brief(result: object) -> str:
    text = " ".join(repr(result).split())
    return text if len(text) <= _RESULT_CHARACTERS else f"{text[:_RESULT_CHARACTERS]}..."


def _table(order: Order) -> str:
    return repr(order).rpartition("\n")[0]


def _takes_argument(function: Callable[..., object]) -> bool:
    try:
        signature_of(function).bind()
    except TypeError:
        return True
    except ValueError:  # some built-in functions have no signature
        pass
    return False
