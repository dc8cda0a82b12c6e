"""What chapter 4 says about Redis Cluster and its clients, checked against real Redis."""

import re
import subprocess

import pytest
import redis

from redislab import ClusterLab
from redislab.experiments.cluster_commands import send_commands
from tests.procedures.cluster import SLOW_SYNC, form_two_clusters, meet, send, wait_for_role
from tests.versions.advice import REDIS_7, VALKEY, on_every_server

pytestmark = pytest.mark.redis


def redis_cli(*arguments, commands=""):
    """Run the real redis-cli, and return its output."""
    command = ["redis-cli", *map(str, arguments)]
    return subprocess.run(
        command, input=commands, capture_output=True, text=True, check=True
    ).stdout


@pytest.fixture(scope="module")
def masters():
    """Three masters with slots, and the empty master redis-4."""
    with ClusterLab(world="redis", replicas=0, node_timeout_ms=5000) as lab:
        lab.add_master()
        lab.wait_until(lambda cluster: cluster.settled, timeout=60)
        yield lab


def test_redis_cli_stays_on_the_node_it_was_redirected_to(masters):
    port = masters.find("redis-1").port
    output = redis_cli("-c", "-p", port, commands="GET city\nCLUSTER MYID\n")
    assert output.split()[-1] == masters.id_of("redis-3")


def test_read_from_replicas_is_deprecated(masters):
    with pytest.warns(DeprecationWarning, match="load_balancing_strategy"):
        masters.client(read_from_replicas=True).close()


def test_redis_py_8_retries_a_cluster_command_ten_times(masters):
    seed_node = masters.find("redis-1")
    with redis.RedisCluster(seed_node.host, seed_node.port) as client:
        assert client.retry.get_retries() == 10


def test_rebalance_ignores_an_empty_master_unless_told_otherwise(masters):
    node = masters.find("redis-1")
    rebalance = ("--cluster", "rebalance", f"{node.host}:{node.port}", "--cluster-simulate")
    assert "No rebalancing needed" in redis_cli(*rebalance)
    assert "Rebalancing across 4 nodes" in redis_cli(*rebalance, "--cluster-use-empty-masters")


def test_a_half_migrated_slot_rejects_mget_and_stable_strands_the_moved_key(masters):
    if masters.server.version < (7, 0):
        pytest.skip("before Redis 7.0, the source answers ASK")
    target = masters.find("redis-2")
    steps = [
        ("redis-1", "MSET {age}:ann 41 {age}:bob 42"),
        ("redis-2", "CLUSTER SETSLOT 741 IMPORTING <redis-1>"),
        ("redis-1", "CLUSTER SETSLOT 741 MIGRATING <redis-2>"),
        ("redis-1", f"MIGRATE {target.host} {target.port} {{age}}:ann 0 5000"),
    ]
    assert send_commands(masters, steps) == ""
    reply = masters.cli("MGET {age}:ann {age}:bob", "redis-1")
    for node in ("redis-1", "redis-2"):
        assert masters.cli("CLUSTER SETSLOT 741 STABLE", node) == "OK"
    assert "TRYAGAIN" in reply
    assert masters.cli("GET {age}:ann", "redis-1") == "(nil)"


def test_forget_accepts_a_master_with_slots_and_leaves_them_unowned():
    with ClusterLab(world="redis", masters=2, replicas=0) as lab:
        assert send_commands(lab, [("redis-1", "CLUSTER FORGET <redis-2>")]) == ""
        assert "cluster_slots_assigned:8192" in lab.cli("CLUSTER INFO", "redis-1")


def test_wait_covers_only_the_writes_of_its_own_connection():
    with ClusterLab(world="redis", masters=1, replicas=0) as lab:
        replica = lab.add_replica("redis-1")
        lab.wait_until_ready()  # the stream can start a second after the link is up
        writer = lab.client("redis-1")
        writer.set("age", 41)
        assert writer.wait(1, 30_000) == 1
        lab.pause(replica)
        writer.set("age", 42)
        assert writer.wait(1, 100) == 0
        assert lab.cli("WAIT 1 100", "redis-1") == "(integer) 1"


def test_min_replicas_to_write_blocks_a_promoted_only_replica():
    config = {"min-replicas-to-write": 1}
    with ClusterLab(world="redis", masters=1, replicas=0, config=config) as lab:
        replica = lab.add_replica("redis-1")
        lab.wait_until(lambda _: lab.cli("SET age 41", "redis-1") == "OK", timeout=30)
        lab.kill("redis-1")
        assert lab.cli("CLUSTER FAILOVER TAKEOVER", replica) == "OK"
        lab.wait_until(lambda cluster: cluster.ok, timeout=30)
        assert "NOREPLICAS" in lab.cli("SET age 42", replica)


def test_a_dead_master_without_a_replica_stops_the_whole_cluster():
    with ClusterLab(world="redis", replicas=0, node_timeout_ms=1000) as lab:
        lab.kill("redis-1")
        lab.wait_until(lambda _: "fail " in lab.cli("CLUSTER NODES", "redis-3"), timeout=30)
        assert "CLUSTERDOWN" in lab.cli("GET city", "redis-3")


def wait_for_keys(lab, node, count):
    lab.wait_until(lambda _: lab.cli("DBSIZE", node) == f"(integer) {count}", timeout=60)


def test_a_master_that_restarts_at_once_without_persistence_wipes_its_replica():
    with ClusterLab(world="redis", replicas=0, config={"save": ""}) as lab:
        replica = lab.add_replica("redis-1")
        send(lab, "redis-1", "SET age 41")
        wait_for_keys(lab, replica, 1)
        lab.kill("redis-1")
        lab.restart("redis-1")
        wait_for_keys(lab, replica, 0)
        assert lab.owner("age").name == "redis-1"


@on_every_server()
def test_a_whole_cluster_restarts_with_its_keys_and_roles(advice_server):
    with ClusterLab(world="redis", masters=2, replicas=0, config={"save": ""}) as lab:
        replica = lab.add_replica("redis-1").name
        keys = {"redis-1": "age", "redis-2": "city"}
        for master, key in keys.items():
            send(lab, master, f"SET {key} 41")
        for node in (replica, *keys):
            redis_cli("-p", lab.find(node).port, "SHUTDOWN", "SAVE")
        for master in keys:
            lab.restart(master)
        lab.wait_until(
            lambda _: all("cluster_state:ok" in lab.cli("CLUSTER INFO", each) for each in keys),
            timeout=60,
        )
        assert [lab.cli(f"GET {key}", master) for master, key in keys.items()] == ['"41"'] * 2
        lab.restart(replica)
        wait_for_role(lab, replica, "slave")
        wait_for_keys(lab, replica, 1)


def test_a_stale_replica_runs_for_election_only_with_a_validity_factor_of_zero():
    config = {"cluster-replica-validity-factor": 1, "repl-ping-replica-period": 1}
    with ClusterLab(world="redis", replicas=0, node_timeout_ms=1000, config=config) as lab:
        replica = lab.add_replica("redis-1").name
        send(lab, replica, "CONFIG SET masterauth wrong")
        send(lab, replica, "CONFIG SET masteruser nobody")
        send(lab, replica, "CLIENT KILL TYPE master")
        stale = lab.client(replica)
        lab.wait_until(lambda _: stale.info().get("master_link_down_since_seconds", 0) > 4, 60)
        lab.kill("redis-1")
        lab.wait_until(lambda _: "Disconnected from master for longer" in lab.log(replica), 60)
        assert "CLUSTERDOWN" in lab.cli("GET city", "redis-3")
        send(lab, replica, "CONFIG SET cluster-replica-validity-factor 0")
        wait_for_role(lab, replica, "master")


def test_a_failover_before_the_first_sync_of_a_quiet_master_loses_every_key():
    with ClusterLab(world="redis", replicas=0, config=SLOW_SYNC) as lab:
        if lab.server.version[:2] != (7, 0):
            pytest.skip("the lesson describes Redis 7.0")
        new = lab.add_master().name
        send(lab, "redis-1", "CONFIG SET repl-diskless-sync-delay 600")
        send(lab, "redis-1", "SET age 41")
        send(lab, "redis-1", "CONFIG SET repl-ping-replica-period 600")
        send(lab, new, "CLUSTER REPLICATE <redis-1>")
        lab.wait_until(lambda now: all(each.sights[new].master for each in now.members), timeout=60)
        send(lab, new, "CLUSTER FAILOVER")
        wait_for_role(lab, "redis-1", "slave")
        assert lab.cli("GET age", new) == "(nil)"


def test_a_manual_failover_answers_ok_and_is_abandoned_after_five_seconds():
    with ClusterLab(world="redis", replicas=0) as lab:
        replica = lab.add_replica("redis-1").name
        lab.pause("redis-1")
        began = lab.now
        assert lab.cli("CLUSTER FAILOVER", replica) == "OK"
        lab.wait_until(lambda _: "Manual failover timed out" in lab.log(replica), timeout=60)
        assert lab.now - began >= 5
        assert '"slave"' in lab.cli("ROLE", replica)


def test_the_source_deletes_keys_that_are_left_behind_in_a_migrated_slot():
    with ClusterLab(world="redis", masters=2, replicas=0) as lab:
        send(lab, "redis-1", "SET age 41")
        send(lab, "redis-2", "CLUSTER SETSLOT 741 IMPORTING <redis-1>")
        send(lab, "redis-1", "CLUSTER SETSLOT 741 MIGRATING <redis-2>")
        send(lab, "redis-2", "CLUSTER SETSLOT 741 NODE <redis-2>")
        wait_for_keys(lab, "redis-1", 0)
        assert lab.cli("GET age", "redis-2") == "(nil)"


@on_every_server()
def test_a_replica_hides_moved_keys_before_and_after_a_failover_except_on_valkey(advice_server):
    with ClusterLab(world="redis", replicas=0, node_timeout_ms=2000) as lab:
        replica, target = lab.add_replica("redis-1").name, lab.find("redis-2")
        send(lab, "redis-1", "MSET {age}:ann 41 {age}:bob 42")
        wait_for_keys(lab, replica, 2)
        send(lab, "redis-2", "CLUSTER SETSLOT 741 IMPORTING <redis-1>")
        send(lab, "redis-1", "CLUSTER SETSLOT 741 MIGRATING <redis-2>")
        send(lab, "redis-1", f"MIGRATE {target.host} {target.port} {{age}}:ann 0 5000")
        wait_for_keys(lab, replica, 1)
        assert "ASK 741" in lab.cli("GET {age}:ann", "redis-1")
        reads = b"READONLY\r\nGET {age}:bob\r\nGET {age}:ann\r\n"
        moved = b"-ASK 741" if advice_server == VALKEY else b"$-1"
        assert lab.exchange(reads, replica).startswith(b"+OK\r\n$2\r\n42\r\n" + moved)
        lab.kill("redis-1")
        wait_for_role(lab, replica, "master")
        reply = "ASK 741" if advice_server == VALKEY else "(nil)"
        lab.wait_until(lambda _: reply in lab.cli("GET {age}:ann", replica), timeout=60)
        if advice_server == REDIS_7:
            assert "CLUSTERDOWN" in lab.cli("GET user:1", target)
        delay_ms = int(re.search(r"election delayed for (-?\d+)", lab.log(replica))[1])
        assert delay_ms < 500 if advice_server == VALKEY else 450 < delay_ms <= 1000


@on_every_server(always=[VALKEY])
def test_only_valkey_prints_primary_and_can_have_more_databases(advice_server):
    is_valkey = advice_server == VALKEY
    config = {"cluster-databases": 2} if is_valkey else {}
    with ClusterLab(world="redis", replicas=0, ready=False, config=config) as lab:
        addresses = [f"{node.host}:{node.port}" for node in lab.nodes.values()]
        plan = redis_cli("--cluster", "create", *addresses, "--cluster-yes")
        assert ("Primary[0] -> Slots" if is_valkey else "Master[0] -> Slots") in plan
        assert (lab.cli("SELECT 1") == "OK") == is_valkey


def test_a_reset_node_that_was_not_forgotten_merges_two_clusters_and_one_loses_its_data():
    with ClusterLab(world="redis", masters=2, ready=False, node_timeout_ms=2000) as lab:
        form_two_clusters(lab)
        send(lab, "redis-1", "SET age 41")
        send(lab, "redis-2", "CLUSTER RESET")
        meet(lab, "redis-2", "redis-3")
        wait_for_keys(lab, "redis-1", 0)
        assert lab.owner("age").name == "redis-3"
        assert lab.cli("GET age", "redis-3") == "(nil)"
