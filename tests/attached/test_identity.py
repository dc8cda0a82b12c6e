"""`redislab.attach` recognizes servers by their IDs, whatever addresses they announce."""

import pytest
import redis

from redislab import attach
from redislab.worlds.real.ports import free_port
from tests.attached.servers import (
    PASSWORD,
    SENTINEL_PASSWORD,
    read_keys,
    url,
    wait_until_replicas_linked,
    wait_until_replicas_online,
    write_some,
)
from tests.waiting import until

pytestmark = pytest.mark.redis


def node_ports(lab):
    return [each.port for each in lab.nodes.values()]


def assert_writes_work(lab):
    writer = write_some(lab)
    assert writer.failed == []
    assert writer.missing() == []
    assert {write.node for write in writer.acknowledged} <= set(lab.nodes)
    return writer


# -- a master and its replicas ---------------------------------------------------------------------


@pytest.mark.parametrize("entry", [0, 1], ids=["master", "replica"])
def test_unrelated_server_at_announced_replica_address_is_not_used(
    start, start_forwarder, unrelated_master, entry
):
    master = start()
    replica = start(
        f"replicaof 127.0.0.1 {master.port}", f"replica-announce-port {unrelated_master.port}"
    )
    wait_until_replicas_online(master, 1)
    tunnel = start_forwarder([master, replica][entry].port)
    with attach(url(tunnel.port)) as lab:
        assert node_ports(lab) == ([tunnel.port] if entry == 0 else [master.port, tunnel.port])
        assert_writes_work(lab)
        assert master.admin.dbsize() > 0
        if entry == 0:
            assert "unrelated server" in lab.unreachable[f"127.0.0.1:{unrelated_master.port}"]
            assert f"unreachable: 127.0.0.1:{unrelated_master.port}" in repr(lab)
            assert "unrelated server" in str(lab.events)


def test_unrelated_server_at_announced_master_address_is_not_used(
    start, start_forwarder, unrelated_master
):
    master = start()
    mapped = start_forwarder(master.port)
    replica = start(f"replicaof 127.0.0.1 {mapped.port}")
    wait_until_replicas_linked(replica)
    mapped.target = (
        unrelated_master.port
    )  # the replica keeps its connection, and new ones go elsewhere
    with attach(replica.url) as lab:
        assert node_ports(lab) == [replica.port]
        for call in (lab.writer, lab.client, lambda: lab.measure("SET")):
            with pytest.raises(LookupError, match=f"{mapped.port} reaches an unrelated server"):
                call()
    before = unrelated_master.connections()
    with attach(replica.url, master.url) as lab:
        assert node_ports(lab) == [master.port, replica.port]
        assert lab.snapshot().follower("redis-2").master == "redis-1"
        assert_writes_work(lab)
    assert unrelated_master.connections() == before


def test_former_replica_is_treated_as_unrelated(start):
    master = start()
    former = start(f"replicaof 127.0.0.1 {master.port}")
    wait_until_replicas_linked(former)
    former.send("REPLICAOF", "NO", "ONE")
    replica = start(f"replicaof 127.0.0.1 {master.port}", f"replica-announce-port {former.port}")
    wait_until_replicas_linked(replica)
    wait_until_replicas_online(master, 1)
    with attach(master.url) as lab:
        assert node_ports(lab) == [master.port]


def test_unrelated_server_that_takes_over_an_address_is_dropped(start):
    master = start()
    replica = start(f"replicaof 127.0.0.1 {master.port}")
    wait_until_replicas_linked(replica)
    with attach(replica.url) as lab:
        master.close()
        other = start("masterauth other", port=master.port, password=None)
        other.send("ACL", "SETUSER", "default", "-psync", "-sync")
        until(lambda: lab.unreachable, "the unrelated server is not detected")
        with pytest.raises(LookupError, match="unrelated"):
            lab.writer()
        with pytest.raises(redis.ConnectionError, match="unrelated"):
            lab.client("redis-1").set("a", 1)
        assert "unrelated" in lab.cli("SET a 1", "redis-1")
        assert other.admin.dbsize() == 0


def test_replica_chain_is_discovered_from_its_end(start):
    servers = [start()]
    for _ in range(2):
        servers.append(start(f"replicaof 127.0.0.1 {servers[-1].port}"))
        wait_until_replicas_online(servers[-2], 1)
    with attach(servers[-1].url) as lab:
        port_of = {name: each.port for name, each in lab.nodes.items()}
        links = {
            port_of[follower.name]: port_of[follower.master]
            for follower in lab.snapshot().followers
        }
        assert links == {servers[2].port: servers[1].port, servers[1].port: servers[0].port}


def test_given_addresses_win_over_announced_ones(deployment, start_forwarder):
    tunnels = [start_forwarder(each.port) for each in deployment.everyone]
    with attach(*(url(each.port) for each in tunnels), **deployment.options, follow=False) as lab:
        assert sorted(node_ports(lab)) == sorted(each.port for each in tunnels)
        assert lab.unreachable == {}
        assert_writes_work(lab)
        assert lab.client().set(f"{lab.keys_prefix}x", 1, ex=60)
    with attach(*(url(each.port) for each in tunnels), **deployment.options) as lab:
        assert sorted(node_ports(lab)) == sorted(each.port for each in tunnels)


def test_without_follow_announced_servers_get_no_connection(deployment):
    others = [each for each in deployment.everyone if each is not deployment.entry]
    before = [each.connections() for each in others]
    with attach(deployment.entry.url, **deployment.options, follow=False) as lab:
        lab.view()
        assert len(lab.unreachable) == len(others)
        assert all("follow=False" in reason for reason in lab.unreachable.values())
        if deployment.kind in {"watched", "cluster"}:
            assert (
                "follow=False"
                in write_some(lab, 1 if deployment.kind == "watched" else 40).failed[0].error
            )
    assert [each.connections() for each in others] == before


def test_each_server_counts_once_under_several_names(deployment):
    port = deployment.entry.port
    names = [url(port, host=host) for host in ("localhost", "127.0.0.1", "node.test")]
    with attach(*names, **deployment.options) as lab:
        assert sorted(node_ports(lab)) == sorted(each.port for each in deployment.everyone)
        assert lab.unreachable == {}
        assert_writes_work(lab)
        needs = lab.needs(0.01)
        masters = [
            db_stats for db_stats in deployment.servers if db_stats.admin.info()["role"] == "master"
        ]
        keys = sum(
            db_stats["keys"]
            for each in masters
            for db_stats in each.admin.info("keyspace").values()
        )
        assert needs["data_gb"] * 1e9 / needs["value_bytes"] == pytest.approx(keys, rel=0.05)
        if deployment.kind == "replicated":
            assert lab.snapshot().follower("redis-2").master == "redis-1"
        if deployment.kind == "watched":
            assert lab.snapshot().settled


def test_a_name_works_if_the_server_listens_on_only_one_of_its_addresses(start):
    with attach(url(start("bind 127.0.0.1").port, host="localhost")) as lab:
        assert (len(lab.nodes), lab.unreachable) == (1, {})


def test_every_connection_uses_pythons_resolver(single):
    """Only the patched resolver knows this name, so the leak tests see every lookup."""

    async def ping(client):
        return await client.ping()

    with attach(url(single.entry.port, host="node.test")) as lab:
        assert lab.client().ping()
        assert lab.run(ping(lab.async_client()))
        assert lab.cli("PING") == "PONG"


# -- Sentinels -------------------------------------------------------------------------------------


def test_unrelated_server_at_address_from_sentinel_is_not_used(
    start, start_forwarder, unrelated_master
):
    master = start()
    mapped = start_forwarder(master.port)
    lines = f"sentinel monitor a 127.0.0.1 {mapped.port} 1", f"sentinel auth-pass a {PASSWORD}"
    sentinel = start(*lines, sentinel=True, password=None)
    until(lambda: sentinel.admin.sentinel_master("a")["runid"], "no run ID")
    mapped.target = unrelated_master.port
    with attach(sentinel.url) as lab:
        assert "unrelated server" in write_some(lab, 1).failed[0].error
        with pytest.raises(redis.ConnectionError, match="unrelated server"):
            lab.measure("SET")
    with attach(sentinel.url, master.url) as lab:
        assert lab.master.port == master.port
        assert_writes_work(lab)


def test_a_database_is_selected_on_servers_and_not_on_sentinels(watched):
    with attach(url(watched.entry.port, "/2"), **watched.options) as lab:
        key = assert_writes_work(lab).acknowledged[0].key
        assert lab.snapshot().settled
        assert lab.cli(f"GET {key}") == '"0"'
        assert lab.cli("PING", "sentinel-1") == "PONG"
        with watched.servers[0].client(db=2) as client:
            assert client.get(key) == "0"
    with pytest.raises(ValueError, match="no such database"):
        attach(url(watched.entry.port, "/99"), **watched.options)


def test_events_of_other_masters_are_left_out(watched):
    sentinel = watched.entry
    with pytest.raises(LookupError, match="several masters"):
        attach(url(sentinel.port), sentinel_password=SENTINEL_PASSWORD)
    with attach(sentinel.url, **watched.options) as lab:

        def trigger_sentinel_events():
            for name in ("shop2", "shop"):
                sentinel.send("SENTINEL", "SET", name, "parallel-syncs", 1)
            return lab.log_events()

        until(lambda: len(trigger_sentinel_events()) > 1, "no event arrives")
        assert {event.detail.split()[1] for event in lab.log_events()} == {"shop"}


# -- clusters --------------------------------------------------------------------------------------


def announce_port(cluster, configure, node, port):
    configure(node, "cluster-announce-port", port)
    # The digits alone can also occur in a timestamp or a node ID.
    until(
        lambda: all(f":{port}@" in server.send("CLUSTER", "NODES") for server in cluster.servers),
        "the port is not announced",
    )


@pytest.mark.parametrize(
    ("endpoint", "host"),
    [("hostname", "node.test"), ("hostname", "localhost"), ("unknown-endpoint", "node.test")],
)
def test_writes_reach_a_cluster_that_announces_host_names(cluster, configure, endpoint, host):
    for node in cluster.servers:
        configure(node, "cluster-preferred-endpoint-type", endpoint)
        configure(node, "cluster-announce-hostname", host)
    until(
        lambda: all(key.send("CLUSTER", "NODES").count(host) == 2 for key in cluster.servers), host
    )
    with attach(cluster.entry.url) as lab:
        assert len(lab.nodes) == 2
        assert {write.node for write in assert_writes_work(lab).acknowledged} == set(lab.nodes)
        assert lab.snapshot().settled
        keys = [f"{lab.keys_prefix}{{{tag}}}" for tag in "ab"]  # one on each node
        client = lab.client()
        assert all(client.set(key, 1, ex=60) for key in keys)
        assert lab.run(read_keys(lab.async_client(), keys)) == [b"1"] * 2

        async def read_at_one_node():
            async with lab.async_client() as other:
                return [
                    await other.execute_command("GET", key, target_nodes=other.get_nodes()[0])
                    for key in keys
                ]

        node = client.get_nodes()[0]  # which redirects one of the keys
        assert [client.execute_command("GET", key, target_nodes=node) for key in keys] == [b"1"] * 2
        assert lab.run(read_at_one_node()) == [b"1"] * 2


@pytest.mark.parametrize("there", ["nothing", "a stranger"])
def test_cluster_node_behind_a_mapped_port_is_unreachable_unless_its_url_is_given(
    cluster, configure, unrelated_master, there
):
    first, second = cluster.servers
    port = free_port() if there == "nothing" else unrelated_master.port
    announce_port(cluster, configure, second, port)
    with attach(first.url) as lab:
        assert list(lab.unreachable) == [f"127.0.0.1:{port}"]
        writer = write_some(lab, 40)
        assert writer.acknowledged
        assert {f"127.0.0.1:{port}" in write.error for write in writer.failed} == {True}
        with pytest.raises(ConnectionError, match=f"traffic of 127.0.0.1:{port}"):
            lab.needs(0.01)
    with attach(first.url, second.url) as lab:
        assert lab.unreachable == {}
        assert_writes_work(lab)
    announce_port(cluster, configure, second, second.port)


@pytest.mark.parametrize("rights", ["+@all", "-select"])
def test_a_cluster_refuses_a_database_whichever_node_is_given(cluster, add_user, rights):
    for node in cluster.servers:
        add_user(node, "+@all", rights)
        with pytest.raises(ValueError, match="no such database"):
            attach(url(node.port, "/2"), username="eye", follow=False)


# -- managed services ------------------------------------------------------------------------------


@pytest.mark.parametrize("sections", [["server", "memory", "keyspace"], ["memory", "keyspace"]])
def test_server_whose_info_lacks_the_replication_section(start, start_forwarder, sections):
    words = "".join(f"${len(word)}\r\n{word}\r\n" for word in ["INFO", *sections])
    reduced = f"*{len(sections) + 1}\r\n{words}".encode()
    proxy = start_forwarder(start().port, lambda data: reduced if b"\nINFO\r" in data else data)
    with attach(url(proxy.port, host="localhost")) as lab:
        assert_writes_work(lab)
        assert lab.view().recording.frames[-1].state["up"]
        assert lab.needs(0.01)["data_gb"] > 0


@pytest.mark.parametrize("forbidden", ["-cluster", "-cluster|info"])
def test_attach_works_if_cluster_commands_are_forbidden(cluster, add_user, forbidden):
    for node in cluster.servers:
        add_user(node, "~*", "+@all", forbidden)
    with attach(cluster.entry.url, username="eye") as lab:
        assert len(lab.nodes) == (1 if forbidden == "-cluster" else 2)
        assert_writes_work(lab)
        assert lab.view().recording.frames
        assert forbidden == "-cluster" or lab.snapshot().ok


def test_attach_works_if_the_hello_command_is_disabled(start):
    with attach(start('rename-command HELLO ""').url) as lab:
        assert_writes_work(lab)
        assert lab.client().ping()
        with pytest.raises(redis.ResponseError, match="unknown command") as caught:
            lab.client(protocol=3).ping()
        assert PASSWORD not in str(caught.value)
        assert caught.value.__context__ is None


def test_a_writer_rejects_an_unknown_keyword(deployment):
    lab = attach(deployment.entry.url, **deployment.options)
    with lab, pytest.raises(TypeError, match="'rat'"):
        lab.writer(rat=3)
