"""The simulation's virtual time, as the user's own code sees it inside `lab.clock()`."""

import math
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import CodeType
from typing import Any

from redislab.worlds.base import CLIENT
from redislab.worlds.clock import use_clock
from redislab.worlds.sim.loop import DeadlockError
from redislab.worlds.sim.world import EPOCH, SimWorld
from redislab.worlds.time_travel import traveled_time

# Code that spins on the clock, such as `while time.time() < end: pass`, must see it advance. So
# BUSY_WAIT_READS reads at one instant take BUSY_WAIT_SECONDS.
BUSY_WAIT_READS = 1000
BUSY_WAIT_SECONDS = 0.01
# A coroutine cannot advance time without an `await`, so this many reads raise DeadlockError.
SPIN_READS_DEADLOCK = 1_000_000


class ClientClock:
    """The clock of the host "client".

    Args:
        world: The simulation.
        run_for: Advances time. Pass the lab's method, so that a scenario records the call.
    """

    def __init__(self, world: SimWorld, run_for: Callable[[float], None]) -> None:
        self._loop = world.loop
        self._host = world.network.host(CLIENT).clock
        self._run_for = run_for
        self._read_at = -1.0
        self._reads = 0

    @contextmanager
    def installed(
        self, namespace: dict[str, Any], caller: CodeType | None = None
    ) -> Iterator[None]:
        """Run this thread on the clock, and refuse other threads, whose time would differ."""
        loop = self._loop
        with (
            loop.refusals.raised_at_end(caller),
            loop.one_thread.reserved(),
            use_clock(self, namespace),
        ):
            yield

    def time(self) -> float:
        """Return the seconds since the epoch, as the servers count them unless a test travels."""
        traveled = traveled_time()
        return EPOCH + self.monotonic() if traveled is None else traveled

    def monotonic(self) -> float:
        """Return the seconds since the lab began."""
        loop = self._loop
        self._reads = self._reads + 1 if loop.now == self._read_at else 0
        self._read_at = loop.now
        if self._reads >= BUSY_WAIT_READS and not loop.is_closed():
            if not loop.is_running():
                self._run_for(BUSY_WAIT_SECONDS)
            elif self._reads >= SPIN_READS_DEADLOCK:
                self._reads = 0
                raise DeadlockError(
                    "a coroutine keeps reading the clock, which does not advance until it awaits"
                    " something: use `await asyncio.sleep(...)`"
                )
        return self._host.to_local(loop.now)

    def sleep(self, seconds: float) -> None:
        """Run the simulation until this clock has advanced by at least `seconds`."""
        if not 0 <= seconds < math.inf:
            raise ValueError(f"sleep length must be finite and non-negative, not {seconds!r}")
        loop, host = self._loop, self._host
        loop.one_thread.check()
        if loop.is_running():
            raise RuntimeError(
                "time.sleep in a coroutine would block the whole simulation:"
                " use `await asyncio.sleep(...)`"
            )
        began, span = host.to_local(loop.now), seconds / host.rate
        # Rounding must not make a sleep look shorter than it was asked to be.
        for _ in range(4):
            ends = host.to_local(loop.now + span)
            if min(ends - began, (EPOCH + ends) - (EPOCH + began)) >= seconds:
                break
            span += math.ulp(EPOCH) / 2 / host.rate
        self._run_for(span)
