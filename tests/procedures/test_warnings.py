"""What the lessons' procedures warn of does happen on real Redis."""

import subprocess

import pytest

from redislab import FixedWriter, ReplicationLab, SentinelLab
from tests.procedures.changing import AOF, shut_down, start_from, wait_for_link
from tests.procedures.cluster import cluster
from tests.procedures.lab_shell import wait
from tests.procedures.replication import (
    full_syncs,
    restart_cleanly,
    send,
    wait_for_sync,
    wait_for_writes,
)
from tests.versions.advice import on_every_server

pytestmark = pytest.mark.redis


@on_every_server()
def test_a_replica_that_restarts_from_its_aof_reports_offset_1_whatever_it_holds():
    with ReplicationLab("redis", replicas=2, config={"appendonly": "yes"}) as lab:
        master, behind, ahead = lab.nodes.values()
        lab.client(master).set("early", 1)
        wait_for_sync(lab)
        lab.cut(master, behind)
        lab.client(master).set("late", 1)
        lab.wait_until(lambda _: lab.client(ahead).exists("late"), timeout=30)
        busy = ("aof_rewrite_in_progress", "aof_rewrite_scheduled")
        lab.wait_until(lambda _: not any(map(lab.client(ahead).info().get, busy)), timeout=30)
        lab.kill(master)
        restart_cleanly(lab, ahead)
        clients = [lab.client(node) for node in (ahead, behind)]
        assert [client.dbsize() for client in clients] == [2, 1]
        restarted, other = (client.info()["slave_repl_offset"] for client in clients)
        assert restarted == 1 < other


@on_every_server()
def test_a_promotion_without_config_rewrite_is_undone_by_a_restart():
    with ReplicationLab("redis", replicas=1) as lab:
        old, new = lab.nodes.values()
        lab.kill(old)
        lab.cli("REPLICAOF NO ONE", new)
        lab.client(new).set("late", 1)
        restart_cleanly(lab, new)
        assert lab.client(new).exists("late")
        lab.restart(old)
        wait_for_sync(lab)
        assert not lab.client(new).exists("late")


@on_every_server()
def test_a_failover_without_a_timeout_pauses_writes_until_it_is_aborted():
    with ReplicationLab("redis", replicas=1) as lab:
        master, target = lab.nodes.values()
        lab.cut(master, target)
        send(lab, master, "SET city Paris", f"FAILOVER TO {target.host} {target.port}")
        writer = FixedWriter(lab, master, rate=1)
        send(lab, master, "CONFIG SET repl-timeout 2")
        wait(lab, lambda _: lab.client(master).info()["connected_slaves"] == 0)
        lab.run_for(2)  # for a write to get through, if dropping the replica ended the pause
        assert not writer.acknowledged
        send(lab, master, "FAILOVER ABORT")
        wait(lab, lambda _: writer.acknowledged)


@on_every_server()
def test_requiring_as_many_replicas_as_there_are_loses_writes_in_a_switchover():
    with SentinelLab("redis", replicas=2, down_after_ms=5000, failover_timeout_ms=10_000) as lab:
        old = lab.master
        writer = lab.writer(rate=10)
        for replica in lab.replicas:
            lab.delay(old, replica, 0.5)
        send(lab, old, "CONFIG SET min-replicas-to-write 2")
        wait_for_writes(lab, writer)
        lab.failover()
        wait(lab, lambda state: state.master_name != old.name)
        wait(lab, lambda state: state.settled)
        assert writer.lost()


@on_every_server()
def test_sentinel_takes_a_backup_from_the_master_for_a_replica(tmp_path):
    config = {"repl-diskless-sync-delay": 600}  # so that the download outlasts the test
    with SentinelLab("redis", replicas=0, sentinels=1, quorum=1, config=config) as lab:
        command = ["redis-cli", "-p", str(lab.master.port), "--rdb", tmp_path / "backup.rdb"]
        with subprocess.Popen(command) as backup:
            try:
                lab.wait_until(lambda state: state.sentinels[0].replicas, timeout=60, every=0.5)
            finally:
                backup.kill()
        wait(lab, lambda _: not lab.client().info()["connected_slaves"])
        assert lab.snapshot().sentinels[0].replicas == 1


@on_every_server()
def test_hello_messages_force_a_full_sync_on_an_old_master_that_rejects_writes():
    with SentinelLab("redis", replicas=1, sentinels=1, quorum=1) as lab:
        old, new = lab.servers
        send(lab, old, "CONFIG SET min-replicas-to-write 99 repl-ping-replica-period 3600")
        lab.failover()
        wait(lab, lambda state: state.master_name == new.name)
        promoted_at = lab.client(new).info()["second_repl_offset"]
        wait(lab, lambda _: lab.client(old).info()["master_repl_offset"] > promoted_at)
        send(lab, old, f"REPLICAOF {new.host} {new.port}")
        wait(lab, lambda state: state.settled)
        assert full_syncs(lab, [new]) == 1


def test_a_cluster_replica_copies_whichever_master_has_its_masters_old_address():
    with cluster("redis", replicas=0, config=AOF) as lab:
        replica = lab.add_replica("redis-1")
        send(lab, "redis-1", "SET age 41")
        send(lab, "redis-2", "SET c 1")
        for node in (replica, "redis-1", "redis-2"):
            shut_down(lab, node)
        start_from(lab, lab.files("redis-2"), "redis-1")
        lab.restart(replica)
        wait_for_link(lab, replica)
        assert lab.cli("KEYS *", replica) == '1) "c"'
