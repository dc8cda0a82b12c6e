"""Record the keys, scripts and functions that a wider fixture writes, for the tests in its scope.

PYTEST_DONT_REWRITE, as in the package.
"""

from collections.abc import Generator
from contextlib import suppress
from typing import Any

import pytest

from redislab.testing import session

_ITEM = pytest.StashKey[pytest.Item]()
_IS_STALE = pytest.StashKey[bool]()  # whether the lab may have keys that this test must not see
_WRITERS = pytest.StashKey[int]()  # the running fixtures and test, whose keys a reset would delete


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Take note that the lab may still have the previous test's keys."""
    stash = item.config.stash
    stash[_ITEM], stash[_IS_STALE], stash[_WRITERS] = item, True, 0


@pytest.hookimpl(wrapper=True)
def pytest_fixture_setup(
    fixturedef: pytest.FixtureDef[Any], request: pytest.FixtureRequest
) -> Generator[None, object, object]:
    """Run a wider fixture on a clean lab, and keep what it changes until its scope ends."""
    stash, is_clean, mark = request.config.stash, False, None
    if fixturedef.argname == "_redislab_clean_lab":  # the first of the test's own
        stash[_WRITERS] = 1
    if request.scope == "function" or _ITEM not in stash:
        return (yield)
    if stash[_IS_STALE] and not stash[_WRITERS]:
        # pytest can't recover from an error here. `session.prepare` tries again, and reports it.
        with suppress(Exception):
            is_clean = session.clean(stash[_ITEM])
    if deployment := session.usable_deployment(request.config):
        mark = deployment.kept_keys.mark(deployment.lab, is_clean=is_clean)
    stash[_IS_STALE], stash[_WRITERS] = False, stash[_WRITERS] + 1
    try:
        result = yield
    finally:
        stash[_WRITERS] -= 1
    if deployment := session.usable_deployment(request.config):
        deployment.kept_keys.keep(fixturedef, deployment.lab, mark)
    return result


def pytest_fixture_post_finalizer(fixturedef: object, request: pytest.FixtureRequest) -> None:
    """Drop a fixture's keys. With parameters, it ends just before it's set up for the next one."""
    deployment = session.usable_deployment(request.config)
    if deployment and deployment.kept_keys.drop(fixturedef):
        request.config.stash[_IS_STALE] = True
