"""The keyspace and the data commands.

In reading order: `keyspace.py` holds databases, keys and expiry, and `values.py` the value types.
`table.py` shows how a command is registered and what it sees of its caller. Then there is a file
for each family of commands, from `strings.py` to `streams.py`; `load_commands` imports them all.

`fake.py` is the adapter to fakeredis, which supplies only the stream storage. The other families
are our own, because fakeredis's error messages often differ from Redis's and its set order depends
on the process.

`sizes.py` and `footprint.py` compute what Redis would allocate for a value, `ledger.py` keeps the
running total, and `access.py` tracks when and how often each key was used (LRU and LFU).

`snapshot.py` replaces Redis's fork: it preserves the data of one moment while commands keep
changing it. It copies the dictionary of values at once, and a mutable value only when a command is
about to change it. That works in a notebook's process and in a browser, which cannot fork.
`rdbsave.py`, `rdbload.py` and `dump.py` convert data to and from the format of `wire/rdb`.
"""

from importlib import import_module

COMMAND_MODULES = (
    "strings",
    "lcs",
    "bitmaps",
    "bitfields",
    "hyperloglog",
    "keys",
    "expiry",
    "scan",
    "lists",
    "sort",
    "memory",
    "dump",
    "blocking_lists",
    "hashes",
    "sets",
    "sorted_sets",
    "sorted_set_ranges",
    "sorted_set_algebra",
    "geo",
    "streams",
    "stream_reads",
    "stream_groups",
    "stream_info",
)


def load_commands() -> None:
    """Register the handlers of all data commands."""
    for family in COMMAND_MODULES:
        import_module(f"redislab.engine.{family}")
