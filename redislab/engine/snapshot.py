"""Copy-on-write snapshots of an engine's data, which are saved while commands keep running.

Redis forks for this. Here a snapshot starts as a shallow copy of the dictionary of values, and a
key's old expiry time is saved when it changes (`expires.py`). Plain strings are immutable. Any
other value is copied the first time a command looks it up (`Keyspace.lookup`), because the command
may change it in place, or when it is handed to the writer, because writing may take a while. So the
engine pauses briefly at the start, and afterward at most for the shallow copy of one value.
"""

from collections.abc import Iterator
from typing import Any, NamedTuple

from redislab.engine import fake
from redislab.engine.keyspace import Engine, Keyspace
from redislab.engine.values import HashValue, ListValue, SetValue, SortedSetValue


class SavedKey(NamedTuple):
    """A key with its value and expiry at the time of the snapshot.

    The value is a private copy of an engine value, suitable only for reading from start to end.
    """

    key: bytes
    value: Any
    expires_ms: int | None


class DatabaseSnapshot:
    """One database of a snapshot.

    Attributes:
        database: The live database, which may have changed since.
        keys, expiring: The number of keys in the snapshot, and the number with an expiry.
    """

    __slots__ = ("_expires", "_stats", "_values", "database", "expiring", "keys")

    def __init__(self, database: Keyspace, stats: SnapshotStats) -> None:
        self.database = database
        self._values = dict(database.values)
        self._expires = database.expires.snapshot()
        self.keys, self.expiring = len(self._values), self._expires.count
        self._stats = stats

    def preserve(self, key: bytes, value: Any) -> None:
        """Copy a value that may be about to change, if it has not been written yet."""
        if value is not None and self._values.get(key) is value:
            self._values[key] = _Preserved(frozen(value))
            self._stats.count_copy(value)

    def entries(self) -> Iterator[SavedKey]:
        """Yield every key in insertion order. Iterate only once."""
        values, expires = self._values, self._expires
        for key in values:
            value = values[key]
            values[key] = None  # it no longer needs to be preserved
            value = value.value if type(value) is _Preserved else frozen(value)
            yield SavedKey(key, value, expires.get(key))
            self._stats.keys_done += 1
        values.clear()
        self.close()

    def close(self) -> None:
        """Stop tracking changes to expiry times. This is idempotent."""
        self._expires.close()


class _Preserved:
    """A value that was copied before the writer reached it."""

    __slots__ = ("value",)

    def __init__(self, value: Any) -> None:
        self.value = value


class SnapshotStats:
    """A snapshot's progress and copy-on-write volume.

    Attributes:
        keys_done: The number of keys yielded so far.
        size: The approximate bytes copied because commands used values.
    """

    __slots__ = ("keys_done", "size")

    def __init__(self) -> None:
        self.keys_done = self.size = 0

    def count_copy(self, value: Any) -> None:
        """Count a shallow copy of a value, in which only the element references are new."""
        self.size += len(value) * (1 if type(value) is bytearray else 8)


class Snapshot:
    """A point-in-time view of an engine's data.

    Release it with `close`. Until then, every mutable value is copied on its first use.

    Attributes:
        databases: The snapshots of the nonempty databases.
        keys_total: The total number of keys.
    """

    def __init__(self, engine: Engine) -> None:
        self._engine = engine
        self._stats = SnapshotStats()
        self.databases = [
            DatabaseSnapshot(database, self._stats)
            for database in engine.databases
            if database.values
        ]
        self.keys_total = sum(part.keys for part in self.databases)
        for part in self.databases:
            part.database.snapshots = (*(part.database.snapshots or ()), part)

    @property
    def keys_done(self) -> int:
        """The number of keys yielded so far."""
        return self._stats.keys_done

    @property
    def copied_bytes(self) -> int:
        """The approximate bytes copied because commands used values."""
        return self._stats.size

    def close(self) -> None:
        """Release the snapshot. This is idempotent."""
        for part in self.databases:
            part.close()
        own_ids, self.databases = set(map(id, self.databases)), []
        for database in self._engine.databases if own_ids else ():
            remaining = tuple(part for part in database.snapshots or () if id(part) not in own_ids)
            database.snapshots = remaining or None

    def __del__(self) -> None:
        self.close()


def frozen(value: Any) -> Any:
    """Return a private copy of a value, or the value itself if it is immutable."""
    kind = type(value)
    if kind is bytes:
        return value
    if kind is bytearray:
        return bytes(value)
    if kind is HashValue:
        pairs = HashValue(value)
        pairs.packed = value.packed
        return pairs
    if kind is ListValue:
        return ListValue(value)
    if kind is SetValue:
        return value.copy()
    if kind is SortedSetValue:
        members = SortedSetValue()
        members.packed = value.packed
        members.scores = value.scores.copy()
        members.order = list(value.order)  # quicker than a SortedList, and as good to read
        return members
    return fake.duplicate(value)
