"""Build recommended plans in a lab, break them, and compare the outage and loss with the plan."""

from itertools import pairwise

import pytest
import redis

from redislab import ClusterLab, ReplicationLab, SentinelLab, SingleLab, StackLab
from redislab.choosing import recommend
from redislab.ring import Ring

SHOP = recommend()
REAL_FAILOVER = [pytest.mark.redis]
REAL_REPEAT = [pytest.mark.redis, pytest.mark.exhaustive]


def sentinel_lab(plan, lab_class=SentinelLab, **options):
    """Start a lab with the settings that the plan prints."""
    sentinel = {name: value.split()[-1] for name, value in plan.config["sentinel.conf"].items()}
    return lab_class(
        replicas=int(plan["replicas"]),
        sentinels=int(plan["sentinels"]),
        quorum=int(sentinel["sentinel monitor"]),
        down_after_ms=int(sentinel["sentinel down-after-milliseconds"]),
        failover_timeout_ms=int(sentinel["sentinel failover-timeout"]),
        config=plan.config["redis.conf"],
        **options,
    )


def longest_gap(writes, until):
    """Return the longest time without an acknowledged write."""
    return max(b - a for a, b in pairwise([*(write.ended for write in writes), until]))


def check_outage(lab, writer, plan, promised):
    """Stop the writer once it has recovered. Only virtual time can bound how long that takes."""
    now = lab.now
    lab.wait_until(lambda _: writer.acknowledged[-1].sent > now, timeout=60)
    writer.stop()
    outage = longest_gap(writer.acknowledged, lab.now)
    assert outage > plan["down_after_s"] - 1
    assert lab.world != "sim" or outage <= promised.down_s


@pytest.mark.end_to_end
@pytest.mark.parametrize("world", ["sim", pytest.param("redis", marks=REAL_FAILOVER)])
def test_killing_the_shops_master_costs_what_the_plan_promised(world):
    plan = SHOP.best
    _, promised, _ = plan.failures
    with sentinel_lab(plan, world=world, seed=1) as lab:
        master = lab.master
        for replica in lab.replicas:
            lab.delay(master, replica, plan["lag_s"] * 0.8)
        writer = lab.writer(rate=SHOP.needs["writes"])
        lab.run_for(1)
        # The cut discards what is still in flight, as the loss of a machine does.
        lab.partition([master, "sentinel-1"])
        lab.kill(master)
        lab.kill("sentinel-1")
        lab.run_for(promised.down_s + 1)
        check_outage(lab, writer, plan, promised)
        assert lab.master != master
        lost = len(writer.lost())
        assert lost <= promised.lost
        assert world != "sim" or lost > promised.lost / 2


@pytest.mark.end_to_end
@pytest.mark.parametrize("world", ["sim", pytest.param("redis", marks=REAL_REPEAT)])
def test_partitioning_the_shops_master_costs_what_the_plan_promised(world):
    plan = SHOP.best
    *_, promised = plan.failures
    with sentinel_lab(plan, world=world, seed=1) as lab:
        stranded = lab.writer(rate=SHOP.needs["writes"])
        majority = lab.writer(rate=10, at="other-client")
        lab.run_for(1)
        lab.partition([lab.master, "sentinel-1", "client"])
        lab.run_for(promised.down_s + 1)
        stranded.stop()
        check_outage(lab, majority, plan, promised)
        lab.heal()
        lab.wait_until(lambda now: len(now.masters) == 1, timeout=60, every=1)
        lost = len(stranded.lost())
        assert 0 < lost <= promised.lost <= SHOP.needs["lost_writes"]
        assert world != "sim" or lost > promised.lost / 2


@pytest.mark.redis
def test_promoted_master_refuses_writes_until_the_second_replica_follows_it():
    config = SHOP.best.config["redis.conf"]
    with ReplicationLab(world="redis", replicas=2, config=config) as lab:
        first, second = lab.replicas
        lab.kill(lab.master)
        lab.cli("REPLICAOF NO ONE", first)
        with pytest.raises(redis.ResponseError, match="NOREPLICAS"):
            lab.client(first).set("city", "Paris")
        lab.cli(f"REPLICAOF {first.host} {first.port}", second)
        lab.wait_until(lambda _: lab.cli("SET city Paris", first) == "OK", timeout=30)


def test_cluster_plan_keeps_its_promise_in_a_partition():
    plan = recommend(writes=30, lost_writes=100, budget=1000)["cluster"]
    *_, promised = plan.failures
    config = dict(plan.config["redis.conf"])
    timeout_ms = int(config.pop("cluster-node-timeout"))
    with ClusterLab(masters=int(plan["masters"]), node_timeout_ms=timeout_ms, config=config) as lab:
        master = lab.owner("city")
        [replica] = lab.replicas_of(master)
        lab.partition([master, "client"])
        began, accepted = lab.now, 0
        while lab.cli("SET city Paris", master) == "OK":
            accepted += 1
            assert accepted <= promised.lost
            lab.run_for(1 / plan["exposed_writes"])
        assert accepted > promised.lost / 2
        lab.run_for(began + promised.down_s - lab.now)
        assert lab.client(replica, at="other-client").set("city", "Lyon")


@pytest.mark.parametrize("world", ["sim", pytest.param("redis", marks=pytest.mark.exhaustive)])
def test_cluster_without_replicas_loses_only_the_dead_masters_slots(world):
    plan = recommend(lost_writes="any", outage_s="1 h")["cluster_cache"]
    config = dict(plan.config["redis.conf"])
    timeout_ms = int(config.pop("cluster-node-timeout"))
    with ClusterLab(world, replicas=0, node_timeout_ms=timeout_ms, config=config) as lab:
        dead, other = lab.owner("a"), lab.owner("b")
        assert dead != other
        lab.kill(dead)
        lab.run_for(2 * plan["timeout_s"])
        assert lab.cli("SET b 1", other) == "OK"
        lab.restart(dead)
        lab.run_for(plan["crash_down_s"] - plan["restart_s"])
        assert lab.cli("SET a 1", dead) == "OK"


def test_proxy_plan_spreads_similar_keys():
    pool = recommend()["proxy"].config["nutcracker.yml"]
    servers = [f"shard-{number}" for number in (1, 2, 3)]
    ring = Ring(servers, hash=pool["hash:"])
    shares = ring.counts(f"user:{number}" for number in range(100))
    assert min(shares[name] for name in servers) > 20


@pytest.mark.end_to_end
def test_proxy_over_sentinel_plan_keeps_its_promise_when_a_master_dies():
    plan = recommend(writes=20, outage_s=15, budget=1000)["proxy_sentinel"]
    _, promised, _ = plan.failures
    with sentinel_lab(plan, StackLab, shards=int(plan["shards"])) as lab:
        writer = lab.writer(rate=20)
        lab.run_for(1)
        killed_at = lab.now
        lab.kill(lab.master(lab.shards[0]))
        lab.run_for(promised.down_s + 1)
        writer.stop()
        outage = max(write.ended for write in writer.failed) - killed_at
        assert plan["down_after_s"] - 1 < outage <= promised.down_s
        assert len(writer.lost()) <= promised.lost


@pytest.mark.redis
@pytest.mark.parametrize("lost_writes", [0, "any"])
def test_real_redis_accepts_the_settings_of_every_mode(lost_writes):
    for plan in recommend(lost_writes=lost_writes).plans:
        with SingleLab(world="redis", config=plan.config["redis.conf"]) as lab:
            maxmemory = int(lab.client().config_get("maxmemory")["maxmemory"])
            assert maxmemory == pytest.approx(plan["maxmemory_gb"] * 1e9, abs=2**20)
