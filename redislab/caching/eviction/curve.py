"""The miss-ratio curve of exact LRU, from the reuse distance of each request.

A request's reuse distance is the number of distinct keys requested since the previous request for
its key, including that key. It hits in every LRU cache of at least that size, so one pass
over a trace gives the hits of all sizes.
"""

from array import array
from bisect import bisect_left
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass, field
from itertools import accumulate

from redislab.caching.eviction.policies import check_keys, check_size
from redislab.caching.eviction.trace import Trace

_BLOCK_BITS = 8  # 256 requests
_GROUP_BITS = 7  # 128 blocks
_SHORT_STRETCH = 512  # requests, up to which counting them singly is faster
_PROGRESS_EVERY = 2**16


@dataclass(frozen=True)
class MissRatioCurve:
    """The hits of an exact LRU cache on one trace, for every size. The cache starts empty.

    Attributes:
        requests: The length of the trace.
        hits_by_size: The hits for each size in keys, from 0 to the number of distinct keys.
    """

    requests: int
    hits_by_size: Sequence[int] = field(repr=False)

    @property
    def distinct_keys(self) -> int:
        """The number of distinct keys. The first request for each is a miss at any size."""
        return len(self.hits_by_size) - 1

    @property
    def best_hit_rate(self) -> float:
        """The hit rate of a cache that never evicts, from 0 to 1."""
        return self.hit_rate(self.distinct_keys)

    def hits(self, size: int) -> int:
        """Return the number of hits of a cache that holds `size` keys."""
        return self.hits_by_size[min(check_size(size), self.distinct_keys)]

    def hit_rate(self, size: int) -> float:
        """Return the share of requests that hit in a cache of `size` keys, from 0 to 1."""
        return self.hits(size) / self.requests

    def miss_ratio(self, size: int) -> float:
        """Return the share of requests that miss in a cache of `size` keys, from 0 to 1."""
        return (self.requests - self.hits(size)) / self.requests

    def size_for(self, hit_rate: float) -> int:
        """Return the smallest size, in keys, that reaches a hit rate such as 0.9.

        Raises:
            ValueError: The hit rate isn't between 0 and 1, or no size reaches it.
        """
        if not 0 <= hit_rate <= 1:
            raise ValueError(f"a hit rate is between 0 and 1, such as 0.9, not {hit_rate}")
        if hit_rate > self.best_hit_rate:
            raise ValueError(
                f"no size reaches {100 * hit_rate:g}% on this trace: the first request for each "
                f"key always misses, which leaves {self.best_hit_rate:.1%} at best"
            )
        return bisect_left(self.hits_by_size, hit_rate, key=lambda hits: hits / self.requests)

    def round_sizes(self, count: int = 10) -> list[int]:
        """Return up to `count` sizes for a table: 1, 2 or 5 times a power of ten, then all keys."""
        powers = range(len(str(self.distinct_keys)))
        sizes = [digit * 10**power for power in powers for digit in (1, 2, 5)]
        return [*(size for size in sizes if size < self.distinct_keys), self.distinct_keys][-count:]


def miss_ratio_curve(
    trace: Iterable[Hashable], *, progress: Callable[[float], object] | None = None
) -> MissRatioCurve:
    """Compute the hits of exact LRU for every cache size.

    Args:
        trace: The requested keys, in order.
        progress: Called now and then with the share of the work that is done, from 0 to 1.

    Raises:
        ValueError: The trace is empty.
    """
    keys = trace.keys if isinstance(trace, Trace) else _numbered(check_keys(trace))
    if not keys:
        raise ValueError("the trace has no requests")
    return MissRatioCurve(len(keys), array("q", accumulate(_count_distances(keys, progress))))


def _numbered(trace: Iterable[Hashable]) -> Sequence[int]:
    numbers: dict[Hashable, int] = {}
    return array("I", (numbers.setdefault(key, len(numbers)) for key in trace))


def _count_distances(keys: Sequence[int], progress: Callable[[float], object] | None) -> list[int]:
    """Return how many requests have each reuse distance. The keys are numbered from 0.

    A request is superseded once its key is requested again, so the distinct keys in a stretch are
    its requests that aren't. Superseded requests are counted singly, per block and per group of
    blocks. Built-in sums over those three levels are much faster in Python than a Fenwick tree.
    """
    total, distinct = len(keys), max(keys) + 1
    counts = [0] * (distinct + 1)
    last_use = array("q", [-1]) * distinct
    superseded = bytearray(total)
    blocks = [0] * ((total >> _BLOCK_BITS) + 1)
    groups = [0] * ((len(blocks) >> _GROUP_BITS) + 1)
    for start in range(0, total, _PROGRESS_EVERY):
        end = min(start + _PROGRESS_EVERY, total)
        groups_end = (end >> _BLOCK_BITS >> _GROUP_BITS) + 1
        for now, key in enumerate(keys[start:end], start):
            before = last_use[key]
            last_use[key] = now
            if before < 0:
                continue
            block = before >> _BLOCK_BITS
            group = block >> _GROUP_BITS
            if now - before < _SHORT_STRETCH:
                repeats = superseded.count(1, before, now)
            else:
                repeats = (
                    superseded.count(1, before, (block + 1) << _BLOCK_BITS)
                    + sum(blocks[block + 1 : (group + 1) << _GROUP_BITS])
                    + sum(groups[group + 1 : groups_end])
                )
            counts[now - before - repeats] += 1
            superseded[before] = 1
            blocks[block] += 1
            groups[group] += 1
        if progress is not None:
            progress(end / total)
    return counts
