"""Map a hash to a server with the ketama continuum or modula slots.

A continuum is a circle of 2**32 positions that holds the servers' points. A hash belongs to the
first point at or after it, wrapping around after the last point. The table is built once and
searched with binary search. A server's point count follows its weight. Ketama computes the count
with C floats, and this module reproduces their rounding, because key placement depends on it: a
server may get 4 fewer points than exact arithmetic would give it. Modula instead takes the hash
modulo the number of slots, and a server has one slot per unit of weight. Follows
`src/hashkit/nc_ketama.c` and `nc_modula.c` of twemproxy 0.5.0.
"""

import struct
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Sequence
from hashlib import md5
from itertools import accumulate, pairwise
from typing import Protocol

from redislab.ring import vectors

DISTRIBUTIONS = ("ketama", "modula", "random")
DEFAULT_DISTRIBUTION = "ketama"
CIRCLE_SIZE = 2**32
# Each MD5 digest yields this many points.
POINTS_PER_HASH = 4
POINTS_PER_SERVER = 160
# "label-number" is truncated to this many bytes before it is hashed.
HASHED_LABEL_MAX = 272

# A point is packed into one integer: its position, then the owner index in this many low bits.
OWNER_BITS = 28
OWNER_MASK = (1 << OWNER_BITS) - 1
# The circle is split into 256 arcs: the top 8 of a hash's 32 bits select the arc.
ARC_SHIFT = 24

_FLOAT32_STRUCT = struct.Struct("f")


class OwnerTable(Protocol):
    """A lookup table from hash values to owner indexes."""

    def owner(self, value: int) -> int:
        """Return the index of the owner of a hash."""
        ...

    def owners_of(self, values: Sequence[int]) -> Sequence[int]:
        """Return the owners of many hashes (from `vectors.hashes_of`) as an array or a list."""
        ...


class Continuum:
    """The ketama continuum: an `OwnerTable` of points on a circle.

    Args:
        points: Pairs of an owner index (below 2**28) and the positions of that owner's points.
    """

    __slots__ = ("_arcs", "_circle", "_points")

    def __init__(self, points: Iterable[tuple[int, Iterable[int]]]) -> None:
        # Packing position and owner into one integer makes sorting fast. For equal positions the
        # first owner wins, as with twemproxy's sort.
        self._points = [place << OWNER_BITS | owner for owner, places in points for place in places]
        self._points.sort()
        # Repeat the first point at the end of the circle, for hashes beyond the last point.
        self._points += [
            CIRCLE_SIZE << OWNER_BITS | first & OWNER_MASK for first in self._points[:1]
        ]
        # Each arc holds its own points plus the next one. Searching one arc takes a third fewer
        # steps and has better memory locality.
        arc_starts = range(0, (CIRCLE_SIZE << OWNER_BITS) + 1, 1 << ARC_SHIFT + OWNER_BITS)
        bounds = [bisect_left(self._points, begin) for begin in arc_starts]
        self._arcs = [self._points[begin : end + 1] for begin, end in pairwise(bounds)]
        self._circle: vectors.ArrayContinuum | None = None

    @property
    def places(self) -> list[int]:
        """The positions of all points, in ascending order, each below 2**32."""
        return [point >> OWNER_BITS for point in self._points[:-1]]

    @property
    def owners(self) -> list[int]:
        """The owner index of each point, in the order of `places`."""
        return [point & OWNER_MASK for point in self._points[:-1]]

    def owner(self, value: int) -> int:
        """Return the owner of a hash; raise IndexError if there are no points."""
        arc = self._arcs[value >> ARC_SHIFT]
        return arc[bisect_left(arc, value << OWNER_BITS)] & OWNER_MASK

    def owners_of(self, values: Sequence[int]) -> Sequence[int]:
        """Return the owners of many hashes (array or list); raise IndexError without points."""
        if not vectors.has_numpy():
            return [self.owner(value) for value in values]
        if self._circle is None:
            self._circle = vectors.ArrayContinuum(self.places, self.owners)
        return self._circle.owners_of(values)

    def point(self, value: int) -> int:
        """Return the position of the point that owns a hash; raise IndexError without points."""
        at = bisect_left(self._points, value << OWNER_BITS)
        return self._points[at % (len(self._points) - 1)] >> OWNER_BITS


class Slots:
    """The modula `OwnerTable`: one slot per unit of weight, in the order of the owners.

    Args:
        weights: Pairs of an owner index and its weight.

    Attributes:
        total: The number of slots.
    """

    __slots__ = ("_ends", "_owners", "total")

    def __init__(self, weights: Iterable[tuple[int, int]]) -> None:
        pairs = list(weights)
        self._owners = [number for number, _ in pairs]
        self._ends = list(accumulate(weight for _, weight in pairs))
        self.total = self._ends[-1] if pairs else 0

    def owner(self, value: int) -> int:
        """Return the owner of a hash; raise ZeroDivisionError if there are no slots."""
        return self._owners[bisect_right(self._ends, value % self.total)]

    def owners_of(self, values: Sequence[int]) -> Sequence[int]:
        """Return the owners of many hashes; raise ZeroDivisionError if there are no slots."""
        if self.total and vectors.has_numpy():
            return vectors.slot_owners(self._ends, self._owners, values)
        return [self.owner(value) for value in values]

    def point(self, value: int) -> int:
        """Return the slot that a hash falls into."""
        return value % self.total


def points_of(label: bytes, count: int) -> tuple[int, ...]:
    """Return the positions of a label's first `count` points, in generation order."""
    numbers = range(-(-count // POINTS_PER_HASH))
    if len(label) > HASHED_LABEL_MAX - 20:
        texts = [(b"%b-%d" % (label, number))[:HASHED_LABEL_MAX] for number in numbers]
        digests = [md5(text, usedforsecurity=False).digest() for text in texts]
    else:
        # All texts share a prefix, so hash it only once.
        prefix_hash = md5(label + b"-", usedforsecurity=False)
        digests = []
        for number in numbers:
            hasher = prefix_hash.copy()
            hasher.update(b"%d" % number)
            digests.append(hasher.digest())
    return struct.unpack_from(f"<{count}I", b"".join(digests))


def ketama_counts(weights: Sequence[int]) -> list[int]:
    """Return each server's point count, given the live servers' weights, using C float rounding.

    twemproxy sums the weights in 32 bits. If the sum overflows, its servers get too many points or
    none, and it may write past the end of its table. Here they get their proper share.
    """
    total = _float32(sum(weights))
    count = _float32(len(weights))
    hashes = []
    for weight in weights:
        share = _float32(_float32(weight) / total)
        scaled_share = _float32(_float32(share * POINTS_PER_SERVER) / POINTS_PER_HASH)
        # The product is a float, the epsilon added to it is a double, and the sum is a float.
        hashes.append(int(_float32(_float32(scaled_share * count) + 1e-10)))
    return [number * POINTS_PER_HASH for number in hashes]


def _float32(value: float) -> float:
    """Round to the nearest 32-bit float; one double operation, rounded, gives the float result."""
    (nearest,) = _FLOAT32_STRUCT.unpack(_FLOAT32_STRUCT.pack(value))
    return float(nearest)
