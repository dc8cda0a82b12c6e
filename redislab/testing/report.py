"""Fail a test that has passed without evidence, and add the lab's notes to reports.

PYTEST_DONT_REWRITE, as in the package.
"""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable, Generator
from contextlib import suppress
from dataclasses import dataclass
from functools import wraps
from typing import TYPE_CHECKING

import pytest

from redislab.labs.core.faults.table import FAULT_TYPES
from redislab.testing import NoEvidenceWarning, options
from redislab.testing.environment import patching_problem
from redislab.testing.verdict import fail_unless_allowed

if TYPE_CHECKING:
    from redislab.deployment import Addresses
    from redislab.deployment.evidence import Evidence
    from redislab.labs.lab import Lab

_NEVER_CALLED = (
    "The test has the fixture {name}, but never calls it, so nothing happened. Call {name}(), or"
    " remove the fixture."
)
_NO_URL = (
    "The test never asked for the lab's URL. Give the application the fixture redislab_url or"
    " lab_client, or set its environment variable with --redislab-env=NAME."
)
_UNUSED_URL = "Check that the application uses the lab's URL."
_OWN_JUDGMENT = "A test that means to leave a fault unmet can assert on its was_met or counts."


@dataclass(frozen=True)
class _Watch:
    evidence: Evidence
    addresses: Addresses | None


_WATCH = pytest.StashKey[_Watch]()
_UNCALLED = pytest.StashKey[set[str]]()


def watch(item: pytest.Item, lab: Lab, addresses: Addresses | None) -> None:
    """Begin to watch a test's lab, which has addresses if it's the run's deployment."""
    from redislab.deployment.evidence import Evidence

    item.stash[_WATCH] = _Watch(Evidence(lab), addresses)


def expecting_call[**P, T](item: pytest.Item, name: str, fault: Callable[P, T]) -> Callable[P, T]:
    """Return a fault or a search for a test to call. A call counts even if the lab refuses it."""
    uncalled = item.stash.setdefault(_UNCALLED, set())
    uncalled.add(name)

    @wraps(fault)
    def call(*args: P.args, **kwargs: P.kwargs) -> T:
        __tracebackhide__ = True
        uncalled.discard(name)
        return fault(*args, **kwargs)

    return call


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    """After a test has passed, fail it if the lab had no part in that."""
    result = yield
    if _WATCH in item.stash and not patching_problem():
        fail_unless_allowed(item, "\n".join(_problems(item, item.stash[_WATCH])))
    return result


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Add each fault's counts to a test's report, and what else may explain a failure."""
    report = yield
    if patching_problem():  # then waiting for the lab's thread would hang
        return report
    is_ours = False
    if report.failed and call.excinfo is not None and call.excinfo.type is NoEvidenceWarning:
        is_ours, report.longrepr = True, call.excinfo.getrepr(style="value")  # no line is to blame
    if _WATCH in item.stash and (report.when == "call" or report.failed):
        evidence = item.stash[_WATCH].evidence
        lines = [*evidence.counts(), *evidence.lost_replies()]
        if report.failed and not is_ours:
            lines += [*evidence.limitations(), *_later_commands(evidence)]
        if lines:
            report.sections.append(("redislab", "\n".join(lines)))
    if report.when == "teardown" and _WATCH in item.stash:
        del item.stash[_WATCH]  # pytest keeps the item, which would keep the lab
    return report


def _problems(item: pytest.Item, seen: _Watch) -> list[str]:
    unmet = seen.evidence.unmet_faults(_why_unused(item, seen))
    uncalled = [_NEVER_CALLED.format(name=each) for each in _uncalled(item, seen.evidence)]
    return [*uncalled, *unmet, *[_OWN_JUDGMENT] * bool(unmet), *_later_commands(seen.evidence)]


def _uncalled(item: pytest.Item, evidence: Evidence) -> list[str]:
    """Return the faults' fixtures that a test names, and hasn't called."""
    code = getattr(inspect.unwrap(getattr(item, "function", print)), "__code__", None)
    if code is None:
        return []
    named = set(code.co_varnames[: code.co_argcount + code.co_kwonlyargcount])
    named.update(name for mark in item.iter_markers("usefixtures") for name in mark.args)
    if set(getattr(getattr(item, "callspec", None), "params", ())) - {options.SEED_FIXTURE}:
        # Its parameters may choose among the faults that its code mentions, or choose none.
        with suppress(OSError):
            source = inspect.getsource(code)
            named = {name for name in named if len(re.findall(rf"\b{name}\b", source)) < 2}
    called = {FAULT_TYPES[each.name].method for each in evidence.faults}
    return sorted((named & item.stash.get(_UNCALLED, set())) - called)


def _later_commands(evidence: Evidence) -> list[str]:
    return evidence.later_commands(options.program(), "--redislab-server")


def _why_unused(item: pytest.Item, seen: _Watch) -> str:
    """Return why the application may not use the lab."""
    from redislab.deployment.evidence import likely_cause

    if seen.addresses is None:
        return "" if {"lab_client", "application"} & {*_fixtures(item)} else _NO_URL
    if variables := dict(item.config.getoption("redislab_env")):
        return likely_cause(variables, "--redislab-env=NAME", has_tls=bool(seen.addresses.ca_file))
    return _UNUSED_URL


def _fixtures(item: pytest.Item) -> dict[str, object]:
    return getattr(item, "funcargs", {})
