"""`NetworkLab`: network partitions, and a record of the active cuts and delays for views."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from itertools import permutations, product
from typing import Any

from redislab.labs.arguments import WorldName
from redislab.labs.base import Lab, Named
from redislab.worlds.base import BOTH, NodeHandle, WorldError, directions

Side = Named | Iterable[Named]
"""One side of a partition: a host or several hosts."""
Which = bool | Collection[int] | None
"""The nodes that run real programs: all, none, those at these indexes, or None for the default."""


class NetworkLab(Lab):
    """A lab whose nodes connect to each other. It tracks the active network faults."""

    def __init__(self, world: WorldName, seed: int, **options: Any) -> None:
        super().__init__(world, seed, **options)
        self._cuts: dict[tuple[str, str], None] = {}
        self._delays: dict[tuple[str, str], float] = {}

    @property
    def cuts(self) -> tuple[tuple[str, str], ...]:
        """The active cuts, as (from, to)."""
        return tuple(self._cuts)

    @property
    def delays(self) -> tuple[tuple[str, str, float], ...]:
        """The active delays, as (a, b, one-way seconds)."""
        return tuple((*pair, seconds) for pair, seconds in self._delays.items())

    def cut(self, a: Named, b: Named, direction: str = BOTH) -> None:
        """Block all traffic between two hosts.

        Each node runs on its own host, which has the node's name. The lab's clients and all other
        programs run on the host "client".

        Args:
            a: The first host.
            b: The second host.
            direction: "both", or one direction only: "a->b" or "b->a".
        """
        super().cut(a, b, direction)
        self._cuts |= dict.fromkeys(directions(str(a), str(b), direction))

    def partition(self, *sides: Side, between: Side = ()) -> None:
        """Partition the network, blocking all traffic between the sides.

        The hosts that you do not list form one more side, so `lab.partition(["redis-1", "client"])`
        isolates these two from all others. Earlier cuts remain. `heal` removes all of them.

        Args:
            sides: The hosts of each side: nodes, "client", and other hosts that have clients.
            between: Hosts that stay connected to all sides.

        Raises:
            ValueError: A host does not exist or is on two sides. Nothing is cut in that case.
        """
        apart = sides_of(self._world.hosts, sides, between)
        self._world.partition(apart)
        for one, other in permutations(apart, 2):
            self._cuts |= dict.fromkeys(product(one, other))

    def delay(self, a: Named, b: Named, seconds: float, jitter: float = 0.0) -> None:
        """Add latency between two hosts.

        Args:
            a: The first host.
            b: The second host.
            seconds: The latency to add in each direction.
            jitter: The maximum additional random latency, in seconds.
        """
        super().delay(a, b, seconds, jitter)
        self._delays[str(a), str(b)] = seconds

    def heal(self, a: Named | None = None, b: Named | None = None) -> None:
        """Remove all cuts and delays, or only those between two hosts.

        Raises:
            ValueError: Only one host is given.
        """
        super().heal(a, b)
        if a is None:
            self._cuts.clear()
            self._delays.clear()
            return
        for pair in ((str(a), str(b)), (str(b), str(a))):
            self._cuts.pop(pair, None)
            self._delays.pop(pair, None)


def check_following(lab: Lab, node: Named, master: Named) -> None:
    """Raise WorldError if a server's version cannot replicate from the given master."""
    refusal = why_not_following(lab, node, master)
    if refusal:
        raise WorldError(refusal)


def why_not_following(lab: Lab, node: Named, master: Named) -> str:
    """Return the reason why a server cannot replicate from a master, or "" if it can.

    redislab sends its data in the format of Redis 7.0, which older servers cannot read.
    """
    server, other = (lab.place.server_of(str(each)) for each in (node, master))
    if server is None or other is None or not server.version < (7, 0) <= other.version:
        return ""
    return (
        f"{node} cannot follow {master}: {server} does not read data as Redis 7.0 and later send"
        " them, and ours is one of these. Let all servers of the lab be real ones, or all ours"
    )


def sides_of(
    hosts: Collection[str], sides: Iterable[Side], between: Side = ()
) -> list[Sequence[str]]:
    """Return the host names of each side of a partition, plus a side with all remaining hosts.

    Args:
        hosts: All hosts.
        sides: As for `NetworkLab.partition`.
        between: As for `NetworkLab.partition`.

    Raises:
        ValueError: A host does not exist or is on two sides.
    """
    named = [names_of(side) for side in sides]
    place: dict[str, int] = {}
    for number, side in enumerate([*named, names_of(between)]):
        for host in side:
            if host not in hosts:
                raise ValueError(f"no host {host!r} to put on a side; there are {', '.join(hosts)}")
            if place.setdefault(host, number) != number:
                raise ValueError(f"{host} cannot be in two places of one partition: choose one")
    return [*named, [host for host in hosts if host not in place]]


def names_of(side: Side) -> list[str]:
    """Return the distinct host names of a side."""
    hosts = [side] if isinstance(side, str | NodeHandle) else side
    return list(dict.fromkeys(str(host) for host in hosts))


def is_real(which: Which, place: int) -> bool | None:
    """Return whether the node at an index runs a real program; None means the world's default.

    Raises:
        TypeError: The selection is not a bool, a collection of indexes, or None.
    """
    if which is None or isinstance(which, bool):
        return which
    told: Any = which
    if isinstance(told, str) or not isinstance(told, Collection):
        raise TypeError(f"real are all (True), none (False), or places such as [0], not {which!r}")
    return place in which
