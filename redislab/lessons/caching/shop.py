"""The database of the small shop in the lessons on invalidating pages and on deploying."""

import sqlite3
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Literal, cast

from redislab.caching.interception import Call, intercept_calls

# Each row is (id, name, category, price in whole dollars).
PRODUCTS = (
    (1, "Kettle", "kitchen", 40),
    (2, "Toaster", "kitchen", 30),
    (3, "Mug", "kitchen", 8),
    (4, "Lamp", "office", 25),
    (5, "Chair", "office", 90),
    (6, "Pen", "office", 2),
)


class _Cursor(sqlite3.Cursor):
    """Calls its database's `before_statement`."""

    def execute(self, *args: Any) -> Any:
        cast("MemoryDatabase", self.connection).before_statement()
        return super().execute(*args)

    def executemany(self, *args: Any) -> Any:
        cast("MemoryDatabase", self.connection).before_statement()
        return super().executemany(*args)

    def executescript(self, *args: Any) -> Any:
        cast("MemoryDatabase", self.connection).before_statement()
        return super().executescript(*args)


class MemoryDatabase(sqlite3.Connection):
    """An empty in-memory database that closes when it is dropped, so a cell needn't close it.

    Attributes:
        before_statement: Called before each statement and commit. SQLite's trace callback comes too
            late for another writer, because the statement and its implicit BEGIN have started.
    """

    def __init__(self) -> None:
        # The garbage collector runs in any thread.
        super().__init__(":memory:", check_same_thread=False)
        self.before_statement: Callable[[], object] = lambda: None

    def cursor(self, factory: Any = _Cursor) -> Any:
        """Return a cursor. The shortcuts below use it, which those of the base class don't."""
        return super().cursor(factory)

    def execute(self, *args: Any) -> Any:
        """Run a statement."""
        return self.cursor().execute(*args)

    def executemany(self, *args: Any) -> Any:
        """Run a statement for each set of parameters."""
        return self.cursor().executemany(*args)

    def executescript(self, *args: Any) -> Any:
        """Run several statements."""
        return self.cursor().executescript(*args)

    def commit(self) -> None:
        """Commit the open transaction, if any."""
        self.before_statement()
        super().commit()

    def __exit__(self, *error: Any) -> Literal[False]:  # noqa: PYI036 - it passes them on
        self.before_statement()
        return super().__exit__(*error)

    def __del__(self) -> None:
        self.close()


def open_shop() -> MemoryDatabase:
    """Return a new in-memory database with the table ``products(id, name, category, price)``."""
    db = MemoryDatabase()
    db.execute(
        "CREATE TABLE products (id INTEGER PRIMARY KEY, name TEXT, category TEXT, price INTEGER)"
    )
    db.executemany("INSERT INTO products VALUES (?, ?, ?, ?)", PRODUCTS)
    db.commit()
    return db


@contextmanager
def before_each_step(
    cache: Any, db: MemoryDatabase, turn: Callable[[], object]
) -> Iterator[list[Call]]:
    """Give somebody else a turn before each Redis command, database statement and commit.

    Yields:
        A list that collects the Redis commands.
    """
    calls: list[Call] = []

    def take_turn() -> None:
        db.before_statement = previous  # the turn may use the same connection
        try:
            turn()
        finally:
            db.before_statement = take_turn

    def before_command(call: Call, send: Callable[[], object]) -> object:
        calls.append(call)
        take_turn()
        return send()

    previous, db.before_statement = db.before_statement, take_turn
    try:
        with intercept_calls(cache, before_command):
            yield calls
    finally:
        db.before_statement = previous


@contextmanager
def record_queries(db: sqlite3.Connection) -> Iterator[list[str]]:
    """Yield a list that collects the statements on `products` which a connection runs."""
    queries: list[str] = []
    db.set_trace_callback(lambda sql: queries.append(sql) if "products" in sql.lower() else None)
    try:
        yield queries
    finally:
        db.set_trace_callback(None)
