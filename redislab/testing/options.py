"""The plugin's hooks: its options and marker, one test per seed, and the report of failed seeds.

PYTEST_DONT_REWRITE, as in the package.
"""

from __future__ import annotations

import argparse
import inspect
import os
import re
import shlex
import sys
from collections.abc import Generator, Iterable
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from redislab import paths
from redislab.deployment.options import ACCESS_ARGUMENTS, add_options
from redislab.testing.addresses import Address, addresses_in
from redislab.testing.reproduce import reproducing_arguments

if TYPE_CHECKING:
    from redislab.labs.core.arguments import WorldName

SEEDS_MAX = 10_000
"""The most seeds for one test. pytest keeps a copy of the test for each."""

# Repeated here, so that `pytest --help` doesn't import the servers.
TOPOLOGY_NAMES = ("sentinel", "cluster", "single", "replication", "ring", "stack", "caches")
ADDRESS_FIELDS = (
    *("url", "host", "port", "sentinels", "service", "nodes"),
    *("reader_url", "username", "password", "ca_file", "sentinel_password"),
)
PREFIX = "redislab-"
FOLDER_VARIABLE = "REDISLAB_PYTEST_FOLDER"
"""Where the user has started the run, for a pytest that itself starts somewhere else."""
HAS_SEED = pytest.StashKey[None]()
"""Marks a test that has got its seed. `fixturenames` lacks what a test requests at run time."""

SEED_FIXTURE = "lab_seed"
_SEED_PROPERTY = "redislab_seed"
_RERUN_PROPERTY = "redislab_rerun"
_REAL_TIME_PROPERTY = "redislab_real_time"
_DEPLOYMENT_FIXTURE = "_redislab_deployment"
_START_FOLDER = pytest.StashKey[Path]()


def seed_of(item: pytest.Item) -> int:
    """Return the seed of a test."""
    parameters = getattr(getattr(item, "callspec", None), "params", {})
    return int(parameters.get(SEED_FIXTURE, item.config.getoption("redislab_seed") or 0))


def seeds_random(item: pytest.Item) -> bool:
    """Return whether the seed also applies to `random`, which on real sockets takes asking."""
    parameters = getattr(getattr(item, "callspec", None), "params", {})
    is_asked = SEED_FIXTURE in parameters or item.config.getoption("redislab_seed") is not None
    return is_asked or (world_of(item.config) == "sim" and not needs_sockets(item))


def world_of(config: pytest.Config) -> WorldName:
    """Return the world of this run, for the tests that need no sockets."""
    return chosen_world(config.option) or "sim"


def chosen_world(settings: argparse.Namespace) -> WorldName | None:
    """Return the world that the options ask for.

    Raises:
        pytest.UsageError: They contradict each other.
    """
    world: WorldName | None = settings.redislab_world
    if settings.redislab_server and world not in {None, "redis"}:
        raise pytest.UsageError(f"--redislab-server runs a real program, which {world} doesn't")
    return "redis" if settings.redislab_server else world


def start_folder(config: pytest.Config) -> Path:
    """Return the folder in which the user has started the run."""
    if _START_FOLDER not in config.stash:
        given = os.environ.pop(FOLDER_VARIABLE, "")  # a run that a test starts has its own folder
        config.stash[_START_FOLDER] = Path(given or config.invocation_params.dir)
    return config.stash[_START_FOLDER]


def folder_of(config: pytest.Config, path: str) -> Path:
    """Return where an option's path starts: at the ini file, if only that has it."""

    def is_in(words: Iterable[object]) -> bool:
        return any(re.search(rf"""(^|[=\s"']){re.escape(path)}["']?$""", str(x)) for x in words)

    typed = [*config.invocation_params.args, *shlex.split(os.environ.get("PYTEST_ADDOPTS", ""))]
    if config.inipath and is_in(config.getini("addopts")) and not is_in(typed):
        return config.inipath.parent
    return start_folder(config)


def needs_sockets(item: pytest.Item) -> bool:
    """Return whether a test runs on the run's deployment, because a simulation won't do."""
    fixtures = getattr(item, "fixturenames", ())
    is_async = inspect.iscoroutinefunction(getattr(item, "obj", None))
    return bool(
        item.config.getoption("redislab_env")
        or _DEPLOYMENT_FIXTURE in fixtures
        or (is_async and "redis_lab" in fixtures)
    )


def parametrize_marks(item: pytest.Item, name: str) -> list[pytest.Mark]:
    """Return the marks with which a test gives values to this argument."""
    found = []
    for mark in item.iter_markers("parametrize"):
        names = mark.args[0] if mark.args else mark.kwargs["argnames"]
        if name in (names.replace(",", " ").split() if isinstance(names, str) else names):
            found.append(mark)
    return found


def lab_arguments(item: pytest.Item) -> dict[str, Any]:
    """Return the lab's arguments from a test's markers, of which the closest wins.

    Raises:
        TypeError: A marker has positional arguments, one that holds for the whole run, or a
            program that the run's world can't start.
    """
    arguments: dict[str, Any] = {}
    for marker in item.iter_markers("redislab"):
        if marker.args:
            raise TypeError("the redislab marker takes keyword arguments, such as replicas=2")
        for name in ("seed", "world", *ACCESS_ARGUMENTS):
            if name in marker.kwargs:
                value = f"={marker.kwargs[name]}" if name == "world" else ""
                raise TypeError(
                    f"choose the {name} with --redislab-{name}{value}, not in the marker"
                )
        arguments = {**marker.kwargs, **arguments}
    if arguments.get("program"):
        if world_of(item.config) != "redis":
            raise TypeError(
                "program= in the marker runs a real server, so start pytest with"
                " --redislab-world=redis"
            )
        # A path starts at the ini file's folder, as in `addopts`.
        ini = item.config.inipath
        folder = ini.parent if ini else start_folder(item.config)
        arguments["program"] = paths.program(arguments["program"], folder)
    return arguments


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the plugin's options."""
    group = parser.getgroup("redislab")
    group.addoption(
        "--redislab-env",
        type=_variable,
        action="append",
        default=[],
        metavar="NAME",
        help="put the lab's URL into this environment variable before tests are imported; with"
        f" NAME=FIELD, one of {', '.join(ADDRESS_FIELDS)} (repeatable)",
    )
    group.addoption(
        "--redislab-allow",
        type=_servers,
        action="extend",
        default=[],
        metavar="ADDRESS",
        help="with --redislab-env, let tests also reach the Redis server at HOST:PORT, a URL or a"
        " socket's path; HOST:* allows every port (repeatable)",
    )
    group.addoption(
        "--redislab-topology",
        choices=TOPOLOGY_NAMES,
        default="sentinel",
        help="the kind of lab (default: sentinel)",
    )
    group.addoption(
        "--redislab-seed",
        type=int,
        metavar="N",
        help="seed the labs (default: 0), and `random` in tests with a fault or `redis_lab`",
    )
    group.addoption(
        "--redislab-seeds",
        type=_seed_count,
        metavar="COUNT",
        help="run each test that uses a lab with so many seeds, from --redislab-seed up",
    )
    group.addoption(
        "--redislab-world",
        choices=("sim", "live", "redis"),
        help="a simulation (default, unless a test needs real sockets), redislab's servers on real"
        " ports, or real Redis",
    )
    add_options(group.addoption, PREFIX)


def pytest_configure(config: pytest.Config) -> None:
    """Check the options, and register the marker."""
    chosen_world(config.option)
    start_folder(config)  # before any test can inherit the variable
    config.addinivalue_line(
        "markers",
        "redislab(**arguments): arguments for the test's lab. program= needs"
        " --redislab-world=redis, and its path starts at the ini file's folder",
    )


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_setupnodes(config: pytest.Config, specs: Iterable[Any]) -> None:
    """Tell local workers where paths start, because a conftest.py may have changed the folder."""
    for spec in specs:
        if spec.popen:
            spec.env |= {FOLDER_VARIABLE: str(start_folder(config)), **paths.server_variable()}


@pytest.hookimpl(trylast=True)
def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Make one test for each seed, unless the test has chosen its own seeds."""
    first, count = metafunc.config.option.redislab_seed or 0, metafunc.config.option.redislab_seeds
    if count is None or SEED_FIXTURE not in metafunc.fixturenames:
        return
    if parametrize_marks(metafunc.definition, SEED_FIXTURE):
        return
    seeds = range(first, first + count)
    metafunc.parametrize(SEED_FIXTURE, seeds, indirect=True, ids="seed{}".format)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item,
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Attach the seed and the arguments to a failure, as properties, which xdist passes on."""
    report = yield
    has_seed = HAS_SEED in item.stash or SEED_FIXTURE in getattr(item, "fixturenames", ())
    if report.failed and has_seed:
        report.user_properties += [
            (_SEED_PROPERTY, seed_of(item)),
            (_RERUN_PROPERTY, _rerun_arguments(item)),
            *([(_REAL_TIME_PROPERTY, True)] if needs_sockets(item) else []),
        ]
    return report


def pytest_terminal_summary(terminalreporter: Any, config: pytest.Config) -> None:
    """Print the seed of each failure, and the command that reproduces it."""
    reports = [*terminalreporter.getreports("failed"), *terminalreporter.getreports("error")]
    properties = [dict(getattr(report, "user_properties", ())) for report in reports]
    ours = [each for each in properties if _RERUN_PROPERTY in each]
    seeds = {each[_RERUN_PROPERTY]: each[_SEED_PROPERTY] for each in ours}
    if not seeds:
        return
    terminalreporter.section("redislab")
    for arguments, seed in seeds.items():
        terminalreporter.line(f"Failed with seed {seed}. To reproduce it:")
        terminalreporter.line(f"  {program()} {arguments}")
    if world_of(config) != "sim" or any(_REAL_TIME_PROPERTY in each for each in ours):
        terminalreporter.line("In real time, the timing may differ, as may an unseeded `random`.")


def _rerun_arguments(item: pytest.Item) -> str:
    config = item.config
    settings = [f"--redislab-seed={seed_of(item)}"] if seeds_random(item) else []
    if config.getoption("redislab_seeds") is not None:
        settings.append("--redislab-seeds=1")  # keeps the seed in the test's name
    if config.getoption("redislab_world") is not None:
        settings.append(f"--redislab-world={world_of(config)}")
    # A node ID is relative to the root directory, and an argument to the working directory.
    path = os.path.relpath(item.path, config.invocation_params.dir)
    return reproducing_arguments(
        config.invocation_params.args,
        config.getoption("file_or_dir") or (),
        [f"{path}::{item.nodeid.partition('::')[2]}", *settings],
    )


def program() -> str:
    """Return how pytest was started, which an xdist worker cannot know.

    It matters because only `python -m` puts the working directory on the import path.
    """
    main = getattr(sys.modules.get("__main__"), "__spec__", None)
    return "python -m pytest" if getattr(main, "name", None) == "pytest.__main__" else "pytest"


def _seed_count(text: str) -> int:
    if not text.isdecimal() or not 1 <= int(text) <= SEEDS_MAX:
        raise argparse.ArgumentTypeError(f"expected a count from 1 to {SEEDS_MAX:,}, not {text!r}")
    return int(text)


def _servers(text: str) -> list[Address]:
    if "/" in text and ":" not in text:
        return [Address(str(paths.absolute(text)), 0)]
    if not (re.search(r":(\d+|\*)|/", text) and (found := addresses_in(text))):
        raise argparse.ArgumentTypeError("expected HOST:PORT, a redis:// URL or a socket's path")
    return found


def _variable(text: str) -> tuple[str, str]:
    name, _, field = text.strip().partition("=")
    if not re.fullmatch(r"[A-Za-z_][\w.-]*", name):
        raise argparse.ArgumentTypeError(f"expected a name such as REDIS_URL, not {text!r}")
    if field and field.lower() not in ADDRESS_FIELDS:
        fields = ", ".join(ADDRESS_FIELDS)
        raise argparse.ArgumentTypeError(f"expected one of {fields} after {name}=, not {field!r}")
    return name, field.lower() or "url"
