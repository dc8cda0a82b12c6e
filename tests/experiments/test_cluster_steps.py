"""The step-by-step records behind the figures of the cluster lessons."""

import pytest

from redislab.experiments.cluster_steps import (
    RETRY_PAUSE_SECONDS,
    MigrationStep,
    failover_times,
    introductions,
    migration_steps,
    with_retries,
    write_attempts,
)


@pytest.mark.end_to_end
def test_each_introduction_connects_the_newcomer_to_every_member():
    steps = introductions()
    assert [sum(map(len, known.values())) // 2 for known in steps] == [0, 1, 3, 6, 10, 15]
    assert steps[2]["redis-3"] == {"redis-1", "redis-2"}


def test_source_asks_for_migrated_keys_until_the_slot_is_assigned():
    moved = ("MOVED", "MOVED")
    assert migration_steps(2) == [
        MigrationStep(("value", "value"), moved),
        MigrationStep(("ASK", "value"), moved),
        MigrationStep(("ASK", "ASK"), moved),
        MigrationStep(moved, ("value", "value")),
    ]


@pytest.mark.end_to_end
@pytest.mark.parametrize("timeout", [1, 5])
def test_failover_phases_follow_each_other(timeout):
    times = failover_times(timeout * 1000)
    assert 0 <= times.pinged <= timeout / 2 + 0.2  # nodes check their timers every 100 ms
    assert times.suspected == pytest.approx(times.pinged + timeout, abs=0.005)
    assert times.suspected <= times.failed
    assert 0.5 <= times.elected - times.failed <= 1.3


def test_writes_fail_from_the_kill_until_the_failover():
    attempts = write_attempts(1000, margin=2)
    failures = attempts.count(False)
    assert attempts == [True] * 2 + [False] * failures + [True] * 2
    assert 1.5 < failures * RETRY_PAUSE_SECONDS < 3.5


@pytest.mark.parametrize(
    ("retries", "expected"),
    [
        (0, "ok error error error ok error"),
        (1, "ok retried error retried ok retried"),
        (3, "ok retried retried retried ok retried"),
    ],
)
def test_every_call_gets_its_own_retries(retries, expected):
    assert with_retries([True, False, False, False, True, False], retries) == expected.split()
