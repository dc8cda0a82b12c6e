"""Every fault of the control port, on every topology, as a stock client sees it."""

import time
from contextlib import suppress
from functools import partial
from itertools import product

import pytest
import redis
from redis.backoff import NoBackoff
from redis.connection import parse_url
from redis.retry import Retry

from redislab.deployment import Deployment
from redislab.deployment.control import Controller
from redislab.deployment.topologies import TOPOLOGIES
from redislab.labs.core.faults.faults import SIDES
from redislab.labs.core.faults.table import COMMAND_FAULTS
from redislab.worlds.proxies import CLIENT_OPTIONS
from tests.tiers import sweep
from tests.waiting import TIMEOUT_SCALE, until

pytestmark = [pytest.mark.integration, pytest.mark.timeout(300 * TIMEOUT_SCALE)]

WORLDS = ("live", "redis")
KEYS = [f"{number}:key:{number}" for number in range(24)]
PASSWORD = "p@ss/word"
UNREPLICATED = {"single", "ring", "caches"}
WITHOUT_SENTINELS = set(TOPOLOGIES) - {"sentinel", "stack"}
REFUSALS = {
    "FAILOVER": (UNREPLICATED, "has no replica to promote"),
    "SWITCHOVER": (UNREPLICATED | {"stack"}, "no replica to switch to|no planned switchover"),
    "PARTITION replicas": (UNREPLICATED, "has no replica"),
    "PARTITION master": ({"single", "caches"}, "has no replica"),
    "RESHARD": (set(TOPOLOGIES) - {"cluster"}, "only a cluster"),
    "LOSE-REPLY": ({"cluster"}, "only be lost at the URL"),
    "FORCE-FAILOVER": (WITHOUT_SENTINELS, "has no Sentinels"),
    "PARTITION-SENTINELS": (WITHOUT_SENTINELS, "has no Sentinels"),
}
REAL = [pytest.mark.redis, pytest.mark.nutcracker]
UNAVAILABLE = (redis.RedisError, redis.exceptions.RedisClusterException)


class Application:
    """Uses a deployment through its URL and its control commands."""

    def __init__(self, deployment):
        self.deployment = deployment
        self.controller = Controller(deployment)

    def control(self, line):
        name, *arguments = line.split()
        return self.controller.execute(name, arguments)

    def masters(self):
        return self.deployment.faults.masters()

    def is_proxied(self):
        return self.deployment.topology in {"ring", "stack"}

    def client(self, timeout=5 * TIMEOUT_SCALE):
        kind = redis.RedisCluster if self.deployment.topology == "cluster" else redis.Redis
        options = parse_url(self.deployment.url) | (CLIENT_OPTIONS if self.is_proxied() else {})
        return kind(socket_timeout=timeout, retry=Retry(NoBackoff(), 0), **options)

    def write(self, value="1", **options):
        with self.client(**options) as client:
            for key in KEYS:
                client.set(key, value)

    def read(self):
        with self.client() as client:
            return {client.get(key) for key in KEYS}

    def on(self, node):
        handle, retry = self.deployment.lab.find(node), Retry(NoBackoff(), 0)
        return redis.Redis(handle.host, handle.port, password=PASSWORD, retry=retry)


def check_failover(app):
    old = app.masters()[0]
    app.control("FAILOVER")
    assert old not in app.masters()
    assert app.read() == {b"1"}
    app.write()
    with pytest.raises(RuntimeError, match="no replica is left"):
        app.control("FAILOVER")


def check_switchover(app):
    old = app.masters()[0]
    app.control("SWITCHOVER")
    with app.on(old) as client:
        assert client.info()["role"] == "slave"
    assert app.read() == {b"1"}
    app.write()
    # The new master's file still says that it is a replica.
    app.control("CRASH")
    with pytest.raises(RuntimeError, match="dead or frozen"):
        app.control("SWITCHOVER")


def check_outage(app, fault, state):
    master = app.masters()[0]
    app.control(fault)
    assert any(line.startswith(master) and state in line for line in app.control("STATUS"))
    if (app.deployment.topology, fault) == ("ring", "CRASH"):  # the proxy ejects the shard
        with suppress(redis.ResponseError):
            app.read()
        assert app.read() == {b"1", None}
    else:
        with pytest.raises(UNAVAILABLE):
            app.write(timeout=0.2)


def check_client_partition(app):
    app.control("PARTITION client")
    with pytest.raises(UNAVAILABLE, match=r"(?i)timeout|cannot be connected"):
        app.write(timeout=0.2)


def check_replica_partition(app):
    master = app.masters()[0]
    app.control("PARTITION replicas")
    app.write()
    with app.on(master) as client:
        client.set(client.randomkey(), "1")
        assert client.wait(1, 100) == 0


def check_master_partition(app):
    master = app.masters()[0]
    app.control("PARTITION master")
    with app.on(master) as client:
        assert client.ping()
    if app.deployment.topology == "ring":
        with pytest.raises(redis.ResponseError, match="timed out"):
            app.write()
    elif app.deployment.topology == "replication":
        with app.on(master) as client:
            client.set(KEYS[0], "1")
            assert client.wait(1, 100) == 0
    else:
        until(lambda: master not in app.masters())


def check_latency(app):
    with app.client() as client:
        client.get(KEYS[0])
        app.control("LATENCY 100")
        began = time.monotonic()
        assert client.get(KEYS[0]) == b"1"
        assert time.monotonic() - began > 0.095


def check_lost_reply(app):
    app.control("LOSE-REPLY")
    with app.client() as client:
        with pytest.raises(redis.ConnectionError):
            client.incr(KEYS[0])
        assert client.get(KEYS[0]) == b"2"


def check_full_memory(app):
    with app.on(app.masters()[0]) as master:
        keys = master.dbsize()
        app.control("FULL-MEMORY")
        message = "Invalid argument" if app.is_proxied() else "maxmemory"  # nutcracker replaces OOM
        with pytest.raises(redis.ResponseError, match=message):
            app.write()
        assert master.dbsize() == keys > 0


def check_full_disk(app):
    with app.on(app.masters()[0]) as master:
        key = master.randomkey()
        app.control("FULL-DISK")
        with pytest.raises(redis.ResponseError, match="MISCONF"):
            master.set(key, "2")


def check_slow_restart(app):
    master = app.masters()[0]
    app.control("SLOW-RESTART")
    with app.on(master) as client, pytest.raises(redis.BusyLoadingError):
        client.dbsize()
    app.control("HEAL")
    assert app.read() == {b"1"}


def check_reshard(app):
    app.control("RESHARD")
    assert len(app.deployment.lab.topology().migrations()) == len(KEYS)
    assert app.read() == {b"1"}
    app.control("HEAL")
    assert app.deployment.lab.topology().migrations() == ()
    assert app.read() == {b"1"}


def check_cold_cache(app):
    app.control("COLD-CACHE")
    assert app.read() == {None}


def check_forced_failover(app):
    old = app.masters()[0]
    with app.on(old) as stale:
        key = stale.randomkey()
        app.control("FORCE-FAILOVER")
        assert old not in app.masters()
        assert stale.set(key, "lost")
    app.control("HEAL")
    assert app.read() == {b"1"}


def check_restart(app):
    node = app.deployment.lab.roles.servers()[-1]
    with app.on(node) as client:
        first = client.info()["run_id"]
    app.control(f"RESTART-NODE {node}")
    with app.on(node) as client:
        assert client.info()["run_id"] != first


def check_sentinel_partition(app):
    app.control("PARTITION-SENTINELS")
    app.write()
    for address in app.deployment.addresses.sentinels:
        client = redis.Redis(*address, socket_timeout=0.2, retry=Retry(NoBackoff(), 0))
        with client, pytest.raises(redis.TimeoutError):
            client.ping()


def check_injected_or_refused(app, command, row):
    """Check a fault that has no check of its own. Only other topologies than its own may refuse."""
    before = len(app.deployment.faults.history)
    try:
        app.control(" ".join([command, *map(str, row.example.values())]))
    except RuntimeError, ValueError:
        if app.deployment.topology == row.topology:
            raise
    else:
        assert row.name in [each.name for each in app.deployment.faults.history[before:]]


CHECKS = {
    "FAILOVER": check_failover,
    "SWITCHOVER": check_switchover,
    "CRASH": lambda app: check_outage(app, "CRASH", "down"),
    "FREEZE": lambda app: check_outage(app, "FREEZE", "frozen"),
    "PARTITION client": check_client_partition,
    "PARTITION replicas": check_replica_partition,
    "PARTITION master": check_master_partition,
    "LATENCY": check_latency,
    "LOSE-REPLY": check_lost_reply,
    "FULL-MEMORY": check_full_memory,
    "FULL-DISK": check_full_disk,
    "SLOW-RESTART": check_slow_restart,
    "RESHARD": check_reshard,
    "COLD-CACHE": check_cold_cache,
    "FORCE-FAILOVER": check_forced_failover,
    "RESTART-NODE": check_restart,
    "PARTITION-SENTINELS": check_sentinel_partition,
}
for row in COMMAND_FAULTS:
    command = row.method.upper().replace("_", "-")
    if command not in {line.split()[0] for line in CHECKS}:
        CHECKS[command] = partial(check_injected_or_refused, command=command, row=row)


@pytest.fixture
def app(topology, world):
    with Deployment(topology, world, password=PASSWORD) as deployment:
        yield Application(deployment)


def cases(always):
    """Return each topology in each world, marked with the programs that it needs."""
    for case in sweep(product(TOPOLOGIES, WORLDS), always):
        topology, world = case.values
        needs = ["redis", *["nutcracker"] * (topology in {"ring", "stack"})] * (world == "redis")
        marks = [*case.marks, *(getattr(pytest.mark, name) for name in needs)]
        yield pytest.param(topology, world, marks=marks)


def test_every_side_of_a_partition_has_a_check():
    assert {f"PARTITION {side}" for side in SIDES} <= set(CHECKS)


@pytest.mark.parametrize(
    ("topology", "world"),
    list(cases(always=[("ring", "live"), ("replication", "live")])),
)
def test_every_fault_takes_effect_or_is_refused_and_then_heals(app, topology):
    addresses = app.deployment.addresses
    app.write()
    for line, check in CHECKS.items():
        print(line)  # noqa: T201 - shown if it fails
        refusing, message = REFUSALS.get(line, ((), ""))
        if topology in refusing:
            with pytest.raises((RuntimeError, ValueError), match=message):
                app.control(line)
        else:
            check(app)
        app.control("HEAL")
        assert app.control("FAULTS") in ([], ["Lost the reply to: INCRBY 0:key:0 1"])
        assert all("running" in status for status in app.control("STATUS"))
        app.write()
        assert app.read() == {b"1"}

    for line in ("FULL-MEMORY", "CRASH", "LATENCY 60000", "PARTITION", "RESET"):
        app.control(line)
    assert app.deployment.addresses == addresses
    assert app.read() == {None}
    app.write()
    for host, port in addresses.nodes:
        with redis.Redis(host, port, password=PASSWORD) as client:
            assert client.ping()
    for host, port in addresses.sentinels:
        with redis.Redis(host, port) as client:
            assert {(x["ip"], x["port"]) for x in client.sentinel_masters().values()} <= {
                *addresses.nodes
            }


@pytest.mark.parametrize("topology", sweep(["sentinel", "stack", "cluster"], always=["sentinel"]))
@pytest.mark.parametrize(
    "world", ["live", pytest.param("redis", marks=[*REAL, pytest.mark.exhaustive])]
)
@pytest.mark.parametrize("moments", sweep([[1.4], [0.0, 0.8, 1.1, 1.4, 2.0]], always=[[1.4]]))
def test_healing_at_any_moment_of_a_failover_leaves_a_working_master(topology, world, moments):
    arguments = {"sentinels": 3} if topology == "sentinel" else {}
    with Deployment(topology, world, **arguments) as deployment:
        app = Application(deployment)
        for seconds in moments:
            app.control("FAILOVER NOWAIT")
            deployment.lab.run_for(seconds)
            app.control("HEAL")
            app.write(str(seconds))
            assert app.read() == {str(seconds).encode()}


def test_a_closed_deployment_does_not_start_another_lab():
    deployment = Deployment("single")
    deployment.close()
    with pytest.raises(RuntimeError, match="closed"):
        deployment.reset()
    assert deployment.lab.closed
