"""Our server against real Redis, call by call (`calls/*.txt`; see `harness.py`)."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.differential.harness import Case, differences, read_cases
from tests.servers import Address, our_server, real_server

CALL_CASES = list(read_cases())
DISTINCT_CALLS_MIN = 800


@pytest.fixture(scope="module")
def real_redis() -> Iterator[Address]:
    with real_server() as address:
        yield address


@pytest.fixture(scope="module")
def our_redis() -> Iterator[Address]:
    with our_server() as address:
        yield address


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize("case", CALL_CASES, ids=str)
def test_replies_match_real_redis(
    case: Case, protocol: int, real_redis: Address, our_redis: Address
) -> None:
    found = differences(case, protocol, real_redis, our_redis)
    assert not found, "\n".join(found)


def test_call_files_have_enough_distinct_calls() -> None:
    distinct = {call.words for case in CALL_CASES for call in case.calls if not call.unchecked}
    assert len(distinct) >= DISTINCT_CALLS_MIN
