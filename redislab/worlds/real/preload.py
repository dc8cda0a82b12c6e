"""Import what an in-process node will need, on the thread that creates the node.

All nodes share one thread, so an import there stalls every node of every lab. On a busy machine,
that can take long enough for Sentinel to enter TILT mode or to replace a healthy master.
`tests/worlds/test_imports.py` finds the modules that are missing here.
"""

import contextlib
from importlib import import_module
from importlib.resources import files

from redislab.worlds.base import NodeSpec
from redislab.worlds.nodes import has_bus
from redislab.worlds.proxies import is_proxy

_EVERY_NODE = ("server.main", "server.tls")
_PROXY = ("ring.proxy.node", "ring.proxy.conf", "ring.proxy.options")
_SENTINEL = ("sentinel.configfile", "sentinel.node", "sentinel.commands")
_SERVER = ("cluster.main", "server.costs.meter")
_CLUSTER = ("cluster.node", "cluster.commands", "cluster.command_overrides")


def preload(spec: NodeSpec) -> None:
    """Import the modules that a node would otherwise load at its start or on first use."""
    _import(_EVERY_NODE)
    if is_proxy(spec):
        _import(_PROXY)
        return
    from redislab.engine.fake import load_storage
    from redislab.server.commands import load_commands

    load_commands()
    if spec.program == "sentinel":
        _import(_SENTINEL)
        return
    _import(_SERVER + _CLUSTER if has_bus(spec) else _SERVER)
    load_storage()
    files("redislab.server.scripting")  # imports the reader of the Lua sources
    with contextlib.suppress(ImportError):  # it belongs to the extra `scripts`
        import_module("lupa.lua51")


def _import(names: tuple[str, ...]) -> None:
    for name in names:
        import_module(f"redislab.{name}")
