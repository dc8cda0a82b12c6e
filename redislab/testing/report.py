"""Fail a test that has passed without evidence, and add the lab's notes to reports.

PYTEST_DONT_REWRITE, as in the package.
"""

from __future__ import annotations

import warnings
from collections.abc import Generator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import pytest

from redislab.testing import NoEvidenceWarning, options
from redislab.testing.environment import patching_problem
from redislab.testing.variables import ports_of

if TYPE_CHECKING:
    from redislab.deployment import Addresses
    from redislab.deployment.evidence import Evidence
    from redislab.labs.lab import Lab

_SHADOWED = (
    "Your own fixture redis_url hides redislab's, and leads to another server. Use redislab_url"
    " instead, or return it from your fixture."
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


def watch(item: pytest.Item, lab: Lab, addresses: Addresses | None) -> None:
    """Begin to watch a test's lab, which has addresses if it's the run's deployment."""
    from redislab.deployment.evidence import Evidence

    item.stash[_WATCH] = _Watch(Evidence(lab), addresses)


def with_exception(problem: str, category: type[NoEvidenceWarning]) -> str:
    """Return a warning's text, which ends with the mark that allows it."""
    mark = f'@pytest.mark.filterwarnings("ignore::redislab.testing.{category.__name__}")'
    return f"{problem}\nTo let the test pass anyway: {mark}"


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup() -> Generator[None]:
    """Make the warning an error for fixtures, too."""
    _make_warning_an_error()
    return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    """After a test has passed, fail it if the lab had no part in that."""
    if _is_shadowed(item):
        _warn(item, _SHADOWED)  # before the test can write there
    _make_warning_an_error()
    result = yield
    if _WATCH in item.stash and not patching_problem():
        _warn(item, "\n".join(_problems(item, item.stash[_WATCH])))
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


def _make_warning_an_error() -> None:
    """Let only the filters apply that name the warning or its text. pytest undoes this.

    Many projects ignore all warnings, or every UserWarning, without meaning this one.
    """
    earlier: list[Any] = list(warnings.filters)
    warnings.simplefilter("error", NoEvidenceWarning)
    for action, text, category, module, line in reversed(earlier):
        has_text = text is not None and not text.match("")
        if has_text and issubclass(NoEvidenceWarning, category):
            category = NoEvidenceWarning  # noqa: PLW2901 - other warnings keep their order
        if issubclass(category, NoEvidenceWarning):
            message, modules = (getattr(each, "pattern", "") for each in (text, module))
            warnings.filterwarnings(action, message, category, modules, line)


def _warn(item: pytest.Item, problem: str) -> None:
    if problem:
        _make_warning_an_error()  # the application may have added filters
        text, line = with_exception(problem, NoEvidenceWarning), (item.location[1] or 0) + 1
        warnings.warn_explicit(text, NoEvidenceWarning, str(item.path), line)


def _problems(item: pytest.Item, seen: _Watch) -> list[str]:
    unmet = seen.evidence.unmet_faults(_why_unused(item, seen))
    return [*unmet, *[_OWN_JUDGMENT] * bool(unmet), *_later_commands(seen.evidence)]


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


def _is_shadowed(item: pytest.Item) -> bool:
    """Return whether a test got the lab, and a `redis_url` that doesn't lead to it."""
    fixtures = _fixtures(item)
    has_lab = "redis_lab" in fixtures or item.config.getoption("redislab_env")
    if not (has_lab and "redis_url" in fixtures and _WATCH in item.stash):
        return False
    addresses = item.stash[_WATCH].addresses
    ports = ports_of(addresses) if addresses else ()
    return not any(f":{port}" in str(fixtures["redis_url"]) for port in ports)


def _fixtures(item: pytest.Item) -> dict[str, object]:
    return getattr(item, "funcargs", {})
