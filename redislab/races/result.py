"""What a search found, as text and as a sequence diagram."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from itertools import groupby
from typing import TYPE_CHECKING

from redislab.races.actors import LETTERS

if TYPE_CHECKING:
    from redislab.views.diagrams.sequence import OrderView

REDIS = "Redis"
Row = tuple[str, str, str]


@dataclass(frozen=True)
class Order:
    """One run of the actors.

    Attributes:
        name: Who took how many steps: in "a3-b2", the first actor took three, then the second two.
            An actor's steps are its start, and for each round trip, the send and the reply.
        actors: The actors' names.
        rows: What happened, as (source, target, text). A row without a target is a remark.
        results: What each actor returned, or None if it didn't.
        failure: Why the order failed, or "".
        error: The exception behind the failure, if there is one.
        overtakes: Whether a command overtook another actor's on a connection that they share.
    """

    name: str
    actors: tuple[str, ...]
    rows: tuple[Row, ...]
    results: tuple[object, ...]
    failure: str
    error: BaseException | None
    overtakes: bool

    def __repr__(self) -> str:
        width = max(map(len, self.actors))
        lines = [
            f"  {target:<{width}}  gets {text}"
            if source == REDIS
            else f"  {source:<{width}}  {text}"
            for source, target, text in self.rows
        ]
        return "\n".join([*lines, self.failure or "The check passed."])


@dataclass(frozen=True)
class RaceResult:
    """The outcome of `find_race`.

    Attributes:
        orders_tried: The number of orders that ran.
        orders_failed: How many of them failed.
        shown: The shortest failing order, or the first order if none failed.
        incomplete_reasons: Why there may be orders that weren't tried.
        notes: What else you need to know to read the result.
        seconds: How long the search took.
        is_replay: Whether only one named order was asked for.
        mistakes: The notes that suggest that the search didn't test what you meant it to.
    """

    orders_tried: int
    orders_failed: int
    shown: Order
    incomplete_reasons: tuple[str, ...]
    notes: tuple[str, ...]
    seconds: float
    is_replay: bool
    _replay: Callable[[str], RaceResult] = field(compare=False)
    mistakes: tuple[str, ...] = ()

    @property
    def passed(self) -> bool:
        """Whether every order that was tried passed. See also `is_complete`."""
        return not self.orders_failed

    @property
    def is_complete(self) -> bool:
        """Whether every order was covered, or for a replay, whether its order was followed."""
        return not self.incomplete_reasons

    @property
    def shortest(self) -> Order | None:
        """The failing order with the fewest steps and then the fewest switches, if one failed."""
        return None if self.passed else self.shown

    def raise_if_failed(self) -> None:
        """Raise AssertionError with the shortest failing order, if one failed."""
        __tracebackhide__ = True
        if not self.passed:
            raise AssertionError(repr(self)) from self.shown.error

    def replay(self, order: str | None = None) -> RaceResult:
        """Run one order again: the one that is shown, unless you name another."""
        return self._replay(order or self.shown.name)

    def draw(self) -> OrderView:
        """Return a sequence diagram of the order that is shown, for a notebook."""
        from redislab.views.diagrams.sequence import OrderView

        order = self.shown
        lanes = [order.actors[0], REDIS, *order.actors[1:]]
        summary = order.failure.partition("\n")[0] or "The check passed."
        summary = f"Order {order.name}: {summary}"
        return OrderView(lanes, order.rows, summary, has_failed=not self.passed, text=repr(self))

    def __bool__(self) -> bool:
        # Either meaning would let `assert find_race(...)` pass for someone who meant the other.
        raise TypeError("a RaceResult is neither true nor false; use its attribute `passed`")

    def __repr__(self) -> str:
        orders = "order" if self.orders_tried == 1 else "orders"
        lines = [f"{self.orders_failed} of {self.orders_tried} {orders} failed."]
        if not self.passed:
            lines[0] += f" The shortest is {self.shown.name}:"
            lines += [repr(self.shown), f'To replay it, pass order="{self.shown.name}".']
        lines += self.notes
        if self.is_complete:
            end = "Only this order was replayed." if self.is_replay else "The search is complete."
            return "\n".join([*lines, end])
        reasons = (f"- {reason}" for reason in self.incomplete_reasons)
        return "\n".join([*lines, "The search is incomplete:", *reasons])


def name_of(plan: Iterable[int]) -> str:
    """Return the name of the order in which these actors take a step each."""
    return "-".join(f"{LETTERS[actor]}{len(list(steps))}" for actor, steps in groupby(plan))


def plan_of(name: str, actors: int) -> list[int]:
    """Return who takes each step of a named order.

    Raises:
        ValueError: That isn't the name of an order of so many actors.
    """
    part = rf"[{LETTERS[:actors]}][1-9][0-9]{{0,4}}"
    if not isinstance(name, str) or not re.fullmatch(rf"{part}(-{part})*", name):
        raise ValueError(f"{name!r} is not an order of {actors} actors, such as 'a3-b3-a2'")
    return [LETTERS.index(each[0]) for each in name.split("-") for _ in range(int(each[1:]))]
