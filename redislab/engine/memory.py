"""MEMORY USAGE, and the total memory of an engine's databases.

The figures are those that Redis 7.0 would show for the same data (`footprint.py`). Python's actual
memory use appears only in the process figures of INFO.
"""

from typing import Any

from redislab.engine import fake
from redislab.engine.arguments import parse_int
from redislab.engine.errors import syntax_error
from redislab.engine.footprint import key_bytes, sampled_key_bytes, weigh
from redislab.engine.keyspace import Engine
from redislab.engine.sizes import LIST_NODE_BYTES, allocated
from redislab.engine.table import Caller, Reply, command
from redislab.engine.values import HashValue, ListValue, SetValue, SortedSetValue
from redislab.wire.resp import NULL, integer

__all__ = ["MemoryMeter", "allocated", "free_effort", "key_bytes"]

DEFAULT_SAMPLES = 5
KEYS_MEASURED_PER_STEP = 1000  # measuring this many keys takes about a millisecond


@command("memory|usage")
def memory_usage(c: Caller, args: list[bytes]) -> Reply:
    """MEMORY USAGE key [SAMPLES count]: bytes for a key and its value, 0 samples for all."""
    samples = DEFAULT_SAMPLES
    words = iter(args[3:])
    for word in words:
        value = next(words, None)
        if word.lower() != b"samples" or value is None:
            raise syntax_error()
        samples = parse_int(value)
        if samples < 0:
            raise syntax_error()
    held = c.db.values.get(args[2])
    if held is None:
        return NULL[c.resp]
    return integer(sampled_key_bytes(args[2], held, samples))


class MemoryMeter:
    """Adds up the running counts of all databases of an engine (`ledger.py`)."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def measure(self) -> int:
        """Bytes that Redis would use for the data, its keys and its tables."""
        total = 0
        for db in self._engine.databases:
            if db.unsettled:
                db.ledger.settle(db)
            total += db.ledger.total
        return total

    def catch_up(self, keys: int = KEYS_MEASURED_PER_STEP) -> bool:
        """Measure up to `keys` changed keys per database; return whether there were any."""
        behind = [db for db in self._engine.databases if db.unsettled]
        for db in behind:
            # Deleted keys must not pile up, so no more stay unsettled than there are keys.
            step = max(keys, len(db.unsettled) - len(db))
            db.ledger.settle(db, step)
        return bool(behind)

    @property
    def settled(self) -> int:
        """The total as of the last measurement, which may lag behind recent changes."""
        return sum([db.ledger.total for db in self._engine.databases])

    @property
    def is_exact(self) -> bool:
        """Whether the count has caught up with every change."""
        return not any(db.unsettled for db in self._engine.databases)


def free_effort(value: Any) -> int:
    """Estimate the number of allocations in a value (`lazyfreeGetFreeEffort` in `lazyfree.c`)."""
    kind = type(value)
    if kind is ListValue:
        return min(weigh(value, DEFAULT_SAMPLES) // LIST_NODE_BYTES + 1, len(value))
    if kind is HashValue or kind is SortedSetValue:
        return 1 if value.packed else len(value)
    if kind is SetValue:
        return 1 if value.integers else len(value)
    if kind is bytes or kind is bytearray:
        return 1
    groups = list(fake.groups(value).values())
    return fake.node_count(value) + (len(groups) * (1 + len(groups[0].pending)) if groups else 0)
