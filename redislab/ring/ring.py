"""A consistent hashing ring: nodes have points on a circle of 2**32 positions.

`Ring` places points and keys like ketama, twemproxy's consistent hashing, with one difference: a
node's point count is its weight times `points_per_weight` regardless of the other nodes, whereas in
ketama it depends on the node's share of the total weight. With 160 points and equal weights the two
agree, except for the server counts (25 is the first) at which ketama's float arithmetic rounds down
to fewer than 160 points per server.
"""

from bisect import bisect_left
from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise
from typing import Any, NamedTuple, Self

from redislab.i18n import (
    trc,
)
from redislab.ring.distributions import CIRCLE_SIZE, POINTS_PER_SERVER, Continuum, points_of
from redislab.ring.hashes import DEFAULT_HASH
from redislab.ring.sharding import Key, Sharding, check_range, encode_key

# The maximum number of points on one ring, for all nodes together.
POINTS_MAX = 10_000_000


class Point(NamedTuple):
    """A point on the circle.

    Attributes:
        place: The position, from 0 to 2**32 - 1.
        node: The node that owns the point.
    """

    place: int
    node: str


class Ring(Sharding):
    """Consistent hashing: a key belongs to the node whose point comes next on the circle.

    The default hash is twemproxy's, `fnv1a_64`. It clumps keys that differ only at the end, such as
    `user:0` to `user:99`, so a node may get none of them. `hash="murmur"` spreads them.

    Args:
        nodes: Names, or a mapping of names to weights.
        hash: The name of the hash function for keys. Points always use MD5, as in ketama.
        points_per_weight: The number of points (virtual nodes) per unit of weight. A ring can have
            at most ten million points, which take about a gigabyte.

    Attributes:
        points_per_weight: The number of points per unit of weight.

    Raises:
        ValueError: As for `Sharding`, or there would be no points or too many.
        TypeError: As for `Sharding`, or `points_per_weight` is not an integer.
    """

    def __init__(
        self,
        nodes: Iterable[str] | Mapping[str, int],
        *,
        hash: str = DEFAULT_HASH,  # noqa: A002 - nutcracker's name for it
        points_per_weight: int = POINTS_PER_SERVER,
    ) -> None:
        super().__init__(nodes, hash=hash)
        self.points_per_weight = check_range(points_per_weight, POINTS_MAX, "points_per_weight")
        self._has_manual_points = False
        self._assign_points({})

    @classmethod
    def placed(
        cls,
        places: Mapping[str, float | Iterable[float]],
        *,
        hash: str = DEFAULT_HASH,  # noqa: A002 - nutcracker's name for it
    ) -> Ring:
        """Build a ring from explicit point positions, given per node as fractions of the circle.

        Useful for diagrams and examples: `Ring.placed({"A": 0.25, "B": [0.5, 0.9]})`. A node that
        is added later gets one point per unit of weight, positioned by MD5.

        Raises:
            ValueError: A position is outside [0, 1), or as for `Ring`.
            TypeError: A position is not a number, or as for `Ring`.
        """
        given = {
            node: tuple(positions) if isinstance(positions, Iterable) else (positions,)
            for node, positions in places.items()
        }
        for node, positions in given.items():
            if not positions or not all(0 <= place < 1 for place in positions):
                raise ValueError(f"{node!r} needs positions in [0, 1), not {list(positions)}")
        ring = cls(list(given), hash=hash, points_per_weight=1)
        ring._has_manual_points = True
        ring._assign_points(
            {
                n: tuple(int(place * CIRCLE_SIZE) for place in positions)
                for n, positions in given.items()
            }
        )
        return ring

    @property
    def points(self) -> list[Point]:
        """All points, sorted by position."""
        pairs = zip(self._continuum.places, self._continuum.owners, strict=True)
        return [Point(place, self.nodes[index]) for place, index in pairs]

    def place(self, key: Key) -> int:
        """Return a key's position on the circle: its hash, or 0 for an empty key."""
        data = encode_key(key)
        return self._hash(data) if data else 0

    def point(self, key: Key) -> Point:
        """Return the point that owns a key: the first one at or after the key's position."""
        value = self.place(key)
        return Point(self._continuum.point(value), self.nodes[self._continuum.owner(value)])

    def shares(self) -> dict[str, float]:
        """Return each node's fraction of the circle, which is its expected share of the keys."""
        places, owners = self._continuum.places, self._continuum.owners
        lengths = dict.fromkeys(range(len(self.nodes)), 0)
        # A point owns the arc from the previous point to itself. The first point's arc wraps
        # around.
        for (before, here), owner in zip(pairwise(places), owners[1:], strict=True):
            lengths[owner] += here - before
        lengths[owners[0]] += places[0] + CIRCLE_SIZE - places[-1]
        return {node: lengths[index] / CIRCLE_SIZE for index, node in enumerate(self.nodes)}

    def successors(self, key: Key, count: int) -> list[str]:
        """Return the first `count` distinct nodes after a key, starting with its owner.

        Returns fewer if the ring has fewer nodes. Raises ValueError if `count` is negative.
        """
        if count < 0:
            raise ValueError(f"count is {count}; it must be 0 or more")
        at = bisect_left(self._continuum.places, self.place(key))
        owners = self._continuum.owners
        found = dict.fromkeys(owners[at:] + owners[:at])
        return [self.nodes[index] for index in list(found)[:count]]

    def __repr__(self) -> str:
        if not self._has_manual_points:
            return super().__repr__()
        places = {
            node: [place / CIRCLE_SIZE for place in positions]
            for node, positions in self._places.items()
        }
        return f"Ring.placed({places!r}, hash={self.hash!r})"

    def _html_cells(self) -> tuple[list[str], list[list[str]]]:
        shares = self.shares()
        rows = [
            [node, str(weight), str(len(self._places[node])), f"{shares[node]:.1%}"]
            for node, weight in self.weights.items()
        ]
        headers = [
            trc("ring table", "node"),
            trc("ring table", "weight"),
            trc("ring table", "points"),
            trc("ring table", "share of the circle"),
        ]
        return headers, rows

    def _settings(self) -> dict[str, Any]:
        return {**super()._settings(), "points_per_weight": self.points_per_weight}

    def _with_nodes(self, weights: Mapping[str, int]) -> Self:
        other = type(self).__new__(type(self))
        Sharding.__init__(other, weights, hash=self.hash)
        other.points_per_weight = self.points_per_weight
        other._has_manual_points = self._has_manual_points
        # Existing nodes keep their points, including manually placed ones.
        other._assign_points(self._places)
        return other

    def _points_of(self, node: str) -> tuple[int, ...]:
        return points_of(node.encode(), self.weights[node] * self.points_per_weight)

    def _assign_points(self, known: Mapping[str, Sequence[int]]) -> None:
        """Assign every node its points: the `known` positions, or else positions from MD5."""
        count = self.points_per_weight * sum(self.weights.values())
        if count > POINTS_MAX:
            raise ValueError(f"too many points ({count}); a ring has at most {POINTS_MAX}")
        self._places = {node: known.get(node) or self._points_of(node) for node in self.nodes}
        self._table = self._continuum = Continuum(enumerate(self._places.values()))
