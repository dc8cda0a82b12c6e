"""Fail a test without evidence, unless a warnings filter names that warning.

The filters are read here, and not left to the module `warnings`. Applications ignore all warnings,
pytest's plugin for them may be off, and context-aware warnings hide the filters.

PYTEST_DONT_REWRITE, as in the package.
"""

import re
import warnings
from collections.abc import Iterator
from typing import Any, NamedTuple

import pytest

from redislab.testing import NoEvidenceWarning


class _Filter(NamedTuple):
    action: str
    text: str
    category: str


def pytest_configure(config: pytest.Config) -> None:
    """Register the mark that the messages recommend, if pytest doesn't."""
    if not config.pluginmanager.has_plugin("warnings"):
        config.addinivalue_line("markers", "filterwarnings(warning): allow a NoEvidenceWarning")


def fail_unless_allowed(
    item: pytest.Item, problem: str, category: type[NoEvidenceWarning] = NoEvidenceWarning
) -> None:
    """Raise a problem as a warning of this category, unless it is "" or a filter allows it."""
    __tracebackhide__ = True
    if not problem:
        return
    mark = f'@pytest.mark.filterwarnings("ignore::redislab.testing.{category.__name__}")'
    warning = category(f"{problem}\nTo let the test pass anyway: {mark}")
    action = next((each.action for each in _filters(item) if _names(each, warning)), "error")
    if action and "error".startswith(action):  # Python takes any beginning of an action
        raise warning
    if not (action and "ignore".startswith(action)):
        warnings.warn_explicit(warning, category, str(item.path), (item.location[1] or 0) + 1)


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
