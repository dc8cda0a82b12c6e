"""Load the dataset from the AOF or the RDB file, at startup or on DEBUG RELOAD.

With `appendonly yes` the data comes from the AOF, otherwise from the RDB file. During loading,
commands that need no data are served and all others get LOADING. An unreadable file makes the node
exit, and the files stay unchanged. Follows `loadDataFromDisk` in `src/server.c`,
`loadAppendOnlyFiles` in `src/aof.c` and `rdbLoad` in `src/rdb.c` of Redis 7.0.
"""

from __future__ import annotations

import errno
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

from redislab import unmocked
from redislab.server.exits import ExitError
from redislab.server.persistence.background import SLICE_S, ImageWriter
from redislab.server.persistence.disk import error_text, read_file, remove
from redislab.server.persistence.images import (
    base_image,
    create_loader,
    log_corruption,
    log_load_summary,
)
from redislab.server.persistence.manifest import Manifest, ManifestError, parse
from redislab.server.persistence.replay import Outcome, Replay
from redislab.wire.rdb.faults import ExitMode, RdbError
from redislab.wire.rdb.reader import RdbReader
from redislab.wire.rdb.report import leading_integer

if TYPE_CHECKING:
    from redislab.server.environment import DiskFile
    from redislab.server.node import Node

# The read chunk size; smaller with `key-load-delay`, which applies per key.
_CHUNK_BYTES = 1 << 15
_SLOW_CHUNK_BYTES = 1 << 12


class Loading:
    """The dataset loader of one node, with its progress.

    Attributes:
        running: Whether the dataset is loading.
        started: The Unix time at which loading started, in seconds.
        total_bytes: The number of bytes to load.
        position: The number of bytes loaded so far.
        used_memory: The dataset's memory usage as recorded in the RDB file.
        keys_loaded, keys_expired: The loaded and expired keys of the last RDB file.
        aux_fields: The aux fields of that file.
    """

    def __init__(self, node: Node) -> None:
        self.node = node
        self.running = False
        self.started = 0
        self.total_bytes = self.position = self.used_memory = 0
        self.keys_loaded = self.keys_expired = 0
        self.aux_fields: dict[bytes, bytes] = {}
        self._slice_began = 0.0
        self._starting = False

    @property
    def is_starting(self) -> bool:
        """Whether the node is still loading and opening its files after its start."""
        return self._starting

    # -- startup ----------- -----------------------------------------------------------------------

    async def start_up(self) -> None:
        """Load the dataset, and open the AOF if it is enabled.

        The node stays suspended, except while the data itself is loading.

        Raises:
            ExitError: Loading or opening failed.
        """
        self._starting = True
        await self._load_and_open()
        self._starting = False

    async def _load_and_open(self) -> None:
        """Load the dataset from the AOF or the RDB file, then open the AOF if it is enabled."""
        node = self.node
        self.read_manifest()
        began = node.clock()
        if not node.config.appendonly:
            await self._load_rdb_at_start(began)
            await node.persistence.rewriting.remove_history()
            return
        outcome = await self.load_append_only_file()
        if outcome is Outcome.FAILED:
            raise ExitError(1)
        if outcome is not Outcome.MISSING:
            node.log.notice(f"DB loaded from append only file: {node.clock() - began:.3f} seconds")
        await self._open_append_only_file()
        await node.persistence.rewriting.remove_history()

    def read_manifest(self) -> None:
        """Read the AOF manifest, if it exists.

        Raises:
            ExitError: The manifest is unreadable or invalid.
        """
        node = self.node
        log, rewriting = node.log, node.persistence.rewriting
        rewriting.manifest = Manifest()
        name = f"{node.config.appendfilename}.manifest"
        path = rewriting.path(name)
        if node.environment.disk.size(path) is None:
            log.debug(f"The AOF manifest file {name} doesn't exist")
            return
        try:
            rewriting.manifest = parse(read_file(node.environment.disk, path))
        except OSError as failure:
            log.warning(
                "Fatal error: can't open the AOF manifest file "
                f"{node.config.appenddirname}/{name} for reading: {error_text(failure)}"
            )
            raise ExitError(1) from None
        except ManifestError as error:
            log.warning("\n*** FATAL AOF MANIFEST FILE ERROR ***\n")
            if error.line is not None:
                log.warning(f"Reading the manifest file, at line {error.number}\n")
                log.warning(f">>> '{error.line}'\n")
            log.warning(f"{error}\n")
            raise ExitError(1) from None

    async def _load_rdb_at_start(self, began: float) -> None:
        node = self.node
        try:
            loaded = await self.load_rdb_file()
        except FileNotFoundError:
            return
        except OSError as failure:
            node.log.warning(f"Fatal error loading the DB: {error_text(failure)}. Exiting.")
            raise ExitError(1) from None
        if not loaded:
            reason = os.strerror(errno.EINVAL)
            node.log.warning(f"Fatal error loading the DB: {reason}. Exiting.")
            raise ExitError(1)
        node.log.notice(f"DB loaded from disk: {node.clock() - began:.3f} seconds")
        node.replication.restore(self.aux_fields)

    async def _open_append_only_file(self) -> None:
        """Open the last incremental file, creating it and an initial base if they are missing."""
        node = self.node
        rewriting, disk, config = node.persistence.rewriting, node.environment.disk, node.config
        if not rewriting.make_directory():
            raise ExitError(1)
        manifest = rewriting.manifest
        has_increment = bool(manifest.increments)
        if manifest.base is None and not has_increment:
            manifest = manifest.with_base(
                config.appendfilename, "rdb" if config.aof_use_rdb_preamble else "aof"
            )
            assert manifest.base is not None, "the base was just added"
            await self._make_first_base(manifest.base.name)
        if not has_increment:
            manifest = manifest.with_increment(config.appendfilename)
        name = manifest.increments[-1].name
        path = rewriting.path(name)
        try:
            file = disk.open(path, "append")
        except OSError as failure:
            node.log.warning(f"Can't open the append-only file {name}: {error_text(failure)}")
            raise ExitError(1) from None
        if manifest != rewriting.manifest and not await rewriting.write_manifest(manifest):
            raise ExitError(1)
        aof = node.persistence.aof
        aof.open(file, file.size())
        # After a kill, the existing content may still be only in the page cache. Sync it, so that
        # it is as durable as later writes.
        await aof.sync_now()
        action = "Opening" if has_increment else "Creating"
        node.log.notice(f"{action} AOF incr file {name} on server start")

    async def _make_first_base(self, name: str) -> None:
        """Write the initial AOF base file at startup; exit if that fails."""
        node = self.node
        disk = node.environment.disk
        temporary = node.config.absolute(f"temp-rewriteaof-{node.environment.process_id}.aof")
        image = base_image(node)
        try:
            file = disk.open(temporary, "create")
            try:
                await ImageWriter(node, throttled=False, incremental_fsync=False).write(image, file)
            finally:
                file.close()
            disk.rename(temporary, node.persistence.rewriting.path(name))
        except OSError as failure:
            remove(disk, temporary)
            node.log.warning(f"Write error writing append only file on disk: {error_text(failure)}")
            raise ExitError(1) from None
        finally:
            image.close()
        node.log.notice(f"Creating AOF base file {name} on server start")

    # -- the append-only file ----------------------------------------------------------------------

    async def load_append_only_file(self) -> Outcome:
        """Load the files listed in the manifest.

        Raises:
            ExitError: An RDB base or preamble is corrupt.
        """
        node = self.node
        rewriting, aof = node.persistence.rewriting, node.persistence.aof
        await self._upgrade_legacy_aof()
        files = rewriting.manifest.data_files
        if not files:
            return Outcome.MISSING
        sizes = [self._file_size(file.name) for file in files]
        if None in sizes:
            return Outcome.FAILED
        total = sum(size or 0 for size in sizes)
        if not total:
            return Outcome.EMPTY
        outcome = Outcome.LOADED
        async with self._loading_state(total):
            for number, file in enumerate(files, 1):
                kind = "base" if file is rewriting.manifest.base else "incr"
                outcome = await self._load_aof_file(file.name, kind, is_last=number == len(files))
                if outcome in {Outcome.FAILED, Outcome.MISSING}:
                    return Outcome.FAILED
        aof.size = total
        aof.base_size = (sizes[0] or 0) if rewriting.manifest.base is not None else 0
        return outcome

    async def _load_aof_file(self, name: str, kind: str, *, is_last: bool) -> Outcome:
        node = self.node
        began = node.clock()
        outcome = await Replay(self, name, is_last=is_last).run()
        if outcome is Outcome.LOADED or (outcome is Outcome.TRUNCATED and is_last):
            node.log.notice(
                f"DB loaded from {kind} file {name}: {node.clock() - began:.3f} seconds"
            )
        if outcome is Outcome.TRUNCATED and not is_last:
            node.log.warning("Fatal error: the truncated file is not the last file")
            return Outcome.FAILED
        return outcome

    def _file_size(self, name: str) -> int | None:
        node = self.node
        size = node.environment.disk.size(node.persistence.rewriting.path(name))
        if size is None:
            reason = os.strerror(errno.ENOENT)
            node.log.warning(f"Unable to obtain the AOF file {name} length. stat: {reason}")
        return size

    async def _upgrade_legacy_aof(self) -> None:
        """Move a single-file AOF from before Redis 7.0 into the AOF directory as its base."""
        node = self.node
        config, disk, rewriting = node.config, node.environment.disk, node.persistence.rewriting
        name = config.appendfilename
        if disk.size(config.absolute(name)) is None:
            return
        manifest = rewriting.manifest
        upgrade_interrupted = (
            manifest.base is not None
            and manifest.base.name == name
            and not manifest.increments
            and disk.size(rewriting.path(name)) is None
        )
        if manifest.data_files and not upgrade_interrupted:
            return
        if not rewriting.make_directory():
            raise ExitError(1)
        if not await rewriting.write_manifest(
            Manifest(history=manifest.history).with_legacy_base(name)
        ):
            raise ExitError(1)
        try:
            disk.rename(config.absolute(name), rewriting.path(name))
        except OSError as failure:
            node.log.warning(
                f"Error trying to move the old AOF file {name} into dir {config.appenddirname}: "
                f"{error_text(failure)}"
            )
            raise ExitError(1) from None
        node.log.notice(
            f"Successfully migrated an old-style AOF file ({name}) into the AOF directory "
            f"({config.appenddirname})."
        )

    # -- RDB ---------------------------------------------------------------------------------------

    async def load_rdb_file(self, *, merge: bool = False) -> bool:
        """Load the RDB file; return False for an error that is not fatal by itself.

        Args:
            merge: Whether to replace existing keys.

        Raises:
            OSError: The file cannot be read; FileNotFoundError if it does not exist.
            ExitError: The file is corrupt and the node is starting up.
        """
        node = self.node
        name = node.config.dbfilename
        file = node.environment.disk.open(node.config.absolute(name), "read")
        try:
            async with self._loading_state(file.size()):
                quietly = not self._starting
                reader = await self.read_rdb(file, b"", name, merge=merge, quietly=quietly)
                return reader is not None
        finally:
            file.close()

    async def read_rdb(
        self,
        file: DiskFile,
        piece: bytes,
        name: str,
        *,
        is_base: bool = False,
        merge: bool = False,
        quietly: bool = False,
    ) -> RdbReader | None:
        """Load an RDB snapshot from an open file.

        Args:
            file: The file.
            piece: The bytes already read from the file.
            name: The file name, for the log.
            is_base: Whether the snapshot is part of an AOF, in which case expired keys are kept.
            merge: Whether to replace existing keys.
            quietly: Whether corruption is reported to a requesting client instead of being fatal.

        Returns:
            The reader, positioned after the snapshot; None if the file is rejected.

        Raises:
            ExitError: The snapshot is corrupt.
        """
        node = self.node
        keep_expired = is_base or node.config.replicaof is not None
        rdb_loader = create_loader(node, keep_expired=keep_expired, merge=merge)
        reader = rdb_loader.reader
        self.keys_loaded = self.keys_expired = 0
        try:
            while not reader.done:
                delay_us = node.config.key_load_delay  # CONFIG SET works during loading
                if not piece:
                    piece = file.read(_SLOW_CHUNK_BYTES if delay_us else _CHUNK_BYTES)
                self.position += len(piece)
                before = reader.progress.keys
                rdb_loader.feed(piece) if piece else rdb_loader.finish()
                piece = b""
                await self.tick(delay_us * (reader.progress.keys - before))
        except RdbError as error:
            if quietly:
                for line in error.log_before.splitlines():
                    node.log.warning(line)
                return None
            log_corruption(node, name, rdb_loader, error, self._last_checkpoint(reader))
            if error.exit_mode is ExitMode.REFUSED:
                return None
            raise ExitError(1) from None
        finally:
            self.keys_loaded, self.keys_expired = rdb_loader.loaded, rdb_loader.expired
            self.aux_fields = rdb_loader.aux_fields
            self.used_memory = leading_integer(rdb_loader.aux_fields.get(b"used-mem", b""))
        log_load_summary(node, rdb_loader)
        return reader

    def _last_checkpoint(self, reader: RdbReader) -> int:
        """Return the offset of Redis's last progress update, which happens at fixed intervals."""
        interval = self.node.config.loading_process_events_interval_bytes
        return reader.offset // interval * interval if interval else 0

    # -- progress ----------------------------------------------------------------------------------

    @asynccontextmanager
    async def _loading_state(self, total_bytes: int) -> AsyncIterator[None]:
        """Put the node in the loading state, in which nothing expires or is propagated."""
        node = self.node
        engine = node.engine
        self.running = engine.loading = True
        self.started = int(node.environment.unix_time())
        self.total_bytes, self.position, self.used_memory = total_bytes, 0, 0
        expires, engine.expires_by_itself = engine.expires_by_itself, False
        propagating, engine.propagating = engine.propagating, False
        self._slice_began = node.clock()
        if self._starting:
            node.resume()
        node.refresh()
        try:
            yield
        finally:
            if self._starting:
                node.suspend()
            self.running = engine.loading = False
            engine.expires_by_itself = expires
            engine.propagating = propagating
            node.propagation.sync_dirty()
            node.refresh()

    async def tick(self, delay_us: float = 0.0) -> None:
        """Yield to the event loop if the time slice is used up.

        Args:
            delay_us: Extra microseconds to sleep, for tests.

        Raises:
            ExitError: The node started shutting down in the meantime.
        """
        clock = self.node.clock
        if delay_us > 0:
            await unmocked.asyncio_sleep(delay_us / 1e6)
        elif clock() - self._slice_began >= SLICE_S:
            await unmocked.asyncio_sleep(0)
        else:
            return
        self._slice_began = clock()
        if self.node.stopping:
            raise ExitError(0)
