"""A failover explains a loss only if the write had not reached the successor."""

import pytest

from redislab.chaos.custody import Custody, Holding
from redislab.chaos.losses import Evidence


def server(name, keys, place, *, is_replica):
    values = dict.fromkeys(keys, b"1")
    return Holding(name, 1, values, 0, place, is_replica, is_durable=True, claim_on={}.get)


@pytest.mark.parametrize(
    ("fork", "acknowledged", "reason"),
    [
        (100, 2.0, "asynchronous replication"),
        (100, 3.5, "split brain"),
        (200, 2.0, "unexplained"),  # the successor had read past the write, and lacks it
    ],
)
def test_a_failover_is_held_against_the_position_of_the_write(fork, acknowledged, reason):
    custody = Custody([])
    custody.look(1.0, [server("old", [], ("a", 100), is_replica=False)])
    copy = custody.add(2.0, "old", b"k", b"1")
    copy.is_written, copy.position = True, ("a", 100)
    custody.look(2.5, [server("new", [], ("a", fork), is_replica=True)])
    custody.look(3.0, [server("new", [], ("b", fork), is_replica=False)])
    custody.look(4.0, [server("old", [], ("b", 300), is_replica=True)], resynced="old")
    evidence = Evidence(custody, was_moved=lambda _: True, is_stranded=lambda *_: False)
    lost = evidence.explain("k", acknowledged)
    assert (lost.node, lost.reason) == ("old", reason)
    assert evidence.explain("never stored", acknowledged).reason == "unexplained"
