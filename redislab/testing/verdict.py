"""Fail a test without evidence, unless a warnings filter names that warning.

The filters are read here, and not left to the module `warnings`. Applications ignore all warnings,
pytest's plugin for them may be off, and context-aware warnings hide the filters.

PYTEST_DONT_REWRITE, as in the package.
"""

import re
import warnings
from collections.abc import Generator, Iterator
from typing import Any, NamedTuple

import pytest

from redislab.testing import NoEvidenceWarning

_WAY_OUT = 'To let the test pass anyway: @pytest.mark.filterwarnings("ignore::redislab.testing.{}")'
_PROPERTY = "redislab_case"
_CASE_COUNTS = pytest.StashKey[dict[str, int]]()
CASE_PROPERTIES = pytest.StashKey[list[Any]]()  # for the report, if the case passes


class _Filter(NamedTuple):
    action: str
    text: str
    category: str


def pytest_configure(config: pytest.Config) -> None:
    """Register the cases' judge, and the mark that the messages recommend if pytest doesn't."""
    config.pluginmanager.register(_Cases())
    if not config.pluginmanager.has_plugin("warnings"):
        config.addinivalue_line("markers", "filterwarnings(warning): allow a NoEvidenceWarning")


def fail_unless_allowed(
    item: pytest.Item, problem: str, category: type[NoEvidenceWarning] = NoEvidenceWarning
) -> None:
    """Raise a problem as a warning of this category, unless it is "" or a filter allows it."""
    __tracebackhide__ = True
    if not problem:
        return
    warning = category(f"{problem}\n{_WAY_OUT.format(category.__name__)}")
    if (action := _action(item, warning)) == "e":
        raise warning
    if action != "i":
        warnings.warn_explicit(warning, category, str(item.path), (item.location[1] or 0) + 1)


def defer_to_last_case(item: pytest.Item, problems: list[str]) -> bool:
    """Return whether a test has several cases. It then fails for the problems that all have."""
    parent, name = item.parent or item, getattr(item, "originalname", "")
    count = parent.stash.get(_CASE_COUNTS, {}).get(name, 1)
    errors = [each for each in problems if _action(item, NoEvidenceWarning(each)) == "e"]
    item.stash[CASE_PROPERTIES] = [(_PROPERTY, (f"{parent.nodeid}::{name}", count, errors))]
    return count > 1


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem(collector: pytest.Collector, name: str) -> Generator[None, Any, Any]:
    """Count a test's cases, before `-k`, `--lf` or a node ID leaves some out."""
    cases = yield
    if isinstance(cases, list):
        collector.stash.setdefault(_CASE_COUNTS, {})[name] = len(cases)
    return cases


class _Cases:
    """Judges from reports, which reach xdist's controller from every worker."""

    def __init__(self) -> None:
        self._problems: dict[str, dict[str, set[str]]] = {}

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_logreport(self, report: pytest.TestReport) -> Generator[None]:
        properties: dict[str, Any] = dict(report.user_properties)
        if _PROPERTY in properties:
            test, count, problems = properties[_PROPERTY]
            cases = self._problems.setdefault(test, {})
            cases[report.nodeid] = set(problems)
            if len(cases) == count and (shared := sorted(set.intersection(*cases.values()))):
                lines = [f"That holds for all {count} cases.", _WAY_OUT.format("NoEvidenceWarning")]
                report.outcome, report.longrepr = "failed", "\n".join([*shared, *lines])
        return (yield)


def _action(item: pytest.Item, warning: NoEvidenceWarning) -> str:
    """Return the first letter of the action, since Python takes any beginning, as of "error"."""
    return next((each.action[:1] for each in _filters(item) if _names(each, warning)), "e")


def _filters(item: pytest.Item) -> Iterator[_Filter]:
    """Yield the filters that apply to a test, beginning with the one that takes precedence."""
    active: list[Any] = list(warnings.filters)
    for action, text, category, _, _ in active:
        yield _Filter(action, getattr(text, "pattern", text or ""), category.__name__)
    marked = [spec for mark in item.iter_markers("filterwarnings") for spec in mark.args]
    typed = item.config.getoption("pythonwarnings", None) or []
    for spec in reversed([*item.config.getini("filterwarnings"), *typed, *marked]):
        action, text, category, *_ = map(str.strip, f"{spec}::".split(":"))
        pattern = re.escape(text) if spec in typed else text
        yield _Filter(action, pattern, category.rpartition(".")[2] or "Warning")


def _names(each: _Filter, warning: NoEvidenceWarning) -> bool:
    """Return whether a filter matches a warning, and not just as one of many."""
    kinds = {kind.__name__: kind for kind in type(warning).__mro__}
    if each.category not in kinds or not re.match(each.text, str(warning), re.IGNORECASE):
        return False
    return issubclass(kinds[each.category], NoEvidenceWarning) or not re.match(each.text, "")
