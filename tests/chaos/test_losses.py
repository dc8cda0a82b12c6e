"""Chaos testing blames a failover for a lost write only if the new master never received it."""

import pytest

from redislab.chaos.keytracking import KeyLossChecker, NodeKeys, Removal
from redislab.chaos.losses import Evidence


def make_node_keys(name, keys, place, *, is_replica):
    values = dict.fromkeys(keys, b"1")
    return NodeKeys(name, 1, values, 0, place, is_replica, is_durable=True, claim_on={}.get)


@pytest.mark.parametrize(
    ("fork", "acknowledged", "reason"),
    [
        (100, 2.0, "asynchronous replication"),
        (100, 3.5, "split brain"),
        (200, 2.0, "unexplained"),  # the successor had read past the write, and lacks it
    ],
)
def test_failover_explains_a_loss_only_if_it_forked_before_the_write(fork, acknowledged, reason):
    checker = KeyLossChecker([])
    checker.check_servers(1.0, [make_node_keys("old", [], ("a", 100), is_replica=False)])
    copy = checker.add(2.0, "old", b"k", b"1")
    copy.is_written, copy.position = True, ("a", 100)
    checker.check_servers(2.5, [make_node_keys("new", [], ("a", fork), is_replica=True)])
    checker.check_servers(3.0, [make_node_keys("new", [], ("b", fork), is_replica=False)])
    checker.check_servers(
        4.0, [make_node_keys("old", [], ("b", 300), is_replica=True)], resynced="old"
    )
    evidence = Evidence(checker, was_moved=lambda _: True, is_stranded=lambda *_: False)
    lost = evidence.explain("k", acknowledged)
    assert (lost.node, lost.reason) == ("old", reason)
    assert evidence.explain("never stored", acknowledged).reason == "unexplained"


@pytest.mark.parametrize(
    ("history", "fork", "reason"),
    [
        ("b", 100, "asynchronous replication"),
        ("b", 200, "unexplained"),  # the replica had read past the key's arrival
        ("other", 100, "unexplained"),  # it was never this master's replica
    ],
)
def test_migrated_key_is_lost_when_its_old_master_replaces_its_new_one(history, fork, reason):
    checker = KeyLossChecker([])
    checker.check_servers(
        1.0, [make_node_keys(name, [], (name, 100), is_replica=False) for name in "ab"]
    )
    checker.add(2.0, "a", b"k", b"1").is_written = True
    checker.add(3.0, "b", b"k", b"1").position = ("b", 100)
    checker.remove(3.0, "a", b"k", Removal("migrated", "b"))
    checker.check_servers(4.0, [make_node_keys("a", [], (history, fork), is_replica=True)])
    checker.check_servers(5.0, [make_node_keys("a", [], ("promoted", fork), is_replica=False)])
    checker.remove(6.0, "b", b"k", Removal("claimed", "a", "promoted"))
    evidence = Evidence(checker, was_moved=lambda _: True, is_stranded=lambda *_: False)
    assert evidence.explain("k", 2.0).reason == reason
