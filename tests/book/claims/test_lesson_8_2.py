"""What lesson 8.2 says about versions, restores and addresses, on real servers."""

import re
import shutil
import subprocess
from contextlib import contextmanager

import pytest
import redis

from book.tools.solutions import read_notebook
from redislab import ClusterLab, SentinelLab
from redislab.lessons.on_call.changing_a_running_system import RDB_VERSIONS
from redislab.worlds.real.ports import free_port
from tests.book.claims.test_appendix_since_7 import running
from tests.conventions.source_files import ROOT
from tests.prerequisites import needs
from tests.procedures.changing import AOF, info, is_up, move, shut_down, slots_of, wait
from tests.servers import HOST, started
from tests.tiers import sweep
from tests.versions.packages import ADVICE_SERVERS
from tests.waiting import until

pytestmark = pytest.mark.redis

CELLS = read_notebook(ROOT / "notebooks/08-on-call/changing-a-running-system.ipynb").cells
TEXT = "\n".join(cell.source for cell in CELLS)
FORMATS = {name.lower().replace(" ", "-"): versions for name, versions in RDB_VERSIONS.items()}
REFUSED = "Can't handle RDB format|Wrong signature"


def read_log(folder):
    path = folder / "log"
    return path.read_text(encoding="utf-8") if path.exists() else ""


def starts_on(name, file, folder):
    """Return whether a server starts on an RDB file, or exits because it refuses the format."""
    folder.mkdir()
    shutil.copy(file, folder)
    argv = [needs(name), "--bind", HOST, "--port", str(free_port()), "--logfile", "log"]
    with subprocess.Popen(argv, cwd=folder) as process:
        try:
            until(lambda: process.poll() is not None or "Ready to accept" in read_log(folder))
        finally:
            process.kill()
    is_loaded = "DB loaded from disk" in read_log(folder)
    assert is_loaded or re.search(REFUSED, read_log(folder))
    return is_loaded


def test_the_table_of_rdb_versions_matches_the_figure():
    names, versions = (
        re.search(rf"(?m)^\| {head} \|(.*)\|$", TEXT)[1].split("|")
        for head in ("server", "writes RDB version")
    )
    assert {
        name.strip().lower().replace(" ", "-"): int(version.split(",")[0])
        for name, version in zip(names, versions, strict=True)
    } == {name: written for name, (written, _) in FORMATS.items()}


@pytest.mark.parametrize(
    ("writer", "reader"),
    sweep(
        [(writer, reader) for writer in FORMATS for reader in FORMATS],
        always=[("redis-7.0", "valkey-9.1"), ("redis-8.8", "valkey-9.1")],
    ),
)
def test_the_figure_says_who_loads_whose_files(writer, reader, tmp_path):
    with running(writer, tmp_path / "writer") as (client, _):
        client.set("city", "Paris")
        client.hset("user", "name", "Ada")
        client.save()
    file, version = tmp_path / "writer" / "dump.rdb", FORMATS[writer][0]
    assert int(file.read_bytes()[6:9]) == version
    assert starts_on(reader, file, tmp_path / "reader") == (version in FORMATS[reader][1])


@pytest.mark.parametrize("name", sweep(["redis-7.4", "redis-8.8"], always=["redis-8.8"]))
def test_valkey_refuses_the_replication_and_the_dumps_of_later_redis(name, tmp_path):
    with (
        running(name, tmp_path / "redis") as (source, port),
        running("valkey-9.1", tmp_path / "valkey") as (valkey, _),
    ):
        assert valkey.info()["redis_version"] == "7.2.4"
        assert "valkey_version" in valkey.info()
        source.set("city", "Paris")
        with pytest.raises(redis.ResponseError, match="payload version"):
            valkey.restore("city", 0, source.dump("city"))
        valkey.replicaof(HOST, port)
        refusal = f"Can't handle RDB format version {FORMATS[name][0]}"
        until(lambda: refusal in read_log(tmp_path / "valkey"))
        assert valkey.info()["master_link_status"] == "down"
        valkey.config_set("rdb-version-check", "relaxed")
        until(lambda: valkey.info()["master_link_status"] == "up")
        assert valkey.exists("city")


@pytest.mark.parametrize("name", sweep(["redis-8.8", "valkey-9.1"]))
def test_an_old_replica_follows_a_new_master_until_a_full_resync_empties_it(name, tmp_path):
    with (
        running("redis-7.0", tmp_path / "old") as (old, old_port),
        running(name, tmp_path / "new") as (new, new_port),
    ):
        new.replicaof(HOST, old_port)
        until(lambda: new.info()["master_link_status"] == "up")
        old.set("before", 1)
        until(lambda: new.exists("before"))
        old.execute_command("FAILOVER")
        until(lambda: old.info().get("master_link_status") == "up")
        new.set("after", 1)
        until(lambda: old.exists("after"))

        old.replicaof("NO", "ONE")  # a history of its own, so that the next resync is a full one
        old.replicaof(HOST, new_port)
        until(lambda: re.search(REFUSED, read_log(tmp_path / "old")))
        assert old.dbsize() == 0


def test_a_replica_without_its_snapshot_replaces_no_master():
    config = {"repl-backlog-size": "16kb"}
    with ClusterLab("redis", replicas=0, node_timeout_ms=2000, config=config) as lab:
        master = lab.owner("{tea}")
        replica = lab.add_replica(master)
        lab.cli("CONFIG SET repl-diskless-sync-delay 600", master)
        lab.kill(replica)
        for number in range(10):
            lab.client(master).set(f"{{tea}}:{number}", "x" * 10_000)
        lab.restart(replica)
        wait(lab, lambda now: now.ok and "Delay next BGSAVE" in lab.log(master))
        assert lab.cli("PING", replica) == "PONG"
        assert info(lab, replica)["master_sync_in_progress"] == 0
        assert lab.cli("CLUSTER FAILOVER", replica) == "OK"
        wait(lab, lambda _: "Manual failover timed out" in lab.log(replica))
        lab.kill(master)
        wait(lab, lambda _: "Disconnected from master for longer than allowed" in lab.log(replica))
        assert info(lab, replica)["role"] == "slave"


def test_a_backup_that_overlaps_a_resharding_can_miss_a_key():
    with ClusterLab("redis", replicas=0) as lab:
        lab.client().set("order:1", 1)
        source, slot = lab.owner("order:1"), lab.cluster_command("redis-1", "KEYSLOT", "order:1")
        target = next(node for node in lab.masters if node != source)
        lab.cli("SAVE", target)
        lab.cluster_command(source, "SETSLOT", slot, "MIGRATING", lab.id_of(target))
        assert f"[{slot}->-{lab.id_of(target)}]" in slots_of(lab, source)
        assert "->-" not in lab.cli("CLUSTER NODES", target)
        lab.cluster_command(source, "SETSLOT", slot, "STABLE")
        lab.reshard(target, [slot])
        lab.cli("SAVE", source)
        assert lab.client().exists("order:1")
        assert not any(b"order:1" in lab.files(node)["dump.rdb"] for node in (source, target))


def test_a_key_that_expired_since_the_backup_is_not_restored(tmp_path):
    with running("redis-7.0", tmp_path / "live") as (client, _):
        client.pipeline().set("page", 1, px=300).set("order", 1).execute()
        client.save()
        until(lambda: not client.exists("page"))
    assert starts_on("redis-7.0", tmp_path / "live" / "dump.rdb", tmp_path / "spare")
    assert "keys loaded: 1," in read_log(tmp_path / "spare")


@pytest.mark.parametrize("count", sweep([1, 2]))
def test_a_cluster_recovers_from_a_move_if_one_node_stays(count):
    with ClusterLab("redis", replicas=0, node_timeout_ms=1000) as lab:
        nodes = list(lab.nodes.values())
        for node in nodes[:count]:
            shut_down(lab, node)
        nodes[:count] = [move(lab, node) for node in nodes[:count]]

        def knows_all(node):
            return all(f":{each.port}@" in lab.cli("CLUSTER NODES", node) for each in nodes)

        wait(lab, lambda _: all(knows_all(node) and is_up(lab, node) for node in nodes))
        assert lab.client(first=nodes[0]).set("order:1", 1)


def test_a_replica_that_hears_of_its_masters_move_by_gossip_keeps_the_old_address():
    with ClusterLab("redis", replicas=0, node_timeout_ms=1000, config=AOF) as lab:
        old = lab.find("redis-1")
        old_replica = lab.add_replica(old)
        for node in (old_replica, old):
            shut_down(lab, node)
        master = move(lab, old)
        wait(lab, lambda _: f":{master.port}@" in lab.cli("CLUSTER NODES", "redis-2"))
        for peer in ("redis-2", "redis-3"):
            lab.cli("CONFIG SET cluster-node-timeout 60000", peer)
        wait(lab, lambda _: "master,fail" not in lab.cli("CLUSTER NODES", "redis-2"))
        lab.pause(master)  # so that the gossip arrives before the master's own ping
        replica = move(lab, old_replica)
        wait(lab, lambda _: f":{master.port}@" in lab.cli("CLUSTER NODES", replica))
        lab.resume(master)
        wait(lab, lambda _: f":{replica.port}@" in lab.cli("CLUSTER NODES", master))
        wait(lab, lambda _: is_up(lab, master) and is_up(lab, replica))
        assert info(lab, replica)["master_port"] == old.port


@contextmanager
def cluster_node(folder, port, *options, server="redis-7.0"):
    """Run a cluster node on the files in a folder, and yield a function for CLUSTER commands."""
    argv = [needs(server), "--bind", HOST, "--port", str(port)]
    argv += ["--dir", str(folder), "--save", "", "--cluster-enabled", "yes", *options]
    with started(argv, port), redis.Redis(HOST, port, decode_responses=True) as client:
        yield lambda *words: client.execute_command("CLUSTER", *words)


@pytest.mark.parametrize("server", ADVICE_SERVERS)
def test_a_moved_node_gives_clients_its_old_ip_unless_it_announces_another(server, tmp_path):
    port = free_port(with_bus=True)
    (tmp_path / "nodes.conf").write_text(
        f"{'a' * 40} 127.0.0.9:{port}@{port + 10_000} myself,master - 0 0 1 connected 0-16383\n"
        "vars currentEpoch 1 lastVoteEpoch 0\n",
        encoding="utf-8",
    )
    with cluster_node(tmp_path, port, server=server) as cluster:
        assert cluster("SLOTS")[0][2][0] == "127.0.0.9"
    with cluster_node(tmp_path, port, "--cluster-announce-ip", HOST, server=server) as cluster:
        until(lambda: cluster("SLOTS")[0][2][0] == HOST)


def test_a_cluster_node_announces_its_ports_and_gives_its_name_only_to_clients(tmp_path):
    options = f"""--cluster-announce-ip {HOST} --cluster-announce-port 30001
        --cluster-announce-bus-port 30002 --cluster-announce-hostname redis-1.example
        --cluster-preferred-endpoint-type hostname"""
    with cluster_node(tmp_path, free_port(with_bus=True), *options.split()) as cluster:
        cluster("ADDSLOTS", 0)
        assert cluster("SLOTS")[0][2][:2] == ["redis-1.example", 30001]
        assert f" {HOST}:30001@30002,redis-1.example " in cluster("NODES")


def test_sentinels_use_the_names_that_replicas_and_sentinels_announce():
    names = ("resolve-hostnames yes", "announce-hostnames yes", "announce-ip localhost")
    with SentinelLab(
        "redis",
        replicas=1,
        config={"replica-announce-ip": "localhost"},
        sentinel_config={"sentinel": names},
        ready=False,
    ) as lab:
        sentinel = lab.sentinel_client(decode_responses=True)
        until(
            lambda: sentinel.sentinel_slaves("mymaster") and sentinel.sentinel_sentinels("mymaster")
        )
        found = sentinel.sentinel_slaves("mymaster") + sentinel.sentinel_sentinels("mymaster")
        assert {each["ip"] for each in found} == {"localhost"}


def test_a_sentinel_tells_the_others_its_announced_port():
    config = {"sentinel": ("announce-port 30003",)}
    with SentinelLab("redis", replicas=0, sentinels=1, quorum=1, sentinel_config=config) as lab:
        hellos = lab.client("redis-1").pubsub(ignore_subscribe_messages=True)
        hellos.subscribe("__sentinel__:hello")
        hello = next(hellos.listen())
        assert hello["data"].split(b",")[1] == b"30003"


def test_a_sentinel_with_a_new_id_and_address_is_an_additional_one():
    with SentinelLab("redis", replicas=1, down_after_ms=1000) as lab:
        for old in lab.sentinels[1:]:
            lab.kill(old)
            lab.add_sentinel()
        wait(lab, lambda _: len(lab.sentinel_client().sentinel_sentinels("mymaster")) == 4)
        lab.kill(lab.sentinels[-1])  # two of the three that you meant to run are still up
        wait(lab, lambda _: "NOQUORUM" in lab.cli("SENTINEL CKQUORUM mymaster", "sentinel-1"))
        assert "majority" in lab.cli("SENTINEL CKQUORUM mymaster", "sentinel-1")
