"""A simulated node's address belongs to no real machine, and loopback leads to it from inside."""

import re
import socket
from contextlib import closing
from functools import partial
from ipaddress import ip_address, ip_network

import pytest
import redis

import redislab
from redislab import ClusterLab, ReplicationLab, RingLab, SentinelLab, SingleLab
from redislab.worlds.address_plans import LOOPBACK, using_plan
from redislab.worlds.base import NeedsLiveError

HOST = "192.0.2.1"
RFC_5737 = [ip_network(f"{each}.0/24") for each in ("192.0.2", "198.51.100", "203.0.113")]
LABS = {
    name: getattr(redislab, name) for name in redislab.__all__ if re.fullmatch(r"\w+Lab", name)
} | {
    "containers by address": partial(SentinelLab, containers="ips"),
    "containers by name": partial(SentinelLab, containers="names"),
    "unnamed shards": partial(RingLab, named=False),
}
QUERIES = {
    "redis": ("INFO", "ROLE", "CLIENT LIST", "CLUSTER NODES", "CLUSTER SLOTS", "GET a", "GET b"),
    "sentinel": ("INFO", "SENTINEL MASTERS", "SENTINEL REPLICAS {}", "SENTINEL SENTINELS {}"),
}


@pytest.fixture(autouse=True)
def _no_packets(monkeypatch):
    """Fail before a real socket connects anywhere."""
    for name in ("connect", "connect_ex", "sendto"):
        monkeypatch.setattr(socket.socket, name, lambda *_: pytest.fail("a real socket was used"))


def everything_given_out(lab):
    """Return the text of a lab's handles, replies, files, logs, events and snapshot."""
    parts, service = [lab.nodes, lab.snapshot()], getattr(lab, "service", "shard-1")
    for name, node in lab.nodes.items():
        queries = QUERIES.get(name.partition("-")[0].replace("cache", "redis"), ())
        parts += [lab.cli(each.format(service), node) for each in queries]
        parts += [
            lab.client(node),
            lab.backend.log(name),
            lab.backend.config_file(name),
            lab.backend.files(name),
        ]
    return repr([*parts, list(lab.events)])


@pytest.mark.parametrize("kind", LABS)
def test_every_address_that_a_lab_gives_out_is_reserved_for_documentation(kind):
    with LABS[kind]() as lab:
        found = set(re.findall(r"(?<![\d.])\d{1,3}(?:\.\d{1,3}){3}", everything_given_out(lab)))
    found.discard("0.0.0.0")  # what a container binds
    assert found
    assert {each for each in found if not any(ip_address(each) in n for n in RFC_5737)} == set()


@pytest.mark.parametrize("make", [SingleLab, partial(SentinelLab, containers="ips")])
def test_own_client_of_a_simulated_node_is_refused_before_it_connects(make):
    with closing(make()) as lab:
        for node in lab.nodes.values():
            with pytest.raises(NeedsLiveError, match=f"{node.host}:{node.port} is a simulated"):
                redis.Redis(node.host, node.port).ping()


def test_replication_commands_accept_loopback():
    with ReplicationLab(replicas=2) as lab:
        first, second, third = lab.nodes
        assert str(lab.cli("REPLICAOF 127.0.0.1 6380", third)) == "OK"
        assert str(lab.cli("FAILOVER TO 127.0.0.1 6380", first)) == "OK"
        lab.run_for(8)
        assert lab.master.name == second
        for name in (first, third):
            info = lab.client(name).info()
            assert (info["master_host"], info["master_link_status"]) == (HOST, "up")


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost"])
def test_migrate_and_redis_cli_accept_loopback(host):
    with ReplicationLab(replicas=1) as lab:
        lab.cli("SET a 1")
        lab.cli(f"redis-cli -h {host} -p 6380 REPLICAOF NO ONE")
        lab.cli("SET a 2", "redis-6379")
        assert str(lab.cli(f"MIGRATE {host} 6380 a 0 1000 REPLACE", "redis-6379")) == "OK"
        assert lab.client("redis-6380").get("a") == b"2"


def test_cluster_meet_accepts_loopback():
    with ClusterLab(replicas=0) as lab:
        new = lab.start_node()
        lab.cli(f"CLUSTER MEET 127.0.0.1 {new.port}", "redis-1")
        lab.run_for(3)
        for name in lab.nodes:
            assert str(lab.cli("CLUSTER NODES", name)).count(f" {HOST}:") == 4


def test_sentinel_that_monitors_loopback_votes_with_the_others():
    with SentinelLab(replicas=1, quorum=3, down_after_ms=1000) as lab:
        lab.cli("SENTINEL REMOVE mymaster", "sentinel-1")
        lab.cli("SENTINEL MONITOR mymaster 127.0.0.1 6379 3", "sentinel-1")
        lab.cli("SENTINEL SET mymaster down-after-milliseconds 1000", "sentinel-1")
        lab.run_for(3)
        assert {each.master for each in lab.topology().sentinels} == {"redis-1"}
        lab.kill("redis-1")
        lab.run_for(5)
        assert {each.master for each in lab.topology().sentinels} == {"redis-2"}


@pytest.mark.parametrize(
    "make", [partial(SentinelLab, replicas=1), partial(ClusterLab, replicas=0)]
)
def test_files_that_name_loopback_give_the_same_topology(make):
    with make() as lab:
        world, master = lab.backend, "redis-1"
        for name in lab.nodes:
            lab.kill(name)
            to_loopback = partial(re.sub, re.escape(HOST.encode()), b"127.0.0.1")
            world.put_config_file(name, to_loopback(world.config_file(name)))
            texts = {k: v for k, v in world.files(name).items() if k.endswith(".conf")}
            world.put_files(name, {path: to_loopback(text) for path, text in texts.items()})
        for name in lab.nodes:
            lab.restart(name)
        lab.run_for(6)
        assert lab.client().set("b", 1)
        assert lab.client(master).get("b") == b"1"
        assert "127.0.0.1" not in repr(lab.snapshot())


@pytest.mark.parametrize(
    ("make", "directive"),
    [
        (partial(SentinelLab, replicas=1), "replica-announce-ip"),
        (partial(ClusterLab, replicas=0), "cluster-announce-ip"),
    ],
)
def test_node_that_announces_loopback_is_given_out_as_the_simulated_host(make, directive):
    with make(config={directive: "127.0.0.1"}) as lab:
        replies = [lab.cli(query, "redis-1") for query in QUERIES["redis"]]
        assert "127.0.0.1" not in repr([replies, lab.snapshot()])
        assert lab.client().set("a", 1)


@pytest.mark.parametrize("bind", ["127.0.0.1 -::1", "localhost", "*", f"{HOST} 127.0.0.1"])
def test_lab_clients_are_local_whatever_the_server_binds(bind):
    config = {"bind": bind, "protected-mode": "yes", "enable-protected-configs": "local"}
    with SingleLab(config=config | {"enable-debug-command": "local"}) as lab:
        assert str(lab.cli("DEBUG SET-ACTIVE-EXPIRE 1")) == "OK"
        assert lab.client().config_set("dbfilename", "other.rdb")


def test_protected_mode_still_refuses_another_container():
    with SentinelLab(replicas=1, containers="ips") as lab:
        lab.cli("CONFIG SET protected-mode yes", "redis-1")
        lab.cli("CLIENT KILL TYPE replica", "redis-1")
        lab.run_for(2)
        assert "DENIED" in lab.backend.log("redis-2")


def test_named_shards_get_the_same_keys_at_any_address():
    keys = [f"{number}:user" for number in range(100)]
    with using_plan(LOOPBACK), RingLab() as lab:
        before = [str(lab.owner(key)) for key in keys]
    with RingLab() as lab:
        assert [str(lab.owner(key)) for key in keys] == before
    assert len(set(before)) == 3
