"""Run Redis's own persistence test suite against real Redis and redislab.

The tests that real Redis passes are the baseline. A few tests kill or measure the child process,
which redislab does not have; they are listed here and skipped, along with tests that depend on
their state. All others must pass.
"""

from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.tcl.suite import (
    OUR_PROGRAM,
    REAL_PROGRAM,
    require_source,
    run_unit_with_program,
)
from tests.tiers import sweep
from tests.waiting import TIMEOUT_SCALE

TIMEOUT_S = 300.0 * TIMEOUT_SCALE

pytestmark = [pytest.mark.redis, pytest.mark.timeout(360)]

# By unit, the tests that cannot pass without a child process.
SKIPPED_TESTS_BY_UNIT: dict[str, tuple[str, ...]] = {
    "integration/rdb": ("Test child sending info", "failed bgsave prevents writes"),
    "integration/aof": (),
    "unit/shutdown": ("Temp rdb will be deleted if we use bg_unlink when shutdown",),
    "unit/aofrw": (),
    "integration/shutdown": (),
    "integration/dismiss-mem": (),
    "integration/convert-zipmap-hash-on-load": (),
    "integration/convert-ziplist-hash-on-load": (),
    "integration/convert-ziplist-zset-on-load": (),
    "integration/aof-multi-part": (
        "AOF multiple rewrite failures will open multiple INCR AOFs",
        # These count the files that the previous test created.
        "AOF rewrite doesn't open new aof when AOF turn off",
        "AOF enable/disable auto gc",
        "AOF can produce consecutive sequence number after reload",
        "AOF enable during BGSAVE will not write data util AOFRW finish",
        "AOF will trigger limit when AOFRW fails many times",
        (
            "AOF will open a temporary INCR AOF to accumulate data until the first AOFRW success "
            "when AOF is dynamically enabled"
        ),
    ),
}


@pytest.mark.parametrize("unit", sweep(SKIPPED_TESTS_BY_UNIT, always=["integration/aof"]))
def test_ours_passes_what_redis_passes(unit: str) -> None:
    source = require_source()
    with ThreadPoolExecutor(2) as pool:
        started = [
            pool.submit(
                *(run_unit_with_program, source, unit, program, TIMEOUT_S),
                skip_tests=SKIPPED_TESTS_BY_UNIT[unit],
            )
            for program in (REAL_PROGRAM, OUR_PROGRAM)
        ]
        real, ours = (outcome.result() for outcome in started)
    assert real.finished, real.output[-2000:]
    assert real.passed
    assert not real.failed, real.output[-2000:]
    assert ours.finished, ours.output[-2000:]
    assert not ours.failed, ours.output[-2000:]
    assert set(ours.passed) == set(real.passed)
