"""Fail a test that has passed without evidence, and add the lab's notes to reports.

PYTEST_DONT_REWRITE, as in the package.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from functools import wraps
from typing import TYPE_CHECKING

import pytest

from redislab.labs.core.faults.table import FAULT_TYPES
from redislab.signatures import signature_of
from redislab.testing import NoEvidenceWarning, options, verdict
from redislab.testing.environment import patching_problem

if TYPE_CHECKING:
    from redislab.deployment.evidence import Evidence
    from redislab.labs.lab import Lab

_NEVER_CALLED = (
    "The test has the fixture {name}, but never calls it, so nothing happened. Use it, or remove"
    " the fixture."
)
_NOT_AWAITED = "A search didn't finish, so it proves nothing. Write `await find_race_async(...)`."
_NO_URL = (
    "The test never asked for the lab's URL. Give the application the fixture redislab_url or"
    " lab_client, or set its environment variable with --redislab-env=NAME."
)
_UNUSED_URL = "Check that the application uses the lab's URL."
_OWN_JUDGMENT = "A test that means to leave a fault unmet can assert on its was_met or counts."

_EVIDENCE = pytest.StashKey["Evidence"]()
_UNCALLED = pytest.StashKey[set[str]]()
UNFINISHED_SEARCHES = pytest.StashKey[int]()


def watch(item: pytest.Item, lab: Lab) -> None:
    """Begin to watch a test's lab."""
    from redislab.deployment.evidence import Evidence

    item.stash[_EVIDENCE] = Evidence(lab)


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
    if _EVIDENCE in item.stash and not patching_problem():
        verdict.fail_unless_allowed(item, "\n".join(_problems(item, item.stash[_EVIDENCE])))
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
    if _EVIDENCE in item.stash and (report.when == "call" or report.failed):
        evidence = item.stash[_EVIDENCE]
        lines = [*evidence.counts(), *evidence.lost_replies()]
        if report.failed and not is_ours:
            lines += [*evidence.limitations(), *_later_commands(evidence)]
        if lines:
            report.sections.append(("redislab", "\n".join(lines)))
    if report.when == "call" and report.passed and not hasattr(report, "wasxfail"):
        report.user_properties += item.stash.get(verdict.CASE_PROPERTIES, [])
    if report.when == "teardown" and _EVIDENCE in item.stash:
        del item.stash[_EVIDENCE]  # pytest keeps the item, which would keep the lab
    return report


def _problems(item: pytest.Item, evidence: Evidence) -> list[str]:
    uncalled = [_NEVER_CALLED.format(name=each) for each in _uncalled(item, evidence)]
    problems = [] if verdict.defer_to_last_case(item, uncalled) else uncalled
    if item.stash.get(UNFINISHED_SEARCHES, 0):
        problems.append(_NOT_AWAITED)
    if unmet := evidence.unmet_faults(_why_unused(item)):
        problems += [*unmet, _OWN_JUDGMENT]
    return [*problems, *_later_commands(evidence)]


def _uncalled(item: pytest.Item, evidence: Evidence) -> list[str]:
    """Return the faults' and searches' fixtures that a test itself asks for, and hasn't called."""
    named = set(signature_of(item.function).parameters if hasattr(item, "function") else ())
    named.update(name for mark in item.iter_markers("usefixtures") for name in mark.args)
    for fault in evidence.faults:  # it may have come from `redis_lab`
        named -= {FAULT_TYPES[fault.name].method, "redis_faults"}
    return sorted(named & item.stash.get(_UNCALLED, set()))


def _later_commands(evidence: Evidence) -> list[str]:
    return evidence.later_commands(options.program(), "--redislab-server")


def _why_unused(item: pytest.Item) -> str:
    """Return why the application may not use the lab."""
    from redislab.deployment.evidence import likely_cause

    if not options.needs_sockets(item):
        return "" if {"lab_client", "application"} & {*getattr(item, "funcargs", ())} else _NO_URL
    if variables := dict(item.config.getoption("redislab_env")):
        return likely_cause(
            variables, "--redislab-env=NAME", has_tls=item.config.option.redislab_tls
        )
    return _UNUSED_URL
