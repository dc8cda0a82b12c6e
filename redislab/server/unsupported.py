"""Stub commands for features that a standalone node lacks: Redis Cluster and modules.

They reply like a Redis 7.0 running without either feature, because client libraries detect a
standalone server from the error (`src/cluster.c`, `src/module.c`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.engine.errors import CommandError
from redislab.engine.table import Reply, command
from redislab.server.command_specs import COMMANDS
from redislab.server.help import help_reply
from redislab.wire.resp import array

if TYPE_CHECKING:
    from redislab.server.clients.client import Client

_CLUSTER_DISABLED_ERROR = "ERR This instance has cluster support disabled"
_LOAD_ERROR = "ERR Error loading the extension. Please check the server logs."
_UNLOAD_ERROR = "ERR Error unloading module: no such module with that name"
_MODULE_HELP = (
    ("LIST", "List the loaded modules."),
    ("LOAD <path> [<arg> ...]", "Load a module from a file, with arguments."),
    (
        "LOADEX <path> [[CONFIG NAME VALUE] [CONFIG NAME VALUE]] [ARGS ...]",
        "Load a module from a file, with settings and arguments.",
    ),
    ("UNLOAD <name>", "Unload a module."),
)
_CLUSTER_SUBCOMMANDS = [name.decode() for name in COMMANDS if name.startswith(b"cluster|")]


@command("asking", "readonly", "readwrite", *_CLUSTER_SUBCOMMANDS)
def cluster_disabled(c: Client, args: list[bytes]) -> Reply:
    """Reject ASKING, READONLY, READWRITE and every CLUSTER subcommand."""
    raise CommandError(_CLUSTER_DISABLED_ERROR)


@command("module|list")
def module_list(c: Client, args: list[bytes]) -> Reply:
    """MODULE LIST: always empty."""
    return array([])


@command("module|help")
def module_help(c: Client, args: list[bytes]) -> Reply:
    """MODULE HELP."""
    return help_reply("MODULE", _MODULE_HELP)


@command("module|load", "module|loadex")
def module_load(c: Client, args: list[bytes]) -> Reply:
    """MODULE LOAD path [arg ...] and LOADEX: always fail, because modules are C libraries."""
    path = args[2].decode("utf-8", "replace")
    c.node.log.warning(f"Module {path} failed to load: this server does not support modules")
    raise CommandError(_LOAD_ERROR)


@command("module|unload")
def module_unload(c: Client, args: list[bytes]) -> Reply:
    """MODULE UNLOAD name."""
    raise CommandError(_UNLOAD_ERROR)
