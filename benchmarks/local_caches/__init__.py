"""Measure how stale the local caches of redis-py and Redisson get, for lesson 7.10.

`caches.py` opens the caches, Redisson's through `examples/clients/localcache`. `trial.py` takes
one through a fault, with `relay.py` between it and real Redis. `__main__.py` runs every case and
stores the results.
"""
