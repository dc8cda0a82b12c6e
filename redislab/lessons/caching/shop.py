"""The database of the small shop in the lessons on invalidating pages and on deploying."""

import sqlite3
from collections.abc import Iterator
from contextlib import contextmanager

# Each row is (id, name, category, price in whole dollars).
PRODUCTS = (
    (1, "Kettle", "kitchen", 40),
    (2, "Toaster", "kitchen", 30),
    (3, "Mug", "kitchen", 8),
    (4, "Lamp", "office", 25),
    (5, "Chair", "office", 90),
    (6, "Pen", "office", 2),
)


class MemoryDatabase(sqlite3.Connection):
    """An empty in-memory database that closes when it is dropped, so a cell needn't close it."""

    def __init__(self) -> None:
        # The garbage collector runs in any thread.
        super().__init__(":memory:", check_same_thread=False)

    def __del__(self) -> None:
        self.close()


def open_shop() -> sqlite3.Connection:
    """Return a new in-memory database with the table ``products(id, name, category, price)``."""
    db = MemoryDatabase()
    db.execute(
        "CREATE TABLE products (id INTEGER PRIMARY KEY, name TEXT, category TEXT, price INTEGER)"
    )
    db.executemany("INSERT INTO products VALUES (?, ?, ?, ?)", PRODUCTS)
    db.commit()
    return db


@contextmanager
def record_queries(db: sqlite3.Connection) -> Iterator[list[str]]:
    """Yield a list that collects the statements on `products` which a connection runs."""
    queries: list[str] = []
    db.set_trace_callback(lambda sql: queries.append(sql) if "products" in sql.lower() else None)
    try:
        yield queries
    finally:
        db.set_trace_callback(None)
