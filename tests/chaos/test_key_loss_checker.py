"""The chaos key loss checker detects injected losses and accepts only legitimate ones."""

from contextlib import closing

import pytest

from redislab.chaos.clusterrun import ClusterRun
from redislab.chaos.keytracking import KeyLossChecker, NodeKeys, Removal
from redislab.chaos.schedule import Action, ClusterSetup, Schedule, Setup
from redislab.chaos.sentinelrun import SentinelRun

# The cause recorded for a key that was deleted because node "two" claimed its slot.
SLOT_CLAIM_REMOVAL = Removal("claimed", "two")


def node_keys(letters, **changes):
    """Return the state of a master with one key per letter."""
    values = {letter.encode(): b"1" for letter in letters}
    master = NodeKeys(
        "one", 1, values, 0, ("id", 0), is_replica=False, is_durable=True, claim_on={}.get
    )
    return master._replace(**changes)


def filled_checker(**changes):
    """Return a checker that saw key a appear at 1 s, b at 2 s and c at 3 s."""
    checker = KeyLossChecker([])
    for count in (1, 2, 3):
        checker.check_servers(count, [node_keys("abc"[:count], **changes)])
    return checker


def failure_text(checker):
    return "; ".join(failure.what for failure in checker.failures)


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ({}, {}, "one drops b and 1 more"),
        ({}, {"is_replica": True}, "one drops b and 1 more"),
        ({"is_replica": True}, {}, "one drops b and 1 more"),
        ({}, {"process": 2}, "one restarts without b and 1 more"),
        ({"is_replica": True}, {"process": 2}, "one restarts without b and 1 more"),
        (
            {},
            {"process": 2, "claim_on": {b"b": SLOT_CLAIM_REMOVAL}.get},
            "one restarts without c",
        ),
        ({"is_durable": False}, {"process": 2}, ""),
    ],
)
def test_key_loss_without_a_cause_is_reported(before, after, expected):
    checker = filled_checker(**before)
    checker.check_servers(4, [node_keys("a", **before | after)])
    assert failure_text(checker) == expected


@pytest.mark.parametrize(("kept", "expected"), [("ab", ""), ("ac", "one restarts without b")])
def test_power_failure_excuses_only_the_newest_keys_and_only_once(kept, expected):
    checker = filled_checker()
    checker.power_off("one")
    checker.check_servers(4, [node_keys(kept, process=2)])
    assert failure_text(checker) == expected
    checker.failures.clear()
    checker.check_servers(5, [node_keys("a", process=3)])
    assert failure_text(checker) == f"one restarts without {kept[1]}"


def test_kill_excuses_only_keys_written_since_the_aof_buffer_was_empty():
    checker = filled_checker()
    checker.check_servers(4, [node_keys("abcd", buffered=27)])
    checker.check_servers(5, [node_keys("ab", process=2)])
    assert failure_text(checker) == "one restarts without c"


def test_a_replica_may_lag_but_not_differ():
    checker, master = KeyLossChecker([]), node_keys("ab", place=("id", 9))
    checker.check_servers(1, [master, node_keys("a", name="two", place=("id", 5))])
    assert not checker.failures
    for time in (2, 3):
        checker.check_servers(time, [master, node_keys("a", name="two", place=("id", 9))])
    assert (
        failure_text(checker) == "one and two are at offset 9 of the same history but differ in b"
    )


def test_lagging_replica_is_compared_with_the_master_at_the_same_offset():
    checker = KeyLossChecker([])
    checker.check_servers(1, [node_keys("ab", place=("id", 9))])
    later = node_keys("abc", place=("id", 12))
    checker.check_servers(2, [later, node_keys("a", name="two", place=("id", 9), is_replica=True)])
    assert (
        failure_text(checker) == "one and two are at offset 9 of the same history but differ in b"
    )


def test_a_full_resync_may_remove_keys_but_not_change_values():
    checker = filled_checker(is_replica=True)
    checker.check_servers(4, [node_keys("ab", is_replica=True, place=("new", 0))], resynced="one")
    assert not checker.failures
    assert checker.copies[b"c"][0].removal == Removal("resync", history="new")
    changed = node_keys("", values={b"a": b"2"}, is_replica=True, place=("newer", 0))
    checker.check_servers(5, [changed], resynced="one")
    assert failure_text(checker) == "one has b'2' in a, which was set to b'1'"


@pytest.mark.parametrize(
    ("clocks", "expected"),
    [
        ([1, 2, 3, 4, 5], "one restarts without a"),
        ([1, 2, None, None, 5], ""),  # paused
        ([1, 2, -37, -36, -35], ""),  # set back
    ],
)
def test_power_failure_excuses_only_keys_too_recent_to_be_synced(clocks, expected):
    checker = KeyLossChecker([])
    for time, clock in enumerate(clocks, 1):
        checker.check_servers(time, [node_keys("a", clock=clock)])
    checker.power_off("one")
    checker.check_servers(6, [node_keys("", process=2)])
    assert failure_text(checker) == expected


def test_prolonged_missing_aof_is_reported():
    checker = KeyLossChecker([])
    for time in range(9):
        checker.check_servers(time, [node_keys("a", clock=time, is_durable=False)])
    assert failure_text(checker) == "one has had no append-only file for 5 s"


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("kind", "setup"),
    [(ClusterRun, ClusterSetup(node_timeout_ms=1000)), (SentinelRun, Setup(down_after_ms=1000))],
)
def test_later_failover_does_not_excuse_a_key_that_the_master_dropped(kind, setup):
    actions = (Action(3.0, "heal"), Action(4.0, "kill", "redis-1"))
    with closing(kind(Schedule(7, 10.0, setup, actions))) as run:
        planted = []

        def delete_key_on_heal(action):
            if action.do == "heal":
                client = run.lab.client("redis-1", decode_responses=True)
                planted.append(min(client.keys()))
                client.delete(*planted)

        report = run.run(delete_key_on_heal)
    assert report.failovers == 1
    assert report.failures[0].what == f"redis-1 drops {planted[0]}"
    assert [each.key for each in report.lost if each.reason == "unexplained"] == planted
