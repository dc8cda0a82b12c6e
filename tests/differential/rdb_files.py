"""Helpers to write, load and check RDB files with real Redis and with our engine."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from random import Random

import pytest

from redislab.engine.keyspace import Engine
from redislab.engine.rdbload import RdbLoader
from tests.prerequisites import needs
from tests.servers import Address, Wire, real_server

NOW_MS = 1_700_000_000_000
LUA_LIBRARY_TEMPLATE = (
    b"#!lua name=%b\nredis.register_function('%b_f', function(keys, args) return args[1] end)\n"
)
# Configurations that together produce every encoding from the same data.
CONFIGURATIONS: dict[str, tuple[str, ...]] = {
    "default": (),
    "uncompressed": ("--rdbcompression", "no"),
    "without checksum": ("--rdbchecksum", "no"),
    "nothing packed": (
        *("--hash-max-listpack-entries", "0", "--zset-max-listpack-entries", "0"),
        *("--set-max-intset-entries", "0", "--list-max-listpack-size", "1"),
        *("--stream-node-max-entries", "2", "--rdbcompression", "no"),
    ),
    "all packed": (
        *("--hash-max-listpack-entries", "100000", "--hash-max-listpack-value", "100000"),
        *("--zset-max-listpack-entries", "100000", "--zset-max-listpack-value", "100000"),
        *("--set-max-intset-entries", "100000", "--list-max-listpack-size", "-5"),
        *("--stream-node-max-bytes", "0", "--stream-node-max-entries", "0"),
    ),
    "lru": ("--maxmemory", "1gb", "--maxmemory-policy", "allkeys-lru"),
    "lfu": ("--maxmemory", "1gb", "--maxmemory-policy", "allkeys-lfu"),
}


class CommandClient(Wire):
    """A callable connection that converts arguments of any type to bytes."""

    def __call__(self, *words: object) -> object:
        """Send a command; return its text, or the reply for an aggregate. Errors fail."""
        reply = self.call(
            *(word if isinstance(word, bytes) else str(word).encode() for word in words)
        )
        if reply.is_error:
            pytest.fail(f"{words[:3]}: {reply.text!r}")
        return reply.text if reply.items is None else reply


def fill(client: CommandClient) -> None:
    """Write data of every type and size to two databases, and load two function libraries."""
    random = Random(1)
    client("FLUSHALL")
    for name in (b"one", b"two"):
        client("FUNCTION", "LOAD", "REPLACE", LUA_LIBRARY_TEMPLATE % (name, name))
    _fill_strings(client, random)
    _fill_collections(client, random)
    _fill_streams(client)
    client("SELECT", 5)
    client("SET", "in another database", "x", "PXAT", 4_000_000_000_000)
    client("SELECT", 0)


def _fill_strings(client: CommandClient, random: Random) -> None:
    for number in (0, 1, -1, 127, 128, -129, 40000, 1 << 31, -(1 << 31), 1 << 40, (1 << 63) - 1):
        client("SET", f"int:{number}", number)
    for size in (0, 1, 20, 21, 63, 64, 300, 16383, 16384, 70000):
        client("SET", f"even:{size}", b"e" * size)
        client("SET", f"noise:{size}", random.randbytes(size), "PX", 10_000_000_000 + size)
    client("SET", b"key \0 with \xff bytes", b"\r\n\0")
    client("SET", 12345, "a key that is a number")
    client("SET", "k" * 200, "a long key")
    client("PFADD", "hll", *range(2000))
    client("PFADD", "sparse hll", "a", "b")


def _fill_collections(client: CommandClient, random: Random) -> None:
    texts = [random.randbytes(random.randrange(1, 90)) for _ in range(700)]
    numbers = [0, 12, 13, -1, 127, 4095, -4096, 40000, 1 << 20, 1 << 30, -(1 << 40), 1 << 62]
    client("RPUSH", "list", *numbers, *texts[:20], b"l" * 5000)
    client("RPUSH", "long list", *texts, *range(500))
    client("SADD", "small ints", 1, -2, 3000)
    client("SADD", "middle ints", 1, -2, 70000)
    client("SADD", "large ints", *numbers)
    client("SADD", "many ints", *range(1000))
    client("SADD", "set", *texts[:30], *range(10))
    client("SADD", "long set", *texts)
    client("HSET", "hash", *texts[:60], *numbers)
    client("HSET", "long hash", *texts)
    client("HSET", "large hash", "f", b"v" * 3000, b"g" * 70, "w")
    scores = [0, -0.0, 1, -5, 0.1, 1e300, -2.5e-10, "inf", "-inf", 1 << 53, 3.0000001]
    client(
        "ZADD",
        "zset",
        *[word for score, text in zip(scores, texts, strict=False) for word in (score, text)],
    )
    client(
        "ZADD",
        "long zset",
        *[word for place, text in enumerate(texts) for word in (place / 7, text)],
    )
    client("ZADD", "zset of numbers", 1, 1, 2, 2, 2.5, 70000)


def _fill_streams(client: CommandClient) -> None:
    for number in range(1, 350):
        words = ("g", "h") if number % 5 == 0 else ()
        client(
            "XADD", "stream", f"{number * 3}-{number % 3}", f"f{number % 4}", f"v{number}", *words
        )
    client("XDEL", "stream", "9-0", "30-1", "1047-1")
    client("XTRIM", "stream", "MAXLEN", 301)
    client("XGROUP", "CREATE", "stream", "fresh", "$")
    client("XGROUP", "CREATE", "stream", "busy", 0)
    client("XREADGROUP", "GROUP", "busy", "alice", "COUNT", 10, "STREAMS", "stream", ">")
    client("XREADGROUP", "GROUP", "busy", "bob", "COUNT", 130, "STREAMS", "stream", ">")
    client("XCLAIM", "stream", "busy", "bob", 0, "186-2", "RETRYCOUNT", 300)
    client("XGROUP", "CREATECONSUMER", "stream", "busy", "idle")
    client("XADD", "emptied", "5-5", "f", "v")
    client("XDEL", "emptied", "5-5")
    client("XGROUP", "CREATE", "groups only", "g", "$", "MKSTREAM")
    client("XADD", "large entries", "1-1", "f", b"v" * 6000, "g", 1)
    client("XADD", "large entries", f"{(1 << 64) - 1}-{(1 << 64) - 1}", "f", "v")


def saved_by_real(folder: Path, *options: str) -> tuple[bytes, bytes]:
    """Have a real server save the data of `fill`; return the RDB file and the dataset digest."""
    location = ("--dir", str(folder), "--dbfilename", "real.rdb")
    with real_server(*location, *options) as address, CommandClient(address) as client:
        fill(client)
        client("SAVE")
        digest = client("DEBUG", "DIGEST")
    assert isinstance(digest, bytes)
    return (folder / "real.rdb").read_bytes(), digest


@contextmanager
def real_server_with_rdb(folder: Path, data: bytes, *options: str) -> Iterator[Address]:
    """Run a real server that has loaded the given RDB data."""
    (folder / "ours.rdb").write_bytes(data)
    with real_server("--dir", str(folder), "--dbfilename", "ours.rdb", *options) as address:
        yield address


def load(data: bytes, chunk_size: int = 1 << 16) -> tuple[Engine, RdbLoader]:
    """Load RDB data into a new engine, in chunks."""
    engine = Engine(16, lambda: NOW_MS, Random(0))
    loader = RdbLoader(engine, keep_expired=True)
    for start in range(0, len(data), chunk_size):
        loader.feed(data[start : start + chunk_size])
    loader.finish()
    return engine, loader


def run_check_rdb(folder: Path, data: bytes) -> tuple[int, list[str]]:
    """Run `redis-check-rdb` on the data, and return its exit code and output lines."""
    program = needs("redis-check-rdb")
    (folder / "checked.rdb").write_bytes(data)
    done = subprocess.run([program, "checked.rdb"], cwd=folder, capture_output=True, check=False)
    lines = done.stdout.decode("utf-8", "surrogateescape").splitlines()
    return done.returncode, [line for line in lines if not line[:1].isdigit()]
