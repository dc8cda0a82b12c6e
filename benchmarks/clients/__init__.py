"""Measure what seven client libraries do in a failover, for `book/your-client.md`.

`programs.py` builds the programs of `examples/clients`, `trial.py` takes them through one fault
under `redislab up`, and `__main__.py` runs every case and stores the results.
"""
