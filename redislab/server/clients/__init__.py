"""Server-side client state, commands and limits.

`client.py` holds the state of a client. `connection.py` has the connection commands, and
`commands.py` the CLIENT command. `limits.py` and `memory.py` limit the resources that clients use,
and `tracking.py` sends invalidations for client-side caching.
"""
