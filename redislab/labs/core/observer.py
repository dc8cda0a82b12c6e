"""`Observer`: a lab's own connections to its nodes, from a host that no fault affects."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, cast
from weakref import proxy

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.labs.core.faults.counts import Progress
from redislab.labs.core.snapshot import NodeSnapshot, node_snapshot
from redislab.labs.core.stored_keys import StoredKey, key_in_memory, query_key
from redislab.worlds.base import OBSERVER, NodeHandle

if TYPE_CHECKING:
    from redislab.labs.lab import Lab

QUERY_TIMEOUT_SECONDS = 1.0


class Observer:
    """Queries a lab's nodes over the Redis protocol.

    Attributes:
        clients: The client for each node that it has queried.
        sections: The INFO sections to request; empty means all.
        paused_until: The end of each node's known CLIENT PAUSE. Until then, a query would time out.
    """

    def __init__(self, lab: Lab) -> None:
        self._lab: Lab = proxy(lab)
        self.clients: dict[str, redis.Redis] = {}
        self.sections: tuple[str, ...] = ()
        self.paused_until: dict[str, float] = {}

    def client(self, name: str) -> redis.Redis:
        """Return the cached client for a node. It decodes replies, and never retries."""
        self._lab.backend.check_idle()  # an open connection would block the loop until its timeout
        if name not in self.clients:
            self.clients[name] = self._connect(name, password=self._lab._password_of(name))
        return self.clients[name]

    def note_pause(self, name: str, seconds: float) -> None:
        """Take note that a node has just begun a CLIENT PAUSE."""
        self.paused_until[name] = self._lab.now + seconds

    def is_paused(self, name: str) -> bool:
        """Return whether a node is known to be in a CLIENT PAUSE."""
        return self._lab.now < self.paused_until.get(name, 0.0)

    def info(self, name: str) -> Mapping[str, Any] | None:
        """Return a node's INFO fields, or None if it does not respond."""
        if self._lab.backend.state(name) != "running" or self.is_paused(name):
            return None
        client = self.client(name)
        # The pooled connection may predate a restart of the node, so retry once.
        for _ in range(2):
            try:
                return cast("Mapping[str, Any]", client.info(*self.sections))
            except redis.ConnectionError:
                client.connection_pool.disconnect()
            except redis.RedisError:
                client.connection_pool.disconnect()
                return None
        return None

    def snapshot(self, handle: NodeHandle) -> NodeSnapshot:
        """Return a node's state and its INFO."""
        info = self.info(handle.name)
        state = self._lab.backend.state(handle.name)
        return node_snapshot(handle.name, handle.host, handle.port, state, info)

    def values(self, name: str, keys: Sequence[str]) -> list[str | None] | None:
        """Return the strings at some keys of a node, or None if it does not answer.

        In `sim` they come from the node's memory, because a query would take lab time.
        """
        world: Any = self._lab.backend
        if self._lab.world == "sim":
            node = world.running(name)
            if node is None:
                return None
            stored = map(node.engine.databases[0].values.get, map(str.encode, keys))
            return [
                each.decode(errors="replace") if isinstance(each, bytes | bytearray) else None
                for each in stored
            ]
        pipeline = self.client(name).pipeline(transaction=False)  # a cluster refuses MGET
        for key in keys:
            pipeline.get(key)
        try:
            return cast("list[str | None]", pipeline.execute())
        except redis.RedisError, UnicodeDecodeError:
            return None

    def stored_keys(self, name: str, keys: Sequence[str]) -> list[StoredKey | None]:
        """Return a server's own copy of each key, or None for each if it does not answer.

        In `sim` they come from the node's memory, because a query would take lab time.
        """
        world: Any = self._lab.backend
        if world.state(name) != "running" or self.is_paused(name):
            return [None] * len(keys)
        if self._lab.world == "sim":
            return [key_in_memory(world.running(name).engine, key) for key in keys]
        client = self.client(name)
        try:
            return [query_key(client, key) for key in keys]
        except redis.RedisError:
            client.connection_pool.disconnect()
            return [None] * len(keys)

    def progress(self, name: str) -> Progress | None:
        """Return how much a server has written, or None if it does not answer.

        In `sim` it comes from the node's memory, because a query would take lab time.
        """
        world: Any = self._lab.backend
        if self._lab.world == "sim":
            if (node := world.running(name)) is None:
                return None
            saves, offset = node.persistence.saving.saves, node.replication.history.offset
            return Progress(node.engine.dirty, saves, offset)
        if not (info := self.info(name)):
            return None
        saves = info.get("rdb_saves", info["rdb_last_save_time"])  # Redis 6.2 has only the time
        return Progress(info["rdb_changes_since_last_save"], saves, info["master_repl_offset"])

    def send_to_each(self, nodes: Iterable[NodeHandle], *commands: Sequence[object]) -> list[str]:
        """Send commands to nodes, past all network faults; return those that did not answer."""
        missed = []
        for name in (each.name for each in nodes):
            # Fetching INFO also replaces a connection that predates a restart.
            if self.info(name) is None:
                missed.append(name)
                continue
            client: Any = self.client(name)
            for command in commands:
                client.execute_command(*command)
        return missed

    def _connect(self, name: str, **options: Any) -> redis.Redis:
        return self._lab.backend.client(
            name,
            OBSERVER,
            socket_timeout=QUERY_TIMEOUT_SECONDS,
            retry=Retry(NoBackoff(), 0),
            decode_responses=True,
            **options,
        )
