"""Pytest plugin that compares a server's replies with those that real Redis 7.0 gave.

A test that uses `either_server` runs twice. With our server it is a unit test, which needs no
Redis. With real Redis it is an exhaustive test, which proves that the stored replies are true.
They are in `replies/`, beside the test's file. `pytest --store-replies FILE` records them from real
Redis, and never from our server.
"""

import json
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tests.servers import Address, our_server, real_server

Replies = dict[str, list[str]]
CheckReplies = Callable[[str, list[str]], None]
REAL = pytest.param("real", marks=[pytest.mark.redis, pytest.mark.exhaustive])


def pytest_addoption(parser: pytest.Parser) -> None:
    help_text = "record the replies of real Redis for the selected tests"
    parser.addoption("--store-replies", action="store_true", help=help_text)


# Real Redis comes first, so that `--store-replies` checks our server against the new replies.
@pytest.fixture(scope="module", params=[REAL, "ours"])
def implementation(request: pytest.FixtureRequest) -> str:
    """Return "real" and "ours" in turn."""
    return request.param


@pytest.fixture(scope="module")
def start_server(implementation: str):
    """Return `real_server` and `our_server` in turn, for a fixture that needs other options."""
    return real_server if implementation == "real" else our_server


@pytest.fixture(scope="module")
def either_server(start_server) -> Iterator[Address]:
    """Run real Redis and our server in turn."""
    with start_server() as address:
        yield address


@pytest.fixture(scope="module")
def check_replies(request: pytest.FixtureRequest, implementation: str) -> Iterator[CheckReplies]:
    """Return a function that takes a case's name and its replies, and compares them."""
    file = replies_file(request.path)
    stored: Replies = json.loads(file.read_text(encoding="utf-8")) if file.exists() else {}
    storing = implementation == "real" and request.config.getoption("--store-replies")
    if storing and hasattr(request.config, "workerinput"):
        pytest.fail("--store-replies doesn't work with -n, because workers would share a file")

    def check(name: str, replies: list[str]) -> None:
        if storing:
            stored[name] = replies
        assert name in stored, (
            f"Record the replies for {name!r}: pytest --store-replies {request.node.nodeid}"
        )
        assert replies == stored[name], f"{implementation} server (left) differs from {file.name}"

    yield check
    if storing:
        file.parent.mkdir(exist_ok=True)
        file.write_text(json.dumps(stored, indent=0, sort_keys=True) + "\n", encoding="utf-8")


def replies_file(test_file: Path) -> Path:
    return test_file.parent / "replies" / f"{test_file.stem.removeprefix('test_')}.json"
