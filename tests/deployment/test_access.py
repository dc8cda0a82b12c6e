"""TLS, an ACL user, the reader URL and other hosts, with faults through all of them."""

import subprocess
import sys
from pathlib import Path

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry
from redis.sentinel import Sentinel

from redislab.deployment import Deployment
from redislab.labs.core.faults.table import COMMAND_FAULTS
from tests.conventions.source_files import ROOT
from tests.namespaces import needs_namespaces
from tests.tiers import sweep
from tests.waiting import TIMEOUT_SCALE

pytestmark = pytest.mark.integration

OPTIONS = {"tls": True, "user": "shop", "password": "p@ss word", "acl": "~shop:* &* +@all"}
FAULTS = [row for row in COMMAND_FAULTS if row.topology == "replication"]


def connect(deployment, url=None, **options):
    options = {
        "retry": Retry(NoBackoff(), 0),
        "ssl_ca_certs": deployment.addresses.ca_file,
        **options,
    }
    return redis.Redis.from_url(url or deployment.url, decode_responses=True, **options)


@pytest.fixture(scope="module", params=sweep(["live", "redis"]))
def deployment(request):
    with Deployment("replication", request.param, **OPTIONS) as running:
        yield running


@pytest.mark.parametrize("row", FAULTS, ids=lambda row: row.method)
def test_every_fault_reaches_a_client_with_tls_and_a_user(deployment, row):
    deployment.reset()
    timeout = 0.5 * TIMEOUT_SCALE if row.symptom == "TimeoutError" else 30
    # A pool would replace a connection that it finds closed, without an error.
    with connect(deployment, socket_timeout=timeout, single_connection_client=True) as client:
        client.set("shop:n", 1)
        getattr(deployment.faults, row.method)(**row.example)
        if row.symptom == "BusyLoadingError":  # only a new connection gets that far
            client.connection_pool.disconnect()
        if row.symptom:
            with pytest.raises(getattr(redis.exceptions, row.symptom)):
                client.incr("shop:n")
        else:
            assert client.incr("shop:n") == (1 if row.loses_data else 2)
    deployment.faults.heal()
    with connect(deployment) as client:
        assert client.set("shop:n", 1)


def test_a_client_needs_tls_the_ca_its_user_and_its_own_keys(deployment):
    deployment.reset()
    url = deployment.url
    assert url.startswith("rediss://shop:p%40ss%20word@127.0.0.1:")
    refusals = [
        (redis.from_url(url.replace("rediss", "redis"), retry=Retry(NoBackoff(), 0)), "."),
        (connect(deployment, ssl_ca_certs=None), "CERTIFICATE_VERIFY_FAILED"),
        (connect(deployment, url.replace("shop:", ":")), "invalid username-password"),
        (connect(deployment), "permissions"),
    ]
    for client, message in refusals:
        with client, pytest.raises(redis.RedisError, match=message):
            client.set("bank:balance", 1)


def test_the_reader_url_leads_to_a_replica_while_there_is_one(deployment):
    deployment.reset()
    for expected, fault in [("slave", "switchover"), ("slave", "failover"), ("master", "heal")]:
        with connect(deployment, deployment.addresses.reader_url) as reader:
            assert reader.info()["role"] == expected
        getattr(deployment.faults, fault)()


@pytest.mark.redis
def test_sentinel_and_cluster_clients_can_use_tls_and_the_user():
    login = {"username": OPTIONS["user"], "password": OPTIONS["password"]}
    with Deployment("sentinel", "redis", service="shop", **OPTIONS) as deployment:
        addresses = deployment.addresses
        tls = {"ssl": True, "ssl_ca_certs": addresses.ca_file}
        sentinel = Sentinel(addresses.sentinels, sentinel_kwargs=tls, **tls, **login)
        with sentinel.master_for("shop", retry=Retry(NoBackoff(), 1)) as client:
            client.set("shop:big", "x" * 1_000_000)
            deployment.faults.failover()
            assert len(client.get("shop:big")) == 1_000_000
        sentinel.sentinels[0].close()
    assert not Path(addresses.ca_file).exists()
    with Deployment("cluster", "redis", replicas=0, **OPTIONS) as deployment:
        ca_file = deployment.addresses.ca_file
        with redis.RedisCluster.from_url(deployment.url, ssl_ca_certs=ca_file) as client:
            client.set("shop:a", 1)
            with deployment.faults.reshard():
                assert client.incr("shop:a") == 2
            assert client.incr("shop:a") == 3
            client.disconnect_connection_pools()


@pytest.mark.parametrize(
    ("topology", "options", "message"),
    [
        ("single", {"bind": "0.0.0.0"}, "needs a password"),
        ("single", {"bind": "docker0", "password": "x"}, "IPv4 address"),
        ("cluster", {"bind": "0.0.0.0", "password": "x"}, "sends its clients to loopback"),
        ("single", {"user": "shop"}, "needs a password"),
        ("single", {"user": "a b", "password": "x"}, "a user's name"),
        ("single", {"acl": "+get"}, "need a user"),
        ("ring", {"user": "shop", "password": "x"}, "no users"),
    ],
)
def test_unsafe_or_impossible_options_are_refused(topology, options, message):
    with pytest.raises(ValueError, match=message):
        Deployment(topology, **options)


# The host and the container are two new network namespaces, joined by a veth pair.
IN_NAMESPACES = """
import subprocess, pytest
from redislab.deployment import Deployment

container = subprocess.Popen(
    ["unshare", "--net", "sh", "-c", "echo; read _"], stdin=subprocess.PIPE, stdout=subprocess.PIPE
)
container.stdout.readline()
inside = f"nsenter --net=/proc/{container.pid}/ns/net"
subprocess.run(
    f"ip link set lo up && ip link add host type veth peer name eth0 netns {container.pid}"
    " && ip address add 10.9.0.1/24 dev host && ip link set host up"
    f" && {inside} ip address add 10.9.0.2/24 dev eth0 && {inside} ip link set eth0 up",
    shell=True, check=True,
)

def ping(port, *login):
    command = [*inside.split(), "redis-cli", "-h", "10.9.0.1", "-p", str(port), *login, "PING"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60)
    return (done.stdout + done.stderr).strip()

with Deployment("single", password="secret") as deployment:
    assert "Connection refused" in ping(deployment.addresses.port, "-a", "secret")
with Deployment("replication", bind="0.0.0.0", password="secret") as deployment:
    port = deployment.addresses.port
    assert ping(port).startswith("NOAUTH")
    deployment.faults.failover()
    assert ping(port, "-a", "secret").startswith("PONG")
    assert "Connection refused" in ping(deployment.addresses.nodes[1][1], "-a", "secret")
    with pytest.raises(ValueError, match="needs a password"):
        deployment.reset("single")
with pytest.raises(ValueError, match="turn the password off"):
    config = {"user": "default on nopass ~* +@all"}
    Deployment("single", bind="0.0.0.0", password="x", config=config)
container.communicate()
"""


@pytest.mark.redis
def test_a_container_reaches_the_url_only_with_the_option_and_the_password():
    needs_namespaces("unshare", "nsenter")
    command = ["unshare", "--net", sys.executable, "-c", IN_NAMESPACES]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
