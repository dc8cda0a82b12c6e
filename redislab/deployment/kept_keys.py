"""The keys, scripts and functions that every reset puts back, such as a module's fixture's.

Keys are stored as `DUMP` payloads, so they outlive their lab, and fit one of another topology.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import batched
from typing import Any, NamedTuple

import redis

from redislab.cluster.slots import key_slot
from redislab.deployment.kept_code import Code, Library, Script, loading_commands, read_code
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
CodeChanges = Mapping[Script | Library, bytes | None]


class Mark(NamedTuple):
    """A lab's keys and code at a lab time, and the traffic and the scripts that had reached it."""

    keys: Keys
    code: Code
    time: float = 0.0
    traffic: int = 0
    scripts_sent: int = 0


class KeptKeys:
    """The changes of several owners, which apply in the order in which they were made."""

    def __init__(self) -> None:
        self._changes: dict[Hashable, tuple[Changes, CodeChanges]] = {}

    def __bool__(self) -> bool:
        return bool(self._changes)

    def mark(self, lab: Lab, *, is_clean: bool) -> Mark:
        """Return what a lab holds before an owner writes. A clean one has only what is kept."""
        if lab.closed:
            return Mark({}, {})
        meter = lab.backend.meter
        if meter.scripts is None:
            meter.scripts = []
        mark = Mark({}, {}, lab.now, lab.faults.traffic, len(meter.scripts))
        if is_clean and not self:
            return mark
        return mark._replace(keys=_read_keys(lab), code=read_code(lab, self._scripts()))

    def keep(self, owner: Hashable, lab: Lab, since: Mark | None) -> None:
        """Keep what clients have changed since a mark, or else since the lab started."""
        before = since or Mark({}, {})
        if lab.closed or lab.faults.traffic == before.traffic:
            return
        changes = changes_between(before.keys, _read_keys(lab), lab.now - before.time)
        sent = dict.fromkeys((lab.backend.meter.scripts or [])[before.scripts_sent :])
        after = read_code(lab, [*self._scripts(), *sent])
        code: dict[Script | Library, bytes | None] = dict.fromkeys(before.code.keys() - after)
        # A script that was there already may belong to an owner that ends sooner.
        code |= {x: text for x, text in after.items() if text in sent or text != before.code.get(x)}
        if changes or code:
            self._changes[owner] = changes, code

    def drop(self, owner: Hashable) -> bool:
        """Forget an owner's changes, and return whether there were any."""
        return self._changes.pop(owner, None) is not None

    def write(self, lab: Lab) -> None:
        """Write the keys and the code to a lab and its replicas. Each TTL starts again.

        Raises:
            RuntimeError: A server refuses something, such as a key from a later version of Redis.
        """
        lab.backend.meter.scripts = None  # a test's own aren't kept, and collecting takes time
        if not self:
            return
        merged = {key: value for each, _ in self._changes.values() for key, value in each.items()}
        home_of, shares = _placement(lab), defaultdict[str, dict[Key, Value]](dict)
        for key, value in merged.items():
            if value is not None and (server := home_of(key)):
                shares[server][key] = value
        masters, code = lab.roles.masters(), self._code()
        for server in filter(lab.roles.is_running, lab.roles.servers()):
            loads = loading_commands(code, is_master=server in masters)
            try:
                if loads or server in shares:
                    _write_to(lab, server, shares[server], loads)
            except redis.ResponseError as refusal:
                problem = f"{server} refused what earlier fixtures have written: {refusal}"
                raise RuntimeError(problem) from None

    def _code(self) -> Code:
        merged = {x: text for _, each in self._changes.values() for x, text in each.items()}
        return {place: text for place, text in merged.items() if text is not None}

    def _scripts(self) -> list[bytes]:
        return [text for place, text in self._code().items() if isinstance(place, Script)]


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


def _write_to(lab: Lab, server: str, keys: Keys, loads: Sequence[tuple[object, ...]]) -> None:
    replicas = lab.roles.info(server).get("connected_slaves", 0)
    with lab.roles.patient_client(server) as client:
        pipeline: Any = client.pipeline(transaction=False)
        for command in loads:
            pipeline.execute_command(*command)
        selected = 0
        for key, value in keys.items():
            if key.database != selected:
                pipeline.select(selected := key.database)
            pipeline.restore(key.name, value.ttl_ms, value.payload, replace=True)
        if replicas:  # a replica refuses WAIT
            pipeline.wait(replicas, _REPLICA_TIMEOUT_MS)
        pipeline.execute()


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
