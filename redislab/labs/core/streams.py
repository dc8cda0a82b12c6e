"""Check that replicas receive the write stream, which a link that is up does not prove.

After a diskless sync, Redis holds the stream until the replica acknowledges. It misses the first
ACK if its fork child hasn't exited yet. Then the replica is listed as online, but gets nothing for
a second.
"""

from collections.abc import Iterable
from contextlib import suppress
from typing import Any

import redis


class StreamProbe:
    """Puts a marker into each master's replication stream, and looks for it on the replicas."""

    def __init__(self) -> None:
        self._markers: dict[str, int] = {}  # the offset after the marker, by replication ID

    def has_arrived(self, servers: Iterable[redis.Redis]) -> bool:
        """Return whether every replica among these servers has received its master's marker.

        Raises:
            redis.RedisError: A server does not respond.
        """
        replicas = []
        for server in servers:
            info = _replication_info(server)
            if info["role"] != "master":
                replicas.append(server)
            elif info["connected_slaves"] and info["master_replid"] not in self._markers:
                self._mark(server, info["connected_slaves"])
        return all(map(self._has_marker, replicas))

    def _mark(self, master: Any, replicas: int) -> None:
        # A WAIT that blocks puts REPLCONF GETACK into the stream, and touches no key.
        with suppress(redis.ResponseError):  # the configuration may have disabled the command
            master.execute_command("WAIT", replicas + 1, 1)
        info = _replication_info(master)
        self._markers[info["master_replid"]] = info["master_repl_offset"]

    def _has_marker(self, replica: redis.Redis) -> bool:
        info = _replication_info(replica)
        marker = self._markers.get(info["master_replid"])
        return marker is not None and info["master_repl_offset"] >= marker


def _replication_info(server: Any) -> Any:
    return server.info("replication")
