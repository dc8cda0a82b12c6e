"""Tests of `ReplicationLab`, and of the lessons' read scaling and link outage experiments."""

import pytest
import redis

from redislab import ReplicationLab
from redislab.experiments.manual_failover import wait_for_replication
from redislab.experiments.replica_outage import outage
from redislab.labs.replication.router import mixed_load
from redislab.labs.replication.writer import FixedWriter
from redislab.worlds.sim import NetworkSettings, Work
from tests.waiting import until

WORLDS = ["sim", "live", pytest.param("redis", marks=pytest.mark.redis)]
SHORT_TIMEOUT_CONFIG = {
    "repl-backlog-size": "128kb",
    "repl-timeout": 2,
    "repl-ping-replica-period": 1,
}


@pytest.fixture(params=WORLDS)
def lab(request):
    with ReplicationLab(request.param, replicas=2, seed=7) as lab:
        yield lab


def wait_until_in_sync(lab):
    return lab.wait_until(lambda now: now.in_sync, timeout=15)


def test_replicas_receive_writes_and_are_read_only(lab):
    master, *replicas = lab.nodes.values()
    assert lab.master == master
    assert lab.replicas == replicas
    lab.client(decode_responses=True).set("city", "Paris")
    wait_until_in_sync(lab)
    for node in replicas:
        assert lab.client(node, decode_responses=True).get("city") == "Paris"
        with pytest.raises(redis.exceptions.ReadOnlyError, match="read only replica"):
            lab.client(node).set("city", "London")


def test_router_writes_to_the_master_and_reads_round_robin_from_replicas(lab):
    router = lab.router(decode_responses=True)
    for number in range(6):
        router.set(f"key:{number}", number)
    wait_until_in_sync(lab)
    assert [router.get(f"key:{number}") for number in range(6)] == list("012345")
    assert router.sent == {"master": 6, "replica 1": 3, "replica 2": 3}
    for node in lab.replicas:
        lab.kill(node)
    assert router.get("key:1") == "1"
    assert router.sent["master"] == 7
    router.close()


def test_snapshot_lists_active_cuts_and_delays(lab):
    master, first, second = lab.nodes
    lab.cut(master, first)
    lab.cut(master, second, f"{second}->{master}")
    lab.delay(master, second, 0.05)
    snapshot = lab.snapshot()
    assert set(snapshot.cuts) == {(master, first), (first, master), (second, master)}
    assert snapshot.delays == ((master, second, 0.05),)
    lab.heal()
    snapshot = lab.snapshot()
    assert snapshot.cuts == ()
    assert snapshot.delays == ()


def test_promote_follow_and_add_replica_change_the_topology(lab):
    master, first, second = lab.nodes.values()
    lab.client().set("city", "Paris")
    wait_until_in_sync(lab)
    lab.promote(first)
    assert lab.snapshot().follower(second).master == master.name
    lab.follow(first, master)
    third = lab.add_replica(of=second)
    lab.wait_until_ready()
    assert lab.snapshot().follower(third).master == second.name
    assert lab.client(third).get("city") == b"Paris"
    assert lab.snapshot().to_dict()["master"] == master.name


def test_repair_undoes_all_faults(lab):
    master, first, second = lab.nodes
    lab.cut(master, first)
    lab.pause(second)
    lab.kill(first)
    lab.repair()
    snapshot = lab.snapshot()
    assert snapshot.linked
    assert snapshot.cuts == ()
    assert {node.state for node in snapshot.nodes} == {"running"}


def test_write_for_writes_at_the_requested_rate(lab):
    before = lab.snapshot().node(lab.master).info["master_repl_offset"]
    began = lab.now
    steps = []
    count = lab.write_for(1.0, 50_000, on_step=lambda: steps.append(lab.now))
    after = lab.snapshot().node(lab.master).info["master_repl_offset"]
    assert count > 300
    assert after - before == pytest.approx(50_000, rel=0.05)
    assert lab.now - began >= 0.99
    assert lab.world != "sim" or lab.now - began < 2.0
    assert len(steps) == 10


@pytest.mark.integration
def test_write_acknowledged_before_a_kill_reaches_the_replica():
    for seed in range(4):
        with ReplicationLab("live", replicas=1, seed=seed) as lab:
            wait_for_replication(lab, lab.master)
            (replica,) = lab.replicas
            writer = FixedWriter(lab, lab.master, rate=400.0)
            lab.run_for(0.25)
            until(lambda writer=writer: writer.acknowledged)
            lab.kill(lab.master)
            writer.stop()
            last = [write.key for write in writer.writes if write.acknowledged][-1]
            reader = lab.client(replica)
            assert until(lambda r=reader, key=last: r.exists(key), f"{last} is lost") == 1


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("writes", "replicas", "expected"),
    [(0.2, 1, 1 / 0.8), (0.2, 2, 2 / 0.8), (0.5, 4, 1 / 0.5)],
)
def test_replicas_scale_reads_until_the_master_saturates(writes, replicas, expected):
    network = NetworkSettings(latency_seconds=20e-6, jitter_seconds=5e-6)
    with ReplicationLab("sim", replicas=replicas, work=Work(), faults=network) as lab:
        load = mixed_load(lab, writes, clients=60, seconds=0.02)
        sent = dict(load.sent)
    assert load.throughput / 52_100 == pytest.approx(expected, rel=0.1)
    assert sent.pop("redis-6379") / sum(load.sent.values()) == pytest.approx(writes, abs=0.04)
    assert len(sent) == replicas


@pytest.mark.parametrize(
    ("seconds", "rate", "verdict"),
    [(0.5, 10_000, "not noticed"), (6, 10_000, "partial"), (6, 60_000, "full")],
)
def test_outage_ends_unnoticed_or_with_a_partial_or_full_resync(seconds, rate, verdict):
    with ReplicationLab("sim", replicas=1, config=SHORT_TIMEOUT_CONFIG) as lab:
        result = outage(lab, seconds, rate)
        assert lab.snapshot().in_sync
    assert result.verdict == verdict
    assert result.missed == pytest.approx(seconds * rate, rel=0.1)
    if verdict == "partial":
        assert result.sent == pytest.approx(result.missed, rel=0.05)


@pytest.mark.redis
@pytest.mark.parametrize(("rate", "verdict"), [(10_000, "partial"), (60_000, "full")])
def test_real_redis_resyncs_after_an_outage_like_redislab(rate, verdict):
    with ReplicationLab("redis", replicas=1, config=SHORT_TIMEOUT_CONFIG) as lab:
        assert outage(lab, 4, rate).verdict == verdict


def test_an_outage_can_be_recorded():
    with ReplicationLab("sim", replicas=1, config=SHORT_TIMEOUT_CONFIG) as lab:
        view = lab.view("backlog")
        outage(lab, 4, 60_000, watch=view.watch)
        rooms = [frame.state["replicas"][0]["room"] for frame in view.recording.frames]
    assert min(rooms) < 0 < rooms[-1]


@pytest.mark.redis
def test_real_servers_selects_the_implementation_per_node():
    with ReplicationLab("live", replicas=1, real_servers=[1]) as lab:
        memory = [lab.client(node).info("memory") for node in lab.nodes]
    assert [each["mem_allocator"] == "python" for each in memory] == [True, False]


def test_real_servers_rejects_a_bare_integer():
    with pytest.raises(TypeError, match=r"indexes such as \[0\], not 1"):
        ReplicationLab(real_servers=1)
