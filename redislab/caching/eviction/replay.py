"""Replay a trace on a lab's server, to measure the eviction policies that Redis really has."""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, field
from statistics import fmean
from typing import Any

from redislab.caching.eviction.policies import check_keys, check_size
from redislab.labs.single import SingleLab

_VALUE = b"x" * 500  # large enough that a change in a client's buffers displaces few keys
_BYTES_PER_KEY = 560  # a little less than any server needs, so that corrections don't overshoot
_BATCH_MAX = 25  # fits into the 16 KiB that Redis reads at once


@dataclass(frozen=True)
class Replay:
    """The result of `replay_trace`.

    Attributes:
        outcomes: For each request, 1 if it hit and 0 if it missed.
        resident_keys: The average number of keys once the server was full, or else the last number.
        seconds: How long the replay took on the lab's clock. A slow machine may not keep the pace.
    """

    outcomes: bytes = field(repr=False)
    resident_keys: float
    seconds: float

    @property
    def hits(self) -> int:
        """The number of hits."""
        return self.outcomes.count(1)

    @property
    def hit_rate(self) -> float:
        """The share of requests that hit, from 0 to 1."""
        return self.hits / len(self.outcomes)


def replay_trace(
    lab: SingleLab,
    trace: Iterable[Hashable],
    size: int,
    policy: str = "allkeys-lru",
    *,
    samples: int = 5,
    rate: float = 1000,
) -> Replay:
    """Empty a lab's server, and use it as a cache of `size` keys for a trace.

    Redis limits bytes and not keys, so `maxmemory` is adjusted along the way to keep the number of
    keys at `size`. Each request is one `SET key value NX`, which like cache-aside uses a key that
    exists and stores one that doesn't, but can be pipelined.

    Args:
        lab: The lab. Its server keeps the keys and the settings afterward.
        trace: The requested keys, in order. They are renamed as they appear, so that all have the
            same length: "key:000000000", "key:000000001" and so on.
        size: The number of keys that the server should hold.
        policy: The `maxmemory-policy`. The keys have no TTL, so a volatile policy evicts nothing.
        samples: The `maxmemory-samples`.
        rate: Requests per second. The pace matters, because Redis's LRU clock counts seconds.

    Raises:
        TypeError: The lab is not a `SingleLab`.
        ValueError: The trace is empty, or the size or the rate isn't positive.
        redis.ResponseError: The server rejects the policy or the number of samples.
    """
    if not isinstance(lab, SingleLab):
        raise TypeError(f"a replay erases the server, so it needs a SingleLab, not {lab!r}")
    if not (check_size(size) and rate > 0):
        raise ValueError(f"the size and the rate must be positive: got {size=}, {rate=}")
    numbers: dict[Hashable, int] = {}
    keys = [numbers.setdefault(key, len(numbers)) for key in check_keys(trace)]
    if not keys:
        raise ValueError("the trace has no requests")
    batch_size = int(max(1, min(_BATCH_MAX, rate / 10, size / 4)))
    with lab.client() as client:
        settings = {"maxmemory": 0, "maxmemory-policy": policy, "maxmemory-samples": samples}
        for name, value in settings.items():  # Redis 6.2 takes only one at a time
            client.config_set(name, value)
        client.flushall()
        limit = _KeyLimit(client, size)
        outcomes = bytearray()
        began = lab.now
        for start in range(0, len(keys), batch_size):
            if (wait := began + start / rate - lab.now) > 0:
                lab.run_for(wait)
            pipeline = client.pipeline(transaction=False)
            for key in keys[start : start + batch_size]:
                pipeline.execute_command("SET", b"key:%09d" % key, _VALUE, "NX")
            *replies, count = pipeline.dbsize().execute(raise_on_error=False)
            for key, reply in zip(keys[start : start + batch_size], replies, strict=True):
                # A full server that can't evict rejects the SET, even if the key exists.
                is_rejected = isinstance(reply, Exception)
                outcomes.append(client.exists(b"key:%09d" % key) if is_rejected else not reply)
            limit.observe(count, has_stored=True in replies)
        return Replay(bytes(outcomes), fmean(limit.counts or [count]), lab.now - began)


class _KeyLimit:
    """Steers `maxmemory` so that a server holds a given number of keys."""

    def __init__(self, client: Any, size: int) -> None:
        self._client, self._size = client, size
        self._maxmemory = 0
        self.counts: list[int] = []

    def observe(self, count: int, *, has_stored: bool) -> None:
        """Correct the limit, given the number of keys after a batch of requests."""
        missing = self._size - count
        if self._maxmemory:
            # While the server is still growing into a higher limit, raising it would overshoot.
            is_growing = missing > 0 and (count > self.counts[-1] or not has_stored)
            self.counts.append(count)
            if abs(missing) <= self._size // 200 or is_growing:
                return
        elif missing > 0:
            return
        else:
            self._maxmemory = self._client.info("memory")["used_memory"]
            self.counts.append(count)
        self._maxmemory = max(self._maxmemory + missing * _BYTES_PER_KEY, 1)
        self._client.config_set("maxmemory", self._maxmemory)
