"""Key sharding: consistent hashing and the key placement of nutcracker (twemproxy).

In reading order: `hashes.py` has nutcracker's twelve hash functions; `distributions.py` maps a hash
to a server, using ketama's continuum or modula's slots; `servers.py` defines the label that is
hashed for a server; and `placement.py` combines them to find the server that nutcracker sends a key
to. `cache.py` caches the results for frequent keys. `vectors.py` places many keys at once, using
numpy if it is installed.

`sharding.py` is the interface for notebooks and is independent of nutcracker: named nodes, key
owners, and the keys that a change moves. `ring.py` implements consistent hashing, `alternatives.py`
the schemes that it is compared with, and `measures.py` the four measures from the paper that
introduced it. `proxy/` is a proxy that uses this placement.

    from redislab.ring import Ring

    ring = Ring(["a", "b", "c"])
    ring.owner("user:1")
    print(ring.moved(ring.add("d"), (f"user:{n}" for n in range(10_000))))
"""

from redislab.ring.alternatives import Jump, Modulo, Rendezvous
from redislab.ring.distributions import ketama_counts
from redislab.ring.hashes import HASHES
from redislab.ring.measures import balance, load, monotonicity, spread
from redislab.ring.placement import Explanation, Placement
from redislab.ring.ring import Point, Ring
from redislab.ring.servers import Server
from redislab.ring.sharding import Moved, Sharding

__all__ = [
    "HASHES",
    "Explanation",
    "Jump",
    "Modulo",
    "Moved",
    "Placement",
    "Point",
    "Rendezvous",
    "Ring",
    "Server",
    "Sharding",
    "balance",
    "ketama_counts",
    "load",
    "monotonicity",
    "spread",
]
