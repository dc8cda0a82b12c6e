"""Prices that change, so their cached copies are invalidated after each commit."""

import os
import sqlite3
from contextlib import closing

from flask import Flask, abort, request
from redis import Redis
from thread_cache import OverloadedError, ThreadCache, settings

app = Flask(__name__)
app.config["DATABASE"] = "prices.sqlite3"


def connect() -> closing[sqlite3.Connection]:
    db = sqlite3.connect(app.config["DATABASE"])
    db.execute("CREATE TABLE IF NOT EXISTS prices (name TEXT PRIMARY KEY, cents INTEGER)")
    return closing(db)


def read_price(name: str) -> int | None:
    with connect() as db:
        row = db.execute("SELECT cents FROM prices WHERE name = ?", [name]).fetchone()
    return row[0] if row else None


redis = Redis.from_url(os.environ["REDIS_URL"], **settings())
prices = ThreadCache(redis, read_price, prefix="prices:")


@app.get("/prices/<name>")
def get_price(name: str) -> str:
    try:
        cents = prices.get(name)
    except OverloadedError:
        abort(503)
    return abort(404) if cents is None else str(cents)


@app.put("/prices/<name>")
def set_price(name: str) -> tuple[str, int]:
    if (cents := request.form.get("cents", type=int)) is None:
        abort(400)
    with connect() as db:
        db.execute("REPLACE INTO prices VALUES (?, ?)", [name, cents])
        db.commit()
    prices.invalidate(name)  # any earlier, a reader could still cache the old price
    return "", 204
