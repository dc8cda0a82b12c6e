"""Read what one server has under a key: from a simulated node's memory, or over a connection."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import redis
from redis.client import NEVER_DECODE
from redis.exceptions import AskError, MovedError

from redislab.cluster.slots import key_slot
from redislab.engine.keys import type_name

if TYPE_CHECKING:
    from redislab.engine.keyspace import Engine

VALUE_BYTES_MAX = 256  # a longer string is read only up to here


@dataclass(frozen=True)
class StoredKey:
    """What a holder has under a key.

    Attributes:
        value: A string's value, or another value's type, as in "(hash)"; None if it is missing.
        ttl: The seconds until it expires; None if it never does.
    """

    value: str | None = None
    ttl: float | None = None


def key_in_memory(engine: Engine, key: str) -> StoredKey:
    """Read a key of database 0 without touching it. An expired key counts as missing."""
    database, name, now_ms = engine.databases[0], key.encode(), engine.now_ms()
    value, expires_at = database.values.get(name), database.expires.get(name)
    if value is None or (expires_at is not None and expires_at < now_ms):
        return StoredKey()
    return _stored(type_name(value), value, -1 if expires_at is None else expires_at - now_ms)


def query_key(client: redis.Redis, key: str) -> StoredKey | None:
    """Ask a server for its own copy of a key; return None if it has one that it won't show.

    Raises:
        redis.RedisError: The server doesn't answer.
    """
    replies = _query(client, key, is_forced=False)
    if any(map(_is_redirect, replies)):
        replies = _query(client, key, is_forced=True)
    if any(map(_is_redirect, replies)):
        ask: Any = client.execute_command
        slot = key_slot(key.encode())
        count = ask("CLUSTER", "COUNTKEYSINSLOT", slot)
        names = ask("CLUSTER", "GETKEYSINSLOT", slot, count, **{NEVER_DECODE: True})
        return None if key.encode() in names else StoredKey()
    kind, value, ttl_ms = replies
    if not isinstance(kind, bytes) or not isinstance(ttl_ms, int):  # such as -LOADING
        return None
    if kind == b"none" or ttl_ms == -2:
        return StoredKey()
    if kind == b"string" and not isinstance(value, bytes):  # replaced between two of the commands
        return None
    return _stored(kind, value, ttl_ms)


def _query(client: redis.Redis, key: str, *, is_forced: bool) -> list[Any]:
    """Return the replies to TYPE, GETRANGE and PTTL.

    With `is_forced`, a cluster's replica and a node that imports the slot answer too.
    """
    pipeline: Any = client.pipeline(transaction=False)
    if is_forced:
        pipeline.execute_command("READONLY")
    for command in (("TYPE", key), ("GETRANGE", key, 0, VALUE_BYTES_MAX - 1), ("PTTL", key)):
        if is_forced:
            pipeline.execute_command("ASKING")
        pipeline.execute_command(*command, **{NEVER_DECODE: True})
    if is_forced:
        pipeline.execute_command("READWRITE")
    replies: list[Any] = pipeline.execute(raise_on_error=False)
    return replies[2:-1:2] if is_forced else replies


def _is_redirect(reply: object) -> bool:
    return isinstance(reply, AskError | MovedError)


def _stored(kind: bytes, value: Any, ttl_ms: int) -> StoredKey:
    shown = value[:VALUE_BYTES_MAX] if kind == b"string" else b"(%s)" % kind
    return StoredKey(shown.decode(errors="replace"), None if ttl_ms < 0 else ttl_ms / 1000)
