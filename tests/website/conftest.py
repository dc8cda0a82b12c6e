"""Fixtures for `make test-website`: the built site in a browser, as visitors use it.

These tests run on every CI run. With the variable CI set, a missing prerequisite fails them.
"""

import json

import pytest

from tests.book.conftest import address, chromium, reader, site, unavailable

__all__ = ["address", "chromium", "reader", "site"]


@pytest.fixture(scope="session")
def labs(site):
    """Return the content of alive.json, which lists the files that run labs and cells."""
    about = json.loads((site / "alive" / "alive.json").read_text(encoding="utf-8"))
    if not about:
        unavailable("the website was built without labs")
    return about
