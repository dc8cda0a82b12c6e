"""MIGRATE between our server and real Redis gives the same replies and keys in every direction."""

import socket
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.servers import Address, Wire, free_port, our_server, real_server
from tests.waiting import TIMEOUT_SCALE

pytestmark = pytest.mark.integration

# For migrations that must not time out. Our server imports fakeredis to restore its first stream.
TIMEOUT_MS = b"%d" % (10_000 * TIMEOUT_SCALE)
SERVER_KINDS = {"ours": our_server, "real": real_server}
SETUP_COMMANDS_BY_KEY = {
    b"string": (b"SET", b"string", b"\x00binary\r\n"),
    b"number": (b"SET", b"number", b"12345"),
    b"list": (b"RPUSH", b"list", b"1", b"two", b"x" * 5000),
    b"set": (b"SADD", b"set", b"1", b"2", b"300"),
    b"words": (b"SADD", b"words", b"a", b"b"),
    b"hash": (b"HSET", b"hash", b"f", b"v", b"g", b"w" * 100),
    b"zset": (b"ZADD", b"zset", b"1.5", b"a", b"-inf", b"b"),
    b"stream": (b"XADD", b"stream", b"5-1", b"f", b"v"),
}
MIGRATE_LUA = b"""
redis.call('SET', 'z', 1)
local said = redis.call('MIGRATE', '127.0.0.1', ARGV[1], 'l', 0, ARGV[2])
local refused = redis.pcall('MIGRATE', '127.0.0.1', ARGV[1], 'z', 99, ARGV[2])
return {said, redis.call('EXISTS', 'l'), refused}
"""


@pytest.fixture(scope="module")
def servers():
    """Three servers of each kind: a source, a target, and a target with a password."""
    with ExitStack() as stack:
        yield {
            (kind, role): stack.enter_context(start(*options))
            for kind, start in SERVER_KINDS.items()
            for role, options in (
                ("source", ()),
                ("target", ()),
                ("locked", ("--requirepass", "pw")),
            )
        }


@pytest.fixture(scope="module")
def real_redis_results(servers):
    return run_migrations(*(servers["real", role] for role in ("source", "target", "locked")))


def run_migrations(source: Address, target: Address, other: Address) -> list[object]:
    """Run a series of MIGRATE calls, and return the replies and the resulting key states."""
    results: list[object] = []

    def call_and_record(wire: Wire, *words: bytes) -> None:
        reply = wire.call(*words)
        results.append((words[0], reply))

    def migrate(*words: bytes, to: Address = target) -> None:
        call_and_record(source_wire, b"MIGRATE", b"127.0.0.1", b"%d" % to.port, *words)

    with Wire(source) as source_wire, Wire(target) as target_wire, Wire(other) as locked:
        locked.call(b"AUTH", b"pw")
        for wire in (source_wire, target_wire, locked):
            wire.call(b"FLUSHALL")
        for words in SETUP_COMMANDS_BY_KEY.values():
            source_wire.call(*words)
        source_wire.call(b"PEXPIRE", b"number", b"1000000")
        source_wire.call(b"XGROUP", b"CREATE", b"stream", b"g", b"0")
        source_wire.call(b"XREADGROUP", b"GROUP", b"g", b"c", b"STREAMS", b"stream", b">")
        migrate(b"absent", b"0", TIMEOUT_MS)
        migrate(b"string", b"3", TIMEOUT_MS)
        migrate(b"", b"0", TIMEOUT_MS, b"COPY", b"KEYS", b"list", b"absent", b"set")
        migrate(b"list", b"0", TIMEOUT_MS)
        migrate(b"list", b"0", TIMEOUT_MS, b"REPLACE")
        migrate(b"", b"0", TIMEOUT_MS, b"KEYS", b"set", b"hash")
        migrate(b"", b"0", TIMEOUT_MS, b"REPLACE", b"KEYS", *SETUP_COMMANDS_BY_KEY)
        migrate(b"words", b"99", TIMEOUT_MS)
        target_wire.call(b"SELECT", b"0")
        for key in SETUP_COMMANDS_BY_KEY:
            call_and_record(target_wire, b"TYPE", key)
            call_and_record(source_wire, b"EXISTS", key)
            call_and_record(target_wire, b"OBJECT", b"ENCODING", key)
        call_and_record(target_wire, b"DEBUG", b"DIGEST")
        call_and_record(target_wire, b"XPENDING", b"stream", b"g")
        results.append(0 < int(target_wire.call(b"PTTL", b"number").text) <= 1000000)
        source_wire.call(b"SET", b"k", b"v")
        migrate(b"k", b"0", TIMEOUT_MS, to=other)
        migrate(b"k", b"0", TIMEOUT_MS, b"AUTH", b"wrong", to=other)
        migrate(b"k", b"0", TIMEOUT_MS, b"AUTH", b"pw", to=other)
        call_and_record(locked, b"GET", b"k")
        source_wire.call(b"SET", b"k", b"w")
        migrate(b"k", b"0", TIMEOUT_MS, b"REPLACE", b"AUTH2", b"default", b"pw", to=other)
        call_and_record(locked, b"GET", b"k")
        call_and_record(
            source_wire, b"MIGRATE", b"127.0.0.1", b"%d" % free_port(), b"words", b"0", b"500"
        )
        source_wire.call(b"SET", b"k", b"w")
        call_and_record(
            source_wire, b"MIGRATE", b"127.0.0.1", b"%d" % free_port(), b"k", b"0", b"500"
        )
        call_and_record(source_wire, b"GET", b"k")
        for wrong in (
            (b"k", b"0", TIMEOUT_MS, b"NONSENSE"),
            (b"k", b"0", TIMEOUT_MS, b"KEYS", b"k"),
            (b"k", b"x", TIMEOUT_MS),
            (b"k", b"0", b"x"),
            (b"k", b"0", TIMEOUT_MS, b"AUTH"),
            (b"k", b"0"),
        ):
            migrate(*wrong)
    return results


@pytest.mark.redis
@pytest.mark.parametrize("order", ["ours-real", "real-ours", "ours-ours"])
def test_migrate_matches_migration_between_real_servers(servers, real_redis_results, order):
    source, target = order.split("-")
    results = run_migrations(
        servers[source, "source"], servers[target, "target"], servers[target, "locked"]
    )
    assert results == real_redis_results


@pytest.mark.redis
def test_migrate_blocks_other_clients(servers):
    """As in Redis, a node that waits for the target runs nothing else."""
    with socket.create_server(("127.0.0.1", 0)) as silent:
        port = b"%d" % silent.getsockname()[1]
        for kind in SERVER_KINDS:
            with Wire(servers[kind, "source"]) as moving, Wire(servers[kind, "source"]) as other:
                moving.call(b"SET", b"k", b"v")
                moving.send(b"MIGRATE", b"127.0.0.1", port, b"k", b"0", b"400")
                with silent.accept()[0]:  # MIGRATE has begun
                    began = time.monotonic()
                    assert other.call(b"PING").text == b"PONG"
                    assert time.monotonic() - began > 0.1, kind
                    reply = moving.read()
                assert reply.text == b"IOERR error or timeout reading to target instance", kind
                assert other.call(b"GET", b"k").text == b"v"


def run_with_cached_connection(source: Address, target: Address) -> list[object]:
    """Return the replies and the target's connection counts; most migrations share a connection."""
    results: list[object] = []
    port = b"%d" % target.port
    with Wire(source) as source_wire, Wire(target) as target_wire:

        def set_and_migrate(key: bytes, database: bytes, *more: bytes, to: bytes = port) -> None:
            source_wire.call(b"SET", key, b"v")
            results.append(
                source_wire.call(b"MIGRATE", b"127.0.0.1", to, key, database, TIMEOUT_MS, *more)
            )

        def record_connection_count() -> None:
            stats = (target_wire.call(b"INFO", b"stats").text or b"").split()
            results.append(next(line for line in stats if line.startswith(b"total_connections")))

        record_connection_count()
        for database in (b"0", b"0", b"1", b"1", b"0"):
            set_and_migrate(b"k", database, b"REPLACE")
        record_connection_count()
        target_wire.call(b"CLIENT", b"KILL", b"TYPE", b"normal", b"SKIPME", b"yes")
        set_and_migrate(b"k", b"0", b"REPLACE")  # finds the connection broken and reconnects
        record_connection_count()
        set_and_migrate(b"k", b"99", b"REPLACE")
        set_and_migrate(b"k", b"0", b"REPLACE", b"AUTH", b"x")
        set_and_migrate(b"k", b"0", b"REPLACE")
        for wrong in (b"abc", b"0", b"-1"):
            set_and_migrate(b"k", b"0", to=wrong)
        record_connection_count()
        source_wire.call(b"SET", b"l", b"w")
        words = (b"MIGRATE", b"127.0.0.1", port)
        for call in (
            (b"MULTI",),
            (b"INCR", b"n"),
            (*words, b"k", b"0", TIMEOUT_MS, b"REPLACE"),
            (*words, b"absent", b"0", TIMEOUT_MS),
            (b"EXISTS", b"k"),
            (b"EXEC",),
            (
                b"EVAL",
                MIGRATE_LUA,
                b"0",
                port,
                TIMEOUT_MS,
            ),
            (b"MGET", b"k", b"l", b"z", b"n"),
        ):
            reply = source_wire.call(*call)
            results.append(reply)
        results.append(target_wire.call(b"MGET", b"k", b"l", b"z"))
        record_connection_count()
    return results


@pytest.mark.redis
def test_connection_reuse_and_migrate_in_transactions_match_redis():
    """The AOF must also record the deletions among the other writes of a transaction."""
    found, files = {}, {}
    for kind, start in SERVER_KINDS.items():
        with (
            tempfile.TemporaryDirectory(prefix="redislab-test-") as folder,
            real_server() as target,
        ):
            with start("--dir", folder, "--appendonly", "yes") as source:
                found[kind] = run_with_cached_connection(source, target)
            (file,) = Path(folder).glob("appendonlydir/*.incr.aof")
            files[kind] = file.read_bytes()
    assert found["ours"] == found["real"]
    assert files["ours"] == files["real"]
