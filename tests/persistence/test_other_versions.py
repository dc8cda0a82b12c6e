"""Tests of loading RDB files and DUMP payloads from servers other than Redis 7.0."""

from struct import pack
from typing import Any

import pytest

from redislab.engine.errors import CommandError
from redislab.engine.rdbload import RdbLoader
from redislab.engine.rdbsave import rdb_chunks
from redislab.wire.rdb.crc64 import crc64
from redislab.wire.rdb.faults import RdbError, UnsupportedError
from redislab.wire.rdb.strings import length, string
from redislab.wire.replies import ReplyParser
from tests.engine.callers import TestCaller
from tests.persistence.rdb_fixtures import EXPECTED_READS, LUA_LIBRARY, RDB_FOLDER, plain
from tests.wire.rdb.handmade import file_of, key_of

SERVER_VERSIONS = ("redis-6.2", "redis-8.2", "valkey-8.1", "valkey-9.1")


def load_rdb(data: bytes) -> tuple[TestCaller, RdbLoader]:
    """Load an RDB file into a new engine; return its caller and the loader."""
    caller = TestCaller()
    loader = RdbLoader(caller.engine, keep_expired=True)
    loader.feed(data)
    loader.finish()
    return caller, loader


def call(caller: TestCaller, words: tuple[object, ...]) -> Any:
    """Run a command and return its reply as a plain value."""
    if words[0] == "SELECT":
        caller.db = caller.engine.databases[int(str(words[1]))]
        return b"OK"
    if words[0] == "OBJECT":
        words = (f"{words[0]}|{words[1]}", *words[1:])
    try:
        reply = caller(*words)
    except CommandError as failed:
        return failed.message
    return plain(ReplyParser().feed(reply)[0])


@pytest.mark.parametrize("name", SERVER_VERSIONS)
def test_rdb_files_of_other_versions_are_loaded(name: str) -> None:
    data = (RDB_FOLDER / f"{name}.rdb").read_bytes()
    caller, loader = load_rdb(data)
    assert [(words, call(caller, words)) for words, _ in EXPECTED_READS] == list(EXPECTED_READS)
    assert loader.libraries == ([] if name == "redis-6.2" else [LUA_LIBRARY.encode()])
    # Saving the data again produces the Redis 7.0 format.
    written = b"".join(rdb_chunks(caller.engine, {}))
    assert written.startswith(b"REDIS0010")
    reloaded, _ = load_rdb(written)
    assert [(words, call(reloaded, words)) for words, _ in EXPECTED_READS] == list(EXPECTED_READS)


# DUMP payloads of the set {a, b, c}, from Redis 8.2.3 and Valkey 9.1.2.
SET_PAYLOADS = (
    b"\x14\x10\x10\0\0\0\x03\0\x81a\x02\x81b\x02\x81c\x02\xff\x0c\0\xcf\x9c\xdd\xd4\xcc\xbd\xee\xf7",
    b"\x14\x10\x10\0\0\0\x03\0\x81a\x02\x81b\x02\x81c\x02\xffP\0\xcb\xc0 \x85\xa8\xc5\x17J",
)
# DUMP payloads of a hash whose field f expires: from Redis as a listpack, from Redis with a value
# too long for a listpack, and from Valkey.
EXPIRING_HASH_PAYLOADS = (
    (
        b"\x19\0\xd8\xc3,\xbb\x03\0\0\x1f\x1f\0\0\0\x06\0\x81f\x02\x81v\x02\xf4\0\xd8\xc3,\xbb\x03\0\0\t"
        b"\x81g\x02\x81w\x02\0\x01\xff\x0c\0\x846\xd9\x88\x88\x06\xec\x99"
    ),
    (
        b"\x18\0\xd8\xc3,\xbb\x03\0\0\x02\0\x01g\x01w\x01\x01f\xc3\t@F\x01vv\xe09\0\x01vv\x0c\0\xc9tY6"
        b"\x15\x9e\x8e\xb8"
    ),
    (
        b"\x16\x02\x01f\x01v\0\xd8\xc3,\xbb\x03\0\0\x01g\x01w\xff\xff\xff\xff\xff\xff\xff\xffP\0\xe6\n/u"
        b"\xe1\xb4ZY"
    ),
)
FIELD_EXPIRY_ERROR = (
    "Can't load key 'h': it is a hash with fields that expire (HEXPIRE), which this server does "
    "not support"
)


@pytest.mark.parametrize("payload", SET_PAYLOADS)
def test_payloads_of_later_servers_are_restored(payload: bytes) -> None:
    caller = TestCaller()
    assert call(caller, ("RESTORE", "s", 0, payload)) == b"OK"
    assert call(caller, ("SORT", "s", "ALPHA")) == [b"a", b"b", b"c"]
    # A version that no server has written yet, with the right checksum.
    body = payload[:-10] + pack("<H", 18)
    sealed = body + pack("<Q", crc64(body))
    assert call(caller, ("RESTORE", "t", 0, sealed)) == (
        "ERR DUMP payload version or checksum are wrong"
    )


@pytest.mark.parametrize("payload", EXPIRING_HASH_PAYLOADS)
def test_hash_with_expiring_fields_is_rejected_with_its_key(payload: bytes) -> None:
    caller = TestCaller()
    assert call(caller, ("RESTORE", "h", 0, payload)) == f"ERR {FIELD_EXPIRY_ERROR}"
    assert call(caller, ("EXISTS", "h")) == 0
    data = file_of(payload[:1] + string(b"h") + payload[1:-10], version=12)
    with pytest.raises(UnsupportedError) as caught:
        load_rdb(data)
    assert caught.value.reason == FIELD_EXPIRY_ERROR


def test_cluster_slot_info_is_skipped() -> None:
    slot = b"\xf4" + length(449) + length(1) + length(0)
    caller, _ = load_rdb(file_of(b"\xfe\0", slot, key_of(0, string(b"v")), version=12))
    assert caller.db.values == {b"k": b"v"}
    with pytest.raises(RdbError, match="Unknown RDB encoding type 244"):  # invalid in 7.0
        load_rdb(file_of(b"\xfe\0", slot, key_of(0, string(b"v"))))


def test_unknown_newer_type_is_rejected_with_its_key() -> None:
    with pytest.raises(RdbError, match="'k': its type, 28, is newer than this server"):
        load_rdb(file_of(key_of(28, b"whatever"), version=14))


def _stream(kind: int, unowned: int = 0) -> bytes:
    """A stream with one consumer, as Redis 8.6 (type 26) and 8.8 (type 27) write it."""
    entry = pack(">QQ", 5, 1)
    node = STREAM_NODE
    pending = length(1) + entry + pack("<q", 1000) + length(1)
    owned = b"" if unowned else entry
    consumer = string(b"al") + pack("<qq", 1000, 1000) + length(len(owned) // 16) + owned
    group = string(b"g") + length(5) + length(1) + length(1) + pending + length(1) + consumer
    if kind == 27:
        group += length(unowned) + entry * unowned
    metadata = b"".join(map(length, (1, 5, 1, 5, 1, 0, 0, 1)))
    producer = string(b"producer") + length(1) + string(b"message") + length(5) + length(1)
    remembered = length(100) + length(100) + length(1) + producer + length(1) + length(0)
    return node + metadata + length(1) + group + remembered


# One node with the entry 5-1, as Redis 8.2.3 writes it.
STREAM_NODE = (
    b"\x01\x10\0\0\0\0\0\0\0\x05\0\0\0\0\0\0\0\x01\x1d\x1d\0\0\0\n\0\x01\x01\0\x01\x01\x01\x81a\x02"
    b"\0\x01\x02\x01\0\x01\0\x01\x81b\x02\x04\x01\xff"
)


@pytest.mark.parametrize("kind", [26, 27])
def test_streams_of_redis_8_6_and_later(kind: int) -> None:
    caller, _ = load_rdb(
        file_of(key_of(kind, _stream(kind)), key_of(0, b"\1v", b"next"), version=14)
    )
    assert call(caller, ("XRANGE", "k", "-", "+")) == [[b"5-1", [b"a", b"b"]]]
    assert call(caller, ("XPENDING", "k", "g")) == [1, b"5-1", b"5-1", [[b"al", b"1"]]]
    assert call(caller, ("GET", "next")) == b"v"


def test_entries_that_no_consumer_owns_are_refused() -> None:
    with pytest.raises(UnsupportedError, match=r"key 'k': it is a stream .* no consumer owns"):
        load_rdb(file_of(key_of(27, _stream(27, unowned=1)), version=14))


def test_unknown_valkey_rdb_version_is_rejected() -> None:
    with pytest.raises(RdbError, match="Can't handle RDB format version 79"):
        load_rdb(b"VALKEY079")
