"""Warn of a test that passes although its faults never arrived, and add the lab's notes to reports.

PYTEST_DONT_REWRITE, as in the package.
"""

from __future__ import annotations

import os
import re
import warnings
from collections.abc import Generator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import pytest

from redislab.testing import NoEvidenceWarning, options
from redislab.testing.environment import patching_problem

if TYPE_CHECKING:
    from redislab.deployment import Addresses
    from redislab.deployment.evidence import Evidence
    from redislab.labs.lab import Lab

_ADVICE_PROPERTY = "redislab_advice"
_UNMET_PROPERTY = "redislab_unmet"
_UNMET_ADVICE = (
    "If that's what a test means to show, assert `not fault.was_met`, or on `fault.counts`."
)
_REDIRECTED = (
    "{name} no longer leads to the lab, so the application may have used {elsewhere}. The usual"
    " causes are pytest-env, and a conftest.py that assigns the variable: use"
    " os.environ.setdefault there, or pytest-env's prefix D:."
)
_LOOPBACK = ("localhost", "127.0.0.1")
_SHADOWED = (
    "Your own fixture redis_url hides redislab's, and leads to another server. Use redislab_url"
    " instead, or return it from your fixture."
)
_NO_URL = (
    "The test never asked for the lab's URL. Give the application the fixture redislab_url, or"
    " set its environment variable with --redislab-env=NAME."
)
_UNUSED_URL = "Check that the application is called after the fault, with the lab's URL."


@dataclass(frozen=True)
class _Watch:
    evidence: Evidence
    addresses: Addresses | None


_WATCH = pytest.StashKey[_Watch]()


def watch(item: pytest.Item, lab: Lab, addresses: Addresses | None) -> None:
    """Begin to watch a test's lab, which has addresses if it's the run's deployment."""
    from redislab.deployment.evidence import Evidence

    item.stash[_WATCH] = _Watch(Evidence(lab), addresses)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    """After a test has passed, warn if the lab had no part in that."""
    result = yield
    if patching_problem():
        return result
    if _WATCH in item.stash and (message := _problem(item, item.stash[_WATCH])):
        line = (item.location[1] or 0) + 1
        warnings.warn_explicit(message, NoEvidenceWarning, str(item.path), line)
    return result


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item,
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Add each fault's counts to a test's report, and the commands that the servers lack."""
    report = yield
    if patching_problem():  # then waiting for the lab's thread would hang
        return report
    if _WATCH in item.stash and (report.when == "call" or report.failed):
        evidence = item.stash[_WATCH].evidence
        advice = evidence.later_commands(options.program(), "--redislab-server")
        limitations = evidence.limitations() if report.failed else []
        if lines := [*evidence.counts(), *evidence.lost_replies(), *limitations, *advice]:
            report.sections.append(("redislab", "\n".join(lines)))
        if report.passed and (unmet := evidence.unmet_faults()):
            report.user_properties.append((_UNMET_PROPERTY, "\n".join(unmet)))
        if advice:  # also for a pass, since the application may have hidden the error
            report.user_properties.append((_ADVICE_PROPERTY, "\n".join(advice)))
    if report.when == "teardown" and _WATCH in item.stash:
        del item.stash[_WATCH]  # pytest keeps the item, which would keep the lab
    return report


def pytest_terminal_summary(terminalreporter: Any) -> None:
    """Print the faults that passing tests didn't meet, and each advice once."""
    tests: dict[str, str] = {}
    unmet: list[str] = []
    for report in (each for reports in terminalreporter.stats.values() for each in reports):
        properties = dict(getattr(report, "user_properties", ()))
        if advice := properties.get(_ADVICE_PROPERTY):
            tests.setdefault(advice, report.nodeid)
        unmet += [f"{report.nodeid}: {x}" for x in properties.get(_UNMET_PROPERTY, "").splitlines()]
    if unmet:
        terminalreporter.section("redislab: passed, but no client met these faults")
        terminalreporter.line("\n".join([*unmet, _UNMET_ADVICE]))
    if tests:
        terminalreporter.section("redislab: newer commands")
    for advice, test in tests.items():
        terminalreporter.line(f"{test}: {advice}")


def _problem(item: pytest.Item, seen: _Watch) -> str:
    from redislab.deployment.evidence import likely_cause

    fixtures, addresses = getattr(item, "fixturenames", ()), seen.addresses
    variables = dict(item.config.getoption("redislab_env"))
    uses_nodes = "redis_addresses" in fixtures or {"nodes", "sentinels"} & {*variables.values()}
    unnoticed = seen.evidence.unnoticed_faults(uses_nodes=bool(uses_nodes))
    if "redis_lab" in fixtures and _is_shadowed(item, addresses):
        return f"{unnoticed} {_SHADOWED}".strip()
    if addresses is not None and seen.evidence.faults:
        for name, field in variables.items():
            if elsewhere := other_address(os.environ.get(name), field, addresses):
                return _REDIRECTED.format(name=name, elsewhere=elsewhere)
    if not unnoticed:
        return ""
    if addresses is None and not seen.evidence.has_traffic:
        return f"{unnoticed} {_NO_URL}"
    if addresses is None or not variables:
        return f"{unnoticed} {_UNUSED_URL}"
    cause = likely_cause(variables, "--redislab-env=NAME", has_tls=bool(addresses.ca_file))
    return f"{unnoticed} {cause}"


def _is_shadowed(item: pytest.Item, addresses: Addresses | None) -> bool:
    """Return whether a test got a `redis_url` that doesn't lead to the lab."""
    arguments = getattr(item, "funcargs", {})
    if "redis_url" not in arguments:
        return False
    if addresses is None:
        return True
    return not any(f":{port}" in str(arguments["redis_url"]) for port in _ports(addresses))


def other_address(value: str | None, field: str, addresses: Addresses) -> str:
    """Return where a variable leads, without any password, if that isn't the lab; otherwise "".

    Args:
        value: Its value. Another database, login or name for this machine is still the lab.
        field: The field of the addresses that it was given.
        addresses: The lab's.
    """
    if value is None or value == addresses.as_text()[field]:
        return ""
    hosts, ports = {addresses.host, *_LOOPBACK}, {str(each) for each in _ports(addresses)}
    if field in {"host", "port"}:
        is_lab = value.strip().lower() in (hosts if field == "host" else ports)
        return "" if is_lab else value or "its default"
    if field not in {"url", "reader_url", "sentinels", "nodes"}:
        return ""
    for each in re.split(r"[,;]", re.sub(r"(?<=://)[^/]*@|\?.*", "", value)):
        place = each.strip().rpartition("://")[2].partition("/")[0]
        host, _, port = place.lower().partition(":")
        if host not in hosts or port not in ports:
            return place or "another server"
    return ""


def _ports(addresses: Addresses) -> set[int]:
    nodes = (port for _, port in (*addresses.nodes, *addresses.sentinels))
    return {addresses.port, int(addresses.reader_url.rpartition(":")[2]), *nodes}
