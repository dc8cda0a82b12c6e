"""The fixtures that try every order of two or three requests, with `redislab.races`.

PYTEST_DONT_REWRITE, as in the package.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any

import pytest

from redislab.testing import IncompleteSearchWarning, InconclusiveSearchWarning
from redislab.testing.report import UNFINISHED_SEARCHES, expecting_call
from redislab.testing.verdict import fail_unless_allowed

if TYPE_CHECKING:
    from redislab.deployment import Deployment
    from redislab.races import RaceResult


@pytest.fixture
def find_race(
    request: pytest.FixtureRequest, redis_lab: object, _redislab_deployment: Deployment
) -> Callable[..., RaceResult]:
    """Return `find_race(*actors, check, setup=None, order=None, raises=True, **limits)`.

    It fails the test with the shortest failing order, and also if it hasn't tried every order or
    sees a likely mistake. With `raises=False` it only returns the result, for you to judge. Redis
    has only the keys of wider fixtures before each order, so write your own data in `setup`.
    """
    from redislab import races

    def find(*actors: Callable[[], object], raises: bool = True, **options: Any) -> RaceResult:
        __tracebackhide__ = True
        result = races.find_race(_redislab_deployment, *actors, **options)
        return _enforced(request.node, result) if raises else result

    return expecting_call(request.node, "find_race", find)


@pytest.fixture
def find_race_async(
    request: pytest.FixtureRequest, redis_lab: object, _redislab_deployment: Deployment
) -> Callable[..., Awaitable[RaceResult]]:
    """Return `find_race` for an async test: await it, and async actors run on the test's loop."""
    from redislab import races

    stash = request.node.stash
    stash[UNFINISHED_SEARCHES] = 0

    def begin(*actors: Callable[[], object], **options: Any) -> Awaitable[RaceResult]:
        stash[UNFINISHED_SEARCHES] += 1  # without `await`, no line of `find` runs
        return find(*actors, **options)

    async def find(
        *actors: Callable[[], object], raises: bool = True, **options: Any
    ) -> RaceResult:
        __tracebackhide__ = True
        result = await races.find_race_async(_redislab_deployment, *actors, **options)
        stash[UNFINISHED_SEARCHES] -= 1
        return _enforced(request.node, result) if raises else result

    return expecting_call(request.node, "find_race_async", begin)


def _enforced(item: pytest.Item, result: RaceResult) -> RaceResult:
    __tracebackhide__ = True
    result.raise_if_failed()
    for category, applies in (
        (InconclusiveSearchWarning, result.mistakes),
        (IncompleteSearchWarning, not result.is_complete),
    ):
        if applies:
            fail_unless_allowed(item, repr(result), category)
    return result
