"""Keep a test from starting if the project's own `redis_url` leads past the lab.

Fixtures empty their server, so this is no warning that a filter could turn off.

PYTEST_DONT_REWRITE, as in the package.
"""

from collections.abc import Generator
from typing import Any

import pytest

from redislab.testing import options
from redislab.testing.addresses import addresses_in, is_lab
from redislab.testing.variables import PLUGIN_NAME

_SHADOWED = (
    "Your own fixture redis_url hides redislab's, and leads to another server. Use redislab_url"
    " instead, or return it from your fixture. If you need that server too, rename your fixture,"
    " and name the server with --redislab-allow=HOST:PORT."
)
_PARAMETER = (
    "The test's parameter redis_url hides redislab's fixture, and leads to another server than its"
    " faults do. Rename the parameter."
)
_ITEM = pytest.StashKey[pytest.Function]()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Put the check before all of a test's fixtures, any of which may empty the server."""
    if isinstance(item, pytest.Function):
        item.config.stash[_ITEM] = item
        if "redis_url" in item.fixturenames and _has_lab(item):
            item.fixturenames = list(dict.fromkeys(["_redislab_own_url", *item.fixturenames]))


@pytest.hookimpl(wrapper=True)
def pytest_fixture_setup(
    fixturedef: pytest.FixtureDef[Any], request: pytest.FixtureRequest
) -> Generator[None, object, object]:
    """Check before a fixture that a test asks for at run time, too."""
    item = request.config.stash.get(_ITEM, None)
    is_user = "redis_url" in fixturedef.argnames and fixturedef.argname != "redis_url"
    if item is not None and is_user and _has_lab(item):
        try:
            _require_lab(item, request)
        except pytest.fail.Exception as failure:
            item.session.shouldfail = str(failure)  # pytest can't set this fixture up again
            raise
    return (yield)


@pytest.fixture
def _redislab_own_url(request: pytest.FixtureRequest) -> None:
    _require_lab(request.node, request)


def _has_lab(item: pytest.Function) -> bool:
    has_variables = item.config.getoption("redislab_env") and not _is_parameter(item)
    return bool(has_variables) or "redis_lab" in item.fixturenames


def _require_lab(item: pytest.Function, request: pytest.FixtureRequest) -> None:
    url = str(request.getfixturevalue("redis_url"))
    variables = item.config.pluginmanager.get_plugin(PLUGIN_NAME)
    if variables and "redis_lab" not in item.fixturenames:
        is_elsewhere = variables.guard.other_server(url) is not None
    else:
        is_elsewhere = not any(map(is_lab, addresses_in(url)))
    if is_elsewhere:
        pytest.fail(_PARAMETER if _is_parameter(item) else _SHADOWED, pytrace=False)


def _is_parameter(item: pytest.Item) -> bool:
    """Return whether the test itself gives `redis_url` its values, as a test of settings may."""
    marks = options.parametrize_marks(item, "redis_url")
    return any(not mark.kwargs.get("indirect") for mark in marks)
