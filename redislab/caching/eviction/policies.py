"""Count the hits of exact eviction policies on a trace.

Each cache starts empty, holds `size` keys, and stores every key that it misses, as Redis does when
an application uses cache-aside. These are also the rules of the libCacheSim simulator.
"""

from array import array
from collections import OrderedDict
from collections.abc import Hashable, Iterable
from heapq import heapify, heappop, heappush
from operator import index

_NEVER = -1
_HEAP_SLACK = 64


def lru_hits(trace: Iterable[Hashable], size: int) -> int:
    """Return the hits of a cache of `size` keys that evicts the least recently used key."""
    return _queue_hits(trace, size, refreshes=True)


def fifo_hits(trace: Iterable[Hashable], size: int) -> int:
    """Return the hits of a cache of `size` keys that evicts the key that it stored first."""
    return _queue_hits(trace, size, refreshes=False)


def belady_hits(trace: Iterable[Hashable], size: int) -> int:
    """Return the hits of a cache of `size` keys that evicts the key whose next use is furthest.

    This is Belady's algorithm. No policy that stores every missed key gets more hits. The missed
    key is stored even if it is needed later than all the others.
    """
    if not check_size(size):
        return 0
    next_uses = _next_uses(trace)
    # A cached key is represented by the position of its next request.
    will_hit = bytearray(len(next_uses))
    furthest_first: list[int] = []
    spare = size  # slots that are empty, or hold a key that is never requested again
    for now, next_use in enumerate(next_uses):
        if not will_hit[now]:
            if spare:
                spare -= 1
            else:
                will_hit[-heappop(furthest_first)] = 0
        if next_use == _NEVER:
            spare += 1
            continue
        will_hit[next_use] = 1
        heappush(furthest_first, -next_use)
        if len(furthest_first) > 2 * size + _HEAP_SLACK:  # past positions are never popped
            furthest_first = [entry for entry in furthest_first if -entry > now]
            heapify(furthest_first)
    return will_hit.count(1)


def check_size(size: int) -> int:
    """Return a cache size, or raise TypeError or ValueError if it isn't a number of keys."""
    if not hasattr(size, "__index__"):
        raise TypeError(f"the cache size must be a whole number of keys, not {size!r}")
    if size < 0:
        raise ValueError(f"the cache size can't be negative: {size}")
    return index(size)


def check_keys(trace: Iterable[Hashable]) -> Iterable[Hashable]:
    """Return a trace, or raise TypeError for a string, whose letters would count as keys."""
    if isinstance(trace, str | bytes):
        raise TypeError("a trace is a sequence of keys; use read_trace(path) or parse_trace(text)")
    return trace


def _queue_hits(trace: Iterable[Hashable], size: int, *, refreshes: bool) -> int:
    check_size(size)
    queue: OrderedDict[Hashable, None] = OrderedDict()
    hits = 0
    for key in check_keys(trace):
        if key in queue:
            hits += 1
            if refreshes:
                queue.move_to_end(key)
        else:
            queue[key] = None
            if len(queue) > size:
                queue.popitem(last=False)
    return hits


def _next_uses(trace: Iterable[Hashable]) -> array[int]:
    """Return, for each request, the position of the next request for the same key."""
    next_uses = array("q")
    last_use: dict[Hashable, int] = {}
    for now, key in enumerate(check_keys(trace)):
        if key in last_use:
            next_uses[last_use[key]] = now
        last_use[key] = now
        next_uses.append(_NEVER)
    return next_uses
