"""Labs: Redis topologies as Python objects that you can inspect and inject faults into.

A member of a lab without a leading underscore is public and documented. Other packages get the
little else that they need from `internals.py`. Start with `lab.py`, the base class, which passes
each job on to an object that it has:

- `core/observer.py` queries the nodes, and `core/changes.py` removes and reconfigures them.
- `core/faults/` injects faults, and knows the masters.
- `scenarios/` records the actions on a lab, and replays them on a new one.
- `prompt/` is its redis-cli.

A topology derives from `Lab` in at most two steps, and starts writers (`core/writer.py`):

- `caches.py` has independent servers.
- `direct.py` is the base of `single.py`, `replication/`, `sentinel/` and `cluster/`.
- `proxy/base.py` is the base of `proxy/ring_lab.py`, with shards behind proxies, and of `stack/`,
  which adds a virtual IP, replicas and Sentinels.

`cells/` tells a notebook's reader which cell to run first. README.md has the steps for a new fault.
"""

from typing import TYPE_CHECKING

from redislab.lazy import lazy_exports

if TYPE_CHECKING:
    from redislab.labs.caches import CacheLab
    from redislab.labs.cluster.lab import ClusterLab
    from redislab.labs.core.arguments import WorldName, WorldOptions
    from redislab.labs.core.network import RealNodes
    from redislab.labs.lab import Lab, NodeRef
    from redislab.labs.prompt.sessions import CliSessions
    from redislab.labs.proxy.ring_lab import RingLab
    from redislab.labs.replication.lab import ReplicationLab
    from redislab.labs.sentinel.lab import SentinelLab
    from redislab.labs.single import SingleLab
    from redislab.labs.stack.lab import StackLab

__all__ = [
    "CacheLab",
    "CliSessions",
    "ClusterLab",
    "Lab",
    "NodeRef",
    "RealNodes",
    "ReplicationLab",
    "RingLab",
    "SentinelLab",
    "SingleLab",
    "StackLab",
    "WorldName",
    "WorldOptions",
]

_MODULE_BY_EXPORT = {
    "CacheLab": "caches",
    "CliSessions": "prompt.sessions",
    "ClusterLab": "cluster.lab",
    "Lab": "lab",
    "NodeRef": "lab",
    "RealNodes": "core.network",
    "ReplicationLab": "replication.lab",
    "RingLab": "proxy.ring_lab",
    "SentinelLab": "sentinel.lab",
    "SingleLab": "single",
    "StackLab": "stack.lab",
    "WorldName": "core.arguments",
    "WorldOptions": "core.arguments",
}

__getattr__, __dir__ = lazy_exports(globals(), _MODULE_BY_EXPORT, hide_internals=True)
