"""Replication: create the RDB snapshot for a full sync, and load the one received from a master."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from redislab.engine.errors import CommandError
from redislab.engine.rdbload import RdbLoader
from redislab.engine.rdbsave import RdbImage
from redislab.server.persistence.images import log_load_summary
from redislab.wire.rdb import report
from redislab.wire.rdb.faults import bad_library

if TYPE_CHECKING:
    from redislab.engine.keyspace import Keyspace
    from redislab.server.node import Node


def take_image(node: Node, aux_fields: Mapping[str, object], excluded: frozenset[str]) -> RdbImage:
    """Return a point-in-time RDB snapshot of the node's data.

    Args:
        node: The node.
        aux_fields: RDB aux fields with the replication ID and offset of the data.
        excluded: The parts to leave out: "data", "functions".
    """
    return RdbImage(
        node.engine,
        node.rdb_aux_fields() | dict(aux_fields) | {"aof-base": 0},
        () if "functions" in excluded else node.scripts.libraries.sources(),
        with_data="data" not in excluded,
        checksum=node.config.rdbchecksum,
    )


class Loader:
    """Loads an RDB file into a separate engine, leaving the node's data untouched."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._loader = RdbLoader(
            node.new_engine(),
            keep_expired=True,
            checksum=node.config.rdbchecksum,
            on_aux=self._log_aux_field,
        )

    def _log_aux_field(self, name: bytes, value: bytes) -> None:
        line = report.aux_line(name, value, int(self._node.environment.unix_time()))
        if line is not None:
            self._node.log.notice(line)

    def feed(self, data: bytes) -> None:
        """Parse the next chunk of the file.

        Raises:
            RdbError: The data is corrupt.
        """
        self._loader.feed(data)

    def finish(self) -> None:
        """Signal the end of the input.

        Raises:
            RdbError: The file is truncated.
        """
        self._loader.finish()
        log_load_summary(self._node, self._loader)

    def abort(self) -> None:
        """Abandon a file that will not be completed."""
        self._loader.abandon()

    @property
    def loaded(self) -> int:
        """The number of keys loaded so far."""
        return self._loader.loaded

    @property
    def done(self) -> bool:
        """Whether the end of the file was read."""
        return self._loader.reader.done

    @property
    def rest(self) -> bytes:
        """The bytes received after the end of the file."""
        return self._loader.reader.rest

    @property
    def stream_database(self) -> int:
        """The database selected at the start of the stream that follows the RDB file."""
        found = self._loader.stream_database
        return found if found < len(self._node.engine.databases) else 0

    def swap_in(self) -> Sequence[Keyspace]:
        """Replace the node's data with the loaded data.

        Returns:
            The node's previous databases.

        Raises:
            RdbError: A function library failed to load; the node is unchanged.
        """
        libraries = self._node.scripts.libraries
        try:
            libraries.restore(self._loader.libraries, policy="flush", limited=False)
        except CommandError as failed:
            raise bad_library(failed.message.removeprefix("ERR ")) from None
        self._node.adopt(self._loader.engine)
        return self._loader.engine.databases
