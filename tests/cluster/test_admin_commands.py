"""CLUSTER SHARDS, BUMPEPOCH and HELP, the send buffer limit, and reloading TLS certificates."""

import socket
import ssl

import pytest
import redis

from redislab.worlds.real.ports import free_port
from tests.cluster.servers import make_certificates
from tests.cluster.sim_cluster import SLOT_RANGES, SimCluster
from tests.servers import HOST, Wire, our_server, real_server
from tests.waiting import until


def as_dict(reply):
    """Return a map reply as a dict; in RESP2, it arrives as a flat list."""
    return reply if isinstance(reply, dict) else dict(zip(reply[::2], reply[1::2], strict=True))


def test_shards_lists_slots_roles_and_health():
    with SimCluster() as lab:
        lab.kill("cache-6")
        member = lab.node("cache-1").cluster.members[lab.ids["cache-6"]]
        lab.until(lambda: member.has_failed)
        assert repr(member) == f"<Member {member.name[:8]} {member.host}:{member.port}>"
        shards = {
            tuple(shard["slots"]): [as_dict(node) for node in shard["nodes"]]
            for shard in map(as_dict, lab.cluster_command("cache-1", "SHARDS"))
        }
        assert sorted(shards) == list(SLOT_RANGES)
        assert [(n["id"], n["role"], n["health"]) for n in shards[SLOT_RANGES[2]]] == [
            (lab.ids["cache-3"], "master", "online"),
            (lab.ids["cache-6"], "replica", "fail"),
        ]


@pytest.mark.redis
def test_single_node_replies_match_redis():
    transcripts = []
    for start in (real_server, our_server):
        options = ("--cluster-enabled", "yes", "--cluster-port", str(free_port()))
        with start(*options, "--cluster-announce-port", "7000") as address, Wire(address) as wire:
            my_id = wire.call(b"CLUSTER", b"MYID").text.decode()
            lines = (b"ADDSLOTSRANGE 0 5 9 9", b"SHARDS", b"BUMPEPOCH", b"BUMPEPOCH")
            replies = [wire.call(b"CLUSTER", *line.split()) for line in lines]
            help_lines = wire.call(b"CLUSTER", b"HELP").items
            replies += [help_lines[0], help_lines[-2]]
            transcripts.append([repr(reply).replace(my_id, "<id>") for reply in replies])
    assert transcripts[1] == transcripts[0]


def test_link_is_freed_when_its_send_buffer_exceeds_the_limit():
    with SimCluster(replicas=0, **{"cluster-link-sendbuf-limit": 100_000}) as lab:

        def freed_links():
            info = lab.clients["cache-1"].cluster("INFO")
            return int(info["total_cluster_links_buffer_limit_exceeded"])

        assert freed_links() == 0
        lab.pause("cache-2")
        for _ in range(10):
            lab.clients["cache-1"].publish("channel", "x" * 1_000_000)
        lab.run_for(0.2)
        assert freed_links() >= 1
        assert f"Freeing cluster link(to node {lab.ids['cache-2']}" in lab.log("cache-1")


@pytest.mark.integration
def test_bus_presents_a_new_certificate_after_config_set(tmp_path):
    def files(name):
        folder = tmp_path / name
        folder.mkdir()
        make_certificates(folder)
        names = {"cert": "node.crt", "key": "node.key", "ca-cert": "ca.crt"}
        return {f"tls-{kind}-file": str(folder / file) for kind, file in names.items()}

    def bus_is_trusted_by(files):
        context = ssl.create_default_context(cafile=files["tls-ca-cert-file"])
        context.check_hostname = False
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        context.load_cert_chain(files["tls-cert-file"], files["tls-key-file"])
        try:
            with socket.create_connection((HOST, bus_port), 10) as raw, context.wrap_socket(raw):
                return True
        except OSError:
            return False

    old, new, bus_port = files("old"), files("new"), free_port()
    config = {"cluster-enabled": "yes", "tls-cluster": "yes", "cluster-port": bus_port, **old}
    config["tls-port"] = free_port()
    options = [word for name, value in config.items() for word in (f"--{name}", str(value))]
    with our_server(*options) as address, redis.Redis(HOST, address.port) as client:
        until(lambda: bus_is_trusted_by(old))
        client.config_set(*(word for pair in new.items() for word in pair))
        until(lambda: bus_is_trusted_by(new))
        assert not bus_is_trusted_by(old)
