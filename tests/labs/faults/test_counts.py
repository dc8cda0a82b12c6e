"""Each fault counts what it does to the clients, and knows whether one has met it."""

from contextlib import contextmanager, suppress

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab import ClusterLab, RingLab, SingleLab
from redislab.deployment import Deployment, FaultCounts
from redislab.deployment.control import Controller
from redislab.deployment.topologies import TOPOLOGIES, with_defaults
from redislab.labs.core.faults.table import COMMAND_FAULTS
from redislab.worlds.base import OBSERVER
from redislab.worlds.meter import Meter

KEY = "b"  # the first master of a cluster has it
NO_RETRY = {"retry": Retry(NoBackoff(), 0)}
FAILURES = (redis.RedisError, redis.exceptions.RedisClusterException)
WORLDS = [
    pytest.param("sim", marks=pytest.mark.end_to_end),
    pytest.param("live", marks=pytest.mark.integration),
    pytest.param("redis", marks=[pytest.mark.redis, pytest.mark.exhaustive]),
]


@contextmanager
def lab_and_client(row, world):
    """Yield a lab for a fault, and a function that returns a client for its master."""
    arguments = {"masters": 2, "replicas": 0} if row.topology == "cluster" else {}
    if world == "sim":
        create = TOPOLOGIES[row.topology].lab_class
        with create(**with_defaults(row.topology, arguments)) as lab:
            master = next(iter(lab.nodes))
            yield lab, lambda **options: lab.client(master, **options, **NO_RETRY)
    else:
        with Deployment(row.topology, world, **arguments) as running:
            yield running.lab, lambda **options: redis.from_url(running.url, **options, **NO_RETRY)


@pytest.mark.parametrize("world", WORLDS)
@pytest.mark.parametrize("row", COMMAND_FAULTS, ids=lambda row: row.method)
def test_every_fault_is_met_by_a_call_and_not_by_idle_connections(row, world):
    if row.needs_url and world == "sim":
        pytest.skip("a simulation has no URL")
    assert row.evidence
    with lab_and_client(row, world) as (lab, connect), connect() as idle, idle.pubsub() as pubsub:
        pubsub.subscribe("news")
        assert pubsub.get_message(timeout=30)
        holds_replies = row.method in {"freeze", "partition", "latency", "partition_sentinels"}
        client = connect(socket_timeout=0.3 if holds_replies else 30)
        connect().set(KEY, 1)
        with suppress(redis.TimeoutError):
            client.get(KEY)
        fault = getattr(lab.faults, row.method)(**row.example)
        assert not fault.was_met
        assert fault.counts.commands == fault.counts.connections == 0
        for _ in range(2):  # the first may only find its connection broken
            with suppress(*FAILURES):
                if row.method == "partition_sentinels":
                    lab.sentinel_client(socket_timeout=0.3, socket_connect_timeout=0.3).ping()
                client.incr(KEY)
        assert fault.was_met, fault.counts
        assert (fault.counts.refused > 0) == ("refused" in row.evidence), fault.counts
        client.close()


@pytest.mark.parametrize("world", ["sim", WORLDS[1]])
def test_overlapping_faults_keep_their_own_counts(world):
    with SingleLab(world) as lab:
        lab.backend.relay_all_clients()
        client = lab.client(socket_timeout=30)
        client.set("before", 1)
        with lab.faults.latency(0.01) as slow:
            client.set("k", "*1\r\n$4\r\nPING\r\n" * 10_000)
            with lab.faults.full_memory() as full:
                assert client.get("k")
                assert not full.was_met
                pipeline = client.pipeline(transaction=False).set("a", 1).set("b", 2).incr("k")
                pipeline.execute(raise_on_error=False)
        client.get("after")
    assert slow.counts == FaultCounts(commands=5, waited=5, names=("SET", "GET", "INCRBY"))
    assert full.counts == FaultCounts(commands=4, refused=3, names=("SET", "GET", "INCRBY"))
    assert str(full.counts) == "commands=4 refused=3 (SET, GET, INCRBY)"


@pytest.mark.end_to_end
@pytest.mark.parametrize("kind", [ClusterLab, RingLab])
def test_a_key_of_another_shard_does_not_meet_a_frozen_one(kind):
    with kind(**({"replicas": 0} if kind is ClusterLab else {})) as lab:
        owner = (lambda key: lab.owner(key).name) if kind is ClusterLab else lab.shard_of
        other = next(key for key in map("{}:key".format, range(99)) if owner(key) != owner(KEY))
        client = lab.client(socket_timeout=0.2, **NO_RETRY)
        client.get(KEY)
        with lab.faults.freeze(owner(KEY)) as fault:
            client.get(other)
            assert not fault.was_met
            with suppress(*FAILURES):
                client.get(KEY)
            assert fault.was_met


@pytest.mark.end_to_end
def test_a_failover_of_another_shard_is_not_met_through_its_idle_connection():
    with ClusterLab() as lab:
        client = lab.client()
        assert client.get(KEY) is client.get("a") is None
        fault = lab.faults.failover(lab.owner("a"))
        client.get(KEY)
        assert (fault.was_met, fault.counts.broken_connections) == (False, 1)
        client.get("a")
        assert fault.was_met


@pytest.mark.parametrize(("command", "is_met"), [("SUBSCRIBE news", False), ("BLPOP jobs 0", True)])
def test_a_restart_interrupts_a_blocked_client_but_not_an_idle_subscriber(command, is_met):
    with SingleLab() as lab:
        waiting = lab.client(single_connection_client=True)
        waiting.connection.send_command(*command.split())
        lab.run_for(1)
        fault = lab.faults.restart_node()
        lab.run_for(1)
        assert (fault.was_met, fault.counts.broken_connections) == (is_met, 1)


@pytest.mark.parametrize("world", ["sim", WORLDS[1]])
@pytest.mark.parametrize(("command", "is_met"), [("SUBSCRIBE news", False), ("BLPOP jobs 0", True)])
def test_a_partition_counts_a_client_that_was_already_waiting(world, command, is_met):
    with SingleLab(world) as lab:
        lab.backend.relay_all_clients()
        waiting = lab.client(single_connection_client=True)
        waiting.connection.send_command(*command.split())
        observer = lab.client(at=OBSERVER)
        lab.wait_until(lambda _: {"P", "b"} & {x["flags"] for x in observer.client_list()}, 30)
        fault = lab.faults.partition()
        assert (fault.was_met, str(fault.counts)) == (is_met, "waiting_connections=1")
        observer.publish("news", "held up")
        assert fault.was_met


def test_a_fault_stops_counting_when_the_lab_repairs_it_or_another_replaces_it():
    with SingleLab() as lab:
        client = lab.client()
        frozen = lab.faults.freeze()
        lab.resume()
        first = lab.faults.cold_cache()
        second = lab.faults.cold_cache()
        client.ping()
        assert not second.was_met
        client.get(KEY)
        assert (frozen.was_met, first.was_met, second.was_met) == (False, False, True)


def test_the_meter_survives_bytes_that_are_not_resp():
    meter = Meter(lambda _host: "client")
    meter.is_on, tap = True, meter.tap("client", "redis-1")
    tap.feed(b"*x\r\n", is_request=True)
    tap.feed(b"the rest of a value\r\n", is_request=False)
    tap.feed(b"-OOM no room\r\n", is_request=False)
    assert [(item.kind, item.detail) for item in meter.read()] == [("error", "OOM")]


@pytest.mark.integration
def test_the_control_port_returns_each_faults_counts_until_the_reset():
    with Deployment("single") as deployment, redis.from_url(deployment.url, **NO_RETRY) as client:
        run = Controller(deployment).execute
        client.ping()
        run("FULL-MEMORY", [])
        with pytest.raises(redis.OutOfMemoryError):
            client.set(KEY, 1)
        run("HEAL", [])
        run("CRASH", [])
        with pytest.raises(redis.ConnectionError):
            redis.from_url(deployment.url, **NO_RETRY).ping()
        full, crash = (dict(x.split("=") for x in line.split()[1:]) for line in run("COUNTS", []))
        assert full.items() >= {"met": "1", "commands": "1", "refused": "1", "waited": "0"}.items()
        assert (crash["refused_connections"], crash["broken_connections"]) == ("1", "1")
        run("RESET", [])
        assert run("COUNTS", []) == []
