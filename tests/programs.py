"""Pytest plugin that gives tests the programs that their marks name (`prerequisites.py`).

Our programs answer as Redis 7.0 does, and our scripts need a recent Node.js. With another
version, a test with the mark `redis` or `node` would fail although nothing is wrong. `make
programs` installs Redis 7.0 from conda-forge. Without `micromamba`, its tests are skipped.
"""

import os
from functools import cache
from pathlib import Path

import pytest

from book.tools import node
from tests.prerequisites import needs, skip_or_fail
from tests.versions import packages

# The tests in this folder choose their servers themselves.
OTHER_VERSIONS_FOLDER = Path(packages.__file__).parent
PROGRAMS_OF_MARK = {
    "redis": ("redis-server",),
    "nutcracker": ("nutcracker",),
    "browser": ("chromium", "chromedriver"),
}
# Debian installs nutcracker, keepalived and nginx here, and only root has it on the PATH.
SYSTEM_PROGRAMS_FOLDER = "/usr/sbin"

node_problem = cache(node.node_problem)


@pytest.hookimpl(tryfirst=True)  # a deterministic tier puts its refusals in front of this
def pytest_configure(config: pytest.Config) -> None:
    """Put the system's programs and the tests' own Redis 7.0 on the PATH, which workers inherit."""
    config.addinivalue_line("markers", "needs(*programs): is skipped without them, or fails in CI")
    if SYSTEM_PROGRAMS_FOLDER not in os.get_exec_path():
        os.environ["PATH"] = os.pathsep.join([*os.get_exec_path(), SYSTEM_PROGRAMS_FOLDER])
    path = None if hasattr(config, "workerinput") else packages.server_path(packages.REFERENCE)
    if path and path.is_relative_to(packages.INSTALL_FOLDER):
        os.environ["PATH"] = os.pathsep.join([str(path.parent / "conda/bin"), *os.get_exec_path()])


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    for mark in item.iter_markers():
        for name in mark.args if mark.name == "needs" else PROGRAMS_OF_MARK.get(mark.name, ()):
            needs(name)
    if item.get_closest_marker("node") and (problem := node_problem()):
        skip_or_fail(problem)
    needs_reference = item.get_closest_marker("redis") and item.path.parent != OTHER_VERSIONS_FOLDER
    if needs_reference and (problem := redis_problem()):
        skip_or_fail(problem, packages.REFERENCE)


@cache
def redis_problem() -> str:
    """Return why the `redis-server` on the PATH can't be the reference, or "" if it can."""
    found = packages.server_on_path()
    if found and packages.is_reference(found):
        return ""
    return f"this test needs Redis 7.0, but redis-server is {found or 'broken'}"
