"""Pytest plugin that runs only the tests that `core.txt` lists: `pytest --core`."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.conventions.source_files import ROOT

_LINES = Path(__file__).with_suffix(".txt").read_text(encoding="utf-8").splitlines()
NAMES = [line for line in _LINES if line and not line.startswith("#")]
FILES = {ROOT / name.partition("::")[0] for name in NAMES}


def names_of(node_id: str) -> set[str]:
    """Return the lines that would select a test: its file, its function, and its case."""
    return {node_id.partition("::")[0], node_id.partition("[")[0], node_id}


def is_listed(node_id: str) -> bool:
    return not names_of(node_id).isdisjoint(NAMES)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--core", action="store_true", help="run only the tests in tests/core.txt")


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    is_left_out = collection_path.match("test_*.py") and collection_path not in FILES
    return True if config.getoption("--core") and is_left_out else None


@pytest.hookimpl(wrapper=True)  # before xdist adds a test's group to its ID
def pytest_collection_modifyitems(
    config: pytest.Config, items: list[pytest.Item]
) -> Iterator[None]:
    if config.getoption("--core"):
        config.hook.pytest_deselected(items=[x for x in items if not is_listed(x.nodeid)])
        items[:] = [x for x in items if is_listed(x.nodeid)]
    return (yield)
