"""Attach a lab to existing Redis servers: `redislab.attach("redis://...")`.

    from redislab import attach

    with attach("redis://:password@redis.example.com:6379") as lab:
        lab.view()

`base.py` and `labs.py` define an attached lab's whole interface. Operations that could disturb the
servers' users need `attach(..., drills=True)`; `rules.py` defines what is allowed without it.
`keyspace.py` keeps all that redislab writes under the lab's key prefix, with the help of
`allowed_commands.py`, `scripts.py` and `replies.py`.

`addresses.py` parses URLs without ever quoting them in errors. `probing.py` identifies the server
at an endpoint, `discovery.py` discovers and verifies the others, and `directory.py` maps announced
addresses to verified endpoints. `watcher.py` repeats discovery once a second, and `topology.py`
turns the differences into events. `connections.py` has the shared login and TLS setup, and
`identity.py` verifies the server behind each new connection. `world.py` and `backends.py` adapt the
classes of `redislab.labs`, to reuse their snapshots and writers. `views.py` has notebook widgets
without the destructive buttons, which poll less often when there are many servers.
"""

from redislab.attached.labs import attach

__all__ = ["attach"]
