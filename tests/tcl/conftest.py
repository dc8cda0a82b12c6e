"""Fixtures for running Redis's own Tcl test suite."""

from pathlib import Path

import pytest

from tests.tcl.suite import require_source


@pytest.fixture(scope="session")
def source() -> Path:
    """The folder of Redis's sources, which contain the Tcl suite."""
    return require_source()
