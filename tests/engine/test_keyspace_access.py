"""Key lookups and snapshots of expiry times."""

from random import Random

from redislab.engine.expires import Expires
from redislab.engine.keyspace import Engine


def test_snapshot_keeps_expiry_times_that_are_deleted_or_updated():
    expires = Expires()
    expires.update({b"deleted": 1, b"changed": 2})
    snapshot = expires.snapshot()
    del expires[b"deleted"]
    expires.update({b"changed": 3, b"added": 4})
    assert [snapshot.get(key) for key in (b"deleted", b"changed", b"added")] == [1, 2, None]
    assert expires == {b"changed": 3, b"added": 4}


def test_expired_key_does_not_exist():
    keyspace = Engine(1, lambda: 1000, Random(1)).databases[0]
    keyspace.values.update({b"live": b"1", b"expired": b"1"})
    keyspace.expires[b"expired"] = -1
    assert [keyspace.exists(key) for key in (b"live", b"expired", b"no")] == [True, False, False]
