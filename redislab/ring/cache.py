"""Bounded caches that remember which shard owns a frequently used key.

`KeyCache` is a dictionary that computes missing values. It is cleared when it is full. A frequent
key is then recomputed once per `CACHED_KEYS_MAX` misses, whereas LRU bookkeeping would slow down
every lookup. Long keys are not cached, which limits the cache to a few tens of megabytes.
`KeyListCache` keeps the results for the last few whole lists of keys.
"""

from collections.abc import Callable, Sequence

CACHED_KEYS_MAX = 131_072
# In bytes or characters.
KEY_LENGTH_MAX = 128
# The number of key lists whose results a `KeyListCache` keeps.
CACHED_LISTS_MAX = 4


class KeyCache[K: str | bytes, V](dict[K, V]):
    """A memoizing dictionary: `cache[key]` calls a function only on a miss.

    Args:
        compute: The function. Its exceptions propagate from the lookup and nothing is cached.
    """

    __slots__ = ("_compute",)

    def __init__(self, compute: Callable[[K], V]) -> None:
        super().__init__()
        self._compute = compute

    def __missing__(self, key: K) -> V:
        value = self._compute(key)
        if len(key) <= KEY_LENGTH_MAX:
            if len(self) >= CACHED_KEYS_MAX:
                self.clear()
            self[key] = value
        return value


class KeyListCache:
    """A cache of a function's results for the last few whole lists of keys.

    Shardings are compared and measured with the same keys many times over. Comparing two lists of
    keys takes about a hundredth of the time needed to hash them.

    Args:
        compute: The function, which takes a name and a list of keys.
    """

    def __init__(self, compute: Callable[[str, list[str | bytes]], Sequence[int]]) -> None:
        self._compute = compute
        self._recent: tuple[tuple[str, list[str | bytes], Sequence[int]], ...] = ()

    def __call__(self, name: str, keys: list[str | bytes]) -> Sequence[int]:
        """Return the function's result. The caller must not modify the result or the list."""
        for known_name, known_keys, found in self._recent:
            if known_name == name and known_keys == keys:
                return found
        values = self._compute(name, keys)
        if len(keys) <= CACHED_KEYS_MAX:
            self._recent = ((name, keys, values), *self._recent[: CACHED_LISTS_MAX - 1])
        return values

    def clear(self) -> None:
        """Empty the cache."""
        self._recent = ()
