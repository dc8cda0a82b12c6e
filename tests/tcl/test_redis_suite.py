"""Run Redis's own Tcl tests of a standalone server against real Redis and our server.

The tests that real Redis passes on this machine are the baseline. Our server must pass every
baseline test that `known_failures.py` doesn't list.

Most units (test files) run against a server that is already listening, so the suite skips the tests
that need to start their own. For units that would be skipped entirely, the suite starts the servers
itself (`UNITS_THAT_START_SERVERS`).
"""

import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.servers import HOST, our_server, real_server
from tests.tcl.known_failures import KNOWN_FAILURES, unexpected_outcomes
from tests.tcl.suite import (
    OUR_PROGRAM,
    REAL_PROGRAM,
    Outcome,
    parse_outcome,
    run_unit,
    run_unit_with_program,
)
from tests.tiers import sweep
from tests.waiting import TIMEOUT_SCALE

pytestmark = [pytest.mark.redis, pytest.mark.timeout(360)]

SUITE_UNITS = (
    "unit/type/list",
    "unit/expire",
    "unit/type/string",
    "unit/type/hash",
    "unit/type/zset",
    "unit/type/set",
    "unit/sort",
    "unit/keyspace",
    "unit/scan",
    "unit/protocol",
    "unit/pubsub",
    "unit/type/stream-cgroups",
    "unit/tracking",
    "unit/bitops",
    "unit/type/incr",
    "unit/quit",
    "unit/scripting",
    "unit/functions",
    "unit/other",
    "unit/introspection-2",
    "unit/multi",
    "unit/slowlog",
    "unit/introspection",
    "unit/pause",
    "unit/bitfield",
    "unit/info-command",
)
UNITS_THAT_START_SERVERS = ("unit/acl", "unit/acl-v2", "unit/info")
UNIT_TIMEOUT_S = 300.0 * TIMEOUT_SCALE


@pytest.mark.parametrize("unit", sweep(SUITE_UNITS, always=["unit/type/hash"]))
def test_our_server_passes_what_redis_passes(unit: str, source: Path) -> None:
    with ExitStack() as stack:
        addresses = [stack.enter_context(start()) for start in (real_server, our_server)]
        pool = stack.enter_context(ThreadPoolExecutor(2))
        started = [
            pool.submit(run_unit, source, unit, address.port, UNIT_TIMEOUT_S)
            for address in addresses
        ]
        real, ours = (outcome.result() for outcome in started)
    check_against_baseline(unit, real, ours)


@pytest.mark.parametrize("unit", sweep(UNITS_THAT_START_SERVERS, always=["unit/acl-v2"]))
def test_our_server_passes_what_redis_passes_when_the_suite_starts_it(
    unit: str, source: Path
) -> None:
    with ThreadPoolExecutor(2) as pool:
        started = [
            pool.submit(run_unit_with_program, source, unit, program, UNIT_TIMEOUT_S)
            for program in (REAL_PROGRAM, OUR_PROGRAM)
        ]
        real, ours = (outcome.result() for outcome in started)
    check_against_baseline(unit, real, ours)


def check_against_baseline(unit: str, real: Outcome, ours: Outcome) -> None:
    """Assert that our server passes every test that Redis passes, except known failures."""
    assert real.finished, f"the suite itself does not run here:\n{real.output[-2000:]}"
    assert real.passed, f"nothing was tested:\n{real.output[-2000:]}"
    assert ours.finished, f"{unit} hangs or aborts on our server:\n{ours.output[-2000:]}"
    passed = set(ours.passed)
    missed = [name for name in real.passed if name not in passed]
    assert unexpected_outcomes(unit, missed, ours.passed) == [], ours.output[-2000:]


def test_one_missed_test_of_a_hundred_fails_the_unit() -> None:
    names = tuple(f"test {number}" for number in range(100))
    real, ours = (Outcome(passed, (), finished=True, output="") for passed in (names, names[1:]))
    with pytest.raises(AssertionError, match="not a known failure: test 0"):
        check_against_baseline("unit/expire", real, ours)


def test_a_known_failure_is_excused_only_in_its_unit_and_only_while_it_fails() -> None:
    for unit, names in KNOWN_FAILURES.items():
        assert unexpected_outcomes(unit, failed=names, passed=[]) == []
        assert len(unexpected_outcomes("another unit", failed=names, passed=[])) == len(names)
        assert len(unexpected_outcomes(unit, failed=[], passed=names)) == len(names)


def test_hanging_server_is_detected(source: Path) -> None:
    with socket.create_server((HOST, 0)) as silent:
        port = silent.getsockname()[1]
        outcome = run_unit(source, "unit/quit", port, timeout_s=1.0)
    assert not outcome.finished
    assert not outcome.passed


def test_outcome_parser_handles_colors_and_repeated_names() -> None:
    printed = (
        "[ready]: 4242\n"
        "[\x1b[0;32;49mok\x1b[0m]: SET and GET (small) (12 ms)\n"
        "[ok]: twice (0 ms)\n"
        "[\x1b[0;31;49merr\x1b[0m]: twice in tests/unit/type/string.tcl\n"
        "Expected '1' to be equal to '2'\n"
        "[\x1b[0;36;49mignore\x1b[0m]: Not supported on external server\n"
        "*** [err]: twice in tests/unit/type/string.tcl\n"
    )
    outcome = parse_outcome(printed, finished=True)
    assert outcome.passed == ("SET and GET (small)",)
    assert outcome.failed == ("twice",)
    assert outcome.finished
    assert not parse_outcome(printed + "[exception]: broken pipe\n", finished=True).finished
