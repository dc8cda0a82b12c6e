"""The Redis server: clients, command dispatch, configuration and INFO for one node.

Start with `node.py`, then follow a request. `session.py` handles a connection and is the hot path.
`dispatch.py` and `prechecks.py` decide whether a command may run. `commands.py` pairs each handler
with its spec from `command_specs/`. A handler returns its reply as encoded bytes, which go straight
to the socket; scripts read the same bytes.

`environment.py` defines what the outside world provides to a node: clock, random source, log and
disk. `host.py` defines what Sentinel and Cluster need from their node. `main.py` runs a node as a
process, with the real disk of `files.py` or `windows_files.py`, the platform-specific calls of
`system.py`, and `gc_tuning.py`.

- Life cycle: `listeners.py`, `tls.py`, `cron.py`, `timers.py`, `eviction.py`, `shutdown.py`,
  `exits.py` and `panic.py`.
- Commands: `transactions.py`, `blocking.py`, `pubsub.py` with the keyspace notifications of
  `events.py`, `migrate.py` with `migratesockets.py`, `administration.py`, `debug.py` with
  `digest.py`, and the stubs of `unsupported.py`. They share `arguments.py` and `names.py`.
- Introspection: `info.py`, `stats.py`, `log.py`, `slowlog.py`, `latency.py`, `monitor.py`,
  `commandinfo.py`, `help.py`, `streamhelp.py` and `later_commands.py`.

Four subpackages take part in request handling: `configuration/` (redis.conf and CONFIG), `access/`
(ACL users), `clients/` and `scripting/`. Two more consume a node's writes, fed by `propagation.py`:
`replication/` and `persistence/`. `outbox.py` holds replies back until their writes are logged.
In a simulation, `costs/` can charge each command for the work that it does.
"""

from redislab.server.node import Environment, Node

__all__ = ["Environment", "Node"]
