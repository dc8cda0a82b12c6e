"""Redis Cluster: nodes that share 16,384 slots among them, and replace each other.

In reading order: `model.py` is all that a node knows, as plain data. `slots.py` and `routing.py`
say where a key and a request belong. `down.py`, `votes.py`, `claims.py` and `state.py` decide who
is down, who gets a vote, who owns a slot and whether the cluster is up. `election.py` is the table
of a replica's election, `migration.py` that of a slot on its way, `handover.py` a change of roles
without a failure, `orphans.py` a replica's move to another master. `membership.py` holds state,
node and connections together; `gossip.py`, `receive.py` and `cron.py` are what is said, what is
heard and what is done ten times a second. `links.py` has the connections, `announced.py` what a
node says of itself. `node.py` is a server with all that, `guard.py` asks before each command, and
`commands.py` and `slotcommands.py` have CLUSTER. `nodesfile.py` reads and writes `nodes.conf`.
"""
