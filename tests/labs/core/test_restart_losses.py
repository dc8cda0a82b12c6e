"""Writes that a restart loses, and how the labs explain them."""

import pytest

from redislab import ClusterLab, SentinelLab
from redislab.labs.core.lost_writes import MasterTerm, Restart, describe_losses, explain_loss
from redislab.labs.core.writer import Write
from tests.tiers import sweep

FAILOVER = [MasterTerm(0, "a", 12, "b"), MasterTerm(10, "b")]
EMPTY = float("-inf")


@pytest.mark.parametrize(
    ("at", "restart", "sentence"),
    [
        (5, Restart(6, "a", "process crash", EMPTY), "It vanished when the master, a, restarted"),
        (5, Restart(20, "b", "process crash", EMPTY), "It vanished when the master, b, restarted"),
        (5, Restart(6, "a", "power failure", 4), "It vanished when the master, a, restarted after"),
        (3, Restart(6, "a", "power failure", 4), "It hadn't reached b"),  # it was on disk
        (7, Restart(6, "a", "process crash", EMPTY), "It hadn't reached b"),
        (5, Restart(6, "b", "process crash", EMPTY), "It hadn't reached b"),  # still a replica
        (5, Restart(11, "a", "process crash", EMPTY), "It hadn't reached b"),  # already replaced
        (11, Restart(20, "b", "process crash", EMPTY), "It went to a when b was already"),
    ],
)
def test_restart_explains_only_what_a_master_forgot(at, restart, sentence):
    write = Write("k", 0, at, at, acknowledged=True, node="a")
    assert describe_losses([explain_loss(write, FAILOVER, [restart])]).startswith(sentence)


@pytest.mark.parametrize("world", ["sim", pytest.param("redis", marks=pytest.mark.redis)])
def test_master_that_restarts_before_a_failover_loses_its_writes(world):
    with SentinelLab(world, replicas=1, sentinels=1, quorum=1) as lab:
        writer = lab.writer(rate=20)
        lab.wait_until(lambda _: len(writer.acknowledged) >= 5, timeout=30)
        writer.stop()
        lab.kill("redis-1")
        lab.restart("redis-1")
        lab.wait_until(lambda now: now.master.info.get("loading") == 0, timeout=30)
        causes = [(each.reason, each.successor) for each in writer.lost()]
        assert causes == [("process crash", "redis-1")] * len(writer.acknowledged)


@pytest.mark.end_to_end
@pytest.mark.parametrize("persists", sweep([False, True], always=[False]))
def test_cluster_master_that_restarts_loses_what_it_had_not_saved(persists):
    with ClusterLab(replicas=0, config={"appendonly": "yes" if persists else "no"}) as lab:
        writer = lab.writer(rate=50)
        lab.run_for(1.5)
        writer.stop()
        if persists:
            lab.power_off("redis-1", unsynced_fraction=0.0)
        else:
            lab.kill("redis-1")
        lab.restart("redis-1")
        lab.wait_until(lambda now: now.ok, timeout=30)
        reason = "power failure" if persists else "process crash"
        assert {(each.reason, each.successor) for each in writer.lost()} == {(reason, "redis-1")}
