"""The MIGRATE command, which moves or copies keys to another server.

Redis blocks both ends while it moves keys, so a large key causes a long stall. Here the source node
keeps reading from its clients but runs no command until the target replies. It deletes a key only
after the target has confirmed it, so the key is always on at least one of the two servers. Follows
`migrateCommand` in `src/cluster.c` of Redis 7.0; `migratesockets.py` caches the connections.
"""

from __future__ import annotations

import math
from collections.abc import Coroutine
from typing import TYPE_CHECKING, Any, NamedTuple

from redislab.engine.dump import dump_value
from redislab.engine.errors import CommandError, syntax_error
from redislab.engine.table import Block, command
from redislab.engine.table import Reply as Answer
from redislab.server.arguments import integer_argument
from redislab.server.migratesockets import MigrateIOError
from redislab.server.persistence.disk import in_background
from redislab.wire.resp import OK, bulk, bulks, simple

if TYPE_CHECKING:
    from redislab.server.clients.client import Client
    from redislab.server.node import Node

_DEFAULT_TIMEOUT_MS = 1000
_KEY_WITH_KEYS_ERROR = (
    "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string"
)
# Inside a transaction or script, waiting for the target's reply requires greenlet.
_NEEDS_GREENLET_ERROR = "ERR MIGRATE inside a transaction or a script needs the greenlet package"
_IO_ERROR = "IOERR error or timeout {}"
# Identifies the client pause that MIGRATE holds during a transfer.
_PAUSE_REASON = "migrate"
# After this delay the node's timers and cluster bus stop too, so others may consider it failed. A
# shorter wait leaves them running, because a timer that finds the node suspended skips its run.
_SUSPEND_AFTER_S = 0.1


class Migration(NamedTuple):
    """The parsed arguments of MIGRATE.

    Attributes:
        timeout_s: The maximum idle time of the connection, in seconds.
        copy: Whether to keep the local keys.
        replace: Whether to overwrite existing keys on the target.
        credentials: The AUTH arguments for the target; empty for none.
    """

    host: bytes
    port: bytes
    database: int
    timeout_s: float
    keys: tuple[bytes, ...]
    copy: bool
    replace: bool
    credentials: tuple[bytes, ...]


@command("migrate")
def migrate(c: Client, args: list[bytes]) -> Answer:
    """MIGRATE host port key|"" db timeout [COPY] [REPLACE] [AUTH ..|AUTH2 ..] [KEYS key ...]."""
    migration = _parse(args)
    if c.deny_blocking and not c.node.scripts.slow.can_wait:
        raise CommandError(_NEEDS_GREENLET_ERROR)
    node, now = c.node, c.engine.now_ms()
    restore = b"RESTORE-ASKING" if node.mode == "cluster" else b"RESTORE"
    head = b"*%d\r\n%b" % (4 + migration.replace, bulk(restore))
    request = head + b"$%d\r\n%b\r\n" * 3 + (bulk(b"REPLACE") if migration.replace else b"")
    moving: list[bytes] = []
    restores: list[bytes] = []
    for key in migration.keys:
        value = c.db.lookup_read(key)
        if value is None:
            continue
        at = c.db.expires.get(key)
        ttl = b"0" if at is None else b"%d" % max(at - now, 1)
        payload = dump_value(c.engine, value)
        moving.append(key)
        restores.append(request % (len(key), key, len(ttl), ttl, len(payload), payload))
    if not moving:
        return simple(b"NOKEY")
    # No time limit: a write between the copy and the deletion would be lost.
    node.pause(math.inf, "all", _PAUSE_REASON)
    work = _transfer(node, migration, moving, restores)
    if c.deny_blocking:
        try:
            return _finish(c, migration, node.scripts.slow.wait_for(work))
        finally:
            node.unpause(_PAUSE_REASON)
    in_background(node, _reply_when_done(c, args, migration, work))
    return Block((), 0, lambda _c, _key: None, b"")


async def _reply_when_done(
    c: Client, args: list[bytes], migration: Migration, work: Coroutine[Any, Any, Outcome]
) -> None:
    """Await the transfer in the background, then reply to the blocked client."""
    node, was_master, suspended = c.node, c.node.role == "master", False

    def suspend() -> None:
        nonlocal suspended
        suspended = True
        node.suspend()

    began, timer = node.clock(), node.loop.call_later(_SUSPEND_AFTER_S, suspend)
    try:
        outcome = await work
    finally:
        timer.cancel()
        node.unpause(_PAUSE_REASON)
        if suspended:
            node.loop.call_soon(node.resume)  # once the keys are deleted
    if was_master and node.role != "master":
        return  # the new master owns the keys, and the client already got an error
    reply = _finish(c, migration, outcome)
    if (seconds := node.clock() - began) >= node.slow_seconds:
        node.record_slow_command(c, args, seconds)
    deleted = outcome.moved and not migration.copy
    if deleted and node.engine.propagating and c.executing is not None:
        node.propagate(c, c.executing, args)
    node.blocking.release(c, reply)


def _parse(args: list[bytes]) -> Migration:
    """Parse the arguments of MIGRATE."""
    copy = replace = False
    credentials: tuple[bytes, ...] = ()
    keys: tuple[bytes, ...] = (args[3],)
    at = 6
    while at < len(args):
        word, more = args[at].lower(), len(args) - at - 1
        if word == b"copy":
            copy = True
        elif word == b"replace":
            replace = True
        elif word == b"auth" and more:
            credentials = (*credentials[:-1], args[at + 1])  # keeps the username from AUTH2
            at += 1
        elif word == b"auth2" and more > 1:
            credentials = (args[at + 1], args[at + 2])
            at += 2
        elif word == b"keys":
            if args[3]:
                raise CommandError(_KEY_WITH_KEYS_ERROR)
            keys = tuple(args[at + 1 :])
            break
        else:
            raise syntax_error()
        at += 1
    timeout_ms, database = integer_argument(args[5]), integer_argument(args[4])
    return Migration(
        host=args[1],
        port=args[2],
        database=database,
        timeout_s=(timeout_ms if timeout_ms > 0 else _DEFAULT_TIMEOUT_MS) / 1000,
        keys=keys,
        copy=copy,
        replace=replace,
        credentials=credentials,
    )


class Outcome(NamedTuple):
    """The result of a migration: the keys the target accepted, and an error message or ""."""

    moved: tuple[bytes, ...]
    failure: str


async def _transfer(
    node: Node, migration: Migration, keys: list[bytes], restores: list[bytes]
) -> Outcome:
    """Send the keys, retrying once if the connection closes before any key is acknowledged."""
    sockets, target = node.migrate_sockets, (migration.host, migration.port)
    for may_retry in (True, False):
        try:
            socket = await sockets.get(*target, migration.timeout_s)
        except ConnectionRefusedError:
            # Redis only notices this when it writes.
            return Outcome((), _IO_ERROR.format("writing to target instance"))
        except OSError, TimeoutError, ValueError:  # ValueError: a malformed hostname
            return Outcome((), _IO_ERROR.format("connecting to the client"))
        preamble = []
        if migration.credentials:
            preamble.append(bulks((b"AUTH", *migration.credentials)))
        if socket.database != migration.database:
            preamble.append(bulks((b"SELECT", b"%d" % migration.database)))
        broken = None
        try:
            replies = await socket.exchange(preamble + restores, migration.timeout_s)
        except MigrateIOError as failed:
            broken, replies = failed, failed.replies
            sockets.drop(*target)
            if may_retry and not failed.timed_out and len(replies) <= len(preamble):
                continue
        break
    errors = [reply for reply in replies if reply[:1] == b"-"]
    restore_replies = replies[len(preamble) :]
    if not errors:
        moved = keys[: len(restore_replies)]
    elif errors[0] in replies[: len(preamble)]:
        moved = []
    else:
        moved = [
            key for key, reply in zip(keys, restore_replies, strict=False) if reply[:1] != b"-"
        ]
    socket.database = -1 if errors else migration.database
    failure = ""
    if errors and restore_replies:
        text = errors[0][1:].decode("utf-8", "replace")
        failure = f"ERR Target instance replied with error: {text}"
    elif broken is not None:
        failure = _IO_ERROR.format(f"{broken.operation} to target instance")  # sic
    return Outcome(tuple(moved), failure)


def _finish(c: Client, migration: Migration, outcome: Outcome) -> bytes:
    """Delete the keys that the target accepted and return the reply."""
    if outcome.moved and not migration.copy:
        for key in outcome.moved:
            c.db.remove(key)
            c.db.changed(key, b"del")
        c.rewrite(b"DEL", *outcome.moved)
    if not outcome.failure:
        return OK
    return c.node.failure_reply(c.executing, CommandError(outcome.failure))
