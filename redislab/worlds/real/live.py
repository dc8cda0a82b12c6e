"""Run redislab nodes on real ports of 127.0.0.1, in one background thread (`world="live"`).

Any Redis client can connect to them: redis-cli, redis-benchmark, third-party libraries, real Redis
processes. The nodes share this interpreter, so a load generator should run in a separate process,
and so should a server that is being measured.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from redislab.worlds.base import NodeHandle, NodeSpec
from redislab.worlds.nodes import (
    NodeFactory,
)
from redislab.worlds.real.factory import create_node
from redislab.worlds.real.node import RealNode
from redislab.worlds.real.world import RealWorld

if TYPE_CHECKING:
    from redislab.worlds.real.routes import NodeSite


class LiveWorld(RealWorld):
    """The world that runs redislab nodes in real time, in this process.

    Args:
        seed: The seed for the nodes' random numbers.
        make_node: A factory for all nodes, for tests; see `worlds/nodes.py`.
        options: Passed to `RealWorld`.
    """

    name = "live"

    def __init__(
        self, *, seed: int = 0, make_node: NodeFactory | None = None, **options: Any
    ) -> None:
        super().__init__(seed=seed, **options)
        self._make_node = make_node

    def make_node(self, spec: NodeSpec, handle: NodeHandle, site: NodeSite) -> RealNode:
        """Create a redislab node, or a real one if the spec asks for it."""
        return create_node(self, spec, handle, site, default="thread", make_node=self._make_node)
