"""Detect blocking calls that were meant to overlap.

A `lab.after` action runs on top of whichever call is waiting, and that call can't return before the
action has. This does no harm until the wait underneath is over while the action keeps waiting.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from redislab.worlds.sim.refusals import Refusals
from redislab.worlds.sim.threads import SingleThreadGuard

# How long an action may hold up another call by sleeping, and by waiting for replies. The second is
# longer, so that two actions can each send a command over a slow link.
_SLEEP_SECONDS_MAX = 0.001
_REPLY_SECONDS_MAX = 1.0
_MESSAGE = (
    "a function that `lab.after` started is waiting, and holds up {}. In the world 'sim', blocking"
    " calls nest instead of overlapping. Use world='live', or asyncio clients in `lab.run(...)`."
)


@dataclass(slots=True)  # not frozen, which would slow down each command
class Wait:
    """A call that runs the simulation.

    Attributes:
        is_over: Returns whether the call could return.
        is_sleep: Whether it waits for time to pass, and not for a reply.
        is_client: Whether it is a call of one of the user's clients, and not of the lab.
    """

    is_over: Callable[[], object]
    is_sleep: bool = False
    is_client: bool = False


@dataclass(slots=True)
class _Suspended:
    wait: Wait | None
    over_at: float | None = None
    is_late: bool = False


class Nesting:
    """The calls that are suspended under running actions.

    Attributes:
        suspended: The program's own call, and then those of actions.
    """

    def __init__(self, refusals: Refusals, threads: SingleThreadGuard) -> None:
        self.suspended: list[_Suspended] = []
        self._refusals = refusals
        self._threads = threads

    @contextmanager
    def suspending(self, wait: Wait | None, now: float) -> Iterator[None]:
        """Count a call as suspended during this block.

        Raises:
            NeedsLiveError: It is the program's own call, and was held up.
        """
        call = _Suspended(wait, now if wait and wait.is_over() else None)
        self.suspended.append(call)
        try:
            yield
        finally:
            self.suspended.pop()
        if call.is_late and not self.suspended:
            raise self._refusals.add(_MESSAGE.format("your program"))

    def check(self, wait: Wait | None, now: float) -> None:
        """Find the calls that `wait` has held up. The loop stops whenever any wait is over.

        Raises:
            NeedsLiveError: One of them belongs to another action.
        """
        limit = _SLEEP_SECONDS_MAX if wait and wait.is_sleep else _REPLY_SECONDS_MAX
        for depth, each in enumerate(self.suspended):
            if each.wait is None or each.is_late or not each.wait.is_over():
                continue
            if each.over_at is None:
                each.over_at = now
            if now - each.over_at <= limit:
                continue
            # Outside `lab.clock()`, the program may wait for a slow method such as `lab.failover`.
            each.is_late = bool(depth or self._threads.is_reserved or (wait and wait.is_client))
            if depth:
                raise self._refusals.add(_MESSAGE.format("another one"))
