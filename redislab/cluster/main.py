"""The `redislab server` command: run a standalone or cluster node, as configured."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from redislab.server.main import SERVER
from redislab.server.main import main as run
from redislab.server.node import Node

if TYPE_CHECKING:
    from redislab.server.configuration.config import Config
    from redislab.server.environment import Environment


def make_node(config: Config, environment: Environment) -> Node:
    """Create a `ClusterNode` if `cluster-enabled` is set, otherwise a plain `Node`."""
    if not config.cluster_enabled:
        return Node(config, environment)
    # Imported here, so that other servers start sooner.
    from redislab.cluster.node import ClusterNode

    return ClusterNode(config, environment)


def main(argv: list[str]) -> int:
    """Run a node until it is shut down.

    Args:
        argv: The arguments of redis-server: `[redis.conf] [--directive value ...]`.

    Returns:
        The exit code: 0 after a clean stop, 1 for a bad configuration or an address in use.
    """
    return run(argv, replace(SERVER, create_node=make_node))
