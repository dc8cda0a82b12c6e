"""Which snippets of chapter 7 are fixes: all that use a client, except those listed here.

A new snippet needs a check in `promises.py`, or a reason for none here.
"""

import inspect
from collections.abc import Callable
from dataclasses import dataclass

from tests.examples.caching.database import Database
from tests.examples.caching.snippets import Snippet, find

# By lesson, a fragment of each snippet.
SHOWS_A_BUG = {
    "cache-aside": ["def write_then_delete", "def delete_then_write"],
    "stampede": ["def cache_aside"],
    "hot-keys": ["client.keys("],
    "locks": ["def delete(", "def check_then_delete"],
    "on-call": ["cache.set(key, value, ex=40)"],
    "test-your-code": ["def set_price", "def test_cold_cache"],
    "failed-delete": ["def write_then_delete", "def write_both"],
    "sold-twice": ["def buy(", "def allow("],
    "queues": ["def price"],
    "invalidating-pages": [
        *("def careless_page", "cache.mget(", "cache.scan(", "def store_tagged", "cache.scard("),
        *('cache.delete("tag:kitchen")', "def counted_page", "for moment in", "served = "),
    ],
    "deploying": ["failed = []", "def show_both", "update(cache, db, 1, 50,"],
}
DRIVES_A_LAB = {
    "stampede": ['setbit("tiny"'],
    "eviction": ['"3mb"', "Keys were evicted", "'freq'"],
    "hot-keys": [
        *("HLEN", "slower-than", "del_wait", "LATENCY"),
        *("--hotkeys", "noeviction", "sold out"),
    ],
    "on-call": ["lose_cache", "restart {part}"],
    "test-your-code": [
        *("def test_new_price", "def test_failover", "def test_partition"),
        *("seeds=6", "def test_coupon"),
    ],
    "sold-twice": ["left = {}"],
    "queues": ["queue.xgroup_create"],
    "invalidating-pages": ["def new_shop", 'move_product(cache, db, 3, "office")'],
    "deploying": ["def query(", "hasty ="],
}
# These also need SQLite, so their lesson's file in tests/book/claims or its checker tries them.
HAS_OWN_TESTS = {
    "invalidating-pages": ["def current_version", "def comparison_page", "def start_sale"],
    "deploying": [
        *("def cached(", "def read_v2_warm", "RELEASES = "),
        *("def raise_price", "def read_v3_warm"),
    ],
}


@dataclass(frozen=True)
class Fix:
    name: str
    snippet: Snippet
    check: Callable
    key: str
    hash_tag: bool
    fails_with: str | None

    async def run(self, trial, *, hash_tag):
        trial.choose_keys(self.key, hash_tag=hash_tag)
        trial.code, trial.db = self.snippet.load(trial.prefix), Database({trial.key: "old"})
        if inspect.iscoroutinefunction(subject := getattr(trial.code, self.name, None)):
            trial.cache = await trial.connect()
        await self.check(trial, subject or self.snippet.with_prefix(trial.prefix))


def add_fix(fixes, lesson, name, *, fragment=None, key="{}key", hash_tag=False, fails_with=None):
    """Register `check(trial, subject)` for a snippet.

    Args:
        fixes: The list to add it to.
        lesson: The notebook's name.
        name: The function that is the subject. If there is none, the subject is the source.
        fragment: Text that identifies the snippet, if the function's name doesn't.
        key: The key that the snippet uses first, with a placeholder for the trial's prefix.
        hash_tag: Whether that prefix is a hash tag, to show that a tag is not enough.
        fails_with: A pattern for the check's error where the first comment says "Not for".
    """

    def register(check):
        snippet = find(lesson, fragment or f"def {name}(")
        fixes.append(Fix(name, snippet, check, key, hash_tag, fails_with))
        return check

    return register
