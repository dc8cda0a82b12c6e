"""A shop on ThreadCache, with groups of pages and a price whose format changes."""

import json
import sqlite3
import uuid
from contextlib import closing
from typing import Any

from redis import Redis, RedisCluster
from thread_cache import ThreadCache

RELEASES = {  # the format that each one reads, and those that it invalidates
    "today": ("v1", ["v1"]),
    "prepare": ("v1", ["v1", "v2"]),
    "switch": ("v2", ["v1", "v2"]),
    "clean up": ("v2", ["v2"]),
}


class Shop:
    """One process's access to the SQLite table products(id, name, category, price)."""

    def __init__(self, redis: Redis | RedisCluster, database: str, release: str) -> None:
        self.database = database
        self.reads, self.invalidates = RELEASES[release]
        self.versions = ThreadCache(redis, lambda _: uuid.uuid4().hex, prefix="versions:", ttl=3600)
        self.pages = ThreadCache(redis, self._render, prefix="pages:", ttl=300)
        self.prices = {
            "v1": ThreadCache(redis, self._read_number, prefix="v1-prices:"),
            "v2": ThreadCache(redis, self._read_with_currency, prefix="v2-prices:"),
        }

    def page(self, category: str, number: int) -> Any:
        return self.pages.get(json.dumps([category, number, self.versions.get(category)]))

    def _render(self, key: str) -> str:
        category, number, _version = json.loads(key)
        sql = "SELECT name, price FROM products WHERE category = ? ORDER BY id LIMIT 20 OFFSET ?"
        rows = self._execute(sql, category, 20 * (number - 1))
        return ", ".join(f"{name} ${price}" for name, price in rows)

    def price(self, product: int) -> Any:
        value = self.prices[self.reads].get(f"{product:d}")
        return value["amount"] if value and self.reads == "v2" else value

    def set_price(self, product: int, price: int) -> None:
        key = f"{product:d}"
        sql = "UPDATE products SET price = ? WHERE id = ? RETURNING category"
        for (category,) in self._execute(sql, price, product):  # it has committed
            self.versions.invalidate(category)
        for name in self.invalidates:
            self.prices[name].invalidate(key)

    def move(self, product: int, category: str) -> None:
        with closing(sqlite3.connect(self.database)) as db, db:
            db.execute("BEGIN IMMEDIATE")  # or another move could get in after the SELECT
            (old,) = db.execute("SELECT category FROM products WHERE id = ?", [product]).fetchone()
            db.execute("UPDATE products SET category = ? WHERE id = ?", [category, product])
        self.versions.invalidate(old)
        self.versions.invalidate(category)

    def _read_number(self, key: str) -> int | None:
        rows = self._execute("SELECT price FROM products WHERE id = ?", key)
        return rows[0][0] if rows else None

    def _read_with_currency(self, key: str) -> dict[str, Any] | None:
        amount = self._read_number(key)
        return None if amount is None else {"amount": amount, "currency": "USD"}

    def _execute(self, sql: str, *values: object) -> list[Any]:
        """Run one statement, commit, and return its rows."""
        with closing(sqlite3.connect(self.database)) as db, db:
            return db.execute(sql, values).fetchall()
