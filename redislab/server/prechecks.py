"""The checks before a server runs a client's command, such as permissions and memory limits.

They follow `processCommand` (`src/server.c` of Redis 7.0) in the same order. `check` raises the
error of the first check that fails. `allows_fast_path` reports whether all checks that depend only
on node state can be skipped.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.engine.errors import CommandError
from redislab.server.access.users import ALLOWED, DENIED_CHANNEL, DENIED_COMMAND, sort_refusal
from redislab.server.scripting import flags as script_flags

if TYPE_CHECKING:
    from redislab.server.clients.client import Client
    from redislab.server.commands import Command
    from redislab.server.node import Node

NOAUTH = "NOAUTH Authentication required."
OUT_OF_MEMORY = "OOM command not allowed when used memory > 'maxmemory'."
_PROTECTED_COMMAND_ERROR = (
    'ERR {0} command not allowed. If the enable-{1}-command option is set to "local", you can run '
    "it from a local connection, otherwise you need to set this option in the configuration file, "
    "and then restart the server."
)
_ALLOWED_IN_SUBSCRIPTION = frozenset(
    {
        "ping",
        "subscribe",
        "ssubscribe",
        "unsubscribe",
        "sunsubscribe",
        "psubscribe",
        "punsubscribe",
        "quit",
        "reset",
    }
)
# These commands are not flagged as writes but may be propagated to replicas, so CLIENT PAUSE WRITE
# delays them.
MAY_REPLICATE = frozenset({"eval", "evalsha", "fcall", "pfcount", "publish", "spublish"})
# Commands that need `enable-debug-command` or `enable-module-command`.
_PROTECTED_COMMANDS = frozenset({"debug", "module|load", "module|loadex", "module|unload"})
_LOADING_AND_STALE_FLAGS = frozenset({"loading", "stale"})
# Commands that are accepted inside MULTI even when memory exceeds `maxmemory`.
ALLOWED_WITHOUT_MEMORY = frozenset({"exec", "discard", "quit", "reset"})


def check(client: Client, entry: Command, args: list[bytes]) -> None:
    """Run all checks for a command and raise the error of the first that fails.

    Raises:
        CommandError: The command may not run.
    """
    node = client.node
    if entry.name in _PROTECTED_COMMANDS:
        _check_protected(client, entry)
    if "no_auth" not in entry.flags and client.must_authenticate:
        raise CommandError(NOAUTH)
    if client.multi is not None and "no_multi" in entry.flags:
        raise CommandError("ERR Command not allowed inside a transaction")
    if not client.user.unrestricted:
        check_permissions(client, entry, args)
    if node.router is not None:
        node.router.check(client, entry, args)
    fits = not node.config.maxmemory or node.eviction.admits(entry, args)
    if node.tracking.pending:
        node.tracking.send_pending(client)  # invalidate evicted keys before the reply
    if not fits:
        refused = effective_flags(client, entry, args) & {"denyoom"}
        if refused or (client.multi is not None and entry.name not in ALLOWED_WITHOUT_MEMORY):
            raise CommandError(OUT_OF_MEMORY)
    if not node.persistence.allows_all_commands:
        node.persistence.check_write(client, entry, args)
    if node.replication.write_refusal:
        node.replication.check_writes(client, effective_flags(client, entry, args))
    if client.resp == 2 and client.subscribed and entry.name not in _ALLOWED_IN_SUBSCRIPTION:
        message = (
            f"ERR Can't execute '{entry.name}': only (P|S)SUBSCRIBE / "
            "(P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
        )
        raise CommandError(message)
    if node.replication.is_stale or node.replication.replicaside.loading:
        node.replication.check_stale(effective_flags(client, entry, args))
    node.persistence.check_loading(entry)
    for extra_check in node.extra_checks:
        extra_check(client, entry, args)
    if client.is_replica and not entry.flags.isdisjoint({"write", "readonly"}):
        raise CommandError("ERR Replica can't interact with the keyspace")


def check_permissions(client: Client, entry: Command, args: list[bytes]) -> None:
    """Raise NOPERM and add an ACL log entry if the client's user may not run the request."""
    reason, position = client.user.check(entry.spec, args)
    if reason == ALLOWED:
        refusal = sort_refusal(client.user, entry.spec, args)
        if refusal is not None:
            raise CommandError(refusal)
        return
    name = args[position] if position else entry.spec.name
    client.node.acl.log_denied(client, reason, name)
    if reason == DENIED_COMMAND:
        action = f"run the '{entry.name}' command"
    else:
        kind = "channels" if reason == DENIED_CHANNEL else "keys"
        action = f"access one of the {kind} used as arguments"
    message = f"NOPERM this user has no permissions to {action}"
    raise CommandError(message)


def effective_flags(client: Client, entry: Command, args: list[bytes]) -> frozenset[str]:
    """Return the flags that apply to a request, including "may_replicate".

    EXEC also gets the flags of its queued commands, but keeps "loading" and "stale" only if all of
    them have that flag. EVAL and FCALL get the flags that the script or function declares.
    """
    if entry.name == "exec" and client.multi is not None:
        queued = [effective_flags(client, each, words) for each, words in client.multi]
        lacking = _LOADING_AND_STALE_FLAGS.difference(entry.flags.intersection(*queued))
        return entry.flags.union(*queued) - lacking
    declared = client.node.scripts.declared_flags(entry, args)
    if declared is not None:
        return script_flags.command_flags(entry.flags, declared)
    return entry.flags | {"may_replicate"} if entry.name in MAY_REPLICATE else entry.flags


def is_postponed(client: Client, entry: Command, args: list[bytes]) -> bool:
    """Return whether CLIENT PAUSE delays this command."""
    if client.is_replica:
        return False
    mode = client.node.pause_mode()
    if mode != "write":
        return mode == "all"
    return not effective_flags(client, entry, args).isdisjoint({"write", "may_replicate"})


def accepts_writes(node: Node) -> bool:
    """Return whether the node's replication state allows client writes."""
    return not node.replication.write_refusal


def allows_fast_path(node: Node) -> bool:
    """Return whether no check on node state can fail, apart from `maxmemory`."""
    return not (
        node.monitors
        or node.pauses
        or node.asleep
        or not node.persistence.allows_all_commands
        or node.extra_checks
        or node.config.client_output_buffer_limit[0].hard_bytes  # checked after each command
        or node.replication.is_stale
        or node.replication.replicaside.loading
    )


def _check_protected(client: Client, entry: Command) -> None:
    """Reject DEBUG or MODULE unless its `enable-...-command` setting allows this client."""
    container = entry.name.partition("|")[0]
    allowed = getattr(client.node.config, f"enable_{container}_command", "no")
    if allowed == "yes" or (allowed == "local" and client.local):
        return
    raise CommandError(_PROTECTED_COMMAND_ERROR.format(container.upper(), container))
