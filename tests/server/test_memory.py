"""Tests of `used_memory` and `maxmemory`.

Tests that take the `client` fixture expect the same from our server and from real Redis. Most of
the others check our server's internal memory accounting.
"""

import socket
import time
from collections.abc import Iterator
from contextlib import ExitStack

import pytest
import redis

from redislab import ReplicationLab, SingleLab
from redislab.engine.ledger import Ledger
from redislab.engine.memory import MemoryMeter
from redislab.server.clients import memory as client_memory
from redislab.server.eviction import UNBOUNDED_GROWTH_COMMANDS, extra_growth, growth_bound
from tests.differential.harness import read_cases
from tests.engine.recount import recount
from tests.engine.test_memory_accounting import RecountingCaller
from tests.servers import our_server, real_server

MB = 2**20
WRITE_EVERY_TYPE_LUA = """
for i = 1, 200 do
  local text = ('x'):rep(i)
  redis.call('set', ARGV[1] .. i, text, 'ex', i)
  redis.call('append', ARGV[1] .. 'string', text)
  redis.call('rpush', ARGV[1] .. 'list', text)
  redis.call('xadd', ARGV[1] .. 'stream', '*', 'f', text)
  for _, size in ipairs({'small', 'large'}) do
    local member = size == 'small' and i % 9 or text
    redis.call('hset', ARGV[1] .. size .. 'hash', member, i)
    redis.call('sadd', ARGV[1] .. size .. 'set', member)
    redis.call('zadd', ARGV[1] .. size .. 'zset', i, member)
  end
end
"""


@pytest.fixture(scope="module")
def ours() -> Iterator[redis.Redis]:
    """A client of a running redislab server."""
    with our_server() as address, redis.Redis(address.host, address.port) as client:
        yield client


@pytest.fixture(scope="module")
def real() -> Iterator[redis.Redis]:
    """Real Redis without latency histograms, which take 24 kB per command once it is called."""
    with (
        real_server("--latency-tracking", "no") as address,
        redis.Redis(address.host, address.port) as client,
    ):
        yield client


@pytest.fixture(params=["ours", pytest.param("real", marks=pytest.mark.redis)])
def client(request) -> redis.Redis:
    """A client of a freshly reset server: ours or real Redis, in turn."""
    return reset_server(request.getfixturevalue(request.param))


def reset_server(client: redis.Redis) -> redis.Redis:
    client.config_set("maxmemory", 0, "maxmemory-policy", "noeviction")
    client.config_set("maxmemory-eviction-tenacity", 10, "latency-monitor-threshold", 0)
    client.flushall()
    client.config_resetstat()
    return client


def used_memory(client: redis.Redis) -> int:
    return client.info("memory")["used_memory"]


def wait_for(condition) -> None:
    deadline = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.02)


def write_keys(client: redis.Redis, prefix: str, count: int, size: int = 100) -> None:
    for begin in range(0, count, 500):
        keys = range(begin, min(begin + 500, count))
        client.mset({f"{prefix}:{number}": b"x" * size for number in keys})


def set_large(client: redis.Redis, size: int) -> None:
    """Make the value in a script, because Redis keeps a large query buffer for some seconds."""
    client.eval("redis.call('set', 'large', ('x'):rep(ARGV[1]))", 0, size)


@pytest.mark.parametrize("policy", ["noeviction", "allkeys-lru"])
def test_one_large_value_among_small_ones_counts_once(client, policy):
    client.config_set("maxmemory", "100mb", "maxmemory-policy", policy)
    write_keys(client, "small", 10_000)
    set_large(client, 5_000_000)
    write_keys(client, "small", 10_000)
    assert client.info("stats")["evicted_keys"] == 0
    assert 7 * MB < used_memory(client) < 8.5 * MB


def test_a_large_value_counts_at_once_without_maxmemory(client):
    write_keys(client, "small", 10_000)
    before = used_memory(client)
    set_large(client, 20_000_000)
    assert 20e6 < used_memory(client) - before < 22e6
    client.delete("large")
    assert abs(used_memory(client) - before) < 100_000


def test_full_queue_causes_oom_until_deleted(client):
    client.config_set("maxmemory", "10mb")
    with client.pipeline(transaction=False) as pipe:
        for _ in range(600):
            pipe.rpush("jobs", b"x" * 20_000)
        replies = pipe.execute(raise_on_error=False)
    assert isinstance(replies[-1], redis.OutOfMemoryError)
    assert 8e6 < client.llen("jobs") * 20_000 < 9.6e6
    client.delete("jobs")
    assert client.set("small", "x")


def test_a_request_that_is_larger_than_the_limit_is_refused(client):
    client.config_set("maxmemory", "4mb")
    with pytest.raises(redis.OutOfMemoryError):
        client.set("large", b"x" * 5_000_000)
    with client.pipeline() as transaction:
        for number in range(50):
            transaction.set(number, b"x" * 100_000)
        with pytest.raises(redis.OutOfMemoryError):
            transaction.execute()
    assert client.dbsize() == 0


def test_small_request_with_large_allocation_makes_the_next_one_oom(client):
    client.config_set("maxmemory", "10mb")
    with client.pipeline(transaction=False) as pipe:
        pipe.set("before", 1).setrange("large", 11 * MB, "x").set("after", 1)
        *accepted, refused = pipe.execute(raise_on_error=False)
    assert accepted == [True, 11 * MB + 1]
    assert isinstance(refused, redis.OutOfMemoryError)


@pytest.mark.redis
@pytest.mark.parametrize(
    "call",
    [
        "'set', 'k' .. i, text",
        "'set', 'k' .. i, text, 'ex', 1000",
        "'rpush', 'k', text",
        "'rpush', 'k', 1000000000 + i",
        "'rpush', 'k', ('x'):rep(2100)",
        "'hset', 'k', i, text",
        "'hset', 'k' .. i % 100, i, 'value' .. i",
        "'sadd', 'k', text .. i",
        "'zadd', 'k', i, text .. i",
        "'zadd', 'k' .. i % 100, i, 'member' .. i",
        "'xadd', 'k', '*', 'f', text",
    ],
)
def test_data_uses_about_as_much_memory_as_in_redis(ours, real, call):
    script = f"for i = 1, ARGV[1] do local text = ('x'):rep(i % 300) redis.call({call}) end"

    def dataset_memory(client):
        reset_server(client).eval(script, 0, 7000)
        full = used_memory(client)
        client.flushall()
        return full - used_memory(client)

    assert dataset_memory(ours) == pytest.approx(dataset_memory(real), rel=0.12)


@pytest.mark.parametrize(
    "call",
    ["'createconsumer', 's', 'g', name", "'create', 's', name, 0"],
    ids=["consumers", "groups"],
)
def test_stream_group_and_consumer_names_count_toward_memory(client, call):
    client.xgroup_create("s", "g", mkstream=True)
    before = used_memory(client)
    client.eval(
        f"for i = 1, 1000 do local name = i .. ('x'):rep(1000) redis.call('xgroup', {call}) end", 0
    )
    minimum = 1.9e6 if "consumer" in call else 1e6
    assert minimum < used_memory(client) - before < minimum + 0.6e6


def connect(client: redis.Redis) -> socket.socket:
    """Open a raw socket to the server that `client` uses."""
    kwargs = client.connection_pool.connection_kwargs
    return socket.create_connection((kwargs["host"], kwargs["port"]))


def test_idle_connections_leave_room_for_data(client):
    with ExitStack() as stack:
        for _ in range(200):
            connection = stack.enter_context(connect(client))
            connection.sendall(b"PING\r\n")
            connection.recv(7)
        wait_for(
            lambda: used_memory(client) < 2 * MB
        )  # Redis takes seconds to shrink their buffers
        client.config_set("maxmemory", "4mb")
        write_keys(client, "key", 5000)
        assert client.dbsize() == 5000


@pytest.mark.parametrize("read", ["GET large", "EVAL return(redis.call('get','large')) 0"])
def test_replies_of_a_pipeline_count_toward_the_limit(client, read):
    set_large(client, 500_000)
    client.config_set("maxmemory", "10mb")
    with client.pipeline(transaction=False) as pipe:
        for _ in range(40):
            pipe.execute_command(*read.split())
        assert isinstance(
            pipe.set("a", 1).execute(raise_on_error=False)[-1], redis.OutOfMemoryError
        )
    assert client.set("a", 1)


def test_a_client_that_never_reads_causes_eviction_and_frees_memory_by_leaving(client):
    write_keys(client, "key", 1000)
    set_large(client, 500_000)
    client.expire("key:0", 1000)
    client.config_set("maxmemory", "10mb", "maxmemory-policy", "volatile-lru")
    with client.pubsub() as events, connect(client) as connection:
        client.config_set("notify-keyspace-events", "Ee")
        events.subscribe("__keyevent@0__:evicted")
        assert events.get_message(timeout=10)["type"] == "subscribe"
        connection.sendall(b"GET large\r\n" * 80)
        assert events.get_message(timeout=10)["data"] == b"key:0"
        with pytest.raises(redis.OutOfMemoryError):
            client.set("a", 1)
    wait_for(lambda: used_memory(client) < 5 * MB)
    assert client.set("a", 1)
    client.config_set("notify-keyspace-events", "")


@pytest.mark.parametrize(
    ("command", "count"),
    [
        ("XADD k{} * f v", 1500),
        ("SETBIT k{} 8000000 1", 10),
        ("BITFIELD k{} SET u8 8000000 1", 10),
        ("BITOP NOT k{} large", 30),
        ("COPY large k{} DB 1", 30),
        ("SUNIONSTORE k{} set", 100),
    ],
)
def test_a_pipeline_of_small_requests_for_much_memory_stops_at_the_limit(client, command, count):
    set_large(client, 200_000)
    client.sadd("set", *[f"{number:01000}" for number in range(100)])
    client.config_set("maxmemory", "6mb")
    with client.pipeline(transaction=False) as pipe:
        for number in range(count):
            pipe.execute_command(*command.format(number).split())
        first, *_, last = pipe.execute(raise_on_error=False)
    assert not isinstance(first, Exception)
    assert isinstance(last, redis.OutOfMemoryError)
    assert used_memory(client) < 7.2 * MB


def test_frequently_used_keys_all_survive(client):
    client.config_set("maxmemory-policy", "allkeys-lfu", "lfu-log-factor", 0, "lfu-decay-time", 0)
    write_keys(client, "hot", 1000, 1000)
    write_keys(client, "cold", 1000, 1000)
    hot = [f"hot:{number}" for number in range(1000)]
    for _ in range(10):
        client.mget(hot)
    client.config_set("maxmemory", used_memory(client))
    for begin in range(0, 6000, 10):
        write_keys(client, f"new:{begin}", 10, 1000)
    assert client.exists(*hot) >= 995  # without the pool, about 860


def test_time_above_the_limit_and_eviction_cycles_are_reported(client):
    write_keys(client, "key", 20_000)
    client.config_set("latency-monitor-threshold", 1, "maxmemory-eviction-tenacity", 100)
    client.config_set("maxmemory-policy", "allkeys-lru", "maxmemory", 1)
    while (stats := client.info("stats"))["current_eviction_exceeded_time"] < 20:
        pass
    assert stats["total_eviction_exceeded_time"] >= stats["current_eviction_exceeded_time"]
    assert stats["evicted_keys"] == 20_000
    assert b"eviction-cycle" in [event for event, *_ in client.latency_latest()]
    client.config_set("maxmemory", "1gb")
    after = client.info("stats")
    assert after["current_eviction_exceeded_time"] == 0
    assert after["total_eviction_exceeded_time"] >= 20


def test_keyspace_hash_table_does_not_grow_beyond_maxmemory(client):
    for begin in range(0, 16_384, 128):
        write_keys(client, f"key:{begin}", 128, 1)
    client.config_set(
        "maxmemory-policy", "allkeys-random", "maxmemory", used_memory(client) + 80_000
    )
    write_keys(client, "more", 2, 1)  # twice the buckets would take 131,072 bytes more
    assert client.dbsize() == 16_386


def test_nothing_is_evicted_inside_a_transaction(client):
    write_keys(client, "key", 100)
    with client.pipeline() as transaction:
        transaction.config_set("maxmemory-policy", "allkeys-random", "maxmemory", 1)
        assert transaction.eval("return 1", 0).dbsize().execute()[-1] == 100
    while client.dbsize():
        pass


# -- in a simulation -----------------------------------------------------------------------------


def node_of(lab, handle=None):
    """Return the running node object behind a handle, or the lab's default node."""
    return lab.backend.running((handle or lab.find()).name)


def assert_memory_count_exact(node):
    assert MemoryMeter(node.engine).measure() == recount(node.engine) > 0


def test_eviction_continues_without_commands():
    with SingleLab(config={"maxmemory-policy": "allkeys-lru"}) as lab:
        write_keys(lab.client(), "key", 3000)
        lab.cli("CONFIG SET maxmemory 1")
        lab.run_for(2)
        assert not node_of(lab).engine.databases[0].values
        assert 2000 <= lab.client().info("stats")["current_eviction_exceeded_time"] < 2100


@pytest.mark.parametrize("appendonly", ["no", "yes"])
def test_count_is_exact_after_scripts_transactions_expiry_and_loading(appendonly):
    with SingleLab(config={"appendonly": appendonly, "enable-debug-command": "yes"}) as lab:
        client = lab.client()
        steps = [
            lambda: client.eval(WRITE_EVERY_TYPE_LUA, 0, "a"),
            lambda: client.pipeline().eval(WRITE_EVERY_TYPE_LUA, 0, "b").swapdb(0, 1).execute(),
            lambda: client.config_set("maxmemory", "1gb", "maxmemory-policy", "allkeys-lfu"),
            lambda: lab.run_for(20),
            lambda: lab.cli("DEBUG POPULATE 50"),
            lambda: lab.cli("DEBUG RELOAD"),
            lambda: (client.swapdb(0, 1), client.eval(WRITE_EVERY_TYPE_LUA, 0, "a"), client.save()),
            lab.restart,
        ]
        for step in steps:
            step()
            assert_memory_count_exact(node_of(lab))


@pytest.mark.parametrize("load", ["disabled", "swapdb"])
def test_count_is_exact_after_a_full_sync(load):
    with ReplicationLab(replicas=1, config={"repl-diskless-load": load}) as lab:
        master, (replica,) = lab.master, lab.replicas
        lab.promote(replica)
        lab.client(replica).eval(WRITE_EVERY_TYPE_LUA, 0, "diverged")
        assert_memory_count_exact(node_of(lab, replica))
        lab.client(master).eval(WRITE_EVERY_TYPE_LUA, 0, "a")
        lab.follow(replica, master)
        lab.wait_until(lambda now: now.in_sync, 60)
        assert_memory_count_exact(node_of(lab, replica))
        assert not lab.client(replica).exists("divergedlist")
        lab.client(master).eval(WRITE_EVERY_TYPE_LUA, 0, "a")
        lab.run_for(1)
        assert_memory_count_exact(node_of(lab, replica))


def test_replica_buffer_counts_as_used_memory_but_not_for_eviction():
    with ReplicationLab(replicas=1, config={"maxmemory-policy": "allkeys-random"}) as lab:
        client = lab.client(lab.master)
        client.config_set("maxmemory", used_memory(client) + 2 * MB)
        lab.pause(lab.replicas[0])
        for _ in range(100):
            client.set("key", b"x" * 100_000)
        info = client.info()
        assert info["used_memory"] > 5 * MB
        assert info["used_memory"] - info["mem_not_counted_for_evict"] <= info["maxmemory"]
        assert info["used_memory_dataset"] < 200_000
        assert info["evicted_keys"] == 0


def test_count_is_exact_after_blocked_clients_are_served():
    with SingleLab() as lab:
        client, node = lab.client(), node_of(lab)
        client.xgroup_create("stream", "group", mkstream=True)
        lab.after(1, lambda: lab.client().xadd("stream", {"f": "v"}))
        assert client.xreadgroup("group", "consumer", {"stream": ">"}, block=2000)
        assert_memory_count_exact(node)
        lab.after(1, lambda: lab.client().rpush("list", "x" * 1000, "y"))
        assert client.blmove("list", "other", 2)
        assert_memory_count_exact(node)


def test_peak_memory_includes_data_flushed_before_info():
    with SingleLab() as lab:
        client = lab.client()
        client.pipeline().set("large", b"x" * 3 * MB).flushall().execute()
        assert client.info("memory")["used_memory_peak"] > 3 * MB


def test_far_from_the_limit_requests_are_not_checked_one_by_one(monkeypatch):
    with SingleLab(config={"maxmemory": "1gb"}) as lab:
        client, eviction = lab.client(), node_of(lab).eviction
        client.ping()
        monkeypatch.setattr(eviction, "make_room", lambda *_: False)
        assert client.set("alone", "x")
        assert client.pipeline(transaction=False).set("a", 1).incr("a").execute() == [True, 2]
        assert client.xadd("stream", {"f": "v"})
        pipe = client.pipeline(transaction=False).setbit("bits", 9, 1).copy("a", "b")
        assert pipe.pfadd("hll", "x").incr("b").execute() == [0, True, 1, 3]
        assert client.xgroup_create("stream", "group")
        assert client.blmove("none", "other", 0.01) is None
        with pytest.raises(redis.OutOfMemoryError):
            client.eval("#!lua\nreturn 'always checked'", 0)


def test_info_and_client_list_agree_on_the_memory_of_clients():
    with SingleLab(config={"maxmemory": "1gb"}) as lab:
        node, client = node_of(lab), lab.client()
        subscriber, queuing = lab.client().pubsub(), lab.client().pipeline()
        subscriber.subscribe("a", "b")
        queuing.watch("a", "b")
        queuing.immediate_execute_command("MULTI")
        queuing.immediate_execute_command("SET", "a", "x" * 5000)
        listed = client.client_list()
        own_request = sum(int(each["qbuf"]) + int(each["argv-mem"]) for each in listed)
        total = sum(int(each["tot-mem"]) for each in listed) - own_request
        assert node.client_memory.settle() == total > 3 * 1800 + 5000
        assert client.info("memory")["mem_clients_normal"] == total
        client.client_kill_filter(_type="pubsub")
        assert node.client_memory.settle() == total - 1800 - 2 * 64


def test_a_request_near_the_limit_measures_only_its_own_client(monkeypatch):
    with SingleLab(config={"maxmemory": "1mb"}) as lab:
        client, *_idle = clients = [lab.client() for _ in range(20)]
        for each in clients:
            each.ping()
        own = client.client_id()
        measured, held_by = set(), client_memory.held_by
        monkeypatch.setattr(client_memory, "held_by", lambda c: measured.add(c.id) or held_by(c))
        for _ in range(10):
            client.set("key", "x" * 20_000)
        lab.run_for(1)
        assert measured == {own}


@pytest.mark.end_to_end
def test_an_idle_server_catches_up_with_a_burst_of_writes_in_small_steps(monkeypatch):
    with SingleLab(config={"enable-debug-command": "yes"}) as lab:
        db = node_of(lab).engine.databases[0]
        steps, settle = [], Ledger.settle
        monkeypatch.setattr(Ledger, "settle", lambda *args: (steps.append(args[2]), settle(*args)))
        lab.cli("DEBUG POPULATE 40000")
        lab.run_for(0.3)
        assert not db.unsettled
        assert max(steps) <= 5000


@pytest.mark.end_to_end
def test_commands_stay_within_the_memory_that_they_are_charged():
    with SingleLab() as lab:
        quick = node_of(lab).quick_commands
    checked, ran = 0, set()
    for case in read_cases():
        c = RecountingCaller()
        c.assert_counts_match = lambda _words: (
            None
        )  # it would settle the keys before they are charged for
        for call in case.calls:
            before = c.meter.measure()
            c.check_call(call.words)
            entry = quick.get(call.words[0].lower())
            if entry is not None and entry.min_arity <= len(call.words) <= entry.max_arity:
                checked += 1
                ran.add(entry.name)
                bound = growth_bound([call.words]) + extra_growth(entry.name, c.db, call.words)
                # `has_room_for` keeps headroom equal to the memory in use, far more than 1000.
                assert c.meter.measure() <= 2 * before + bound + 1000, call
    assert ran >= UNBOUNDED_GROWTH_COMMANDS | {
        entry.name for entry in quick.values() if "denyoom" in entry.flags
    }
    assert checked > 1000
