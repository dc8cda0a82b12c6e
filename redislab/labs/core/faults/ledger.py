"""The record of a lab's active faults, as plain state that does nothing to the lab.

Faults overlap, so a link stays cut, and a node paused, for as long as any of them holds that
effect. The lab's own repairs, such as `lab.heal()`, end an effect whoever holds it.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal

if TYPE_CHECKING:
    from redislab.labs.core.faults.counts import Progress, Scope
    from redislab.worlds.meter import Item

EffectKind = Literal["cut", "delay", "pause", "down", "drift"]

# Not an attribute, because a call that `Lab.after` has scheduled may run during a fault.
_HOLDER: ContextVar[int] = ContextVar("redislab_fault", default=0)


@dataclass(frozen=True, slots=True)
class Effect:
    """A lasting change to a host, or to the link from one host to another.

    Attributes:
        kind: What has changed.
        hosts: The host, or the two hosts.
        holder: The number of the fault that holds it; 0 for a method of the lab.
        seconds, jitter: Those of a delay.
    """

    kind: EffectKind
    hosts: tuple[str, ...]
    holder: int
    seconds: float = 0.0
    jitter: float = 0.0


@dataclass(frozen=True, slots=True)
class Undo:
    """How to end a fault that is more than its effects.

    Attributes:
        end: Ends it. False means that it can't until the nodes are back.
        on_restart: Applies it again to a node that has restarted.
    """

    end: Callable[[], bool | None]
    on_restart: Callable[[str], object] = lambda _node: None


@dataclass(slots=True)
class Entry:
    """A fault of `lab.faults` that has begun.

    Attributes:
        number: Its position among the lab's faults, from 1.
        name: Its name in the table.
        node: The node that it hit, or "".
        undo: Faults with the same name and node share one, which the last of them runs.
        injection: Its record in the history.
    """

    number: int
    name: str
    node: str
    undo: Undo | None = None
    injection: Injection | None = None


@dataclass(slots=True)
class Injection:
    """A fault in a lab's history.

    Attributes:
        name: Its name in the table.
        traffic: The lab's count of client traffic when it was injected.
        time: The lab time of that.
        node: The node that it hit, or "".
        scope: Where it acts; None for the lab's own methods, which have no counts.
        began, ended: The world's meter at its start, and at its end once it is over.
        waiting: The connections that were already waiting when it began to hold their data.
        lost_replies: The replies that it has lost.
        was_in_use: Whether a client had used the lab before, since a test began to watch it.
        is_void: Whether it had nothing to act on, so that no client can meet it.
        is_checked: Whether the test has read its counts, or got an error because nobody met it.
        lasts: Whether it has an end of its own, after which nobody can meet it.
        progress: The master's last known progress, while a partition waits for its data to change.
    """

    name: str
    traffic: int
    time: float
    node: str = ""
    scope: Scope | None = None
    began: Counter[Item] = field(default_factory=Counter, repr=False)
    ended: Counter[Item] | None = field(default=None, repr=False)
    lost_replies: int = 0
    was_in_use: bool = False
    is_void: bool = False
    is_checked: bool = False
    waiting: Counter[Item] = field(default_factory=Counter, repr=False)
    lasts: bool = False
    progress: Progress | None = field(default=None, repr=False)


class Ledger:
    """A lab's active faults and their effects.

    Attributes:
        effects: The effects, oldest first.
        entries: The faults of `lab.faults` that haven't ended, by number.
        history: Every fault so far.
    """

    def __init__(self) -> None:
        self.effects: list[Effect] = []
        self.entries: dict[int, Entry] = {}
        self.history: list[Injection] = []
        self._last_number = 0

    def forget(self, number: int) -> None:
        """Drop a fault that has no end of its own. Its effects stay."""
        del self.entries[number]

    @property
    def is_inside_fault(self) -> bool:
        """Whether the caller is a step of a fault of `lab.faults`."""
        return bool(_HOLDER.get())

    @contextmanager
    def beginning(self, name: str, node: str) -> Iterator[Entry]:
        """Add a fault, which holds the effects that this block adds."""
        self._last_number += 1
        entry = self.entries[self._last_number] = Entry(self._last_number, name, node)
        token = _HOLDER.set(entry.number)
        try:
            yield entry
        except BaseException:
            # A scenario may lack a refused fault, and its replay must give the same numbers.
            self._last_number -= self._last_number == entry.number
            raise
        finally:
            _HOLDER.reset(token)

    def add(self, kind: EffectKind, *hosts: str, seconds: float = 0.0, jitter: float = 0.0) -> None:
        """Add an effect. It replaces the same holder's earlier one."""
        new = Effect(kind, hosts, _HOLDER.get(), seconds, jitter)
        replaced = [each for each in self.find(kind, *hosts) if each.holder == new.holder]
        if new not in replaced:
            self.effects = [*(each for each in self.effects if each not in replaced), new]

    def find(self, kind: EffectKind, *hosts: str) -> list[Effect]:
        """Return the effects of a kind, on these hosts if any are given. Only cuts are one-way."""
        same = {hosts} if kind == "cut" else {hosts, hosts[::-1]}
        return [x for x in self.effects if x.kind == kind and (not hosts or x.hosts in same)]

    def held_by_others(self, kind: EffectKind, *hosts: str) -> list[Effect]:
        """Return the effects that `add` would leave in place."""
        return [each for each in self.find(kind, *hosts) if each.holder != _HOLDER.get()]

    def clear(self, kinds: Collection[EffectKind], *hosts: str) -> None:
        """Remove effects, whoever holds them: all of these kinds, or those on these hosts."""
        self.effects = [
            each
            for each in self.effects
            if each.kind not in kinds or (hosts and set(each.hosts) != set(hosts))
        ]

    def release(self, number: int) -> list[Effect]:
        """Remove the effects that a fault holds, and return them."""
        held = [each for each in self.effects if each.holder == number]
        self.effects = [each for each in self.effects if each.holder != number]
        return held

    def cuts(self) -> tuple[tuple[str, str], ...]:
        """Return the cut links, as (from, to)."""
        return tuple(dict.fromkeys((x.hosts[0], x.hosts[1]) for x in self.find("cut")))

    def delays(self) -> tuple[tuple[str, str, float], ...]:
        """Return the delayed links, as (a, b, one-way seconds)."""
        links = {frozenset(each.hosts): each.hosts for each in self.find("delay")}
        return tuple((a, b, self.delay_between(a, b)[0]) for a, b in links.values())

    def delay_between(self, a: str, b: str) -> tuple[float, float]:
        """Return the sum of the delays between two hosts, and that of their jitters."""
        delays = self.find("delay", a, b)
        return math.fsum(x.seconds for x in delays), math.fsum(x.jitter for x in delays)

    def twin_of(self, entry: Entry) -> Entry | None:
        """Return another active fault with the same name and node."""
        others = (each for each in self.entries.values() if each is not entry)
        return next((x for x in others if (x.name, x.node) == (entry.name, entry.node)), None)

    def spent(self) -> list[Entry]:
        """Return the faults that nobody has ended, but whose effects the lab's repairs have."""
        holders = {each.holder for each in self.effects}
        return [x for x in self.entries.values() if not (x.undo or x.number in holders)]

    def active(self) -> list[tuple[str, tuple[str, ...]]]:
        """Return the name and the hosts of each fault that still has an effect."""
        spent = {each.number for each in self.spent()}
        faults = [each for each in self.entries.values() if each.number not in spent]
        loose = [each for each in self.effects if each.holder not in self.entries]
        return [
            *((each.name, (each.node,) if each.node else ()) for each in faults),
            *((each.kind, each.hosts) for each in loose),
        ]
