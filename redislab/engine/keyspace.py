"""The keyspace: numbered databases of keys, their values and their expiry times.

`Keyspace` is Redis's `redisDb` (`src/server.h`, `src/db.c`): one dictionary of values and one of
expiry times. Commands read through the `lookup` methods, which hide expired keys. They report every
change through `changed`, which drives WATCH, keyspace events, client-side caching and the count of
unsaved changes. Both also queue a key that may have changed in `Keyspace.unsettled`, so that
`ledger.py` measures its memory again. Code that changes a key without them must add it to
`unsettled` itself.

`Engine` holds the databases of one node, along with what their commands need from outside: the
node's clock and its random number generator. Nothing here has a clock or randomness of its own.
"""

from collections.abc import Callable, Iterator
from random import Random
from typing import Any, Protocol

from redislab.engine.access import AccessTracker
from redislab.engine.errors import wrong_type
from redislab.engine.expires import Expires
from redislab.engine.ledger import Ledger
from redislab.engine.values import (
    EncodingLimits,
    HashValue,
    ListValue,
    SetValue,
    SortedSetValue,
    type_names,
)
from redislab.wire.rdb.strings import Compress

_BLOCKING_TYPES = frozenset({b"list", b"zset", b"stream"})  # the types that clients can block on
# The event for a change caused by replacing a whole database (FLUSHALL, SWAPDB).
REPLACED_EVENT = b"\0replaced"


class Engine:
    """The data of one node.

    Args:
        databases: how many numbered databases there are (`databases` in redis.conf).
        now_ms: the node's clock, milliseconds since the epoch.
        random: the node's random source.
    """

    def __init__(self, databases: int, now_ms: Callable[[], int], random: Random) -> None:
        self.now_ms = now_ms
        self.random = random
        self.lru_clock = 0  # milliseconds since the epoch, as of the last `AccessTracker.tick`
        self.limits = EncodingLimits()
        # Directives of redis.conf that data commands look at.
        self.proto_max_bulk_len = 512 * 1024 * 1024
        self.maxmemory = 0
        self._maxmemory_policy = "noeviction"
        # The LZF compressor for strings in RDB files and DUMP payloads.
        self.compress: Compress | None = None
        # Counted since the last save; a command that changes nothing leaves it alone, which is how
        # the server knows whether there is anything to replicate.
        self.dirty = 0
        self.saved_changes = 0  # what was taken from `dirty` by saves
        # A cache of the SCAN indexes, by the id() of their dictionary.
        self.scan_indexes: dict[int, Any] = {}
        self.hits = 0
        self.misses = 0
        self.expired_keys = 0
        self.lazyfreed_objects = 0  # values that Redis would have freed in another thread
        # State of the active expire cycle: the next database, and its statistics for INFO.
        self.next_expiring = 0
        self.expired_stale_fraction = 0.0
        self.expired_time_cap_reached = 0
        # Whether changes are propagated to replicas or the append-only file.
        self.propagating = False
        # A replica never expires a key by itself: it waits for its master's DEL, and meanwhile
        # answers as if the key were gone.
        self.expires_by_itself = True
        # While data is being loaded, no key counts as expired.
        self.loading = False
        # While a master's stream is applied, a key is there until the master deletes it.
        self.obeys_master = False
        # On a writable replica, client writes must not see expired keys.
        self.is_writable_replica = False
        # The (database, key) pairs given a TTL by a replica's own clients, which no master deletes.
        self.replica_expiring_keys: dict[tuple[int, bytes], None] = {}
        # Called with (database, event, key) on a change. The server registers them only while
        # needed.
        self.observers: list[Callable[[Keyspace, bytes, bytes], None]] = []
        # Like an observer, but for changes that do not affect watched keys (`Keyspace.announce`).
        self.on_event: Callable[[Keyspace, bytes, bytes], None] | None = None
        # Called while an expired key still has its value.
        self.before_expire: Callable[[Keyspace, bytes], None] | None = None
        # Called when an expired key is removed, so that a DEL can be propagated.
        self.on_expired: Callable[[Keyspace, bytes], None] | None = None
        # Called when a read finds no key (keymiss).
        self.on_missed: Callable[[Keyspace, bytes], None] | None = None
        # Whether this many more bytes fit under `maxmemory`.
        self.may_allocate: Callable[[int], bool] = lambda _size: True
        # Called before a database is cleared.
        self.before_clear: Callable[[], object] | None = None
        # Called when all keys of one or all databases are deleted at once.
        self.on_flushed: Callable[[], None] | None = None
        # Called after `on_flushed`, for FLUSHALL only.
        self.on_emptied: Callable[[], None] | None = None
        # Keys that blocked clients wait for and that have just received data, in order.
        self.ready: dict[tuple[int, bytes], None] = {}
        self.databases = [Keyspace(self, index) for index in range(databases)]
        self.access_tracker = AccessTracker(self)

    @property
    def maxmemory_policy(self) -> str:
        """The eviction policy, which determines whether LRU or LFU data is tracked."""
        return self._maxmemory_policy

    @maxmemory_policy.setter
    def maxmemory_policy(self, policy: str) -> None:
        self._maxmemory_policy = policy
        self.access_tracker.switch(is_lfu=policy.endswith("lfu"))

    @property
    def must_obey(self) -> bool:
        """Whether commands come from a master or a load, so this node's limits do not apply."""
        return self.obeys_master or self.loading

    def saved(self, changes: int) -> None:
        """Subtract the changes that a save has written to disk from the `dirty` counter."""
        self.dirty -= changes
        self.saved_changes += changes


class ObservedDict(dict[bytes, Any]):
    """A database's values dictionary that calls `on_new` for every key added.

    It slows down every write, so a database uses it only while there is a listener.
    """

    __slots__ = ("database", "on_new")

    def __init__(self, database: Keyspace, on_new: Callable[[Keyspace, bytes], None]) -> None:
        super().__init__(database.values)
        self.database = database
        self.on_new = on_new

    def __setitem__(self, key: bytes, value: Any) -> None:
        is_new = key not in self
        super().__setitem__(key, value)
        if is_new:
            self.on_new(self.database, key)


class CopyOnWrite(Protocol):
    """A snapshot that saves values before they change (`snapshot.py`)."""

    def preserve(self, key: bytes, value: Any) -> None:
        """Save a mutable value that a command is about to use."""


class Keyspace:
    """One numbered database of an engine."""

    __slots__ = (
        "accessed",
        "average_ttl_ms",
        "blocking_keys",
        "engine",
        "expires",
        "index",
        "is_lfu",
        "ledger",
        "snapshots",
        "to_sample",
        "unsettled",
        "values",
    )

    def __init__(self, engine: Engine, index: int) -> None:
        self.engine = engine
        self.index = index
        self.values: dict[bytes, Any] = {}
        self.expires = Expires()
        # Keys with an expiry that the active expire cycle has yet to look at in this round.
        self.to_sample: list[bytes] = []
        self.average_ttl_ms = 0
        # Each key's LRU or LFU data (`access.py`), and a copy of `AccessTracker.is_lfu` for the
        # fast paths.
        self.accessed: dict[bytes, int] = {}
        self.is_lfu = False
        # Keys that may have changed since the ledger measured them, with the time of that use.
        self.unsettled: dict[bytes, int] = {}
        self.ledger = Ledger()
        # How many clients are blocked on each key.
        self.blocking_keys: dict[bytes, int] = {}
        # The snapshots that are being written of these values, or None.
        self.snapshots: tuple[CopyOnWrite, ...] | None = None

    def __len__(self) -> int:
        return len(self.values)

    # -- reading -------------------------------------------------------------------------------

    def lookup(self, key: bytes, to_write: bool = True) -> Any:
        """The value of a key, or None. Use it to write, or where no statistics are kept.

        It counts as one use of the key, so a command calls it as often as Redis looks the key up.
        """
        if key in self.expires and self.expire_if_due(key, to_write=to_write):
            return None
        value = self.values.get(key)
        if value is None:
            return None
        if self.is_lfu:
            self.engine.access_tracker.count(self, key)
        if type(value) is not bytes:  # the caller may change it in place
            self.unsettled[key] = self.engine.lru_clock
            if self.snapshots is not None:
                for snapshot in self.snapshots:
                    snapshot.preserve(key, value)
        elif not self.is_lfu:
            self.accessed[key] = self.engine.lru_clock
        return value

    def count_use(self, key: bytes) -> None:
        """Count one more use of a key that was just looked up, where Redis looks it up again."""
        if self.is_lfu:
            self.engine.access_tracker.count(self, key)

    def peek(self, key: bytes) -> Any:
        """The value of a key, or None, without counting as a use of it (LOOKUP_NOTOUCH)."""
        if key in self.expires and self.expire_if_due(key):
            return None
        return self.values.get(key)

    def peek_read(self, key: bytes) -> Any:
        """Return a key's value or None, counting a hit or miss but not an LRU or LFU access."""
        value = self.peek(key)
        if value is None:
            self.missed(key)
        else:
            self.engine.hits += 1
        return value

    def inspect(self, key: bytes) -> Any:
        """Like `peek_read`, but without a keymiss event, as for OBJECT (LOOKUP_NONOTIFY)."""
        value = self.peek(key)
        if value is None:
            self.engine.misses += 1
        else:
            self.engine.hits += 1
        return value

    def missed(self, key: bytes) -> None:
        """Count a read miss and fire the keymiss callback."""
        engine = self.engine
        engine.misses += 1
        if engine.on_missed is not None:
            engine.on_missed(self, key)

    def lookup_read(self, key: bytes) -> Any:
        """The value of a key, or None, counted as a hit or a miss in `INFO stats`."""
        value = self.lookup(key, False)
        if value is None:
            self.missed(key)
        else:
            self.engine.hits += 1
        return value

    def typed[V](self, key: bytes, kind: type[V]) -> V | None:
        """The value of a key if it is of this type, None if there is none.

        Raises:
            CommandError: WRONGTYPE, when the key holds another type.
        """
        value = self.values.get(key)
        if type(value) is kind and not (self.is_lfu or self.snapshots or key in self.expires):
            self.unsettled[key] = self.engine.lru_clock  # all that `lookup` would do
            return value
        value = self.lookup(key)
        if value is None or type(value) is kind:
            return value
        raise wrong_type()

    def typed_read[V](self, key: bytes, kind: type[V]) -> V | None:
        """Return a key's value or None, counting a hit or miss; WRONGTYPE for another type."""
        value = self.lookup_read(key)
        if value is None or type(value) is kind:
            return value
        raise wrong_type()

    def string(self, key: bytes) -> bytes | bytearray | None:
        """The string at a key, or None; WRONGTYPE for another type."""
        value = self.lookup(key)
        if value is None or type(value) is bytes or type(value) is bytearray:
            return value
        raise wrong_type()

    def string_read(self, key: bytes) -> bytes | bytearray | None:
        """Return a key's string or None, counting a hit or miss; WRONGTYPE for another type."""
        value = self.lookup_read(key)
        if value is None or type(value) is bytes or type(value) is bytearray:
            return value
        raise wrong_type()

    def keys(self) -> Iterator[bytes]:
        """Yield every unexpired key, in insertion order."""
        now = self.engine.now_ms()
        expires = self.expires
        return (key for key in self.values if expires.get(key, now) >= now)

    def exists(self, key: bytes) -> bool:
        """Whether there is such a key now."""
        return self.lookup(key) is not None

    # -- writing -------------------------------------------------------------------------------

    def put(self, key: bytes, value: Any) -> None:
        """Set a key to a value and clear its expiry, as SET does. Report with `changed`.

        An expired key is removed first. Clients blocked on the key are served only if it is new. As
        in Redis, they are not served if the value replaces one of a type that they cannot use.
        """
        is_new = self.lookup(key) is None
        self.signal_deleted(key)
        self.values[key] = value
        if is_new:
            self.signal_ready(key)
        if self.expires:
            self.expires.pop(key, None)

    def list_for_write(self, key: bytes) -> ListValue:
        """The list at a key, made if there is none: clients that wait for it will be served."""
        value = self.typed(key, ListValue)
        if value is None:
            value = self.values[key] = ListValue()
            self.signal_ready(key)
        return value

    def hash_for_write(self, key: bytes) -> HashValue:
        """The hash at a key, made if there is none."""
        value = self.typed(key, HashValue)
        if value is None:
            value = self.values[key] = HashValue()
        return value

    def set_for_write(self, key: bytes) -> SetValue:
        """The set at a key, made if there is none."""
        value = self.typed(key, SetValue)
        if value is None:
            value = self.values[key] = SetValue()
        return value

    def sorted_set_for_write(self, key: bytes) -> SortedSetValue:
        """The sorted set at a key, made if there is none: clients waiting for it will be served."""
        value = self.typed(key, SortedSetValue)
        if value is None:
            value = self.values[key] = SortedSetValue()
            self.signal_ready(key)
        return value

    def remove(self, key: bytes) -> bool:
        """Delete a key and return whether it existed. Report with `changed(key, b"del")`."""
        self.expires.pop(key, None)
        self.signal_deleted(key)
        if self.values.pop(key, None) is None:
            return False
        self.accessed.pop(key, None)
        self.unsettled[key] = self.engine.lru_clock
        return True

    def remove_if_empty(self, key: bytes) -> None:
        """Delete a key whose collection has lost its last element, and report the `del`."""
        value = self.values.get(key)
        if value is not None and type(value) is not bytes and not value:
            self.remove(key)
            self.changed(key, b"del", 0)

    def changed(self, key: bytes, event: bytes, count: int = 1) -> None:
        """Report a change: a keyspace event by name, and how many changes it is for `dirty`."""
        engine = self.engine
        engine.dirty += count
        self.unsettled[key] = engine.lru_clock
        if engine.observers:
            self.notify(key, event)

    def notify(self, key: bytes, event: bytes) -> None:
        """Notify the observers of a change that is already counted."""
        for observer in self.engine.observers:
            observer(self, event, key)

    def announce(self, key: bytes, event: bytes, count: int = 1) -> None:
        """Report a change that has a keyspace event but does not trigger WATCH.

        Redis does this for changes to a stream's consumer groups.
        """
        engine = self.engine
        engine.dirty += count
        if engine.on_event is not None:
            engine.on_event(self, event, key)

    def touched(self, key: bytes, count: int = 1) -> None:
        """Report a change that has no keyspace event; observers get an empty event name."""
        self.changed(key, b"", count)

    def signal_ready(self, key: bytes) -> None:
        """A key received elements: remember it if blocked clients wait for it."""
        if (
            key in self.blocking_keys
            and type_names.get(type(self.values.get(key))) in _BLOCKING_TYPES
        ):
            self.engine.ready[self.index, key] = None

    def signal_deleted(self, key: bytes) -> None:
        """Wake the consumer group readers blocked on a stream about to be removed or replaced."""
        if key in self.blocking_keys and type_names.get(type(self.values.get(key))) == b"stream":
            self.engine.ready[self.index, key] = None

    def clear(self) -> int:
        """Remove every key; return how many there were."""
        count = len(self.values)
        if count and self.engine.before_clear is not None:
            self.engine.before_clear()
        if self.engine.observers:
            for key in list(self.values):
                self.notify(key, REPLACED_EVENT)
        for key in self.blocking_keys:
            self.signal_deleted(key)
        self.values.clear()
        self.engine.scan_indexes.clear()
        self.expires.clear()
        self.accessed.clear()
        self.unsettled.clear()
        self.ledger = Ledger()
        self.to_sample.clear()
        self.average_ttl_ms = 0
        return count

    def swap(self, other: Keyspace) -> None:
        """Exchange the contents of two databases; the clients of each see the other's keys."""
        if self.engine.observers:
            for database in (self, other):
                for key in {**self.values, **other.values}:
                    database.notify(key, REPLACED_EVENT)
        self.values, other.values = other.values, self.values
        for database in (self, other):
            if isinstance(database.values, ObservedDict):
                database.values.database = database
        self.expires, other.expires = other.expires, self.expires
        self.snapshots, other.snapshots = other.snapshots, self.snapshots
        self.accessed, other.accessed = other.accessed, self.accessed
        self.unsettled, other.unsettled = other.unsettled, self.unsettled
        self.ledger, other.ledger = other.ledger, self.ledger
        self.to_sample, other.to_sample = other.to_sample, self.to_sample
        self.average_ttl_ms, other.average_ttl_ms = other.average_ttl_ms, self.average_ttl_ms
        for database in (self, other):
            for key in database.blocking_keys:
                database.signal_ready(key)

    def observe_new_keys(self, on_new: Callable[[Keyspace, bytes], None] | None) -> None:
        """Call `on_new` for every key added from now on; None removes the callback."""
        self.values = dict(self.values) if on_new is None else ObservedDict(self, on_new)

    # -- expiry --------------------------------------------------------------------------------

    def set_expiry(self, key: bytes, at_ms: int) -> None:
        """Let an existing key expire at a time in milliseconds since the epoch."""
        self.expires[key] = at_ms
        if self.engine.is_writable_replica and not self.engine.obeys_master:
            self.engine.replica_expiring_keys[self.index, key] = None

    def expire_if_due(self, key: bytes, *, to_write: bool = False) -> bool:
        """Return whether the key has expired, and if so remove it, except on a replica.

        A writable replica also removes it if a client is about to write to it (`to_write`).
        """
        at = self.expires.get(key)
        engine = self.engine
        if at is None or at >= engine.now_ms() or engine.loading:
            return False
        if engine.obeys_master:
            return False
        if engine.expires_by_itself or (to_write and engine.is_writable_replica):
            self.remove_expired(key)
        return True

    def remove_expired(self, key: bytes) -> None:
        """Remove an expired key and notify the observers and `on_expired`."""
        engine = self.engine
        if engine.before_expire is not None:
            engine.before_expire(self, key)
        self.remove(key)
        engine.expired_keys += 1
        self.changed(key, b"expired", 0)
        if engine.on_expired is not None:
            engine.on_expired(self, key)
