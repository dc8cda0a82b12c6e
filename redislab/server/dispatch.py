"""Command dispatch: look up a request's command, run the checks, and execute it.

The checks run in the order of `processCommand` in `src/server.c` of Redis 7.0, because the order
decides which error a client sees when several apply. `dispatch` is the slow path; `session.py`
bypasses it when neither the client's state (`Client.plain`) nor the node's
(`prechecks.allows_fast_path`) requires the checks.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.engine.errors import CommandError, RedirectError, error_arg, wrong_arity
from redislab.engine.table import Block
from redislab.server import prechecks
from redislab.server.later_commands import report_if_later
from redislab.wire.resp import QUEUED, error

if TYPE_CHECKING:
    from redislab.engine.table import Reply
    from redislab.server.clients.client import Client
    from redislab.server.commands import Command

_QUOTED_BYTES_MAX = 128  # of an unknown command and its arguments, as in Redis
# Tracking records the keys of the commands that these scripts call instead (see `scripting/`).
_READ_ONLY_SCRIPT_COMMANDS = frozenset({"eval_ro", "evalsha_ro", "fcall_ro"})
_NEVER_QUEUED_COMMANDS = frozenset({"exec", "discard", "multi", "watch", "quit", "reset"})
_HTTP_COMMAND_WORDS = frozenset({b"post", b"host:"})


def dispatch(client: Client, args: list[bytes]) -> Reply:
    """Check and run a request, and return its encoded reply."""
    if client.is_replica:
        return _run_for_replica(client, args)
    return _dispatch(client, args)


def _run_for_replica(client: Client, args: list[bytes]) -> Reply:
    """Run a request from a replica, which is disconnected if the request produces a reply."""
    reply = _dispatch(client, args)
    if client.postponed:
        return reply  # retried when the node wakes
    if reply != b"":
        client.node.replication.masterside.disconnect_for_reply(client, reply)
    return b""


def _dispatch(client: Client, args: list[bytes]) -> Reply:
    """Look up and check a request, then reject, postpone, queue or execute it."""
    node = client.node
    if node.asleep:
        return node.postpone(client, args)
    if args[0].lower() in _HTTP_COMMAND_WORDS:
        node.refuse_cross_protocol(client)
        return b""
    client.executing = None
    try:
        entry = find(client, args)
        client.executing = entry
        prechecks.check(client, entry, args)
    except CommandError as refused:
        report_if_later(node.environment, args, refused.message)
        return _reject(client, refused)
    if prechecks.is_postponed(client, entry, args):
        return node.postpone(client, args)
    if client.multi is not None and entry.name not in _NEVER_QUEUED_COMMANDS:
        client.multi.append((entry, args))
        client.multi_bytes += sum(map(len, args))
        return apply_reply_mode(client, QUEUED)
    reply = execute(client, entry, args)
    sleep_s = node.sleep_remaining()
    if sleep_s and isinstance(reply, bytes):
        reply = Block((), sleep_s, lambda _c, _key: None, reply, is_done=True)
    reply = apply_reply_mode(client, reply)
    if client.tracker is not None:
        reply = node.tracking.after_command(client, entry, args, reply)
    return reply


def find(client: Client, args: list[bytes]) -> Command:
    """Look up a request's command and check its arity.

    Raises:
        CommandError: The command or subcommand is unknown, or the arity is wrong.
    """
    entry = client.node.commands.get(args[0].lower())
    if entry is None:
        raise CommandError(_unknown_command_message(args))
    if entry.subcommands and len(args) > 1:
        chosen = entry.subcommands.get(args[1].lower())
        if chosen is None:
            subcommand, typed = (
                error_arg(args[1][:_QUOTED_BYTES_MAX]),
                error_arg(args[0].upper()),
            )
            raise CommandError(f"ERR unknown subcommand '{subcommand}'. Try {typed} HELP.")
        entry = chosen
    client.executing = entry
    if not entry.min_arity <= len(args) <= entry.max_arity:
        raise wrong_arity(entry.name)
    return entry


def execute(client: Client, entry: Command, args: list[bytes]) -> Reply:
    """Run a checked command, record its statistics and propagate it; errors become replies."""
    node = client.node
    started = node.clock()
    try:
        reply: Reply = entry.handler(client, args)
    except CommandError as failed:
        reply = node.failure_reply(entry, failed, args)
    except Exception as bug:
        reply = node.crash_reply(args, bug)
    elapsed = node.clock() - started + node.take_sleep()
    entry.times.append(elapsed)
    if isinstance(reply, Block):
        reply.spent_s = elapsed  # reported to the slow log once the client is served
    elif elapsed >= node.slow_seconds:
        node.record_slow_command(client, args, elapsed)
    if (
        client.tracker is not None
        and "readonly" in entry.flags
        and entry.name not in _READ_ONLY_SCRIPT_COMMANDS
    ):
        node.tracking.remember(client, entry, args)
    if node.monitors:
        node.feed_monitors(client, entry, args)
    if node.engine.propagating:
        node.propagate(client, entry, args)
    return reply


def apply_reply_mode(client: Client, reply: Reply) -> Reply:
    """Return the reply, or nothing under CLIENT REPLY OFF or SKIP."""
    if client.reply_mode == "on" or not isinstance(reply, bytes):
        return reply
    if client.reply_mode == "skip":
        client.reply_mode = "on"
        client.refresh()
    elif client.reply_mode == "skip-next":
        client.reply_mode = "skip"
    return b""


def _reject(client: Client, refused: CommandError) -> Reply:
    """Return the error for a rejected request, and mark an open transaction as failed."""
    message = refused.message
    entry = client.executing
    if client.multi is not None:
        client.multi_failed = True
    if entry is not None:
        entry.rejected += 1
        if entry.name == "exec":
            client.node.discard(client)
            if not isinstance(refused, RedirectError):
                reason = message.removeprefix("ERR ")
                message = f"EXECABORT Transaction discarded because of: {reason}"
    _clear_one_shot_flags(client, entry)
    client.node.count_error(message)
    return apply_reply_mode(client, error(message))


def _clear_one_shot_flags(client: Client, entry: Command | None) -> None:
    """Clear ASKING and CLIENT CACHING, which a rejected request consumes too."""
    router = client.node.router
    if router is not None:
        router.note_refused(client, entry)
    client.node.tracking.end_caching(client, entry)


def _unknown_command_message(args: list[bytes]) -> str:
    words = b""
    for argument in args[1:]:
        if len(words) >= _QUOTED_BYTES_MAX:
            break
        piece = argument.partition(b"\0")[0][: _QUOTED_BYTES_MAX - len(words)]
        words += b"'%b' " % piece
    name = error_arg(args[0][:_QUOTED_BYTES_MAX])
    return f"ERR unknown command '{name}', with args beginning with: {error_arg(words)}"
