"""Tests of `SentinelLab`: failover, split brain, and the explanation of lost writes.

Most run only in `sim`. The basic failover runs in every world, and on mixes of real Redis and
redislab nodes.
"""

import asyncio
import json

import pytest
import redis

from redislab import SentinelLab
from redislab.labs.core.lost_writes import MasterTerm, explain_loss
from redislab.labs.core.writer import Write
from redislab.labs.sentinel.writer import master_history_from_logs
from redislab.worlds.base import LogLine
from tests.waiting import until


def real_redis_param(*values, name):
    return pytest.param(
        *values, id=name, marks=[pytest.mark.redis, pytest.mark.needs("redis-sentinel")]
    )


WORLDS = [
    pytest.param({"world": "sim"}, id="sim"),
    pytest.param({"world": "live"}, id="live"),
    real_redis_param({"world": "redis"}, name="redis"),
    real_redis_param({"world": "live", "real_sentinels": [1], "real_servers": [0]}, name="mixed"),
    real_redis_param({"world": "redis", "own_addresses": False}, name="redis-shared"),
]
FAST_FAILOVER = {"down_after_ms": 1000, "failover_timeout_ms": 6000}


@pytest.mark.parametrize("where", WORLDS)
def test_a_client_follows_a_failover_and_every_write_is_accounted_for(where):
    # A busy machine can stall a node, and a Sentinel that stalls for 2 s enters TILT for 30 s.
    down_after_ms = 1000 if where["world"] == "sim" else 2000
    with SentinelLab(seed=7, **{**FAST_FAILOVER, "down_after_ms": down_after_ms}, **where) as lab:
        first, second, third = lab.servers
        assert (lab.master, lab.replicas) == (first, [second, third])
        assert_nodes_report_lab_addresses(lab)
        client = lab.client(decode_responses=True)
        client.set("city", "Paris")
        writer = lab.writer(rate=50)
        lab.run_for(0.5)
        until(lambda: len(writer.acknowledged) >= 5)
        lab.kill(lab.master)
        killed_at = lab.now
        now = lab.wait_until(lambda now: now.master.up, timeout=90)
        assert now.master_name in {"redis-2", "redis-3"}
        lab.wait_until(lambda _: writer.writes[-5].acknowledged, timeout=10)
        assert client.get("city") == "Paris"
        assert lab.replica_client(decode_responses=True).get("city") == "Paris"
        writer.stop()
        waits = [write for write in writer.writes if write.ended is None]
        assert len(waits) <= 1
        assert len(writer.failed) + len(writer.acknowledged + waits) == len(writer.writes)
        assert {write.node for write in writer.acknowledged} == {"redis-1", now.master_name}
        assert [term.node for term in lab.master_history()] == ["redis-1", now.master_name]
        # Only writes that had not reached the replica may be lost.
        assert {each.reason for each in writer.lost()} <= {"asynchronous replication"}
        events = lab.events
        kinds = [event.kind for event in events if event.time >= killed_at]
        steps = ["+sdown", "+odown", "+elected-leader", "+promoted-slave", "+switch-master"]
        assert sorted(steps, key=kinds.index) == steps
        assert [event.time for event in events] == sorted(event.time for event in events)


def assert_nodes_report_lab_addresses(lab):
    """Assert that nodes report each other under the addresses that the lab knows them by."""
    known = {(each.host, each.port) for each in lab.sentinels}
    servers = {(each.host, each.port) for each in lab.servers}
    first = lab.servers[0]
    info = lab.client(first, socket_timeout=10).info("replication")
    reported = {(info[name]["ip"], info[name]["port"]) for name in ("slave0", "slave1")}
    assert reported == servers - {(first.host, first.port)}
    for node in lab.servers[1:]:
        info = lab.client(node, socket_timeout=10).info("replication")
        assert (info["master_host"], info["master_port"]) == (first.host, first.port)
    for each in lab.sentinels:
        client = lab.sentinel_client(each, decode_responses=True)
        assert client.sentinel_get_master_addr_by_name(lab.service) == (first.host, first.port)
        peers = {(p["ip"], p["port"]) for p in client.sentinel_sentinels(lab.service)}
        assert peers == known - {(each.host, each.port)}
        replicas = {(r["ip"], r["port"]) for r in client.sentinel_slaves(lab.service)}
        assert replicas == servers - {(first.host, first.port)}


@pytest.mark.parametrize("where", WORLDS[:1] + WORLDS[3:4])
def test_failover_works_with_server_and_sentinel_passwords(where):
    passwords = {"password": "data", "sentinel_password": "watch"}
    with SentinelLab(seed=7, **FAST_FAILOVER, **passwords, **where) as lab:
        with pytest.raises(redis.AuthenticationError):
            lab.client("redis-1", password=None).ping()
        with pytest.raises(redis.AuthenticationError):
            lab.sentinel_client(password=None).ping()
        assert lab.client().set("city", "Paris")
        if lab.world != "sim":  # replication is asynchronous
            replicas = [lab.client(each) for each in lab.replicas]
            until(lambda: all(each.exists("city") for each in replicas))
        lab.kill(lab.master)
        lab.wait_until(lambda now: now.master.up, timeout=90)
        assert lab.client(decode_responses=True).get("city") == "Paris"


@pytest.mark.end_to_end
def test_lab_settles_after_the_old_master_restarts():
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
        lab.kill("redis-1")
        lab.wait_until(lambda now: now.master.up, timeout=60)
        lab.restart("redis-1")
        assert set(lab.snapshot().masters) >= {"redis-1"}
        now = lab.wait_until(lambda now: now.settled, timeout=60)
        assert now.master_name != "redis-1"
        assert [each.name for each in now.followers if each.master == now.master_name] == [
            name for name in ("redis-1", "redis-2", "redis-3") if name != now.master_name
        ]
        assert {each.config_epoch for each in now.sentinels} == {1}
        assert json.loads(json.dumps(now.to_dict()))["sentinels"][0]["up"] is True


@pytest.mark.end_to_end
def test_sentinel_state_survives_a_power_failure():
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
        lab.kill("redis-1")
        lab.wait_until(lambda now: now.master.up, timeout=60)
        master = lab.master
        before = [(each.id, each.config_epoch) for each in lab.snapshot().sentinels]
        for each in lab.sentinels:
            lab.power_off(each, unsynced_fraction=0.0)
        lab.run_for(1)
        for each in lab.sentinels:
            lab.restart(each)
        lab.run_for(0.1)
        now = lab.snapshot()
        assert [(each.id, each.config_epoch) for each in now.sentinels] == before
        assert {each.master for each in now.sentinels} == {master.name}
        assert {each.others for each in now.sentinels} == {2}


@pytest.mark.end_to_end
def test_sentinel_status_shows_sdown_and_leader_votes():
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
        lab.cut("sentinel-1", "redis-1")
        now = lab.wait_until(lambda now: now.sentinels[0].s_down, timeout=10)
        assert [each.s_down for each in now.sentinels] == [True, False, False]
        assert not any(each.o_down for each in now.sentinels)
        assert now.cuts == (("sentinel-1", "redis-1"), ("redis-1", "sentinel-1"))
        lab.heal("redis-1", "sentinel-1")
        lab.wait_until(lambda now: not now.sentinels[0].s_down and not now.cuts, timeout=30)
        lab.kill("redis-1")
        now = lab.wait_until(lambda now: any(each.failover for each in now.sentinels), timeout=10)
        (leader,) = [each.name for each in now.sentinels if each.failover]
        assert {(each.leader, each.leader_epoch) for each in now.sentinels} == {(leader, 1)}
        lab.kill(leader)
        assert [each.up for each in lab.snapshot().sentinels] == [
            name != leader for name in ("sentinel-1", "sentinel-2", "sentinel-3")
        ]


def isolate_master_with_client(lab):
    """Partition the master and the client from all other nodes."""
    for node in lab.nodes:
        if node != "redis-1":
            lab.cut("redis-1", node)
            lab.cut("client", node)


@pytest.mark.end_to_end
def test_split_brain_losses_are_identified_and_explained():
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
        writer = lab.writer(rate=20)
        lab.run_for(1)
        isolate_master_with_client(lab)
        lab.run_for(10)
        assert set(lab.snapshot().masters) == {"redis-1", lab.master.name}
        lab.heal()
        lab.wait_until_ready()
        lab.run_for(1)
        writer.stop()
        lost = writer.lost()
        successor = lab.master_history()[1]
        assert successor.node == lab.master.name
        for each in lost:
            late = each.acknowledged >= successor.since
            assert each.reason == ("split brain" if late else "asynchronous replication")
            assert (each.node, each.successor) == ("redis-1", successor.node)
        assert {each.reason for each in lost} == {"split brain", "asynchronous replication"}
        assert "split brain, redis-" in str(lost[-1])


@pytest.mark.parametrize("numbers", [{"replicas": -1}, {"sentinels": 0}, {"sentinels": -2}])
def test_invalid_node_counts_are_rejected(numbers):
    with pytest.raises(ValueError, match=r"(replicas|sentinels) must be an integer from "):
        SentinelLab(**numbers)


def test_writer_validates_its_rate_and_shows_its_progress_in_repr():
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
        for rate in (0, -1, float("nan")):
            with pytest.raises(ValueError, match="positive number"):
                lab.writer(rate=rate)
        writer = lab.writer(rate=10)
        lab.run_for(1.05)
        assert repr(writer) == "<SentinelWriter write-1, 10 writes a second: 11 of 11 acknowledged>"
        writer.stop()
        assert repr(writer) == "<SentinelWriter write-1, stopped: 11 of 11 acknowledged>"


@pytest.mark.end_to_end
def test_min_replicas_to_write_limits_split_brain_losses_to_the_max_lag():
    config = {"min-replicas-to-write": 1, "min-replicas-max-lag": 1}
    with SentinelLab(seed=7, config=config, **FAST_FAILOVER) as lab:
        writer = lab.writer(rate=20)
        lab.run_for(1)
        isolate_master_with_client(lab)
        cut_at = lab.now
        lab.run_for(10)
        lab.heal()
        lab.wait_until_ready()
        lab.run_for(1)
        writer.stop()
        assert any("Not enough good replicas" in write.error for write in writer.failed)
        # Replicas acknowledge their offset once per second.
        assert 0 < max(each.acknowledged for each in writer.lost()) - cut_at < 2 + 1


@pytest.mark.end_to_end
def test_asyncio_client_follows_a_forced_failover():
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:

        async def increment_counter(client, times):
            for _ in range(times):
                await client.incr("counter")
                await asyncio.sleep(0.01)

        client = lab.async_client()
        lab.run(increment_counter(client, 10))
        lab.failover()
        # Until it is demoted, the old master accepts writes that will be lost.
        lab.wait_until(lambda now: now.settled and now.master_name != "redis-1", timeout=60)
        lab.run(increment_counter(client, 10))
        assert client.connection_pool.master_address == (lab.master.host, lab.master.port)
        assert lab.client(decode_responses=True).get("counter") == "20"


@pytest.mark.end_to_end
def test_the_same_seed_has_the_same_history():
    def failover_history():
        with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
            writer = lab.writer(rate=20)
            lab.run_for(0.5)
            lab.kill("redis-1")
            lab.wait_until(lambda now: now.settled or now.master.up, timeout=60)
            writer.stop()
            return lab.journal.to_json(), lab.log("sentinel-1"), writer.writes

    assert failover_history() == failover_history()


# -- causes of lost writes -------------------------------------------------------------------------


def acknowledged_write(at, node):
    return Write("key", 0, at - 0.01, at, acknowledged=True, node=node)


MASTER_HISTORY = [
    MasterTerm(0, "a", 12, "b"),
    MasterTerm(10, "b"),
    MasterTerm(20, "a", 33, "c"),
    MasterTerm(25, "d", 28, "a"),
    MasterTerm(30, "c"),
]


@pytest.mark.parametrize(
    ("at", "node", "reason", "successor"),
    [
        (9, "a", "asynchronous replication", "b"),
        (11, "a", "split brain", "b"),
        (15, "b", "asynchronous replication", "a"),
        (25, "a", "asynchronous replication", "c"),
        # Promoted by a failover that never finished, then demoted to a replica of the old master.
        (26, "d", "split brain", "a"),
        (35, "a", "split brain", "c"),
        (40, "c", "unexplained", ""),
        (5, "b", "unexplained", ""),
    ],
)
def test_lost_write_is_explained_by_the_master_history(at, node, reason, successor):
    lost = explain_loss(acknowledged_write(at, node), MASTER_HISTORY)
    assert (lost.reason, lost.successor) == (reason, successor)


def test_master_history_is_parsed_from_server_and_sentinel_logs():
    promoted = "7:M 01 Jan 2025 00:00:01.000 * MASTER MODE enabled (user request from 'id=5 ...')"
    demoted = "7:S 01 Jan 2025 00:00:01.000 * REPLICAOF 127.0.0.1:3 enabled (user request from ...)"
    logs = {
        "a": [LogLine(9.0, promoted)],
        "b": [
            LogLine(4.0, demoted),
            LogLine(5.0, promoted),
            LogLine(6.0, "7:M x"),
            LogLine(8.0, demoted),
        ],
        "c": [],
    }
    seen = [(5.5, "b"), (7.0, "c"), (9.5, "a")]
    assert master_history_from_logs("a", logs, seen, {"127.0.0.1:3": "c"}) == [
        MasterTerm(0.0, "a"),
        MasterTerm(5.0, "b", 8.0, "c"),
        MasterTerm(7.0, "c"),
        MasterTerm(9.0, "a"),
    ]
