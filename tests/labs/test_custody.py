"""The chaos key loss checker detects injected losses and accepts only legitimate ones."""

from contextlib import closing

import pytest

from redislab.chaos.clusterrun import ClusterRun
from redislab.chaos.custody import Custody, Holding, Removal
from redislab.chaos.schedule import Action, ClusterSetup, Schedule, Setup
from redislab.chaos.sentinelrun import SentinelRun

CLAIM = Removal("claimed", "two")


def holding(letters, **changes):
    """Return the state of a master with one key per letter."""
    values = {letter.encode(): b"1" for letter in letters}
    master = Holding(
        "one", 1, values, 0, ("id", 0), is_replica=False, is_durable=True, claim_on={}.get
    )
    return master._replace(**changes)


def filled(**changes):
    """Return a checker that saw key a appear at 1 s, b at 2 s and c at 3 s."""
    custody = Custody([])
    for count in (1, 2, 3):
        custody.look(count, [holding("abc"[:count], **changes)])
    return custody


def told(custody):
    return "; ".join(failure.what for failure in custody.failures)


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ({}, {}, "one drops b and 1 more"),
        ({}, {"is_replica": True}, "one drops b and 1 more"),
        ({"is_replica": True}, {}, "one drops b and 1 more"),
        ({}, {"process": 2}, "one starts again without b and 1 more"),
        ({"is_replica": True}, {"process": 2}, "one starts again without b and 1 more"),
        ({}, {"process": 2, "claim_on": {b"b": CLAIM}.get}, "one starts again without c"),
        ({"is_durable": False}, {"process": 2}, ""),
    ],
)
def test_keys_go_only_with_a_cause(before, after, expected):
    custody = filled(**before)
    custody.look(4, [holding("a", **before | after)])
    assert told(custody) == expected


@pytest.mark.parametrize(("kept", "expected"), [("ab", ""), ("ac", "one starts again without b")])
def test_a_power_failure_takes_only_the_newest_keys_and_only_once(kept, expected):
    custody = filled()
    custody.power_off("one")
    custody.look(4, [holding(kept, process=2)])
    assert told(custody) == expected
    custody.failures.clear()
    custody.look(5, [holding("a", process=3)])
    assert told(custody) == f"one starts again without {kept[1]}"


def test_a_kill_takes_only_what_has_come_since_the_buffer_was_empty():
    custody = filled()
    custody.look(4, [holding("abcd", buffered=27)])
    custody.look(5, [holding("ab", process=2)])
    assert told(custody) == "one starts again without c"


def test_a_replica_may_lag_but_not_differ():
    custody, master = Custody([]), holding("ab", place=("id", 9))
    custody.look(1, [master, holding("a", name="two", place=("id", 5))])
    assert not custody.failures
    for time in (2, 3):
        custody.look(time, [master, holding("a", name="two", place=("id", 9))])
    assert told(custody) == "one and two are at offset 9 of one history, but differ in b"


def test_a_lagging_replica_is_compared_with_what_its_master_had_then():
    custody = Custody([])
    custody.look(1, [holding("ab", place=("id", 9))])
    later = holding("abc", place=("id", 12))
    custody.look(2, [later, holding("a", name="two", place=("id", 9), is_replica=True)])
    assert told(custody) == "one and two are at offset 9 of one history, but differ in b"


def test_a_full_resync_may_remove_keys_but_not_change_values():
    custody = filled(is_replica=True)
    custody.look(4, [holding("ab", is_replica=True, place=("new", 0))], resynced="one")
    assert not custody.failures
    assert custody.copies[b"c"][0].removal == Removal("resync", history="new")
    changed = holding("", values={b"a": b"2"}, is_replica=True, place=("newer", 0))
    custody.look(5, [changed], resynced="one")
    assert told(custody) == "one has b'2' in a, which was set to b'1'"


@pytest.mark.parametrize(
    ("clocks", "expected"),
    [
        ([1, 2, 3, 4, 5], "one starts again without a"),
        ([1, 2, None, None, 5], ""),  # paused
        ([1, 2, -37, -36, -35], ""),  # set back
    ],
)
def test_a_power_failure_takes_only_keys_that_there_was_no_time_to_sync(clocks, expected):
    custody = Custody([])
    for time, clock in enumerate(clocks, 1):
        custody.look(time, [holding("a", clock=clock)])
    custody.power_off("one")
    custody.look(6, [holding("", process=2)])
    assert told(custody) == expected


def test_a_server_may_not_stay_without_an_append_only_file():
    custody = Custody([])
    for time in range(9):
        custody.look(time, [holding("a", clock=time, is_durable=False)])
    assert told(custody) == "one has had no append-only file for 5 s"


@pytest.mark.parametrize(
    ("kind", "setup"),
    [(ClusterRun, ClusterSetup(node_timeout_ms=1000)), (SentinelRun, Setup(down_after_ms=1000))],
)
def test_a_later_failover_is_no_excuse_for_what_a_master_has_dropped(kind, setup):
    actions = (Action(3.0, "heal"), Action(4.0, "kill", "redis-1"))
    with closing(kind(Schedule(7, 10.0, setup, actions))) as run:
        planted = []

        def plant(action):
            if action.do == "heal":
                client = run.lab.client("redis-1", decode_responses=True)
                planted.append(min(client.keys()))
                client.delete(*planted)

        report = run.run(plant)
    assert report.failovers == 1
    assert report.failures[0].what == f"redis-1 drops {planted[0]}"
    assert [each.key for each in report.lost if each.reason == "unexplained"] == planted
