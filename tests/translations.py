"""Pytest plugin: a test that quotes a translation doesn't block a change of the English.

Such a test has the mark `translated`. If it fails while some text awaits its translation, the
failure is reported as expected. When the catalogs are complete, it counts like any other.
"""

from functools import cache

import pytest

from tests.conventions.source_files import ROOT


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item):
    report = yield
    if report.failed and item.get_closest_marker("translated") and (count := untranslated_count()):
        report.outcome = "skipped"
        report.wasxfail = (
            f"{count} texts await translation: python -m book.tools.translation missing"
        )
    return report


@cache
def untranslated_count() -> int:
    from book.tools.translation import catalogs, sources

    found = sources.catalog_sources(ROOT, "zh").items()
    return sum(len(catalogs.missing(catalogs.read(path), find())) for path, find in found)
