"""An optional tier in the process's memory, in front of a Cache or a ThreadCache.

It adds at most `ttl` to that cache's staleness. It relies on no message, so no fault extends that.
"""

import asyncio
import json
import threading
import time
from collections import OrderedDict
from dataclasses import KW_ONLY, dataclass
from typing import Any


@dataclass
class _Entry:
    expires_at: float
    text: str | None = None  # JSON, so that each reader gets its own copy


@dataclass(eq=False)
class _LocalTier:
    cache: Any  # the second level
    _: KW_ONLY
    ttl: float = 1  # in seconds
    max_keys: int = 1000  # the least recently used one is evicted
    max_length: int = 10_000  # of a value's JSON; longer ones aren't kept

    def __post_init__(self) -> None:
        if min(self.ttl, self.max_keys, self.max_length) < 0:
            raise ValueError("ttl, max_keys and max_length can't be negative")
        self.counts = {"hits": 0, "misses": 0}
        self._entries: OrderedDict[str, _Entry] = OrderedDict()
        self._lock = threading.Lock()  # never held during I/O

    def _find(self, key: str, now: float) -> tuple[_Entry, str | None]:
        """Return the key's entry, and its text if this is a hit."""
        with self._lock:
            entry = self._entries.get(key)
            if entry is None or now >= entry.expires_at:
                # The TTL starts before the lookup, so a slow reply can't extend it.
                entry = self._entries[key] = _Entry(now + self.ttl)
            self._entries.move_to_end(key)
            if len(self._entries) > self.max_keys:
                self._entries.popitem(last=False)
            text = entry.text
            self.counts["misses" if text is None else "hits"] += 1
            return entry, text

    def _fill(self, entry: _Entry, value: Any) -> None:
        """Store a value. If its entry was dropped during the lookup, no reader will find it."""
        if entry.text is None and len(text := json.dumps(value)) <= self.max_length:
            entry.text = text

    def _drop(self, key: str) -> None:
        with self._lock:
            self._entries.pop(key, None)


class LocalCache(_LocalTier):
    """Local copies in front of a Cache. Create it once per event loop."""

    async def get(self, key: str) -> Any:
        entry, text = self._find(key, asyncio.get_running_loop().time())
        if text is not None:
            return json.loads(text)
        value = await self.cache.get(key)
        self._fill(entry, value)
        return value

    async def update(self, key: str, value: Any) -> None:
        try:
            await self.cache.update(key, value)
        finally:  # any earlier, a reader could copy the old value from Redis again
            self._drop(key)

    async def invalidate(self, key: str) -> bool:
        try:
            return bool(await self.cache.invalidate(key))
        finally:
            self._drop(key)


class LocalThreadCache(_LocalTier):
    """Local copies in front of a ThreadCache. Create it once per process, for all its threads."""

    def get(self, key: str) -> Any:
        entry, text = self._find(key, time.monotonic())
        if text is not None:
            return json.loads(text)
        value = self.cache.get(key)
        self._fill(entry, value)
        return value

    def invalidate(self, key: str) -> bool:
        try:
            return bool(self.cache.invalidate(key))
        finally:  # any earlier, a reader could copy the old value from Redis again
            self._drop(key)
