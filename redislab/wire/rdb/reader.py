"""Read a whole RDB file incrementally (`rdbLoadRio` in `src/rdb.c` of Redis 7.0).

A file is a header with the version, then opcodes and keys in any order, then the end opcode and the
checksum of everything before it. Each item goes to a `Sink` as soon as it is read, so neither the
file nor its data is held in memory twice. To limit how long one `RdbReader.feed` call takes, pass
it a smaller chunk.
"""

import re
from typing import Any, Protocol

from redislab.wire.rdb.fastpath import BulkSink, read_keys
from redislab.wire.rdb.faults import (
    RdbError,
    UnsupportedError,
    bad_library,
    bad_module_aux,
    log_text,
    module_aux,
    no_signature,
    unknown_database,
    unknown_type,
    unknown_version,
    wrong_checksum,
)
from redislab.wire.rdb.feed import Feed, Parsing
from redislab.wire.rdb.libraries import read_library
from redislab.wire.rdb.objects import read_object
from redislab.wire.rdb.opcodes import (
    ALL_TYPES,
    CHECKSUM_BYTES,
    FIRST_OPCODE,
    FIRST_VERSION_WITH_CHECKSUM,
    HEADER_BYTES,
    MAGIC,
    MODULE_UINT,
    NEWEST_VERSION,
    TYPES,
    VALKEY_MAGIC,
    VALKEY_VERSIONS,
    VERSION,
    Opcode,
    Type,
)
from redislab.wire.rdb.strings import read_byte, read_fixed, read_length, read_string


class Sink(Protocol):
    """The receiver of a file's contents, in file order. It may raise RdbError to stop the load."""

    def select(self, database: int) -> None:
        """Select the database for the keys that follow."""

    def key(
        self,
        key: bytes,
        kind: int,
        value: Any,
        expires_ms: int | None = None,
        idle_s: int | None = None,
        frequency: int | None = None,
    ) -> None:
        """Receive a key and its value.

        Args:
            key: The key.
            kind: The value's RDB type, which identifies its encoding.
            value: The value, as described in `objects.py`.
            expires_ms: The expiry time in milliseconds since the epoch.
            idle_s: The LRU idle time in seconds.
            frequency: The LFU counter, from 0 to 255.
        """

    def empty(self, key: bytes) -> None:
        """Receive a key whose collection is empty, which Redis skips."""

    def aux(self, name: bytes, value: bytes) -> None:
        """Receive an AUX field: metadata about the file or the node that wrote it."""

    def resize(self, keys: int, expiring: int) -> None:
        """Receive the database's number of keys, and the number of keys with an expiry."""

    def library(self, source: bytes) -> str | None:
        """Receive a function library's source; return the reason if it fails to load."""


class Progress:
    """A reader's progress, as `redis-check-rdb` reports it.

    Attributes:
        doing: The current parsing stage.
        key: The key whose value is being read, or None.
        kind: That value's type; 0 before the first key and -1 after a key.
        keys: The number of keys read.
        expiring: The number of those keys that have an expiry.
        messages: The checker's informational lines, each with its offset.
    """

    def __init__(self) -> None:
        self.doing = "start"
        self.key: bytes | None = None
        self.kind = 0
        self.keys = 0
        self.expiring = 0
        self.messages: list[tuple[int, str]] = []


class RdbReader:
    """An incremental reader for an RDB file.

    Args:
        sink: The receiver of the file's contents.
        checksum: Whether to verify the checksum (`rdbchecksum`).
        databases: The number of databases, or None to accept any.
        bulk: Receives keys in batches where possible, which is faster than one call per key.

    Attributes:
        done: Whether the end of the file has been read.
        version: The RDB version, once it is known.
        unchecked: Whether the file was written without a checksum.
    """

    def __init__(
        self,
        sink: Sink,
        *,
        checksum: bool = True,
        databases: int | None = None,
        bulk: BulkSink | None = None,
    ) -> None:
        self.progress = Progress()
        self.done = False
        self.version = 0
        self.unchecked = False
        self._sink = sink
        self._databases = databases
        self._bulk = bulk
        self._bulk_resume_offset = 0  # `bulk` is not tried again before this offset
        self._feed = Feed(checksum=checksum)
        self._parsing = self._parse_file()
        next(self._parsing)

    @property
    def offset(self) -> int:
        """The number of bytes read."""
        return self._feed.offset

    @property
    def rest(self) -> bytes:
        """The bytes after the end of the RDB data, such as the tail of an append-only file."""
        return self._feed.rest()

    def feed(self, data: bytes) -> None:
        """Parse more bytes.

        Raises:
            RdbError: The data is corrupt. The reader is unusable afterward.
        """
        if self._feed.add(data) and not self.done:
            self._advance()

    def finish(self) -> None:
        """Signal the end of the input.

        Raises:
            RdbError: The file is truncated.
        """
        self._feed.ended = True
        if not self.done:
            self._advance()

    def _advance(self) -> None:
        """Resume the parser until it needs more bytes or is done; add the offset to any error."""
        try:
            next(self._parsing)
        except StopIteration:
            self.done = True
        except RdbError as error:
            if error.offset < 0:
                error.offset = self._feed.offset
                if error.at >= 0:
                    error.offset += error.at - self._feed.at
            raise

    # -- the parser ------------------------------------------------------------------------------

    def _parse_file(self) -> Parsing[None]:
        feed, progress, bulk = self._feed, self.progress, self._bulk
        yield
        header = yield from feed.step(_read_header)
        self.version = _parse_version(header)
        expires_ms = idle_s = frequency = None
        while True:
            if bulk is not None and expires_ms is idle_s is frequency is None:
                self._read_buffered_keys(bulk)
            progress.doing = "read-type"
            opcode = yield from feed.step(read_byte)
            match opcode:
                case Opcode.EXPIRES_MS | Opcode.EXPIRES_S:
                    progress.doing = "read-expire"
                    parse = _read_expiry_ms if opcode == Opcode.EXPIRES_MS else _read_expiry_seconds
                    expires_ms = yield from feed.step(parse)
                case Opcode.IDLE:
                    idle_s = yield from feed.step(read_length)
                case Opcode.FREQUENCY:
                    frequency = yield from feed.step(read_byte)
                case Opcode.END:
                    break
                case Opcode.SLOT_INFO if self.version > VERSION:
                    for _ in range(3):  # the slot, its key count, and its count of expiring keys
                        yield from feed.step(read_length)
                case _ if opcode >= Opcode.FUNCTION_2:
                    yield from self._read_other(opcode)
                case _:
                    yield from self._read_key(opcode, expires_ms, idle_s, frequency)
                    expires_ms = idle_s = frequency = None
        if self.version >= FIRST_VERSION_WITH_CHECKSUM:
            yield from self._verify_checksum()

    def _read_buffered_keys(self, bulk: BulkSink) -> None:
        """Read consecutive, completely buffered keys on the fast path.

        This never waits and handles most keys. `_read_key` handles the rest, including corrupt
        ones.
        """
        feed, progress = self._feed, self.progress
        if feed.offset < self._bulk_resume_offset:
            return
        values, expires, end = read_keys(feed.data, feed.at, bulk.parsers)
        if not values:
            return
        keys, expiring = len(values), len(expires)
        if not bulk.add_keys(values, expires):
            self._bulk_resume_offset = feed.offset + end - feed.at
            return
        feed.at = end
        progress.keys += keys
        progress.expiring += expiring
        progress.kind = -1

    def _read_key(
        self, kind: int, expires_ms: int | None, idle_s: int | None, frequency: int | None
    ) -> Parsing[None]:
        feed, progress = self._feed, self.progress
        if kind not in TYPES and (self.version <= VERSION or kind >= FIRST_OPCODE):
            raise unknown_type(kind)
        progress.doing, progress.kind = "read-key", kind
        key = yield from feed.step(read_string)
        progress.doing, progress.key = "read-object-value", key
        progress.keys += 1
        if kind not in ALL_TYPES:
            raise UnsupportedError(f"its type, {kind}, is newer than this server", key)
        try:
            value = yield from read_object(feed, kind)
        except UnsupportedError as error:
            raise UnsupportedError(error.detail, key) from None
        progress.key, progress.kind = None, -1
        if expires_ms is not None:
            progress.expiring += 1
        if value or kind == Type.STRING:
            self._sink.key(key, kind, value, expires_ms, idle_s, frequency)
        else:
            self._sink.empty(key)

    def _read_other(self, opcode: int) -> Parsing[None]:
        """Read an item that is neither a key nor an attribute of the next key."""
        feed, progress, sink = self._feed, self.progress, self._sink
        if opcode == Opcode.SELECT_DB:
            progress.doing = "read-len"
            database = yield from feed.step(read_length)
            progress.messages.append((feed.offset, f"Selecting DB ID {database}"))
            if self._databases is not None and database >= self._databases:
                raise unknown_database(self._databases)
            sink.select(database)
        elif opcode == Opcode.RESIZE_DB:
            progress.doing = "read-len"
            keys = yield from feed.step(read_length)
            expiring = yield from feed.step(read_length)
            sink.resize(keys, expiring)
        elif opcode == Opcode.AUX:
            progress.doing = "read-aux"
            name = yield from feed.step(read_string)
            value = yield from feed.step(read_string)
            progress.messages.append(
                (feed.offset, f"AUX FIELD {log_text(name)} = '{log_text(value)}'")
            )
            sink.aux(name, value)
        elif opcode == Opcode.MODULE_AUX:
            progress.doing = "read-module-aux"
            module = yield from feed.step(read_length)
            when_opcode = yield from feed.step(read_length)
            yield from feed.step(read_length)
            raise module_aux(module) if when_opcode == MODULE_UINT else bad_module_aux()
        else:
            progress.doing = "read-functions"
            try:
                source = yield from read_library(feed, opcode)
            except RdbError as error:
                raise bad_library(error.reason, truncated=error.truncated) from None
            problem = sink.library(source)
            if problem is not None:
                raise bad_library(problem)

    def _verify_checksum(self) -> Parsing[None]:
        """Compare the computed checksum with the one stored in the file."""
        computed = self._feed.checksum()
        self.progress.doing = "check-sum"
        found = yield from self._feed.step(_read_checksum)
        self.unchecked = not found
        if found and computed not in {None, found}:
            raise wrong_checksum(computed or 0, found)


def _read_header(data: bytes, at: int) -> tuple[bytes, int]:
    return read_fixed(data, at, HEADER_BYTES)


def _parse_version(header: bytes) -> int:
    """Return the RDB version in a header.

    Raises:
        RdbError: The signature is wrong or the version is unsupported.
    """
    is_valkey = header.startswith(VALKEY_MAGIC)
    if not is_valkey and not header.startswith(MAGIC):
        raise no_signature()
    magic, known = (
        (VALKEY_MAGIC, VALKEY_VERSIONS) if is_valkey else (MAGIC, range(1, NEWEST_VERSION + 1))
    )
    digits = re.match(rb"[ \t\n\v\f\r]*([+-]?\d+)", header[len(magic) :])
    version = 0 if digits is None else int(digits[1])
    if version not in known:
        raise unknown_version(version)
    return version


def _read_expiry_ms(data: bytes, at: int) -> tuple[int, int]:
    digits, end = read_fixed(data, at, 8)
    return int.from_bytes(digits, "little", signed=True), end


def _read_expiry_seconds(data: bytes, at: int) -> tuple[int, int]:
    digits, end = read_fixed(data, at, 4)
    return 1000 * int.from_bytes(digits, "little", signed=True), end


def _read_checksum(data: bytes, at: int) -> tuple[int, int]:
    digits, end = read_fixed(data, at, CHECKSUM_BYTES)
    return int.from_bytes(digits, "little"), end
