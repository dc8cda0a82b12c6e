"""Sharding schemes to compare with a hash ring: modulo, rendezvous and jump hashing.

They use the same hash functions and have the same methods (`sharding.py`), so `measures.py` works
on all of them. They differ in which keys move when a node joins or leaves. The trade-offs are the
cost of a lookup and whether an arbitrary node can be removed.
"""

import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import cast

from redislab.ring import vectors
from redislab.ring.distributions import CIRCLE_SIZE, Slots
from redislab.ring.hashes import DEFAULT_HASH, MASK_32, Word, murmur
from redislab.ring.sharding import Sharding

# The multiplier of jump hashing's linear congruential generator.
LCG_FACTOR = 2862933555777941757
MASK_64 = 2**64 - 1


class Modulo(Sharding):
    """Modulo sharding: the hash modulo the number of nodes, like nutcracker's modula.

    A node of weight w counts as w nodes. When the node count changes by one, all but about 1/n of
    the keys change owner.
    """

    def __init__(
        self,
        nodes: Iterable[str] | Mapping[str, int],
        *,
        hash: str = DEFAULT_HASH,  # noqa: A002 - nutcracker's name for it
    ) -> None:
        super().__init__(nodes, hash=hash)
        self._table = Slots(enumerate(self.weights.values()))


class Rendezvous(Sharding):
    """Rendezvous (highest random weight) hashing: the node with the top score owns the key.

    A score depends only on the key and the node, so removing a node moves only that node's keys,
    and spreads them evenly over the rest. There is no table: each lookup scores every node. With
    weights the score is -weight / ln(u), where u is the mixed hash scaled to between 0 and 1.
    Source: Thaler and Ravishankar, "Using name-based mappings to increase hit rates", 1998; for
    weights, Schindelhauer and Schomaker, "Weighted distributed hash tables", 2005.
    """

    def __init__(
        self,
        nodes: Iterable[str] | Mapping[str, int],
        *,
        hash: str = DEFAULT_HASH,  # noqa: A002 - nutcracker's name for it
    ) -> None:
        super().__init__(nodes, hash=hash)
        self._table = RendezvousTable(self.weights)


class Jump(Sharding):
    """Jump consistent hashing: no table, an even distribution and minimal key movement.

    Nodes are numbered from 0, and their names are only labels. Adding or removing the last node is
    therefore optimal, but removing one from the middle renumbers all nodes after it. Weights are
    not supported. Source: Lamping and Veach, "A fast, minimal memory, consistent hash algorithm",
    2014. Uses the `jump-consistent-hash` package if it is installed.

    Raises:
        ValueError: As for `Sharding`, or a weight is not 1.
    """

    def __init__(
        self,
        nodes: Iterable[str] | Mapping[str, int],
        *,
        hash: str = DEFAULT_HASH,  # noqa: A002 - nutcracker's name for it
    ) -> None:
        super().__init__(nodes, hash=hash)
        if set(self.weights.values()) != {1}:
            raise ValueError("jump hashing does not support weights")
        self._table = JumpTable(len(self.nodes))


class RendezvousTable:
    """The `OwnerTable` for rendezvous hashing.

    Args:
        weights: Weights by node name. Their order defines the owner indexes.
    """

    def __init__(self, weights: Mapping[str, int]) -> None:
        self._seeds = [(murmur(name.encode()), weight) for name, weight in weights.items()]
        self._has_equal_weights = len(set(weights.values())) == 1

    def owner(self, value: int) -> int:
        """Return the index of the owner of a hash."""
        scores: list[float] = [_fmix32(value ^ seed) for seed, _ in self._seeds]
        if not self._has_equal_weights:
            scores = [
                -weight / math.log((score + 0.5) / CIRCLE_SIZE)
                for score, (_, weight) in zip(scores, self._seeds, strict=True)
            ]
        return scores.index(max(scores))

    def owners_of(self, values: Sequence[int]) -> Sequence[int]:
        """Return the owners of many hashes as an array or a list."""
        if not vectors.has_numpy():
            return [self.owner(value) for value in values]
        import numpy as np

        hashes = np.asarray(values, np.uint32)
        best = np.zeros(len(hashes), np.int32)
        highest = np.full(len(hashes), -1.0)
        for index, (seed, weight) in enumerate(self._seeds):
            scores = _fmix32(hashes ^ seed)
            if not self._has_equal_weights:
                scores = -weight / np.log((scores + 0.5) / CIRCLE_SIZE)
            best[scores > highest] = index
            highest = np.maximum(highest, scores)
        return cast("Sequence[int]", best)


class JumpTable:
    """The `OwnerTable` for jump hashing.

    Args:
        count: The number of owners.
    """

    def __init__(self, count: int) -> None:
        self._count = count
        self._jump = _compiled_jump() or jump

    def owner(self, value: int) -> int:
        """Return the index of the owner of a hash."""
        return self._jump(value, self._count)

    def owners_of(self, values: Sequence[int]) -> Sequence[int]:
        """Return the owners of many hashes as a list."""
        find, count = self._jump, self._count
        return [find(value, count) for value in vectors.as_list(values)]


def jump(value: int, count: int) -> int:
    """Return the jump hash bucket of a 64-bit value among `count` (at least 1) buckets.

    A random generator seeded with the value picks the next bucket at which the owner would change
    as buckets are added one by one. The result is the last jump that stays below `count`.
    """
    bucket, next_bucket = -1, 0.0
    while next_bucket < count:
        bucket = int(next_bucket)
        value = value * LCG_FACTOR + 1 & MASK_64
        next_bucket = (bucket + 1) * (2**31 / ((value >> 33) + 1))
    return bucket


def _compiled_jump() -> Callable[[int, int], int] | None:
    """Return the C implementation of `jump`, or None if it is not installed."""
    try:
        from jump import hash as compiled
    except ImportError:  # optional: jump() above gives the same result
        return None
    return compiled


def _fmix32(value: Word) -> Word:
    """Apply the MurmurHash3 finalizer, which makes every output bit depend on all input bits."""
    value = (value ^ value >> 16) * 0x85EBCA6B & MASK_32
    value = (value ^ value >> 13) * 0xC2B2AE35 & MASK_32
    return value ^ value >> 16
