"""Test labs with other real server versions: the oldest and newest, or all with `make servers`."""

import os
from random import Random

import pytest

from redislab import ClusterLab, ReplicationLab, SentinelLab, SingleLab
from redislab.experiments.durability import counter_in_files
from redislab.experiments.replica_outage import outage, sent_to_replicas
from redislab.worlds import programs
from redislab.worlds.base import WorldError
from redislab.worlds.real import process_node
from tests.prerequisites import needs
from tests.versions.packages import DEFAULT_SERVERS

SERVER_NAMES = os.environ.get("SERVERS", " ".join(DEFAULT_SERVERS)).split()

pytestmark = pytest.mark.redis


@pytest.fixture(params=SERVER_NAMES)
def server(request, monkeypatch):
    """Select the real server version that labs run, and return its description."""
    monkeypatch.setenv(programs.SERVER_ENV_VAR, needs(request.param))
    found = programs.real_server()
    assert f"{found}.".lower().replace(" ", "-").startswith(f"{request.param}.")
    return found


def test_failover_is_logged_and_lost_writes_are_explained(server):
    with SentinelLab(world="redis", down_after_ms=2000, failover_timeout_ms=6000) as lab:
        assert str(lab.server) == str(server) in repr(lab)
        old = lab.master
        # A client partitioned with the old master keeps writing to it until the master is demoted.
        writer = lab.writer(rate=20)
        lab.wait_until(lambda _: writer.acknowledged, timeout=20)
        lab.partition([old, "client"])
        now = lab.wait_until(lambda now: now.master_name != old.name, timeout=60)
        written = len(writer.acknowledged)
        lab.wait_until(lambda _: len(writer.acknowledged) > written + 5, timeout=20)
        lab.heal()
        lab.wait_until(lambda now: now.settled, timeout=60, every=0.2)
        writer.stop()
        assert "split brain" in {each.reason for each in writer.lost()}
        first, second = lab.master_history()
        assert (first.node, first.then, second.node) == (old.name, now.master_name, now.master_name)
        kinds = [event.kind for event in lab.events]
        steps = ["+odown", "+elected-leader", "+promoted-slave", "+switch-master"]
        assert sorted(steps, key=kinds.index) == steps


def test_outage_ends_with_a_partial_resync_from_the_backlog(server):
    config = {"repl-timeout": "2", "repl-ping-replica-period": "1", "repl-backlog-size": "1mb"}
    with ReplicationLab("redis", replicas=1, config=config) as lab:
        result = outage(lab, 4, 20_000)
        # A full resync also counts toward the bytes sent.
        master, replica = lab.master, lab.replicas[0]
        lab.client().set("large", Random(1).randbytes(300_000))
        before = sent_to_replicas(lab.wait_until(lambda now: now.in_sync, timeout=20), master)
        lab.promote(replica)
        lab.client(replica).set("stray", 1)
        lab.follow(replica, master)
        after = lab.wait_until(lambda now: now.in_sync, timeout=20)
        assert 300_000 < sent_to_replicas(after, master) - before < 600_000
    assert result.verdict == "partial"
    assert result.sent == pytest.approx(result.missed, rel=0.2)


def test_aof_files_are_readable_and_restart_waits_for_loading(server, monkeypatch):
    config = {"appendonly": "yes", "save": "", "requirepass": "word"}
    with SingleLab("redis", config=config) as lab:
        client = lab.client(password="word")
        for _ in range(3):
            client.incr("writes")
        client.bgrewriteaof()
        while client.info("persistence")["aof_rewrite_in_progress"]:
            lab.files()  # the rewrite may delete some of them meanwhile
        client.incr("writes")
        # The write may land a moment later, because the new file is still being fsynced.
        lab.wait_until(lambda _: counter_in_files(lab.files()) == 4, timeout=20)
        # Loading takes a millisecond per key. Since 7.0, the server can be configured to answer
        # clients frequently while it loads; the lab then waits past its timeout for a silent
        # server.
        client.config_set("key-load-delay", 1000)
        if server.version >= (7, 0):
            client.config_set("loading-process-events-interval-bytes", 1024)
            monkeypatch.setattr(process_node, "READY_SECONDS_MAX", 2.0)
        client.config_rewrite()
        client.mset({f"key:{number}": number for number in range(3000)})
        client.bgrewriteaof()
        while client.info("persistence")["aof_rewrite_in_progress"]:
            lab.run_for(0.02)
        lab.restart()
        assert lab.client(password="word").dbsize() == 3001


def test_our_servers_replicate_with_the_real_server(server):
    with ReplicationLab("redis", replicas=1, real_servers=[0]) as lab:
        lab.client().set("city", "Paris")
        lab.wait_until(lambda now: now.in_sync, timeout=20)
        assert lab.client("redis-2" if "redis-2" in lab.nodes else lab.replicas[0]).get("city")
    mixed = {"world": "redis", "replicas": 1, "real_servers": [1]}
    if server.version >= (7, 0):
        with ReplicationLab(**mixed) as lab:
            assert lab.snapshot().linked
    else:
        with pytest.raises(WorldError, match=f"cannot replicate .*: {server} cannot read"):
            ReplicationLab(**mixed)
        with pytest.warns(UserWarning, match="after a failover, redis-1 cannot replicate redis-2"):
            SentinelLab(world="redis", replicas=1, real_servers=[0], ready=False).close()


def test_a_cluster_forms_and_serves_every_slot(server):
    with ClusterLab(world="redis", replicas=0) as lab:
        assert "cluster_slots_ok:16384" in lab.cli("CLUSTER INFO", "redis-1")
        assert lab.client().set("city", "Paris")
