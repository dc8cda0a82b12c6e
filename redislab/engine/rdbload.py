"""Load an RDB file into an engine (`rdbLoadRioWithLoadingCtx` in `src/rdb.c` of Redis 7.0).

Loaded keys fire no keyspace events and wake no blocked clients.
"""

from collections.abc import Callable
from typing import Any

from redislab.engine.keyspace import Engine, Keyspace
from redislab.engine.rdbfastpath import parsers
from redislab.engine.rdbvalues import decode
from redislab.wire.rdb.faults import duplicated_key
from redislab.wire.rdb.opcodes import Type
from redislab.wire.rdb.reader import RdbReader
from redislab.wire.rdb.report import leading_integer

REPLICATION_ID_BYTES = 40
assert not Type.STRING


class RdbLoader:
    """An incremental RDB loader. The time that each `feed` takes depends on the chunk's size.

    Args:
        engine: The engine to load into, which may already have keys.
        keep_expired: Whether to load expired keys too, as a replica or an AOF load does.
        replace: Whether a loaded key may replace an existing one; otherwise that is an error.
        checksum: Whether to verify the checksum (`rdbchecksum`).
        on_library: Called with each function library's source; returns the reason if it fails to
            load, or None. Without it, the sources are collected in `libraries`.
        on_aux: Called with each AUX field.
        on_empty: Called with each key that is skipped because its collection is empty.
        on_expired: Called with each key that is skipped because it has expired.

    Attributes:
        parsers: The parsers for completely buffered values.
        reader: The underlying reader, which has the progress and the bytes after the end.
        expired, empty_keys: The numbers of keys skipped.
        aux_fields: The file's AUX fields.
        libraries: The sources of the function libraries.
    """

    def __init__(
        self,
        engine: Engine,
        *,
        keep_expired: bool,
        replace: bool = False,
        checksum: bool = True,
        on_library: Callable[[bytes], str | None] | None = None,
        on_aux: Callable[[bytes, bytes], None] | None = None,
        on_empty: Callable[[bytes], None] | None = None,
        on_expired: Callable[[Keyspace, bytes], None] | None = None,
    ) -> None:
        self.engine = engine
        engine.access_tracker.tick()  # the cron may not be running yet
        self.expired = self.empty_keys = 0
        self.aux_fields: dict[bytes, bytes] = {}
        self.libraries: list[bytes] = []
        self.parsers = parsers(engine.limits)
        self.reader = RdbReader(self, checksum=checksum, databases=len(engine.databases), bulk=self)
        self._replace = replace
        self._on_library = on_library
        self._on_aux = on_aux
        self._on_empty = on_empty
        self._on_expired = on_expired
        # Keys that expire before this are left out.
        self._oldest_ms = None if keep_expired else engine.now_ms()
        self.select(0)

    def feed(self, data: bytes) -> None:
        """Load more bytes.

        Raises:
            RdbError: The data is corrupt. Keys loaded earlier stay in the engine.
        """
        self.reader.feed(data)

    def finish(self) -> None:
        """Signal the end of the input.

        Raises:
            RdbError: The file is truncated.
        """
        self.reader.finish()

    def abandon(self) -> None:
        """Do nothing, because an unfinished load holds nothing to release."""

    @property
    def loaded(self) -> int:
        """The number of keys loaded."""
        return self.reader.progress.keys - self.expired - self.empty_keys

    @property
    def stream_database(self) -> int:
        """The database that the master's stream was in when the file was made."""
        return max(leading_integer(self.aux_fields.get(b"repl-stream-db", b"0")), 0)

    @property
    def replication(self) -> tuple[str, int] | None:
        """The replication ID and offset of the data, if the file has them."""
        name = self.aux_fields.get(b"repl-id", b"")
        if len(name) != REPLICATION_ID_BYTES:
            return None
        return name.decode("latin-1"), leading_integer(self.aux_fields.get(b"repl-offset", b"-1"))

    # -- reader callbacks ------------------------------------------------------------------------

    def select(self, database: int) -> None:
        """Select the database for the keys that follow."""
        self._database = self.engine.databases[database]

    def key(
        self,
        key: bytes,
        kind: int,
        value: Any,
        expires_ms: int | None = None,
        idle_s: int | None = None,
        frequency: int | None = None,
    ) -> None:
        """Add a key with its value, unless it has expired."""
        database = self._database
        if expires_ms is not None and self._oldest_ms is not None and expires_ms < self._oldest_ms:
            self.expired += 1
            if self._on_expired is not None:
                self._on_expired(database, key)
            return
        values = database.values
        if key in values:
            if not self._replace:
                raise duplicated_key(key, database.index)
            database.remove(key)
        if kind:  # not a string
            value = decode(kind, value, self.engine.limits)
        if type(values) is dict:
            values[key] = value
        else:
            dict.__setitem__(values, key, value)  # bypass the new-key callback
        database.unsettled[key] = self.engine.lru_clock
        if expires_ms is not None:
            database.set_expiry(key, expires_ms)
        if idle_s is not None or frequency is not None:
            self.engine.access_tracker.restore(database, key, idle_s, frequency)

    def add_keys(self, values: dict[bytes, Any], expires: dict[bytes, int]) -> bool:
        """Add many keys with engine values; return False if any of them already exists."""
        database = self._database
        existing = database.values
        if not existing.keys().isdisjoint(values):
            return False
        oldest_ms = self._oldest_ms
        if expires and oldest_ms is not None and min(expires.values()) < oldest_ms:
            for key in [key for key, at_ms in expires.items() if at_ms < oldest_ms]:
                del values[key], expires[key]
                self.expired += 1
                if self._on_expired is not None:
                    self._on_expired(database, key)
        dict.update(existing, values)  # bypass the new-key callback
        database.unsettled.update(dict.fromkeys(values, self.engine.lru_clock))
        for key, at_ms in expires.items():
            database.set_expiry(key, at_ms)
        return True

    def empty(self, key: bytes) -> None:
        """Count a key that is skipped because its collection is empty."""
        self.empty_keys += 1
        if self._on_empty is not None:
            self._on_empty(key)

    def aux(self, name: bytes, value: bytes) -> None:
        """Record an AUX field."""
        self.aux_fields[name.lower()] = value
        if self._on_aux is not None:
            self._on_aux(name, value)

    def resize(self, keys: int, expiring: int) -> None:
        """Ignore the key counts, because nothing needs to be preallocated."""

    def library(self, source: bytes) -> str | None:
        """Load or collect a function library; return the reason if it fails to load."""
        if self._on_library is not None:
            return self._on_library(source)
        self.libraries.append(source)
        return None
