"""The Redis server: clients, command dispatch, configuration and INFO for one node.

Start with `node.py`, then follow a request. `session.py` handles a connection and is the hot path.
`dispatch.py` and `prechecks.py` decide whether a command may run. `commands.py` pairs each handler
with its spec from `command_specs/`. A handler returns its reply as encoded bytes, which go straight
to the socket; scripts read the same bytes.

`environment.py` defines what the outside world provides to a node: clock, random source, log and
disk. `system.py` wraps platform-specific calls with their Windows fallbacks, `tls.py` sets up
encrypted connections, and `windows_files.py` works around Windows refusing to rename open files.
`timers.py` has timers that drain pending socket reads before a timeout fires. `host.py` defines
what Sentinel and Cluster need from their node.

Four subpackages take part in request handling: `configuration/` (redis.conf and CONFIG), `access/`
(ACL users), `clients/` and `scripting/`. Two more consume a node's writes, fed by `propagation.py`:
`replication/` and `persistence/`.
"""

from redislab.server.node import Environment, Node

__all__ = ["Environment", "Node"]
