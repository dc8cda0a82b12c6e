"""Labs: Redis topologies as Python objects that you can inspect and inject faults into.

`core/lab.py` is the base class of all labs, with `core/timing.py` for time control and
`core/limits.py` for size limits. `core/network.py` tracks cuts and delays, and `core/arguments.py`
validates arguments and suggests corrections. The labs are `single.py`, `replication/lab.py`,
`sentinel/lab.py`, `cluster/lab.py`, `proxy/ring_lab.py`, `stack/lab.py` and `caches.py`.
`proxy/base.py` is the base of the two labs with proxies, and `failover.py` the base of those with
automatic failover. Their snapshots are plain data (`sentinel/snapshot.py`, `cluster/snapshot.py`,
`proxy/snapshot.py`, `stack/snapshot.py`). `stack/virtual_ip.py` manages the virtual IP that proxies
share.

Clients that record the outcome of each write: `core/writer.py` is the base class,
`experiments/manual_failover.py` uses a fixed address, `sentinel/writer.py` discovers the master
through Sentinel, `cluster/writer.py` keeps a slot map (`cluster/slot_client.py`), and
`proxy/load.py` goes through a proxy. `experiments/external_writer.py` runs such a client as an
external program in another language.

`scenarios/` records the actions on a lab and replays them on a new lab. `core/registry.py` closes
the labs of a notebook cell when the cell runs again.

`cluster/reshard.py` chooses the slots to migrate. `core/refusals.py` marks expected exceptions,
which a view shows to the reader as a sentence.

The rest are experiments: `experiments/gossip/analysis.py` estimates the cost of the cluster bus
with `experiments/gossip/model.py`, `experiments/gossip/real.py` measures it on real servers, and
`experiments/gossip/simulated.py` on simulated nodes. `experiments/big_key.py` migrates a large key,
`experiments/slot_migration.py` compares two slot migration methods, and
`experiments/sentinel_tuning.py` measures the effect of Sentinel settings.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from redislab.labs.proxy.ring_lab import RingLab
    from redislab.labs.replication.lab import ReplicationLab
    from redislab.labs.sentinel.lab import SentinelLab
    from redislab.labs.single import SingleLab
    from redislab.labs.stack.lab import StackLab

__all__ = ["ReplicationLab", "RingLab", "SentinelLab", "SingleLab", "StackLab"]

_MODULES = {
    "ReplicationLab": "replication.lab",
    "RingLab": "proxy.ring_lab",
    "SentinelLab": "sentinel.lab",
    "SingleLab": "single",
    "StackLab": "stack.lab",
}


def __getattr__(name: str) -> Any:
    """Import a lab class on first use; raise AttributeError for any other name."""
    if name not in _MODULES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"{__name__}.{_MODULES[name]}"), name)
