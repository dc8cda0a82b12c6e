"""DEBUG DIGEST: a hash for comparing the data of two nodes (`src/debug.c` of Redis 7.0).

It matches the digest of Redis exactly, so a node can be compared with a real server. Unordered
parts (keys, set members) are combined with XOR; ordered parts are chained.
"""

from hashlib import sha1
from typing import Any

from redislab.engine import fake
from redislab.engine.keyspace import Engine, Keyspace
from redislab.engine.values import HashValue, ListValue, SetValue, SortedSetValue
from redislab.wire.resp import format_double

_ZERO_DIGEST = bytes(20)
_STRING, _LIST, _SET, _SORTED_SET, _HASH, _STREAM = 0, 1, 2, 3, 4, 6


def dataset_digest(engine: Engine) -> bytes:
    """Return the 20-byte digest of all databases; all zeros if they are empty."""
    final = _ZERO_DIGEST
    for db in engine.databases:
        if not len(db):
            continue
        final = _mix(final, db.index.to_bytes(4, "big"))
        for key, value in db.values.items():
            final = _xor(final, _mix_value(db, key, value, _mix(_ZERO_DIGEST, key)))
    return final


def value_digest(db: Keyspace, key: bytes) -> bytes:
    """Return the digest of a key's value; all zeros if the key does not exist."""
    value = db.values.get(key)
    return _ZERO_DIGEST if value is None else _mix_value(db, key, value, _ZERO_DIGEST)


def _mix_value(db: Keyspace, key: bytes, value: Any, digest: bytes) -> bytes:
    """Add a key's type, its value, and whether it has a TTL to a digest."""
    kind = type(value)
    if kind is bytes or kind is bytearray:
        digest = _mix(_mix_type(digest, _STRING), value)
    elif kind is ListValue:
        digest = _mix_type(digest, _LIST)
        for element in value:
            digest = _mix(digest, element)
    elif kind is SetValue:
        digest = _mix_type(digest, _SET)
        for member in value:
            digest = _xor(digest, member)
    elif kind is SortedSetValue:
        digest = _mix_type(digest, _SORTED_SET)
        for member, score in value.scores.items():
            digest = _xor(digest, _mix(_mix(_ZERO_DIGEST, member), format_double(score)))
    elif kind is HashValue:
        digest = _mix_type(digest, _HASH)
        for field, content in value.items():
            digest = _xor(digest, _mix(_mix(_ZERO_DIGEST, field), content))
    else:
        digest = _mix_type(digest, _STREAM)
        for entry_id, fields in fake.entries(value):
            digest = _mix(digest, b"%d.%d" % entry_id)
            for word in fields:
                digest = _mix(digest, word)
    return _xor(digest, b"!!expire!!") if key in db.expires else digest


def _mix_type(digest: bytes, number: int) -> bytes:
    """Add a Redis object type number to a digest."""
    return _mix(digest, number.to_bytes(4, "big"))


def _mix(digest: bytes, data: bytes | bytearray) -> bytes:
    """Add data to a digest so that order matters."""
    return sha1(_xor(digest, data), usedforsecurity=False).digest()


def _xor(digest: bytes, data: bytes | bytearray) -> bytes:
    """Add data to a digest so that order does not matter."""
    other = sha1(data, usedforsecurity=False).digest()
    return (int.from_bytes(digest, "big") ^ int.from_bytes(other, "big")).to_bytes(20, "big")
