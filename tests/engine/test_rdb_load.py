"""Tests of the RDB loader's AUX fields, errors, callbacks and garbage collector pause."""

import gc
from random import Random

import pytest

from redislab.engine.keyspace import Engine
from redislab.engine.rdbload import RdbLoader
from redislab.engine.rdbsave import rdb_chunks
from redislab.wire.rdb.faults import RdbError
from tests.engine.callers import START_MS, TestCaller
from tests.wire.rdb.handmade import file_of, key_of


def new_engine() -> Engine:
    return Engine(16, lambda: START_MS, Random(0))


def sample_rdb(aux_fields: dict[str, object] | None = None) -> bytes:
    caller = TestCaller()
    caller("set", "k", "v")
    caller("rpush", "l", "a")
    return b"".join(rdb_chunks(caller.engine, aux_fields or {}))


def test_replication_aux_fields_are_exposed():
    name = "ab" * 20
    aux_fields = {"repl-stream-db": 3, "repl-id": name, "repl-offset": 12345}
    loader = RdbLoader(new_engine(), keep_expired=True)
    assert (loader.stream_database, loader.replication) == (0, None)
    loader.feed(sample_rdb(aux_fields))
    assert (loader.stream_database, loader.replication) == (3, (name, 12345))


def test_duplicate_key_is_an_error_unless_replace_is_set():
    data = file_of(key_of(0, b"\1a"), key_of(0, b"\1b"))
    with pytest.raises(RdbError) as caught:
        RdbLoader(new_engine(), keep_expired=True).feed(data)
    assert caught.value.reason == "RDB has duplicated key 'k' in DB 0"
    engine = new_engine()
    RdbLoader(engine, keep_expired=True, replace=True).feed(data)
    assert engine.databases[0].values == {b"k": b"b"}


def test_loaded_keys_are_added_to_existing_keys():
    engine = new_engine()
    engine.databases[0].values[b"old"] = b"x"
    RdbLoader(engine, keep_expired=True).feed(sample_rdb())
    assert list(engine.databases[0].values) == [b"old", b"k", b"l"]


def test_loading_fires_no_events_and_wakes_no_clients():
    caller = TestCaller()
    new_keys: list[bytes] = []
    caller.db.observe_new_keys(lambda _database, key: new_keys.append(key))
    caller.db.blocking_keys[b"l"] = 1
    loader = RdbLoader(caller.engine, keep_expired=True)
    loader.feed(sample_rdb())
    assert (loader.loaded, caller.events, new_keys) == (2, [], [])
    assert not caller.engine.ready
    assert caller.engine.dirty == 0


def test_empty_keys_are_counted_and_reported():
    empty: list[bytes] = []
    loader = RdbLoader(new_engine(), keep_expired=True, on_empty=empty.append)
    loader.feed(file_of(key_of(1, b"\0", b"none"), key_of(0, b"\1a", b"one")))
    assert (loader.loaded, loader.empty_keys, empty) == (1, 1, [b"none"])


def test_library_load_failure_raises_rdb_error():
    loader = RdbLoader(new_engine(), keep_expired=True, on_library=lambda _source: "no such engine")
    with pytest.raises(RdbError) as caught:
        loader.feed(file_of(b"\xf5\1x"))
    assert caught.value.log_before.startswith("Failed loading library, no such engine\n")


def test_unfinished_load_leaves_the_garbage_collector_on():
    loader = RdbLoader(new_engine(), keep_expired=True)
    loader.feed(sample_rdb()[:30])
    assert gc.isenabled()
