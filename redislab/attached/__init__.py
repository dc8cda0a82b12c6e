"""Labs of servers that run elsewhere: `redislab.attach("redis://...")`.

    from redislab import attach

    with attach("redis://:password@redis.example.com:6379") as lab:
        lab.view()

`base.py` and `labs.py` list everything that a lab offers, and `rules.py` what needs `drills=True`.
`addresses.py` parses URLs without ever quoting them. `probing.py` asks an endpoint which server it
is, `finding.py` discovers and verifies the others, and `directory.py` maps announced addresses to
verified endpoints. `watcher.py` repeats that once a second, and `topology.py` turns the differences
into events. `connections.py` has the one login and TLS setup, and `recognizing.py` the identity
check of each new connection. `world.py` and `backends.py` adapt the book's labs, in private, so
that snapshots and writers are the same ones. `views.py` takes the harmful buttons away, and looks
less often where there are many servers.
"""

from redislab.attached.labs import attach

__all__ = ["attach"]
