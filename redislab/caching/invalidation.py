"""The strategies of lesson 7.1, which differ in how they keep the cache up to date.

None of them sets a TTL, so that a race shows its full effect.
"""

import asyncio
import random
from typing import Any

from redislab.caching.database import Database

SECOND_DELETE_SECONDS = 0.5
LEASE_PREFIX = "lease:"

_FILL_SCRIPT = """
if redis.call('GET', KEYS[1]) == ARGV[1] then
    return redis.call('SET', KEYS[1], ARGV[2])
end"""


async def get(cache: Any, db: Database, key: str) -> str | None:
    """Read a row through the cache."""
    value: str | None = await cache.get(key)
    if value is None and (value := await db.read(key)) is not None:
        await cache.set(key, value)
    return value


async def get_with_lease(cache: Any, db: Database, key: str) -> str | None:
    """Read a row through the cache, and store it only if the key wasn't deleted meanwhile."""
    value: str | None = await cache.get(key)
    if value is not None and not value.startswith(LEASE_PREFIX):
        return value
    lease = f"{LEASE_PREFIX}{random.getrandbits(48):x}"
    granted = await cache.set(key, lease, nx=True, ex=10)
    value = None
    try:
        value = await db.read(key)
    finally:
        if granted and value is None:  # no such row, or the query failed
            await cache.delete(key)
    if granted and value is not None:
        await cache.eval(_FILL_SCRIPT, 1, key, lease, value)
    return value


async def delete_then_write(cache: Any, db: Database, key: str, value: str) -> None:
    """Delete the cached copy, then write the row."""
    await cache.delete(key)
    await db.write(key, value)


async def write_then_set(cache: Any, db: Database, key: str, value: str) -> None:
    """Write the row, then overwrite the cached copy."""
    await db.write(key, value)
    await cache.set(key, value)


async def set_then_write(cache: Any, db: Database, key: str, value: str) -> None:
    """Overwrite the cached copy, then write the row."""
    await cache.set(key, value)
    await db.write(key, value)


async def double_delete(cache: Any, db: Database, key: str, value: str) -> None:
    """Write the row and delete the cached copy, then delete it again after returning."""

    async def delete_later() -> None:
        await asyncio.sleep(SECOND_DELETE_SECONDS)
        await cache.delete(key)

    await db.write(key, value)
    await cache.delete(key)
    asyncio.create_task(delete_later())  # noqa: RUF006 - its timer keeps it alive, then the lab
