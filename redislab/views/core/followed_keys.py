"""`FollowedKeys`, which reads what each holder has under a few named keys, for `static/key-tag.js`.

A watch keeps one, and adds what it returns to each frame:

    self._followed = FollowedKeys(lab)
    state |= self._followed.read(["price"], ["redis-1", "redis-2"])
    state |= self._followed.read(["price"], ["redis-1"], {"database": lambda key: StoredKey("11")})

The frame key `followed` then has a copy for each key and holder:

    {"price": {"redis-1": {"value": "10", "ttl": 4.2, "full_ttl": 10.0},  # in seconds
               "redis-2": {"value": None},                                # missing, or expired
               "redis-3": None,                                           # no answer
               "database": {"value": "11"}}}

In `sim`, the servers are read from memory, which takes no lab time and changes nothing. In `live`
and `redis`, each key costs three commands per server, which count as reads of that key. An
attached lab is not asked, and its frames have no `followed`.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence

from redislab.labs.core.stored_keys import StoredKey
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.views.core.recording import Json

__all__ = ["VALUE_LENGTH_MAX", "FollowedKeys", "Holder", "StoredKey", "shown_value"]

VALUE_LENGTH_MAX = 40  # characters of a value in a frame; copies are compared only that far

type Holder = Callable[[str], StoredKey | None]
"""Returns what a holder other than a Redis server has under a key; None if that isn't known."""


def shown_value(value: str) -> str:
    """Return as much of a value as a frame holds."""
    return value if len(value) <= VALUE_LENGTH_MAX else value[:VALUE_LENGTH_MAX] + "…"


class FollowedKeys:
    """Reads named keys for a lab's frames, and remembers where each time to live began."""

    def __init__(self, lab: Lab) -> None:
        self._lab = lab
        self._ttls: dict[tuple[str, str], tuple[float, float]] = {}  # the latest, and the full one

    def read(
        self,
        keys: Sequence[str],
        servers: Iterable[str],
        others: Mapping[str, Holder] | None = None,
    ) -> dict[str, Json]:
        """Return what to add to a frame.

        Args:
            keys: The keys to follow, in database 0.
            servers: The Redis servers to read, which excludes Sentinels and proxies.
            others: Further holders by name, such as a database or a process's local copy.
        """
        internals = Internals(self._lab)
        if not keys or internals.is_attached:
            return {}
        held = {name: internals.observer.stored_keys(name, keys) for name in servers}
        held |= {name: [read(key) for key in keys] for name, read in (others or {}).items()}
        followed: dict[str, Json] = {
            key: {name: self._copy(key, name, stored[index]) for name, stored in held.items()}
            for index, key in enumerate(keys)
        }
        return {"followed": followed}

    def _copy(self, key: str, holder: str, stored: StoredKey | None) -> Json:
        if stored is None:
            return None
        value = stored.value and shown_value(stored.value)
        latest, full = self._ttls.pop((key, holder), (0.0, 0.0))
        if stored.ttl is None:
            return {"value": value}
        ttl = round(stored.ttl, 3)
        full = ttl if ttl > latest else full
        self._ttls[key, holder] = ttl, full
        return {"value": value, "ttl": ttl, "full_ttl": full}
