"""Inspect a lock's keys from outside, without knowing their names or what they contain."""

from dataclasses import dataclass
from typing import Any

from redislab.caching.locks.workers import Workers

TTL_SECONDS_MAX = 300.0
"""No trial waits for a key that lasts longer, so such a lock counts as never expiring."""
_CLOCK_TOLERANCE_SECONDS = 0.03  # PTTL's reply takes time to arrive


@dataclass(frozen=True)
class ExpiringKey:
    """A key with a TTL.

    Attributes:
        value: Its value, as `DUMP` returns it.
        deadline: The lab time at which it expires.
    """

    value: bytes
    deadline: float

    def is_unchanged_in(self, later: ExpiringKey | None) -> bool:
        """Return whether a later reading has the same value and deadline."""
        return (
            later is not None
            and later.value == self.value
            and abs(later.deadline - self.deadline) < _CLOCK_TOLERANCE_SECONDS
        )


def expiring_keys(workers: Workers) -> dict[tuple[str, str], ExpiringKey]:
    """Return the keys with a TTL on the lock's running servers, by server and name."""
    lab, found = workers.lab, {}
    for server in workers.servers:
        if lab.backend.state(server) != "running":
            continue
        client: Any = lab.client(server, decode_responses=False)
        with client:
            for key in sorted(client.keys()):
                value, ttl_ms = client.pipeline().dump(key).pttl(key).execute()
                if ttl_ms >= 0:
                    name = key.decode(errors="replace")
                    found[server, name] = ExpiringKey(value, lab.now + ttl_ms / 1000)
    return found


def longest_ttl(workers: Workers) -> float:
    """Return the seconds until all keys that are worth waiting for have expired."""
    ttls = [key.deadline - workers.lab.now for key in expiring_keys(workers).values()]
    return max((ttl for ttl in ttls if ttl <= TTL_SECONDS_MAX), default=0.0)
