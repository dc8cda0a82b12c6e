"""What an ordinary client sees of each fault at the URL, on our servers and on real Redis."""

import socket
import time
from concurrent.futures import ThreadPoolExecutor
from itertools import product

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.deployment import Deployment
from redislab.deployment.evidence import Evidence
from redislab.wire import resp
from redislab.worlds.real import syn_filter
from tests.tiers import sweep
from tests.waiting import until

pytestmark = pytest.mark.integration


@pytest.fixture(scope="module", params=["live", pytest.param("redis", marks=pytest.mark.redis)])
def shared(request):
    with Deployment(world=request.param) as deployment:
        yield deployment


@pytest.fixture
def deployment(shared):
    shared.reset("sentinel")
    return shared


@pytest.fixture
def connect(deployment):
    clients = []

    def connect(retries=0, timeout=30):
        options = {"retry": Retry(NoBackoff(), retries), "socket_timeout": timeout}
        clients.append(redis.Redis.from_url(deployment.url, decode_responses=True, **options))
        return clients[-1]

    yield connect
    for client in clients:
        client.close()


def test_the_url_follows_a_failover_and_healing_allows_another(deployment, connect):
    client = connect(retries=1)
    for count, master in enumerate(["redis-2", "redis-1"], 1):
        assert client.incr("n") == count
        deployment.faults.failover()
        assert deployment.faults.masters() == [master]
        with pytest.raises(RuntimeError, match="no replica is left"):
            deployment.faults.failover()
        deployment.faults.heal()
    assert client.get("n") == "2"


@pytest.mark.parametrize(
    ("tenths", "wait"), sweep(product(range(0, 10, 2), [True, False]), always=[(0, True)])
)
def test_one_crash_causes_one_failover(deployment, connect, tenths, wait):
    deployment.reset("sentinel", replicas=2)
    connect().set("a", "1")
    deployment.lab.run_for(tenths / 10)  # each phase of Sentinel's timers
    deployment.faults.failover(wait=wait)
    until(lambda: deployment.faults.masters() != ["redis-1"])
    deployment.faults.heal()
    deployment.lab.run_for(2)
    assert [each.kind for each in deployment.lab.log_events()].count("+try-failover") == 1
    assert connect().get("a") == "1"


def test_a_switchover_leaves_old_connections_on_a_replica(deployment, connect):
    old = connect()
    old.set("a", "1")
    deployment.faults.switchover()
    with pytest.raises(redis.ReadOnlyError):
        old.set("a", "2")
    assert connect().getset("a", "3") == "1"
    assert deployment.lab.master.name == "redis-2"


def test_a_switchover_tells_and_disconnects_sentinel_clients_and_loses_no_write(
    deployment, connect
):
    addresses, acknowledged = deployment.addresses, []

    def write(client):
        with pytest.raises(redis.ReadOnlyError):  # noqa: PT012 - until the switchover
            while True:
                acknowledged.append(client.incr("n"))

    with (
        redis.Redis(*addresses.sentinels[0], decode_responses=True) as sentinel,
        sentinel.pubsub(ignore_subscribe_messages=True) as events,
        socket.create_connection(addresses.nodes[0], 30) as direct,
        ThreadPoolExecutor() as pool,
    ):
        events.subscribe("+switch-master")
        writing = pool.submit(write, connect())
        until(lambda: acknowledged)
        deployment.faults.switchover()
        writing.result()
        assert until(events.get_message)["data"].endswith(f" {addresses.nodes[1][1]}")
        assert direct.recv(1) == b""
    assert connect().get("n") == str(acknowledged[-1])


def test_the_sentinels_still_work_after_a_switchover(deployment, connect):
    deployment.faults.switchover()
    connect().set("a", "1")
    deployment.faults.failover()
    assert connect().getset("a", "2") == "1"


def test_a_split_brain_loses_the_writes_of_an_old_connection(deployment, connect):
    old = connect()
    old.set("a", "before")
    with deployment.faults.partition("master"):
        until(lambda: deployment.faults.masters() == ["redis-2"])
        assert old.set("a", "lost")
    deployment.faults.heal()
    assert deployment.lab.cli("GET a", "redis-1") == '"before"'


def test_overlapping_network_faults_end_one_by_one(deployment, connect):
    faults, client = deployment.faults, connect(timeout=0.3)
    first, slow, second = faults.partition(), faults.latency(0.1), faults.partition()
    first.close()
    with pytest.raises(redis.TimeoutError):
        client.ping()
    second.close()
    patient = connect()
    patient.ping()
    began = time.monotonic()
    patient.ping()
    assert time.monotonic() - began >= 0.099
    slow.close()
    assert not any(seconds for *_, seconds in deployment.lab.delays)


def test_a_frozen_server_applies_a_write_that_timed_out(deployment, connect):
    deployment.reset("sentinel", down_after_ms=60_000)
    client = connect()
    client.ping()
    connection = client.connection_pool.get_connection()
    with deployment.faults.freeze():
        connection.send_command("SET", "a", "1")
        assert not connection.can_read(timeout=0.2)
    assert connection.read_response() == "OK"


@pytest.mark.parametrize(
    "write",
    [
        lambda client: client.incr("n"),
        lambda client: client.pipeline().get("n").incr("n").execute(),
        lambda client: client.pipeline(transaction=False).get("n").incr("n").execute(),
        lambda client: client.register_script("return redis.call('INCR', 'n') -- new")(),
    ],
    ids=["command", "transaction", "pipeline", "script"],
)
def test_a_retry_after_a_lost_reply_writes_twice(deployment, connect, write):
    client = connect(retries=1)
    with deployment.faults.lose_reply():
        assert client.get("n") is None
        write(client)
    assert client.get("n") == "2"


def test_a_lost_reply_waits_for_its_command_and_complains_if_none_comes(deployment, connect):
    client = connect()
    with (
        pytest.raises(AssertionError, match=r"no del succeeded.*SET"),
        deployment.faults.lose_reply("del"),
    ):
        client.set("a", "1")
    with deployment.faults.lose_reply("del"), pytest.raises(redis.ConnectionError):
        client.pipeline().delete("a").execute()
    assert client.get("a") is None
    with pytest.raises(ValueError, match="no command 'DELETE'"):
        deployment.faults.lose_reply("DELETE")


def test_a_lost_reply_waits_for_a_change_and_says_what_it_hit(deployment, connect):
    client = connect()
    client.hset("h", "f", "old")
    with deployment.faults.lose_reply() as fault:
        client.rpop("jobs")
        client.brpop("jobs", 0.01)
        client.set("h", "1", nx=True)
        client.pipeline().delete("missing").get("missing").execute()
        client.eval("return 7", 0)
        assert fault.hit == ""
        with pytest.raises(redis.ConnectionError):
            client.hset("h", "f", "new")  # which returns 0
    assert fault.hit == "HSET h f new"


def test_a_lost_reply_can_wait_for_a_key_while_others_write(deployment, connect):
    client, worker = connect(), connect()
    with ThreadPoolExecutor() as pool, deployment.faults.lose_reply(key="orders") as fault:
        job = pool.submit(worker.brpop, "jobs", 30)
        client.lpush("jobs", "orders")
        assert job.result() == ("jobs", "orders")
        with pytest.raises(redis.ConnectionError):
            client.pipeline().set("a", 1).incr("orders").execute()
    assert fault.hit == "INCRBY orders 1"


@pytest.mark.parametrize("size", [1, 3_000_000])
def test_nothing_arrives_from_a_connection_that_began_and_ended_in_a_partition(
    deployment, connect, size, monkeypatch
):
    monkeypatch.setattr(syn_filter, "can_drop_handshakes", lambda: False)  # as on macOS
    with deployment.faults.partition():
        for address in (deployment.endpoint.address, deployment.addresses.nodes[0]):
            with socket.create_connection(address) as sock:
                sock.sendall(resp.request([b"SET", b"n", bytes(size)]))
        patient = socket.create_connection(deployment.endpoint.address, 30)
        patient.sendall(b"INCR m\r\n")
    with patient:
        assert patient.recv(16) == b":1\r\n"
    assert connect().get("n") is None


needs_syn_filter = pytest.mark.skipif(
    not syn_filter.can_drop_handshakes(), reason="this system cannot drop handshakes"
)


@needs_syn_filter
def test_a_connection_to_any_address_hangs_in_a_partition_and_meets_it(deployment):
    known, faults = deployment.addresses, deployment.faults
    reader = known.host, int(known.reader_url.rpartition(":")[2])
    everywhere = [(known.host, known.port), reader, *known.nodes, *known.sentinels]
    cases = [(faults.partition, each) for each in everywhere]
    for begin, address in [*cases, (faults.partition_sentinels, known.sentinels[0])]:
        evidence = Evidence(deployment.lab)
        with begin() as fault, pytest.raises(TimeoutError):
            socket.create_connection(address, 0.05)
        assert evidence.unmet_faults("") == []
        assert fault.was_met
        assert fault.counts.connections >= 1
        with redis.Redis(*address) as client:
            assert client.ping()
    evidence = Evidence(deployment.lab)
    faults.partition().close()
    assert "no client used the lab" in evidence.unmet_faults("")[0]


@needs_syn_filter
def test_a_partition_lets_nodes_connect_and_ends_for_a_connection_that_hangs(deployment, connect):
    faults = deployment.faults
    with faults.partition_sentinels():
        assert connect().set("a", "1")
    with ThreadPoolExecutor() as pool:
        with faults.partition() as fault:
            faults.restart_node("redis-2")
            until(lambda: deployment.lab.roles.info("redis-2").get("master_link_status") == "up")
            assert not fault.was_met
            reading = pool.submit(connect().get, "a")
            until(lambda: fault.was_met)
        assert reading.result() == "1"


@pytest.mark.parametrize(("appendonly", "saving"), [("no", "BGSAVE"), ("yes", "BGREWRITEAOF")])
def test_a_slow_restart_keeps_100_000_keys_even_during_a_save(
    deployment, connect, appendonly, saving
):
    deployment.reset("single", config={"appendonly": appendonly})
    client = connect()
    for first in range(0, 100_000, 1000):
        if first == 90_000:
            client.execute_command(saving)
        client.mset(dict.fromkeys(range(first, first + 1000), 1))
    with deployment.faults.slow_restart(), pytest.raises(redis.BusyLoadingError):
        connect().get("0")
    assert connect().dbsize() == 100_000


@pytest.mark.parametrize(("at_start", "later"), [("no", "yes"), ("yes", "no")])
def test_a_slow_restart_loads_the_file_that_the_running_server_writes(
    deployment, connect, at_start, later
):
    deployment.reset("single", config={"appendonly": at_start})
    client = connect()
    client.config_set("appendonly", later)
    client.set("k", 1)
    with deployment.faults.slow_restart(), pytest.raises(redis.BusyLoadingError):
        connect().get("k")
    assert connect().dbsize() == 1


def test_a_full_memory_refuses_writes_and_evicts_nothing(deployment, connect):
    client = connect()
    client.config_set("maxmemory-policy", "allkeys-lru")
    client.set("a", "1")
    with deployment.faults.full_memory():
        with deployment.faults.full_memory():
            assert client.get("a") == "1"
        with pytest.raises(redis.OutOfMemoryError):
            client.set("b", "2")
    assert client.getset("a", "2") == "1"
    assert client.config_get("maxmemory-policy") == {"maxmemory-policy": "allkeys-lru"}


def test_a_full_memory_outlasts_a_failover_and_is_gone_after_a_restart(deployment, connect):
    faults = deployment.faults
    connect().set("a", "1")
    with faults.full_memory():
        faults.failover()
        with pytest.raises(redis.OutOfMemoryError):
            connect().set("a", "2")
        assert connect().get("a") == "1"
        faults.crash()  # Sentinel has made it rewrite its configuration file
    faults.heal()
    for name in ("redis-1", "redis-2"):
        assert deployment.lab.client(name).info()["maxmemory"] == 0


def test_a_fault_that_cannot_finish_is_refused_and_changes_nothing(deployment, connect):
    faults = deployment.faults
    with faults.partition("replicas"), pytest.raises(RuntimeError, match="cut off"):
        faults.switchover()
    with faults.crash("sentinel-1"), pytest.raises(RuntimeError, match="0 of 1 are running"):
        faults.failover()
    assert connect().set("a", "1")


def test_a_reset_clears_everything_but_the_addresses(deployment, connect):
    addresses, client = deployment.addresses, connect(retries=1)
    client.set("a", "1")
    client.config_set("maxclients", "77")
    sha = client.script_load("return 1")
    deployment.faults.lose_reply()
    deployment.faults.full_memory()
    deployment.faults.freeze("redis-2")
    deployment.faults.partition()
    deployment.faults.crash()
    deployment.reset()
    assert deployment.addresses == addresses
    assert client.getset("a", "2") is None
    assert client.config_get("maxclients") != {"maxclients": "77"}
    assert client.script_exists(sha) == [False]
    assert deployment.lab.snapshot().settled
