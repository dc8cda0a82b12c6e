"""An in-process Redis for teaching, with labs for replication, Sentinel, Cluster and proxies.

The public names are imported on first use, so `import redislab` is fast and needs no optional
packages. A lab in the simulated world runs without threads, sockets or Jupyter.

    from redislab import SingleLab

    with SingleLab(world="sim", seed=7) as lab:
        lab.client().set("greeting", "hello")

The website's API reference lists the public packages. Every other import path is internal.
"""

import os
from importlib import import_module
from typing import TYPE_CHECKING

from redislab.lazy import lazy_exports

if os.environ.get("REDISLAB_SERVER"):  # before the process changes its folder
    import_module("redislab.paths").remember_server()

if TYPE_CHECKING:
    from IPython.core.interactiveshell import InteractiveShell

    from redislab.attached.labs import attach
    from redislab.attached.rules import DrillsOffError
    from redislab.cluster.slots import key_slot
    from redislab.i18n import set_language
    from redislab.labs.caches import CacheLab
    from redislab.labs.cells.advice import explain_errors
    from redislab.labs.cluster.lab import ClusterLab
    from redislab.labs.proxy.ring_lab import RingLab
    from redislab.labs.replication.lab import ReplicationLab
    from redislab.labs.replication.router import mixed_load
    from redislab.labs.replication.writer import FixedWriter
    from redislab.labs.sentinel.lab import SentinelLab
    from redislab.labs.single import SingleLab
    from redislab.labs.stack.lab import StackLab
    from redislab.worlds.programs import server_here
    from redislab.worlds.sim import DeadlockError, NetworkSettings, Work

__version__ = "3.1.0"

__all__ = [
    "CacheLab",
    "ClusterLab",
    "DeadlockError",
    "DrillsOffError",
    "FixedWriter",
    "NetworkSettings",
    "ReplicationLab",
    "RingLab",
    "SentinelLab",
    "SingleLab",
    "StackLab",
    "Work",
    "__version__",
    "attach",
    "explain_errors",
    "key_slot",
    "load_ipython_extension",
    "mixed_load",
    "server_here",
    "set_language",
]

_MODULE_BY_EXPORT = {
    "CacheLab": "labs.caches",
    "ClusterLab": "labs.cluster.lab",
    "DeadlockError": "worlds.sim",
    "DrillsOffError": "attached.rules",
    "FixedWriter": "labs.replication.writer",
    "NetworkSettings": "worlds.sim",
    "ReplicationLab": "labs.replication.lab",
    "RingLab": "labs.proxy.ring_lab",
    "SentinelLab": "labs.sentinel.lab",
    "SingleLab": "labs.single",
    "StackLab": "labs.stack.lab",
    "Work": "worlds.sim",
    "attach": "attached.labs",
    "explain_errors": "labs.cells.advice",
    "key_slot": "cluster.slots",
    "mixed_load": "labs.replication.router",
    "server_here": "worlds.programs",
    "set_language": "i18n",
}


def load_ipython_extension(shell: "InteractiveShell") -> None:  # noqa: UP037 - for `help`
    """Register `%redis` and `%%redis`, and call `explain_errors`, for `%load_ext redislab`."""
    # Imported here, so that `from redislab import *` works without IPython.
    import_module("redislab.magics").load_ipython_extension(shell)


__getattr__, __dir__ = lazy_exports(globals(), _MODULE_BY_EXPORT, hide_internals=True)
