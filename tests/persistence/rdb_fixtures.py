r"""A dataset for testing RDB files from servers other than Redis 7.0, and its expected reads.

Run as a program, it starts a server and keeps the RDB file that it saves. Each file in `files/` was
generated this way by the server in its name:

    python -m tests.persistence.rdb_fixtures \
        /usr/bin/valkey-server tests/persistence/files/valkey-9.1.rdb
"""

import sys
import tempfile
from pathlib import Path
from typing import Any

from redislab.wire.replies import Reply
from tests.servers import Wire, free_port, started

RDB_FOLDER = Path(__file__).parent / "files"
LUA_LIBRARY = "#!lua name=mine\nredis.register_function('answer', function() return 42 end)\n"
EXPIRE_AT_MS = 4_102_444_800_000  # the year 2100
LONG_VALUE = "compressible " * 50
FEW_MEMBERS = [f"m{n}" for n in range(5)]
MANY_MEMBERS = [f"m{n}" for n in range(140)]  # too many for a listpack
INTEGER_MEMBERS = list(range(40))

FUNCTION_COMMANDS = (("FUNCTION", "LOAD", LUA_LIBRARY),)  # from 7.0 on
WRITE_COMMANDS: tuple[tuple[object, ...], ...] = (
    ("SET", "text", "hello"),
    ("SET", "number", -70000),
    ("SET", "long", LONG_VALUE),
    ("SET", "expires", "x", "PXAT", EXPIRE_AT_MS),
    ("RPUSH", "list", *INTEGER_MEMBERS, *FEW_MEMBERS, LONG_VALUE),
    ("RPUSH", "long list", *MANY_MEMBERS),
    ("SADD", "numbers", *INTEGER_MEMBERS),
    ("SADD", "words", *FEW_MEMBERS, 7),
    ("PEXPIREAT", "words", EXPIRE_AT_MS),
    ("SADD", "many words", *MANY_MEMBERS),
    ("HSET", "hash", "field", "value", "number", 17, "empty", ""),
    ("HSET", "long hash", *MANY_MEMBERS, "long", LONG_VALUE),
    ("ZADD", "scores", 1, "one", 2.5, "two", "-inf", "low", "inf", "high"),
    ("ZADD", "many scores", *(word for n in range(140) for word in (n / 4, f"m{n}"))),
    ("PFADD", "counted", *range(1000)),
    *(("XADD", "stream", f"{n}-1", "field", f"value {n}") for n in range(1, 121)),
    ("XDEL", "stream", "7-1", "120-1"),
    ("XGROUP", "CREATE", "stream", "group", "0"),
    ("XREADGROUP", "GROUP", "group", "alice", "COUNT", 4, "STREAMS", "stream", ">"),
    ("XREADGROUP", "GROUP", "group", "bob", "COUNT", 2, "STREAMS", "stream", ">"),
    ("XACK", "stream", "group", "1-1"),
    ("XGROUP", "CREATECONSUMER", "stream", "group", "idle"),
    ("XGROUP", "CREATE", "stream", "second", "$"),
    ("SELECT", 3),
    ("SET", "text", "in another database"),
    ("SELECT", 0),
)
XADD_ID_ERROR = "ERR The ID specified in XADD is equal or smaller than the target stream top item"
EXPECTED_READS: tuple[tuple[tuple[object, ...], Any], ...] = (
    (("DBSIZE",), 15),
    (("GET", "text"), b"hello"),
    (("GET", "number"), b"-70000"),
    (("GET", "long"), LONG_VALUE.encode()),
    (("GET", "expires"), b"x"),
    (("PEXPIRETIME", "expires"), EXPIRE_AT_MS),
    (("PEXPIRETIME", "words"), EXPIRE_AT_MS),
    (("PEXPIRETIME", "text"), -1),
    (("LRANGE", "list", 0, 39), [b"%d" % n for n in INTEGER_MEMBERS]),
    (("LRANGE", "list", 40, -1), [*map(str.encode, FEW_MEMBERS), LONG_VALUE.encode()]),
    (("LRANGE", "long list", 0, -1), [*map(str.encode, MANY_MEMBERS)]),
    (("SORT_RO", "numbers"), [b"%d" % n for n in INTEGER_MEMBERS]),
    (("SORT_RO", "words", "ALPHA"), [b"7", *map(str.encode, FEW_MEMBERS)]),
    (("SORT_RO", "many words", "ALPHA"), sorted(map(str.encode, MANY_MEMBERS))),
    (("OBJECT", "ENCODING", "numbers"), b"intset"),
    (("OBJECT", "ENCODING", "words"), b"hashtable"),
    (("HMGET", "hash", "field", "number", "empty", "none"), [b"value", b"17", b"", None]),
    (("HLEN", "long hash"), 71),
    (("HGET", "long hash", "m138"), b"m139"),
    (("ZRANGE", "scores", 0, 1, "WITHSCORES"), [b"low", b"-inf", b"one", b"1"]),
    (("ZRANGE", "scores", 2, -1, "WITHSCORES"), [b"two", b"2.5", b"high", b"inf"]),
    (("ZCARD", "many scores"), 140),
    (("ZSCORE", "many scores", "m139"), b"34.75"),
    (("PFCOUNT", "counted"), 1001),
    (("XLEN", "stream"), 118),
    (("XRANGE", "stream", 7, 8), [[b"8-1", [b"field", b"value 8"]]]),
    (("XPENDING", "stream", "group"), [5, b"2-1", b"6-1", [[b"alice", b"3"], [b"bob", b"2"]]]),
    (("XADD", "stream", "120-1", "a", "b"), XADD_ID_ERROR),
    (("SELECT", 3), b"OK"),
    (("GET", "text"), b"in another database"),
    (("SELECT", 0), b"OK"),
)  # fmt: skip


def plain(reply: Reply) -> Any:
    """Convert a reply to a plain Python value; errors become `str`."""
    if reply.items is not None:
        return [plain(item) for item in reply.items]
    if reply.is_error:
        return (reply.text or b"").decode()
    return int(reply.text or 0) if reply.kind == ":" else reply.text


def call(wire: Wire, words: tuple[object, ...]) -> Any:
    """Run a command and return its reply as a plain value."""
    return plain(wire.call(*(str(word).encode() for word in words)))


def fill(wire: Wire, *, functions: bool = True) -> None:
    """Write the data."""
    for words in (*(FUNCTION_COMMANDS if functions else ()), *WRITE_COMMANDS):
        reply = call(wire, words)
        assert not isinstance(reply, str), (words, reply)


def generate_rdb(program: str, target: Path) -> None:
    """Start a server, write the dataset, and copy its RDB file to `target`."""
    port = free_port()
    with tempfile.TemporaryDirectory() as folder:
        argv = [program, "--port", str(port), "--save", "", "--dir", folder]
        with started(argv, port) as address, Wire(address) as wire:
            version = call(wire, ("INFO", "server")).decode()
            fill(wire, functions="redis_version:6" not in version)
            assert call(wire, ("SAVE",)) == b"OK"
        target.write_bytes((Path(folder) / "dump.rdb").read_bytes())


if __name__ == "__main__":
    generate_rdb(sys.argv[1], Path(sys.argv[2]))
