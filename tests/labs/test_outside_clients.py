"""Network faults reach a client that was made from the address of an independent server."""

import socket
import time

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab import SingleLab
from redislab.labs.caches import CacheLab

pytestmark = pytest.mark.integration
WORLDS = ["live", pytest.param("redis", marks=pytest.mark.redis)]


@pytest.mark.parametrize("world", WORLDS)
@pytest.mark.parametrize("make", [SingleLab, CacheLab])
def test_cut_delay_and_drop_apply_to_an_open_connection(make, world):
    with make(world) as lab:
        node = lab.find()
        with socket.create_connection((node.host, node.port), 30) as sock:
            sock.sendall(b"PING\r\n")
            assert sock.recv(99) == b"+PONG\r\n"

            lab.cut("client", node)
            sock.sendall(b"PING\r\n")
            sock.settimeout(0.2)
            with pytest.raises(TimeoutError):
                sock.recv(99)
            sock.settimeout(30)
            lab.heal()
            assert sock.recv(99) == b"+PONG\r\n"

            lab.delay("client", node, 0.1)
            began = time.monotonic()
            sock.sendall(b"PING\r\n")
            assert sock.recv(99) == b"+PONG\r\n"
            assert time.monotonic() - began >= 0.19

            lab.drop("client", node)
            with pytest.raises(ConnectionResetError):
                sock.recv(99)


@pytest.mark.parametrize("world", WORLDS)
def test_the_labs_own_clients_bypass_the_relay_until_a_fault(world):
    with SingleLab(world) as lab:
        client = lab.client(
            single_connection_client=True, socket_timeout=0.2, retry=Retry(NoBackoff(), 1)
        )
        assert client.connection._sock.getpeername() == lab.backend.direct(lab.node.name)
        lab.cut("client", lab.node)
        with pytest.raises(redis.TimeoutError):
            client.ping()


@pytest.mark.parametrize("options", [{"relayed": False}, {"config": {"bind": "127.0.0.1"}}])
def test_a_server_without_a_relay_listens_on_its_public_address(options):
    with SingleLab("live", **options) as lab:
        assert lab.backend.direct(lab.node.name) == (lab.node.host, lab.node.port)


@pytest.mark.redis
def test_a_relayed_server_can_replicate_a_protected_server_outside_its_lab():
    with SingleLab("redis", relayed=False) as master, SingleLab("redis") as replica:
        replica.cli(f"REPLICAOF {master.node.host} {master.node.port}")
        now = master.wait_until(lambda now: now.node.info["connected_slaves"], timeout=30)
        assert now.node.info["slave0"]["ip"] == "127.0.0.1"
