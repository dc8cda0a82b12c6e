"""In which order tests are handed out when several processes share them, and which stay together.

The long ones begin first, those marked as slow, so that none is left over for one process at the
end. Otherwise tests come mixed: some compute and some wait, for servers, browsers and clocks, and
those of a file mostly do the same. Tests that share what their module has set up, such as a pair of
servers, go to one process, which sets it up once. So do all that open pages in a browser, and those
marked with the same `xdist_group`. Without `-n` the order is that of the files.

How long a test may take grows with the machine (`patience.py`).
"""

from __future__ import annotations

import gc
import signal
import zlib
from collections.abc import Iterator

import pytest
from hypothesis import HealthCheck, settings

from tests.patience import PATIENCE

BROWSERS = {"browser", "chromium"}
"""Fixtures that a session has once: to start a browser costs as much as ten pages."""

pytest_plugins = ["tests.again", "tests.times", "tests.turns"]

# Property-based tests draw the same examples on every run, and a slow machine doesn't fail them.
# `--hypothesis-profile=thorough` draws many new ones instead.
UNTIMED = settings(deadline=None, database=None, suppress_health_check=[HealthCheck.too_slow])
settings.register_profile("seeded", UNTIMED, derandomize=True)
settings.register_profile("thorough", UNTIMED, derandomize=False, max_examples=2000)
settings.load_profile("seeded")


def pytest_configure(config: pytest.Config) -> None:
    # Python's 700 would send the collector through the same living objects again and again.
    gc.set_threshold(20_000)
    # What a script starts in the background ignores Ctrl-C, and so would the programs that tests
    # start from there and stop with it.
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        signal.signal(signal.SIGINT, signal.default_int_handler)


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: object) -> object:
    """Hand tests out in the way of `sharing.py` where groups are to stay together."""
    from tests.sharing import Sharing

    return Sharing(config, log) if config.getoption("dist") == "loadgroup" else None


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Put tests that share a fixture of their module into a group; long ones first, then mixed."""
    for item in items:
        mark = item.get_closest_marker("timeout")
        seconds = mark.args[0] if mark else config.getoption("timeout") or config.getini("timeout")
        item.add_marker(pytest.mark.timeout(float(seconds or 0) * PATIENCE), append=False)
    if not hasattr(config, "workerinput"):
        return
    for item in items:
        # Long tests are spread: each of them outweighs what its module sets up.
        if is_long(item) or group(item) is not None:
            continue
        if BROWSERS.intersection(item.fixturenames):
            item.add_marker(pytest.mark.xdist_group("browser"))
        elif shares_its_module(item):
            item.add_marker(pytest.mark.xdist_group(f"{item.path.parent.name}/{item.path.stem}"))
    items.sort(key=rank)


@pytest.hookimpl(wrapper=True)
def pytest_collection_finish(session: pytest.Session) -> Iterator[None]:
    """Tell the process that hands out the tests which of them stay together.

    It reads that off the ends of their ids. xdist 3.8 means to put it there itself, in a field that
    pytest 9.2 no longer has. Afterwards a test bears its own name again, by which it can be run.
    """
    ids = [(item, item._id) for item in session.items]
    if hasattr(session.config, "workerinput"):
        for item, plain in ids:
            if group(item) is not None:
                item._id = type(plain).parse(f"{plain}@{group(item)}")
    yield
    for item, plain in ids:
        item._id = plain
    # Modules and tests stay to the end, and each look at them takes the collector half a second.
    gc.collect()
    gc.freeze()


def group(item: pytest.Item) -> str | None:
    mark = item.get_closest_marker("xdist_group")
    return mark.args[0] if mark else None


def rank(item: pytest.Item) -> tuple[int, int]:
    """0 for long tests, 1 for those of a group, which is as good as long, 2 for all others.

    Beside it a number that mixes them, the same in every process and for all of a group.
    """
    place = 0 if is_long(item) else 2 if group(item) is None else 1
    return place, zlib.crc32((group(item) or item.nodeid).encode())


def is_long(item: pytest.Item) -> bool:
    return item.get_closest_marker("slow") is not None


def shares_its_module(item: pytest.Item) -> bool:
    """Whether the test uses a fixture that its module sets up once."""
    known = item._fixtureinfo.name2fixturedefs.values()
    return any(definitions[-1].scope == "module" for definitions in known)
