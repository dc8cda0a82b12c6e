"""Cluster-mode commands, compared with real Redis call by call (`calls/*.txt`).

`tests/differential/harness.py` describes the notation. Each server is a single-node cluster that
owns all slots.
"""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.differential.harness import Case, read_cases, transcript
from tests.servers import Address, Wire
from tests.waiting import until

CALL_CASES = list(read_cases(Path(__file__).parent / "calls"))


@pytest.fixture(scope="module")
def single_node_cluster(start_server) -> Iterator[Address]:
    """Start a node that serves all slots."""
    with start_server("--cluster-enabled", "yes") as address, Wire(address) as wire:
        assert wire.call(b"CLUSTER", b"ADDSLOTSRANGE", b"0", b"16383").text == b"OK"
        until(lambda: b"cluster_state:ok" in wire.call(b"CLUSTER", b"INFO").text)
        yield address


@pytest.mark.parametrize("case", CALL_CASES, ids=str)
def test_same_replies(case: Case, single_node_cluster: Address, check_replies) -> None:
    check_replies(str(case), transcript(case, single_node_cluster))
