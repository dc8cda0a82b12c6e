"""Tests of what `ClusterLab` and `StackLab` report about a failover: masters, losses, outages."""

import pytest

from redislab import ClusterLab, StackLab


@pytest.mark.end_to_end
def test_cluster_attributes_lost_writes_to_the_replaced_master():
    with ClusterLab(seed=1, config={"cluster-node-timeout": "1000"}) as lab:
        old = lab.snapshot().owner(0)
        assert [term.node for term in lab.master_history(0)] == [old]
        writer = lab.writer(rate=50)
        lab.run_for(0.5)
        cut_at = lab.now
        for name in lab.nodes:
            if name != old:
                lab.cut(old, name)
        lab.run_for(0.5)
        lab.kill(old)
        lab.wait_until(lambda now: now.owner(0) not in ("", old), timeout=30, every=0.5)
        lab.run_for(2)
        writer.stop()
        first, second = lab.master_history(0)
        assert (first.node, second.node) == (old, lab.snapshot().owner(0))
        assert cut_at < first.until == second.since < lab.now
        assert {each.node for each in writer.lost()} == {old}


@pytest.fixture(scope="module")
def failed_over():
    """A stack whose only master was killed under load, with the load and the time of the kill."""
    with StackLab(seed=3, shards=1, replicas=1, sentinels=1, quorum=1, down_after_ms=1000) as lab:
        load = lab.load(rate=20, clients=1)
        lab.run_for(1)
        killed_at = lab.now
        lab.kill("redis-1")
        lab.wait_until(
            lambda now: set(now.shard("shard-1").targets.values()) == {"redis-2"}, timeout=30
        )
        lab.run_for(1)
        load.stop()
        yield lab, load, killed_at


def test_outage_impact_covers_the_failover_only(failed_over):
    lab, load, killed_at = failed_over
    impact = load.outage_impact(killed_at)
    assert impact.errors == len(load.failed) > 0
    assert 1.0 < impact.without_s < lab.now - killed_at
    afterward = load.outage_impact(lab.now - 0.5)
    assert (afterward.errors, afterward.lost) == (0, 0)
    assert afterward.without_s < 0.5


def test_proxy_targets_before_during_and_after_a_failover(failed_over):
    lab, _, killed_at = failed_over
    assert lab.targets("shard-1", 0.0, killed_at) == ["redis-1"]
    assert lab.targets("shard-1", killed_at, lab.now) == ["redis-1", "redis-2"]
    assert lab.targets("shard-1", lab.now, lab.now) == ["redis-2"]


def test_snapshot_finds_proxies_and_shards_by_name(failed_over):
    lab, _, _ = failed_over
    now = lab.snapshot()
    assert now.shard("shard-1").keys == lab.client("redis-2").dbsize() > 0
    assert now.proxy(lab.proxies[1]).name == "proxy-2"
    assert now.proxy("proxy-1").server("shard-1").name == "shard-1"
    with pytest.raises(KeyError, match="proxy-9"):
        now.proxy("proxy-9")
    with pytest.raises(KeyError, match="shard-9"):
        now.proxy("proxy-1").server("shard-9")
