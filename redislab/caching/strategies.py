"""Named strategies, for views whose recordings a page can take over.

A recording never carries code, so it names the strategy that its application runs. The lessons show
the same functions in their cells. To add a strategy, write a function that takes the TTL and
returns a `Strategy`, and give it a row in `STRATEGIES`. State such as a table of locks belongs in
that function, so that each application gets its own.
"""

import asyncio
import random
from collections.abc import Awaitable, Callable
from typing import Any, NamedTuple

from redislab.caching import invalidation
from redislab.caching.database import Database
from redislab.i18n import tr_noop
from redislab.i18n.names import unknown_name
from redislab.labs.scenarios.validation import require, require_number

DEFAULT_TTL = 60.0


class Strategy(NamedTuple):
    """The two functions of an application.

    Attributes:
        get: The coroutine function for reads.
        update: The coroutine function for writes.
    """

    get: Callable[..., Awaitable[Any]]
    update: Callable[..., Awaitable[Any]]


def strategy(name: str, ttl: float = DEFAULT_TTL) -> Strategy:
    """Return new functions for a named strategy, which cache a value for `ttl` seconds.

    Those of `invalidation.py` ignore the TTL, and cache a value until it is replaced.

    Raises:
        ValueError: There is no such strategy, or the TTL is less than a millisecond.
    """
    if name not in STRATEGIES:
        raise ValueError(unknown_name("strategy", name, STRATEGIES))
    require(require_number(ttl, "ttl") >= 0.001, "ttl must be at least a millisecond")
    return STRATEGIES[name](ttl)


async def write_then_delete(cache: Any, db: Database, key: str, value: str) -> None:
    """Update a row as cache-aside does: write it to the database, then delete the cached copy."""
    await db.write(key, value)
    await cache.delete(key)


def _cache_aside(ttl: float) -> Strategy:
    async def get(cache: Any, db: Database, key: str) -> str | None:
        value: str | None = await cache.get(key)
        if value is None:
            value = await db.read(key)
            if value is not None:
                await cache.set(key, value, px=round(ttl * 1000))
        return value

    return Strategy(get, write_then_delete)


def _no_cache(_ttl: float) -> Strategy:
    async def get(_cache: Any, db: Database, key: str) -> str | None:
        return await db.read(key)

    # Updates still delete, so that the cache isn't stale when another strategy takes over.
    return Strategy(get, write_then_delete)


def _single_flight(ttl: float) -> Strategy:
    cache_aside = _cache_aside(ttl).get

    async def get(cache: Any, db: Database, key: str) -> Any:
        while (value := await cache.get(key)) is None:
            if await cache.set(f"lock:{key}", 1, nx=True, ex=1):
                try:
                    # This GETs again, because the last holder may have just finished.
                    return await cache_aside(cache, db, key)
                finally:
                    await cache.delete(f"lock:{key}")
            await asyncio.sleep(0.05)
        return value

    return Strategy(get, write_then_delete)


def _ttl_jitter(ttl: float) -> Strategy:
    async def get(cache: Any, db: Database, key: str) -> str | None:
        value: str | None = await cache.get(key)
        if value is None:
            value = await db.read(key)
            if value is not None:
                seconds = ttl * random.uniform(0.5, 1.5)
                await cache.set(key, value, px=max(round(1000 * seconds), 1))
        return value

    return Strategy(get, write_then_delete)


def _without_ttl(update: Callable[..., Awaitable[Any]]) -> Callable[[float], Strategy]:
    return lambda _ttl: Strategy(invalidation.get, update)


STRATEGIES: dict[str, Callable[[float], Strategy]] = {
    tr_noop("cache-aside"): _cache_aside,
    tr_noop("no cache"): _no_cache,
    tr_noop("single flight"): _single_flight,
    tr_noop("TTL jitter"): _ttl_jitter,
    tr_noop("write, then delete"): _without_ttl(write_then_delete),
    tr_noop("delete, then write"): _without_ttl(invalidation.delete_then_write),
    tr_noop("write, then set"): _without_ttl(invalidation.write_then_set),
    tr_noop("set, then write"): _without_ttl(invalidation.set_then_write),
    tr_noop("delayed double delete"): _without_ttl(invalidation.double_delete),
    tr_noop("lease"): lambda _: Strategy(invalidation.get_with_lease, write_then_delete),
}
"""The function that creates each strategy from a TTL in seconds. The names appear in views."""
