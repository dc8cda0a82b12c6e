"""Shared fixtures for client tests: ioredis, at a pinned version."""

from pathlib import Path

import pytest

from book.tools.node import installed_files
from tests.conventions.source_files import ROOT
from tests.installs import not_installed

# The program of lesson 3.4; the package file next to it pins the ioredis version.
IOREDIS_WRITER = ROOT / "notebooks" / "03-sentinel" / "ioredis" / "writer.cjs"


@pytest.fixture(scope="session")
def ioredis() -> Path:
    """The ioredis directory. A test that uses it needs the mark `node`."""
    if not all(file.exists() for file in installed_files(IOREDIS_WRITER.parent)):
        not_installed("ioredis")
    return IOREDIS_WRITER.parent / "node_modules" / "ioredis"
