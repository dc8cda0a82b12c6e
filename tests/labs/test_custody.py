"""The check that follows each key: it sees planted faults, and excuses only what is due."""

from contextlib import closing

import pytest

from redislab.chaos.clusterrun import ClusterRun
from redislab.chaos.custody import Custody, Holding
from redislab.chaos.schedule import Action, ClusterSetup, Schedule, Setup
from redislab.chaos.sentinelrun import SentinelRun


def holding(letters, **changes):
    """A master that has a key for each letter."""
    keys = {letter.encode() for letter in letters}
    master = Holding(
        "one", 1, keys, 0, ("id", 0), is_replica=False, is_durable=True, answers_for=bool
    )
    return master._replace(**changes)


def filled(**changes):
    """It got a at 1 s, b at 2 s and c at 3 s."""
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
        ({}, {"answers_for": b"c".__eq__}, "one drops c"),
        ({}, {"is_replica": True}, ""),
        ({}, {"process": 2}, "one starts again without b and 1 more"),
        ({"is_replica": True}, {"process": 2}, "one starts again without b and 1 more"),
        ({}, {"process": 2, "answers_for": b"c".__eq__}, "one starts again without c"),
        ({"answers_for": b"c".__eq__}, {"process": 2}, "one starts again without b and 1 more"),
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


def test_it_remembers_when_a_key_was_away():
    custody = filled(is_replica=True)
    for time, letters in [(4, "a"), (6, "ab"), (8, "a")]:
        custody.look(time, [holding(letters, is_replica=True)])
    assert [time for time in range(10) if custody.dropped("one", "b", before=time)] == [5, 6, 9]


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
