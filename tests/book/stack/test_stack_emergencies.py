"""A shard comes back after all of its servers have died."""

import time

import pytest

from tests.book.stack.deployment import NEEDS_PROGRAMS
from tests.book.stack.runbooks import operated_stack
from tests.book.stack.test_runbooks import MASTER, SHARD
from tests.waiting import until

pytestmark = [pytest.mark.integration, *NEEDS_PROGRAMS, pytest.mark.timeout(600)]


@pytest.fixture
def operator():
    with operated_stack(slow=False) as started:
        yield started


@pytest.mark.parametrize("first", [MASTER, 24], ids=["last-master", "last-replica"])
def test_a_shard_that_dies_during_maintenance_survives_if_the_stale_server_starts_last(
    operator, first
):
    stack = operator.stack
    stack.kill(27)
    operator.expect_writes()
    crashed = operator.crash(MASTER, 24)
    with stack.client(33) as sentinel:
        until(lambda: sentinel.sentinel_master(SHARD)["is_sdown"])
    stack.start(first)

    def is_listed():
        return f"is the master of {SHARD}" in operator.status().output

    if not is_listed():
        # A promotion can take over a minute, and each check starts about a hundred processes.
        until(lambda: operator.master(SHARD) == first, "no failover", seconds=180)
        until(lambda: is_listed() or time.sleep(4), seconds=60)
    stack.start(*{27, 24, MASTER} - {first})
    operator.finish()
    assert operator.master(SHARD) == first
    assert all(crashed - 1 < at < crashed + 1 for at in operator.lost.values())
