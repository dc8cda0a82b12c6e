"""Faults between two nodes, in every world: each fault affects only its own link or node."""

import subprocess
import time

import pytest
import redis

from redislab.worlds.base import WorldError
from tests.labs.pair import KINDS, REAL_REDIS_KINDS, REPLY_TIMEOUT_SECONDS, Pair, real_param
from tests.prerequisites import needs
from tests.waiting import until

BOTH_DIRECTIONS = [("one", "two"), ("two", "one")]
SOCKET_KINDS = [kind for kind in KINDS if kind != "sim"]
"""The lab kinds with real sockets, which external programs can connect to."""


@pytest.fixture(params=KINDS)
def lab(request):
    with Pair(request.param) as lab:
        yield lab


def redis_cli(node, *words, seconds=REPLY_TIMEOUT_SECONDS):
    program = needs("redis-cli")
    return subprocess.run(
        [program, "-h", node.host, "-p", str(node.port), *words],
        capture_output=True,
        text=True,
        timeout=seconds,
        check=True,
    ).stdout.strip()


def test_nodes_share_an_address_and_reach_each_other(lab):
    host = "192.0.2.1" if lab.world == "sim" else "127.0.0.1"
    assert [handle.host for handle in lab.nodes.values()] == [host, host]
    assert all(lab.reaches(*ends) for ends in BOTH_DIRECTIONS)
    assert [node.up for node in lab.snapshot()] == [True, True]


def test_cut_between_nodes_does_not_affect_clients(lab):
    assert lab.reaches("one", "two")
    lab.cut("one", "two")
    assert all(lab.cannot_reach(*ends) for ends in BOTH_DIRECTIONS)
    for name in lab.nodes:
        assert lab.client(name).ping()
        assert lab.client(name, at="elsewhere").ping()
    lab.heal()
    assert all(lab.reaches(*ends) for ends in BOTH_DIRECTIONS)


def test_healing_one_link_leaves_other_cuts(lab):
    lab.cut("one", "two")
    lab.delay("one", "two", 0.01)
    lab.cut("client", "two")
    lab.heal("two", "one")
    assert all(lab.reaches(*ends) for ends in BOTH_DIRECTIONS)
    with pytest.raises(redis.TimeoutError):
        lab.short_timeout_client("two").ping()
    lab.heal("client", "two")
    assert lab.client("two").ping()
    assert [e.detail for e in lab.events if e.kind == "heal"] == ["two - one", "client - two"]
    with pytest.raises(ValueError, match="name both hosts"):
        lab.heal("one")
    with pytest.raises(KeyError, match="no host 'three'"):
        lab.heal("one", "three")


def test_cut_between_a_client_and_a_node_affects_only_that_link(lab):
    elsewhere = lab.client("one", at="elsewhere")
    elsewhere.ping()
    lab.cut("client", "one")
    with pytest.raises(redis.TimeoutError):
        lab.short_timeout_client("one").ping()
    assert lab.client("two").ping()
    assert elsewhere.ping()
    assert lab.reaches("two", "one")
    lab.heal()
    lab.cut("elsewhere", "one")
    assert lab.client("one").ping()
    with pytest.raises(redis.TimeoutError):
        lab.short_timeout_client("one", at="elsewhere").ping()


@pytest.mark.parametrize("direction", ["client->one", "one->client"])
def test_one_way_cut_blocks_only_requests_or_only_replies(lab, direction):
    client = lab.client("one", socket_timeout=1)
    client.set("key", "before")
    lab.cut("client", "one", direction)
    with pytest.raises(redis.TimeoutError):
        client.set("key", "after")
    arrived = {"client->one": b"before", "one->client": b"after"}[direction]
    assert lab.client("one", at="observer").get("key") == arrived


@pytest.mark.parametrize("direction", ["a->b", "b->a"])
def test_one_way_cut_blocks_new_connections(lab, direction):
    lab.cut("one", "two", direction)
    assert all(lab.cannot_reach(*ends) for ends in BOTH_DIRECTIONS)
    lab.heal()
    assert lab.reaches("one", "two")


def test_delay_between_nodes_applies_in_both_directions(lab):
    lab.reaches("one", "two")
    lab.delay("one", "two", 0.5)
    before = lab.now
    assert lab.reaches("one", "two")
    assert lab.now - before >= 1
    before = lab.now
    assert lab.client("one").ping()
    assert lab.world != "sim" or lab.now - before < 1


def test_killed_node_refuses_connections_and_restarts_at_the_same_address(lab):
    address = lab.find("two")
    lab.kill("two")
    before = lab.now
    answer = lab.probe("one", "two", REPLY_TIMEOUT_SECONDS)
    if lab.real["one"]:
        assert "error or timeout" in answer
        assert lab.now - before < REPLY_TIMEOUT_SECONDS
    else:
        assert answer == "ConnectionRefusedError"
    with pytest.raises(redis.ConnectionError, match=r"(?i)refused|Connect call failed"):
        lab.client("two", socket_timeout=30, socket_connect_timeout=30).ping()
    lab.restart("two")
    assert lab.find("two") == address
    assert lab.reaches("one", "two")


def test_killed_node_behind_a_cut_times_out(lab):
    lab.cut("client", "two")
    lab.kill("two")
    with pytest.raises(redis.TimeoutError):
        lab.short_timeout_client("two").ping()
    lab.heal()
    with pytest.raises(redis.ConnectionError):
        lab.client("two", socket_timeout=30, socket_connect_timeout=30).ping()


def test_paused_node_times_out_until_resumed(lab):
    lab.pause("two")
    assert lab.cannot_reach("one", "two")
    with pytest.raises(redis.TimeoutError):
        lab.short_timeout_client("two").ping()
    lab.resume("two")
    assert lab.reaches("one", "two")


@pytest.mark.parametrize("lab", [*REAL_REDIS_KINDS, real_param("mixed")], indirect=True)
def test_node_refuses_connections_after_shutdown(lab):
    with pytest.raises(redis.ConnectionError):
        lab.client("two").execute_command("SHUTDOWN", "NOSAVE")
    assert lab.cannot_reach("one", "two")
    with pytest.raises(redis.ConnectionError, match="refused"):
        lab.short_timeout_client("two").ping()
    assert [event.kind for event in lab.events if event.node == "two"] == ["start"]
    assert not lab.snapshot()[1].up
    assert [event.kind for event in lab.events if event.node == "two"] == ["start", "stop"]
    lab.restart("two")
    assert lab.reaches("one", "two")


def test_files_survive_a_kill_but_not_a_wipe(lab):
    for name, is_real in lab.real.items():
        client = lab.client(name)
        client.set("key", "value")
        client.execute_command("SAVE" if is_real else "KEEP")
        lab.kill(name)
        lab.restart(name)
        assert client.get("key") == b"value"
        (file,) = lab.files(name)
        assert file == ("dump.rdb" if is_real else "toy.data")
        lab.restart(name, wipe=True)
        assert client.get("key") is None
        assert lab.files(name) == {}


def test_put_files_restores_a_backup(lab):
    for name, is_real in lab.real.items():
        client = lab.client(name)
        client.set("key", "value")
        client.execute_command("SAVE" if is_real else "KEEP")
        backup = lab.files(name)
        lab.restart(name, wipe=True)
        lab.kill(name)
        lab.put_files(backup, name)
        lab.restart(name)
        assert client.get("key") == b"value"


def test_power_off_works_only_in_sim(lab):
    if lab.kind != "sim":
        with pytest.raises(WorldError, match="sim"):
            lab.power_off("one")
        with pytest.raises(WorldError, match="sim"):
            lab.disk("one")
        return
    client = lab.client("one")
    client.set("key", "kept")
    client.execute_command("KEEP")
    lab.disk("one").inject("sync", seconds=5.0, times=None)
    client.set("key", "lost")
    with pytest.raises(redis.TimeoutError):
        lab.short_timeout_client("one").execute_command("KEEP")
    lab.power_off("one", unsynced_fraction=0.0)
    assert lab.snapshot()[0].state == "crashed"
    lab.restart("one")
    # The file was truncated for the rewrite, but that never reached the disk.
    assert lab.client("one").get("key") == b"kept"


def test_node_argument_is_required_with_several_nodes(lab):
    for call in (lab.kill, lab.client, lab.log, lab.files):
        with pytest.raises(KeyError, match="one, two"):
            call()
    with pytest.raises(KeyError, match="three"):
        lab.cut("one", "three")


def test_cli_sends_to_the_given_node(lab):
    lab.client("two").set("key", "value")
    assert lab.cli("GET key", "two") == '"value"'
    assert lab.cli("GET key", "one") == "(nil)"
    lab.kill("two")
    node = lab.find("two")
    assert lab.cli("PING", "two") == (
        f"Could not connect to Redis at {node.host}:{node.port}: Connection refused"
    )


@pytest.mark.redis
@pytest.mark.parametrize("lab", SOCKET_KINDS, indirect=True)
def test_external_programs_count_as_the_client_host(lab):
    node = lab.find("one")
    assert redis_cli(node, "SET", "key", "value") == "OK"
    assert lab.client("one").get("key") == b"value"
    lab.cut("two", "one")
    assert redis_cli(node, "PING") == "PONG"
    lab.cut("client", "one")
    with pytest.raises(subprocess.TimeoutExpired):
        redis_cli(node, "PING", seconds=1)


@pytest.mark.parametrize("lab", REAL_REDIS_KINDS, indirect=True)
def test_real_replication_survives_a_short_cut_without_a_resync(lab):
    """As on a real network, a cut that ends before any timeout breaks no connection."""
    master, replica = lab.find("one"), lab.find("two")
    writes, reads = lab.client(master), lab.client(replica)
    reads.replicaof(master.host, master.port)
    assert_eventually(lambda: reads.info("replication")["master_link_status"] == "up")
    found = writes.info("replication")["slave0"]
    assert (found["ip"], found["port"]) == (replica.host, replica.port)
    writes.set("key", "one")
    assert_eventually(lambda: reads.get("key") == b"one")
    lab.cut(master, replica)
    writes.set("key", "two")
    time.sleep(0.2)
    assert reads.get("key") == b"one"
    assert reads.info("replication")["master_link_status"] == "up"
    lab.heal()
    assert_eventually(lambda: reads.get("key") == b"two")
    assert writes.info("stats")["sync_full"] == 1
    assert writes.info("stats")["sync_partial_ok"] == 0


@pytest.mark.parametrize("lab", REAL_REDIS_KINDS, indirect=True)
def test_cut_affects_the_cluster_bus_of_real_nodes(lab):
    lab.close()
    with ClusterPair(lab.kind) as pair:
        one, two = (pair.find(name) for name in ("one", "two"))
        pair.client(one).execute_command("CLUSTER MEET", two.host, two.port)

        def cluster_nodes(name):
            return pair.client(name).execute_command("CLUSTER NODES")

        assert_eventually(lambda: all(len(cluster_nodes(name)) == 2 for name in ("one", "two")))
        known = {f"{node.host}:{node.port}" for node in (one, two)}
        assert_eventually(lambda: set(cluster_nodes("one")) == set(cluster_nodes("two")) == known)
        assert_eventually(lambda: all(peer["connected"] for peer in cluster_nodes("one").values()))
        pair.cut(one, two)
        assert_eventually(
            lambda: any("fail" in peer["flags"] for peer in cluster_nodes("one").values())
        )
        pair.heal()
        assert_eventually(
            lambda: not any("fail" in peer["flags"] for peer in cluster_nodes("one").values())
        )


class ClusterPair(Pair):
    """A `Pair` whose nodes run in cluster mode."""

    def _start(self, spec):
        """Start a node with cluster mode enabled and a short node timeout."""
        spec.config.update({"cluster-enabled": "yes", "cluster-node-timeout": "500"})
        return super()._start(spec)


def assert_eventually(condition):
    until(condition, "the condition did not become true")
