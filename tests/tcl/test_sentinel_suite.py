"""Run Redis's own Sentinel tests with our Sentinels, our servers, or both.

The suite starts five Sentinels and five servers, and kills, restarts and reconfigures them. Three
of its numbered units (Tcl test files) run with every combination: a failover while a Sentinel is
down (01), replicas that are down during a failover and return (02), and a manual failover (05).

The units in `TEST_COUNT_BY_EXTRA_UNIT` run only with our Sentinels and real servers, because two of
them depend on how the real server behaves: 00 expects a killed server to be back within two
seconds, and 12 expects the killed server's child process to finish a save.
"""

from pathlib import Path

import pytest

from tests.tcl.suite import (
    OUR_PROGRAM,
    OUR_SENTINEL,
    REAL_PROGRAM,
    parse_timed_outcome,
    run_sentinel_units,
)
from tests.tiers import sweep

pytestmark = [pytest.mark.redis, pytest.mark.timeout(1000)]

# The Sentinel program, and the server program that it monitors.
COMBINATIONS = {
    "all ours": (OUR_SENTINEL, OUR_PROGRAM),
    "our Sentinels over real servers": (OUR_SENTINEL, REAL_PROGRAM),
    "real Sentinels over our servers": (REAL_PROGRAM, OUR_PROGRAM),
}
# The number of tests in each unit.
TEST_COUNT_BY_UNIT = {"01": 10, "02": 16, "05": 11}
TEST_COUNT_BY_EXTRA_UNIT = {
    "00": 17,
    "03": 12,
    "06": 10,
    "07": 13,
    "08": 10,
    "09": 10,
    "10": 14,
    "11": 8,
    "12": 11,
    "13": 10,
}
TIMEOUT_S = 900.0


def check_unit_passes(source: Path, combination: str, unit: str) -> None:
    sentinel, server = COMBINATIONS[combination]
    outcome = run_sentinel_units(source, (unit,), sentinel, server, TIMEOUT_S)
    assert outcome.failed == (), outcome.output[-3000:]
    assert outcome.finished, outcome.output[-3000:]
    assert len(outcome.passed) == (TEST_COUNT_BY_UNIT | TEST_COUNT_BY_EXTRA_UNIT)[unit], (
        outcome.passed
    )


@pytest.mark.parametrize("unit", sweep(TEST_COUNT_BY_UNIT))
@pytest.mark.parametrize("combination", sweep(COMBINATIONS))
def test_every_combination_passes_the_core_units(combination: str, unit: str, source: Path) -> None:
    check_unit_passes(source, combination, unit)


@pytest.mark.exhaustive
@pytest.mark.parametrize("unit", TEST_COUNT_BY_EXTRA_UNIT)
def test_our_sentinels_pass_every_other_unit(unit: str, source: Path) -> None:
    check_unit_passes(source, "our Sentinels over real servers", unit)


def test_timed_outcome_parser_ignores_interleaved_output() -> None:
    printed = (
        "Starting sentinel #0 at port 20000\n"
        "Testing unit: 01-conf-update.tcl\n"
        "12:00:00> (init) Restart killed instances: redis/0 sentinel/1 \x1b[0;32mOK\x1b[0m\n"
        "12:00:01> Manual failover works: OK\n"
        "12:00:02> New master 127.0.0.1:30001 role matches: FAILED: Expected 1\n"
        "12:00:03> Hangs: "
    )
    outcome = parse_timed_outcome(printed, finished=True)
    assert outcome.passed == ("(init) Restart killed instances", "Manual failover works")
    assert outcome.failed == ("New master 127.0.0.1:30001 role matches", "Hangs")
    assert not outcome.finished
    assert parse_timed_outcome("12:00:01> One: OK\nGOOD! No errors.\n", finished=True).finished
