"""Run a lab's servers as processes: the `redis` world, and `live` with `own_process=True`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from redislab.worlds.base import (
    NodeHandle,
    NodeSpec,
)
from redislab.worlds.programs import Server, real_server
from redislab.worlds.real.factory import create_node
from redislab.worlds.real.node import RealNode
from redislab.worlds.real.world import RealWorld

if TYPE_CHECKING:
    from redislab.worlds.real.routes import NodeSite


class RedisWorld(RealWorld):
    """The world that runs real Redis processes.

    Args:
        seed: Accepted for consistency with the other worlds; real processes ignore it.
        program: The server's path or name on the PATH; None uses the one that `worlds/programs.py`
            finds.
        options: Passed to `RealWorld`.

    Raises:
        ProgramMissingError: If no server is installed.
    """

    name = "redis"

    def __init__(self, *, seed: int = 0, program: str | None = None, **options: Any) -> None:
        self._real = real_server(program)
        super().__init__(seed=seed, **options)

    @property
    def server(self) -> Server:
        """The real server that this world runs."""
        return self._real

    def make_node(self, spec: NodeSpec, handle: NodeHandle, site: NodeSite) -> RealNode:
        """Create a real node, or a redislab node if the spec asks for it."""
        return create_node(self, spec, handle, site, default="real", server=self._real)


class OwnProcessWorld(RealWorld):
    """The `live` world with one process per node, which runs `redislab server` instead of Redis.

    Use it for measurements: a node that shares an interpreter with its client would only measure
    their contention.
    """

    name = "live"

    def make_node(self, spec: NodeSpec, handle: NodeHandle, site: NodeSite) -> RealNode:
        """Create a redislab subprocess node, or a real one if the spec asks for it."""
        return create_node(self, spec, handle, site, default="process")
