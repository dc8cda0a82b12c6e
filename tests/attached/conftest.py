"""Shared Redis deployments for tests of `redislab.attach`, and a local-only DNS resolver."""

import re
import socket
from contextlib import ExitStack, closing
from types import SimpleNamespace

import pytest

from tests.attached.servers import (
    PASSWORD,
    SENTINEL_PASSWORD,
    Forwarder,
    Server,
    wait_until_replicas_online,
)
from tests.prerequisites import needs
from tests.waiting import until

FAKE_DNS_RECORDS = {
    "localhost": ["::1", "127.0.0.1"],
    "node.test": ["127.0.0.1"],
    "other.test": ["127.0.0.1"],
}


@pytest.fixture(autouse=True)
def lookups(monkeypatch):
    """Patch the resolver to know only `FAKE_DNS_RECORDS`, and return the names looked up."""
    names, real = [], socket.getaddrinfo

    def resolve(host, port, *args, **options):
        is_loopback = re.fullmatch(r"127(\.\d+){3}|::1", str(host))
        if is_loopback or options.get("flags", 0) & socket.AI_NUMERICHOST:
            return real(host, port, *args, **options)
        names.append(host)
        if host not in FAKE_DNS_RECORDS:
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
        return [
            row for each in FAKE_DNS_RECORDS[host] for row in real(each, port, *args, **options)
        ]

    monkeypatch.setattr(socket, "getaddrinfo", resolve)
    return names


def server_factory(stack, directory):
    """Return a function that starts a `Server` and closes it with `stack`; skip without Redis."""
    needs("redis-server")
    return lambda *lines, **more: stack.enter_context(closing(Server(directory, *lines, **more)))


@pytest.fixture
def start(tmp_path):
    """Start a server for one test."""
    with ExitStack() as stack:
        yield server_factory(stack, tmp_path)


@pytest.fixture
def start_forwarder():
    """Yield a function that starts a TCP `Forwarder` for one test."""
    with ExitStack() as stack:
        yield lambda *args: stack.enter_context(closing(Forwarder(*args)))


@pytest.fixture(scope="package")
def start_shared(tmp_path_factory):
    """Yield a function that starts a server that several tests share."""
    with ExitStack() as stack:
        yield server_factory(stack, tmp_path_factory.mktemp("servers"))


@pytest.fixture(scope="package")
def single(start_shared):
    """A deployment of one standalone server."""
    server = start_shared()
    return SimpleNamespace(servers=[server], entry=server, options={})


@pytest.fixture
def unrelated_master(single):
    """An unrelated master with the same password, which must stay empty."""
    single.entry.admin.flushall()
    yield single.entry
    assert not single.entry.admin.info("keyspace")


@pytest.fixture(scope="package")
def replicated(start_shared):
    """A master and a replica, which know each other by host name."""
    master = start_shared()
    replica = start_shared(f"replicaof localhost {master.port}", "replica-announce-ip localhost")
    wait_until_replicas_online(master, 1)
    return SimpleNamespace(servers=[master, replica], entry=replica, options={})


@pytest.fixture(scope="package")
def watched(start_shared, replicated):
    """The `replicated` pair with two Sentinels that announce host names and a second master."""
    second = start_shared()
    lines = ["sentinel resolve-hostnames yes", "sentinel announce-hostnames yes"]
    lines += ["sentinel announce-ip localhost", f"sentinel sentinel-pass {SENTINEL_PASSWORD}"]
    for name, master in (("shop", replicated.servers[0]), ("shop2", second)):
        lines += [f"sentinel monitor {name} localhost {master.port} 2"]
        lines += [f"sentinel auth-pass {name} {PASSWORD}"]
    sentinels = [start_shared(*lines, sentinel=True, password=SENTINEL_PASSWORD) for _ in range(2)]

    def knows_all_peers(sentinel):
        rows = sentinel.admin.sentinel_slaves("shop") + sentinel.admin.sentinel_sentinels("shop")
        return len(rows) == 2 and all(row["runid"] for row in rows)

    until(lambda: all(map(knows_all_peers, sentinels)), "the Sentinels do not find each other")
    options = {"service": "shop", "sentinel_password": SENTINEL_PASSWORD}
    return SimpleNamespace(
        servers=replicated.servers, sentinels=sentinels, entry=sentinels[0], options=options
    )


@pytest.fixture(scope="package")
def cluster(start_shared):
    """A cluster of two masters."""
    nodes = [start_shared("cluster-enabled yes", "cluster-node-timeout 4000") for _ in range(2)]
    for index, node in enumerate(nodes):
        node.send("CLUSTER", "SET-CONFIG-EPOCH", index + 1)
        node.send("CLUSTER", "ADDSLOTSRANGE", 8192 * index, 8192 * index + 8191)
    nodes[0].send("CLUSTER", "MEET", "127.0.0.1", nodes[1].port)
    until(lambda: all("state:ok" in node.send("CLUSTER", "INFO") for node in nodes), "no cluster")
    return SimpleNamespace(servers=nodes, entry=nodes[0], options={})


@pytest.fixture(params=["single", "replicated", "watched", "cluster"])
def deployment(request):
    """Each shared deployment in turn, with its `kind` and all its processes as `everyone`."""
    found = request.getfixturevalue(request.param)
    everyone = [*found.servers, *getattr(found, "sentinels", ())]
    return SimpleNamespace(**vars(found), kind=request.param, everyone=everyone)


@pytest.fixture
def configure():
    """Change a setting of a shared server for one test."""
    with ExitStack() as stack:

        def set_config(server, name, value):
            stack.callback(server.admin.config_set, name, server.admin.config_get(name)[name])
            server.admin.config_set(name, value)

        yield set_config


@pytest.fixture
def add_user():
    """Add the user "eye" with the given ACL rules to a shared server, for one test."""
    with ExitStack() as stack:

        def add_acl_user(server, *rights):
            stack.callback(server.send, "ACL", "DELUSER", "eye")
            server.send("ACL", "SETUSER", "eye", "on", f">{PASSWORD}", *rights)

        yield add_acl_user
