"""Set the variables of `--redislab-env`, and stop the run if one no longer leads to the lab.

Tests empty their server, so this is no warning that a filter could turn off. The variables are
checked wherever pytest passes from one piece of the user's code to the next. A test may change one
for itself, also in a function-scoped fixture of its own module, if the change ends with the test.

PYTEST_DONT_REWRITE, as in the package.
"""

from __future__ import annotations

import atexit
import dataclasses
import os
import re
from collections.abc import Generator, Iterable
from functools import partial
from typing import TYPE_CHECKING, Any

import pytest

from redislab.testing import kept_addresses

if TYPE_CHECKING:
    from redislab.deployment import Addresses, Deployment

_REDIRECTED = (
    "{name} no longer leads to the lab, but to {elsewhere}, where tests could destroy real data."
    " It changed {when}. Only a test, or a fixture in its own file, may change it with monkeypatch."
    " Elsewhere, use os.environ.setdefault, load_dotenv without override=True, pytest-env's prefix"
    " D:, and no env_override_existing_values for pytest-dotenv. Another database number is fine."
)
_KEPT = (
    "{test} has imported a module while {names} didn't lead to the lab. So {variable} keeps another"
    " address, where tests could destroy real data. Reload the module once the change is undone."
)
_COLLECTING = "during collection, in a test module, a conftest.py or a plugin"
_DEFAULT = "the application's default server"


@dataclasses.dataclass
class _Variables:
    """The variables of a run.

    Attributes:
        fields: The field of the addresses that each one was given.
        first: The addresses at that time. A test's marker can change those of the nodes.
        problem: The first change. It stays, because a client may have kept that address.
        borrowed: The names and values that the current test has set; None for a deletion.
        covered: Where those variables led that have the lab's address for the test's teardown.
        modules: The modules that were there before the current test.
        is_calling: Whether the test's own function is running.
    """

    fields: dict[str, str]
    deployment: Deployment
    first: Addresses
    problem: str = ""
    borrowed: set[tuple[str, str | None]] = dataclasses.field(default_factory=set)
    covered: dict[str, str] = dataclasses.field(default_factory=dict)
    modules: dict[str, object] = dataclasses.field(default_factory=dict)
    is_calling: bool = False

    def changed(self) -> dict[str, str]:
        """Return where each variable leads, if that isn't the lab."""
        found = {}
        for name, kind in self.fields.items():
            value = os.environ.get(name)
            if other_address(value, kind, self.first):
                found[name] = other_address(value, kind, self.deployment.addresses)
        return {name: elsewhere for name, elsewhere in found.items() if elsewhere}

    def lend(self) -> None:
        """Accept the variables as they are now, until the current test ends."""
        self.borrowed |= {(name, os.environ.get(name)) for name in self.changed()}

    def cover(self) -> None:
        """Lead the borrowed variables to the lab, so that no teardown empties another server."""
        for name, elsewhere in self.changed().items():
            if (name, os.environ.get(name)) in self.borrowed:
                os.environ[name], self.covered[name] = self.respelled(name), elsewhere

    def respelled(self, name: str) -> str:
        """Return the lab's address in a spelling of its own, which shows if anything undoes it."""
        text = self.first.as_text()[self.fields[name]]
        return f"0{text}" if text.isdecimal() else text.replace(self.first.host, "LocalHost")

    def note(self, name: str, elsewhere: str, when: str) -> None:
        """Note a change that stops the run, and put the variable back for the teardowns to come."""
        os.environ[name] = self.first.as_text()[self.fields[name]]
        self.problem = self.problem or _REDIRECTED.format(name=name, elsewhere=elsewhere, when=when)


_VARIABLES = pytest.StashKey[_Variables]()


def export(
    config: pytest.Config, fields: Iterable[tuple[str, str]], deployment: Deployment
) -> None:
    """Set each variable to its field of the deployment's addresses, for the whole run."""
    variables = config.stash[_VARIABLES] = _Variables(
        dict(fields), deployment, deployment.addresses
    )
    patch = pytest.MonkeyPatch()
    config.add_cleanup(patch.undo)
    values = {name: variables.first.as_text()[kind] for name, kind in variables.fields.items()}
    for name, value in values.items():
        patch.setenv(name, value)
    config.add_cleanup(partial(_set_at_exit, values))


def _set_at_exit(values: dict[str, str]) -> None:
    """Keep the real server from the application's exit handlers, which run after this later one."""
    atexit.register(os.environ.update, values)


@pytest.hookimpl(tryfirst=True)
def pytest_sessionstart(session: pytest.Session) -> None:
    """Refuse to start. An xdist worker can only report that once it collects."""
    problem = _check(session.config, "in a conftest.py or a plugin, or in what they import")
    if problem and not hasattr(session.config, "workerinput"):
        raise pytest.UsageError(problem)


@pytest.hookimpl(tryfirst=True)
def pytest_make_collect_report(collector: pytest.Collector) -> pytest.CollectReport | None:
    """Import no further test module."""
    if problem := _check(collector.config, _COLLECTING):
        collector.session.shouldfail = problem
        return pytest.CollectReport(collector.nodeid, "failed", problem, [])
    return None


def pytest_collection_finish(session: pytest.Session) -> None:
    """Notice what the last module has done, so that the first test doesn't start."""
    _check(session.config, _COLLECTING)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Set up no further test."""
    _stop_if_changed(item.session, "between two tests")
    if (variables := item.config.stash.get(_VARIABLES, None)) is not None:
        variables.modules = kept_addresses.module_specs()


@pytest.hookimpl(wrapper=True)
def pytest_fixture_setup(
    fixturedef: pytest.FixtureDef[Any], request: pytest.FixtureRequest
) -> Generator[None, object, object]:
    """Stop before the next fixture, which may be the one that empties the server."""
    if (variables := request.config.stash.get(_VARIABLES, None)) is None:
        return (yield)
    module = getattr(request, "module", None) if request.scope == "function" else None
    if variables.is_calling:
        variables.lend()
    try:
        result = yield
    finally:
        if module is not None and fixturedef.func.__module__ == module.__name__:
            variables.lend()
    _stop_if_changed(request.session, f"in the fixture {fixturedef.argname}")
    return result


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    """Start no test after a change that wasn't its own, and let it make its own."""
    if (variables := item.config.stash.get(_VARIABLES, None)) is None:
        return (yield)
    _stop_if_changed(item.session, f"during the setup of {item.name}")
    variables.is_calling = True
    try:
        return (yield)
    finally:
        variables.is_calling = False
        variables.lend()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None]:
    """Stop if a test's fixtures don't undo its changes."""
    if (variables := item.config.stash.get(_VARIABLES, None)) is None or not variables.borrowed:
        return (yield)
    variables.cover()
    try:
        result = yield
    finally:
        for name, elsewhere in variables.covered.items():
            if os.environ.get(name) == variables.respelled(name):
                variables.note(name, elsewhere, f"in {item.name}, and stayed so")
        urls = {value for _, value in variables.borrowed if value and "://" in value}
        ports = ports_of(variables.deployment.addresses)
        if not variables.problem and (
            kept := kept_addresses.keeper(variables.modules, urls, ports)
        ):
            names = " and ".join(variables.covered)
            variables.problem = _KEPT.format(test=item.name, names=names, variable=kept)
        variables.borrowed, variables.covered = set(), {}
    _stop_if_changed(item.session, f"in {item.name}")
    return result


def pytest_fixture_post_finalizer(
    fixturedef: pytest.FixtureDef[Any], request: pytest.FixtureRequest
) -> None:
    """Notice a change by a teardown, which only matters if another test follows."""
    if (variables := request.config.stash.get(_VARIABLES, None)) is not None:
        variables.cover()  # it may have undone only the later of two changes
    _check(request.config, f"in the teardown of the fixture {fixturedef.argname}")


def _stop_if_changed(session: pytest.Session, when: str) -> None:
    if problem := _check(session.config, when):
        session.shouldfail = problem  # unlike `pytest.exit`, this also works in an xdist worker
        pytest.fail(problem, pytrace=False)


def _check(config: pytest.Config, when: str) -> str:
    """Return the run's problem or ""."""
    if (variables := config.stash.get(_VARIABLES, None)) is None:
        return ""
    for name, elsewhere in variables.changed().items():
        if (name, os.environ.get(name)) not in variables.borrowed:
            variables.note(name, elsewhere, when)
    return variables.problem


def other_address(value: str | None, field: str, addresses: Addresses) -> str:
    """Return where a variable leads, without any password, if that isn't the lab; otherwise "".

    Args:
        value: Its value. Another database, login or name for this machine is still the lab.
        field: The field of the addresses that it was given.
        addresses: The lab's.
    """
    from redislab.deployment.access import HOST_NAMES  # which imports `ssl`

    is_address = field in {"url", "reader_url", "sentinels", "nodes", "host", "port"}
    if not is_address or value == addresses.as_text()[field]:
        return ""
    if not value:
        return _DEFAULT
    hosts, ports = {addresses.host, *HOST_NAMES}, {str(each) for each in ports_of(addresses)}
    if field == "host":
        return "" if value.strip().lower() in hosts else value
    if field == "port":
        return "" if value.strip().lstrip("0") in ports else value
    for each in re.split(r"[,;]", re.sub(r"(?<=://)(?:(?!://).)*@|\?.*", "", value)):
        place = each.strip().rpartition("://")[2].partition("/")[0]
        host, _, port = place.lower().partition(":")
        if host not in hosts or port not in ports:
            return place or "another server"
    return ""


def ports_of(addresses: Addresses) -> set[int]:
    """Return every port that leads to the lab."""
    nodes = (port for _, port in (*addresses.nodes, *addresses.sentinels))
    return {addresses.port, int(addresses.reader_url.rpartition(":")[2]), *nodes}
