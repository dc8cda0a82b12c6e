"""Pytest plugin that puts each test into one tier, by its kind: `pytest --tier unit`.

A test is in the last tier that one of its marks, fixtures or parameters asks for, and a unit test
if none does. `README.md` says what belongs where. Without `--tier`, pytest runs every test that you
name.

A deterministic tier must mean the same on every machine. So while it runs, each of `OTHER_PROGRAMS`
is replaced by a script that fails, whether the program is installed or not, and so is every world
that runs in real time. Its tests also start with the same seed in `random`.
"""

import os
import random
import re
import tempfile
from collections.abc import Iterable, Iterator
from functools import wraps
from pathlib import Path

import pytest

from redislab.worlds.real.world import RealWorld

TIERS = ("unit", "end_to_end", "integration", "browser", "exhaustive")
DETERMINISTIC_TIERS = ("unit", "end_to_end")
TIER_OF_MARK = {
    "end_to_end": "end_to_end",
    **dict.fromkeys(("integration", "redis", "nutcracker", "notebook"), "integration"),
    **dict.fromkeys(("browser", "site"), "browser"),
    "exhaustive": "exhaustive",
}
TIER_OF_FIXTURE = {
    **dict.fromkeys(("real_redis", "advice_server"), "integration"),
    **dict.fromkeys(("browser", "chromium", "site"), "browser"),
}
# The ID of a world or a class that runs in real time.
REAL_TIME_PARAMETER = re.compile(r"live|Attached\w+")
OTHER_PROGRAMS = (
    *("redis-server", "redis-sentinel", "redis-cli", "redis-benchmark", "valkey-server"),
    *("redis-check-aof", "redis-check-rdb", "nutcracker", "keepalived", "nginx", "tclsh"),
    *("chromium", "chromedriver", "openssl", "shellcheck", "systemd-analyze"),
    *("nft", "strace"),
    *("prometheus", "promtool", "prometheus-redis-exporter", "prometheus-blackbox-exporter"),
)
# These take long. They start first, in this order, so that no worker is left alone with one at
# the end. A worker claims its next file early, so two of the longest must not go to the same one.
LONGEST_FILES = (
    "test_failover_prediction.py",
    "test_exercises.py",
    "test_jupyterlab.py",
    "test_switchovers.py",
    "test_shell_steps.py",
    "test_spring_boot.py",
    "test_strangers_machine.py",
    "test_troubleshooting.py",
    "test_chapter_4.py",
    "test_three_hosts.py",
    "test_repairs.py",
    "test_faults.py",
    "test_clients.py",
    "test_between_nodes.py",
    "test_real_clients.py",
    "test_examples.py",
    "test_servers.py",
    "test_incident_view.py",
    "test_make_it_your_course.py",
    "test_scripts.py",
)
_ADVICE = "Mark it as an integration test: see tests/README.md."
_REFUSAL_SCRIPT = f"""#!/bin/sh
echo "A deterministic test started ${{0##*/}}. {_ADVICE}" >&2
exit 127
"""
# The assignment to `pytestmark`, with its indented lines.
_FILE_MARKS = re.compile(r"(?m)^pytestmark = .*(?:\n .*)*")

# `sweep` runs while a test file is imported, where it can't reach pytest's configuration.
_selected_tier: str | None = None


def sweep(cases: Iterable, always: Iterable | None = None) -> list:
    """Return pytest parameters, of which those that aren't in `always` are exhaustive.

    A case is a value, or a plain tuple of values for several parameters. Without `always`, the
    first case stands for the others. A tier builds only its own cases, so `ids` can't be a list.
    """
    cases = list(cases)
    always = cases[:1] if always is None else list(always)
    assert all(case in cases for case in always), f"{always} are not all among the cases"
    if always and _is_after_selected("exhaustive"):
        cases = [case for case in cases if case in always]
    return [
        pytest.param(
            *(case if type(case) is tuple else (case,)),
            marks=() if case in always else pytest.mark.exhaustive,
        )
        for case in cases
    ]


def tier_of(item: pytest.Item) -> str:
    tiers = [tier_of_marks(mark.name for mark in item.iter_markers())]
    tiers += [TIER_OF_FIXTURE.get(name, "unit") for name in item.fixturenames]
    parameters = item.callspec.id.split("-") if hasattr(item, "callspec") else ()
    if any(map(REAL_TIME_PARAMETER.fullmatch, parameters)):
        tiers.append("integration")
    return max(tiers, key=TIERS.index)


def tier_of_marks(names: Iterable[str]) -> str:
    return max((TIER_OF_MARK.get(name, "unit") for name in names), key=TIERS.index, default="unit")


def tier_of_file(path: Path) -> str:
    """Return the first tier that a file can have tests in, without importing the file."""
    marks = " ".join(_FILE_MARKS.findall(path.read_text(encoding="utf-8")))
    # A mark inside `parametrize` belongs to one case only.
    return tier_of_marks(re.findall(r"\bmark\.(\w+)", marks.partition("parametrize(")[0]))


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--tier", choices=TIERS, help="run only the tests of this tier")


def pytest_configure(config: pytest.Config) -> None:
    patch = pytest.MonkeyPatch()
    config.add_cleanup(patch.undo)
    patch.setitem(globals(), "_selected_tier", config.getoption("--tier"))
    if _selected_tier in DETERMINISTIC_TIERS:
        _refuse_real_time(patch)
        # On a busy machine, a view would cut its playback steps short.
        patch.setattr("redislab.views.core.watch.TICK_WORK_SECONDS", float("inf"))
        if not hasattr(config, "workerinput"):  # workers inherit the controller's PATH
            _replace_other_programs(config, patch)


def pytest_ignore_collect(collection_path: Path) -> bool | None:
    """Leave out the files of later tiers before they are imported."""
    if not (_selected_tier and collection_path.match("test_*.py")):
        return None
    return _is_after_selected(tier_of_file(collection_path)) or None


@pytest.hookimpl(tryfirst=True)
def pytest_pycollect_makeitem(collector: pytest.Module, name: str, obj: object) -> list | None:
    """Leave out the functions and classes of later tiers before their cases are built."""
    if not (collector.funcnamefilter(name) or collector.classnamefilter(name)):
        return None
    marks = getattr(obj, "pytestmark", [])
    names = (mark.name for mark in (marks if isinstance(marks, list) else [marks]))
    return [] if _is_after_selected(tier_of_marks(names)) else None


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if _selected_tier:
        selected, others = [], []
        for item in items:
            (selected if tier_of(item) == _selected_tier else others).append(item)
        config.hook.pytest_deselected(items=others)
        place = {name: place for place, name in enumerate(LONGEST_FILES)}
        items[:] = sorted(selected, key=lambda item: place.get(item.path.name, len(place)))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Iterator[None]:
    """Seed `random` for a deterministic test, because the examples draw their TTLs from it."""
    if tier_of(item) in DETERMINISTIC_TIERS:
        random.seed(0)
    try:
        return (yield)
    finally:
        random.seed()


def _is_after_selected(tier: str) -> bool:
    return _selected_tier is not None and TIERS.index(tier) > TIERS.index(_selected_tier)


def _refuse_real_time(patch: pytest.MonkeyPatch) -> None:
    @wraps(RealWorld.__init__)  # a world's options are read from this signature
    def refuse(*_arguments: object, **_options: object) -> None:
        pytest.fail(f"A deterministic test started a lab in real time. {_ADVICE}")

    patch.setattr(RealWorld, "__init__", refuse)


def _replace_other_programs(config: pytest.Config, patch: pytest.MonkeyPatch) -> None:
    folder = tempfile.TemporaryDirectory(prefix="redislab-programs-")
    config.add_cleanup(folder.cleanup)
    for name in OTHER_PROGRAMS:
        script = Path(folder.name, name)
        script.write_text(_REFUSAL_SCRIPT, encoding="utf-8")
        script.chmod(0o755)
    patch.setenv("PATH", folder.name, prepend=os.pathsep)
    patch.delenv("REDISLAB_SERVER", raising=False)
