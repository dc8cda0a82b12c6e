"""Let the server apply a write, and break the connection before the client gets the reply."""

from __future__ import annotations

from collections.abc import Collection

from redislab.deployment.endpoint import Command, Interceptor

# COMMAND doesn't flag these as writes, because that depends on what they run.
_INDIRECT_WRITES = frozenset({"EVAL", "EVALSHA", "FCALL", "EXEC"})


class LostReply(Interceptor):
    """Loses the next successful reply to one of some commands.

    Attributes:
        has_happened: Whether a reply was lost.
        seen: The names of the commands that it has seen.
    """

    def __init__(self, names: Collection[str], *, any_write: bool) -> None:
        self.has_happened = False
        self.seen: dict[str, None] = {}
        self._names = {*names, *_INDIRECT_WRITES} if any_write else {*names}
        self._in_transaction: set[int] = set()

    async def before_reply(self, command: Command) -> None:
        """Reset the connection if this is the reply. A queued command counts at its `EXEC`."""
        reply, connection = command.reply, command.connection
        if reply is None or self.has_happened:
            return
        self.seen[command.name] = None
        is_chosen = command.name in self._names
        if (reply.kind, reply.text) == ("+", b"QUEUED"):
            if is_chosen:
                self._in_transaction.add(connection.number)
            return
        if command.name in {"EXEC", "DISCARD"}:
            has_chosen = connection.number in self._in_transaction
            is_chosen = (is_chosen or has_chosen) and reply.items is not None
            self._in_transaction.discard(connection.number)
        if is_chosen and not reply.is_error:
            self.has_happened = True
            connection.close(reset=True)
