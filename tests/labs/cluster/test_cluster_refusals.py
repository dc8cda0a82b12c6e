"""`ClusterLab` rejects impossible changes with a helpful message and leaves the cluster intact."""

from dataclasses import replace

import pytest
import redis

from redislab import ClusterLab
from redislab.labs.scenarios.actions import Action


@pytest.fixture
def lab():
    with ClusterLab(node_timeout_ms=1000) as lab:
        yield lab


@pytest.fixture(scope="module")
def unchanged_lab():
    with ClusterLab() as lab:
        yield lab


@pytest.mark.parametrize(
    ("method", "arguments", "advice"),
    [
        ("reshard", ("redis-4", 10), "redis-4 is a replica.*name its master, redis-1"),
        ("reshard", ("redis-1", 10, "redis-5"), "cannot give slots: name its master, redis-2"),
        ("reshard", ("redis-1", 10, "redis-1"), "both source and target"),
        ("reshard", ("redis-1", [20_000]), "from 0 to 16383, not 20000"),
        ("reshard", ("redis-1", 20_000), "1 to 10,923 slots, not 20,000.*a list"),
        ("reshard", ("redis-1", [5]), "already owns slot 5"),
        ("reshard", ("redis-2", [5], "redis-3"), "belongs to redis-1, not to redis-3"),
        ("reshard", ("redis-1", "10"), "such as 100"),
        ("reshard", ("redis-1", 1.5), "such as 100"),
        ("owner", (20_000,), "from 0 to 16383"),
        ("rebalance", ([1, 2, 3],), "weights must be a dict"),
        ("failover", ("redis-4", "forse"), "'force', 'takeover' or omitted"),
        ("add_replica", ("redis-4",), "name its master, redis-1"),
    ],
)
def test_a_wrong_argument_changes_nothing(unchanged_lab, method, arguments, advice):
    lab = unchanged_lab
    with pytest.raises((ValueError, TypeError), match=advice):
        getattr(lab, method)(*arguments)
    assert len(lab.nodes) == 6
    assert lab.topology().migrations() == ()
    assert not any(action.code() for action in lab.scenario().actions)


def test_invalid_timeout_leaves_no_slot_migrating(lab):
    with pytest.raises(ValueError, match=r"^timeout must be a"):
        lab.reshard("redis-1", 3, timeout=-1)
    assert lab.topology().migrations() == ()


def test_rejected_failover_suggests_a_fix(lab):
    with pytest.raises(redis.ResponseError, match=r"lab.replicas_of\('redis-1'\)"):
        lab.failover("redis-1")
    lab.kill("redis-1")
    lab.kill("redis-5")
    lab.run_for(0.5)
    with pytest.raises(redis.ResponseError, match="how='force'"):
        lab.failover("redis-4")
    with pytest.raises(redis.ConnectionError, match="redis-5 is not running"):
        lab.failover("redis-5")


def test_a_dead_master_can_be_removed_once_it_is_replaced(lab):
    lab.kill("redis-1")
    with pytest.raises(ValueError, match="is unreachable, so it cannot take slots"):
        lab.reshard("redis-1", 1)
    with pytest.raises(ValueError, match="is unreachable, so it cannot get a replica"):
        lab.add_replica("redis-1")
    with pytest.raises(ValueError, match="still has slots"):
        lab.remove("redis-1")
    lab.run_for(5)
    lab.remove("redis-1")
    assert not any("redis-1" in each.sights for each in lab.topology().members)
    with pytest.raises(ValueError, match="has been removed"):
        lab.remove("redis-1")


def test_add_master_is_rejected_if_the_node_could_not_join(lab):
    lab.remove("redis-4")
    lab.restart("redis-4")
    with pytest.raises(ValueError, match="redis-4 is not in the cluster"):
        lab.add_master()
    assert len(lab.nodes) == 6
    with ClusterLab(ready=False) as unformed, pytest.raises(ValueError, match="no cluster to join"):
        unformed.add_master()


@pytest.mark.end_to_end
def test_a_scenario_replays_every_change(lab):
    lab.writer(rate=20)
    new = lab.add_master()
    replica = lab.add_replica(new)
    lab.reshard(new, 5)
    lab.rebalance({new: 0.002})
    lab.failover(replica)
    lab.run_for(2)
    lab.kill(new)
    lab.remove(new)
    lab.cut("redis-1", "redis-4")
    lab.pause("redis-5")
    lab.kill("redis-6")
    lab.restart("redis-6")
    lab.run_for(1)
    with ClusterLab.from_scenario(lab.scenario().to_json()) as replayed:
        assert replayed.events == lab.events
        assert replayed.topology().slot_ranges() == lab.topology().slot_ranges()


@pytest.mark.end_to_end
def test_replay_tolerates_an_action_that_was_recorded_as_refused(lab):
    lab.run_for(1)
    refused = Action(lab.now, "reshard", "redis-4", options={"slots": 1}, refused="only masters")
    with ClusterLab.from_scenario(replace(lab.scenario(), actions=(refused,))) as replayed:
        assert replayed.topology().slot_ranges() == lab.topology().slot_ranges()
