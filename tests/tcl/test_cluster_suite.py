"""Run Redis's own Tcl tests of Cluster against redislab's nodes.

Redis has two sets of them. Its separate cluster suite starts twenty nodes, which saturate a
two-core machine for minutes. Two such clusters at once starve each other into failovers that the
suite doesn't expect, so `make test-suites` runs one test at a time. The cluster units of its main
suite start two to five nodes. Both sets start, stop, kill and restart the nodes themselves.
"""

from pathlib import Path

import pytest

from tests.tcl.suite import OUR_PROGRAM, run_cluster_units, run_unit_with_program
from tests.tiers import sweep

pytestmark = [pytest.mark.redis, pytest.mark.timeout(2000)]

# Groups of units that share their nodes, with the minimum number of tests in each. Redis itself
# disables units 20 and 21.
MIN_PASSES_BY_UNIT_GROUP = {
    ("00", "01", "02"): 44,
    ("03",): 140,
    ("04",): 16,
    ("05", "06"): 42,
    ("07", "08"): 49,
    ("09", "11"): 24,
    ("10",): 45,
    ("12-",): 13,
    ("12.1",): 13,
    ("13", "14"): 25,
    ("15", "17"): 23,
    ("16", "22"): 27,
    ("18", "19", "23", "26", "29"): 46,
    ("24", "25"): 21,
    ("27", "28"): 31,
}
# The number of tests in each cluster unit of the main suite.
TEST_COUNT_BY_UNIT = {
    "cluster": 13,
    "cluster-scripting": 3,
    "cluster/announced-endpoints": 2,
    "cluster/links": 1,
    "cluster/misc": 1,
    "cluster/packet": 1,
}
TIMEOUT_S = 1800.0


@pytest.mark.exhaustive
@pytest.mark.parametrize("units", MIN_PASSES_BY_UNIT_GROUP, ids=" ".join)
def test_our_nodes_pass_the_cluster_suite(units: tuple[str, ...], source: Path) -> None:
    outcome = run_cluster_units(source, units, OUR_PROGRAM, TIMEOUT_S)
    assert outcome.failed == (), outcome.output[-3000:]
    assert outcome.finished, outcome.output[-3000:]
    assert len(outcome.passed) >= MIN_PASSES_BY_UNIT_GROUP[units], outcome.passed


@pytest.mark.parametrize("unit", sweep(TEST_COUNT_BY_UNIT, always=["cluster-scripting"]))
def test_our_nodes_pass_the_cluster_units_of_the_main_suite(unit: str, source: Path) -> None:
    outcome = run_unit_with_program(source, f"unit/{unit}", OUR_PROGRAM, TIMEOUT_S)
    assert outcome.failed == (), outcome.output[-3000:]
    assert outcome.finished, outcome.output[-3000:]
    assert len(outcome.passed) == TEST_COUNT_BY_UNIT[unit], outcome.passed
