"""A Redis proxy that shards keys exactly as nutcracker (twemproxy) does.

In reading order: `settings.py` holds the configuration and `conf.py` parses it; `commands.py` lists
the supported commands and `refusals.py` explains why the others are rejected. Then follow a
request: `requests.py` parses a client's bytes, `fastpath.py` routes most requests without a full
parse, `session.py` sends each request to its key's server, `servers.py` has the server connections,
`timeouts.py` limits the wait for a reply, `replies.py` parses the servers' bytes, and `batches.py`
restores the order of the replies. `ejection.py` is the state machine for ejecting a server,
`pool.py` connects servers and clients, `stats.py` reports the counters, `log.py` writes the log,
and `node.py` is the complete proxy. `main.py` is the command-line program, with `options.py` and
`explain.py`.
"""

from redislab.ring.proxy.node import ProxyNode
from redislab.ring.proxy.settings import Listen, PoolConfig, ProxyConfig

__all__ = ["Listen", "PoolConfig", "ProxyConfig", "ProxyNode"]
