"""Redis Cluster: nodes that share 16,384 hash slots and fail over automatically.

In reading order: `model.py` is a node's cluster state, as plain data. `slots.py` and `routing.py`
map keys and requests to nodes. `failure_detection.py`, `votes.py`, `claims.py` and `state.py`
decide which nodes have failed, which replica gets a vote, who owns a slot and whether the cluster
is up. `election.py` and `migration.py` are the state machines of replica election and slot
migration. `manual_failover.py` implements CLUSTER FAILOVER, and `replica_migration.py` moves spare
replicas to orphaned masters. `membership.py` ties the state, the node and its links together.
`gossip.py`, `receive.py` and `cron.py` send messages, handle them and do the periodic work.
`links.py` has the bus connections, and `announced.py` the address that a node announces. `node.py`
is the server, `guard.py` checks each command for redirects, and `commands.py` and `slotcommands.py`
implement CLUSTER. `nodesfile.py` reads and writes `nodes.conf`.

`host.py` is what the cluster logic needs from its server, and `timing.py` has its constants.
`command_overrides.py` has the server commands that differ in cluster mode, `keyslots.py` finds the
keys of a slot, and `main.py` is `redislab server`.
"""
