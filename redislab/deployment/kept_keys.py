"""The keys that every reset puts back, such as those that a module's fixture has written.

They are stored as `DUMP` payloads, so they outlive their lab, and fit one of another topology.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping
from contextlib import suppress
from itertools import batched
from typing import Any, NamedTuple

import redis

from redislab.cluster.slots import key_slot
from redislab.labs.caches import CacheLab
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.lab import Lab
from redislab.labs.proxy.base import ProxyLab
from redislab.labs.stack.lab import StackLab

_BATCH_KEYS = 1000
_REPLICA_TIMEOUT_MS = 2000


class Key(NamedTuple):
    """Where a value is. `cache` is "" except on the further servers of a `CacheLab`."""

    name: bytes
    database: int = 0
    cache: str = ""


class Value(NamedTuple):
    """A key's payload, its remaining TTL, and the server's time of its expiry; 0 for none."""

    payload: bytes
    ttl_ms: int = 0
    expires_at_ms: int = 0


Keys = Mapping[Key, Value]
Changes = Mapping[Key, Value | None]
"""The keys that were written, and with None those that were deleted."""


class Mark(NamedTuple):
    """A lab's keys at a lab time, and the traffic that had reached it."""

    keys: Keys
    time: float
    traffic: int


class KeptKeys:
    """The changes of several owners, which apply in the order in which they were made."""

    def __init__(self) -> None:
        self._changes: dict[Hashable, Changes] = {}

    def __bool__(self) -> bool:
        return bool(self._changes)

    def mark(self, lab: Lab, *, is_clean: bool) -> Mark:
        """Return what a lab holds before an owner writes. A clean one has only the kept keys."""
        if lab.closed:
            return Mark({}, 0.0, 0)
        time, traffic = lab.now, lab.faults.traffic
        return Mark({} if is_clean and not self else _read_keys(lab), time, traffic)

    def keep(self, owner: Hashable, lab: Lab, since: Mark | None) -> None:
        """Keep what clients have changed since a mark, or else since the lab started."""
        before = since or Mark({}, 0.0, 0)
        if lab.closed or lab.faults.traffic == before.traffic:
            return
        if changes := changes_between(before.keys, _read_keys(lab), lab.now - before.time):
            self._changes[owner] = changes

    def drop(self, owner: Hashable) -> bool:
        """Forget an owner's changes, and return whether there were any."""
        return self._changes.pop(owner, None) is not None

    def write(self, lab: Lab) -> None:
        """Write the keys to a lab and its replicas. Each TTL starts again.

        Raises:
            RuntimeError: A server refuses a key, such as one from a later version of Redis.
        """
        merged = {key: value for each in self._changes.values() for key, value in each.items()}
        if not merged:
            return
        home_of, shares = _placement(lab), defaultdict[str, dict[Key, Value]](dict)
        for key, value in merged.items():
            if value is not None and (server := home_of(key)):
                shares[server][key] = value
        for server, share in shares.items():
            try:
                _write_to(lab, server, share)
            except redis.ResponseError as refusal:
                problem = f"{server} refused the keys that earlier fixtures have written: {refusal}"
                raise RuntimeError(problem) from None


def changes_between(before: Keys, after: Keys, seconds: float) -> Changes:
    """Return what was written or deleted in so many seconds. A key that has expired is neither."""
    changes: dict[Key, Value | None] = {}
    for key, old in before.items():
        may_have_expired = 0 < old.ttl_ms <= seconds * 1000
        if key not in after and not may_have_expired:
            changes[key] = None
    for key, new in after.items():
        known = before.get(key, Value(b""))
        if (new.payload, new.expires_at_ms) != (known.payload, known.expires_at_ms):
            changes[key] = new
    return changes


def _read_keys(lab: Lab) -> Keys:
    """Return the keys of all masters that can answer."""
    keys: dict[Key, Value] = {}
    for number, server in enumerate(lab.roles.masters()):
        cache = server if number and isinstance(lab, CacheLab) else ""
        databases = [int(name[2:]) for name in lab.roles.info(server) if name.startswith("db")]
        for database in databases:
            with suppress(redis.BusyLoadingError):
                for name, value in _read_from(lab, server, database):
                    keys[Key(name, database, cache)] = value
    return keys


def _read_from(lab: Lab, server: str, database: int) -> Iterator[tuple[bytes, Value]]:
    # Redis 6.2 has no PEXPIRETIME, so there a key with a TTL always looks changed.
    expiry = "PEXPIRETIME" if lab.server.version >= (7, 0) else "PTTL"
    with lab.roles.patient_client(server, database) as client:
        for batch in batched(client.scan_iter(count=_BATCH_KEYS), _BATCH_KEYS, strict=False):
            pipeline: Any = client.pipeline(transaction=False)
            for name in batch:
                pipeline.dump(name).execute_command(expiry, name).pttl(name)
            replies = batched(pipeline.execute(), 3, strict=True)
            for name, (payload, expires_at_ms, ttl_ms) in zip(batch, replies, strict=True):
                if payload is not None and (ttl_ms == -1 or ttl_ms > 0):
                    yield name, Value(payload, max(ttl_ms, 0), max(expires_at_ms, 0))


def _write_to(lab: Lab, server: str, keys: Keys) -> None:
    replicas = lab.roles.info(server).get("connected_slaves", 0)
    with lab.roles.patient_client(server) as client:
        pipeline: Any = client.pipeline(transaction=False)
        selected = 0
        for key, value in keys.items():
            if key.database != selected:
                pipeline.select(selected := key.database)
            pipeline.restore(key.name, value.ttl_ms, value.payload, replace=True)
        pipeline.wait(replicas, _REPLICA_TIMEOUT_MS).execute()


def _placement(lab: Lab) -> Callable[[Key], str]:
    """Return what finds a key's server, or "" if the lab has no such cache or database."""
    masters = lab.roles.masters()
    ranges = lab.topology().slot_ranges() if isinstance(lab, ClusterLab) else ()
    shards = {x: lab.master(x).name for x in lab.shards} if isinstance(lab, StackLab) else {}

    def home_of(key: Key) -> str:
        if key.cache:
            return key.cache if key.cache in masters else ""
        if isinstance(lab, ProxyLab):
            shard = lab.shard_of(key.name)
            return shards.get(shard, shard)  # a ring's shards have their servers' names
        if isinstance(lab, ClusterLab):
            slot = key_slot(key.name)
            owners = (name for first, last, name in ranges if first <= slot <= last)
            return "" if key.database else next(owners, "")
        return masters[0]

    return home_of
