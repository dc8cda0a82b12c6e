"""Run an exercise's answer on the clock of the lab that its checker is trying it on."""

import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, cast
from weakref import ref

from redislab.caching.references import ReaderCode
from redislab.labs.core import registry
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.worlds.clock import Clock, use_clock
from redislab.worlds.sim.clock import ClientClock

if TYPE_CHECKING:
    from redislab.worlds.sim.world import SimWorld


@contextmanager
def on_trial_clock(answers: Iterable[object]) -> Iterator[None]:
    """Give some functions, and all that they refer to, the clock of this block's newest open lab.

    `lab.clock()` isn't enough, because it only searches modules for names such as `sleep`. On the
    website, the reader's names are in no module.
    """
    code = ReaderCode()
    code.add(answers)
    with (
        registry.collecting() as created,
        use_clock(_TrialClock(created), *code.namespaces, holders=code.holders),
    ):
        yield


class _TrialClock:
    """The clock of the newest open lab in a growing list. Without one, it is the real clock."""

    def __init__(self, created: list[ref[Lab]]) -> None:
        self._created = created
        self._lab: Lab | None = None
        self._clock: Clock = time

    def time(self) -> float:
        return self._current().time()

    def monotonic(self) -> float:
        return self._current().monotonic()

    def sleep(self, seconds: float) -> None:
        self._current().sleep(seconds)

    def _current(self) -> Clock:
        newest = (reference() for reference in reversed(self._created))
        lab = next((each for each in newest if each is not None and not each.closed), None)
        if lab is None or lab.world != "sim":
            return time
        if lab is not self._lab:
            world = cast("SimWorld", Internals(lab).record)
            self._lab, self._clock = lab, ClientClock(world, lab.run_for)
        return self._clock
