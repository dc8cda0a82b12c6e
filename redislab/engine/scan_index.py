"""An index of a dictionary's keys in a stable order, for SCAN and for random sampling.

A Python dictionary can only be iterated from the start. An `Index` holds its keys in buckets by
checksum. A cursor is the checksum to resume from, which stays valid after any change, and drawing a
key from a random bucket takes constant time.

An index costs time and memory, so `index_of` caches only a few. Writes do not update it. Instead,
it catches up on use: a dictionary keeps insertion order, so if the engine has counted n changes
since the last refresh, any new keys are among the last n. Deleted keys are dropped when they are
encountered.
"""

from itertools import islice
from random import Random
from typing import Any
from zlib import crc32

from redislab.engine.keyspace import Engine

MAX_CACHED_INDEXES = 16
INDEXED_KEYS_MIN = 1024  # with fewer keys, random draws use a plain list
KEYS_PER_BUCKET = 4
BUCKETS_PER_KEY_MAX = 10  # buckets that a step visits per requested key
_CHECKSUM_BITS = 32

Keys = dict[bytes, Any]


def index_of(engine: Engine, keys: Keys, *, fresh: bool) -> Index:
    """Return the index of a dictionary's keys, building or refreshing it as needed.

    Args:
        engine: The engine that owns the dictionary.
        keys: The dictionary.
        fresh: Whether the index must include every current key.
    """
    indexes: dict[int, Index] = engine.scan_indexes
    index = indexes.pop(id(keys), None)
    changes = engine.dirty + engine.saved_changes
    if index is None or index.keys is not keys:
        index = Index(keys, changes)
    elif fresh:
        index.refresh(changes)
    # The dictionary lives as long as its index, so there is no other one with this identity.
    indexes[id(keys)] = index
    if len(indexes) > MAX_CACHED_INDEXES:
        del indexes[next(iter(indexes))]
    return index


def draw(engine: Engine, keys: Keys, count: int) -> list[bytes]:
    """Return `count` random keys of a nonempty dictionary, with possible repeats."""
    random = engine.random
    if len(keys) < INDEXED_KEYS_MIN:
        names = list(keys)
        return [names[int(random.random() * len(names))] for _ in range(count)]
    index = index_of(engine, keys, fresh=True)
    return [index.draw(random) for _ in range(count)]


def draw_distinct(engine: Engine, keys: Keys, count: int) -> list[bytes]:
    """Return `count` distinct random keys, or all keys if there are no more than that."""
    if count >= len(keys):
        return list(keys)
    if len(keys) < INDEXED_KEYS_MIN or count > len(keys) // 3:
        return engine.random.sample(list(keys), count)
    index = index_of(engine, keys, fresh=True)
    drawn: dict[bytes, None] = {}
    while len(drawn) < count:
        drawn[index.draw(engine.random)] = None
    return list(drawn)


class Index:
    """The keys of one dictionary in buckets.

    Args:
        keys: the dictionary.
        changes: how many changes the engine has counted so far.
    """

    def __init__(self, keys: Keys, changes: int) -> None:
        self.keys = keys
        self._build(changes)

    def _build(self, changes: int) -> None:
        """Rebuild the buckets, sized for the current number of keys."""
        self._changes, self._count = changes, len(self.keys)
        bits = (len(self.keys) // KEYS_PER_BUCKET).bit_length()
        self._shift = shift = _CHECKSUM_BITS - bits
        self._buckets: list[list[bytes]] = [[] for _ in range(1 << bits)]
        buckets = self._buckets
        for key in self.keys:
            buckets[crc32(key) >> shift].append(key)
        self._longest = max(map(len, buckets))

    def refresh(self, changes: int) -> None:
        """Add the keys that were inserted since the last refresh."""
        new, count = changes - self._changes, len(self.keys)
        is_unexplained = count - self._count > new  # keys were added without counting changes
        is_crowded = count > 4 * KEYS_PER_BUCKET * len(self._buckets)
        is_sparse = len(self._buckets) > max(2 * count, 1)
        if new > count // 2 or is_unexplained or is_crowded or is_sparse:
            self._build(changes)
            return
        self._changes, self._count = changes, count
        for key in islice(reversed(self.keys), new):
            bucket = self._buckets[crc32(key) >> self._shift]
            if key not in bucket:
                bucket.append(key)
                self._longest = max(self._longest, len(bucket))

    def step(self, cursor: int, count: int) -> tuple[int, list[bytes]]:
        """Return the next keys from a cursor, and the next cursor, which is 0 at the end.

        Keys with equal checksums stay together, so there can be a few more than `count`. After many
        deletions there can be fewer, because the number of buckets visited is limited.
        """
        found: list[bytes] = []
        first = cursor >> self._shift
        last = min(first + count * BUCKETS_PER_KEY_MAX, len(self._buckets))
        for position in range(first, last):
            for key in self._sorted(position):
                checksum = crc32(key)
                if checksum < cursor:
                    continue
                if len(found) >= count and checksum != crc32(found[-1]):
                    return checksum, found
                found.append(key)
        return (last << self._shift if last < len(self._buckets) else 0), found

    def _sorted(self, position: int) -> list[bytes]:
        """The keys of a bucket by their checksum, without those that are gone."""
        bucket = [key for key in self._buckets[position] if key in self.keys]
        bucket.sort(key=_sort_key)
        self._buckets[position] = bucket
        return bucket

    def draw(self, random: Random) -> bytes:
        """A key at random, each as likely as any other; there is at least one."""
        buckets = self._buckets
        while True:
            bucket = buckets[int(random.random() * len(buckets))]
            position = int(random.random() * self._longest)
            if position >= len(bucket):
                continue
            if bucket[position] in self.keys:
                return bucket[position]
            del bucket[position]


def _sort_key(key: bytes) -> tuple[int, bytes]:
    return crc32(key), key
