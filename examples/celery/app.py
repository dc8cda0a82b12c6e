"""Likes are stored in a database, and a worker keeps a ranking of the posts cached in Redis."""

import os
import sqlite3

from celery import Celery
from redis import Redis

REDIS_URL = os.environ["REDIS_URL"]

app = Celery("likes", broker=REDIS_URL)
cache = Redis.from_url(REDIS_URL, decode_responses=True)
db = sqlite3.connect(":memory:", isolation_level=None)
db.execute("CREATE TABLE likes (post TEXT)")


@app.task
def add_to_score(post: str) -> None:
    # The bug: a task can be delivered twice, and then this counts twice.
    cache.zincrby("ranking", 1, post)


@app.task
def raise_score(post: str, likes: int) -> None:
    # The fix: store the total, so a repeat changes nothing. GT ignores a task that arrives late.
    cache.zadd("ranking", {post: likes}, gt=True)


def buggy_like(post: str) -> None:
    db.execute("INSERT INTO likes VALUES (?)", [post])
    add_to_score.delay(post)


def fixed_like(post: str) -> None:
    db.execute("INSERT INTO likes VALUES (?)", [post])
    [likes] = db.execute("SELECT count(*) FROM likes WHERE post = ?", [post]).fetchone()
    raise_score.delay(post, likes)


def ranking() -> dict[str, float]:
    return dict(cache.zrange("ranking", 0, 9, desc=True, withscores=True))
