"""Shared fixtures for client tests: ioredis, installed once by npm at a pinned version."""

from __future__ import annotations

from pathlib import Path

import pytest

from book.tools.node import install
from tests.conventions.source_files import ROOT

# The program of lesson 3.4; the package file next to it pins the ioredis version.
IOREDIS_WRITER = ROOT / "notebooks" / "03-sentinel" / "ioredis" / "writer.cjs"


@pytest.fixture(scope="session")
def ioredis() -> Path:
    """The ioredis directory, installed once. A test that uses it needs the mark `node`."""
    if problem := install(IOREDIS_WRITER.parent):
        pytest.skip(f"no ioredis here: {problem}")
    return IOREDIS_WRITER.parent / "node_modules" / "ioredis"
