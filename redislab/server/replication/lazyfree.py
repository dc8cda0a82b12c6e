"""Lazily free the old data set after a full sync has replaced it.

Freeing a large data set is slow. With `replica-lazy-flush`, and always after a diskless load with
`repl-diskless-load swapdb`, it is done incrementally on the event loop. Redis uses a background
thread instead (`emptyDbAsync` in `src/lazyfree.c` of Redis 7.0).
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from redislab import unmocked

if TYPE_CHECKING:
    from redislab.engine.keyspace import Keyspace
    from redislab.server.node import Node

# Limits of one slice of work: how long it may block the event loop, and how many keys it frees.
_SLICE_SECONDS = 0.001
_SLICE_KEYS = 1000
_KEYS_PER_CLOCK_CHECK = 50


async def free_databases(node: Node, databases: Sequence[Keyspace]) -> None:
    """Incrementally free the contents of databases that the node no longer uses."""
    stats = node.stats
    for database in databases:
        values, keys = database.values, len(database.values)
        stats.lazyfree_pending_objects += keys
        while values:
            deadline = node.clock() + _SLICE_SECONDS
            for freed in range(1, min(_SLICE_KEYS, len(values)) + 1):
                values.popitem()
                if freed % _KEYS_PER_CLOCK_CHECK == 0 and node.clock() >= deadline:
                    break
            await unmocked.asyncio_sleep(0)
        stats.lazyfree_pending_objects -= keys
        stats.lazyfreed_objects += keys
