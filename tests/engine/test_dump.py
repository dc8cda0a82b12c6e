"""Tests of RESTORE's propagation and keyspace events."""

import pytest

from redislab.engine.dump import dump_value
from redislab.engine.errors import CommandError
from redislab.engine.values import ListValue
from redislab.wire.rdb.payload import add_footer
from tests.engine.callers import START_MS, TestCaller

ENGINE = TestCaller().engine
PAYLOAD = dump_value(ENGINE, b"hello")
PAST = START_MS - 1


@pytest.fixture
def c() -> TestCaller:
    return TestCaller()


def test_relative_ttl_is_propagated_as_absolute(c):
    sent = c.propagated("restore", "k", 1000, PAYLOAD, "replace")
    at = b"%d" % (START_MS + 1000)
    assert sent == [[b"restore", b"k", at, PAYLOAD, b"replace", b"ABSTTL"]]
    assert c.db.expires == {b"k": START_MS + 1000}


def test_absolute_or_zero_ttl_is_propagated_unchanged(c):
    assert c.propagated("restore", "k", START_MS + 5, PAYLOAD, "absttl") is None
    assert c.propagated("restore", "l", 0, PAYLOAD) is None


def test_an_expired_value_deletes_what_it_replaces(c):
    c("set", "k", "x")
    dirty = c.engine.dirty
    assert c.propagated("restore", "k", PAST, PAYLOAD, "absttl", "replace") == [[b"DEL", b"k"]]
    assert c.events[-1] == (b"del", b"k")
    assert c.engine.dirty == dirty + 1


def test_an_expired_value_that_replaces_nothing_changes_nothing(c):
    dirty = c.engine.dirty
    assert c.propagated("restore", "k", PAST, PAYLOAD, "absttl", "replace") is None
    assert (c.events, c.engine.dirty) == ([], dirty)


def test_a_replica_keeps_an_expired_value_for_its_master_to_delete(c):
    c.engine.expires_by_itself = False
    c("restore", "k", PAST, PAYLOAD, "absttl")
    assert c.db.values[b"k"] == b"hello"


def test_events_and_waiting_clients(c):
    c.db.blocking_keys[b"k"] = c.db.blocking_keys[b"l"] = 1
    c("restore", "k", 0, PAYLOAD)
    c("restore", "l", 0, dump_value(ENGINE, ListValue([b"x"])))
    assert c.events == [(b"restore", b"k"), (b"restore", b"l")]
    assert list(c.engine.ready) == [(0, b"l")]  # nobody can wait for a string


def test_freq_and_idletime_are_restored_under_the_matching_policy(c):
    c.engine.maxmemory_policy = "allkeys-lfu"
    c("restore", "k", 0, PAYLOAD, "freq", 100)
    assert c.engine.access_tracker.frequency(c.db, b"k") == 100
    c.engine.maxmemory_policy = "allkeys-lru"
    c("restore", "l", 0, PAYLOAD, "idletime", 50)
    assert c.engine.access_tracker.idle_ms(c.db, b"l") == 50_000


def test_bad_payload_leaves_the_existing_key_unchanged(c):
    c("set", "k", "x")
    with pytest.raises(CommandError, match="Bad data format"):
        c("restore", "k", 0, add_footer(b"\x08"), "replace")
    assert c.db.values[b"k"] == b"x"
