"""Run Redis's own replication tests against our servers, which the suite starts, stops and kills.

Every test must pass, except those in `known_failures.py`.
"""

from pathlib import Path

import pytest

from tests.tcl.known_failures import unexpected_outcomes
from tests.tcl.suite import OUR_PROGRAM, run_unit_with_program
from tests.tiers import sweep

pytestmark = [pytest.mark.redis, pytest.mark.timeout(1000)]

# The minimum number of distinct test names in each unit.
MIN_TESTS_BY_UNIT = {
    "replication-2": 7,
    "replication-3": 7,
    "replication-psync": 22,
    "replication-buffer": 8,
    "failover": 13,
    "psync2-master-restart": 4,
}
MIN_TESTS_BY_SLOW_UNIT = {
    "replication-4": 12,
    "block-repl": 2,
    "psync2": 20,
    "psync2-reg": 4,
    "psync2-pingoff": 6,
    "shutdown": 5,
    "replication": 53,
}
UNIT_TIMEOUT_S = 900.0


@pytest.mark.parametrize(
    "unit", sweep(MIN_TESTS_BY_UNIT | MIN_TESTS_BY_SLOW_UNIT, always=["failover"])
)
def test_our_servers_pass_the_replication_units(unit: str, source: Path) -> None:
    minimum_counts = MIN_TESTS_BY_UNIT | MIN_TESTS_BY_SLOW_UNIT
    name = f"integration/{unit}"
    outcome = run_unit_with_program(source, name, OUR_PROGRAM, UNIT_TIMEOUT_S)
    assert outcome.finished, f"{unit} hangs or aborts:\n{outcome.output[-2000:]}"
    assert unexpected_outcomes(name, outcome.failed, outcome.passed) == [], outcome.output[-2000:]
    assert len(outcome.passed) >= minimum_counts[unit], outcome.passed
