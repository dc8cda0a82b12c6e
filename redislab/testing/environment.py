"""Check the process under test: name its redis-py, and stop if gevent or eventlet has patched it.

PYTEST_DONT_REWRITE, as in the package.
"""

import os
import sys
import traceback
from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, nullcontext
from importlib import metadata

import pytest

from redislab.testing import options

# For each library, its module and function that tell what is patched, and its name for threads.
_PATCHERS = {
    "gevent": ("gevent.monkey", "is_module_patched", "threading"),
    "eventlet": ("eventlet.patcher", "is_monkey_patched", "thread"),
}
_EXIT_STATUS = pytest.StashKey[int]()
_HAS_STOPPED = pytest.StashKey[bool]()
_PATCHED_MESSAGE = (
    "{library} has monkey-patched this process, so redislab's lab can't run in it. Run the lab in"
    " a process of its own:\n"
    "  redislab up -- pytest\n"
    "That sets REDIS_URL. Remove --redislab-env from pytest's options, and instead of using"
    " redislab's fixtures, send faults to REDISLAB_CONTROL_URL (see `redislab up --help`)."
)


def patching_problem() -> str:
    """Return why a lab on real sockets can't run in this process, or "" if it can."""
    for library, (module, function, threads) in _PATCHERS.items():
        is_patched = getattr(sys.modules.get(module), function, None)
        if is_patched and any(map(is_patched, (threads, "socket", "select"))):
            return _PATCHED_MESSAGE.format(library=library)
    return ""


def refuse_if_patched() -> AbstractContextManager[None]:
    """Guard a fault, which would hang if its test had patched the process."""
    if problem := patching_problem():
        raise RuntimeError(problem)
    return nullcontext()


def close_or_exit(config: pytest.Config, close: Callable[[], None]) -> None:
    """Close the run's lab, or end the process if it was patched after the lab had started.

    A greenlet that waits for the servers' thread never wakes, neither here nor in an exit handler.
    pytest has written its reports by now, but not an error that ended the run.
    """
    if problem := patching_problem():
        status = config.stash.get(_EXIT_STATUS, pytest.ExitCode.USAGE_ERROR)
        sys.stdout.flush()
        if (error := sys.exception()) is not None:
            traceback.print_exception(error, limit=0)
        if status and _HAS_STOPPED not in config.stash:  # patching itself may have failed
            sys.stderr.write(f"\n{problem}\n")
        sys.stderr.flush()
        os._exit(status)
    close()


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_sessionfinish(session: pytest.Session) -> Generator[None]:
    """Remember the exit status, once other plugins have had their say."""
    result = yield
    session.config.stash[_EXIT_STATUS] = session.exitstatus
    return result


def pytest_report_header() -> list[str]:
    """Name the client's version, because its default timeouts and retries decide many tests."""
    try:
        # Not imported, since an application may have to patch `ssl` first.
        return [f"redislab: redis-py {metadata.version('redis')}"]
    except metadata.PackageNotFoundError:
        return []


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup(item: pytest.Item) -> Generator[None]:
    """Stop if a conftest.py, a test module or a fixture has patched the process."""
    return (yield from _unless_patched(item))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    """Stop if the test itself has patched the process, as by importing the application."""
    return (yield from _unless_patched(item))


def _unless_patched(item: pytest.Item) -> Generator[None]:
    _stop_if_patched(item)
    try:
        return (yield)
    except Exception:
        _stop_if_patched(item)
        raise


def _stop_if_patched(item: pytest.Item) -> None:
    has_lab = "redis_lab" in getattr(item, "fixturenames", ())
    is_real = options.needs_sockets(item) or (has_lab and options.world_of(item.config) != "sim")
    if is_real and (problem := patching_problem()):
        item.config.stash[_HAS_STOPPED] = True
        # Unlike `pytest.exit`, this also works in an xdist worker.
        item.session.shouldfail = "redislab can't run in a monkey-patched process"
        raise pytest.fail.Exception(problem, pytrace=False) from None
