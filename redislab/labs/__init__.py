"""Labs: Redis topologies as Python objects that you can inspect and inject faults into.

A member of a lab without a leading underscore is public and documented. In reading order:

- `core/`: the `Lab` base class (`lab.py`), with time control, faults and writer clients.
- `scenarios/`: recording the actions on a lab, and replaying them on a new one.
- `writer_lab.py`: the base class of labs with `writer()` and no proxies.
- `single.py`, `caches.py`: one server, and several independent ones.
- `replication/`: a master and its replicas.
- `failover.py`: the base class of `sentinel/` and `cluster/`, which fail over automatically.
- `proxy/`: shards behind proxies.
- `stack/`: proxies with a virtual IP, in front of replicated shards that Sentinels monitor.
"""

from typing import TYPE_CHECKING

from redislab.lazy import lazy_exports

if TYPE_CHECKING:
    from redislab.labs.caches import CacheLab
    from redislab.labs.cluster.lab import ClusterLab
    from redislab.labs.core.arguments import WorldName, WorldOptions
    from redislab.labs.core.lab import Lab, NodeRef
    from redislab.labs.core.network import RealNodes
    from redislab.labs.proxy.ring_lab import RingLab
    from redislab.labs.replication.lab import ReplicationLab
    from redislab.labs.scenarios.cli_sessions import CliSessions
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
    "CliSessions": "scenarios.cli_sessions",
    "ClusterLab": "cluster.lab",
    "Lab": "core.lab",
    "NodeRef": "core.lab",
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
