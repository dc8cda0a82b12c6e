"""Let the server apply a write, and break the connection before the client gets the reply.

A reply doesn't say whether its command changed anything: `RPOP` on an empty list didn't, `HSET`
that returns 0 may have, and a script can return whatever it likes. So writes take turns, and the
servers' count of changes is compared before and after each.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, Any

import redis

from redislab.worlds.real.endpoint import Command, Interceptor

if TYPE_CHECKING:
    from collections.abc import Callable

    from redislab.labs.core.faults.roles import Roles
    from redislab.labs.lab import Lab

# COMMAND doesn't flag these as writes, because that depends on what they run.
_INDIRECT_WRITES = frozenset({"EVAL", "EVALSHA", "FCALL", "EXEC"})
# These can't take turns, because they wait for another write. Their reply is nil if none came.
_BLOCKING = frozenset(
    {"BLPOP", "BRPOP", "BRPOPLPUSH", "BLMOVE", "BLMPOP", "BZPOPMIN", "BZPOPMAX", "BZMPOP"}
    | {"XREADGROUP"}
)
_TURN_SECONDS = 1.0  # a write may be stuck behind a blocking command, or in a partition
_SHOWN_CHARACTERS = 100


class LostReply(Interceptor):
    """Loses one reply.

    Args:
        roles: Those of the lab behind the endpoint.
        command: Wait for this command. None waits for one that changes something.
        key: Wait for a command that has this key.
        on_hit: Called with the command as text, before its connection is reset.

    Attributes:
        has_happened: Whether a reply was lost.
        seen: The names of the commands that it has seen.

    Raises:
        RuntimeError: No server is running.
        ValueError: The server has no such command.
    """

    def __init__(
        self,
        roles: Roles[Lab],
        command: str | None,
        key: str | bytes | None,
        on_hit: Callable[[str], None],
    ) -> None:
        self.has_happened = False
        self.seen: dict[str, None] = {}
        self._roles, self._on_hit = roles, on_hit
        self._command = None if command is None else str(command).upper()
        self._key = key if isinstance(key, bytes | None) else str(key).encode()
        known: Any = roles.client(self._any_server()).command()
        flags = {name.upper(): each["flags"] for name, each in known.items()}
        if self._command is not None and self._command not in flags:
            raise ValueError(f"Redis has no command {command!r}")
        self._writes = {name for name in flags if "write" in flags[name]} | _INDIRECT_WRITES
        self._turn = asyncio.Lock()
        self._changes_before: dict[Command, int | None] = {}
        # The queued commands of each connection that is inside MULTI.
        self._queued: dict[int, list[Command]] = {}

    async def before_send(self, command: Command) -> None:
        """Wait until no other write is in flight, and count the changes so far."""
        if self._command or command.name not in self._writes - _BLOCKING:
            return
        with suppress(TimeoutError):
            await asyncio.wait_for(self._turn.acquire(), _TURN_SECONDS)
        if self.has_happened:  # so this interceptor is gone, and won't see the reply
            self._end_turn()
            return
        self._changes_before[command] = await asyncio.to_thread(self._count_changes)

    async def before_reply(self, command: Command) -> None:
        """Reset the connection if this is the reply. A queued command counts at its `EXEC`."""
        try:
            if not self.has_happened and (hit := await self._hit_by(command)):
                self._lose(command, hit)
        finally:
            if self._changes_before.pop(command, ...) is not ...:
                self._end_turn()

    def _end_turn(self) -> None:
        if self._turn.locked():
            self._turn.release()

    async def _hit_by(self, command: Command) -> Command | None:
        """Return the command that was waited for, if this reply acknowledges it."""
        reply, number = command.reply, command.connection.number
        assert reply is not None, "the reply has arrived"
        self.seen[command.name] = None
        if (reply.kind, reply.text) == ("+", b"QUEUED"):
            self._queued.setdefault(number, []).append(command)
            return None
        is_end = command.name in {"EXEC", "DISCARD"}
        queued = self._queued.pop(number, []) if is_end else []
        if reply.is_error or (is_end and reply.items is None):
            return None
        if self._command is None and not await self._has_changed_something(command):
            return None
        for each in (*queued, command):
            is_chosen = each.name == self._command if self._command else each.name in self._writes
            if is_chosen and await self._has_key(each):
                return each
        return None

    def _lose(self, command: Command, hit: Command) -> None:
        if not self.has_happened:  # another connection may have got here first
            self.has_happened = True
            text = b" ".join(hit.words).decode(errors="backslashreplace")
            self._on_hit(" ".join(text[:_SHOWN_CHARACTERS].split()))
            command.connection.close(reset=True)

    async def _has_changed_something(self, command: Command) -> bool:
        if command.name not in self._writes or command.reply is None:
            return False
        if (before := self._changes_before.get(command)) is not None:
            after = await asyncio.to_thread(self._count_changes)
            if after is not None:
                return after != before
        return not command.reply.is_null

    def _count_changes(self) -> int | None:
        """Return the masters' changes since their last snapshots, or None if one doesn't answer."""
        roles, field = self._roles, "rdb_changes_since_last_save"
        with suppress(redis.RedisError, RuntimeError, LookupError):
            masters = filter(roles.is_running, roles.masters())
            return sum(int(roles.send(name, "INFO", "persistence")[field]) for name in masters)
        return None

    async def _has_key(self, command: Command) -> bool:
        if self._key is None or self._key not in command.words[1:]:
            return self._key is None
        return await asyncio.to_thread(self._is_key_of, command)

    def _is_key_of(self, command: Command) -> bool:
        """Ask a server, since the word may also be a value."""
        try:
            keys = self._roles.send(self._any_server(), "COMMAND GETKEYS", *command.words)
        except redis.ResponseError:  # it has no keys
            return False
        except redis.RedisError, RuntimeError, UnicodeDecodeError:
            return True
        return self._key in [key.encode() for key in keys]

    def _any_server(self) -> str:
        for name in filter(self._roles.is_running, self._roles.servers()):
            return name
        raise RuntimeError("no server is running")
