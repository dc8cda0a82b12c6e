"""Encode the replication stream: a master's write commands, as a client would send them.

The stream has one selected database, switched with SELECT, and wraps commands that must apply
atomically in MULTI and EXEC. The AOF has the same format. Follows `replicationFeedSlaves` in
`src/replication.c` and `propagatePendingCommands` in `src/server.c` of Redis 7.0.
"""

from collections.abc import Sequence

from redislab.wire.resp import request

# (database number, command) pairs to be applied atomically.
Unit = Sequence[tuple[int, Sequence[bytes]]]

MULTI = request((b"MULTI",))
EXEC = request((b"EXEC",))
PING = request((b"PING",))
GETACK = request((b"REPLCONF", b"GETACK", b"*"))


class Encoder:
    """Encodes units of commands and tracks the selected database.

    Attributes:
        database: The database selected in the stream; -1 before the first SELECT.
    """

    __slots__ = ("database",)

    def __init__(self, database: int = -1) -> None:
        self.database = database

    def encode(self, unit: Unit) -> bytes:
        """Encode a unit, adding SELECT, MULTI and EXEC as needed."""
        if len(unit) == 1 and unit[0][0] == self.database:
            return request(unit[0][1])
        parts: list[bytes] = []
        for position, (database, words) in enumerate(unit):
            if database != self.database:
                parts.append(self.select(database))
            if position == 0 and len(unit) > 1:
                parts.append(MULTI)
            parts.append(request(words))
        if len(unit) > 1:
            parts.append(EXEC)
        return b"".join(parts)

    def select(self, database: int) -> bytes:
        """Switch to a database and return the encoded SELECT."""
        self.database = database
        return request((b"SELECT", b"%d" % database))


def encoded_size(words: Sequence[bytes]) -> int:
    """Return the size in bytes of a RESP-encoded command."""
    size = 3 + len(str(len(words)))
    for word in words:
        size += 5 + len(str(len(word))) + len(word)
    return size
