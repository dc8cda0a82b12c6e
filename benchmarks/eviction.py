"""Benchmark eviction hit rates against real Redis, and the overhead of `maxmemory`.

A cache-aside client reads keys and writes those that it missed, with values of 20 to 5,000 bytes.
The LRU clock counts seconds, so the pace matters: the real servers get the requests spread over
`TRACE_SECONDS`, and ours gets them in a simulation at the same moments. Redis has overhead that we
don't model, so our limit is adjusted until both hold the same number of keys.
"""

import contextlib
import subprocess
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import accumulate
from random import Random
from statistics import mean, median
from zlib import crc32

import redis

from benchmarks import servers
from benchmarks.rows import Plan, Row
from redislab import SingleLab

EVICTION_POLICIES = (
    *("allkeys-lru", "allkeys-lfu", "allkeys-random"),
    *("volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "noeviction"),
)
VALUE_SIZES = (20, 100, 100, 300, 1000, 5000)
CACHE_BYTES = 2_500_000
# The time over which the trace of requests is replayed.
TRACE_SECONDS = 20.0
BATCH_SIZE = 50
# The number of SETs in the benchmark of `maxmemory` overhead.
FILL_KEYS = 300_000


@dataclass
class Cache:
    """A cache-aside client and its hit statistics."""

    client: redis.Redis
    hits: int = 0
    reads: int = 0

    def __post_init__(self) -> None:
        self.sizes: list[int] = []

    def set_memory_limit(self, policy: str, room: float) -> None:
        """Set the eviction policy, and `maxmemory` to `room` bytes above current usage."""
        used = self.client.info("memory")["used_memory"]
        self.client.config_set("maxmemory-policy", policy, "maxmemory", int(used + room))

    def request(self, keys: Sequence[bytes]) -> None:
        """Read the keys, SET those that miss, and record the hits and the key count."""
        pipe = self.client.pipeline(transaction=False)
        for key, value in zip(keys, self.client.mget(keys), strict=True):
            self.reads += 1
            if value is None:
                pipe.set(key, b"x" * VALUE_SIZES[crc32(key) % len(VALUE_SIZES)], ex=3600)
            else:
                self.hits += 1
        self.sizes.append(pipe.dbsize().execute(raise_on_error=False)[-1])

    @property
    def hit_percent(self) -> float:
        return 100 * self.hits / self.reads

    @property
    def resident(self) -> float:
        """The mean number of keys in the second half of the run."""
        return mean(self.sizes[len(self.sizes) // 2 :])


def eviction_rows(plan: Plan) -> Iterator[Row]:
    """Measure each policy's hit rate on a Zipf trace, and the overhead of `maxmemory`."""
    weights = list(accumulate(1 / rank**0.9 for rank in range(1, 20_001)))
    trace = Random(1).choices(range(len(weights)), cum_weights=weights, k=60_000)
    yield from hit_rate_rows(trace)
    yield fill_row(plan)


def hit_rate_rows(trace: Sequence[int]) -> Iterator[Row]:
    """Yield a row for each eviction policy, given a trace of key numbers."""
    keys = [b"key:%d" % number for number in trace]
    batches = [keys[at : at + BATCH_SIZE] for at in range(0, len(keys), BATCH_SIZE)]
    real, moments = _replay_on_real_redis(batches)
    for policy, theirs in real.items():
        room = float(CACHE_BYTES)
        for _ in range(3):
            ours = _replay_in_sim(policy, room, batches, moments)
            if abs(ours.resident / theirs.resident - 1) < 0.01:
                break
            room *= theirs.resident / ours.resident
        detail = (
            f"ours {ours.hit_percent:.1f}% with {ours.resident:.0f} keys, "
            f"Redis {theirs.hit_percent:.1f}% with {theirs.resident:.0f}"
        )
        gap = abs(ours.hit_percent - theirs.hit_percent)
        yield Row(f"hit rate with {policy}, deviation", gap, 1, "at most", "points", detail)


def fill_row(plan: Plan) -> Row:
    """Our CPU time for pipelined SETs of new keys, with a far-off `maxmemory` and without."""
    ratios = [_fill_seconds("4gb") / _fill_seconds("0") for _ in range(plan.rounds)]
    return Row("filling with a high maxmemory vs. no limit", median(ratios), 1.2, "at most")


def _replay_on_real_redis(batches: list[list[bytes]]) -> tuple[dict[str, Cache], list[float]]:
    with contextlib.ExitStack() as stack:
        caches = {}
        for policy in EVICTION_POLICIES:
            port, _ = stack.enter_context(servers.real("--latency-tracking", "no"))
            caches[policy] = Cache(stack.enter_context(redis.Redis(servers.HOST, port)))
            caches[policy].set_memory_limit(policy, CACHE_BYTES)
        began, moments = time.monotonic(), []
        for number, batch in enumerate(batches):
            time.sleep(max(began + TRACE_SECONDS * number / len(batches) - time.monotonic(), 0))
            moments.append(time.monotonic() - began)
            for cache in caches.values():
                cache.request(batch)
        return caches, moments


def _replay_in_sim(
    policy: str, room: float, batches: list[list[bytes]], moments: list[float]
) -> Cache:
    with SingleLab(world="sim") as lab:
        cache = Cache(lab.client())
        cache.set_memory_limit(policy, room)
        began = lab.now
        for batch, moment in zip(batches, moments, strict=True):
            lab.run_for(max(began + moment - lab.now, 0))
            cache.request(batch)
        return cache


def _fill_seconds(limit: str) -> float:
    """Return our server's CPU time for `FILL_KEYS` SETs with `maxmemory` set to `limit`."""
    options = ("--maxmemory", limit, "--maxmemory-policy", "allkeys-lru")
    with servers.ours(*options) as (port, _), redis.Redis(servers.HOST, port) as client:

        def cpu_seconds() -> float:
            cpu = client.info("cpu")
            return float(cpu["used_cpu_user"] + cpu["used_cpu_sys"])

        before = cpu_seconds()
        words = f"-p {port} -t set -n {FILL_KEYS} -r 100000000 -d 100 -P 100 -c 4 -q".split()
        subprocess.run(
            [servers.find_program("redis-benchmark"), *words], check=True, capture_output=True
        )
        return cpu_seconds() - before
