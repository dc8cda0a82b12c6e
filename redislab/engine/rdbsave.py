"""Save a whole engine as an RDB file (`rdbSaveRio` and `rdbSaveDb` in `src/rdb.c`, Redis 7.0).

The file has the data of the moment at which the save began, however long it takes to write.
"""

from collections.abc import Iterable, Iterator, Mapping

from redislab.engine.keyspace import Engine
from redislab.engine.rdbvalues import encode
from redislab.engine.snapshot import DatabaseSnapshot, Snapshot
from redislab.wire.rdb import writer
from redislab.wire.rdb.libraries import write_library
from redislab.wire.rdb.opcodes import Type
from redislab.wire.rdb.strings import LONG_STRING_BYTES, long_string, make_string_writer


class RdbImage:
    """An RDB file of an engine's data at the time of construction, generated in chunks.

    Args:
        engine: The engine to save.
        aux_fields: The AUX fields about the file and its node, in order.
        libraries: The sources of the function libraries.
        with_data: Whether to include the keys.
        checksum: Whether to end with a checksum (`rdbchecksum`).
    """

    def __init__(
        self,
        engine: Engine,
        aux_fields: Mapping[str, object],
        libraries: Iterable[bytes] = (),
        *,
        with_data: bool = True,
        checksum: bool = True,
    ) -> None:
        self._engine = engine
        self._aux_fields = dict(aux_fields)
        self._libraries = list(libraries)
        self._checksum = checksum
        self._compress = engine.compress  # fixed for the whole save, as in a forked child
        self._write = make_string_writer(engine.compress)
        self._snapshot = Snapshot(engine) if with_data else None

    @property
    def keys_total(self) -> int:
        """The number of keys in the file."""
        return self._snapshot.keys_total if self._snapshot is not None else 0

    @property
    def keys_done(self) -> int:
        """The number of keys written so far."""
        return self._snapshot.keys_done if self._snapshot is not None else 0

    @property
    def copied_bytes(self) -> int:
        """The approximate bytes copied because commands used values during the save."""
        return self._snapshot.copied_bytes if self._snapshot is not None else 0

    def __iter__(self) -> Iterator[bytes]:
        """Yield the file in chunks that take a millisecond or two each. Iterate only once."""
        yield from writer.in_chunks(self._iter_chunks(), checksum=self._checksum)
        self.close()

    def close(self) -> None:
        """Release the snapshot. This is idempotent."""
        if self._snapshot is not None:
            self._snapshot.close()

    def _iter_chunks(self) -> Iterator[bytes]:
        yield writer.header()
        for name, value in self._aux_fields.items():
            yield writer.aux(name.encode(), str(value).encode(), self._write)
        for source in self._libraries:
            yield write_library(source, self._write)
        if self._snapshot is not None:
            for part in self._snapshot.databases:
                yield from self._database_chunks(part)

    def _database_chunks(self, part: DatabaseSnapshot) -> Iterator[bytes]:
        yield writer.database_head(part.database.index, part.keys, part.expiring)
        tracker, policy = self._engine.access_tracker, self._engine.maxmemory_policy
        write = self._write
        idle_s = frequency = None
        saves_access_data = "lru" in policy or "lfu" in policy
        for key, value, expires_ms in part.entries():
            if saves_access_data:
                # Use the current LRU or LFU data rather than the snapshot's; it is only a hint.
                if "lru" in policy:
                    idle_s = tracker.idle_ms(part.database, key) // 1000
                else:
                    frequency = tracker.frequency(part.database, key)
            if type(value) is bytes:
                head = writer.key_head(Type.STRING, key, expires_ms, idle_s, frequency, write)
                if len(value) < LONG_STRING_BYTES:
                    yield head + write(value)
                else:
                    yield head
                    yield from long_string(value, self._compress)
            else:
                kind, body = encode(value, write, self._engine.limits)
                yield writer.key_head(kind, key, expires_ms, idle_s, frequency, write)
                yield from body


def rdb_chunks(
    engine: Engine,
    aux_fields: Mapping[str, object],
    libraries: Iterable[bytes] = (),
    *,
    with_data: bool = True,
    checksum: bool = True,
) -> Iterator[bytes]:
    """Create an `RdbImage` immediately and return an iterator over its chunks."""
    image = RdbImage(engine, aux_fields, libraries, with_data=with_data, checksum=checksum)
    return iter(image)
