"""Topologies as objects: a lab starts nodes in a world and lets a reader watch and harm them.

`base.py` is what every lab can do, with `timing.py` for time and `limits.py` for what is too much.
`network.py` remembers cuts and delays, and `arguments.py` finds
out which argument a slip meant. The labs are `single.py`, `replication.py`, `sentinel.py`,
`cluster.py`, `ring.py`, `stack.py` and `caches.py`; `ringproxies.py` is what the two with proxies
have in common, and `failover.py` what those have whose nodes replace each other. What a lab knows
at a moment stands beside it as plain data (`sentinelstate.py`, `clusterstate.py`, `ringstate.py`,
`stackstate.py`). `stackaddress.py` moves the address that proxies share.

Clients that remember what became of each write: `numbered.py` is the common part, `byhand.py` knows
one address, `writer.py` asks Sentinels, `clusterwriter.py` keeps a table of slots
(`slotclient.py`), and `load.py` goes through a proxy. `outside.py` is the same for a program in
another language.

`scenarios/` is the room of runs that can be had again: a lab writes down what is done to it, and a
scenario makes such a lab anew. `registry.py` closes the labs of a cell that is run again.

`clusterplans.py` chooses the slots that a cluster moves. `refusals.py` marks the exceptions that a
view shows to its reader as a sentence.

The rest are experiments: `gossip.py` asks `busmodel.py` what the bus of a cluster costs, `bus.py`
measures it on real servers, `clusterbus.py` on nodes in `sim`. `bigkey.py` moves a large key,
`clustermoves.py` slots in two ways, `sweeps.py` tries out settings of Sentinel.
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

_HOMES = {
    "ReplicationLab": "replication",
    "RingLab": "ring",
    "SentinelLab": "sentinel",
    "SingleLab": "single",
    "StackLab": "stack",
}


def __getattr__(name: str) -> Any:
    """Import a lab on first use; AttributeError for any other name."""
    if name not in _HOMES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"{__name__}.{_HOMES[name]}"), name)
