"""A simulated redislab cluster: failover, slot migration and partitions."""

from types import SimpleNamespace

import pytest
import redis

from redislab.cluster.votes import denial_reason
from redislab.wire.bus import Flag, Header
from tests.cluster.sim_cluster import NODE_TIMEOUT_MS, SimCluster, keys_of

USER_SLOT = 3443  # of {user1000}


def test_replica_replaces_failed_master_which_rejoins_as_replica():
    with SimCluster() as lab:
        keys = keys_of(0, 20)
        for key in keys:
            lab.clients["cache-1"].set(key, 1)
        lab.run_for(0.1)
        lab.kill("cache-1")
        killed = lab.now
        lab.until(lambda: lab.master_of(0) == "cache-4")
        # The master is marked FAIL after the timeout, and the election starts 0.5 to 1 s later.
        assert lab.now - killed < NODE_TIMEOUT_MS / 1000 * 1.5 + 2
        assert lab.clients["cache-4"].exists(*keys[:1]) == 1
        lab.until(lab.is_healthy)
        lab.restart("cache-1")
        lab.until(lambda: lab.node("cache-2").cluster.members[lab.ids["cache-1"]].is_replica)
        lab.until(lab.is_healthy)
        client = lab.client("cache-1", decode_responses=True)
        client.execute_command("READONLY")
        assert client.get(keys[0]) == "1"
        with pytest.raises(redis.exceptions.MovedError):
            client.set(keys[0], 2)


def test_master_waits_two_timeouts_before_it_votes_about_the_same_master_again():
    with SimCluster() as lab:
        voter = lab.node("cache-2").cluster
        failed = voter.members[lab.ids["cache-1"]]
        lab.kill("cache-1")
        lab.until(lambda: voter.last_vote_epoch)
        # Another replica asks in a new epoch, so only the pause after a vote can stop it.
        loser = SimpleNamespace(is_master=False, master=failed)
        voter.current_epoch += 1
        request = Header("", Flag.REPLICA, current_epoch=voter.current_epoch)
        now = lab.node("cache-2").now_ms()
        reason = denial_reason(voter, loser, request, timeout=NODE_TIMEOUT_MS, now=now)
        assert reason.startswith("can't vote about this master before")
        later = now + 2 * NODE_TIMEOUT_MS
        assert denial_reason(voter, loser, request, timeout=NODE_TIMEOUT_MS, now=later) is None


def test_slot_is_served_during_migration():
    with SimCluster() as lab:
        source, target = lab.clients["cache-1"], lab.clients["cache-2"]
        for n in range(25):
            source.set(f"{{user1000}}:{n}", n)
        lab.cluster_command("cache-2", "SETSLOT", USER_SLOT, "IMPORTING", lab.ids["cache-1"])
        lab.cluster_command("cache-1", "SETSLOT", USER_SLOT, "MIGRATING", lab.ids["cache-2"])
        with pytest.raises(redis.exceptions.AskError):
            source.get("{user1000}:new")
        with pytest.raises(redis.exceptions.MovedError):
            target.get("{user1000}:new")
        lab.move(USER_SLOT, "cache-1", "cache-2")
        assert lab.cluster_command("cache-2", "COUNTKEYSINSLOT", USER_SLOT) == 25
        assert target.get("{user1000}:7") == "7"
        # All nodes accept the new owner, because it has the highest epoch.
        lab.until(lambda: all(lab.master_of(USER_SLOT, by=name) == "cache-2" for name in lab.names))
        assert lab.clients["cache-1"].dbsize() == 0
        lab.run_for(0.1)
        assert lab.clients["cache-5"].dbsize() == 25
        assert lab.clients["cache-4"].dbsize() == 0


def test_manual_failover_loses_no_writes():
    with SimCluster() as lab:
        key = keys_of(0, 1)[0]
        old = lab.clients["cache-1"]
        for n in range(50):
            old.set(key, n)
        began = lab.now
        assert lab.cluster_command("cache-4", "FAILOVER") == "OK"
        lab.until(lambda: lab.node("cache-4").role == "master")
        assert lab.now - began < 1
        assert lab.clients["cache-4"].get(key) == "49"
        lab.until(lambda: lab.node("cache-1").role == "replica")


def test_lagging_replica_takes_over_as_soon_as_it_catches_up():
    with SimCluster() as lab:
        for shard, (master, replica) in enumerate(zip(lab.names, lab.names[3:], strict=False)):
            node = lab.node(replica)
            lab.clients[replica].client_pause(5000, all=False)
            lab.clients[master].set(keys_of(shard, 1)[0], 1)
            lab.cluster_command(replica, "FAILOVER")
            lab.run_for(0.33)  # a different point in the cron period each time
            assert node.role == "replica"
            lab.clients[replica].client_unpause()
            lab.run_for(0.01)
            assert node.role == "master"


def test_votes_are_not_reused_in_a_later_election():
    with SimCluster(**{"cluster-node-timeout": 3000}) as lab:
        lab.kill("cache-1")
        lab.until(lambda: lab.master_of(0) == "cache-4")
        lab.restart("cache-1")
        lab.until(lambda: lab.node("cache-1").role == "replica")
        lab.cluster_command("cache-1", "FAILOVER", "TAKEOVER")
        lab.until(lambda: lab.node("cache-4").role == "replica")
        before = lab.log("cache-4")
        lab.cluster_command("cache-4", "FAILOVER", "FORCE")
        lab.until(lambda: "Manual failover timed out" in lab.log("cache-4"))
        new_log = lab.log("cache-4")[len(before) :]
        assert "election won" not in new_log
        assert "unable to failover: \n" not in new_log


def test_master_in_a_minority_partition_stops_serving():
    with SimCluster(**{"cluster-require-full-coverage": "no"}) as lab:
        key = keys_of(0, 1)[0]
        for name in lab.names[1:]:
            lab.cut("cache-1", name)
        lab.until(lambda: not lab.node("cache-1").cluster.is_ok)
        with pytest.raises(redis.exceptions.ClusterDownError):
            lab.clients["cache-1"].set(key, 1)
        lab.until(lambda: lab.master_of(0) == "cache-4")
        lab.heal()
        # The old master learns of its successor before it serves clients again.
        lab.until(lambda: lab.node("cache-1").cluster.is_ok)
        with pytest.raises(redis.exceptions.MovedError):
            lab.clients["cache-1"].set(key, 1)


@pytest.mark.end_to_end
def test_spare_replica_migrates_to_an_orphaned_master():
    with SimCluster(replicas=2) as lab:
        dead = {lab.ids[name] for name in ("cache-4", "cache-7")}
        for name in ("cache-4", "cache-7"):
            lab.kill(name)
        master = lab.node("cache-2").cluster.members[lab.ids["cache-1"]]
        lab.until(lambda: {each.name for each in master.replicas} - dead)
        lab.until(lab.is_healthy)
        assert len(master.replicas) == 3


@pytest.mark.end_to_end
def test_restarted_nodes_remember_the_cluster():
    with SimCluster() as lab:
        lab.move(USER_SLOT, "cache-1", "cache-3")
        for name in lab.names:
            lab.kill(name)
        for name in lab.names:
            lab.restart(name)
        lab.until(lab.is_healthy)
        assert {lab.master_of(USER_SLOT, by=name) for name in lab.names} == {"cache-3"}


@pytest.mark.end_to_end
def test_changed_announce_settings_propagate():
    with SimCluster() as lab:
        assert lab.clients["cache-4"].info("clients")["cluster_connections"] == 10
        peer_view = lab.node("cache-2").cluster.members[lab.ids["cache-4"]]
        port, settings = peer_view.port, lab.clients["cache-4"].config_set
        settings("cluster-announce-hostname", "db.example")
        lab.until(lambda: peer_view.hostname == "db.example")
        settings("cluster-announce-hostname", "")
        settings("cluster-announce-port", 7777)
        lab.until(lambda: (peer_view.hostname, peer_view.port) == ("", 7777))
        settings("cluster-announce-port", 0)
        lab.until(lambda: peer_view.port == port)
        # This replica may not start an election, and its master has no other replica.
        settings("cluster-replica-no-failover", "yes")
        lab.until(lambda: peer_view.flags & Flag.NOFAILOVER)
        lab.kill("cache-1")
        lab.until(lambda: not lab.node("cache-2").cluster.is_ok)
        lab.run_for(10)
        assert lab.node("cache-4").role == "replica"
        settings("cluster-replica-no-failover", "no")
        lab.until(lambda: lab.master_of(0) == "cache-4")


def test_restarted_replica_resyncs_partially():
    with SimCluster(save="3600 1") as lab:
        keys = keys_of(0, 20)
        for key in keys:
            lab.clients["cache-1"].set(key, 1, px=5000)
        lab.run_for(0.2)
        lab.clients["cache-4"].save()
        lab.clients["cache-1"].set(keys_of(0, 21)[-1], 1)
        lab.kill("cache-4")
        lab.node("cache-1").cron.active_expire = False
        lab.run_for(6)
        lab.restart("cache-4")
        lab.until(lab.is_healthy)
        assert "Successful partial resynchronization" in lab.log("cache-4")
        # The expired keys remain, because only the master deletes them.
        assert lab.clients["cache-4"].dbsize() == 21


def test_replica_redirects_scripts_not_flagged_no_writes():
    with SimCluster() as lab:
        key = keys_of(0, 1)[0]
        lab.clients["cache-1"].set(key, 1)
        lab.run_for(0.2)
        replica = lab.client("cache-4", decode_responses=True)
        replica.execute_command("READONLY")
        read = "return redis.call('get', KEYS[1])"
        assert replica.eval(read, 1, key) == "1"  # scripts without a shebang are allowed to try
        assert replica.eval(f"#!lua flags=no-writes\n{read}", 1, key) == "1"
        with pytest.raises(redis.exceptions.MovedError):
            replica.eval(f"#!lua\n{read}", 1, key)


def test_master_replaced_during_debug_sleep_still_replies():
    with SimCluster(**{"enable-debug-command": "yes"}) as lab:
        sleeper = lab.client("cache-1", socket_timeout=None)
        assert sleeper.execute_command("DEBUG", "SLEEP", 6) == b"OK"
        assert lab.master_of(0) == "cache-4"
