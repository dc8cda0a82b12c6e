"""Four measures of a sharding scheme's quality: balance, monotonicity, spread and load.

They come from Karger, Lehman, Leighton, Panigrahy, Levine and Lewin, "Consistent hashing and random
trees: distributed caching protocols for relieving hot spots on the World Wide Web", STOC 1997,
section 4. In the paper, a *view* is the set of nodes that one client knows, and a *ranged hash
function* assigns each key to a node of a view. The paper proves bounds over a whole family of
functions; here each measure is counted for one sharding and the given keys.

- **Balance**: within one view, nodes get about the same number of keys.
- **Monotonicity**: when nodes are added to a view, a key either stays or moves to a new node, never
  from one old node to another.
- **Spread**: across many clients with different views, a key has few distinct owners.
- **Load**: across many clients with different views, a node gets few distinct keys.
"""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from redislab.ring.sharding import Key, Sharding, reject_single_key


@dataclass(frozen=True)
class Balance:
    """The evenness of the key distribution within one view.

    Attributes:
        counts: The number of keys on each node.
        fair: Each node's fair number of keys, given its weight.
        peak: The largest ratio of actual to fair count. 1 is perfect; a node at 1.3 needs 30% more
            capacity than planned.
        low: The smallest such ratio.
        deviation: The standard deviation of the ratios around 1.
    """

    counts: dict[str, int]
    fair: dict[str, float]
    peak: float
    low: float
    deviation: float


@dataclass(frozen=True)
class Monotonicity:
    """Counts of the keys that moved when nodes were added to a view.

    Attributes:
        keys: The total number of keys.
        to_new: The number of keys that moved to a new node.
        between_old: The number of keys that moved needlessly between two old nodes.
    """

    keys: int
    to_new: int
    between_old: int

    @property
    def is_monotone(self) -> bool:
        """Whether no key moved between two old nodes."""
        return self.between_old == 0


@dataclass(frozen=True)
class Spread:
    """The number of distinct owners per key across several views.

    Attributes:
        largest: The maximum over all keys, which is the paper's spread.
        mean: The mean over all keys.
        counts: A histogram from number of owners to number of keys.
    """

    largest: int
    mean: float
    counts: dict[int, int]


@dataclass(frozen=True)
class Load:
    """The number of distinct keys per node across several views.

    Attributes:
        largest: The maximum over all nodes, which is the paper's load.
        counts: The number of distinct keys for each node.
        ratio: `largest` divided by the keys per node if every view had all nodes and were perfectly
            balanced. 1 is perfect.
    """

    largest: int
    counts: dict[str, int]
    ratio: float


def balance(sharding: Sharding, keys: Iterable[Key]) -> Balance:
    """Measure how evenly keys are distributed; a repeated key counts each time, like requests.

    Raises:
        ValueError: There are no keys.
    """
    counts = sharding.counts(keys)
    total = sum(counts.values())
    if not total:
        raise ValueError("balance needs at least one key")
    weights = sum(sharding.weights.values())
    fair = {node: total * weight / weights for node, weight in sharding.weights.items()}
    ratios = [counts[node] / fair[node] for node in sharding.nodes]
    deviation = math.sqrt(sum((ratio - 1) ** 2 for ratio in ratios) / len(ratios))
    return Balance(counts, fair, max(ratios), min(ratios), deviation)


def monotonicity(smaller: Sharding, larger: Sharding, keys: Iterable[Key]) -> Monotonicity:
    """Count the keys that move when nodes are added; for a removal, read the result in reverse.

    Raises:
        ValueError: The larger view lacks a node of the smaller one.
    """
    old = set(smaller.nodes)
    if missing := sorted(old - set(larger.nodes)):
        raise ValueError(f"the larger view lacks {', '.join(missing)}")
    change = smaller.moved(larger, keys)
    between = sum(count for (_, to), count in change.flows.items() if to in old)
    return Monotonicity(change.keys, change.moved - between, between)


def spread(views: Sequence[Sharding], keys: Iterable[Key]) -> Spread:
    """Count each key's distinct owners across the views of several clients.

    Raises:
        ValueError: There are no views or no keys.
        TypeError: A single view or key was passed instead of a list.
    """
    keys = _distinct_keys(views, keys)
    owners = zip(*(view.owners(keys) for view in views), strict=True)
    sizes = [len(set(key_owners)) for key_owners in owners]
    counts = {size: sizes.count(size) for size in sorted(set(sizes))}
    return Spread(max(sizes), sum(sizes) / len(sizes), counts)


def load(views: Sequence[Sharding], keys: Iterable[Key]) -> Load:
    """Count each node's distinct keys across the views of several clients.

    Raises:
        ValueError: There are no views or no keys.
        TypeError: A single view or key was passed instead of a list.
    """
    keys = _distinct_keys(views, keys)
    keys_by_node: dict[str, set[Key]] = {node: set() for view in views for node in view.nodes}
    for view in views:
        for key, node in zip(keys, view.owners(keys), strict=True):
            keys_by_node[node].add(key)
    counts = {node: len(found) for node, found in keys_by_node.items()}
    largest = max(counts.values())
    return Load(largest, counts, largest * len(counts) / len(keys))


def _distinct_keys(views: Sequence[Sharding], keys: Iterable[Key]) -> list[Key]:
    """Validate the arguments of `spread` or `load`, and return the keys without duplicates."""
    if isinstance(views, Sharding):
        raise TypeError("views must be a list of shardings, one for each client")
    found = list(dict.fromkeys(reject_single_key(keys)))
    if not views or not found:
        raise ValueError("at least one view and one key are required")
    return found
