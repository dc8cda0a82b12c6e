"""Specs of all Redis 7.0 commands: names, arity, flags, keys, categories and documentation.

`COMMANDS` maps lowercase full names, such as `b"get"` or `b"config|get"`, to specs. It covers every
Redis 7.0 command, implemented or not; implemented commands are registered in
`redislab.engine.table`. `SENTINEL_COMMANDS` is the much smaller catalog for Sentinel.
"""

from redislab.server.command_specs.arguments import arguments
from redislab.server.command_specs.loader import details, load
from redislab.server.command_specs.model import (
    CATEGORIES,
    Argument,
    Catalog,
    CommandDocs,
    CommandSpec,
    KeySpec,
)
from redislab.server.command_specs.tables import (
    admin,
    cluster,
    connection,
    generic,
    geo,
    hashes,
    lists,
    pubsub,
    sentinel,
    server,
    sets,
    sorted_sets,
    streams,
    strings,
)

__all__ = [
    "CATEGORIES",
    "COMMANDS",
    "SENTINEL_COMMANDS",
    "Argument",
    "Catalog",
    "CommandDocs",
    "CommandSpec",
    "KeySpec",
    "arguments",
    "details",
]

_TABLE_MODULES = (
    strings,
    lists,
    sets,
    hashes,
    sorted_sets,
    streams,
    geo,
    generic,
    pubsub,
    connection,
    server,
    admin,
    cluster,
)

# The specs of all server commands, by full lowercase name.
COMMANDS = Catalog(load(table for family in _TABLE_MODULES for table in family.TABLES))

SENTINEL_COMMANDS = Catalog(
    {
        name: spec
        for name, spec in COMMANDS.items()
        if name.partition(b"|")[0].decode() in sentinel.SHARED_COMMANDS
    }
    | load(sentinel.TABLES)
)
