"""Our server against real Redis, call by call (`calls/*.txt`; see `harness.py`)."""

import pytest

from tests.differential.harness import Case, read_cases, transcript
from tests.servers import Address

CALL_CASES = list(read_cases())
DISTINCT_CALLS_MIN = 800


@pytest.mark.parametrize("case", CALL_CASES, ids=str)
def test_replies_match_real_redis(case: Case, either_server: Address, check_replies) -> None:
    check_replies(str(case), transcript(case, either_server))


def test_call_files_have_enough_distinct_calls() -> None:
    distinct = {call.words for case in CALL_CASES for call in case.calls if not call.unchecked}
    assert len(distinct) >= DISTINCT_CALLS_MIN
