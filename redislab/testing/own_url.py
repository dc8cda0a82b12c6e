"""Keep a test from starting if the project's own `redis_url` leads past the lab.

PYTEST_DONT_REWRITE, as in the package.
"""

import pytest

from redislab.testing import session
from redislab.testing.variables import ports_of
from redislab.testing.verdict import fail_unless_allowed

_SHADOWED = (
    "Your own fixture redis_url hides redislab's, and leads to another server. Use redislab_url"
    " instead, or return it from your fixture."
)
_PARAMETER = (
    "The test's parameter redis_url hides redislab's fixture, and leads to another server than its"
    " faults do. Rename the parameter."
)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Put the check before all of a test's fixtures, any of which may empty the server."""
    if not isinstance(item, pytest.Function) or "redis_url" not in item.fixturenames:
        return
    has_variables = item.config.getoption("redislab_env") and not _is_parameter(item)
    if has_variables or "redis_lab" in item.fixturenames:
        item.fixturenames = list(dict.fromkeys(["_redislab_own_url", *item.fixturenames]))


@pytest.fixture
def _redislab_own_url(request: pytest.FixtureRequest) -> None:
    url, addresses = str(request.getfixturevalue("redis_url")), session.addresses(request.config)
    if not (addresses and any(f":{port}" in url for port in ports_of(addresses))):
        fail_unless_allowed(request.node, _PARAMETER if _is_parameter(request.node) else _SHADOWED)


def _is_parameter(item: pytest.Item) -> bool:
    """Return whether the test itself gives `redis_url` its values, as a test of settings may."""
    for mark in item.iter_markers("parametrize"):
        names = mark.args[0] if mark.args else mark.kwargs["argnames"]
        names = names.replace(",", " ").split() if isinstance(names, str) else names
        if "redis_url" in names and not mark.kwargs.get("indirect"):
            return True
    return False
