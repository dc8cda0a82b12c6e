"""Create a lab's node in the `live` and `redis` worlds: a redislab server or the real program."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Literal

from redislab.worlds import proxies
from redislab.worlds.base import NodeHandle, NodeSpec
from redislab.worlds.nodes import NodeFactory, node_factory
from redislab.worlds.programs import Server, real_proxy, real_server
from redislab.worlds.real.in_process_node import InProcessNode
from redislab.worlds.real.node import RealNode
from redislab.worlds.real.preload import preload
from redislab.worlds.real.process_node import ProcessNode

if TYPE_CHECKING:
    from redislab.worlds.real.routes import NodeSite
    from redislab.worlds.real.world import RealWorld

# The `redislab` subcommand that runs each `NodeSpec.program`.
_COMMANDS = {"redis": "server", "sentinel": "sentinel", "proxy": "proxy"}


def create_node(
    world: RealWorld,
    spec: NodeSpec,
    handle: NodeHandle,
    site: NodeSite,
    *,
    default: Literal["thread", "process", "real"],
    server: Server | None = None,
    make_node: NodeFactory | None = None,
) -> RealNode:
    """Create a node of the world's default kind, unless `spec.real` asks for another.

    Args:
        world: The world that owns the node.
        spec: Its specification.
        handle: Its name and public address.
        site: Its public and private addresses.
        default: A redislab node on the background "thread" or in its own "process", or the "real"
            program.
        server: The real server to run; None uses the one that is installed.
        make_node: Replaces the redislab node on the background thread, for tests.

    Raises:
        ProgramMissingError: If the real program is needed and not installed.
    """
    if spec.real or (default == "real" and spec.real is None):
        return real_node(world, spec, handle, site, server)
    if default == "process":
        command = [sys.executable, "-m", "redislab", _COMMANDS[spec.program]]
        return ProcessNode(world, spec, handle, site, command)
    preload(spec)
    return InProcessNode(world, spec, handle, site, make_node or node_factory(spec, handle.port))


def real_node(
    world: RealWorld,
    spec: NodeSpec,
    handle: NodeHandle,
    site: NodeSite,
    server: Server | None = None,
) -> ProcessNode:
    """Create a node that runs the real program; `server` overrides the default server.

    Raises:
        ProgramMissingError: If the program is not installed.
    """
    if proxies.is_proxy(spec):
        return ProcessNode(world, spec, handle, site, [real_proxy()])
    server = server or real_server()
    return ProcessNode(world, spec, handle, site, [server.path], server)
