"""Root pytest configuration: plugins, shared servers, timeouts, and Hypothesis.

Timeouts scale with the machine's speed (`waiting.py`). `README.md` explains the tiers of tests.
"""

import gc
import signal
from collections.abc import Iterator

import pytest
from hypothesis import HealthCheck, settings

from tests.servers import Address, our_server, real_server
from tests.waiting import TIMEOUT_SCALE

pytest_plugins = [
    "pytester",
    "tests.core",
    "tests.programs",
    "tests.stored_replies",
    "tests.tiers",
    "tests.translations",
    "tests.timing",
    "tests.versions.advice",
]

# Property-based tests draw the same examples on every run, and a slow machine doesn't fail them.
# `--hypothesis-profile=thorough` draws many new ones instead.
NO_DEADLINE_SETTINGS = settings(
    deadline=None, database=None, suppress_health_check=[HealthCheck.too_slow]
)
settings.register_profile("seeded", NO_DEADLINE_SETTINGS, derandomize=True, max_examples=40)
settings.register_profile("sweep", NO_DEADLINE_SETTINGS, derandomize=True, max_examples=100)
settings.register_profile("thorough", NO_DEADLINE_SETTINGS, derandomize=False, max_examples=2000)
settings.load_profile("seeded")


def pytest_configure(config: pytest.Config) -> None:
    # With Python's default, the collector would keep rescanning the same live objects.
    gc.set_threshold(20_000)
    # A process that a script starts in the background ignores SIGINT. The programs that tests start
    # would inherit that, and tests could not stop them with SIGINT.
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        signal.signal(signal.SIGINT, signal.default_int_handler)


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Scale the timeouts of the tests that are selected."""
    for item in items:
        mark = item.get_closest_marker("timeout")
        seconds = mark.args[0] if mark else config.getoption("timeout") or config.getini("timeout")
        item.add_marker(pytest.mark.timeout(float(seconds or 0) * TIMEOUT_SCALE), append=False)


def pytest_collection_finish() -> None:
    # Modules and tests live until exit, and each scan of them takes the collector half a second.
    gc.collect()
    gc.freeze()


@pytest.fixture(scope="module", autouse=True)
def _short_collections() -> Iterator[None]:
    """Keep the collector from rescanning what earlier files have left, such as cached sheets."""
    yield
    gc.collect()
    gc.freeze()


@pytest.fixture(scope="module")
def real_redis() -> Iterator[Address]:
    """Run a real Redis server for the tests of one file."""
    with real_server() as address:
        yield address


@pytest.fixture(scope="module")
def our_redis() -> Iterator[Address]:
    """Run our server for the tests of one file."""
    with our_server() as address:
        yield address
