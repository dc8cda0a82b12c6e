"""An attached lab never writes to an unrelated server that takes over a known address.

It does accept a restart of the same server, or a promoted replica, at that address.
"""

from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab import attach
from redislab.attached import watcher
from redislab.attached.rules import DrillsOffError
from redislab.benchmark import ConnectError
from redislab.worlds.real.ports import free_port
from tests.attached.servers import (
    PASSWORD,
    url,
    wait_until_replicas_linked,
    wait_until_replicas_online,
    write_some,
)
from tests.waiting import until

pytestmark = pytest.mark.redis

NO_RETRY = {"retry": Retry(NoBackoff(), 0)}
REFUSAL_ERRORS = (redis.ConnectionError, redis.exceptions.RedisClusterException, LookupError)


@pytest.fixture
def no_watcher(monkeypatch):
    """Disable polling, so that only the connections can detect a change."""
    monkeypatch.setattr(watcher, "POLL_SECONDS", 3600)


def write_functions(lab, name):
    """Return functions that each open a new connection to the node and write a key."""
    key = lab._key_at(name, "x")

    async def write(*node, **options):
        async with lab.async_client(*node, **options) as client:
            await client.set(key, 1)

    raw = f"AUTH {PASSWORD}\r\nSET {key} 1\r\n".encode()
    other = {"username": "eye", "password": PASSWORD}
    return {
        "client": lambda: lab.client(**NO_RETRY).set(key, 1),
        "client of a node": lambda: lab.client(name, **NO_RETRY).set(key, 1),
        "client of another user": lambda: lab.client(name, **other, **NO_RETRY).set(key, 1),
        "async_client": lambda: lab.run(write()),
        "async_client of another user": lambda: lab.run(write(name, **other)),
        "cli": lambda: lab.cli(f"SET {key} 1", name),
        "exchange": lambda: lab.exchange(raw, name),
        "measure": lambda: lab.measure("SET", name, duration_s=0.02),
    }


@pytest.mark.usefixtures("no_watcher")
def test_every_new_connection_verifies_a_given_address(
    deployment, start, start_forwarder, add_user
):
    unrelated_server = start(f"user eye on >{PASSWORD} ~* +@all")
    master = deployment.servers[0]
    add_user(master, "~*", "+set")  # and no INFO
    tunnel = start_forwarder(master.port)
    others = [each.url for each in deployment.everyone if each is not master]
    with attach(url(tunnel.port), *others, **deployment.options) as lab:
        name = next(each.name for each in lab.nodes.values() if each.port == tunnel.port)
        node = lab._world.members.named(name)
        writes = write_functions(lab, name)
        for label, write in writes.items():
            before = master.calls().get("set", 0)
            write()
            assert master.calls()["set"] > before, label
        tunnel.point_at(unrelated_server.port)
        for label, write in writes.items():
            node.problem = ""  # each function must detect it independently
            with suppress(*REFUSAL_ERRORS):
                write()
            assert "unrelated server" in node.problem, label
        assert "set" not in unrelated_server.calls()


@pytest.mark.usefixtures("no_watcher")
def test_a_running_writer_and_an_earlier_client_verify_an_announced_address(
    start, start_forwarder, unrelated_master
):
    master = start()
    mapped = start_forwarder(master.port)
    replica = start(f"replicaof 127.0.0.1 {mapped.port}")
    wait_until_replicas_linked(replica)
    # Otherwise it would replicate the unrelated server
    replica.admin.config_set("masterauth", "wrong")
    with attach(replica.url) as lab:
        client, writer = lab.client(**NO_RETRY), lab.writer(rate=300)
        assert client.set("a", 1)
        until(lambda: writer.acknowledged, "no write")
        mapped.point_at(unrelated_master.port)
        until(lambda: len(writer.failed) > 5, "the writer keeps writing")
        with pytest.raises(redis.ConnectionError, match="unrelated server"):
            client.set("a", 1)
        with pytest.raises(LookupError, match="unrelated server"):
            lab.measure("SET")


def test_load_ends_when_another_server_takes_over_its_address(start, start_forwarder):
    master, unrelated_server = start(), start()
    tunnel = start_forwarder(master.port)

    def redirect_tunnel_during_load():
        until(lambda: master.calls().get("set"), "the load does not start")
        tunnel.point_at(unrelated_server.port)

    with attach(url(tunnel.port), drills=True) as lab, ThreadPoolExecutor() as pool:
        switched = pool.submit(redirect_tunnel_during_load)
        with pytest.raises(ConnectError):
            lab.measure("SET", duration_s=60, rate=100)
        switched.result()
    assert "set" not in unrelated_server.calls()


def test_load_with_reconnect_needs_drills(start):
    with attach(start().url) as lab, pytest.raises(DrillsOffError, match="reconnect"):
        lab.measure("SET", reconnect=True)


def test_a_given_address_stays_listed_after_its_server_is_found_elsewhere(start, start_forwarder):
    master, unrelated_server = start(), start()
    wait_until_replicas_linked(start(f"replicaof 127.0.0.1 {master.port}"))
    wait_until_replicas_online(master, 1)
    tunnel = start_forwarder(master.port)
    with attach(url(tunnel.port)) as lab:
        tunnel.point_at(unrelated_server.port)
        ports = lambda: {each.port for each in lab.nodes.values()}  # noqa: E731
        until(lambda: lab.snapshot() and master.port in ports(), "the master is not found again")
        until(lambda: "unrelated" in str(lab.unreachable), "the stranger is not reported")
        assert list(lab.unreachable) == [f"127.0.0.1:{tunnel.port}"]


def test_watcher_reports_an_unrelated_server_and_recovers_afterward(
    deployment, start, start_forwarder, monkeypatch
):
    monkeypatch.setattr(watcher, "POLL_SECONDS", 0.05)
    monkeypatch.setattr("redislab.attached.discovery.RETRY_SECONDS", 0.05)
    unrelated_server = start(f"cluster-enabled {'yes' if deployment.kind == 'cluster' else 'no'}")
    master = deployment.servers[0]
    tunnel = start_forwarder(master.port)
    others = [each.url for each in deployment.everyone if each is not master]
    with attach(url(tunnel.port), *others, **deployment.options, follow=False) as lab:
        names = list(lab.nodes)
        tunnel.point_at(unrelated_server.port)
        lab.snapshot()
        until(lambda: "unrelated" in str(lab.unreachable), "the stranger is not reported")
        assert list(lab.nodes) == names
        tunnel.point_at(master.port)
        until(lambda: not lab.unreachable, "the server is not taken back")
        assert write_some(lab).failed == []


@pytest.mark.usefixtures("no_watcher")
def test_older_server_on_the_same_port_is_not_mistaken_for_a_restart(start):
    """Containers all listen on one port. Here, the two servers use it in turn."""
    unrelated_server = start()
    port = unrelated_server.port
    unrelated_server.admin.config_set("port", free_port())
    master = start(port=port)
    until(lambda: unrelated_server.admin.info()["uptime_in_seconds"] > 1, "no time passes")
    with attach(master.url) as lab:
        master.close()
        unrelated_server.admin.config_set("port", port)
        with pytest.raises(redis.ConnectionError, match="unrelated server"):
            lab.client(**NO_RETRY).set("a", 1)


@pytest.mark.usefixtures("no_watcher")
@pytest.mark.parametrize("kind", ["single", "watched", "cluster"])
def test_a_restart_is_followed_at_once(start, kind):
    lines = ["cluster-enabled yes"] * (kind == "cluster")
    entry = master = start(*lines)
    if kind == "watched":
        watch = f"sentinel monitor a 127.0.0.1 {master.port} 1", f"sentinel auth-pass a {PASSWORD}"
        entry = start(*watch, sentinel=True, password=None)
        until(lambda: entry.admin.sentinel_master("a")["runid"], "no run ID")
    with attach(entry.url) as lab:
        master.close()
        start(*lines, port=master.port)
        assert lab.client("redis-1", **NO_RETRY).ping()
        assert lab.cli("PING") == "PONG"


@pytest.mark.usefixtures("no_watcher")
def test_a_promoted_replica_is_followed_and_an_old_copy_is_not(start, start_forwarder):
    master = start()
    copy, promoted = (start(f"replicaof 127.0.0.1 {master.port}") for _ in range(2))
    wait_until_replicas_online(master, 2)
    copy.send("REPLICAOF", "NO", "ONE")
    master.admin.set("a", 1)
    until(lambda: promoted.admin.get("a"), "not replicated")
    tunnels = [start_forwarder(master.port) for _ in range(2)]
    first, second = (attach(url(each.port), follow=False) for each in tunnels)
    with first, second:
        promoted.send("REPLICAOF", "NO", "ONE")
        tunnels[0].point_at(promoted.port)
        tunnels[1].point_at(copy.port)
        assert first.client("redis-1", **NO_RETRY).set("b", 1)
        with pytest.raises(redis.ConnectionError, match="unrelated server"):
            second.client("redis-1", **NO_RETRY).set("b", 1)


def test_a_restarted_master_at_an_announced_address_is_followed_once_a_replica_has_synced(start):
    master = start()
    replica = start(f"replicaof 127.0.0.1 {master.port}")
    wait_until_replicas_linked(replica)
    with attach(replica.url) as lab:
        writer = lab.writer(rate=50)
        master.close()
        master = start(port=master.port)
        until(master.admin.dbsize, "the writer does not come back")
        assert writer.is_running
