"""Labs: Redis topologies as Python objects that you can inspect and inject faults into.

`base.py` is the base class of all labs, with `timing.py` for time control and `limits.py` for size
limits. `network.py` tracks cuts and delays, and `arguments.py` validates arguments and suggests
corrections. The labs are `single.py`, `replication.py`, `sentinel.py`, `cluster.py`, `ring.py`,
`stack.py` and `caches.py`. `ringproxies.py` is the base of the two labs with proxies, and
`failover.py` the base of those with automatic failover. Their snapshots are plain data
(`sentinelstate.py`, `clusterstate.py`, `ringstate.py`, `stackstate.py`). `stackaddress.py` manages
the virtual IP that proxies share.

Clients that record the outcome of each write: `numbered.py` is the base class, `byhand.py` uses a
fixed address, `writer.py` discovers the master through Sentinel, `clusterwriter.py` keeps a slot
map (`slotclient.py`), and `load.py` goes through a proxy. `outside.py` runs such a client as an
external program in another language.

`scenarios/` records the actions on a lab and replays them on a new lab. `registry.py` closes the
labs of a notebook cell when the cell runs again.

`clusterplans.py` chooses the slots to migrate. `refusals.py` marks expected exceptions, which a
view shows to the reader as a sentence.

The rest are experiments: `gossip.py` estimates the cost of the cluster bus with `busmodel.py`,
`bus.py` measures it on real servers, and `clusterbus.py` on simulated nodes. `bigkey.py` migrates a
large key, `clustermoves.py` compares two slot migration methods, and `sweeps.py` measures the
effect of Sentinel settings.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from redislab.labs.replication import ReplicationLab
    from redislab.labs.ring import RingLab
    from redislab.labs.sentinel import SentinelLab
    from redislab.labs.single import SingleLab
    from redislab.labs.stack import StackLab

__all__ = ["ReplicationLab", "RingLab", "SentinelLab", "SingleLab", "StackLab"]

_MODULES = {
    "ReplicationLab": "replication",
    "RingLab": "ring",
    "SentinelLab": "sentinel",
    "SingleLab": "single",
    "StackLab": "stack",
}


def __getattr__(name: str) -> Any:
    """Import a lab class on first use; raise AttributeError for any other name."""
    if name not in _MODULES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"{__name__}.{_MODULES[name]}"), name)
