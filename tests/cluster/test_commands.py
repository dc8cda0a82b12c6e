"""Cluster-mode commands, compared with real Redis call by call (`calls/*.txt`).

`tests/differential/harness.py` describes the notation. Each server is a single-node cluster that
owns all slots.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.differential.harness import Case, differences, read_cases
from tests.servers import Address, Wire, our_server, real_server

pytestmark = pytest.mark.redis

CALL_CASES = list(read_cases(Path(__file__).parent / "calls"))
TIMEOUT_S = 60.0


@contextmanager
def single_node_cluster(server) -> Iterator[Address]:
    """Start a node that serves all slots."""
    with server("--cluster-enabled", "yes") as address, Wire(address) as wire:
        assert wire.call(b"CLUSTER", b"ADDSLOTSRANGE", b"0", b"16383").text == b"OK"
        deadline = time.monotonic() + TIMEOUT_S
        while b"cluster_state:ok" not in wire.call(b"CLUSTER", b"INFO").text:
            assert time.monotonic() < deadline, "the cluster did not reach state ok"
            time.sleep(0.05)
        yield address


@pytest.fixture(scope="module")
def real_redis() -> Iterator[Address]:
    with single_node_cluster(real_server) as address:
        yield address


@pytest.fixture(scope="module")
def our_redis() -> Iterator[Address]:
    with single_node_cluster(our_server) as address:
        yield address


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize("case", CALL_CASES, ids=str)
def test_same_replies(case: Case, protocol: int, real_redis: Address, our_redis: Address) -> None:
    found = differences(case, protocol, real_redis, our_redis)
    assert not found, "\n".join(found)
