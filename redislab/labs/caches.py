"""Caches: Redis nodes that know nothing of each other.

No node tells a client where a key is. Whoever asks has to know which of them to ask, and when one
is gone, whom to ask in its place: that is what `redislab.ring` is about.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import Any, Unpack

from redislab.labs.arguments import WorldName, WorldOptions, directives_of
from redislab.labs.base import Lab
from redislab.labs.scenarios.kinds import NODES_MAX
from redislab.labs.scenarios.reading import whole
from redislab.labs.snapshot import NodeSnapshot
from redislab.worlds.base import NodeHandle, NodeSpec


@dataclass(frozen=True, slots=True)
class CachesSnapshot:
    """The caches at one moment.

    Attributes:
        time: seconds since the lab began.
        nodes: the caches, in the order of their numbers.
    """

    time: float
    nodes: tuple[NodeSnapshot, ...]

    def to_dict(self) -> dict[str, Any]:
        """As plain data that turns into JSON."""
        return asdict(self)


class CacheLab(Lab):
    """Several Redis servers that know nothing of each other, in any world.

    The servers are named `cache-1`, `cache-2`, and so on. `redislab.ring` chooses one for a key.

    Args:
        caches: The number of servers, 1 to 50.
        config: Directives of redis.conf for every server.
        world: "sim" runs the nodes in virtual time, "live" on real ports of this machine. "redis"
            runs the real programs.
        seed: The source of everything that is left to chance.
        options: Further arguments for the world; `redislab.labs.arguments.WorldOptions` lists them.

    Raises:
        ValueError: The world does not exist, or the number is out of range.
        ProgramMissingError: The world "redis" finds no server. The message names the package.
    """

    # They have no links to each other, and a fault between them would be none.
    relayed = False

    def __init__(
        self,
        *,
        caches: int = 4,
        config: Mapping[str, Any] | None = None,
        world: WorldName = "sim",
        seed: int = 0,
        **options: Unpack[WorldOptions],
    ) -> None:
        whole(caches, "caches", 1, NODES_MAX)
        directives = directives_of(config)
        password = directives.get("requirepass") or None
        super().__init__(world, seed, password=password, **options)
        with self._making():
            for number in range(1, caches + 1):
                self._start(NodeSpec(f"cache-{number}", directives))

    @property
    def caches(self) -> list[NodeHandle]:
        """The servers, in the order of their numbers."""
        return list(self.nodes.values())

    def snapshot(self) -> CachesSnapshot:
        """What the servers report now. One that does not answer is not `up`."""
        return CachesSnapshot(self.now, tuple(self._snapshot_of(each) for each in self.caches))
