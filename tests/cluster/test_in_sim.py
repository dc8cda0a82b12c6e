"""A simulated redislab cluster: failover, slot migration and partitions."""

import pytest
import redis

from redislab.wire.bus import Flag
from tests.cluster.town import TIMEOUT_MS, Town, keys_of

SLOT = 3443  # of {user1000}


def test_a_replica_takes_its_masters_place_and_the_old_master_follows_it():
    with Town() as town:
        keys = keys_of(0, 20)
        for key in keys:
            town.clients["cache-1"].set(key, 1)
        town.run_for(0.1)
        town.kill("cache-1")
        killed = town.now
        town.until(lambda: town.master_of(0) == "cache-4")
        # The master is marked FAIL after the timeout, and the election starts 0.5 to 1 s later.
        assert town.now - killed < TIMEOUT_MS / 1000 * 1.5 + 2
        assert town.clients["cache-4"].exists(*keys[:1]) == 1
        town.until(town.is_well)
        town.restart("cache-1")
        town.until(lambda: town.node("cache-2").cluster.members[town.ids["cache-1"]].is_replica)
        town.until(town.is_well)
        client = town.client("cache-1", decode_responses=True)
        client.execute_command("READONLY")
        assert client.get(keys[0]) == "1"
        with pytest.raises(redis.exceptions.MovedError):
            client.set(keys[0], 2)


def test_a_slot_moves_while_it_is_served():
    with Town() as town:
        source, target = town.clients["cache-1"], town.clients["cache-2"]
        for n in range(25):
            source.set(f"{{user1000}}:{n}", n)
        town.tell("cache-2", "SETSLOT", SLOT, "IMPORTING", town.ids["cache-1"])
        town.tell("cache-1", "SETSLOT", SLOT, "MIGRATING", town.ids["cache-2"])
        with pytest.raises(redis.exceptions.AskError):
            source.get("{user1000}:new")
        with pytest.raises(redis.exceptions.MovedError):
            target.get("{user1000}:new")
        town.move(SLOT, "cache-1", "cache-2")
        assert town.tell("cache-2", "COUNTKEYSINSLOT", SLOT) == 25
        assert target.get("{user1000}:7") == "7"
        # All nodes accept the new owner, because it has the highest epoch.
        town.until(lambda: all(town.master_of(SLOT, by=name) == "cache-2" for name in town.names))
        assert town.clients["cache-1"].dbsize() == 0
        town.run_for(0.1)
        assert town.clients["cache-5"].dbsize() == 25
        assert town.clients["cache-4"].dbsize() == 0


def test_a_master_hands_over_without_losing_a_write():
    with Town() as town:
        key = keys_of(0, 1)[0]
        old = town.clients["cache-1"]
        for n in range(50):
            old.set(key, n)
        began = town.now
        assert town.tell("cache-4", "FAILOVER") == "OK"
        town.until(lambda: town.node("cache-4").role == "master")
        assert town.now - began < 1
        assert town.clients["cache-4"].get(key) == "49"
        town.until(lambda: town.node("cache-1").role == "replica")


def test_a_replica_that_lags_takes_over_as_soon_as_it_has_caught_up():
    with Town() as town:
        for share, (master, replica) in enumerate(zip(town.names, town.names[3:], strict=False)):
            node = town.node(replica)
            town.clients[replica].client_pause(5000, all=False)
            town.clients[master].set(keys_of(share, 1)[0], 1)
            town.tell(replica, "FAILOVER")
            town.run_for(0.33)  # a different point in the cron period each time
            assert node.role == "replica"
            town.clients[replica].client_unpause()
            town.run_for(0.01)
            assert node.role == "master"


def test_the_votes_of_an_election_count_once():
    with Town(**{"cluster-node-timeout": 3000}) as town:
        town.kill("cache-1")
        town.until(lambda: town.master_of(0) == "cache-4")
        town.restart("cache-1")
        town.until(lambda: town.node("cache-1").role == "replica")
        town.tell("cache-1", "FAILOVER", "TAKEOVER")
        town.until(lambda: town.node("cache-4").role == "replica")
        before = town.log("cache-4")
        town.tell("cache-4", "FAILOVER", "FORCE")
        town.until(lambda: "Manual failover timed out" in town.log("cache-4"))
        news = town.log("cache-4")[len(before) :]
        assert "election won" not in news
        assert "unable to failover: \n" not in news


def test_who_is_cut_off_with_the_minority_serves_nobody():
    with Town(**{"cluster-require-full-coverage": "no"}) as town:
        key = keys_of(0, 1)[0]
        for name in town.names[1:]:
            town.cut("cache-1", name)
        town.until(lambda: not town.node("cache-1").cluster.is_ok)
        with pytest.raises(redis.exceptions.ClusterDownError):
            town.clients["cache-1"].set(key, 1)
        town.until(lambda: town.master_of(0) == "cache-4")
        town.heal()
        # The old master learns of its successor before it serves clients again.
        town.until(lambda: town.node("cache-1").cluster.is_ok)
        with pytest.raises(redis.exceptions.MovedError):
            town.clients["cache-1"].set(key, 1)


def test_a_replica_that_can_be_spared_moves_to_a_master_without_one():
    with Town(replicas=2) as town:
        dead = {town.ids[name] for name in ("cache-4", "cache-7")}
        for name in ("cache-4", "cache-7"):
            town.kill(name)
        master = town.node("cache-2").cluster.members[town.ids["cache-1"]]
        town.until(lambda: {each.name for each in master.replicas} - dead)
        town.until(town.is_well)
        assert len(master.replicas) == 3


def test_nodes_that_are_started_again_know_each_other():
    with Town() as town:
        town.move(SLOT, "cache-1", "cache-3")
        for name in town.names:
            town.kill(name)
        for name in town.names:
            town.restart(name)
        town.until(town.is_well)
        assert {town.master_of(SLOT, by=name) for name in town.names} == {"cache-3"}


def test_others_hear_of_what_a_node_announces_anew():
    with Town() as town:
        assert town.clients["cache-4"].info("clients")["cluster_connections"] == 10
        there = town.node("cache-2").cluster.members[town.ids["cache-4"]]
        port, settings = there.port, town.clients["cache-4"].config_set
        settings("cluster-announce-hostname", "db.example")
        town.until(lambda: there.hostname == "db.example")
        settings("cluster-announce-hostname", "")
        settings("cluster-announce-port", 7777)
        town.until(lambda: (there.hostname, there.port) == ("", 7777))
        settings("cluster-announce-port", 0)
        town.until(lambda: there.port == port)
        # This replica may not start an election, and its master has no other replica.
        settings("cluster-replica-no-failover", "yes")
        town.until(lambda: there.flags & Flag.NOFAILOVER)
        town.kill("cache-1")
        town.until(lambda: not town.node("cache-2").cluster.is_ok)
        town.run_for(10)
        assert town.node("cache-4").role == "replica"
        settings("cluster-replica-no-failover", "no")
        town.until(lambda: town.master_of(0) == "cache-4")


def test_a_replica_that_is_started_again_goes_on_where_it_was():
    with Town(save="3600 1") as town:
        keys = keys_of(0, 20)
        for key in keys:
            town.clients["cache-1"].set(key, 1, px=5000)
        town.run_for(0.2)
        town.clients["cache-4"].save()
        town.clients["cache-1"].set(keys_of(0, 21)[-1], 1)
        town.kill("cache-4")
        town.node("cache-1").cron.active_expire = False
        town.run_for(6)
        town.restart("cache-4")
        town.until(town.is_well)
        assert "Successful partial resynchronization" in town.log("cache-4")
        # The expired keys remain, because only the master deletes them.
        assert town.clients["cache-4"].dbsize() == 21


def test_a_replica_runs_only_scripts_that_say_that_they_write_nothing():
    pytest.importorskip("lupa")
    with Town() as town:
        key = keys_of(0, 1)[0]
        town.clients["cache-1"].set(key, 1)
        town.run_for(0.2)
        replica = town.client("cache-4", decode_responses=True)
        replica.execute_command("READONLY")
        read = "return redis.call('get', KEYS[1])"
        assert replica.eval(read, 1, key) == "1"  # scripts without a shebang are allowed to try
        assert replica.eval(f"#!lua flags=no-writes\n{read}", 1, key) == "1"
        with pytest.raises(redis.exceptions.MovedError):
            replica.eval(f"#!lua\n{read}", 1, key)


def test_a_master_that_was_replaced_in_its_sleep_still_answers_for_it():
    with Town(**{"enable-debug-command": "yes"}) as town:
        sleeper = town.client("cache-1", socket_timeout=None)
        assert sleeper.execute_command("DEBUG", "SLEEP", 6) == b"OK"
        assert town.master_of(0) == "cache-4"
