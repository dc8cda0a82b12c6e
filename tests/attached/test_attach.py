"""Attached labs discover the deployment, write only under their prefix, and change nothing else.

The servers come from labs that these tests start: ours, and real Redis.
"""

import json
import socket
import subprocess
import time
from contextlib import contextmanager

import pytest
import redis

from redislab import ClusterLab, ReplicationLab, SentinelLab, SingleLab, attach
from redislab.attached.addresses import Access
from redislab.attached.labs import DrillsOffError
from redislab.attached.probing import _explain
from redislab.attached.views import sample_interval
from redislab.choosing import choose
from redislab.worlds.base import WorldError
from redislab.worlds.real.ports import free_port

both_worlds = pytest.mark.parametrize(
    "world", ["live", pytest.param("redis", marks=pytest.mark.redis)]
)


def url(node, login=""):
    return f"redis://{login}{node.host}:{node.port}"


def event_kinds(lab, node):
    return [event.kind for event in lab.events if event.node == node]


@both_worlds
def test_standalone_server_can_be_inspected_written_to_and_measured(world):
    with SingleLab(world=world) as own_lab:
        client = own_lab.client(decode_responses=True)
        client.set("city", "Paris")
        with attach(url(own_lab.node)) as lab:
            assert lab.snapshot().node.keys == 1
            assert client.dbsize() == 1, "attaching writes nothing"
            writer = lab.writer(rate=100)
            lab.run_for(0.3)
            lab.wait_until(lambda _: writer.acknowledged, timeout=30)
            writer.stop()
            assert writer.acknowledged
            assert writer.missing() == []
            assert lab.measure("SET", payload=10, duration_s=0.1).errors == {}
            assert lab.measure("GET", duration_s=0.1).requests > 0
            written = [key for key in client.scan_iter() if key != "city"]
            assert all(key.startswith(lab.keys_prefix) for key in written)
            assert all(0 < client.ttl(key) <= 3600 for key in written)
            for _ in range(50):
                client.get("city")
            assert choose(lab.needs(0.1)).needs["data_gb"] > 0
            assert "Paris" in lab.cli("GET city")
            view = lab.view()
            assert view.recording.frames[-1].state["keys"] == client.dbsize()
        assert client.get("city") == "Paris", "the server keeps running"
        assert lab.closed


@pytest.mark.integration
def test_destructive_operations_are_refused():
    with SingleLab(world="live") as own_lab, attach(url(own_lab.node)) as lab:
        for operation in (
            *(lab.kill, lab.restart, lab.pause, lab.power_off, lab.heal, lab.files),
            *(lambda: lab.cut("client", lab.node), lambda: lab.put_files({"a": b""})),
        ):
            with pytest.raises(WorldError, match="external servers"):
                operation()
        for drill in (
            lambda: lab.measure("GET", clients=50),
            lambda: lab.measure("GET", requests=10**9),
            lambda: lab.measure("GET", duration_s=60),
            lambda: lab.measure(["DEL", "city"]),
            lambda: lab.measure([b"KEYS", b"*"]),
            lab.pause_writes,
        ):
            with pytest.raises(DrillsOffError, match="attach with drills=True"):
                drill()
        with pytest.raises(ValueError, match="PING, GET, SET, or a command"):
            lab.measure("LPUSH")
        with pytest.raises(WorldError, match=r"use lab\.measure"):
            lab.benchmark("-t", "set")
        with pytest.raises(WorldError, match="external servers"):
            lab.view().watch.write_keys()
        assert lab.measure(["GET", "city"], duration_s=0.1).errors == {}
        assert own_lab.client().ping()


@both_worlds
def test_minimal_acl_permissions_suffice(world):
    with SingleLab(world=world) as own_lab:
        admin, address = own_lab.client(), url(own_lab.node, "eye:pw@")
        admin.execute_command("ACL", "SETUSER", "eye", "on", ">pw", "+ping")
        with pytest.raises(ConnectionError, match=r"it needs \+ping and \+info"):
            attach(address)
        admin.execute_command("ACL", "SETUSER", "eye", "+info")
        with attach(address) as lab:
            assert lab.view().recording.frames[-1].state["up"]
            writer = lab.writer(rate=100)
            lab.wait_until(lambda _: writer.failures, timeout=60)
            assert set(writer.failures) == {"NOPERM"}
            admin.execute_command("ACL", "SETUSER", "eye", "~redislab:*", "+set", "+mget")
            lab.wait_until(lambda _: writer.acknowledged, timeout=60)
            writer.stop()
            assert writer.missing() == []


@both_worlds
def test_replicas_are_discovered_from_any_node_and_a_crash_is_detected(world):
    with ReplicationLab(world, replicas=2, config={"requirepass": "s3cret"}) as own_lab:
        master, replica, _ = own_lab.nodes.values()
        with pytest.raises(ConnectionError, match="requires a password"):
            attach(url(master))
        with pytest.raises(ConnectionError, match="does not accept this user") as caught:
            attach(url(master, ":wr0ng@"))
        assert "wr0ng" not in str(caught.value)
        address = f"redis://:s3cret@localhost:{replica.port}"
        with attach(address, drills=True) as lab:
            assert (lab.master.port, len(lab.replicas)) == (master.port, 2)
            assert lab.snapshot().in_sync
            with pytest.raises(WorldError, match="external servers"):
                lab.promote(lab.replicas[0])
            lab.pause_writes(30)
            slow = lab.client(socket_timeout=0.2)
            with pytest.raises(redis.TimeoutError):
                slow.set(f"{lab.keys_prefix}late", 1, ex=60)
            lab.resume_writes()
            assert lab.client().set(f"{lab.keys_prefix}soon", 1, ex=60)
            view = lab.view()
            own_lab.kill(master)
            lab.wait_until(lambda _: "silent" in event_kinds(lab, "redis-1"), timeout=30)
            shown = [repr(lab), str(lab.events), view.recording.to_json(), lab._repr_html_()]
            assert "s3cret" not in "".join(shown)


@pytest.mark.integration
def test_unrelated_servers_are_not_combined():
    with SingleLab(world="live") as one, SingleLab(world="live") as other:
        with pytest.raises(LookupError, match="is unrelated to the other servers"):
            attach(url(one.node), url(other.node))
        closed_node = other.node
        other.close()
        with socket.socket() as held:  # so that nothing else listens there
            held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            held.bind((closed_node.host, closed_node.port))
            with pytest.raises(ConnectionError, match=f"{closed_node.port} does not answer"):
                attach(url(closed_node))
            with attach(url(closed_node), url(one.node)) as lab:
                assert lab.node.port == one.node.port


@both_worlds
def test_sentinel_discovers_all_nodes_and_failover_needs_drills(world):
    options = {"down_after_ms": 1000, "failover_timeout_ms": 6000}
    with SentinelLab(
        world=world, password="s3cret", sentinel_password="guard", **options
    ) as own_lab:
        sentinel = own_lab.sentinels[1]
        with pytest.raises(ConnectionError, match=r"the Sentinels respond, but .* not accept"):
            attach(url(sentinel, ":guard@"))
        address = url(sentinel, ":s3cret@")
        with pytest.raises(LookupError, match=r"no master 'other': .* available: mymaster"):
            attach(address, sentinel_password="guard", service="other")
        with attach(address, sentinel_password="guard") as lab:
            assert lab.master.port == own_lab.master.port
            assert lab.snapshot().settled
            with pytest.raises(DrillsOffError, match="SENTINEL FAILOVER"):
                lab.failover()
        with attach(address, sentinel_password="guard", drills=True) as lab:
            writer = lab.writer(rate=20)
            before = lab.master
            panel = lab.view().panel
            assert "kill -9" not in panel
            panel.handle_command({"type": "press", "control": "failover"})
            assert panel.last_error == ("", "")
            lab.wait_until(
                lambda now: now.master_name not in {"", before.name}, timeout=60, every=0.2
            )
            lab.wait_until(lambda _: "+switch-master" in str(lab.events), timeout=60)
            count = len(writer.acknowledged)
            lab.wait_until(lambda _: len(writer.acknowledged) > count, timeout=60)
            writer.stop()
            # Until Sentinel reconfigures it, the old master accepts writes alongside the new one.
            assert "unexplained" not in {each.reason for each in writer.lost()}
            assert lab.view().recording.frames[-1].state["writes"]["acknowledged"] > count
            assert "s3cret" not in str(lab.events) + repr(lab)
            assert "guard" not in str(lab.events) + repr(lab)


@pytest.mark.integration
@both_worlds
def test_cluster_is_discovered_from_one_node_and_lost_writes_are_reported(world):
    with ClusterLab(world=world, node_timeout_ms=1000) as own_lab:
        nodes = list(own_lab.nodes.values())
        with attach(url(nodes[4])) as lab:
            assert len(lab.nodes) == 6
            ports = {each.port for each in lab.masters}
            assert ports == {each.port for each in own_lab.masters}
            with pytest.raises(DrillsOffError, match="CLUSTER FAILOVER"):
                lab.failover("redis-4")
            with pytest.raises(WorldError, match="external servers"):
                lab.reshard("redis-1", 10)
            client = lab.client()
            client.set(f"{lab.keys_prefix}x", 1, ex=60)
            assert lab.measure("GET", node="redis-2", duration_s=0.1).errors == {}
            writer = lab.writer(rate=50)
            master = own_lab.nodes["redis-1"]
            for replica in own_lab.replicas_of(master):
                own_lab.cut(master, replica)
            names = {each.port: name for name, each in lab.nodes.items()}
            dead = names[master.port]

            def count_acknowledged_writes():
                return sum(write.node == dead for write in writer.acknowledged)

            alone = count_acknowledged_writes()
            lab.wait_until(lambda _: count_acknowledged_writes() > alone + 3, timeout=60)
            own_lab.kill(master)
            lab.wait_until(lambda _: "fail" in event_kinds(lab, dead), timeout=60)
            lab.wait_until(lambda _: "promoted" in str(lab.events), timeout=60)
            own_lab.heal()
            lab.wait_until(lambda now: now.ok, timeout=60)
            writer.stop()
            lost = writer.lost()
            assert lost
            assert {(each.node, each.reason) for each in lost} == {
                (dead, "asynchronous replication")
            }


@contextmanager
def tls_cluster_node(directory):
    """Run a cluster of one node that speaks TLS only and knows one user."""
    name = "/CN=redislab test"
    extra = ("subjectAltName=IP:127.0.0.1", "basicConstraints=critical,CA:TRUE")
    subprocess.run(
        [
            *("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt"),
            *("ec_paramgen_curve:prime256v1", "-nodes", "-days", "2", "-subj", name),
            *("-keyout", "key.pem", "-out", "crt.pem", "-addext", extra[0], "-addext", extra[1]),
        ],
        cwd=directory,
        check=True,
        capture_output=True,
    )
    port = free_port(with_bus=True)
    (directory / "log").touch()
    process = subprocess.Popen(
        [
            *("redis-server", "--port", "0", "--tls-port", str(port), "--save", ""),
            *("--tls-cert-file", "crt.pem", "--tls-key-file", "key.pem"),
            *("--tls-ca-cert-file", "crt.pem", "--tls-auth-clients", "no"),
            *("--cluster-enabled", "yes", "--tls-cluster", "yes", "--logfile", "log"),
            *("--user", "default", "off", "--user", "ops", "on", ">p@ss", "~*", "&*", "+@all"),
        ],
        cwd=directory,
    )
    try:
        yield port
    finally:
        process.terminate()
        process.wait()


@pytest.mark.redis
@pytest.mark.needs("openssl")
def test_attach_over_tls_as_an_acl_user_needs_a_trusted_certificate(tmp_path):
    with tls_cluster_node(tmp_path) as port:
        address, trust = f"rediss://ops:p%40ss@127.0.0.1:{port}", str(tmp_path / "crt.pem")
        deadline = time.monotonic() + 60
        while (
            "Ready to accept" not in (tmp_path / "log").read_text() and time.monotonic() < deadline
        ):
            time.sleep(0.02)
        with pytest.raises(ConnectionError, match="if it requires TLS"):
            attach(f"127.0.0.1:{port}")
        with pytest.raises(ConnectionError, match=r"not trusted here.*ssl_ca_certs"):
            attach(address)
        with attach(address, ssl_ca_certs=trust) as lab:
            assert lab.cli("CLUSTER ADDSLOTSRANGE 0 16383") == "OK"
            lab.wait_until(lambda now: now.ok, timeout=60)
            lab.client().set(f"{lab.keys_prefix}x", 1, ex=60)
            writer = lab.writer(rate=100)
            lab.wait_until(lambda _: writer.acknowledged, timeout=60)
            writer.stop()
            assert writer.missing() == []
            assert lab.measure("GET", duration_s=0.1).errors == {}
            view = lab.view()
            assert "p@ss" not in json.dumps(view.recording.to_plain()) + repr(lab)


def test_view_samples_rarely_while_idle():
    # Sampling 100 nodes takes a good part of a second, so it happens at most twice a minute.
    assert 0.2 / sample_interval(0.2, quiet_s=60) < 0.005
    assert sample_interval(0.2, quiet_s=1) == pytest.approx(2)


@pytest.mark.parametrize(
    "message",
    [
        "Connection closed by server.",
        "Error while reading from 127.0.0.1:6379 : (104, 'Connection reset by peer')",
        "Error UNKNOWN while writing to socket. Connection lost.",
        "Error 32 while writing to socket. Broken pipe.",
    ],
)
def test_any_early_end_of_a_plaintext_connection_suggests_tls(message):
    assert "if it requires TLS" in _explain(redis.ConnectionError(message), Access())
