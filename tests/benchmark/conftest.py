"""The `port` fixture: one real Redis server, shared by the benchmark tests that request it."""

from collections.abc import Iterator

import pytest

from tests.servers import real_server


@pytest.fixture(scope="session")
def port() -> Iterator[int]:
    with real_server() as address:
        yield address.port
