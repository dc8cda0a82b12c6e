"""Every kind of lab is ready when its constructor returns, and again after `Faults.heal`."""

from itertools import product

import pytest
import redis

from redislab import ClusterLab, ReplicationLab, RingLab, SentinelLab, StackLab, labs
from redislab.deployment import Faults
from redislab.deployment.topologies import TOPOLOGIES, with_defaults
from redislab.labs.core.readiness import wait_for_start
from redislab.worlds.real.ports import free_port
from tests.tiers import sweep

LABS = [getattr(labs, name) for name in labs.__all__ if name.endswith("Lab") and name != "Lab"]
TOPOLOGY_BY_LAB = {each.lab_class: name for name, each in TOPOLOGIES.items()}


def cases():
    """Return each lab in each world. In CI, each real-time probe runs on real Redis."""
    always = [
        *product(LABS, ["sim"]),
        *product([ReplicationLab, SentinelLab, ClusterLab, RingLab], ["redis"]),
        (SentinelLab, "live"),
    ]
    for case in sweep(product(LABS, ["sim", "live", "redis"]), always):
        kind, world = case.values
        needs = {"sim": [], "live": ["integration"], "redis": ["redis"]}[world]
        needs += ["nutcracker"] * (world == "redis" and kind in {RingLab, StackLab})
        marks = [*case.marks, *(getattr(pytest.mark, name) for name in needs)]
        yield pytest.param(kind, world, marks=marks, id=f"{kind.__name__}-{world}")


def start(kind, world):
    return kind(world, **with_defaults(TOPOLOGY_BY_LAB[kind], {}))


def named(lab, *prefixes):
    return [name for name in lab.nodes if name.startswith(prefixes)]


def replication_info(lab):
    infos = []
    for name in named(lab, "redis", "cache"):
        with lab.client(name) as client:
            infos.append(client.info("replication"))
    return infos


def assert_ready(lab):
    """Ask the nodes themselves, once and without waiting."""
    infos = replication_info(lab)
    replicas = [each for each in infos if each["role"] == "slave"]
    listed = [each[f"slave{n}"] for each in infos for n in range(each["connected_slaves"])]
    assert [each["state"] for each in listed] == ["online"] * len(replicas)
    for each in replicas:
        assert each["master_link_status"] == "up"
        assert lab.world == "sim" or each["slave_repl_offset"] > 0
    sentinels = named(lab, "sentinel")
    for name in sentinels:
        with lab.client(name, decode_responses=True) as client:
            masters = client.sentinel_masters()
            seen = [each for service in masters for each in client.sentinel_slaves(service)]
        assert {each["num-other-sentinels"] for each in masters.values()} == {len(sentinels) - 1}
        assert [bool(each["runid"]) for each in seen] == [True] * len(replicas)
        assert lab.world == "sim" or {each["flags"] for each in seen} == {"slave"}
    for name in [*named(lab, "proxy"), *([None] if not hasattr(lab, "caches") else lab.nodes)]:
        with lab.client(name) as client:
            assert all(client.set(f"{number}:key", 1) for number in range(12))


@pytest.mark.parametrize(("kind", "world"), list(cases()))
def test_lab_is_ready_when_new_and_when_healed(kind, world):
    with start(kind, world) as lab:
        assert_ready(lab)
        faults = Faults(lab)
        faults.crash(named(lab, "redis", "cache")[-1])
        for name in named(lab, "sentinel", "proxy")[:1]:
            faults.crash(name)
        faults.heal()
        assert_ready(lab)


@pytest.mark.parametrize("kind", LABS)
def test_lab_is_not_ready_while_any_kind_of_node_is_down_and_heal_does_not_wait_for_it(kind):
    with start(kind, "sim") as lab:
        lab.wait_until_ready(0)
        for name in {name.split("-")[0]: name for name in lab.nodes}.values():
            lab.kill(name)
            before = lab.now
            lab.heal()
            assert lab.now == before
            with pytest.raises(TimeoutError):
                lab.wait_until_ready(0)
            lab.restart(name)
            lab.wait_until_ready()


def test_ring_is_not_ready_while_a_shard_is_ejected():
    with RingLab() as lab:
        shard = lab.owner("key")
        lab.kill(shard)
        with pytest.raises(redis.ResponseError):
            lab.client().get("key")
        lab.restart(shard)
        lab.wait_until_ready()
        lab.client().set("key", 1)
        assert lab.client(shard).get("key") == b"1"


def test_cluster_is_ready_without_a_removed_node_and_once_a_new_epoch_has_spread():
    with ClusterLab() as lab:
        lab.remove("redis-6")
        assert lab.cli("CLUSTER BUMPEPOCH", "redis-1") == "BUMPED 7"
        lab.wait_until_ready()
        assert lab.cli("CLUSTER BUMPEPOCH", "redis-2") == "BUMPED 8"


@pytest.mark.parametrize("world", ["live", pytest.param("redis", marks=pytest.mark.redis)])
@pytest.mark.integration
def test_replica_whose_link_is_up_but_carries_nothing_is_not_ready(world):
    with ReplicationLab(world, replicas=2, chain=True) as lab:
        _, second, third = lab.nodes
        lab.cut(second, third)
        assert lab.snapshot().linked
        with pytest.raises(TimeoutError):
            lab.wait_until_ready(0.2)
        lab.repair()
        assert_ready(lab)


@pytest.mark.integration
def test_new_lab_only_warns_if_its_sentinel_cannot_reach_a_replica():
    config = {"replica-announce-port": free_port()}
    with SentinelLab("live", replicas=1, sentinels=1, quorum=1, config=config, ready=False) as lab:
        lab.wait_until(lambda now: now.settled, 60, every=0.25)
        with pytest.warns(UserWarning, match="can't reach each other"):
            wait_for_start(lab, 0.2)
