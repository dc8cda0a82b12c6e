"""Call a strategy's functions, and turn their failures into messages that name the line."""

import inspect
import reprlib
from collections.abc import Collection
from dataclasses import dataclass
from typing import Any

import redis

from redislab.caching.guard import ApplicationError, Guard
from redislab.caching.locks.resource import Resource, Row
from redislab.caching.locks.strategy import LockStrategy
from redislab.caching.watchdog import EndlessLoopError
from redislab.caching.wording import RETURNED, RETURNED_COROUTINE, STILL_WAITING
from redislab.i18n import tr
from redislab.labs.lab import Lab

TIME_LIMITS = {"acquire": 10.0, "release": 10.0, "renew": 1.5}
"""The seconds of lab time after which a call counts as hanging."""

# Faults cause these, so they are not bugs in the strategy.
_UNREACHABLE = (redis.ConnectionError, redis.TimeoutError, redis.ReadOnlyError)


@dataclass
class _Pending:
    """A call that has not returned, and the time since which its worker has been running."""

    coroutine: Any
    since: float


class LockCalls:
    """Calls the functions of a strategy, and raises `ApplicationError` if they misbehave.

    Args:
        lab: The lab on whose event loop they run.
        strategy: The functions.

    Attributes:
        guard: The environment that the functions run in.
    """

    def __init__(self, lab: Lab, strategy: LockStrategy) -> None:
        self._lab = lab
        self._strategy = strategy
        self._pending: dict[tuple[str, str], _Pending] = {}
        roles = (*TIME_LIMITS, "on_read", "on_write")
        self.guard = Guard(lab, [getattr(strategy, role) for role in roles])

    async def call(self, worker: str, role: str, cache: Any, db: Resource, owner: str) -> Any:
        """Await "acquire", "release" or "renew". The result is None if Redis is unreachable."""
        coroutine = getattr(self._strategy, role)(cache, db, owner)
        frame = coroutine.cr_frame
        self._pending[worker, role] = _Pending(coroutine, self._lab.now)
        try:
            result = await coroutine
        except _UNREACHABLE:
            return None
        except (Exception, SystemExit, EndlessLoopError) as error:
            raise ApplicationError(str(self.guard.raised(role, error))) from error
        finally:
            del self._pending[worker, role]
        if hint := _result_problem(role, result, is_fenced=self._strategy.is_fenced):
            problem = RETURNED.format(value=reprlib.repr(result))
            if inspect.iscoroutine(result):
                problem = RETURNED_COROUTINE
                result.close()
            raise ApplicationError(str(self.guard.returned(role, frame, problem, hint)))
        return result

    def fence(self, role: str, row: Row, token: int | None) -> bool:
        """Return whether "on_read" or "on_write" accepts a token. A missing fence accepts all."""
        function = getattr(self._strategy, role)
        if function is None:
            return True
        try:
            result = function(row, token)
        except (Exception, SystemExit, EndlessLoopError) as error:
            raise ApplicationError(str(self.guard.raised(role, error))) from error
        if not isinstance(result, bool):
            code = getattr(inspect.unwrap(function), "__code__", None)
            place = f"{role}()"
            if code:
                place = tr(
                    "{function}() in line {line}", function=code.co_name, line=code.co_firstlineno
                )
            raise ApplicationError(
                tr(
                    "{place} returned {value}: return True to accept, False to refuse",
                    place=place,
                    value=reprlib.repr(result),
                )
            )
        return result

    def raise_if_hanging(self, paused: Collection[str]) -> None:
        """Raise `ApplicationError` for an overdue call. The time limit restarts after a pause."""
        if self.guard.stall is not None:  # the code may have caught its interruption
            raise ApplicationError(str(self.guard.stall))
        for (worker, role), pending in self._pending.copy().items():
            if worker in paused:
                pending.since = self._lab.now
            elif self._lab.now - pending.since > TIME_LIMITS[role]:
                problem = STILL_WAITING.format(seconds=f"{TIME_LIMITS[role]:g}")
                raise ApplicationError(str(self.guard.waiting(role, pending.coroutine, problem)))


def _result_problem(role: str, result: object, *, is_fenced: bool) -> str:
    """Return what is wrong with a function's result, or "" if it is valid."""
    if inspect.iscoroutine(result):
        return tr("is an `await` missing?")
    if role != "acquire" or result is None:
        return ""
    if not isinstance(result, int) or result < 0:
        return tr(
            "return None if the lock is taken, and otherwise True or a positive fencing token"
        )
    if result is True and is_fenced:
        return tr("the database checks fencing tokens, so return one, as a positive integer")
    return ""
