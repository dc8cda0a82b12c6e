"""Give each test its lab: one of its own, or a clean one behind the URL of the whole run.

PYTEST_DONT_REWRITE, as in the package.
"""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import pytest

from redislab.testing import options

if TYPE_CHECKING:
    from redislab.deployment import Deployment, Faults
    from redislab.labs.core.lab import Lab

_DOWN_AFTER_MS = 1000  # of a test's own lab; released tests rely on its timing
_TOO_LATE_MESSAGE = (
    "--redislab-env needs `-p redislab.testing`, on the command line or in addopts. A conftest.py"
    " loads the plugin too late: your application may already have read its usual address."
)
_SIMULATED_MESSAGE = (
    "this test already runs in a simulation, which has no address. Name redis_url among its"
    " arguments, so that it runs in the world 'live'"
)


@dataclass
class _Shared:
    """The run's deployment, the arguments of its lab, and whether a test may have changed that."""

    deployment: Deployment
    arguments: dict[str, Any]
    is_used: bool = False


_SHARED = pytest.StashKey[_Shared]()
_OWN_LAB = pytest.StashKey[bool]()
_FAULTS = pytest.StashKey["Faults"]()


def deployment_of(config: pytest.Config, settings: Any = None) -> Deployment:
    """Return the run's deployment, and start it on first use. Each xdist worker has its own.

    Args:
        config: The run.
        settings: Its options, if pytest hasn't finished parsing them.
    """
    if config.stash.get(_OWN_LAB, False):
        raise RuntimeError(_SIMULATED_MESSAGE)
    if _SHARED not in config.stash:
        from redislab.deployment import Deployment

        settings = settings or config.option
        arguments = {"topology": settings.redislab_topology, "seed": settings.redislab_seed}
        world: Any = "redis" if settings.redislab_world == "redis" else "live"
        config.stash[_SHARED] = _Shared(Deployment(world=world, **arguments), arguments)
        config.add_cleanup(config.stash[_SHARED].deployment.close)
    return config.stash[_SHARED].deployment


def prepare(item: pytest.Item) -> None:
    """Reset the run's deployment for a test that needs it, unless it is still as new.

    Raises:
        TypeError: The test's marker has a password, which would change the URL.
    """
    if not options.needs_sockets(item):
        return
    arguments = _arguments_of(item, options.seed_of(item))
    fixtures = set(getattr(item, "fixturenames", ()))
    fields = {field for _, field in item.config.getoption("redislab_env")}
    if "password" in arguments and (fields or "redis_url" in fixtures):
        raise TypeError("the URL stays the same for the whole run, so a test can't set a password")
    deployment = deployment_of(item.config)
    shared = item.config.stash[_SHARED]
    if shared.is_used or deployment.endpoint.has_traffic or arguments != shared.arguments:
        shared.is_used = True  # in case the reset fails
        deployment.reset(**arguments)
    # The endpoint sees neither faults nor connections to the nodes' own addresses.
    shared.is_used = bool(
        fixtures & {"redis_lab", "redis_addresses"} or fields & {"sentinels", "nodes"}
    )
    shared.arguments, deployment.endpoint.has_traffic = arguments, False


@contextmanager
def lab_for(item: pytest.Item, seed: int) -> Generator[Lab]:
    """Return a context with a test's lab: the deployment's, or a new one that it closes."""
    from redislab.deployment.topologies import TOPOLOGIES, with_defaults

    if options.needs_sockets(item):
        item.config.stash[_SHARED].is_used = True
        yield deployment_of(item.config).lab
        return
    arguments = _arguments_of(item, seed)
    if (topology := arguments.pop("topology")) == "sentinel":
        arguments.setdefault("down_after_ms", _DOWN_AFTER_MS)
    settings = with_defaults(topology, arguments)
    create: Any = TOPOLOGIES[topology].lab_class
    with create(options.world_of(item.config), **settings) as lab:
        item.config.stash[_OWN_LAB] = True
        yield lab


def faults_for(item: pytest.Item, lab: Lab) -> Faults:
    """Return the faults for a test's lab."""
    from redislab.deployment import Faults

    if not options.needs_sockets(item):
        return Faults(lab)
    item.stash[_FAULTS] = deployment_of(item.config).faults
    return item.stash[_FAULTS]


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> Generator[None]:
    """Set the variables of `--redislab-env` before any conftest.py or Django's settings load."""
    settings = early_config.known_args_namespace
    if settings.redislab_env:
        from redislab.worlds.base import ProgramMissingError

        try:
            fields = deployment_of(early_config, settings).addresses.as_text()
        except ProgramMissingError as failure:
            raise pytest.UsageError(str(failure)) from None
        patch = pytest.MonkeyPatch()
        early_config.add_cleanup(patch.undo)
        for name, field in settings.redislab_env:
            patch.setenv(name, fields[field])
    return (yield)


def pytest_configure(config: pytest.Config) -> None:
    """Refuse `--redislab-env` if it came too late, or the tests might write to a real server."""
    if config.getoption("redislab_env") and _SHARED not in config.stash:
        raise pytest.UsageError(_TOO_LATE_MESSAGE)


def pytest_report_header(config: pytest.Config) -> list[str]:
    """Warn before the tests, because a worker that dies of this can make one hang."""
    from redislab.deployment.scripting import missing_lua

    warning = missing_lua(options.world_of(config))
    return [f"redislab: {warning}"] if warning else []


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None]:
    """End a test's faults before its fixtures clean up, which might otherwise hang."""
    try:
        if _FAULTS in item.stash:
            item.stash[_FAULTS].end_all()
    finally:
        item.config.stash[_OWN_LAB] = False
    return (yield)


def _arguments_of(item: pytest.Item, seed: int) -> dict[str, Any]:
    topology = item.config.getoption("redislab_topology")
    return {"topology": topology, "seed": seed, **options.lab_arguments(item)}
