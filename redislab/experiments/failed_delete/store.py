"""The database of a trial: rows, an outbox table and a change log."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from itertools import count

from redislab.caching.requests import DATABASE
from redislab.caching.tracing import take_step
from redislab.i18n import tr

QUERY_SECONDS = 0.01


@dataclass(frozen=True, slots=True)
class OutboxRow:
    """A reminder to delete a cached value.

    Attributes:
        id: The row's unique number.
        key: The key to delete.
    """

    id: int
    key: str


@dataclass(frozen=True, slots=True)
class Change:
    """One committed write in the database's log.

    Attributes:
        position: The place in the log, which grows with each write.
        key: The key of the row.
        value: The new value.
    """

    position: int
    key: str
    value: str


@dataclass(slots=True)
class Transaction:
    """Statements that take effect together when their `async with` block ends, or not at all.

    Attributes:
        writes: The new values by key.
        outbox: The keys to add to the outbox.
    """

    writes: dict[str, str] = field(default_factory=dict)
    outbox: list[str] = field(default_factory=list)

    def write(self, key: str, value: str) -> None:
        """Change a row."""
        self.writes[key] = value

    def add_to_outbox(self, key: str) -> None:
        """Insert a row into the outbox."""
        self.outbox.append(key)


class Store:
    """A database that never fails, with an outbox table and a log of its writes.

    Args:
        rows: The initial values by key.

    Attributes:
        rows: The current values by key.
    """

    def __init__(self, rows: dict[str, str]) -> None:
        self.rows = rows
        self._outbox: dict[int, OutboxRow] = {}
        self._ids = count(1)
        self._log: list[Change] = []
        self._confirmed = 0

    async def read(self, key: str) -> str | None:
        """Return a row's value, or None if there is no such row."""
        return await _query(f"db.read {key}", lambda: self.rows.get(key))

    async def write(self, key: str, value: str) -> None:
        """Change a row, in a transaction of its own."""
        await _query(f"db.write {key} {value}", lambda: self._commit({key: value}, []))

    @asynccontextmanager
    async def transaction(self) -> AsyncIterator[Transaction]:
        """Begin a transaction, which commits when the block ends without an exception."""
        yield (made := Transaction())
        parts = [f"{key} {value}" for key, value in made.writes.items()]
        text = " + ".join(parts + [tr("outbox row")] * len(made.outbox))
        # As with a sequence in SQL, the IDs are taken before the commit, so they can commit out of
        # order.
        rows = [OutboxRow(next(self._ids), key) for key in made.outbox]
        await _query(f"db.commit {text}", lambda: self._commit(made.writes, rows))

    async def outbox(self) -> list[OutboxRow]:
        """Return the rows of the outbox, the oldest first."""
        return await _query("db.outbox", lambda: list(self._outbox.values()))

    async def remove_from_outbox(self, *ids: int) -> None:
        """Delete the outbox rows that have these IDs."""
        if not all(isinstance(each, int) for each in ids):
            raise TypeError("pass each row's `id` as an argument of its own")

        def remove() -> None:
            self._outbox = {each: row for each, row in self._outbox.items() if each not in ids}

        await _query(" ".join(["db.remove_from_outbox", *map(str, ids)]), remove)

    async def changes(self) -> list[Change]:
        """Return the writes after the confirmed position, in the order of their commits."""
        return await _query("db.changes", lambda: self._log[self._confirmed :])

    async def confirm(self, position: int) -> None:
        """Record that the log has been handled up to and including a position."""
        await _query(f"db.confirm {position}", lambda: setattr(self, "_confirmed", position))

    def _commit(self, writes: dict[str, str], outbox: list[OutboxRow]) -> None:
        for key, value in writes.items():
            self.rows[key] = value
            self._log.append(Change(len(self._log) + 1, key, value))
        self._outbox.update((row.id, row) for row in outbox)


async def _query[T](text: str, action: Callable[[], T]) -> T:
    async def run() -> T:
        result = action()
        await asyncio.sleep(QUERY_SECONDS)
        return result

    return await take_step(DATABASE, (text,), run)
