"""Give each test its lab: one of its own, or a clean one behind the URL of the whole run.

PYTEST_DONT_REWRITE, as in the package.
"""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

import pytest

from redislab.deployment.options import ACCESS_ARGUMENTS, deployment_arguments
from redislab.testing import environment, options, report

if TYPE_CHECKING:
    from redislab.deployment import Deployment
    from redislab.labs.lab import Lab

_SIMULATED_MESSAGE = (
    "this test already runs in a simulation, which has no address. Name redis_url among its"
    " arguments, so that it runs in the world 'live'"
)


@dataclass
class _Shared:
    """The run's deployment, and what tells whether a test may have changed its lab."""

    deployment: Deployment
    arguments: dict[str, Any]
    traffic: int
    is_used: bool = False


_SHARED = pytest.StashKey[_Shared]()
_OWN_LAB = pytest.StashKey[bool]()


def deployment_of(config: pytest.Config, settings: Any = None) -> Deployment:
    """Return the run's deployment, and start it on first use. Each xdist worker has its own.

    `settings` has the run's options, if pytest hasn't finished parsing them.
    """
    if config.stash.get(_OWN_LAB, False):
        raise RuntimeError(_SIMULATED_MESSAGE)
    if _SHARED not in config.stash:
        if problem := environment.patching_problem():
            raise pytest.UsageError(problem)
        from redislab.deployment import Deployment

        settings = settings or config.option
        given = deployment_arguments(settings, options.PREFIX)
        access = {name: given[name] for name in ACCESS_ARGUMENTS if name in given}
        arguments = _lab_arguments(config, settings, {"seed": settings.redislab_seed or 0})
        world: Any = "redis" if options.chosen_world(settings) == "redis" else "live"
        deployment = Deployment(world=world, **access, **arguments)
        config.add_cleanup(lambda: environment.close_or_exit(config, deployment.close))
        config.stash[_SHARED] = _Shared(deployment, arguments, deployment.faults.traffic)
    return config.stash[_SHARED].deployment


def usable_deployment(config: pytest.Config) -> Deployment | None:
    """Return the run's deployment, if that has started, and waiting for its thread can't hang."""
    shared = config.stash.get(_SHARED, None)
    return shared.deployment if shared and not environment.patching_problem() else None


def prepare(item: pytest.Item) -> None:
    """Give a test that needs the run's deployment a clean one, and begin to watch it."""
    if options.needs_sockets(item):
        deployment = deployment_of(item.config)
        clean(item)
        report.watch(item, deployment.lab)


def clean(item: pytest.Item) -> bool:
    """Reset the run's deployment unless it is still as new, and return whether there is one.

    Raises:
        TypeError: The test's marker has a password, which would change the URL.
    """
    if (deployment := usable_deployment(item.config)) is None:
        return False
    shared = item.config.stash[_SHARED]
    is_used_here = options.needs_sockets(item)
    arguments = _arguments_of(item, options.seed_of(item)) if is_used_here else shared.arguments
    fixtures = set(getattr(item, "fixturenames", ()))
    has_url = item.config.getoption("redislab_env") or fixtures & {"redis_url", "redislab_url"}
    if "password" in options.lab_arguments(item) and has_url:
        raise TypeError(
            "the URL stays the same for the whole run, so a test can't set a password."
            " Use --redislab-password"
        )
    is_as_new = not shared.is_used and arguments == shared.arguments and not deployment.lab.closed
    if not (is_as_new and deployment.faults.traffic == shared.traffic and deployment.is_calm):
        shared.is_used = True  # in case the reset fails
        deployment.reset(**arguments)
    # Kept keys can expire, or go out of scope, without any traffic.
    shared.is_used, shared.arguments = bool(deployment.kept_keys), arguments
    shared.traffic = deployment.faults.traffic
    return True


@contextmanager
def lab_for(item: pytest.Item, seed: int) -> Generator[Lab]:
    """Return a context with a test's lab: the deployment's, or a new one that it closes."""
    from redislab.deployment.topologies import start_own_lab

    if options.needs_sockets(item):
        item.config.stash[_SHARED].is_used = True
        yield deployment_of(item.config).lab
        return
    with start_own_lab(options.world_of(item.config), **_arguments_of(item, seed)) as lab:
        item.config.stash[_OWN_LAB] = True
        report.watch(item, lab)
        yield lab


def pytest_report_header(config: pytest.Config) -> list[str]:
    """Warn before the tests, because a worker that dies of this can make one hang."""
    from redislab.deployment.scripting import missing_lua

    warning = missing_lua(options.world_of(config))
    return [f"redislab: {warning}"] if warning else []


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None]:
    """End a test's faults before its fixtures clean up, which might otherwise hang."""
    item.config.stash[_OWN_LAB] = False
    if (deployment := usable_deployment(item.config)) and not deployment.lab.closed:
        deployment.faults.end_all()
    return (yield)


def _arguments_of(item: pytest.Item, seed: int) -> dict[str, Any]:
    own = {"seed": seed, **options.lab_arguments(item)}
    return _lab_arguments(item.config, item.config.option, own)


def _lab_arguments(config: pytest.Config, settings: Any, own: dict[str, Any]) -> dict[str, Any]:
    """Return the topology and the arguments of a lab: a test's own, and the run's that fit it."""
    from redislab.deployment.topologies import TOPOLOGIES

    topology = own.get("topology", settings.redislab_topology)
    given = deployment_arguments(settings, options.PREFIX, partial(options.folder_of, config))
    shared = {
        name: value
        for name, value in given.items()
        if name == "program" or (topology in TOPOLOGIES and TOPOLOGIES[topology].takes(name))
    }
    merged = {"config": shared["config"] | (own.get("config") or {})} if "config" in shared else {}
    return {"topology": topology, **shared, **own, **merged}
