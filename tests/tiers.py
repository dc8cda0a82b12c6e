"""Pytest plugin that puts each test into one of three tiers: `pytest --tier unit`.

| tier | which tests |
| --- | --- |
| `exhaustive` | those with that mark |
| `integration` | the others, if they have one of `INTEGRATION_MARKS` or `INTEGRATION_FIXTURES` |
| `unit` | the rest |

The unit tier must mean the same on every machine. So while it runs, each of `OTHER_PROGRAMS` is
replaced by a script that fails, whether the program is installed or not. Without `--tier`, pytest
runs every test that you name.
"""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterable
from pathlib import Path

import pytest

TIERS = ("unit", "integration", "exhaustive")
INTEGRATION_MARKS = {"integration", "redis", "nutcracker", "node", "browser", "notebook", "site"}
INTEGRATION_FIXTURES = {"browser", "chromium", "site", "real_redis"}
OTHER_PROGRAMS = (
    *("redis-server", "redis-sentinel", "redis-cli", "redis-benchmark", "valkey-server"),
    *("redis-check-aof", "redis-check-rdb", "nutcracker", "keepalived", "nginx", "tclsh"),
    *("chromium", "chromedriver", "node", "npm", "openssl", "shellcheck", "systemd-analyze"),
    *("promtool", "prometheus-redis-exporter"),
)
_REFUSAL_SCRIPT = """#!/bin/sh
echo "A unit test started ${0##*/}. Mark it as an integration test: see tests/README.md." >&2
exit 127
"""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--tier", choices=TIERS, help="run only the tests of this tier")


def pytest_configure(config: pytest.Config) -> None:
    # Workers inherit the controller's PATH.
    if config.getoption("--tier") == "unit" and not hasattr(config, "workerinput"):
        _replace_other_programs(config)


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    for item in items:
        if problem := retry_problem(item):
            raise pytest.UsageError(f"{item.nodeid}: {problem}")
    if wanted := config.getoption("--tier"):
        config.hook.pytest_deselected(items=[item for item in items if tier_of(item) != wanted])
        items[:] = [item for item in items if tier_of(item) == wanted]


def tier_of(item: pytest.Item) -> str:
    marks = {mark.name for mark in item.iter_markers()}
    if "exhaustive" in marks:
        return "exhaustive"
    if marks & INTEGRATION_MARKS or INTEGRATION_FIXTURES.intersection(item.fixturenames):
        return "integration"
    return "unit"


def retry_problem(item: pytest.Item) -> str | None:
    """Return why a test may not have its `flaky` mark, if it has one."""
    retry = item.get_closest_marker("flaky")
    if retry is None:
        return None
    if tier_of(item) == "unit":
        return "a unit test that fails has failed, so it cannot be marked flaky"
    return None if retry.kwargs.get("reason") else "a flaky mark needs a reason"


def sweep(cases: Iterable, always: Iterable) -> list:
    """Return pytest parameters, of which those that aren't in `always` are exhaustive.

    A case is a value, or a plain tuple of values for several parameters.
    """
    cases, always = list(cases), list(always)
    assert all(case in cases for case in always), f"{always} are not all among the cases"
    return [
        pytest.param(
            *(case if type(case) is tuple else (case,)),
            marks=() if case in always else pytest.mark.exhaustive,
        )
        for case in cases
    ]


def _replace_other_programs(config: pytest.Config) -> None:
    folder = tempfile.TemporaryDirectory(prefix="redislab-programs-")
    config.add_cleanup(folder.cleanup)
    for name in OTHER_PROGRAMS:
        script = Path(folder.name, name)
        script.write_text(_REFUSAL_SCRIPT, encoding="utf-8")
        script.chmod(0o755)
    environment = pytest.MonkeyPatch()
    config.add_cleanup(environment.undo)
    environment.setenv("PATH", folder.name, prepend=os.pathsep)
    environment.delenv("REDISLAB_SERVER", raising=False)
