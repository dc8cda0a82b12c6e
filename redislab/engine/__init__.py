"""The keyspace and the data commands.

In reading order: `keyspace.py` holds databases, keys and expiry, `values.py` the types. `table.py`
shows how a command registers and what it sees of its caller. Then there is a file for each family
of commands, from `strings.py` to `streams.py`; `load_commands` imports them all.

`fake.py` is the adapter to fakeredis, whose streams are used here. The other families are our own.
fakeredis answers many wrong calls in other words than Redis, and it keeps sets in an order that
depends on the process.

`sizes.py` and `footprint.py` say what Redis would allocate for a value, `ledger.py` keeps the
running count of that, and `uses.py` when and how often each key was used.

`snapshot.py` does what a fork does for Redis: it keeps the data of one moment while commands go on
changing them. It copies the dictionary of values at once, and a changeable value only when a
command is about to change it. So it works in a notebook's process and in a browser, which cannot
fork. `rdbsave.py`, `rdbload.py` and `dump.py` turn data into the format of `wire/rdb` and back.
"""

from __future__ import annotations

from importlib import import_module

FAMILIES = (
    "strings",
    "lcs",
    "bitmaps",
    "bitfields",
    "hyperloglog",
    "keys",
    "expiry",
    "scan",
    "sort",
    "memory",
    "dump",
    "lists",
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
    for family in FAMILIES:
        import_module(f"redislab.engine.{family}")
