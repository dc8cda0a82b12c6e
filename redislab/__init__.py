"""An in-process Redis for teaching, with labs for replication, Sentinel, Cluster and proxies.

The public names are imported on first use, so `import redislab` is fast and needs no optional
packages. A lab in the simulated world runs without threads, sockets or Jupyter.

    from redislab import SingleLab

    with SingleLab(world="sim", seed=7) as lab:
        lab.client().set("greeting", "hello")
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

from redislab import compat

if TYPE_CHECKING:
    from redislab.attached.labs import attach
    from redislab.labs.cluster.lab import ClusterLab
    from redislab.labs.proxy.ring_lab import RingLab
    from redislab.labs.replication.lab import ReplicationLab
    from redislab.labs.sentinel.lab import SentinelLab
    from redislab.labs.single import SingleLab
    from redislab.labs.stack.lab import StackLab
    from redislab.magics import load_ipython_extension

__version__ = "0.1.0"

compat.install()

__all__ = [
    "ClusterLab",
    "ReplicationLab",
    "RingLab",
    "SentinelLab",
    "SingleLab",
    "StackLab",
    "__version__",
    "attach",
    "load_ipython_extension",
]

_MODULES = {
    "ClusterLab": "redislab.labs.cluster.lab",
    "ReplicationLab": "redislab.labs.replication.lab",
    "RingLab": "redislab.labs.proxy.ring_lab",
    "SentinelLab": "redislab.labs.sentinel.lab",
    "SingleLab": "redislab.labs.single",
    "StackLab": "redislab.labs.stack.lab",
    "attach": "redislab.attached.labs",
    "load_ipython_extension": "redislab.magics",
}


def __getattr__(name: str) -> Any:
    """Import a public name on first use; raise AttributeError for any other name."""
    module = _MODULES.get(name)
    if module is None:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(module), name)


def __dir__() -> list[str]:
    """List the public names, imported or not."""
    return sorted(__all__)
