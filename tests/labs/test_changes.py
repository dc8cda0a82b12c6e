"""Nodes and settings of a running lab can change, as on real Redis, and the changes replay."""

import json

import pytest
import redis

from redislab import ReplicationLab, SentinelLab, SingleLab, StackLab
from redislab.labs.scenarios.scenario import Scenario
from redislab.worlds.address_plans import LOOPBACK, using_plan

WORLDS = ["sim", pytest.param("redis", marks=[pytest.mark.redis, pytest.mark.exhaustive])]
FAST_FAILOVER = {"down_after_ms": 1000, "failover_timeout_ms": 5000}


def directive(lab, node, name):
    return lab.client(node, decode_responses=True).config_get(name)[name]


@pytest.mark.parametrize("world", ["sim", pytest.param("redis", marks=pytest.mark.redis)])
def test_settings_reach_new_and_restarted_nodes_but_not_dead_ones(world):
    with SentinelLab(world, replicas=1, sentinels=2, ready=False) as lab:
        lab.kill("sentinel-2")
        missed = lab.configure({"min-replicas-to-write": 3}, quorum=1, down_after_ms=7000)
        assert missed == ["sentinel-2"]
        for name in ("redis-2", "sentinel-1", "sentinel-2"):
            lab.restart(name)
        assert (lab.add_replica().name, lab.add_sentinel().name) == ("redis-3", "sentinel-3")
        settings = [(each.quorum, each.down_after_ms) for each in lab.snapshot().sentinels]
        assert settings == [(1, 7000), (2, 30_000), (1, 7000)]
        assert {directive(lab, each, "min-replicas-to-write") for each in lab.servers} == {"3"}
        with pytest.raises(redis.ResponseError, match="NOREPLICAS"):
            lab.client().set("a", 1)


@pytest.mark.end_to_end
@pytest.mark.parametrize("world", WORLDS)
def test_added_nodes_take_over_after_the_original_ones_are_removed(world):
    with SentinelLab(world, replicas=1, sentinels=2, **FAST_FAILOVER) as lab:
        lab.add_replica()
        lab.add_sentinel()
        lab.wait_until_ready()
        assert lab.remove("redis-2") == lab.remove("sentinel-1") == []
        lab.wait_until_ready()
        now = lab.snapshot()
        assert [(each.replicas, each.others) for each in now.sentinels] == [(1, 1), (1, 1)]
        lab.kill("redis-1")
        lab.wait_until(lambda now: now.master_name == "redis-3", timeout=60, every=0.5)
        lab.remove("redis-1")
        assert [term.node for term in lab.master_history()] == ["redis-1", "redis-3"]


def test_proxies_of_a_stack_follow_a_failover_to_an_added_replica():
    with StackLab(proxies=1, shards=2, replicas=0, sentinels=1, quorum=1, **FAST_FAILOVER) as lab:
        replica = lab.add_replica("redis-2")
        lab.add_sentinel()
        lab.remove("sentinel-1")
        lab.wait_until_ready()
        lab.kill("redis-2")
        target = {"proxy-1": replica.name}
        lab.wait_until(lambda now: now.shard("shard-2").targets == target, timeout=60, every=0.5)
        lab.remove("redis-2")
        assert lab.members("shard-2") == [replica]
        assert Scenario.from_json(lab.scenario().to_json()).actions[-1].do == "remove"


def test_master_and_last_sentinel_cannot_be_removed():
    with SentinelLab(replicas=0, sentinels=1, quorum=1) as lab:
        with pytest.raises(ValueError, match="redis-1 is a master"):
            lab.remove("redis-1")
        with pytest.raises(ValueError, match="the only Sentinel"):
            lab.remove("sentinel-1")
        assert "remove" not in [each.do for each in lab.actions]


def test_removed_replica_leaves_the_snapshot_until_it_restarts():
    with ReplicationLab(replicas=2, chain=True) as lab:
        for name, reason in (
            ("redis-6379", "is the master"),
            ("redis-6380", "replicas of its own"),
        ):
            with pytest.raises(ValueError, match=reason):
                lab.remove(name)
        lab.remove("redis-6381")
        lab.repair()
        assert [each.name for each in lab.replicas] == ["redis-6380"]
        lab.restart("redis-6381")
        assert len(lab.snapshot().nodes) == 3


def test_rejected_setting_is_not_remembered():
    with ReplicationLab(replicas=0) as lab:
        with pytest.raises(redis.ResponseError, match="maxmemory"):
            lab.configure({"maxmemory": "much"})
        assert directive(lab, lab.add_replica(), "maxmemory") == "0"


def test_changes_replay_exactly_from_a_file_of_version_3():
    with using_plan(LOOPBACK), SentinelLab(replicas=1, **FAST_FAILOVER) as lab:
        assert json.loads(lab.scenario().to_json())["version"] == 1
        lab.configure({"min-replicas-to-write": 1}, quorum=3)
        lab.kill(lab.add_sentinel())
        lab.cut(lab.add_replica(), "redis-1")
        lab.remove("sentinel-4")
        lab.run_for(2)
        text = lab.scenario().to_json()
        assert json.loads(text)["version"] == 3
        with SentinelLab.from_scenario(text) as again:
            assert again.journal.to_json() == lab.journal.to_json()


def test_exported_code_repeats_a_change():
    with SingleLab() as lab:
        lab.configure({"maxmemory": "2mb"})
        assert "lab.configure(config={'maxmemory': '2mb'})" in lab.scenario().code()
