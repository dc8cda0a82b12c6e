"""Count the memory of a keyspace from scratch, to check the running count against."""

from redislab.engine.footprint import sampled_key_bytes
from redislab.engine.keyspace import Engine
from redislab.engine.sizes import DICT_ENTRY_BYTES, table_bytes


def recount(engine: Engine) -> int:
    """Look at every element of every key, as MEMORY USAGE does with SAMPLES 0."""
    total = 0
    for db in engine.databases:
        total += (
            table_bytes(len(db)) + table_bytes(len(db.expires)) + DICT_ENTRY_BYTES * len(db.expires)
        )
        total += sum(sampled_key_bytes(key, value, 0) for key, value in db.values.items())
    return total
